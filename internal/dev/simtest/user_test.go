//go:build heavy || full || race

package simtest

import (
	"context"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

const (
	// userHost is the user's machine on the simulated network.
	userHost = "user"

	// serviceAddr leads to user.service.
	serviceAddr = "service.sim:8443"

	// maxPause limits one send of the user. Each silent node that the client
	// tries costs two seconds.
	maxPause = 20 * time.Second
)

// user chats through an ordinary client, which knows only the first nodes, and
// finds the others by itself. No send may fail, and its subscription must
// receive each message once and in order.
type user struct {
	sim    *simulation
	client *client.Client
	cancel context.CancelFunc
	work   sync.WaitGroup
	turn   chan struct{} // one slot; held during a send or a pause

	sent     int64         // guarded by turn
	slowest  time.Duration // of the sends; guarded by turn
	received atomic.Int64

	// A node that crashes cannot name its successors. If those have joined only
	// seconds ago, and all other nodes stop, the client gets what the guide
	// advises: a name that leads to a running node.
	service atomic.Pointer[string]
}

func newUser(s *simulation) *user {
	ctx, cancel := context.WithCancel(context.Background())
	u := &user{sim: s, cancel: cancel, turn: make(chan struct{}, 1)}

	addrs := append(s.addresses(), serviceAddr)
	u.client = must.Get(client.Dial(ctx, addrs, client.WithDialer(u.dial)))
	must.Get(u.client.Register(ctx, "bob", chattest.Password))
	must.Get(u.client.Login(ctx, "bob", chattest.Password))

	events := must.Get(u.client.Subscribe(ctx, client.SubscribeOptions{}))
	u.work.Go(func() { u.receive(ctx, events) })
	u.work.Go(func() { u.sendSteadily(ctx) })
	return u
}

func (u *user) dial(ctx context.Context, addr string) (net.Conn, error) {
	if target := u.service.Load(); addr == serviceAddr && target != nil {
		addr = *target
	}
	return u.sim.Dialer(userHost+".sim:8443")(ctx, addr)
}

func (u *user) receive(ctx context.Context, events *client.Subscription) {
	defer func() { must.Do(events.Close()) }()
	for e, err := range events.All(ctx) {
		switch {
		case ctx.Err() != nil:
			return
		case err != nil:
			u.sim.history.recordViolation("the subscription of the user has ended: %v", err)
		case e.Kind == client.MessageSent:
			if want := fmt.Sprint(u.received.Add(1)); e.Message.Text != want {
				u.sim.history.recordViolation("the user has received message %s in the place of %s", e.Message.Text, want)
			}
		}
	}
}

func (u *user) sendSteadily(ctx context.Context) {
	for wait.Sleep(ctx, 700*time.Millisecond) {
		u.pause()
		if ctx.Err() == nil {
			u.send()
		}
		u.resume()
	}
}

func (u *user) send() {
	ctx, cancel := context.WithTimeout(context.Background(), maxPause)
	defer cancel()

	u.sent++
	start := time.Now()
	if _, err := u.client.Send(ctx, client.ToUser("bob"), client.Draft{Text: fmt.Sprint(u.sent)}); err != nil {
		u.sim.history.recordViolation("a send of the user has failed: %v", err)
	}
	u.slowest = max(u.slowest, time.Since(start))
}

// takeSlowest returns the time of the slowest send since its last call.
func (u *user) takeSlowest() time.Duration {
	u.pause()
	defer u.resume()

	slowest := u.slowest
	u.slowest = 0
	return slowest
}

func (u *user) pause()  { u.turn <- struct{}{} }
func (u *user) resume() { <-u.turn }

// stop waits for the messages that are on their way, and closes the client.
func (u *user) stop() {
	u.pause()
	for begin := time.Now(); u.received.Load() < u.sent && !u.sim.history.violated(); time.Sleep(50 * time.Millisecond) {
		if time.Since(begin) > maxPause {
			u.sim.history.recordViolation("the user has received %d of %d messages", u.received.Load(), u.sent)
		}
	}

	u.cancel()
	u.resume()
	u.work.Wait()
	must.Do(u.client.Close())
}
