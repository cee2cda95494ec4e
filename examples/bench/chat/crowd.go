//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"net/rpc"
	"os"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

// These constants describe the profile crowd.
const (
	// With 50,000 users at four workers, and at four nodes after the kill, no
	// process needs 20,000 descriptors, and no node half of the ephemeral ports.
	crowdWorkers = 4

	// maxOutage is the time after the kill in which all pages must be live again.
	maxOutage = time.Minute

	// crowdRate is the default of -rate.
	crowdRate = 25

	// The rate rises by crowdStep until the p99 reaches crowdLimit.
	crowdStep  = math.Sqrt2
	crowdLimit = time.Second
)

// crowd is a run of the profile crowd. Workers have all its pages.
type crowd struct {
	*busy
	workers []*rpc.Client
	killed  int // index of the node
}

// runCrowd is the profile crowd.
func runCrowd(ctx context.Context, c *harness.Cluster) error {
	if min(c.N, c.Online) < crowdWorkers*teamSize {
		return fmt.Errorf("-n and -online must be at least %d", crowdWorkers*teamSize)
	}
	c.Rate = cmp.Or(c.Rate, crowdRate)
	b, err := openBusy(ctx, c)
	if err != nil {
		return err
	}

	cr := &crowd{busy: b}
	if err := cr.connect(ctx); err != nil {
		return err
	}
	b.BeginSection("failover")
	if err := cr.measureFailover(ctx); err != nil {
		return err
	}

	err = b.runPhases(ctx, b.selectPhases([]busyPhase{{"rate", cr.measureRate}, {"replace", cr.measureReplacement}}))
	err = errors.Join(err, cr.leave(ctx))
	return errors.Join(err, b.runPhases(ctx, b.selectPhases([]busyPhase{{"restore", b.measureRestore}})))
}

func (c *crowd) connect(ctx context.Context) error {
	for i := range crowdWorkers {
		worker, err := c.StartWorker(i)
		if err != nil {
			return err
		}
		c.workers = append(c.workers, worker)
	}

	c.BeginSection("connecting")
	c.ShowProgress("connecting the users")
	start := time.Now()
	pages, err := callWorkers[int](ctx, c, "Connect", struct{}{})
	if err != nil {
		return err
	}
	c.AddFigure("users online", float64(sum(pages)))
	c.AddFigure("connecting all users, s", time.Since(start).Seconds())

	seen := newSighting()
	err = c.collect(ctx, seen)
	c.AddFigure("connecting all users, interruptions", float64(seen.interruptions))
	return err
}

func (c *crowd) leave(ctx context.Context) error {
	c.ShowProgress("checking the deliveries")
	ctx, cancel := context.WithTimeout(ctx, 5*time.Minute) // users reload a broken page forever
	defer cancel()

	checked, err := callWorkers[int](ctx, c, "Leave", struct{}{})
	if err == nil {
		c.AddFigure("deliveries, each exactly once", float64(sum(checked)))
	}
	return err
}

// measureFailover kills the leader under a steady load.
func (c *crowd) measureFailover(ctx context.Context) error {
	before, err := c.measureAt(ctx, c.Rate)
	if err != nil {
		return err
	}
	c.addTimed("before the kill", before.Timed)
	c.AddFigure("before the kill, cores", before.Cores())

	store, err := newStore(ctx, c.Cluster)
	if err != nil {
		return err
	}
	if c.killed, err = store.Leader(ctx); err != nil {
		return err
	}

	c.ShowProgress("killing the leader")
	c.BeginSection("kill")
	killTime := time.Now()
	c.Kill(c.killed)
	after, err := c.watch(ctx, func(seen *sighting) error { return c.awaitPages(ctx, seen, killTime) })
	c.takeFailedSends("failover") // prints the rejections
	if err != nil {
		return err
	}

	outage := max(after.lastResumed.Sub(killTime), 0)
	failed := before.failedSends + after.failedSends
	c.addTimed("after the kill", after.Timed)
	c.AddFigure("after the kill, elections", float64(after.Elections))
	c.AddFigure("after the kill, interrupted pages", float64(after.interruptions))
	c.AddFigure("after the kill, all pages are live again, s", outage.Seconds())
	c.AddFigure("after the kill, failed sends", float64(failed))
	if err := c.AddSizes(); err != nil {
		return err
	}
	if failed > 0 || outage > maxOutage {
		return fmt.Errorf("%d sends have failed, and all pages were live after %v", failed, outage)
	}
	return nil
}

// awaitPages waits until all pages have stayed live for -for. It then ends the
// load, so that each send has succeeded or failed.
func (c *crowd) awaitPages(ctx context.Context, seen *sighting, killTime time.Time) error {
	for time.Since(killTime) < 2*maxOutage {
		if err := harness.Sleep(ctx, c.For/10); err != nil {
			return err
		}
		if err := c.collect(ctx, seen); err != nil {
			return err
		}
		c.ShowProgress("%d pages are not live, after %d interruptions", seen.offline, seen.interruptions)

		isStable := seen.offline == 0 && min(time.Since(seen.lastResumed), time.Since(killTime)) > c.For
		if isStable {
			_, err := callWorkers[struct{}](ctx, c, "SetRate", 0.0)
			return err
		}
	}
	return fmt.Errorf("%d pages are not live after %v", seen.offline, 2*maxOutage)
}

// measureRate raises the rate in steps. A bisection would overload the cluster
// so much that its recovery took longer than all steps.
func (c *crowd) measureRate(ctx context.Context) error {
	highest := 0.0
	for rate := c.Rate; rate < maxBusyRate; rate *= crowdStep {
		c.BeginSection(fmt.Sprintf("rate-%.0f", rate))
		seen, err := c.measureAt(ctx, rate)
		if err != nil {
			return err
		}
		c.PrintLine("%.0f a second: p99 %v, %.2f cores, %d failures, %d interruptions",
			rate, slowestP99(seen.Timed), seen.Cores(), seen.Failures, seen.interruptions)

		if !keepsUp(seen.Timed, rate, crowdLimit) || seen.interruptions > 0 || c.isTrial() {
			break
		}
		highest = rate
	}
	c.AddFigure(fmt.Sprintf("highest rate with a p99 below %d ms, per second", crowdLimit.Milliseconds()), highest)
	return nil
}

// measureReplacement starts the killed node with an empty directory.
func (c *crowd) measureReplacement(ctx context.Context) error {
	if _, err := c.measureAt(ctx, c.Rate); err != nil { // ends the backlog of the last rate
		return err
	}
	if err := os.RemoveAll(c.NodeConfig(c.killed).Dir()); err != nil {
		return err
	}

	c.ShowProgress("replacing a node")
	seen, err := c.watch(ctx, func(*sighting) error {
		if err := c.StartMissingNodes(ctx); err != nil {
			return err
		}
		return awaitVoters(ctx, c.Cluster)
	})
	if err != nil {
		return err
	}
	c.AddFigure("replacement of a node, s", seen.Elapsed.Seconds())
	c.addTimed("during the replacement", seen.Timed)
	return nil
}

// sighting is the sum of several reports of all workers.
type sighting struct {
	harness.Timed
	failedSends, interruptions, offline int
	lastResumed                         time.Time
}

// measureAt changes the rate, and watches for -for after the warm-up.
func (c *crowd) measureAt(ctx context.Context, rate float64) (*sighting, error) {
	c.ShowProgress("%.0f messages per second", rate)
	if _, err := callWorkers[struct{}](ctx, c, "SetRate", rate/crowdWorkers); err != nil {
		return nil, err
	}
	_ = harness.Sleep(ctx, c.Warm) // the next call returns the same error
	if err := c.collect(ctx, newSighting()); err != nil {
		return nil, err
	}
	return c.watch(ctx, func(*sighting) error { return harness.Sleep(ctx, c.For) })
}

func newSighting() *sighting {
	return &sighting{Timed: harness.Timed{Durations: map[string][]time.Duration{}}}
}

// watch returns what the workers report from their last report to the end of work.
func (c *crowd) watch(ctx context.Context, work func(*sighting) error) (seen *sighting, err error) {
	seen = newSighting()
	seen.Growth, err = c.MeasureGrowth(0, func() error {
		if err := work(seen); err != nil {
			return err
		}
		return c.collect(ctx, seen)
	})
	return seen, err
}

// collect adds a report of each worker to seen.
func (c *crowd) collect(ctx context.Context, seen *sighting) error {
	reports, err := callWorkers[CrowdReport](ctx, c, "Report", struct{}{})
	if err != nil {
		return err
	}

	seen.offline = 0
	for _, r := range reports {
		for name, durations := range r.Durations {
			seen.Durations[name] = append(seen.Durations[name], durations...)
		}
		if r.FirstFailure != "" {
			seen.Err = cmp.Or(seen.Err, errors.New(r.FirstFailure))
		}
		for reason, count := range r.Rejections {
			c.rejections[reason] += count
		}
		if r.LastResumed.After(seen.lastResumed) {
			seen.lastResumed = r.LastResumed
		}
		seen.Failures += r.Failures
		seen.failedSends += r.FailedSends
		seen.interruptions += r.Interruptions
		seen.offline += r.Offline
	}
	return nil
}

// callWorkers calls a method of [crowdWorker] in all workers concurrently.
func callWorkers[T any](ctx context.Context, c *crowd, method string, argument any) ([]T, error) {
	results := make([]T, len(c.workers))
	done := make(chan *rpc.Call, len(c.workers))
	for i, worker := range c.workers {
		worker.Go("Worker."+method, argument, &results[i], done)
	}

	for range c.workers {
		select {
		case call := <-done:
			if call.Error != nil {
				return nil, fmt.Errorf("%s: %w", call.ServiceMethod, call.Error)
			}
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return results, nil
}

func sum(counts []int) (total int) {
	for _, count := range counts {
		total += count
	}
	return total
}
