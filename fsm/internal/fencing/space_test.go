package fencing

import (
	"bytes"
	"context"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/bucket"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/chaterr"
)

// smallDisk is a slow bucket of 8 MiB that never frees space.
type smallDisk struct {
	bucket.Bucket
	used atomic.Uint64
}

func (d *smallDisk) Space() (free, total uint64) { return 8<<20 - d.used.Load(), 8 << 20 }

func (d *smallDisk) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	return d.Bucket.Put(ctx, key, io.TeeReader(r, d), size)
}

func (d *smallDisk) Write(p []byte) (int, error) {
	time.Sleep(time.Millisecond)
	d.used.Add(uint64(len(p)))
	return len(p), nil
}

// Uploads that each fit at their start leave the reserve to the backup.
func TestBucket_Full(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := &smallDisk{Bucket: buckettest.NewMemory()}
		b := newNode(t, disk)
		b.options.UploadReserve = func(total uint64) uint64 { return total / 2 }
		putLarge := func(key string) error { return b.Put(t.Context(), key, bytes.NewReader(make([]byte, 3<<20)), 3<<20) }
		want(t, put(t.Context(), b, "files/small"), nil)

		var uploads sync.WaitGroup
		for range 8 {
			uploads.Go(func() { want(t, putLarge("files/large"), chaterr.ErrNoSpace) })
		}
		uploads.Wait()
		assert.True(t, disk.used.Load() <= 4<<20)

		want(t, putLarge("backup/base"), nil)
		want(t, put(t.Context(), b, "files/small"), chaterr.ErrNoSpace)
		wantFinding(t, b, "")
	})
}

// reportedSpace is a bucket whose Space is a function.
type reportedSpace struct {
	bucket.Bucket
	space func() (free, total uint64)
}

func (r reportedSpace) Space() (free, total uint64) { return r.space() }

func TestBucket_CheckSpace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		check := func(disk bucket.Bucket, size uint64) error {
			b := newNode(t, disk)
			b.options.UploadReserve = func(total uint64) uint64 { return total / 2 }
			return b.CheckSpace(t.Context(), size)
		}
		memory := buckettest.NewMemory()

		want(t, check(&smallDisk{Bucket: memory}, 4<<20), nil)
		err := check(&smallDisk{Bucket: memory}, 4<<20+1)
		want(t, err, chaterr.ErrNoSpace)
		assert.Contains(t, Cause(err).Error(), "has 8 MiB free, but needs 5 MiB plus a reserve of 4 MiB")

		unknown := func() (free, total uint64) { return 0, 0 }
		want(t, check(reportedSpace{memory, unknown}, 1<<40), nil)
		want(t, check(memory, 1<<40), nil)

		hangs := func() (free, total uint64) {
			<-t.Context().Done()
			return 0, 0
		}
		want(t, check(reportedSpace{memory, hangs}, 1), chaterr.ErrBucketUnavailable)
	})
}
