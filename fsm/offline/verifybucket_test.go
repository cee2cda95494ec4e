package offline

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/internal/backup"
	"example.com/chat/fsm/internal/fencing"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
)

// A busy cluster deletes a base whose log stays in the window.
func TestVerifyBucket_BaseReplaced(t *testing.T) {
	heavy.Only(t)
	c, oldest := newFakeCluster(t)
	c.change(2)
	c.upload()
	replaced := c.writeBase(3)
	c.change(4)
	corrupt := c.corrupt(c.upload().Key())
	c.writeBase(5)

	var isDeleted atomic.Bool
	c.bucket.Intercept(func(ctx context.Context, call buckettest.Call) error {
		if call.Method == "Open" && strings.HasPrefix(call.Key, oldest.Prefix()) && !isDeleted.Swap(true) {
			return backup.DeleteBase(ctx, c.bucket, replaced)
		}
		return nil
	})
	_, err := VerifyBucket(t.Context(), c.bucket)
	expectError(t, err, ErrCorrupt, corrupt)
}

func TestVerifyBucket(t *testing.T) {
	heavy.Only(t)
	ctx := t.Context()
	c, oldest := newFakeCluster(t)
	c.change(2)
	early := c.upload()
	c.change(3)
	middle := c.upload()
	c.change(4)
	c.upload()
	newer := c.writeBase(5)
	c.change(6, 7) // the leader loses these entries
	c.writeBase(8)
	checked := c.compare(9)
	c.uploadFrom(checked)
	lease := fencing.Lease{Cluster: "old", Time: second(9), Entry: checked + 1, Complete: second(9), Released: true}
	putLease(t, c.bucket, lease)

	temp := t.TempDir()
	t.Setenv("TMPDIR", temp)
	expect := func(ranges string, want error, texts ...string) VerifiedBucket {
		t.Helper()
		v, err := VerifyBucket(ctx, c.bucket)
		expectError(t, err, want, texts...)
		if got := describeRanges(v.Ranges); got != ranges || len(must.Get(os.ReadDir(temp))) > 0 {
			t.Errorf("got the ranges %q, want %q and no temporary files", got, ranges)
		}
		return v
	}

	if v := expect("old 1 5, old 8 now", nil); v.ConfirmedEntry != checked || v.LastEntry != checked+1 || !v.LastTime.Equal(second(9)) {
		t.Errorf("got %+v", v)
	}

	expect("old 1 4.001, old 8 now", ErrCorrupt, c.corrupt(newer.Prefix()))
	must.Get(0, backup.DeleteBase(ctx, c.bucket, newer))
	expect("old 1 2.001, old 8 now", ErrCorrupt, c.corrupt(middle.Key()))
	must.Get(0, c.bucket.Delete(ctx, middle.Key()))
	expect("old 1 2.001, old 8 now", ErrCorrupt, "lacks the log entries 3 to 3")

	// The oldest base leaves the window while its log is being read.
	var expired atomic.Bool
	c.bucket.Intercept(func(_ context.Context, call buckettest.Call) error {
		if strings.HasPrefix(call.Key, early.Key()) && !expired.Swap(true) {
			return errors.Join(backup.DeleteBase(ctx, c.bucket, oldest), c.bucket.Delete(ctx, early.Key()))
		}
		return nil
	})
	expect("old 8 now", nil)

	lease.Released = false
	putLease(t, c.bucket, lease)
	expect("old 8 9.001", ErrTimeNotInBackup, "ends at 1999-01-01T00:00:09.001Z")

	lease.Released = true
	lease.Entry = checked + 2
	putLease(t, c.bucket, lease)
	expect("old 8 9.001", ErrCorrupt, "which were the newest ones")

	setOwner(c.bucket, "new")
	expect("old 8 now", ErrTimeNotInBackup, "cluster new owns the bucket, but has no backup")
}
