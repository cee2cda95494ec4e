package maintenance

import (
	"context"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

// endRestrictions adds a log entry at the end of each mute and ban while this
// node leads, until ctx ends. Any entry ends the restrictions that are due, but
// an idle cluster has none.
func (c *Cleanup) endRestrictions(ctx context.Context) {
	for pause := state.MinRestriction; wait.Sleep(ctx, pause); {
		pause = c.endDueRestrictions(ctx)
	}
}

// endDueRestrictions returns the time until its next call. A failure needs no
// line in the log, because the passes of the cleanup report the same cause.
func (c *Cleanup) endDueRestrictions(ctx context.Context) (pause time.Duration) {
	const longest = state.MinRestriction // so that no new restriction ends unnoticed
	if !c.replica.Leading() || c.replica.Err() != nil {
		return longest
	}

	endMS, err := readState(c, func(v *state.View) (int64, error) { return v.RestrictionEndMS(), nil })
	if err != nil || endMS == 0 {
		return longest
	}
	now, err := c.replica.ExpiryTime(ctx)
	if err != nil {
		return longest
	}
	if left := time.UnixMilli(endMS).Sub(now); left > 0 {
		return min(left, longest)
	}

	if err := c.propose(ctx, &state.ExpireRestrictions{}); err != nil {
		return longest
	}
	return time.Millisecond
}
