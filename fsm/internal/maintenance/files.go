package maintenance

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// parallelDeletions is the number of objects that are deleted concurrently.
	parallelDeletions = 8

	// maxFailedDeletions is the number of failures after which a pass takes the
	// whole bucket for unavailable.
	maxFailedDeletions = 1000

	// One pass lists at most maxListedObjects. When the last object was listed,
	// the next listing begins after listingPause.
	maxListedObjects = 10_000
	listingPause     = 24 * time.Hour
)

// Bucket has the methods of [fencing.Bucket] that [Files] uses.
type Bucket interface {
	bucket.Bucket
	// Check returns nil if the cluster may change the bucket.
	Check(context.Context) error
	// MayDelete reports whether the cluster has held the lease long enough.
	MayDelete() bool
}

// Files deletes the bytes of the files that the state has queued, and finds
// objects that the state does not know. It continues the work of [Cleanup] in
// another goroutine, so that a bucket that hangs delays nothing else.
type Files struct {
	cleanup     *Cleanup
	bucket      Bucket
	firstWindow time.Duration // see Options.FirstBackupWindow

	usage atomic.Pointer[state.FileUsage]

	// Only Run uses the fields below.

	// A directory reads all its names for each call of List. So one listing
	// stays open from pass to pass. Both functions are nil while none is open.
	nextObject  func() (bucket.Object, error, bool)
	stopListing func()

	lastListed  string // key after which an interrupted listing continues
	nextListing time.Time

	// heldBy is the last result of limitByBases, and heldAt its time.
	heldBy, heldAt time.Time
}

// Run makes a pass every minute while this node leads, until ctx ends.
func (f *Files) Run(ctx context.Context) {
	defer f.closeListing()
	awaitDisk(ctx, f.readUsage)
	for range wait.Ticks(ctx, cleanupInterval) {
		if r := f.cleanup.replica; f.bucket == nil || !r.Leading() || r.Err() != nil {
			f.closeListing()
		} else if err := f.runPass(ctx); err != nil && ctx.Err() == nil && !errors.Is(err, chaterr.ErrNoBucket) {
			// A missing bucket is not a fault, and that of another cluster is a
			// finding.
			f.cleanup.log.Info("cannot delete files; trying again in a minute", zap.Error(fencing.Cause(err)))
		}
		awaitDisk(ctx, f.readUsage)
	}
}

// Usage returns the number and the total size of the files of all accounts. It
// does not wait for the disk, so the result can be a minute old.
func (f *Files) Usage() (files, bytes int64) {
	if u := f.usage.Load(); u != nil {
		return u.Files, u.Bytes
	}
	return 0, 0
}

func (f *Files) readUsage() {
	u, err := readState(f.cleanup, func(v *state.View) (state.FileUsage, error) { return v.FileUsage(0) })
	if err == nil { // a state that fails is a finding
		f.usage.Store(&u)
	}
}

func (f *Files) runPass(ctx context.Context) error {
	if !f.bucket.MayDelete() {
		return nil
	}
	deleteErr := f.deleteQueued(ctx)
	listErr := f.listObjects(ctx)
	return errors.Join(deleteErr, listErr)
}

// deleteQueued deletes the queued files that no restore can need. An object
// that cannot be deleted, for example because of a legal hold, must not hold up
// the queue. So the pass skips it, and returns its error at the end.
func (f *Files) deleteQueued(ctx context.Context) error {
	now, err := f.cleanup.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}
	settings, err := readState(f.cleanup, (*state.View).Settings)
	if err != nil {
		return err
	}
	oldest := now.Add(-f.firstWindow)
	if w := settings.BackupWindow; w != nil {
		oldest = now.Add(-time.Duration(w.WindowMs) * time.Millisecond)
	}

	readPageAfter := func(previous state.FilePage) (state.FilePage, error) {
		return readState(f.cleanup, func(v *state.View) (state.FilePage, error) {
			return v.DeletableFiles(oldest.UnixMilli(), now.UnixMilli(), previous)
		})
	}
	page, err := readPageAfter(state.FilePage{})
	// The bases count also without a window, which a restore may have lost.
	if err == nil && len(page.IDs) > 0 {
		if oldest, err = f.limitByBases(ctx, oldest, now); err == nil {
			page, err = readPageAfter(state.FilePage{})
		}
	}

	var failure error // the first one
	failures := 0
	for err == nil && len(page.IDs) > 0 && failures < maxFailedDeletions {
		var deleted []string
		for i, err := range f.deleteObjects(ctx, page.IDs) {
			if err == nil {
				deleted = append(deleted, page.IDs[i])
				continue
			}
			failures++
			failure = cmp.Or(failure, err)
		}

		if len(deleted) > 0 {
			err = f.cleanup.propose(ctx, &state.ForgetFiles{Ids: deleted})
		}
		if err = cmp.Or(err, ctx.Err()); err == nil {
			page, err = readPageAfter(page)
		}
	}
	return cmp.Or(err, failure)
}

// limitByBases returns the start of the oldest complete base in the bucket, if
// that is before a time. The backup keeps one base from before its window, and
// those of earlier clusters can be restored, too.
//
// A file can wait for a base for a whole window. So that result is reused for
// as long as the backup takes between two of its passes.
func (f *Files) limitByBases(ctx context.Context, oldest, now time.Time) (time.Time, error) {
	isRecent := now.Sub(f.heldAt).Abs() < backup.PassInterval(now.Sub(oldest))
	if isRecent && f.heldBy.Before(oldest) {
		return f.heldBy, nil
	}

	clusters, err := backup.ListClusters(ctx, f.bucket)
	if err != nil {
		return oldest, err
	}
	for _, id := range clusters {
		bases, err := backup.ListBases(ctx, f.bucket, id)
		if err != nil {
			return oldest, err
		}
		for _, base := range bases {
			if base.Done && base.Start.Before(oldest) {
				oldest = base.Start
			}
		}
	}

	f.heldBy = oldest
	f.heldAt = now
	return oldest, nil
}

// deleteObjects deletes the objects of files, and returns the result for each.
func (f *Files) deleteObjects(ctx context.Context, ids []string) []error {
	errs := make([]error, len(ids))
	for start := 0; start < len(ids); start += parallelDeletions {
		var goroutines sync.WaitGroup
		for i := start; i < min(start+parallelDeletions, len(ids)); i++ {
			goroutines.Go(func() { errs[i] = f.bucket.Delete(ctx, state.FileKeyPrefix+ids[i]) })
		}
		goroutines.Wait()
	}
	return errs
}

// listObjects lists the next objects, and queues those without a record. If
// that fails, the next listing finds them again.
func (f *Files) listObjects(ctx context.Context) error {
	if time.Now().Before(f.nextListing) {
		return nil
	}
	if f.nextObject == nil {
		f.nextObject, f.stopListing = iter.Pull2(f.bucket.List(ctx, state.FileKeyPrefix, f.lastListed))
	}

	var ids []string
	for len(ids) < maxListedObjects {
		o, err, ok := f.nextObject()
		if err != nil {
			f.closeListing()
			return err
		}
		if !ok {
			f.closeListing()
			f.lastListed = ""
			f.nextListing = time.Now().Add(listingPause)
			return f.queueOrphans(ctx, ids)
		}
		ids = append(ids, strings.TrimPrefix(o.Key, state.FileKeyPrefix))
	}

	f.lastListed = state.FileKeyPrefix + ids[len(ids)-1]
	return f.queueOrphans(ctx, ids)
}

func (f *Files) closeListing() {
	if f.nextObject != nil {
		f.stopListing()
		f.nextObject = nil
		f.stopListing = nil
	}
}

// queueOrphans queues the given objects that have no record, unless the bucket
// belongs to another cluster.
func (f *Files) queueOrphans(ctx context.Context, ids []string) error {
	orphans, err := readState(f.cleanup, func(v *state.View) ([]string, error) { return v.OrphanFiles(ids) })
	if err != nil || len(orphans) == 0 { // Check can write to the log, which an idle cluster must not
		return err
	}
	if err := f.bucket.Check(ctx); err != nil {
		return err
	}

	for part := range slices.Chunk(orphans, state.MaxFileIDs) {
		if err := f.cleanup.propose(ctx, &state.QueueOrphanFiles{Ids: part}); err != nil {
			return err
		}
	}
	return nil
}
