//go:build unix

package main

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/rpc/client"
)

// deliver runs p.N publishers at one node, each of which sends a message every
// p.Every. It measures the time until a subscriber at another node receives the
// message.
func deliver(ctx context.Context, c *cluster, p params) (r result, err error) {
	users, err := c.createUsers(ctx, p)
	defer func() { err = errors.Join(err, closeAll(users)) }()
	if err != nil {
		return result{}, err
	}
	where := "follower"
	if p.At == where {
		where = "leader"
	}
	addr, err := c.addrFor(ctx, where, 0)
	if err != nil {
		return result{}, err
	}
	listener, err := c.createUser(ctx, addr)
	if err != nil {
		return result{}, err
	}
	defer func() { err = errors.Join(err, listener.Close()) }()
	rooms, err := createSharedRoom(ctx, c, users, listener)
	if err != nil {
		return result{}, err
	}
	var mu sync.Mutex
	var latencies []time.Duration
	stop, err := handleEvents(ctx, listener, func(e client.Event) {
		if d, ok := messageAge(e.Message.Text); ok {
			mu.Lock()
			latencies = append(latencies, d)
			mu.Unlock()
		}
	})
	if err != nil {
		return result{}, err
	}
	sent, err := runCallers(ctx, p, func(sender, _ int) error {
		time.Sleep(p.Every)
		_, err := users[sender%len(users)].Send(ctx, client.ToRoom(rooms), client.Draft{Text: newMessageText(p.Size)})
		return err
	})
	time.Sleep(500 * time.Millisecond) // wait for the last deliveries
	stop()
	r = summarize(latencies, p.Warm+p.For)
	r.Extra, r.Errors = sent.Extra, sent.Errors
	return r, err
}

// createSharedRoom creates a room with all given users as members.
func createSharedRoom(ctx context.Context, c *cluster, users []*user, others ...*user) (id string, err error) {
	c.createdUsers++
	name := "all-" + time.Now().Format("150405.000000")
	r, err := users[0].CreateRoom(ctx, name)
	for _, u := range append(users[1:len(users):len(users)], others...) {
		if err == nil {
			_, err = u.JoinRoom(ctx, name)
		}
	}
	return r.ID, err
}

// handleEvents subscribes a user and calls f with each event until stop is
// called.
func handleEvents(ctx context.Context, u *user, f func(client.Event)) (stop func(), err error) {
	s, err := u.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return nil, err
	}
	var goroutines sync.WaitGroup
	goroutines.Go(func() {
		for e, err := range s.All(ctx) {
			if err != nil {
				return
			}
			f(e)
		}
	})
	return func() {
		_ = s.Close() // never fails
		goroutines.Wait()
	}, nil
}

// fanout runs p.N subscribers in one room, up to 32 for each client. It
// measures the time until all of them have received a message. p.Window
// messages are in flight.
func fanout(ctx context.Context, c *cluster, p params) (r result, err error) {
	users, err := c.createUsers(ctx, p)
	defer func() { err = errors.Join(err, closeAll(users)) }()
	if err != nil {
		return result{}, err
	}
	room, err := createSharedRoom(ctx, c, users)
	if err != nil {
		return result{}, err
	}
	n := int64(p.N)
	got := newDeliveryCounter(n, p.Window)
	for i := range p.N {
		stop, err := handleEvents(ctx, users[i%len(users)], func(e client.Event) {
			if e.Kind == client.MessageSent {
				got.countDelivery(e.Message.Seq)
			}
		})
		if err != nil {
			return result{}, err
		}
		defer stop()
	}
	p.N = p.Window
	r, err = runCallers(ctx, p, func(sender, _ int) error {
		receipt, err := users[sender%len(users)].Send(ctx, client.ToRoom(room), client.Draft{Text: newMessageText(p.Size)})
		if err != nil {
			return err
		}
		return got.waitForAll(ctx, receipt.Seq)
	})
	r.Extra["deliveries_per_s"] = r.Ops * float64(n)
	return r, err
}

// deliveryCounter counts the deliveries of each message that is in flight.
type deliveryCounter struct {
	subscribers int64
	slots       []deliverySlot
}

type deliverySlot struct {
	count    atomic.Int64
	complete chan struct{} // receives a value when all subscribers have the message
}

// newDeliveryCounter returns a counter for n subscribers. It has more slots
// than messages in flight, so that a slot is free when its turn comes again.
func newDeliveryCounter(n int64, window int) *deliveryCounter {
	t := &deliveryCounter{subscribers: n, slots: make([]deliverySlot, 16*window)}
	for i := range t.slots {
		t.slots[i].complete = make(chan struct{}, 1)
	}
	return t
}

func (t *deliveryCounter) slot(seq uint64) *deliverySlot { return &t.slots[seq%uint64(len(t.slots))] }

func (t *deliveryCounter) countDelivery(seq uint64) {
	if p := t.slot(seq); p.count.Add(1) == t.subscribers {
		p.count.Store(0)
		select {
		case p.complete <- struct{}{}:
		default:
			// the send of the previous message in this slot failed, so no
			// caller has waited for it
		}
	}
}

func (t *deliveryCounter) waitForAll(ctx context.Context, seq uint64) error {
	select {
	case <-t.slot(seq).complete:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}
