//go:build unix

package harness

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"
)

// Pace starts f at random times, as many independent users would (a Poisson
// process), until ctx ends. It then waits for all calls. Unlike a loop of
// senders, it does not slow down when the system does.
func Pace(ctx context.Context, perSecond float64, f func()) {
	var calls sync.WaitGroup
	defer calls.Wait()

	next := time.Now()
	for {
		next = next.Add(time.Duration(rand.ExpFloat64() / perSecond * float64(time.Second)))
		if err := Sleep(ctx, time.Until(next)); err != nil || ctx.Err() != nil {
			return
		}
		calls.Go(f)
	}
}

// Timings collects durations by name, while [Cluster.MeasureTimings] measures.
// The zero value is ready, and is safe for concurrent use.
type Timings struct {
	mu      sync.Mutex // guards the fields below
	current *Timed     // nil between measurements
}

// Timed is the result of [Cluster.MeasureTimings].
type Timed struct {
	Growth
	Durations map[string][]time.Duration

	// Failures counts the errors, of which Err is the first.
	Failures int
	Err      error
}

// Add records the time since start, or else an error.
func (t *Timings) Add(name string, start time.Time, err error) {
	elapsed := time.Since(start)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch c := t.current; {
	case c == nil:
	case err != nil:
		c.Failures++
		if c.Err == nil {
			c.Err = fmt.Errorf("%s: %w", name, err)
		}
	default:
		c.Durations[name] = append(c.Durations[name], elapsed)
	}
}

// AddDelivery records the age of a text from [NewText] or [Stamp], as
// "delivery". It ignores other texts, and reports whether it has recorded this
// one.
func (t *Timings) AddDelivery(text string) bool {
	sent, ok := stampOf(text)
	if ok {
		t.Add("delivery", sent, nil)
	}
	return ok
}

// Restart returns what t has received since the last call, and goes on
// collecting. It serves a worker, which cannot measure the nodes.
func (t *Timings) Restart() (last Timed) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.current != nil {
		last = *t.current
	}
	t.current = &Timed{Durations: map[string][]time.Duration{}}
	return last
}

func (t *Timings) set(current *Timed) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.current = current
}

// MeasureTimings runs load, and returns what t receives within [Job.For] after
// the warm-up. load must return soon after its context has ended.
func (c *Cluster) MeasureTimings(ctx context.Context, t *Timings, load func(context.Context)) (r Timed, err error) {
	running, stop := context.WithCancel(ctx)
	var group sync.WaitGroup
	defer group.Wait()
	defer stop()
	group.Go(func() { load(running) })
	_ = Sleep(ctx, c.Warm) // the next Sleep returns the same error
	return c.MeasureDuring(t, func() error { return Sleep(ctx, c.For) })
}

// MeasureDuring returns what t receives during work.
func (c *Cluster) MeasureDuring(t *Timings, work func() error) (r Timed, err error) {
	r.Durations = map[string][]time.Duration{}
	g, err := c.MeasureGrowth(0, func() error {
		t.set(&r)
		return work()
	})
	t.set(nil)
	r.Growth = g
	return r, err
}

// P99 returns the 99th percentile of the durations with a name.
func (r Timed) P99(name string) time.Duration { return percentile(r.Durations[name], 99) }

// measurePaced is the profile paced.
func (r storeRun) measurePaced(ctx context.Context) error {
	var timings Timings
	var clients []Client
	for node := range r.System.Nodes {
		c, err := r.store.Connect(ctx, node, firstRoom)
		if err != nil {
			return err
		}
		if err := c.Subscribe(ctx, 0, func(text string) { timings.AddDelivery(text) }); err != nil {
			return err
		}
		clients = append(clients, c)
	}

	timed, err := r.MeasureTimings(ctx, &timings, func(running context.Context) {
		Pace(running, float64(r.N), func() {
			start := time.Now()
			err := clients[rand.IntN(len(clients))].Send(ctx, 0, NewText())
			timings.Add("send", start, err)
		})
	})
	if err := cmp.Or(err, timed.Err); err != nil {
		return err
	}

	r.AddPercentiles("send", timed.Durations["send"])
	if deliveries := timed.Durations["delivery"]; len(deliveries) > 0 {
		r.AddPercentiles("delivery", deliveries)
	}
	return nil
}
