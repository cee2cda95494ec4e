package fencing

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"slices"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

const (
	// leaseKey is the object that has the lease, as JSON.
	leaseKey = "owner"
	// BackupPrefix begins the keys of all objects of backups.
	BackupPrefix = "backup/"

	// RenewInterval is the time between two renewals of a lease, and between
	// two reads by a follower.
	RenewInterval = 15 * time.Second
	// LeaseTime is how long a lease must be seen unchanged before it has ended.
	LeaseTime = 3 * RenewInterval
	// releaseTime replaces LeaseTime for a lease that one of several servers
	// has released. If the others still run, their new leader renews it
	// meanwhile.
	releaseTime = 5 * time.Second
	// settleTime is how long a taker waits before it reads whether its write
	// was the last one. Its own read and write must not take longer.
	settleTime = 2 * time.Second
	// watchInterval is the time between two reads while a lease is awaited.
	watchInterval = time.Second

	maxLeaseSize      = 1 << 20 // in bytes
	maxGenerationSize = 64      // in bytes, as in the state
	maxReplaced       = 16      // see Lease.Replaced
	maxAttempts       = 5       // of Take and Seize
)

// Lease says which cluster may change a bucket. The leader of that cluster
// rewrites it every [RenewInterval]. DESIGN.md has the rules.
type Lease struct {
	// Version is random, and changes with each write.
	Version string `json:"version"`
	// Cluster is the ID of the owner.
	Cluster string `json:"cluster"`
	// Replaced has the last of the earlier owners that have the same origin as
	// Cluster. They must not serve clients any more.
	Replaced []string `json:"replaced,omitempty"`

	// Application is that of the last writer; see [Lease.Admits]. It is nil after
	// a write by a version that lacks the field, or by a tool that has opened the
	// lease for any application.
	Application *Application `json:"application,omitempty"`
	// Applied is the last log entry that the writer had applied. It is zero from
	// [Take] or [Seize] until the first renewal.
	Applied Position `json:"applied,omitzero"`

	// Generation is a random ID that the state of the owner also has. Old copies
	// of the bucket and of the state have other generations.
	Generation string `json:"generation"`
	// OldGeneration is set while the generation is being replaced. It is the
	// generation that the state has until it gets Generation.
	OldGeneration *string `json:"old_generation,omitempty"`
	// TakenFrom is the generation of the lease that the owner has taken over.
	TakenFrom string `json:"taken_from,omitempty"`

	// Servers has the place of each data directory of the owner, by server ID;
	// see [Bucket.Place]. It is empty until the owner's first renewal.
	Servers map[string]string `json:"servers,omitempty"`
	// Addresses has the addresses of these servers. A restore calls them, because
	// an owner that has lost the bucket still runs.
	Addresses []string `json:"addresses,omitempty"`

	// Time is the time of the write, by the clock of the writer. It never
	// decides whether the lease has ended.
	Time time.Time `json:"time"`
	// Entry is the last log entry that the owner has uploaded. It is 0 without a
	// backup, and from [Take] or [Seize] until the next upload.
	Entry uint64 `json:"entry,omitempty"`
	// Complete is a time before which the backup has every change. It is zero
	// without a backup. The newest object of the log can be later.
	Complete time.Time `json:"complete,omitzero"`
	// Promise is nil unless the owner is a single server whose changes wait for the
	// bucket. A version that lacks the field drops it, and so promises nothing.
	Promise *Promise `json:"promise,omitempty"`
	// Upgrade lets a restore continue the rollback period of the owner. An older
	// version drops the field, and so begins that period again.
	Upgrade nodeinfo.Upgrade `json:"upgrade,omitzero"`
	// Released is true if the last writer has shut down; see [Lease.IsClean].
	Released bool `json:"released,omitempty"`
}

func (l Lease) exists() bool { return l.Version != "" }

// IsClean reports whether the owner has shut down, and the backup has all its
// changes. Only a single server can know that.
func (l Lease) IsClean() bool {
	return l.Released && !l.Complete.IsZero() && !l.Complete.Before(l.Time)
}

// isValid reports whether a node could have written the lease. The owner copies
// these fields to its next lease, and the generation to its log.
func (l Lease) isValid() bool {
	isBadID := func(id string) bool { return id == "" || len(id) > nodeinfo.MaxClusterID }
	_, err := l.Complete.MarshalJSON() // it is stricter than UnmarshalJSON
	hasValidGenerations := l.Generation != "" && max(len(l.Generation), len(l.TakenFrom)) <= maxGenerationSize
	hasValidIDs := !isBadID(l.Cluster) && len(l.Replaced) <= maxReplaced && !slices.ContainsFunc(l.Replaced, isBadID)
	return err == nil && l.exists() && hasValidGenerations && hasValidIDs
}

// duration returns how long the lease must be seen unchanged before it has
// ended.
func (l Lease) duration() time.Duration {
	switch {
	case !l.Released:
		return LeaseTime
	case len(l.Servers) > 1:
		return releaseTime
	}
	return 0
}

// isGranted reports whether the lease comes from [Take] or [Seize], and waits
// for the first renewal.
func (l Lease) isGranted() bool { return l.exists() && len(l.Servers) == 0 }

// replaces reports whether the owner continues the history of a cluster that
// has owned the bucket before.
func (l Lease) replaces(clusterID string) bool {
	return l.Cluster != clusterID && (slices.Contains(l.Replaced, clusterID) || descends(l.Cluster, clusterID))
}

func descends(id, oldID string) bool {
	return nodeinfo.IsRestoredFrom(id, oldID) || nodeinfo.IsRecoveredFrom(id, oldID)
}

// owners returns the owner and those that it has replaced, oldest first.
func (l Lease) owners() []string { return append(slices.Clone(l.Replaced), l.Cluster) }

// knows reports whether a cluster is among the owners, or descends from one.
func (l Lease) knows(clusterID string) bool {
	return slices.ContainsFunc(l.owners(), func(id string) bool { return id == clusterID || descends(clusterID, id) })
}

// mayHaveForgotten reports whether a cluster may be, or descend from, an owner
// for which Replaced has no room any more.
func (l Lease) mayHaveForgotten(clusterID string) bool {
	return len(l.Replaced) == maxReplaced && nodeinfo.HaveSameOrigin(l.Cluster, clusterID) && !l.knows(clusterID)
}

// successor returns the lease with which a cluster takes over from l.
func (l Lease) successor(clusterID string) Lease {
	next := Lease{Cluster: clusterID, Application: l.Application, Generation: rand.Text(), TakenFrom: l.Generation}
	next.Upgrade = l.Upgrade
	if l.knows(clusterID) || l.mayHaveForgotten(clusterID) {
		owners := slices.DeleteFunc(l.owners(), func(id string) bool { return id == clusterID })
		next.Replaced = owners[max(len(owners)-maxReplaced, 0):]
	}

	if l.Cluster == clusterID {
		next.Entry = l.Entry
		next.Complete = l.Complete
	}
	return next
}

// ReadLease returns the lease of a bucket. It returns the zero value if the
// lease is missing or corrupt, because the owner repairs both in the same way.
func ReadLease(ctx context.Context, b bucket.Bucket) (l Lease, err error) {
	r, err := b.Open(ctx, leaseKey)
	if errors.Is(err, fs.ErrNotExist) {
		return Lease{}, nil
	} else if err != nil {
		return Lease{}, err
	}
	data, err := io.ReadAll(io.LimitReader(r, maxLeaseSize))
	if err = errors.Join(err, r.Close()); err != nil {
		return Lease{}, err
	}

	if json.Unmarshal(data, &l) != nil || !l.isValid() {
		return Lease{}, nil //nolint:nilerr // see the comment of the function
	}
	return l, nil
}

func writeLease(ctx context.Context, b bucket.Bucket, l Lease) error {
	data, err := json.MarshalIndent(l, "", "\t")
	if err != nil {
		return err
	}
	return b.Put(ctx, leaseKey, bytes.NewReader(data), int64(len(data)))
}

// hasData reports whether a bucket has a file or an object of a backup.
func hasData(ctx context.Context, b bucket.Bucket) (bool, error) {
	if found, err := hasPrefix(ctx, b, BackupPrefix); found || err != nil {
		return found, err
	}
	return hasPrefix(ctx, b, state.FileKeyPrefix)
}

func hasPrefix(ctx context.Context, b bucket.Bucket, prefix string) (bool, error) {
	for _, err := range b.List(ctx, prefix, "") {
		return err == nil, err
	}
	return false, nil
}

// AwaitEnd waits until the lease of a bucket has ended, and returns it for
// [Take]. That takes up to five seconds after a clean shutdown of the owner, no
// time for an empty bucket, and otherwise [LeaseTime]. AwaitEnd fails with
// [chaterr.ErrBucketInUse] as soon as it sees a renewal. It changes nothing.
//
// waiting receives the time that is left, once a second. It may be nil.
func AwaitEnd(ctx context.Context, b bucket.Bucket, waiting func(left time.Duration)) (Lease, error) {
	last, err := ReadLease(ctx, b)
	if err != nil {
		return Lease{}, err
	}
	if !last.exists() { // a lifecycle rule may have deleted the lease of a live owner
		if found, err := hasData(ctx, b); !found {
			return Lease{}, err
		}
	}

	for seenAt, readAt := time.Now(), time.Now(); readAt.Sub(seenAt) < last.duration(); {
		if waiting != nil {
			waiting(last.duration() - readAt.Sub(seenAt))
		}
		if !wait.Sleep(ctx, watchInterval) {
			return Lease{}, context.Cause(ctx)
		}

		readAt = time.Now()
		switch l, err := ReadLease(ctx, b); {
		case err != nil:
			return Lease{}, err
		case !l.exists(), l.Version == last.Version:
			if time.Since(readAt) >= RenewInterval { // an outage, which has also stopped the owner
				seenAt = time.Now()
				readAt = time.Now()
			}
		case !l.Released:
			return Lease{}, errInUse(l)
		default:
			last = l
			seenAt = time.Now()
			readAt = time.Now()
		}
	}
	return last, nil
}

func errInUse(l Lease) error {
	return fmt.Errorf("%w: cluster %q renews its lease", chaterr.ErrBucketInUse, l.Cluster)
}

// Take gives a bucket to a cluster, which may be running or may start later.
// ended is the result of [AwaitEnd], and its Application is that of the new
// lease. Take fails with [chaterr.ErrBucketInUse] if the owner has returned
// meanwhile, or if another taker wins. It takes two seconds, and longer for a
// slow bucket.
//
// This is the mutual exclusion of Fischer (Lamport, "A Fast Mutual Exclusion
// Algorithm", 1987), because a bucket has no compare-and-swap.
func Take(ctx context.Context, b bucket.Bucket, clusterID string, ended Lease) error {
	return TakeWithPromise(ctx, b, clusterID, ended, nil)
}

// TakeWithPromise is [Take] for a node that passes a promise on to its successor,
// in case it stops before its first renewal.
func TakeWithPromise(ctx context.Context, b bucket.Bucket, clusterID string, ended Lease, promise *Promise) error {
	return grant(ctx, b, clusterID, func(l Lease) (Lease, bool) {
		next := l.successor(clusterID)
		next.Application = ended.Application
		next.Promise = promise
		return next, !l.exists() || l.Version == ended.Version
	})
}

// Seize is [Take] without regard for the owner, which notices within
// [RenewInterval].
func Seize(ctx context.Context, b bucket.Bucket, clusterID string) error {
	return grant(ctx, b, clusterID, func(l Lease) (Lease, bool) { return l.successor(clusterID), true })
}

// Transfer gives a bucket to a cluster on behalf of an operator. It seizes the
// lease of an unrelated cluster, which continues without the bucket. But the
// owner would reject its clients if the cluster is its restore, its origin or
// its copy. Transfer then waits for the end of the lease, and fails like
// [AwaitEnd] while the owner runs.
func Transfer(ctx context.Context, b bucket.Bucket, clusterID string) error {
	l, err := ReadLease(ctx, b)
	if err != nil {
		return fmt.Errorf("take the bucket: %w", err)
	}

	isRelated := l.Cluster == clusterID || l.successor(clusterID).replaces(l.Cluster)
	hasRun := l.exists() && !l.isGranted()
	if !isRelated || !hasRun {
		return Seize(ctx, b, clusterID)
	}

	if l, err = AwaitEnd(ctx, b, nil); err != nil {
		return fmt.Errorf("take the bucket: %w", err)
	}
	return Take(ctx, b, clusterID, l)
}

// grant replaces a free lease with its successor, until that has stayed.
func grant(ctx context.Context, b bucket.Bucket, clusterID string, succeed func(Lease) (next Lease, isFree bool)) error {
	var own Lease
	for attempt := 0; ; attempt++ {
		start := time.Now()
		l, err := ReadLease(ctx, b)
		if err != nil {
			return fmt.Errorf("take the bucket: %w", err)
		}

		next, isFree := succeed(l)
		switch {
		case own.exists() && l.Cluster == clusterID && l.TakenFrom == own.TakenFrom: // perhaps renewed already
			return nil
		case !isFree || attempt == maxAttempts:
			return fmt.Errorf("take the bucket: %w", errInUse(l))
		}

		own = next
		own.Entry = 0 // a node with an old disk may continue
		own.Version = rand.Text()
		own.Time = time.Now().UTC()
		if err := writeLease(ctx, b, own); err != nil {
			return fmt.Errorf("take the bucket: %w", err)
		}
		if !settle(ctx, start) {
			return context.Cause(ctx)
		}
	}
}

// settle waits until the writes of all takers have arrived. readAt is the start
// of the read that has preceded the own write. It reports false if ctx ends.
func settle(ctx context.Context, readAt time.Time) bool {
	// A slow write may have replaced that of a taker who has finished. That
	// cluster gets the time to write its lease.
	if time.Since(readAt) >= settleTime {
		return wait.Sleep(ctx, LeaseTime)
	}
	return wait.Sleep(ctx, settleTime)
}
