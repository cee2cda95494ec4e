// Package wait has the pauses and the signals that the loops of a node share.
package wait

import (
	"context"
	"iter"
	"time"
)

// These intervals do not depend on the heartbeat timeout, so that a long timeout
// does not slow down the checks of a node.
const (
	// CheckInterval is the time between two periodic checks of raft's state, and
	// before a retry of background work.
	CheckInterval = 300 * time.Millisecond

	// PollInterval replaces CheckInterval while a caller waits for the result.
	PollInterval = CheckInterval / 10
)

// Sleep waits for d, or until ctx ends. It returns false if ctx has ended.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
	case <-ctx.Done():
	}
	return ctx.Err() == nil
}

// Ticks yields the ticks of a [time.Ticker] until ctx ends. The first tick
// comes after one interval. If the body of the loop takes longer than an
// interval, one tick follows immediately, and the others are dropped.
func Ticks(ctx context.Context, interval time.Duration) iter.Seq[time.Time] {
	return func(yield func(time.Time) bool) {
		ticker := time.NewTicker(interval)
		defer ticker.Stop()
		for {
			select {
			case now := <-ticker.C:
				if ctx.Err() != nil || !yield(now) {
					return
				}
			case <-ctx.Done():
				return
			}
		}
	}
}

// Notify tells the reader of a channel with one slot that something has
// changed. It does not block: a full slot has the same meaning.
func Notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// IsClosed reports whether c is closed. c must be a channel to which nobody
// sends, or nil.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
