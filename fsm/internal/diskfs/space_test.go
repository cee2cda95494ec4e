package diskfs

import (
	"encoding/binary"
	"errors"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/must"
)

// smallDisk is a disk in memory whose files are all in its root directory. A
// write stores as many bytes as fit.
type smallDisk struct {
	vfs.FS
	size      atomic.Int64
	fullCount atomic.Int64 // writes that have not fitted
}

func newSmallDisk(size int64) *smallDisk {
	d := &smallDisk{FS: vfs.NewMem()}
	d.size.Store(size)
	return d
}

func (d *smallDisk) used() (bytes int64) {
	for _, name := range must.Get(d.List("")) {
		if info, err := d.Stat(name); err == nil {
			bytes += info.Size()
		}
	}
	return bytes
}

func (d *smallDisk) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	f, err := d.FS.Create(name, c)
	return smallDiskFile{f, d}, err
}

type smallDiskFile struct {
	vfs.File
	disk *smallDisk
}

func (f smallDiskFile) Write(p []byte) (int, error) {
	free := max(f.disk.size.Load()-f.disk.used(), 0)
	if int64(len(p)) <= free {
		return f.File.Write(p)
	}
	f.disk.fullCount.Add(1)
	return must.Get(f.File.Write(p[:free])), syscall.ENOSPC
}

// A write waits for free space, and continues with the bytes that have not
// fitted. It gives up when the node fails, as at a shutdown.
func TestWatched_FullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newSmallDisk(3)
		w := NewWatched(disk)
		var failed atomic.Bool
		w.OnFailure(func(error) { failed.Store(true) })

		written := make(chan error, 1)
		go func() { written <- FS{w}.WriteFile("a", []byte("content")) }()
		watchdog := Watchdog{Calls: &w.Calls, Limit: time.Second}
		var stall error
		for range 3 {
			time.Sleep(time.Minute)
			stall = watchdog.Check()
		}
		assert.IsError(t, stall, syscall.ENOSPC)
		assert.Contains(t, stall.Error(), "write a")

		disk.size.Store(10)
		assert.NoError(t, <-written)
		assert.Equal(t, "content", string(must.Get(io.ReadAll(must.Get(disk.Open("a"))))))
		assert.False(t, failed.Load())

		go func() { written <- FS{w}.WriteFile("b", []byte("content")) }()
		time.Sleep(time.Minute)
		w.Fail(errors.New("the node is closed"))
		assert.IsError(t, <-written, syscall.ENOSPC)
	})
}

// Each call that needs space waits for it, except for a sync, whose failure may
// have lost data. No call waits before the node runs.
func TestWatched_CallsOnFullDisk(t *testing.T) {
	const c = vfs.WriteCategoryUnspecified
	for name, tt := range map[string]struct {
		kind  errorfs.OpKind
		call  func(*Watched, vfs.File) error
		waits bool
	}{
		"create":   {errorfs.OpCreate, func(w *Watched, _ vfs.File) error { return errorOf(w.Create("b", c)) }, true},
		"reuse":    {errorfs.OpReuseForWrite, func(w *Watched, _ vfs.File) error { return errorOf(w.ReuseForWrite("a", "b", c)) }, true},
		"rename":   {errorfs.OpRename, func(w *Watched, _ vfs.File) error { return w.Rename("a", "b") }, true},
		"make":     {errorfs.OpMkdirAll, func(w *Watched, _ vfs.File) error { return w.MkdirAll("b", 0o700) }, true},
		"write at": {errorfs.OpFileWriteAt, func(_ *Watched, f vfs.File) error { return errorOf(f.WriteAt([]byte("x"), 0)) }, true},
		"sync":     {errorfs.OpFileSync, func(_ *Watched, f vfs.File) error { return f.Sync() }, false},
	} {
		for _, isRunning := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				var fullUntil time.Time
				w := NewWatched(errorfs.Wrap(vfs.NewMem(), errorfs.InjectorFunc(func(op errorfs.Op) error {
					if op.Kind == tt.kind && time.Now().Before(fullUntil) {
						return syscall.ENOSPC
					}
					return nil
				})))
				if isRunning {
					w.OnFailure(func(error) {})
				}
				f := must.Get(w.Create("a", c))

				fullUntil = time.Now().Add(time.Minute)
				if err := tt.call(w, f); (err == nil) != (tt.waits && isRunning) {
					t.Errorf("%s, running %v: got %v", name, isRunning, err)
				}
			})
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

// openOverlappingTables returns a database with tables of about 1 MiB in all,
// which a compaction has to write again, and a disk with space for half of
// that. Any fault fails the test.
func openOverlappingTables(t *testing.T, o *pebble.Options) (*pebble.DB, *Watched, *smallDisk) {
	t.Helper()
	disk := newSmallDisk(1 << 30)
	w := NewWatched(disk)
	onFault := func(err error) { t.Errorf("fault: %v", err) }
	w.OnFailure(onFault)
	o.DisableWAL = true
	db := must.Get(OpenPebble(FS{w}, "", o, zap.NewNop(), onFault))

	random := rand.NewChaCha8([32]byte{})
	value := make([]byte, 4<<10)
	for table := range uint32(2) {
		for i := range uint32(128) {
			must.Get(random.Read(value))
			must.Do(db.Set(binary.BigEndian.AppendUint32(nil, 2*i+table), value, pebble.NoSync))
		}
		if table == 1 {
			disk.size.Store(3 * disk.used())
		}
		must.Do(db.Flush())
	}
	return db, w, disk
}

// A compaction that fills the disk releases its space, so that other writes
// continue. It succeeds after the disk has grown.
func TestOpenPebble_CompactionFillsDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _, disk := openOverlappingTables(t, &pebble.Options{DisableAutomaticCompactions: true})
		used := disk.used()
		compacted := make(chan error, 1)
		go func() { compacted <- db.Compact(t.Context(), []byte{0}, []byte{0xff}, false) }()

		time.Sleep(2*compactionPause + time.Second)
		assert.Equal(t, 3, disk.fullCount.Load())
		assert.Equal(t, used, disk.used())
		assert.NoError(t, db.Set([]byte("key"), nil, pebble.NoSync))
		assert.NoError(t, db.Flush())

		disk.size.Store(1 << 30)
		assert.NoError(t, <-compacted)
		_, closer, err := db.Get(binary.BigEndian.AppendUint32(nil, 255))
		assert.NoError(t, err)
		assert.NoError(t, errors.Join(closer.Close(), db.Close()))
	})
}

// Close does not wait for the next attempt of a compaction.
func TestOpenPebble_CloseDuringPause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, _, disk := openOverlappingTables(t, &pebble.Options{L0CompactionThreshold: 3})
		time.Sleep(time.Second)
		assert.Equal(t, 1, disk.fullCount.Load())

		start := time.Now()
		assert.NoError(t, db.Close())
		assert.Zero(t, time.Since(start))
	})
}

// If writes wait for a compaction, the compaction waits for the disk, so that
// the node reports the cause.
func TestOpenPebble_StalledOnFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		db, w, disk := openOverlappingTables(t, &pebble.Options{L0CompactionThreshold: 3, L0StopWritesThreshold: 3})
		written := make(chan error, 1)
		go func() {
			var err error
			for i := 0; i < 3 && err == nil; i++ {
				err = errors.Join(db.Set([]byte{0, 0, 0, 1}, nil, pebble.NoSync), db.Flush())
			}
			written <- err
		}()

		time.Sleep(2 * compactionPause)
		assert.Equal(t, 1, w.spaceWaiters.Load())

		disk.size.Store(1 << 30)
		assert.NoError(t, <-written)
		assert.NoError(t, db.Close())
	})
}
