package demo

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

const (
	// trafficRoom is the name of the public room for the numbered messages.
	trafficRoom = "numbers"
	// sendInterval is the shortest time between two messages of a sender. It
	// keeps the sender below the limit of 50 messages per second.
	sendInterval = 25 * time.Millisecond
	// maxLatencies is the number of recent sends from which the percentiles of
	// the latency are calculated.
	maxLatencies = 1000
)

// traffic shows whether a cluster keeps its promises. Some users send numbered
// messages to a room, the user "listener" subscribes to the room, and a
// [checker] compares the receipts with the delivered messages. The demo and the
// smoke test both use it.
//
// Each sender has a goroutine, and so has the listener.
type traffic struct {
	listener *listener
	senders  []*client.Client

	stopped     chan struct{} // closed when the senders must begin no further send
	cancelSends context.CancelFunc
	sending     sync.WaitGroup

	mu                 sync.Mutex // guards the fields below
	checker            *checker
	sent, acknowledged int
	lastReceipt        uint64          // highest acknowledged sequence number
	latencies          []time.Duration // of the recent acknowledged sends
	faultTime          time.Time       // of the last call of startOutage
	outage             time.Duration   // see lastOutage

	// onSend, if a test sets it, receives the result of each send.
	onSend func(started time.Time, err error)
}

// counts contains the numbers of messages so far. See [checker] for the meaning
// of lost and duplicated.
type counts struct {
	Sent         int `json:"sent"`
	Acknowledged int `json:"acknowledged"`
	Delivered    int `json:"delivered"`
	Lost         int `json:"lost"`
	Duplicated   int `json:"doubled"`

	// P50 and P99 are percentiles of the time from a send to its receipt, in
	// milliseconds.
	P50 float64 `json:"p50_ms"`
	P99 float64 `json:"p99_ms"`
}

// String returns the counts as a text for people.
func (c counts) String() string {
	return fmt.Sprintf("%d sent, %d acknowledged, %d delivered, %d lost, %d duplicated",
		c.Sent, c.Acknowledged, c.Delivered, c.Lost, c.Duplicated)
}

// startTraffic logs the listener and a number of senders in, and starts to send
// messages. ctx limits only the start, so that the messages can still be
// checked after an interrupt. The caller must call close.
func startTraffic(ctx context.Context, addrs []string, senders int) (_ *traffic, err error) {
	sendCtx, cancelSends := context.WithCancel(context.WithoutCancel(ctx))
	t := &traffic{stopped: make(chan struct{}), cancelSends: cancelSends}
	defer func() {
		if err != nil {
			t.close()
		}
	}()

	var names []string
	var room client.Room
	for i := range senders {
		names = append(names, fmt.Sprintf("sender%d", i+1))
		c, err := registerAndLogin(ctx, names[i], addrs)
		if err != nil {
			return nil, err
		}
		t.senders = append(t.senders, c)
		if room, err = createOrJoinRoom(ctx, c, trafficRoom); err != nil {
			return nil, err
		}
	}

	t.checker = newChecker("the subscription", room.LastSeq, names)
	t.listener, err = startListener(ctx, addrs, "listener", trafficRoom, func(_ *listener, m client.Message) {
		t.mu.Lock()
		defer t.mu.Unlock()
		// The room may have messages of an earlier start with the same data.
		if m.RoomID == room.ID && m.Seq > room.LastSeq {
			t.checker.addMessage(m)
		}
	})
	if err != nil {
		return nil, err
	}

	for i, c := range t.senders {
		t.sending.Go(func() { t.sendMessages(sendCtx, c, names[i]) })
	}
	return t, nil
}

// close ends the goroutines, and closes the clients.
func (t *traffic) close() {
	t.cancelSends()
	t.sending.Wait()
	for _, c := range t.senders {
		_ = c.Close() // nothing depends on the connections
	}
	if t.listener != nil {
		t.listener.close()
	}
}

// sendMessages sends the messages of one sender. It waits for the result of
// each message before it sends the next message, so that the messages must
// arrive in the order of their numbers.
func (t *traffic) sendMessages(ctx context.Context, c *client.Client, sender string) {
	tick := time.Tick(sendInterval)
	for n := 1; ; n++ {
		select {
		case <-tick:
		case <-t.stopped:
			return
		case <-ctx.Done():
			return
		}

		started := time.Now()
		receipt, err := c.Send(ctx, client.ToRoom(t.listener.room.ID), client.Draft{Text: messageText(sender, n)})
		t.recordSend(sender, started, receipt.Seq, err)
	}
}

// recordSend records the result of a send. seq is 0 if the send has failed.
func (t *traffic) recordSend(sender string, started time.Time, seq uint64, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.sent++
	t.checker.addReceipt(sender, seq)
	if t.onSend != nil {
		t.onSend(started, err)
	}
	if err != nil {
		return
	}

	t.acknowledged++
	t.lastReceipt = max(t.lastReceipt, seq)
	t.latencies = append(t.latencies[max(len(t.latencies)+1-maxLatencies, 0):], time.Since(started))
	if t.outage == 0 && started.After(t.faultTime) {
		t.outage = time.Since(t.faultTime)
	}
}

// startOutage records that the leader fails now, and starts to measure the time
// without acknowledged messages.
func (t *traffic) startOutage() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.faultTime = time.Now()
	t.outage = 0
}

// lastOutage returns the time from startOutage until the first receipt of a
// message that was sent after startOutage. It returns 0 while there is no such
// receipt.
func (t *traffic) lastOutage() time.Duration {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.outage
}

// waitForReceipt waits until the outage has ended, and returns its duration.
func (t *traffic) waitForReceipt(ctx context.Context) (time.Duration, error) {
	if err := waitUntil(ctx, func() bool { return t.lastOutage() > 0 }); err != nil {
		return 0, fmt.Errorf("no send was acknowledged: %w", err)
	}
	return t.lastOutage(), nil
}

// currentCounts returns the counts so far.
func (t *traffic) currentCounts() counts {
	t.mu.Lock()
	defer t.mu.Unlock()
	c := counts{
		Sent:         t.sent,
		Acknowledged: t.acknowledged,
		Delivered:    t.checker.delivered,
		Lost:         t.checker.lost,
		Duplicated:   t.checker.duplicated,
	}
	if sorted := slices.Sorted(slices.Values(t.latencies)); len(sorted) > 0 {
		percentile := func(p int) float64 { return float64(sorted[len(sorted)*p/100].Microseconds()) / 1000 }
		c.P50 = percentile(50)
		c.P99 = percentile(99)
	}
	return c
}

// finish stops the senders, waits for the results of their last messages, and
// gives the listener switchTimeout to receive the missing messages. It also
// checks the history of the room on each of the nodes. The error describes
// lost, duplicated and misplaced messages.
func (t *traffic) finish(ctx context.Context, nodes ...*nodeProcess) error {
	defer context.AfterFunc(ctx, t.cancelSends)()
	close(t.stopped)
	t.sending.Wait()

	histories := map[string][]client.Message{}
	last := t.lastReceipt
	for _, n := range nodes {
		history, err := n.readHistory(ctx, t.listener.Token(), t.listener.room.ID)
		if err != nil {
			return fmt.Errorf("history at %s: %w", n.id, err)
		}
		histories[n.id] = history
		last = max(last, uint64(len(history)))
	}

	deliveryCtx, cancel := context.WithTimeout(ctx, switchTimeout)
	defer cancel()
	// After the timeout, the checker counts the missing messages.
	_ = waitUntil(deliveryCtx, func() bool {
		t.mu.Lock()
		defer t.mu.Unlock()
		return t.checker.lastSeq >= last
	})

	t.mu.Lock()
	defer t.mu.Unlock()
	t.checker.finish()
	for id, history := range histories {
		t.checker.checkHistory(id, history)
	}
	return errors.Join(t.listener.failure(), t.checker.err())
}
