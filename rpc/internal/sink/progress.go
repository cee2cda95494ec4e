package sink

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"
)

// errNoProgress is the cause with which the context of a hanging call ends.
var errNoProgress = fmt.Errorf("the sink has made no progress for a minute: %w", context.DeadlineExceeded)

// progress belongs to one call of Deliver. It replaces a deadline, which a context
// cannot move. It is safe for concurrent use.
type progress struct {
	start time.Time
	last  atomic.Int64 // the time from start to the last step
	steps atomic.Int64
}

type progressKey struct{}

// ReportProgress gives the call of Deliver that has ctx another minute. It does
// nothing for any other context.
func ReportProgress(ctx context.Context) {
	if p, ok := ctx.Value(progressKey{}).(*progress); ok {
		p.last.Store(int64(time.Since(p.start)))
		p.steps.Add(1)
	}
}

// idleTime returns the time since the last step, or else since the start.
func (p *progress) idleTime() time.Duration {
	return time.Since(p.start) - time.Duration(p.last.Load())
}
