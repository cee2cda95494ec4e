package diskfs

import (
	"encoding/binary"
	"slices"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/zap"

	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/randomized"
)

// TestOpenPebble_WriteFails: one call that writes fails, each in turn, and
// later ones would succeed. The process lives, the fault is reported before
// Pebble acknowledges anything that is not on the disk, Close returns, and the
// files can be opened again.
func TestOpenPebble_WriteFails(t *testing.T) {
	const step = 5 // of the calls, to save time
	rng := randomized.Rand(t)
	start := time.Now()
	for at := int64(1); ; at += step {
		var calls atomic.Int64
		on := vfs.NewCrashableMem()
		faulty := errorfs.Wrap(on, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind.ReadOrWrite() != errorfs.OpIsWrite || op.Kind == errorfs.OpRemove {
				return nil
			}
			if calls.Add(1) == at {
				return syscall.ENOSPC
			}
			return nil
		}))

		acknowledged := writeUntilFault(t, faulty)
		if calls.Load() < at {
			t.Logf("%d calls, %v", calls.Load(), time.Since(start))
			return
		}

		on = on.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: rng})
		db, err := OpenPebble(FS{on}, "db", &pebble.Options{}, zap.NewNop(), func(err error) { t.Error(err) })
		if err != nil {
			t.Fatalf("call %d: %v", at, err)
		}
		for i := range acknowledged {
			_, c, err := db.Get(binary.BigEndian.AppendUint32(nil, i))
			if err != nil {
				t.Fatalf("call %d: value %d of %d: %v", at, i, acknowledged, err)
			}
			assert.NoError(t, c.Close())
		}
		assert.NoError(t, db.Close())
	}
}

// writeUntilFault opens a Pebble and writes some values, which need several
// files of its log. It returns how many were acknowledged before a fault was
// reported.
func writeUntilFault(t *testing.T, on vfs.FS) (n uint32) {
	var fault atomic.Bool
	db, err := OpenPebble(FS{on}, "db", &pebble.Options{MemTableSize: 256 << 10}, zap.NewNop(), func(error) { fault.Store(true) })
	if err != nil {
		return 0
	}

	value := make([]byte, 30<<10)
	for range 60 {
		if err := db.Set(binary.BigEndian.AppendUint32(nil, n), value, pebble.Sync); err != nil {
			t.Error(err)
		}
		if fault.Load() {
			break
		}
		n++
	}

	if err := db.Close(); err != nil {
		t.Error(err)
	}
	return n
}

// TestPebbleFS_RemovesTables fills a disk with the tables of a compaction. They
// are removed, because nothing refers to them and a node needs some space to
// start again. Tables that a MANIFEST may contain stay.
func TestPebbleFS_RemovesTables(t *testing.T) {
	disk := vfs.NewMem()
	faults := &faults{report: func(error) {}}
	fs := pebbleFS{disk, faults}
	for _, name := range []string{"000001.sst", "MANIFEST-000002", "000003.sst"} {
		f, err := fs.Create(name, vfs.WriteCategoryUnspecified)
		assert.NoError(t, err)
		if _, err := f.Write([]byte("x")); err != nil {
			t.Fatal(err)
		}
		assert.NoError(t, f.Close())
	}

	faults.add(syscall.ENOSPC)
	names, err := disk.List("")
	slices.Sort(names)
	if err != nil || !slices.Equal(names, []string{"000001.sst", "MANIFEST-000002"}) {
		t.Errorf("left are %q, %v", names, err)
	}
}

// A MANIFEST has a durable name before Pebble can create a marker for it.
func TestPebbleFS_ManifestIsDurable(t *testing.T) {
	const name = "/MANIFEST-000001"
	on := vfs.NewCrashableMem()
	f, err := pebbleFS{memdisk.WithSlashes(on), &faults{}}.Create(name, vfs.WriteCategoryUnspecified)
	assert.NoError(t, err)
	defer f.Close()
	if _, err := on.CrashClone(vfs.CrashCloneCfg{}).Stat(name); err != nil {
		t.Errorf("after a power loss: %v", err)
	}
}
