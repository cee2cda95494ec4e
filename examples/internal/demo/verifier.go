package demo

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"example.com/chat/rpc/client"
)

const (
	// sendInterval is the time between two messages of the verifier. A user may
	// send 50 a second.
	sendInterval = 25 * time.Millisecond
	// maxLatencies is the number of acknowledgements from which the percentiles
	// are calculated.
	maxLatencies = 1000
	// deliveryTimeout limits the time until the last messages are delivered.
	deliveryTimeout = 5 * time.Second
)

// verifier continuously sends numbered messages, and counts lost and duplicated
// ones.
type verifier struct {
	clients       []*client.Client
	cancel        context.CancelFunc
	cancelSending context.CancelFunc // stops the sender, but not the receiver
	sender        sync.WaitGroup
	receiver      sync.WaitGroup

	mu             sync.Mutex // guards the fields below
	count          counts
	latencies      []time.Duration // of the latest acknowledgements; a ring buffer
	nextLatency    int             // index in latencies
	lastDelivered  int             // highest number of a delivered message
	undelivered    map[int]uint64  // acknowledged messages: sequence numbers of their receipts
	unacknowledged map[int]uint64  // delivered messages: their sequence numbers

	faultTime time.Time     // time of the last fault, or of the start
	outage    time.Duration // from faultTime until a later send was acknowledged; 0 before
}

// counts contains numbers of messages. A message is lost if it was
// acknowledged, but a later one was delivered before it or it was not delivered
// until the end. It is duplicated if it was delivered twice, or with another
// sequence number than that of its receipt.
type counts struct {
	Sent         int     `json:"sent"`
	Acknowledged int     `json:"acknowledged"`
	Delivered    int     `json:"delivered"`
	Lost         int     `json:"lost"`
	Duplicated   int     `json:"doubled"`
	P50          float64 `json:"p50_ms"` // from a send to its receipt
	P99          float64 `json:"p99_ms"`
}

// startVerifier starts to send messages to a room as one user and to receive
// them as another. The verifier runs until close, also after ctx has ended.
func startVerifier(ctx context.Context, addrs []string) (*verifier, error) {
	ctxUntilClose, cancel := context.WithCancel(context.Background())
	v := newVerifier()
	v.cancel = cancel
	if err := v.start(ctx, ctxUntilClose, addrs); err != nil {
		v.close()
		return nil, err
	}
	return v, nil
}

func newVerifier() *verifier {
	return &verifier{faultTime: time.Now(), cancel: func() {}, cancelSending: func() {}, undelivered: map[int]uint64{}, unacknowledged: map[int]uint64{}}
}

func (v *verifier) start(ctx, ctxUntilClose context.Context, addrs []string) error {
	for _, name := range []string{"verifier", "listener"} {
		c, err := registerAndLogin(ctx, name, addrs)
		if err != nil {
			return err
		}
		v.clients = append(v.clients, c)
	}
	sender, listener := v.clients[0], v.clients[1]
	room, err := createOrJoinRoom(ctx, sender, "numbers")
	if err == nil {
		_, err = createOrJoinRoom(ctx, listener, "numbers")
	}
	if err != nil {
		return err
	}
	events, err := listener.Subscribe(ctx, client.SubscribeOptions{})
	if err != nil {
		return err
	}
	v.receiver.Go(func() { v.receiveMessages(ctxUntilClose, events, room.ID) })
	sendCtx, cancelSending := context.WithCancel(ctxUntilClose)
	v.cancelSending = cancelSending
	v.sender.Go(func() { v.sendMessages(sendCtx, sender, room.ID) })
	return nil
}

// createOrJoinRoom creates a room, or joins it if it exists.
func createOrJoinRoom(ctx context.Context, c *client.Client, name string) (client.Room, error) {
	room, err := c.CreateRoom(ctx, name)
	if errors.Is(err, client.ErrNameTaken) {
		room, err = c.JoinRoom(ctx, name)
	}
	return room, err
}

// sendMessages sends a message every sendInterval. It waits for the result of
// each message before it sends the next one.
func (v *verifier) sendMessages(ctx context.Context, c *client.Client, room string) {
	tick := time.NewTicker(sendInterval)
	defer tick.Stop()
	for n := 1; ; n++ {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		v.mu.Lock()
		v.count.Sent++
		v.mu.Unlock()
		started := time.Now()
		receipt, err := c.Send(ctx, client.ToRoom(room), client.Draft{Text: messageText("verifier", n)})
		if err == nil {
			v.recordReceipt(n, receipt.Seq)
			v.recordLatency(started)
		}
	}
}

// recordLatency records the latency of an acknowledged send. The first one that
// was started after a fault ends the outage.
func (v *verifier) recordLatency(started time.Time) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.outage == 0 && started.After(v.faultTime) {
		v.outage = time.Since(v.faultTime)
	}
	d := time.Since(started)
	if len(v.latencies) < maxLatencies {
		v.latencies = append(v.latencies, d)
		return
	}
	v.latencies[v.nextLatency] = d
	v.nextLatency = (v.nextLatency + 1) % maxLatencies
}

// recordReceipt records the acknowledgement of message n, and compares it with
// the delivered messages.
func (v *verifier) recordReceipt(n int, seq uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.count.Acknowledged++
	deliveredSeq, delivered := v.unacknowledged[n]
	switch {
	case !delivered && n <= v.lastDelivered:
		v.count.Lost++
	case !delivered:
		v.undelivered[n] = seq
	case deliveredSeq != seq:
		v.count.Duplicated++
	}
	delete(v.unacknowledged, n)
}

// receiveMessages records the messages of the verifier that are delivered to
// the other user.
func (v *verifier) receiveMessages(ctx context.Context, events *client.Subscription, room string) {
	for e, err := range events.All(ctx) {
		if err != nil {
			return // ctx has ended, or the account was deleted
		}
		if m := e.Message; e.Kind == client.MessageSent && m.RoomID == room && m.Sender == "verifier" {
			v.recordDelivery(messageNumber(m.Text), m.Seq)
		}
	}
}

// recordDelivery records the delivery of message n. Each message is sent after
// the result of the previous one, so they must be delivered in the order of
// their numbers.
func (v *verifier) recordDelivery(n int, seq uint64) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if n <= v.lastDelivered {
		v.count.Duplicated++
		return
	}
	v.lastDelivered = n
	v.count.Delivered++
	for other := range v.undelivered {
		if other < n {
			v.count.Lost++
			delete(v.undelivered, other)
		}
	}
	clear(v.unacknowledged) // their sends have failed, so there will be no receipts
	receiptSeq, acknowledged := v.undelivered[n]
	switch {
	case !acknowledged:
		v.unacknowledged[n] = seq
	case receiptSeq != seq:
		v.count.Duplicated++
	}
	delete(v.undelivered, n)
}

// finish stops sending, and waits up to deliveryTimeout for acknowledged
// messages. It counts the missing ones as lost.
func (v *verifier) finish() counts {
	v.cancelSending()
	v.sender.Wait()
	for deadline := time.Now().Add(deliveryTimeout); v.undeliveredCount() > 0 && time.Now().Before(deadline); {
		time.Sleep(sendInterval)
	}
	c := v.currentCounts()
	c.Lost += v.undeliveredCount()
	return c
}

// undeliveredCount returns the number of acknowledged messages that have not
// been delivered.
func (v *verifier) undeliveredCount() int {
	v.mu.Lock()
	defer v.mu.Unlock()
	return len(v.undelivered)
}

// currentCounts returns the counts and the latency percentiles so far.
func (v *verifier) currentCounts() counts {
	v.mu.Lock()
	defer v.mu.Unlock()
	c := v.count
	c.P50, c.P99 = percentiles(v.latencies)
	return c
}

// percentiles returns the 50th and the 99th percentile in milliseconds.
func percentiles(latencies []time.Duration) (p50, p99 float64) {
	if len(latencies) == 0 {
		return 0, 0
	}
	sorted := slices.Clone(latencies)
	slices.Sort(sorted)
	at := func(percent int) float64 {
		return float64(sorted[min(len(sorted)*percent/100, len(sorted)-1)].Microseconds()) / 1000
	}
	return at(50), at(99)
}

// startOutage records a fault, and starts to measure the time without
// acknowledged writes.
func (v *verifier) startOutage() {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.faultTime, v.outage = time.Now(), 0
}

// lastOutage returns the time from the last fault until a write was
// acknowledged, or 0 if none has been.
func (v *verifier) lastOutage() time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.outage
}

func (v *verifier) close() {
	v.cancel()
	v.sender.Wait()
	v.receiver.Wait()
	for _, c := range v.clients {
		_ = c.Close()
	}
}
