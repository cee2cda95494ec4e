package fencing

import (
	"context"
	"time"

	"example.com/chat/fsm/bucket"
)

// Promise is the part of a lease by which the only server of a cluster says that
// it stores each change in the bucket before it shows the change. A renewal
// then does not mean that anything was acknowledged, so a restore compares log
// entries instead of times. See "The promise" in DESIGN.md.
type Promise struct {
	// Shown is the last log entry that somebody may have seen before this write.
	// It is 0 only if the cluster began in an empty bucket, and has shown nothing.
	Shown uint64 `json:"shown"`
	// Term is the term of the writer. The promise says nothing about a later one,
	// in which the node may have run without Options.Restore.
	Term uint64 `json:"term"`
}

// LastShownFunc is replica.Replica.LastShown.
type LastShownFunc func(gatedTerm uint64, gatedUntil time.Time) (index uint64, isGated bool)

// IsUnused reports whether nobody had seen anything of the bucket's chat when the
// lease was written.
func (l Lease) IsUnused() bool { return l.Promise != nil && l.Promise.Shown == 0 }

// HasPromised reports whether the owner has promised that a backup which reaches
// an entry has each change that anybody has seen.
func (l Lease) HasPromised(lastEntry uint64) bool {
	return l.Promise != nil && l.Promise.Shown <= lastEntry
}

// TakeUnused is [Take] for a new, empty cluster that replaces one whose lease is
// unused. The lease stays unused, because this start can fail, too.
func TakeUnused(ctx context.Context, b bucket.Bucket, clusterID string, ended Lease) error {
	return TakeWithPromise(ctx, b, clusterID, ended, &Promise{})
}

// nextPromise returns the promise for the lease that replaces previous, or nil.
func (b *Bucket) nextPromise(previous, next Lease) *Promise {
	if b.options.LastShown == nil || len(next.Servers) > 1 {
		return nil
	}
	if _, _, err := b.options.Replica.Servers(); err != nil { // raft was shut down
		return next.Promise
	}

	var known Promise
	switch {
	case previous.Promise != nil && previous.Cluster == next.Cluster:
		known = *previous.Promise
	case previous.exists():
		known.Shown = 1
	}

	// The gate admits no entry later than LeaseTime after a renewal.
	shown, isGated := b.options.LastShown(known.Term, previous.Time.Add(LeaseTime))
	if !isGated {
		return nil
	}
	return &Promise{Shown: max(shown, known.Shown), Term: b.options.Replica.Term()}
}
