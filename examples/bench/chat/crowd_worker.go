//go:build unix

package main

import (
	"context"
	"runtime/debug"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

// crowdWorker has a part of the pages of the profile crowd, in a process of its
// own. The job calls its exported methods one at a time, through net/rpc.
type crowdWorker struct {
	*busy
	ctx      context.Context
	stopLoad func()
}

// CrowdReport says what the pages have experienced since the last report. Its
// name is exported for net/rpc.
type CrowdReport struct {
	Durations             map[string][]time.Duration
	Failures, FailedSends int
	FirstFailure          string
	Rejections            map[string]int

	// Interruptions counts the subscriptions that have broken, and Offline those
	// that are still broken. LastResumed is the latest end of an interruption.
	Interruptions, Offline int
	LastResumed            time.Time
}

func newCrowdWorker(ctx context.Context, c *harness.Cluster, index int) (any, error) {
	// The clients should leave the CPUs to the nodes, and may use memory for that.
	debug.SetGCPercent(300)

	b, err := newBusy(c, c.Online/teamSize/crowdWorkers, index, crowdWorkers)
	return &crowdWorker{busy: b, ctx: ctx, stopLoad: func() {}}, err
}

// Connect connects the pages, and returns their number.
func (w *crowdWorker) Connect(_ struct{}, pages *int) (err error) {
	w.online, err = w.connectTeams(w.ctx, len(w.online))
	*pages = len(w.online) * teamSize
	return err
}

// SetRate waits for the sends of the current load, and starts another.
//
//nolint:unparam // net/rpc demands the result.
func (w *crowdWorker) SetRate(rate float64, _ *struct{}) error {
	w.stopLoad()
	if rate > 0 {
		w.stopLoad = w.startLoad(w.ctx, rate)
	}
	return nil
}

// Report fills r, and begins the next report.
func (w *crowdWorker) Report(_ struct{}, r *CrowdReport) error {
	timed := w.timings.Restart()
	r.Durations, r.Failures = timed.Durations, timed.Failures
	if timed.Err != nil {
		r.FirstFailure = timed.Err.Error()
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	r.FailedSends, w.failedSends = w.failedSends, 0
	r.Rejections, w.rejections = w.rejections, map[string]int{}
	r.Interruptions, w.interruptions = w.interruptions, 0
	r.Offline, r.LastResumed = w.offline, w.lastResumed
	return nil
}

// Leave disconnects the pages, and returns the number of deliveries that it has
// checked.
func (w *crowdWorker) Leave(_ struct{}, checked *int) error {
	w.stopLoad()
	err := w.endVisits(w.ctx)
	*checked = w.checked
	return err
}
