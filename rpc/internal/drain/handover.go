package drain

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

const (
	// defaultHandoverTime limits the handover of a Drain without a deadline.
	defaultHandoverTime = 15 * time.Second

	// maxReserve is the most time that a handover leaves to the rest of the
	// shutdown.
	maxReserve = 15 * time.Second

	// slowHandover is the time after which the node warns. It is longer than an
	// ordinary handover, and shorter than the five seconds after which a platform
	// may kill the process.
	slowHandover = 4 * time.Second
)

// timeForHandover returns nine tenths of the time that a Drain has left, or more.
// A successor may need minutes for its copy, and this node may have the last one.
func timeForHandover(ctx context.Context) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return defaultHandoverTime
	}
	left := time.Until(deadline)
	return left - min(left/10, maxReserve)
}

// timeLimit says who has chosen the deadline of a drain.
type timeLimit int

const (
	applicationLimit timeLimit = iota // the application, which has called Drain
	defaultLimit                      // this package, which cannot know the grace period
)

// extendForCopy returns a context that ends with ctx. But a defaultLimit is only
// a guess, and must not end a copy of what may be the only data. The context then
// lasts until no such copy has been seen for defaultHandoverTime.
func (d *Drainer) extendForCopy(ctx context.Context, limit timeLimit) (context.Context, context.CancelFunc) {
	if limit == applicationLimit {
		return context.WithCancel(ctx)
	}

	extended, cancel := context.WithCancelCause(d.ctx)
	var watcher sync.WaitGroup
	watcher.Go(func() {
		waitUntil(extended, ctx.Done())
		d.awaitCopy(extended)
		cancel(context.Cause(ctx))
	})
	return extended, func() {
		cancel(nil)
		watcher.Wait()
	}
}

// awaitCopy returns at once if the quorum needs no running copy. Otherwise it
// allows for an interruption, and for the handover after the copy. A deadline
// that the application gives meanwhile ends the wait.
func (d *Drainer) awaitCopy(ctx context.Context) {
	var lastSeen time.Time
	for ctx.Err() == nil && !d.isOverdue.Load() {
		if d.options.Membership.QuorumNeedsCopy(ctx) {
			lastSeen = time.Now()
		}
		if time.Since(lastSeen) >= defaultHandoverTime {
			return
		}
		wait.Sleep(ctx, time.Second)
	}
}

// handover waits until the node's vote has moved. It reports a failure once to the
// log, and once to the application. It is safe for concurrent use.
type handover struct {
	options Options
	aborted <-chan struct{}
	wasSlow atomic.Bool // an attempt has lasted for slowHandover

	mu         sync.Mutex // guards the fields below
	isOver     bool       // another attempt would not help
	hasFailed  bool
	unreported error
}

// await makes one attempt, which lasts at most until ctx ends.
func (h *handover) await(ctx context.Context) {
	o := h.options
	h.mu.Lock()
	isOver := h.isOver
	h.mu.Unlock()
	if isOver || wait.IsClosed(h.aborted) || o.Machine.Replica.Err() != nil {
		return
	}

	warning := time.AfterFunc(slowHandover, func() {
		h.wasSlow.Store(true)
		o.Logger.Warn("this node waits until other servers have all data and its vote; "+
			"if it is killed meanwhile, keep its disk", zap.String("dir", o.Machine.Dir.Path()))
	})
	err := o.Membership.AwaitHandover(ctx)
	wasSlow := !warning.Stop()
	if err != nil {
		err = fmt.Errorf("%w: %w; keep %s, which may contain the only copy of the data, "+
			"and start the node again unless the other nodes are ready",
			chaterr.ErrHandoverFailed, err, o.Machine.Dir.Path())
	}

	switch hadFailed := h.record(err); {
	case err != nil && !hadFailed:
		o.Logger.Warn("this node is stopping without handing over its vote; keep its disk", zap.Error(err))
	case err == nil && (hadFailed || wasSlow):
		o.Logger.Info("this node no longer waits for a handover of its vote")
	}
}

// record stores the result of an attempt, and reports whether an earlier attempt
// has failed.
func (h *handover) record(err error) (hadFailed bool) {
	h.mu.Lock()
	defer h.mu.Unlock()

	hadFailed = h.hasFailed
	h.hasFailed = err != nil
	h.isOver = err == nil || errors.Is(err, chaterr.ErrNoLeader)
	if err == nil || !hadFailed {
		h.unreported = err
	}
	return hadFailed
}

// takeError returns the error of a failed handover, but only to the first caller.
func (h *handover) takeError() error {
	h.mu.Lock()
	defer h.mu.Unlock()

	err := h.unreported
	h.unreported = nil
	return err
}
