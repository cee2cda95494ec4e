//go:build unix

package harness

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// audience is a group of watchers, together with the messages that they send.
type audience struct {
	messenger Messenger
	watchers  []*Watcher

	mu        sync.Mutex         // guards the fields below
	sent      map[string][]int64 // stamps, by room
	lastStamp int64
}

// newAudience divides users into new rooms of a size. It connects nobody.
func newAudience(ctx context.Context, m Messenger, users []int, size int) (*audience, error) {
	a := &audience{messenger: m, watchers: make([]*Watcher, len(users)), sent: map[string][]int64{}}
	rooms := (len(users) + size - 1) / size

	return a, ForEach(ctx, rooms, SetupConcurrency, func(i int) error {
		first := i * size
		members := users[first:min(first+size, len(users))]
		room, err := m.CreateRoom(ctx, members)
		for k, user := range members {
			a.watchers[first+k] = &Watcher{User: user, Room: room, Members: len(members)}
		}
		return err
	})
}

// connect opens the rooms of the first n watchers.
func (a *audience) connect(ctx context.Context, n int) error {
	return ForEach(ctx, n, SetupConcurrency, func(i int) error { return a.watchers[i].open(ctx, a.messenger) })
}

// send lets a random one of the first n watchers send a message. A failure also
// fails awaitDeliveries.
func (a *audience) send(ctx context.Context, n int) error {
	w := a.watchers[rand.IntN(n)]

	a.mu.Lock()
	stamp := max(time.Now().UnixNano(), a.lastStamp+1)
	a.lastStamp = stamp
	a.sent[w.Room] = append(a.sent[w.Room], stamp)
	a.mu.Unlock()

	err := w.sendLine(ctx, stamp)
	w.Fail(err)
	return err
}

// startSending lets the first n watchers send at random times. Unlike with
// [Pace], each second has the same number of messages, because the cost of a
// delivery depends on the rate. stop waits for the sends in flight.
func (a *audience) startSending(ctx context.Context, n, perSecond int) (stop func()) {
	running, cancel := context.WithCancel(ctx)
	start := time.Now()

	var group sync.WaitGroup
	for range perSecond {
		group.Go(func() {
			for second := start; ; second = second.Add(time.Second) {
				if err := Sleep(running, time.Until(second)+rand.N(time.Second)); err != nil {
					return
				}
				group.Go(func() { _ = a.send(ctx, n) }) // awaitDeliveries reports a failure
			}
		})
	}

	return func() {
		cancel()
		group.Wait()
	}
}

// awaitDeliveries waits until all watchers have all their messages. Call it
// while nobody sends.
func (a *audience) awaitDeliveries(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, deliveryTimeout)
	defer cancel()

	for _, w := range a.watchers {
		err := w.check(a.sent[w.Room])
		for errors.Is(err, errMissing) && Sleep(ctx, 10*time.Millisecond) == nil {
			err = w.check(a.sent[w.Room])
		}
		if err != nil {
			return fmt.Errorf("%s: %w", UserName(w.User), err)
		}
	}
	return nil
}

// activity is what an audience has done in a period.
type activity struct {
	Growth
	start, end                time.Time
	deliveries, frames, calls int
}

// measure returns the activity during work, which begins after the warm-up.
func (a *audience) measure(ctx context.Context, c *Cluster, work func() error) (total activity, err error) {
	c.ShowProgress("measuring for %v, after %v", c.For, c.Warm)
	if err := Sleep(ctx, c.Warm); err != nil {
		return total, err
	}

	// A sample takes time under load, so the period begins and ends after one,
	// as Growth.Elapsed does.
	var before activity
	g, err := c.MeasureGrowth(0, func() error {
		before = a.count()
		return work()
	})

	total = a.count()
	total.Growth = g
	total.start = before.end
	total.deliveries -= before.deliveries
	total.frames -= before.frames
	total.calls -= before.calls
	return total, err
}

// count returns the activity until now.
func (a *audience) count() activity {
	total := activity{end: time.Now()}
	for _, w := range a.watchers {
		w.mu.Lock()
		total.deliveries += len(w.deliveries)
		total.frames += w.frames
		total.calls += w.calls
		w.mu.Unlock()
	}
	return total
}

// addFailedCalls reports how many calls of the pages have failed, if any.
func (a *audience) addFailedCalls(c *Cluster) {
	failed := 0
	for _, w := range a.watchers {
		w.mu.Lock()
		failed += w.failedCalls
		w.mu.Unlock()
	}
	if failed > 0 {
		c.AddFigure("failed calls", float64(failed))
	}
}

// listLatencies returns the latencies of the messages that were sent in a
// period, however late they have arrived.
func (a *audience) listLatencies(period activity) (latencies []time.Duration) {
	for _, w := range a.watchers {
		w.mu.Lock()
		latencies = period.appendLatencies(latencies, w.deliveries)
		w.mu.Unlock()
	}
	return latencies
}

// listReceipts is like listLatencies for the receipts of these messages.
func (a *audience) listReceipts(period activity) (latencies []time.Duration) {
	for _, w := range a.watchers {
		w.mu.Lock()
		latencies = period.appendLatencies(latencies, w.receipts)
		w.mu.Unlock()
	}
	return latencies
}

func (period activity) appendLatencies(latencies []time.Duration, all []delivery) []time.Duration {
	for _, d := range all {
		if d.stamp >= period.start.UnixNano() && d.stamp < period.end.UnixNano() {
			latencies = append(latencies, d.latency)
		}
	}
	return latencies
}
