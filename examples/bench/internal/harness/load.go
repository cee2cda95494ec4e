//go:build unix

package harness

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// SetupConcurrency is the number of concurrent calls that create accounts,
// rooms and connections.
const SetupConcurrency = 64

// ForEach calls f with each number from 0 to n-1, in at most the given number
// of goroutines. It stops at the first error, and returns that error.
func ForEach(ctx context.Context, n, goroutines int, f func(i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	var next atomic.Int64
	var group sync.WaitGroup
	for range min(n, goroutines) {
		group.Go(func() {
			for ctx.Err() == nil {
				i := int(next.Add(1)) - 1
				if i >= n {
					return
				}
				if err := f(i); err != nil {
					cancel(err)
				}
			}
		})
	}
	group.Wait()
	return context.Cause(ctx)
}

// Retry calls f until it succeeds, each time with the given timeout. It gives
// up when ctx ends, or after two minutes.
func Retry(ctx context.Context, timeout time.Duration, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		err := f(attempt)
		cancel()
		if err == nil {
			return nil
		}
		if cause := Sleep(ctx, 5*time.Millisecond); cause != nil {
			return errors.Join(cause, err)
		}
	}
}

// Sleep returns early with the cause if ctx ends.
func Sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// MeasureCalls calls f in concurrent loops, and reports the rate, the latency
// and the cost of the calls that end within [Job.For] after the warm-up.
// operation is the noun for one call, such as "send".
func (c *Cluster) MeasureCalls(ctx context.Context, operation string, callers int, f func(caller, i int) error) error {
	latencies, g, err := c.runCallers(ctx, callers, f)
	if err != nil {
		return err
	}
	c.AddFigure(operation+", per second", float64(len(latencies))/g.Elapsed.Seconds())
	c.AddPercentiles(operation, latencies)
	c.AddCost(operation, g, len(latencies))
	return nil
}

// runCallers returns the latencies of the successful calls. If calls fail, it
// reports their number. It returns an error only if no call succeeds.
func (c *Cluster) runCallers(
	ctx context.Context, callers int, f func(caller, i int) error,
) ([]time.Duration, Growth, error) {
	latencies := make([][]time.Duration, callers)
	lastErrors := make([]error, callers)
	var failed atomic.Int64
	var isMeasuring, isOver atomic.Bool
	var group sync.WaitGroup
	for caller := range callers {
		group.Go(func() {
			for i := 0; ctx.Err() == nil && !isOver.Load(); i++ {
				start := time.Now()
				if err := f(caller, i); err != nil {
					lastErrors[caller] = err
					failed.Add(1)
				} else if isMeasuring.Load() {
					latencies[caller] = append(latencies[caller], time.Since(start))
				}
			}
		})
	}

	c.ShowProgress("warming up for %v", c.Warm)
	_ = Sleep(ctx, c.Warm) // the next Sleep returns the same error

	c.ShowProgress("measuring for %v", c.For)
	// A sample takes time under load, so the calls count from the end of the
	// first sample to the end of the second one, as Growth.Elapsed does.
	usage, err := c.MeasureGrowth(0, func() error {
		isMeasuring.Store(true)
		return Sleep(ctx, c.For)
	})
	isMeasuring.Store(false)
	isOver.Store(true)
	group.Wait()
	if err != nil {
		return nil, usage, err
	}

	all := slices.Concat(latencies...)
	if i := slices.IndexFunc(lastErrors, func(err error) bool { return err != nil }); i >= 0 {
		if len(all) == 0 {
			return nil, usage, fmt.Errorf("all calls failed: %w", lastErrors[i])
		}
		c.AddFigure("failed calls", float64(failed.Load()))
	}
	return all, usage, nil
}

// AddCost reports what all nodes together have used for one of count
// operations.
func (c *Cluster) AddCost(operation string, g Growth, count int) {
	if c.driver.HasChildren {
		return
	}
	n := float64(max(count, 1))
	c.AddFigure(operation+", CPU µs", float64(g.nodes.Microseconds())/n)
	if g.allocations > 0 { // otherwise the driver knows only the CPU time
		c.AddFigure(operation+", allocations", float64(g.allocations)/n)
		c.AddFigure(operation+", reads and writes", float64(g.readsAndWrites)/n)
	}
}

// AddPercentiles reports the median and the 99th percentile of durations.
func (c *Cluster) AddPercentiles(name string, durations []time.Duration) {
	c.AddFigure(name+", p50 ms", Milliseconds(percentile(durations, 50)))
	c.AddFigure(name+", p99 ms", Milliseconds(percentile(durations, 99)))
}

// percentile returns the duration below which p percent of the durations lie,
// or 0 if there are none. It sorts its argument.
func percentile(durations []time.Duration, p int) time.Duration {
	if len(durations) == 0 {
		return 0
	}
	slices.Sort(durations)
	return durations[(len(durations)-1)*p/100]
}

// Milliseconds converts a duration without rounding it.
func Milliseconds(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
