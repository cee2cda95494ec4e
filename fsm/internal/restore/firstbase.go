package restore

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

// WriteFirstBase stores the result of [Reset] as a base of the new cluster, which
// has just taken the lease. The log of that cluster is of no use without a
// base, so nothing may be acknowledged before. It does nothing if the cluster
// has no backup window.
func WriteFirstBase(ctx context.Context, taken bucket.Bucket, f *store.FSM, progress ProgressFunc) error {
	if f.BackupWindow().Duration == 0 {
		return nil
	}

	b := &takenBucket{
		Bucket:    taken,
		clusterID: f.ClusterID(),
		takenAt:   time.Now(),
		report:    progress.Step("writing the first base", "bytes", 0),
	}
	now := time.UnixMilli(max(time.Now().UnixMilli(), f.TimeMS()))
	if _, err := backup.WriteBase(ctx, b, b.clusterID, now, f.WriteBase); err != nil {
		return fmt.Errorf("write the first base: %w", err)
	}
	return b.renew(ctx)
}

// takenBucket is the bucket of a cluster that has taken the lease, and does not
// run yet. A base can take hours, so Put retries, and renews the lease.
type takenBucket struct {
	bucket.Bucket
	clusterID string
	takenAt   time.Time

	stored int64 // in bytes
	report func(stored int64)
}

// Put stores an object. r must be an [io.ReaderAt].
func (b *takenBucket) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	for retries := 0; ; retries++ {
		err := b.renew(ctx)
		if err == nil {
			err = b.Bucket.Put(ctx, key, io.NewSectionReader(r.(io.ReaderAt), 0, size), size)
		}
		if err == nil {
			b.stored += size
			b.report(b.stored)
			return nil
		}

		if errors.Is(err, chaterr.ErrBucketInUse) || retries == maxRetries {
			return err
		}
		if !wait.Sleep(ctx, wait.Backoff(retries, time.Second, maxDownloadBackoff)) {
			return err
		}
	}
}

// renew takes the lease again if that is due. It fails with
// [chaterr.ErrBucketInUse] if the cluster has lost it.
func (b *takenBucket) renew(ctx context.Context) error {
	if time.Since(b.takenAt) < fencing.RenewInterval {
		return nil
	}

	l, err := fencing.ReadLease(ctx, b.Bucket)
	if err != nil {
		return err
	}
	if l.Cluster != b.clusterID {
		return fmt.Errorf("%w: the lease now names cluster %q", chaterr.ErrBucketInUse, l.Cluster)
	}

	if err := fencing.TakeWithPromise(ctx, b.Bucket, b.clusterID, l, l.Promise); err != nil {
		return err
	}
	b.takenAt = time.Now()
	return nil
}
