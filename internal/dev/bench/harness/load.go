//go:build unix

package harness

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// messageBytes is the size of the texts that newText returns.
	messageBytes = 200

	// SetupConcurrency is the number of concurrent calls that create accounts,
	// rooms and connections.
	SetupConcurrency = 64
)

// ForEach calls f with each number from 0 to n-1, in at most the given number
// of goroutines. It stops at the first error, and returns that error.
func ForEach(ctx context.Context, n, goroutines int, f func(i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var next atomic.Int64
	var group sync.WaitGroup
	for range min(n, goroutines) {
		group.Go(func() {
			for i := int(next.Add(1)) - 1; i < n && ctx.Err() == nil; i = int(next.Add(1)) - 1 {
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
		if cause := sleep(ctx, 5*time.Millisecond); cause != nil {
			return errors.Join(cause, err)
		}
	}
}

// sleep returns early with the cause if ctx ends.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// calls is the result of runCallers.
type calls struct {
	latencies []time.Duration // of the successful calls
	perSecond float64
	usage     growth
}

// runCallers calls f in concurrent loops, and measures the calls that begin and
// end within [Job.For] after the warm-up. If calls fail, it reports their
// number. It returns an error only if no call succeeds.
func (c *Cluster) runCallers(ctx context.Context, callers int, f func(caller, i int) error) (calls, error) {
	from := time.Now().Add(c.Warm)
	to := from.Add(c.For)
	latencies, lastErrors := make([][]time.Duration, callers), make([]error, callers)
	var failed atomic.Int64
	var group sync.WaitGroup
	for caller := range callers {
		group.Go(func() {
			for i := 0; ctx.Err() == nil && time.Now().Before(to); i++ {
				start := time.Now()
				if err := f(caller, i); err != nil {
					lastErrors[caller] = err
					failed.Add(1)
				} else if end := time.Now(); start.After(from) && end.Before(to) {
					latencies[caller] = append(latencies[caller], end.Sub(start))
				}
			}
		})
	}
	c.ShowProgress("warming up for %v", c.Warm)
	_ = sleep(ctx, time.Until(from)) // the next sleep returns the same error
	c.ShowProgress("measuring for %v", c.For)
	usage, err := c.measureGrowth(0, func() error { return sleep(ctx, time.Until(to)) })
	group.Wait()
	if err != nil {
		return calls{}, err
	}
	all := slices.Concat(latencies...)
	if i := slices.IndexFunc(lastErrors, func(err error) bool { return err != nil }); i >= 0 {
		if len(all) == 0 {
			return calls{}, fmt.Errorf("all calls failed: %w", lastErrors[i])
		}
		c.AddFigure("failed calls", float64(failed.Load()))
	}
	return calls{all, float64(len(all)) / c.For.Seconds(), usage}, nil
}

// microsecondsEach returns the share of one call in a processor time.
func (c calls) microsecondsEach(total time.Duration) float64 {
	return float64(total.Microseconds()) / float64(max(len(c.latencies), 1))
}

// addPercentiles reports the median and the 99th percentile of durations.
func (c *Cluster) addPercentiles(name string, durations []time.Duration) {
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

// filler consists of random letters, digits and punctuation, so that it does
// not compress well.
var filler = func() string {
	random := rand.New(rand.NewPCG(1, 1))
	b := make([]byte, 128<<10)
	for i := range b {
		b[i] = ' ' + byte(random.IntN('~'-' '))
	}
	return string(b)
}()

// RandomText returns a random piece of a fixed text of 128 KiB.
func RandomText(size int) string {
	at := rand.IntN(len(filler) - size)
	return filler[at : at+size]
}

// A text begins with timePrefix and the time of its creation, which is 19
// decimal digits of nanoseconds.
const (
	timePrefix = "sent@"
	timeDigits = 19
)

// newText returns the text of a message, which begins with the current time.
func newText() string {
	now := strconv.FormatInt(time.Now().UnixNano(), 10)
	return timePrefix + now + RandomText(messageBytes-len(timePrefix)-timeDigits)
}

// delayRecorder records how long texts took from newText to a subscriber. It is
// safe for concurrent use.
type delayRecorder struct {
	mu     sync.Mutex // guards delays
	delays []time.Duration
}

// record finds all texts in a frame. It searches for their times, so it needs
// no knowledge of the frame's encoding.
func (r *delayRecorder) record(frame string) {
	now := time.Now()
	for {
		_, frame, _ = strings.Cut(frame, timePrefix)
		if len(frame) < timeDigits {
			return
		}
		if nanoseconds, err := strconv.ParseInt(frame[:timeDigits], 10, 64); err == nil {
			r.mu.Lock()
			r.delays = append(r.delays, now.Sub(time.Unix(0, nanoseconds)))
			r.mu.Unlock()
		}
	}
}

// take waits until the recorder has n delays, and removes and returns them. It
// fails if deliveries are missing after half a minute.
func (r *delayRecorder) take(ctx context.Context, n int) (delays []time.Duration, err error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	err = Retry(ctx, time.Second, func(context.Context) error {
		r.mu.Lock()
		defer r.mu.Unlock()
		if len(r.delays) < n {
			return fmt.Errorf("%d of %d deliveries have arrived", len(r.delays), n)
		}
		delays, r.delays = r.delays, nil
		return nil
	})
	return delays, err
}
