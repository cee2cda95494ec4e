package demo

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

const (
	senderCount = 4
	password    = "correct horse battery"
)

// traffic consists of users that send numbered messages to a room, and one that
// receives them.
type traffic struct {
	room          string
	listener      *client.Client
	pause         time.Duration // of each sender between two messages
	clients       []*client.Client
	cancelSending context.CancelFunc
	senders       sync.WaitGroup
	receiver      sync.WaitGroup

	mu          sync.Mutex // guards the fields below
	acked       map[string]client.Receipt
	sent        int
	failure     error            // the first error of a send or of the subscription
	longestSend time.Duration    // until a message was acknowledged, with all retries of the client
	measureFrom time.Time        // longestSend does not include messages that were sent earlier
	received    []client.Message // by the listener
	latestAcked time.Time        // start time of the latest acknowledged send
	changed     chan struct{}    // closed when latestAcked or received changes
}

// startTraffic creates the users and starts sending. Each sender waits for
// pause between two messages.
func startTraffic(ctx context.Context, addrs []string, pause time.Duration) (*traffic, error) {
	t := &traffic{pause: pause, acked: map[string]client.Receipt{}, changed: make(chan struct{}), cancelSending: func() {}}
	err := t.start(ctx, addrs)
	if err != nil {
		t.close()
		return nil, err
	}
	return t, nil
}

func (t *traffic) start(ctx context.Context, addrs []string) (err error) {
	if t.listener, err = t.addUser(ctx, "listener", addrs); err != nil {
		return err
	}
	room, err := t.listener.CreateRoom(ctx, "smoke")
	if err != nil {
		return err
	}
	t.room = room.ID
	events, err := t.listener.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return err
	}
	t.receiver.Go(func() { t.receiveMessages(ctx, events) })
	sendCtx, cancel := context.WithCancel(ctx)
	t.cancelSending = cancel
	for i := range senderCount {
		name := fmt.Sprintf("sender%d", i+1)
		c, err := t.addUser(ctx, name, addrs)
		if err != nil {
			return err
		}
		if _, err := c.JoinRoom(ctx, "smoke"); err != nil {
			return err
		}
		t.senders.Go(func() { t.sendMessages(sendCtx, ctx, c, name) })
	}
	return nil
}

// addUser returns a client of a user, which close will close.
func (t *traffic) addUser(ctx context.Context, name string, addrs []string) (*client.Client, error) {
	c, err := registerAndLogin(ctx, name, addrs)
	if err == nil {
		t.clients = append(t.clients, c)
	}
	return c, err
}

// registerAndLogin returns a client that is logged in as a user. It registers
// the user if necessary.
func registerAndLogin(ctx context.Context, name string, addrs []string) (*client.Client, error) {
	c, err := client.Dial(ctx, addrs)
	if err != nil {
		return nil, err
	}
	if _, err = c.Register(ctx, name, password); err == nil || errors.Is(err, client.ErrNameTaken) {
		_, err = c.Login(ctx, name, password)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("user %s: %w", name, err), c.Close())
	}
	return c, nil
}

// sendMessages sends one message after the other until sendCtx ends. It waits
// for the result of the last one.
func (t *traffic) sendMessages(sendCtx, ctx context.Context, c *client.Client, name string) {
	for n := 1; sendCtx.Err() == nil; n++ {
		time.Sleep(t.pause)
		started := time.Now()
		r, err := c.Send(ctx, client.ToRoom(t.room), client.Draft{Text: messageText(name, n)})
		t.mu.Lock()
		t.sent++
		if err == nil {
			t.acked[messageText(name, n)] = r
			if started.After(t.measureFrom) {
				t.longestSend = max(t.longestSend, time.Since(started))
			}
			if started.After(t.latestAcked) {
				t.latestAcked = started
				t.notifyLocked()
			}
		} else {
			t.failure = cmp.Or(t.failure, fmt.Errorf("message %d of %s: %w", n, name, err))
		}
		t.mu.Unlock()
	}
}

// measureSendsFrom excludes messages that are sent before an instant from
// longestSend.
func (t *traffic) measureSendsFrom(start time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.measureFrom = start
}

// receiveMessages collects the messages that the listener receives, until ctx
// ends or the listener is closed.
func (t *traffic) receiveMessages(ctx context.Context, events *client.Subscription) {
	for e, err := range events.All(ctx) {
		t.mu.Lock()
		if err != nil {
			t.failure = cmp.Or(t.failure, fmt.Errorf("subscription: %w", err))
		} else if e.Kind == client.MessageSent {
			t.received = append(t.received, e.Message)
			t.notifyLocked()
		}
		t.mu.Unlock()
	}
}

// notifyLocked wakes the goroutines that wait for a receipt or a delivery.
func (t *traffic) notifyLocked() {
	close(t.changed)
	t.changed = make(chan struct{})
}

// waitForReceipt waits until a message is acknowledged that was sent after an
// instant. It returns the time since then.
func (t *traffic) waitForReceipt(ctx context.Context, after time.Time) (time.Duration, error) {
	for {
		t.mu.Lock()
		latest, changed := t.latestAcked, t.changed
		t.mu.Unlock()
		if latest.After(after) {
			return time.Since(after), nil
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return 0, fmt.Errorf("no send was acknowledged: %w", context.Cause(ctx))
		}
	}
}

// stop stops the senders and waits for them.
func (t *traffic) stop() {
	t.cancelSending()
	t.senders.Wait()
}

func (t *traffic) close() {
	t.stop()
	for _, c := range t.clients {
		_ = c.Close()
	}
	t.receiver.Wait()
}

func (t *traffic) sentCount() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.sent
}

// receipts returns the receipts of the acknowledged messages by text.
func (t *traffic) receipts() map[string]client.Receipt {
	t.mu.Lock()
	defer t.mu.Unlock()
	return maps.Clone(t.acked)
}

// collectViews returns the messages of the room as the subscriber has received
// them, and as the history of each node contains them. Call it after stop.
func (t *traffic) collectViews(ctx context.Context, p *localCluster) (map[string][]client.Message, error) {
	views := map[string][]client.Message{}
	for _, n := range p.nodes {
		history, err := t.readHistory(ctx, n)
		if err != nil {
			return nil, fmt.Errorf("history at %s: %w", n.id, err)
		}
		views[n.id] = history
	}
	var last uint64
	for _, history := range views {
		last = max(last, uint64(len(history)))
	}
	views["subscriber"] = t.waitForDelivery(ctx, last)
	return views, nil
}

// waitForDelivery waits until the listener has received the message with a
// sequence number, but not longer than a subscription needs to switch to
// another node. It returns the received messages.
func (t *traffic) waitForDelivery(ctx context.Context, last uint64) []client.Message {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	for {
		t.mu.Lock()
		received, changed := t.received, t.changed
		t.mu.Unlock()
		if len(received) > 0 && received[len(received)-1].Seq >= last {
			return received
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return received // the missing messages are lost
		}
	}
}

// readHistory reads the messages of the room from one node, after the node has
// applied all acknowledged messages.
func (t *traffic) readHistory(ctx context.Context, n *nodeProcess) (all []client.Message, err error) {
	dialNode := func(ctx context.Context, addr string) (net.Conn, error) {
		if addr != n.addr { // the client knows the other nodes, but only this one may answer
			return nil, fmt.Errorf("%s is not %s", addr, n.id)
		}
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	c, err := client.Dial(ctx, []string{n.addr}, client.WithToken(t.listener.Token()), client.WithDialer(dialNode))
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, c.Close()) }()
	ctx = client.WithConsistency(ctx, client.Linearizable)
	for m, err := range c.History(ctx, client.ToRoom(t.room), client.Query{OldestFirst: true}) {
		if err != nil {
			return nil, err
		}
		all = append(all, m)
	}
	return all, nil
}
