package fencing

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// probeKey is the object with which Run tests a bucket after a failure.
	probeKey = "probe"

	// checkTime is how long a read of the lease permits changes. So a busy
	// cluster notices within this time that it was replaced.
	checkTime = 2 * time.Second
	// leaderTime is how long a change waits for the leader to list this node in
	// the lease, or to renew it after an outage.
	leaderTime = 5 * time.Second
	// pollInterval is how often a node looks whether a renewal is due.
	pollInterval = 250 * time.Millisecond
	// retryInterval is the backoff of Run after a failure, and while the node
	// waits for a lease.
	retryInterval = 3 * time.Second
	// visitTime limits how long the lease delays a start.
	visitTime = 2 * time.Second
)

var (
	errOtherCluster = fmt.Errorf("%w: the bucket belongs to another cluster; ask an operator", chaterr.ErrNoBucket)
	errOtherBucket  = fmt.Errorf("%w: this node does not see the bucket of its cluster", chaterr.ErrBucketUnavailable)
	errNoLease      = fmt.Errorf("%w: the cluster is waiting for the lease of its bucket; retry in a minute",
		chaterr.ErrBucketUnavailable)
)

// Check returns nil if the node may put objects: its cluster holds the lease,
// and this is the bucket that the other nodes use. Check reads the lease at
// most every two seconds while it succeeds. Put and Delete call it themselves.
func (b *Bucket) Check(ctx context.Context) error {
	for end := time.Now().Add(leaderTime); ; {
		err := b.check(ctx, forChange)
		if !errors.Is(err, errNoLease) || time.Now().After(end) {
			return err
		}
		if !wait.Sleep(ctx, pollInterval) {
			return err
		}
	}
}

// Lost reads the lease, and returns an error for operators if the bucket was
// emptied, or belongs to another cluster. A bucket that fails is not lost.
func (b *Bucket) Lost(ctx context.Context) error {
	err := b.check(ctx, forRead)
	if errors.Is(err, errOtherBucket) || errors.Is(err, errOtherCluster) {
		return Cause(err)
	}
	return nil
}

// check runs update, unless a recent one has succeeded. The time for which it
// waits does not count, so that callers share the reads from a slow bucket.
func (b *Bucket) check(ctx context.Context, p purpose) error {
	if err := b.Exists(); err != nil {
		return err
	}

	start := time.Now()
	isRecent := func() bool {
		b.mu.Lock()
		defer b.mu.Unlock()
		if p == forChange {
			return elapsed(b.acceptedAt)-elapsed(start) < checkTime
		}
		return p == forRead && b.acceptedAt.After(start)
	}
	if isRecent() {
		return nil
	}

	return b.exclusively(ctx, func(ctx context.Context) error {
		if isRecent() {
			return nil
		}
		return b.update(ctx, p)
	})
}

// exclusively runs f while it holds b.busy.
func (b *Bucket) exclusively(ctx context.Context, f func(context.Context) error) error {
	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)
	select {
	case b.busy <- struct{}{}:
		defer func() { <-b.busy }()
		return f(ctx)
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-time.After(stallTimeout):
		return privateError{chaterr.ErrBucketUnavailable, errStalled}
	}
}

// MayDelete reports whether this node has led and renewed the lease without
// interruption for [LeaseTime]. Nobody else can then still believe to own the
// bucket. Until then, Delete fails. MayDelete does not block.
func (b *Bucket) MayDelete() bool {
	term := b.leadingTerm()
	b.mu.Lock()
	defer b.mu.Unlock()

	streak := b.streak
	isCurrent := term > 0 && streak.term == term && elapsed(streak.last) < deleteTime
	return isCurrent && time.Since(streak.since) >= LeaseTime && !b.released.Load()
}

func (b *Bucket) setStreak(streak renewalStreak) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.streak = streak
}

// SetPlaces tells a leader the places of the servers that have responded to it,
// by server ID. It does not block.
func (b *Bucket) SetPlaces(places map[string]string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.reported = places
}

func (b *Bucket) knowsPlaces() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reported != nil
}

// Visit reads the lease once, so that a replaced or outdated node rejects its
// first client. A bucket that does not respond delays it by two seconds.
// clusterID comes from the data directory, because the state can be empty after
// a crash, until a leader commits the log again.
func (b *Bucket) Visit(clusterID string) {
	if b.Exists() != nil || clusterID == "" {
		return
	}

	ctx, cancel := context.WithTimeout(b.ctx, visitTime)
	defer cancel()
	_ = b.exclusively(ctx, func(ctx context.Context) error { // Run retries, and reports the errors
		l, err := b.readLease(ctx)
		if err == nil {
			b.updateReplacement(ctx, clusterID, l)
		}
		return err
	})
}

// Release ends the renewals of this node. Unless another leader has continued
// them, it also releases the lease, so that a restore or a moved node need not
// wait. Call it after the last upload. It may be retried after an error.
func (b *Bucket) Release(ctx context.Context) error {
	b.released.Store(true)
	if b.Exists() != nil {
		return nil
	}

	return b.exclusively(ctx, func(ctx context.Context) error {
		ls := &b.leaseState
		isOnlyWriter := b.IsAlone() && ls.isCurrent && ls.generation != ""
		if ls.lastWritten == "" && !isOnlyWriter {
			return nil
		}
		l, err := b.readLease(ctx)
		if err != nil || !l.exists() {
			return err
		}

		// The last write may be from before a restart, or may have arrived
		// although it has failed for this node.
		isOwn := l.Version == ls.lastWritten || (isOnlyWriter && b.listsThisNode(l))
		if !isOwn {
			return nil
		}

		if l.Generation == ls.generation {
			l.OldGeneration = nil
		}
		// Other nodes may have acknowledged changes that this one lacks.
		_, now := b.options.Replica.Clock()
		return b.write(ctx, l, l, now, b.IsAlone())
	})
}

// Run renews the lease while this node leads, and otherwise reads it for
// [Bucket.Findings], until ctx ends or the Bucket is closed.
func (b *Bucket) Run(ctx context.Context) {
	if b.Exists() != nil {
		return
	}
	ctx, cancel := b.withClose(ctx)
	defer cancel(nil)

	var next time.Time
	var ledIn uint64 // the term of the last check, if this node led
	var err error
	for ok := true; ok; ok = wait.Sleep(ctx, pollInterval) {
		term := b.leadingTerm()
		isDue := term != ledIn || !time.Now().Before(next)
		renews := term > 0 && err == nil
		if isDue || (renews && b.hasNewPlace()) {
			start := time.Now()
			err = b.probe(ctx)
			b.watchRenewals(start, term, err)
			ledIn = term
			next = time.Now().Add(b.pause(err, term > 0))
		}
	}
}

// hasNewPlace reports whether a server waits to be listed in the lease.
func (b *Bucket) hasNewPlace() bool {
	b.mu.Lock()
	listed := b.listed
	isDue := time.Since(b.streak.last) >= time.Second // some services reject faster writes
	b.mu.Unlock()
	return isDue && !b.released.Load() && !maps.Equal(b.places(listed), listed)
}

// pause returns the time until the next check, given the result of the last
// one. A new streak of renewals begins with short pauses, so that a conflict
// with another writer ends soon.
func (b *Bucket) pause(err error, leading bool) time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case errors.Is(err, errOtherCluster), errors.Is(err, errOtherBucket):
		return RenewInterval
	case err != nil:
		return retryInterval
	case !leading:
		return RenewInterval
	}
	return min(max(time.Since(b.streak.since), time.Second), RenewInterval)
}

// probe renews or reads the lease, and forgets the last failure if the bucket
// works again. A bucket may reject only changes, so probe then tries those,
// too.
func (b *Bucket) probe(ctx context.Context) error {
	b.mu.Lock()
	failed := b.failure != nil
	b.mu.Unlock()

	err := b.check(ctx, forRenewal)
	if err == nil && failed {
		if err = b.put(ctx, probeKey, strings.NewReader("probe"), 5); err == nil {
			err = b.delete(ctx, probeKey)
		}
	}

	b.hangs.Store(errors.Is(Cause(err), errStalled))
	isRejected := errors.Is(err, errOtherCluster) || errors.Is(err, errOtherBucket) || errors.Is(err, errNoLease)
	if failed && (err == nil || isRejected) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.failure = nil
	}
	return err
}

// Findings returns the problems that this node has with its bucket. It does not
// block.
func (b *Bucket) Findings() []cluster.Finding {
	b.mu.Lock()
	defer b.mu.Unlock()
	id := b.options.NodeID
	switch {
	case b.replacement != nil:
		return []cluster.Finding{*b.replacement}
	case b.failure != nil:
		return []cluster.Finding{finding.Critical(cluster.BucketFails, id,
			fmt.Sprintf("%s cannot use its bucket: %.500v", id, b.failure),
			"check the address of the bucket, the credentials, their permissions and the free space")}
	case b.mismatch != nil:
		return []cluster.Finding{*b.mismatch}
	}
	return nil
}

// OnReplacement makes the Bucket call f when [Bucket.Replaced] changes.
// Subscribe before the first call of another method.
func (b *Bucket) OnReplacement(f func()) { b.onReplacement = f }

// Replaced returns an error that wraps [chaterr.ErrOtherCluster] if a restore
// or a recovery of this cluster has taken the bucket, or if the only server has
// an older state than its backup. The node must then reject clients, because
// their messages would begin a second history. Replaced does not block.
func (b *Bucket) Replaced() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if f := b.replacement; f != nil {
		return fmt.Errorf("%w: %s; %s", chaterr.ErrOtherCluster, f.Text, f.Fix)
	}
	return nil
}

// hasOwnedBucket tells a former owner from a drill, which has the same origin but
// may serve its clients.
func (b *Bucket) hasOwnedBucket() bool {
	o, err := b.readState()
	return err == nil && !o.isNew()
}

// updateReplacement decides by a lease whether the node must reject clients. The
// caller holds b.busy.
func (b *Bucket) updateReplacement(ctx context.Context, clusterID string, l Lease) {
	if !l.exists() && b.leaseState.isCurrent { // the last lease still counts
		return
	}
	b.compareWithBackup(ctx, clusterID, l)

	id := b.options.NodeID
	var found *cluster.Finding
	switch {
	case l.replaces(clusterID), l.mayHaveForgotten(clusterID) && b.hasOwnedBucket():
		found = new(finding.Critical(cluster.ClusterReplaced, id,
			fmt.Sprintf("cluster %q has replaced this cluster and taken its bucket, so %s rejects clients", l.Cluster, id),
			"stop the nodes of this cluster, and keep their data directories, which may contain newer messages; "+
				"to continue with this cluster instead, stop the other one, and run take-bucket"))
	case b.leaseState.isOutdated:
		found = new(finding.Critical(cluster.ClusterReplaced, id,
			fmt.Sprintf("the backup in the bucket contains changes that the data directory of %s lacks, so that directory "+
				"is an old copy, and %s rejects clients", id, id),
			"stop the node, and start it with the newest directory; if that is lost, move this one away, and restore "+
				"the backup with --restore, or Options.Restore in Go; to drop the newer changes instead, run take-bucket; "+
				"a copy for staging needs its own bucket"))
	}

	b.mu.Lock()
	changed := (found == nil) != (b.replacement == nil)
	b.replacement = found
	b.mu.Unlock()

	if changed {
		b.onReplacement()
	}
}

// compareWithBackup finds out whether the only server of a cluster has started
// with an old copy of its directory. The check ends for good when it has passed
// once, so a copy that takes the bucket later cannot stop this node. It also
// passes when an operator has taken the bucket, which resets [Lease.Entry].
func (b *Bucket) compareWithBackup(ctx context.Context, clusterID string, l Lease) {
	ls := &b.leaseState
	if ls.isCurrent {
		return
	}

	isOutdated := false
	var err error
	mayHaveBackup := !l.exists() || (l.Cluster == clusterID && l.Entry > 0)
	if mayHaveBackup && b.IsAlone() {
		isOutdated, err = b.isOutdated(ctx, b.Unfenced(), clusterID, l.Entry)
	}
	if err == nil { // otherwise the next read of the lease retries
		ls.isOutdated = isOutdated
		ls.isCurrent = !isOutdated
	}
	b.mayBeOutdated.Store(!ls.isCurrent)
}

// accept records that the node may put objects.
func (b *Bucket) accept(o observation) {
	permits := !b.needsNewGeneration(forChange)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mismatch = nil
	if permits {
		b.acceptedAt = o.readAt
	}
}

// reject records why the node must not change the bucket, and returns the error
// for that.
func (b *Bucket) reject(o observation) error {
	found, err := b.explain(o)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mismatch = found
	b.acceptedAt = time.Time{}

	if found == nil {
		return err
	}
	return privateError{err, errors.New(found.Text)}
}

// explain returns the error for users why the node must not change the bucket,
// and the finding, which is nil if the reason is about to end.
func (b *Bucket) explain(o observation) (*cluster.Finding, error) {
	if found, err := b.explainCopy(o); found != nil {
		return found, err
	}

	id := b.options.NodeID
	l := o.lease
	ls := &b.leaseState
	differs := func(reason string) *cluster.Finding {
		return new(finding.Critical(cluster.BucketDiffers, id,
			fmt.Sprintf("the bucket of %s is not the bucket that its cluster uses: %s", id, reason),
			"give all nodes the same S3 URL or the same shared directory; "+
				"if the former bucket or the newest data directories are lost, run take-bucket"))
	}
	owned := func(owner string) *cluster.Finding {
		severity := finding.Critical
		if o.isNew() { // as in a drill
			severity = finding.Warning
		}
		return new(severity(cluster.BucketOfOtherCluster, id,
			fmt.Sprintf("the bucket of %s %s, so this cluster stores no files and no backup", id, owner),
			"give this cluster a bucket of its own or, if it replaces the other cluster, run take-bucket"))
	}

	isOwn := l.Cluster == o.clusterID
	waits := o.isEmpty || b.holds(o) || o.mayTakeOver() || (isOwn && l.isGranted())
	switch {
	case waits && l.exists() && ls.unchangedFor(o.readAt) >= 2*LeaseTime:
		found := differs("the leader does not renew the lease in this one")
		found.Text += ", unless the leader cannot write to it"
		found.Fix = "if the leader reports BUCKET_FAILS, repair that; otherwise " + found.Fix
		return found, errNoLease
	case waits && o.mayTakeOver() && b.options.Replica.Leading():
		return new(finding.Warning(cluster.BucketOfOtherCluster, id,
			fmt.Sprintf("%s cannot tell whether the last owner of the bucket is still running, "+
				"so files and the backup wait for its lease to expire", id),
			fmt.Sprintf("wait for %v", LeaseTime))), errNoLease
	case waits:
		return nil, errNoLease
	case !l.exists() && o.isNew() && o.generation == "":
		return owned("contains the files or the backup of another cluster"), errOtherCluster
	case !l.exists():
		return differs("it has no lease, so it is new, emptied or not mounted"), errOtherBucket
	case !isOwn:
		return owned(fmt.Sprintf("belongs to cluster %q", l.Cluster)), errOtherCluster
	case ls.isLive && !b.listsThisNode(l):
		return owned("belongs to nodes that run with other copies of the same data directories"), errOtherCluster
	}
	return differs("the bucket or the data directories are old copies, or another node uses a different bucket"),
		errOtherBucket
}
