package fencing

import (
	"errors"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// Only the leader renews the lease. If it alone cannot reach the bucket, no node
// may store an object, so it gives the leadership to a voter that can. This file
// finds out when; package membership makes the transfer.

// overdueTime is how long the renewals of a leader must have failed, and how long
// a follower must have read the same lease. Each begins up to RenewInterval after
// the last renewal, so the transfer comes at about the end of the lease.
const overdueTime = LeaseTime - RenewInterval

// leaseRead is a successful read of the lease.
type leaseRead struct {
	at           time.Time     // the start of the read
	written      time.Time     // [Lease.Time]
	unchangedFor time.Duration // see leaseState.unchangedFor
}

// renewalWatch is what the checks of [Bucket.Run] have shown about the renewals.
type renewalWatch struct {
	// isOverdue is true if this node has found as a follower that the lease is
	// not renewed. If the node then leads, it stays true until a renewal.
	isOverdue bool

	// These fields describe the renewals of this node in one term.
	term         uint64
	failingSince time.Time // zero if the last one has not failed
	givesWay     bool
}

// LeaseStatus returns what this node knows about the lease. givesWay is true if
// the node leads, and should transfer the leadership to a voter that finds the
// lease overdue. LeaseStatus does not block.
func (b *Bucket) LeaseStatus() (lease nodeinfo.Lease, givesWay bool) {
	term := b.leadingTerm()
	b.mu.Lock()
	defer b.mu.Unlock()

	lease.Time = b.lastRead.written.Truncate(time.Millisecond)
	lease.IsOverdue = term == 0 && b.watch.isOverdue && b.failure == nil
	return lease, term == b.watch.term && b.watch.givesWay
}

// recordRead is called after each read of the lease. The caller holds b.busy.
func (b *Bucket) recordRead(readAt time.Time) {
	ls := &b.leaseState
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lastRead = leaseRead{at: readAt, written: ls.lease.Time, unchangedFor: ls.unchangedFor(readAt)}
}

// watchRenewals records the result of a check that began at start. term is the
// result of leadingTerm at that time.
func (b *Bucket) watchRenewals(start time.Time, term uint64, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()

	w := &b.watch
	waits := errors.Is(err, errNoLease)
	fails := errors.Is(err, chaterr.ErrBucketUnavailable) && !waits
	switch {
	case term == 0:
		*w = renewalWatch{isOverdue: (err == nil || waits) && b.lastRead.unchangedFor >= overdueTime}
	case !fails:
		*w = renewalWatch{isOverdue: w.isOverdue && err != nil}
	case term != w.term:
		*w = renewalWatch{isOverdue: w.isOverdue, term: term, failingSince: start}
	default:
		// If the previous leader could not write either, the bucket rejects the
		// writes of all nodes, and the leadership would go round forever.
		canRead := time.Since(b.lastRead.at) < overdueTime && !errors.Is(err, errOtherBucket)
		failsForAll := w.isOverdue && canRead
		w.givesWay = time.Since(w.failingSince) >= overdueTime && !failsForAll
	}
}
