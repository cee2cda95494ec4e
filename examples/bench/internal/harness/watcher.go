//go:build unix

package harness

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// deliveryTimeout limits each wait for a delivery. It is long, because a system
// that is overloaded should still get its figures.
const deliveryTimeout = time.Minute

// Watcher is a user who has one room open. A driver tells the Watcher what the
// connection of this user receives. Its methods are safe for concurrent use.
type Watcher struct {
	User    int
	Room    string
	Members int // of the room

	// IsArriving is true if the user opens the room now. Otherwise the driver
	// only connects, and acts as if the room had been open for long.
	IsArriving bool

	send SendFunc

	mu          sync.Mutex // guards the fields below
	opened      int64      // the user must receive each message from this stamp on
	deliveries  []delivery
	receipts    []delivery
	frames      int
	calls       int
	failedCalls int
	echoes      map[int64]chan struct{} // own messages in flight, by stamp
	err         error                   // the first one
}

// delivery is a message that a watcher has received. Its stamp is the time of
// the send in nanoseconds, and identifies the message.
type delivery struct {
	stamp   int64
	latency time.Duration
}

// ReadFrames records each frame that next returns, with its messages, until
// next fails.
func (w *Watcher) ReadFrames(next func() ([]byte, error)) {
	for {
		frame, err := next()
		if err != nil {
			w.Fail(err)
			return
		}
		w.AddFrame()
		w.AddMessages(frame)
	}
}

// AddFrame counts a frame of the subscription.
func (w *Watcher) AddFrame() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.frames++
}

// AddCall counts a call that the user's page has made by itself, with its
// outcome. A page survives the failure of such a call.
func (w *Watcher) AddCall(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.calls++
	if err != nil {
		w.failedCalls++
	}
}

// AddMessages records the delivery of each message whose text occurs in data.
// So a driver need not decode its frames.
func (w *Watcher) AddMessages(data []byte) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()

	for {
		_, data, _ = bytes.Cut(data, []byte(timePrefix))
		if len(data) < timeDigits {
			return
		}
		sent, ok := parseTime(string(data[:timeDigits]))
		if !ok {
			continue
		}

		stamp := sent.UnixNano()
		w.deliveries = append(w.deliveries, delivery{stamp, now.Sub(sent)})
		if echo := w.echoes[stamp]; echo != nil {
			delete(w.echoes, stamp)
			close(echo)
		}
	}
}

// AddReceipt records that the server has acknowledged the user's message with
// this text. Only the drivers of systems with receipts call it.
func (w *Watcher) AddReceipt(text string) {
	if sent, ok := stampOf(text); ok {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.receipts = append(w.receipts, delivery{sent.UnixNano(), time.Since(sent)})
	}
}

// Fail reports a failed send or the end of the connection, unless err is nil.
// The job then fails after its measurement.
func (w *Watcher) Fail(err error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.err = cmp.Or(w.err, err)
}

// open connects the user.
func (w *Watcher) open(ctx context.Context, m Messenger) error {
	send, err := m.Watch(ctx, w)
	if err != nil {
		return fmt.Errorf("open the room for %s: %w", UserName(w.User), err)
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	w.send = send
	w.opened = time.Now().UnixNano()
	w.echoes = map[int64]chan struct{}{}
	return nil
}

// sendLine returns when the user has received their own message, because some
// systems have no other receipt.
func (w *Watcher) sendLine(ctx context.Context, stamp int64) error {
	echo := make(chan struct{})
	w.mu.Lock()
	w.echoes[stamp] = echo
	w.mu.Unlock()

	if err := w.send(newLine(stamp)); err != nil {
		return err
	}

	select {
	case <-echo:
		return nil
	case <-time.After(deliveryTimeout):
		return errors.New("a message has not returned to its sender")
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// errMissing means that a message may still be on its way.
var errMissing = errors.New("a message is missing")

// check returns an error unless the user has received exactly once each message
// that was sent after the opening of the room.
func (w *Watcher) check(sent []int64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.err != nil {
		return w.err
	}

	// The sum reveals a duplicate that makes up for a loss.
	var missing, sum int64
	for _, stamp := range sent {
		if stamp > w.opened {
			missing++
			sum += stamp
		}
	}
	for _, d := range w.deliveries {
		if d.stamp > w.opened {
			missing--
			sum -= d.stamp
		}
	}

	switch {
	case missing > 0:
		return errMissing
	case sum != 0:
		return errors.New("a message has arrived twice, or in the wrong room")
	}
	return nil
}
