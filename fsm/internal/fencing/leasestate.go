package fencing

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

const (
	// deleteTime is how long after the start of its last renewal a leader may
	// delete. The rest of LeaseTime is for calls that are on their way.
	deleteTime = 2 * RenewInterval
	// leaseCallTimeout limits a read or write of the lease, so that the retry of
	// a renewal that hangs comes before the end of the lease. A bucket that is
	// always slower cannot keep a lease anyway: a pause, a read and a write
	// would take more than LeaseTime.
	leaseCallTimeout = RenewInterval
	// maxRenewalsSeen is the number of renewals by others that proves to a
	// waiting leader that it leads a copy. One renewal proves nothing, because
	// it may be the last write of its own predecessor.
	maxRenewalsSeen = 2
	// maxFilesTried is the number of files for which isIntact looks.
	maxFilesTried = 3
)

// leaseState is what a node remembers about the lease. Bucket.busy guards it.
type leaseState struct {
	// lease is the last lease that has counted. seenAt is when this node first
	// saw it, and isLive whether it has seen another one before.
	lease  Lease
	seenAt time.Time
	isLive bool
	// failedAt is when a read or write of the lease has last failed.
	failedAt time.Time

	// generation is the last one that this node knows to be both in its state
	// and in this bucket. hasNewGeneration is true if the generation need not be
	// replaced, because this node has made it, or has seen another leader use
	// this bucket.
	generation       string
	hasNewGeneration bool

	// lastWritten is the version of the last lease that this node has written.
	lastWritten string

	// isCurrent and isOutdated are the result of compareWithBackup. Both are
	// false until it has one.
	isCurrent, isOutdated bool

	// term is the result of leadingTerm at the last read. renewalsSeen counts
	// the renewals by others in that term.
	term         uint64
	renewalsSeen int
}

// unchangedFor returns for how long before a read the owner has not renewed the
// lease although it could have. A bucket that fails may fail for the owner,
// too.
func (ls *leaseState) unchangedFor(readAt time.Time) time.Duration {
	return max(min(readAt.Sub(ls.seenAt), readAt.Sub(ls.failedAt)), 0)
}

// renewalStreak is a series of renewals by this leader, in which none came
// late, and between which nobody else has written the lease.
type renewalStreak struct {
	term  uint64
	since time.Time // the end of the first renewal
	last  time.Time // the start of the last one
}

// elapsed is time.Since, but includes the time for which the machine was
// suspended.
func elapsed(t time.Time) time.Duration { return max(time.Since(t), time.Now().Round(0).Sub(t)) }

// observation is what one read of the state and of the lease has found.
type observation struct {
	clusterID   string
	generation  string // in the state, or empty
	generatedBy string // the cluster that has made the generation, such as a predecessor

	readAt time.Time // the start of the read of the lease
	lease  Lease     // the one that counts; zero if none does
	// isEmpty is true if the bucket has no lease, no file and no backup.
	isEmpty bool
}

// isNew reports whether the cluster has never had a bucket.
func (o observation) isNew() bool { return o.generatedBy != o.clusterID }

// matchesGeneration reports whether the state has the generation of the lease,
// or is about to get it.
func (o observation) matchesGeneration() bool {
	l := o.lease
	return l.Generation == o.generation || (l.OldGeneration != nil && *l.OldGeneration == o.generation)
}

// readState returns the part of the observation that comes from the state.
func (b *Bucket) readState() (o observation, err error) {
	v, err := b.options.Replica.View()
	if err != nil {
		return o, err
	}
	o.generation, o.generatedBy, err = v.BucketGeneration()
	o.clusterID = v.ClusterID()
	if err == nil && o.clusterID == "" {
		err = fmt.Errorf("%w: the cluster has not formed yet", chaterr.ErrNoLeader)
	}
	return o, errors.Join(err, v.Close())
}

// callLease is call for a read or write of the lease.
func (b *Bucket) callLease(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, leaseCallTimeout, errStalled)
	defer cancel()

	err := b.call(ctx, f)
	if errors.Is(err, chaterr.ErrBucketUnavailable) {
		b.leaseState.failedAt = time.Now()
	}
	return err
}

// readLease is [ReadLease] for a bucket that may hang.
func (b *Bucket) readLease(ctx context.Context) (Lease, error) {
	var l Lease
	if err := b.callLease(ctx, func(ctx context.Context) (err error) {
		l, err = ReadLease(ctx, b.options.Bucket)
		return err
	}); err != nil {
		return Lease{}, err
	}
	return l, nil
}

// observe reads the state and then the lease, and decides which lease counts.
func (b *Bucket) observe(ctx context.Context) (o observation, err error) {
	if o, err = b.readState(); err != nil {
		return o, err
	}
	o.readAt = time.Now()
	l, err := b.readLease(ctx)
	if err != nil {
		return o, err
	}

	ls := &b.leaseState
	term := b.leadingTerm()
	hasLed := term > 0 && term == ls.term
	if !hasLed {
		ls.term = term
		ls.renewalsSeen = 0
	}
	if l.Version != ls.lastWritten {
		b.setStreak(renewalStreak{})
	}

	if !l.exists() {
		b.updateReplacement(ctx, o.clusterID, l)
		err := b.assumeLease(ctx, &o)
		return o, err
	}

	if l.Version != ls.lease.Version && !b.isDelayedWrite(l, o.clusterID) {
		ls.isLive = ls.lease.exists()
		if ls.isLive && hasLed && !l.Released {
			ls.renewalsSeen++
		}
		if b.listsThisNode(ls.lease) && b.listsThisNode(l) && !hasLed {
			ls.hasNewGeneration = true
		}
		ls.lease = l
		ls.seenAt = time.Now()
	}

	o.lease = ls.lease
	if o.lease.Generation == o.generation && b.listsThisNode(o.lease) {
		ls.generation = o.generation
	}
	b.updateReplacement(ctx, o.clusterID, o.lease)
	return o, nil
}

// isDelayedWrite reports whether a lease was on its way while this cluster took
// the bucket: it is from the former owner, or from a taker who has lost. The
// next renewal overwrites such a lease, unless the own one has ended meanwhile.
func (b *Bucket) isDelayedWrite(l Lease, clusterID string) bool {
	own := b.leaseState.lease
	hasTaken := own.Cluster == clusterID && own.TakenFrom != ""
	if !hasTaken || b.listsThisNode(l) || elapsed(b.leaseState.seenAt) >= LeaseTime {
		return false
	}

	hasFormerGeneration := l.Generation == own.TakenFrom
	replacesFormerGeneration := l.OldGeneration != nil && *l.OldGeneration == own.TakenFrom &&
		l.TakenFrom != own.TakenFrom
	isFromOtherTaker := l.isGranted() && l.Cluster != clusterID && l.TakenFrom == own.TakenFrom
	return hasFormerGeneration || replacesFormerGeneration || isFromOtherTaker
}

// assumeLease completes the observation of a bucket without a lease. If only
// the lease was deleted, the last one still counts. A node that has seen none
// assumes one that does not list it, and so waits for its end.
func (b *Bucket) assumeLease(ctx context.Context, o *observation) error {
	ls := &b.leaseState
	inherits := nodeinfo.IsRecoveredFrom(o.clusterID, o.generatedBy)
	sawOtherOwner := ls.lease.exists() && ls.lease.Cluster != o.clusterID

	switch {
	case sawOtherOwner && (!o.isNew() || !inherits):
		o.lease = ls.lease
	case !ls.lease.exists() && o.isNew() && !inherits:
		var found bool
		if err := b.call(ctx, func(ctx context.Context) (err error) {
			found, err = hasData(ctx, b.options.Bucket)
			return err
		}); err != nil {
			return err
		}
		o.isEmpty = !found
	default:
		if intact, err := b.isIntact(ctx, cmp.Or(o.generatedBy, o.clusterID)); !intact {
			return err
		}
		if !ls.lease.exists() {
			ls.lease = Lease{
				Version:    "assumed",
				Cluster:    o.generatedBy,
				Generation: o.generation,
				Servers:    map[string]string{"": ""},
			}
			ls.seenAt = time.Now()
		}
		o.lease = ls.lease
	}
	return nil
}

// isIntact reports whether a bucket without a lease still has the data of a
// cluster. It has not if it is another one, was emptied, or is not mounted.
func (b *Bucket) isIntact(ctx context.Context, clusterID string) (bool, error) {
	v, err := b.options.Replica.View()
	if err != nil {
		return false, err
	}
	var prefixes []string
	files, err := v.StoredFiles("", maxFilesTried)
	for _, f := range files {
		prefixes = append(prefixes, state.FileKeyPrefix+f.ID)
	}
	if err := errors.Join(err, v.Close()); err != nil {
		return false, err
	}
	if b.backup().Window > 0 {
		prefixes = append(prefixes, BackupPrefix+clusterID+"/base/")
	}

	// Without data, only a node that may differ from others needs a proof.
	found := len(prefixes) == 0 && (b.leaseState.lease.exists() || b.IsAlone())
	if err := b.call(ctx, func(ctx context.Context) (err error) {
		for i := 0; i < len(prefixes) && !found && err == nil; i++ {
			found, err = hasPrefix(ctx, b.options.Bucket, prefixes[i])
		}
		return err
	}); err != nil {
		return false, err
	}
	return found, nil
}

// listsThisNode reports whether a lease has the place of this node. Only a
// leader of this very cluster writes such a lease, and no copy of the cluster.
func (b *Bucket) listsThisNode(l Lease) bool {
	return l.Servers[b.options.ServerID] == b.Place()
}

// holds reports whether the lease is that of this cluster, in the bucket that
// the cluster uses. A deposed leader may have written an older generation.
func (b *Bucket) holds(o observation) bool {
	isOwn := b.listsThisNode(o.lease) && o.lease.Cluster == o.clusterID
	hadGeneration := o.generation != "" && b.leaseState.generation == o.generation
	return isOwn && (o.matchesGeneration() || hadGeneration)
}

// mayPut reports whether the cluster holds the lease, and renews it.
func (b *Bucket) mayPut(o observation) bool {
	_, now := b.options.Replica.Clock()
	isRenewed := b.leaseState.isLive || now.Sub(o.lease.Time).Abs() < LeaseTime
	return b.holds(o) && elapsed(b.leaseState.seenAt) < LeaseTime && isRenewed
}

// mayTakeOver reports whether this cluster may take the lease when it has
// ended. The owner is this cluster before a reboot or a move, or the cluster
// from which it was recovered. But this cluster may also be a copy of the
// owner.
func (o observation) mayTakeOver() bool {
	if !o.lease.exists() {
		return false
	}
	isOwn := o.lease.Cluster == o.clusterID && o.matchesGeneration()
	isRecovered := o.isNew() && nodeinfo.IsRecoveredFrom(o.clusterID, o.lease.Cluster)
	return isOwn || isRecovered
}

// leadingTerm returns the term in which this node leads, or 0.
func (b *Bucket) leadingTerm() uint64 {
	if r := b.options.Replica; r.Leading() {
		return r.Term()
	}
	return 0
}

// IsAlone reports whether this node is the only server of its cluster.
func (b *Bucket) IsAlone() bool {
	servers, _, _ := b.options.Replica.Servers() // none after raft was shut down
	return len(servers) == 1 && servers[0].ServerID == b.options.ServerID
}

// purpose is the reason for an update.
type purpose int

const (
	forRead    purpose = iota // a caller wants to trust the absence of an object
	forChange                 // a caller wants to put or delete
	forRenewal                // Run
)

// needsNewGeneration reports whether the leader must replace the generation. No
// other node confirms the clock of a single server, so its start alone must not
// write a time into the log.
func (b *Bucket) needsNewGeneration(p purpose) bool {
	return !b.leaseState.hasNewGeneration && b.options.Replica.Leading() && (p == forChange || !b.IsAlone())
}

// update reads the lease, and lets a leader take or renew it. It returns nil if
// the node may put objects. The caller holds b.busy.
func (b *Bucket) update(ctx context.Context, p purpose) error {
	r := b.options.Replica
	for {
		o, err := b.observe(ctx)
		if err != nil {
			return err
		}
		b.recordRead(o.readAt)

		mayPut := b.mayPut(o)
		renews := b.leaseState.term > 0 && !b.released.Load()
		if mayPut {
			b.accept(o)
			mustWrite := renews && (p == forRenewal || b.needsNewGeneration(p) || !o.matchesGeneration())
			if !mustWrite {
				return nil
			}
		}

		// All changes that were acknowledged before now are applied afterwards.
		_, now := r.Clock()
		if err := r.Linearizable(ctx); err != nil {
			return err
		}
		newest, err := b.readState()
		if err != nil {
			return err
		}
		wasPaused := elapsed(o.readAt) > stallTimeout // so the lease may have ended
		if newest.generation != o.generation || wasPaused {
			continue
		}

		if !renews || !r.Leading() {
			if mayPut {
				return nil
			}
			return b.reject(o)
		}
		if again, err := b.acquireOrRenew(ctx, o, p, now); !again || err != nil {
			return err
		}
		p = forRead // the lease is new
	}
}

// acquireOrRenew is the part of update for the leader. If again is true, the
// caller must observe the lease once more.
func (b *Bucket) acquireOrRenew(ctx context.Context, o observation, p purpose, now time.Time) (again bool, err error) {
	// If the first lease listed only this node, its successor would have to
	// wait.
	if !b.holds(o) && !b.knowsPlaces() && !b.IsAlone() {
		wait.Sleep(ctx, pollInterval)
		return true, context.Cause(ctx)
	}

	ls := &b.leaseState
	// An owner that was seen alive may only be restarting.
	unchangedFor := ls.unchangedFor(o.readAt)
	hasEnded := unchangedFor >= LeaseTime || (!ls.isLive && unchangedFor >= o.lease.duration())
	leadsCopy := ls.renewalsSeen >= maxRenewalsSeen
	isOldCopy := (b.holds(o) || o.mayTakeOver()) && b.lacksEntry(o)
	isAdmitted := o.lease.Admits(b.options.Application)
	isGranted := o.lease.isGranted() && o.lease.Cluster == o.clusterID

	next := o.lease
	isTaken := false
	switch {
	case isOldCopy && ls.isOutdated: // the backup keeps showing that
		return false, b.reject(o)
	case isOldCopy:
		// A snapshot can replace the entries that show this, so the copy gets a
		// generation of its own, like the one below.
		return true, b.replaceGeneration(ctx, o.generation, rand.Text())
	case b.holds(o) && o.lease.Generation != o.generation && o.matchesGeneration():
		// A replacement of the generation was interrupted, and continues below.
	case b.holds(o) && !b.needsNewGeneration(p):
		next.Generation = o.generation
		next.OldGeneration = nil
	case b.holds(o), isGranted:
		next.Generation = rand.Text()
		next.OldGeneration = &o.generation
	case o.isEmpty, o.mayTakeOver() && isAdmitted && hasEnded && !leadsCopy:
		next = o.lease.successor(o.clusterID)
		isTaken = !o.isEmpty
		next.OldGeneration = &o.generation
	case o.mayTakeOver() && leadsCopy:
		// With a generation of its own, this copy cannot take over while the lease
		// exists, not even after a restart while the owner is down.
		return true, b.replaceGeneration(ctx, o.generation, rand.Text())
	default:
		return false, b.reject(o)
	}

	if err := b.write(ctx, o.lease, next, now, true); err != nil {
		return false, err
	}
	if next.OldGeneration == nil {
		b.accept(o)
		return false, nil
	}

	if isTaken {
		b.options.Logger.Info("took over the lease of the bucket, which had ended", zap.String("from", o.lease.Cluster))
		if !wait.Sleep(ctx, settleTime) { // another taker may be writing
			return false, context.Cause(ctx)
		}
	}

	if err := b.replaceGeneration(ctx, o.generation, next.Generation); err != nil {
		return false, err
	}
	ls.generation = next.Generation
	ls.hasNewGeneration = true
	return true, nil
}

// replaceGeneration has no effect if the term of the last read has ended. The
// next leader may have written another generation to the lease by then.
func (b *Bucket) replaceGeneration(ctx context.Context, old, generation string) error {
	c := &state.ReplaceBucketGeneration{OldId: old, Id: generation, Term: b.leaseState.term}
	_, err := b.options.Replica.ProposeInternal(ctx, c)
	return err
}

// write replaces the lease previous with l, to which it adds the present servers
// and the progress of the backup. isCurrent says that this node has applied all
// that was acknowledged before now.
func (b *Bucket) write(ctx context.Context, previous, l Lease, now time.Time, isCurrent bool) error {
	l.Version = rand.Text()
	l.Time = now.UTC()
	l.Servers = b.places(l.Servers)
	l.Addresses = b.addresses(l.Addresses)
	l.Application = new(b.options.Application)
	l.Applied = b.appliedPosition(l.Applied)
	l.Promise = b.nextPromise(previous, l)
	if b.options.Upgrade != nil {
		l.Upgrade = b.options.Upgrade()
	}
	if backup := b.backup(); backup.Window == 0 {
		l.Entry = 0
		l.Complete = time.Time{}
	} else if backup.Position > 0 && !backup.NeedsBase {
		l.Entry = backup.Position
		if backup.Age == 0 && isCurrent {
			l.Complete = l.Time
		}
	}
	l.Released = b.released.Load()

	start := time.Now()
	err := b.callLease(ctx, func(ctx context.Context) error { return writeLease(ctx, b.options.Bucket, l) })
	if err != nil {
		return err
	}

	ls := &b.leaseState
	ls.lease = l
	ls.seenAt = start
	ls.isLive = true
	ls.lastWritten = l.Version
	ls.renewalsSeen = 0

	b.mu.Lock()
	defer b.mu.Unlock()
	if b.streak.term != ls.term || elapsed(b.streak.last) >= deleteTime {
		b.streak = renewalStreak{term: ls.term, since: time.Now()}
	}
	b.streak.last = start
	b.listed = l.Servers
	return nil
}

// addresses returns the addresses of the present servers, or known after raft was
// shut down.
func (b *Bucket) addresses(known []string) (addresses []string) {
	servers, _, err := b.options.Replica.Servers()
	if err != nil {
		return known
	}

	for _, s := range servers {
		if s.Address != nodeinfo.NoAddress {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

// places returns the places of the present servers. A server that has not
// responded to this leader keeps the place that it has in known.
func (b *Bucket) places(known map[string]string) map[string]string {
	servers, _, err := b.options.Replica.Servers()
	places := map[string]string{}
	if err != nil { // raft was shut down
		maps.Copy(places, known)
	}

	b.mu.Lock()
	defer b.mu.Unlock()
	for _, s := range servers {
		if place := cmp.Or(b.reported[s.ServerID], known[s.ServerID]); place != "" {
			places[s.ServerID] = place
		}
	}
	places[b.options.ServerID] = b.Place()
	return places
}
