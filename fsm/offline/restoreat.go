package offline

import (
	"context"
	"errors"
	"time"

	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/restore"
	"example.com/chat/fsm/internal/store"
)

// Restored describes the cluster that [RestoreAt] has created.
type Restored struct {
	OldClusterID string // the cluster that ran at the restored time
	NewClusterID string // the cluster that RestoreAt has created

	// LastEntry and LastTime are the index and the time of the last log entry
	// in the restored state.
	LastEntry uint64
	LastTime  time.Time

	// ConfirmedEntry is the last log entry at which the old cluster ran a
	// consistency check, or 0. The restored state had the same hash there.
	// Later entries are confirmed only by their checksums.
	ConfirmedEntry uint64

	// Newest reports that the backup of the old cluster has no later change.
	Newest bool

	// Warnings are reasons why the result may lack changes from before the
	// time: the backup ends without a clean shutdown, a later cluster had
	// uploaded nothing yet, or the clock of the old cluster has gone back. Show
	// them to the operator.
	Warnings []string

	// Corruption describes the corrupt objects that other objects have
	// replaced. The result is still complete.
	Corruption []string
}

// RestoreAt creates a new cluster of one node from the continuous backup in
// [RestoreOptions.Bucket], as the state was at the time t (point-in-time
// recovery). The zero time restores the newest state and keeps the sessions, as
// Options.Restore of package chat does. In all other respects RestoreAt is
// [Restore], so read its comment. The directory needs up to twice the space of
// the state, and the call up to 400 MiB of memory besides that of a node.
//
// The new cluster has each change that was acknowledged before t, and none that
// was sent at t or later. The clock of the old cluster counts, in whole
// milliseconds. So the time of a message restores the moment before this
// message. A running cluster confirms every 15 seconds that its backup is
// complete, so RestoreAt may wait for that. A time after the end of the backup
// fails. The newest state can still be restored, with a warning that names the
// end.
//
// After earlier restores, a bucket has the backups of several clusters.
// RestoreAt takes the cluster that ran at t. If a restore was a mistake, you
// can therefore still restore each time before it.
//
// Files stay in the bucket, so start the new nodes with the same bucket. They
// can read it in any case, and change it with [RestoreOptions.TakeBucket].
// Without that option, RestoreAt only reads, and the old cluster may continue.
//
// With that option and a time, the later changes are dropped on purpose. The
// data directory may then still have the data of the same, stopped node.
// RestoreAt keeps that directory as DataDir.before-recover-N, as [Recover]
// does.
//
// RestoreAt fails with [ErrTimeNotInBackup], or with [ErrCorrupt] if an object
// that it needs is corrupt or missing. Both errors name the times that can be
// restored. If ctx ends, RestoreAt removes what it has created.
func RestoreAt(ctx context.Context, t time.Time, o RestoreOptions) (_ Restored, err error) {
	o = o.WithDefaults()
	if err := o.validate(); err != nil {
		return Restored{}, err
	}

	timeMS := int64(backup.Never)
	prefix := "chat: restore the newest state"
	if !t.IsZero() {
		timeMS = restore.ToMS(t)
		prefix = "chat: restore " + restore.FormatTime(t)
	}
	defer addPrefix(&err, prefix)

	if o.Bucket == nil {
		return Restored{}, errNoBucket
	}
	o.replacesData = o.TakeBucket && !t.IsZero()
	dir, err := o.emptyDir()
	if err != nil {
		return Restored{}, err
	}
	b, err := o.keys().decryptBucket(o.Bucket)
	if err != nil {
		return Restored{}, err
	}

	lease, err := o.awaitLease(ctx)
	if err != nil {
		return Restored{}, err
	}
	c, err := restore.ReadCatalogFor(ctx, b, progressFunc(o.Progress), timeMS)
	if err != nil {
		return Restored{}, err
	}

	for {
		r, err := restoreFrom(ctx, o, c, timeMS, dir, lease)
		if !errors.Is(err, restore.ErrUnusableBase) {
			return r, err
		}
	}
}

var errNoBucket = errors.New("the bucket is nil: want the bucket of the cluster")

// restoreFrom makes one attempt, with the best base that is left.
func restoreFrom(
	ctx context.Context, o RestoreOptions, c *restore.Catalog, timeMS int64, dir string, ended fencing.Lease,
) (r Restored, err error) {
	h, _, err := c.Find(ctx, timeMS) // before a directory exists
	if err != nil {
		return r, err
	}

	var isComplete bool
	o.isComplete = func() bool { return isComplete }
	endSessions := timeMS != backup.Never
	r.NewClusterID, err = restoreCluster(ctx, o, dir, ended, endSessions, func(f *store.FSM) error {
		loaded, err := c.Load(ctx, f, timeMS)
		r = Restored(loaded)
		isComplete = timeMS == backup.Never && (c.IsComplete(h) || restore.IsComplete(ended, loaded, f))
		return err
	})
	return r, err
}
