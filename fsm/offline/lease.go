package offline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/fsm/internal/restore"
)

// leaseReadTimeout is how long AwaitLeaseEnd waits for the first response of a
// bucket.
const leaseReadTimeout = 10 * time.Second

// AwaitLeaseEnd waits until no cluster renews the lease of a bucket. Call it
// before [Recover] if the cluster has a bucket: servers that this machine cannot
// reach may still be a quorum, and their lease shows that. It changes nothing,
// and takes up to 45 seconds after a crash of the owner. progress may be nil.
//
// It fails with [ErrBucketInUse] as soon as it sees a renewal; do not recover
// then. It also fails if the bucket cannot be read or has no lease. That proves
// nothing, and need not prevent a recovery.
func AwaitLeaseEnd(ctx context.Context, b bucket.Bucket, progress func(Progress)) (err error) {
	defer addPrefix(&err, "chat")
	if b == nil {
		return errors.New("wait for the lease: want a bucket")
	}

	// This read has no retries, so that a lost bucket causes no long delay.
	first, cancel := context.WithTimeout(ctx, leaseReadTimeout)
	defer cancel()
	if _, err := fencing.ReadLease(first, b); err != nil {
		return fmt.Errorf("read the lease: %w", err)
	}

	// A mistyped prefix or directory must not pass for a cluster that has stopped.
	lease, err := awaitLeaseEnd(ctx, b, progress)
	if err == nil && lease.Version == "" {
		return errors.New("the bucket is empty or has no lease; check that it is the bucket of this cluster")
	}
	return err
}

// awaitLeaseEnd is [fencing.AwaitEnd] with retries and progress.
func awaitLeaseEnd(ctx context.Context, b bucket.Bucket, progress func(Progress)) (fencing.Lease, error) {
	total := int64(fencing.LeaseTime / time.Second)
	var report func(int64)
	return fencing.AwaitEnd(ctx, restore.RetryingBucket{Bucket: b}, func(left time.Duration) {
		if report == nil {
			report = progressFunc(progress).Step("waiting for the owner's lease to expire", "seconds", total)
		}
		report(total - int64(left/time.Second))
	})
}
