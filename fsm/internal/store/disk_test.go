package store

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
)

// The sync of one directory fails while a snapshot is written, a different sync
// each time. Then there is no snapshot, although the other syncs succeed. At
// some of them Pebble would panic and end the process.
func TestPersist_DirFails(t *testing.T) {
	errDisk := errors.New("input/output error")
	for successes := int64(0); ; successes++ {
		var syncs atomic.Int64 // number of syncs before the one that fails
		syncs.Store(1 << 40)
		disk := memdisk.New().Files()
		failed := ""
		f, err := Open(Options{
			Dir:     "/",
			Logger:  zap.NewNop(),
			Publish: func([]state.Event) {},
			Skipped: func() {},
			Fault:   func(error) {},
			FS: errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
				info, err := disk.Stat(op.Path)
				isDirSync := op.Kind == errorfs.OpFileSync && err == nil && info.IsDir()
				if !isDirSync {
					return nil
				}
				if left := syncs.Add(-1); left == -1 {
					failed = op.Path
					return errDisk
				}
				return nil
			})),
		})
		assert.NoError(t, err)
		f.ApplyBatch(makeLog(t, 20))

		syncs.Store(successes)
		s, err := f.Snapshot()
		assert.NoError(t, err)
		sink, err := f.Snapshots().Create(1, 20, 1, servers, 1, nil)
		assert.NoError(t, err)
		persisted := s.Persist(sink)

		if syncs.Load() >= 0 { // no sync is left to fail
			if successes < 5 || persisted != nil || f.Err() != nil {
				t.Errorf("after %d syncs: %v, %v", successes, persisted, f.Err())
			}
			return
		}
		if persisted == nil {
			t.Errorf("Persist succeeds although sync %d failed", successes)
		}
		if names, err := disk.List("/snapshots"); err != nil || (strings.HasSuffix(failed, tempSuffix) && len(names) > 0) {
			t.Errorf("after a failed sync of %s: snapshots %v, %v", failed, names, err)
		}
	}
}

// A snapshot that is being removed keeps its files until its new name is
// durable. Otherwise a crash could leave a snapshot without a manifest, and the
// node could not start.
func TestRemove_DirFails(t *testing.T) {
	fsm := newTestFSM(t)
	logs := makeLog(t, 20)
	fsm.applyAll(logs, 10)
	fsm.takeSnapshot(logs[19])
	s, _ := fsm.Snapshots().newest()

	errDisk := errors.New("input/output error")
	s.fs.FS = errorfs.Wrap(s.fs.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind == errorfs.OpFileSync {
			return errDisk
		}
		return nil
	}))
	assert.IsError(t, s.remove(), errDisk)
	findFile(t, s.dir+tempSuffix, "manifest")
}

// firstTableOffset returns the number of bytes in a stream before its first
// table.
func firstTableOffset(s *storedSnapshot) int64 {
	n := int64(len(s.streamHead))
	for _, f := range s.manifest.Files {
		if isTable(f.Name) {
			break
		}
		n += int64(f.Size) + int64(newFileHash().Size())
	}
	return n
}

// A leader does not send a corrupt file. It reports a fault, so that another
// node becomes leader: raft would try again without end (hashicorp/raft#522).
func TestSend_CorruptFile(t *testing.T) {
	for _, file := range []string{"*.sst", "MANIFEST-*", "none"} {
		fsm := newTestFSM(t)
		logs := makeLog(t, 40)
		fsm.applyAll(logs, 10)
		id := fsm.takeSnapshot(logs[39])

		dir := filepath.Join(fsm.dir, "snapshots", id, "state")
		if file == "none" {
			removeTree(t, findFile(t, dir, "*.sst"))
		} else {
			path := findFile(t, dir, file)
			b, err := os.ReadFile(path)
			assert.NoError(t, err)
			removeTree(t, path) // the state has a hard link to it
			assert.NoError(t, os.WriteFile(path, b, 0o600))
			flipBit(t, path)
		}

		_, r, err := fsm.Snapshots().Open(id)
		assert.NoError(t, err)
		newest, _ := fsm.Snapshots().newest()
		if n, err := io.Copy(io.Discard, r); err == nil || n > firstTableOffset(newest) || (n > 0 && file != "*.sst") {
			t.Errorf("%s: sent %d bytes, %v", file, n, err)
		}
		assert.NoError(t, r.Close())
		if err := fsm.Err(); !errors.Is(err, chaterr.ErrFault) || !strings.Contains(err.Error(), id) {
			t.Errorf("%s: got %v", file, err)
		}
	}
}

// A receiver cancels, and its snapshot is removed. That is not a fault.
func TestSend_ReaderCloses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsm := newTestFSM(t)
		logs := makeLog(t, 40)
		fsm.applyAll(logs[:10], 10)
		id := fsm.takeSnapshot(logs[9])
		snap, _ := fsm.Snapshots().newest()

		var opens atomic.Int64
		unblock := make(chan struct{})
		blockedOpen := int64(math.MaxInt64)
		snap.fs.FS = errorfs.Wrap(snap.fs.FS, errorfs.InjectorFunc(func(op errorfs.Op) error {
			if op.Kind != errorfs.OpOpen || !isTable(op.Path) {
				return nil
			}
			if n := opens.Add(1); n == blockedOpen {
				<-unblock
			}
			return nil
		}))
		fsm.readStream(id)
		blockedOpen = opens.Load() * 2 // the open of the table that is sent

		_, r, err := fsm.Snapshots().Open(id)
		assert.NoError(t, err)
		if _, err := io.ReadFull(r, make([]byte, firstTableOffset(snap))); err != nil {
			t.Fatal(err)
		}

		for _, at := range []int{20, 30, 40} {
			fsm.applyAll(logs[:at], 10)
			fsm.takeSnapshot(logs[at-1])
		}
		synctest.Wait()

		closed := make(chan error, 1)
		go func() { closed <- r.Close() }()
		synctest.Wait()
		close(unblock)
		assert.NoError(t, <-closed)
		synctest.Wait()
		assert.NoError(t, fsm.Err())
		if _, err := os.Stat(snap.dir); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the snapshot was not removed: %v", err)
		}
	})
}

// Several followers can receive the same snapshot at the same time.
func TestSend_Concurrent(t *testing.T) {
	fsm := newTestFSM(t)
	logs := makeLog(t, 40)
	fsm.applyAll(logs, 10)
	id := fsm.takeSnapshot(logs[39])

	var sends sync.WaitGroup
	for range 8 {
		sends.Go(func() {
			_, r, err := fsm.Snapshots().Open(id)
			if err != nil {
				t.Error(err)
				return
			}
			if _, err := io.Copy(io.Discard, r); err != nil {
				t.Error(err)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	sends.Wait()
	assert.NoError(t, fsm.Err())
}

// Check finds a flipped bit anywhere in a table, also outside of all records.
func TestCheck_EveryBlock(t *testing.T) {
	heavy.OrRace(t)
	fsm := newTestFSM(t)
	fsm.applyAll(makeLog(t, 40), 10)
	assert.NoError(t, fsm.Close())
	path := findFile(t, fsm.dir, stateDirPrefix+"*", "*.sst")
	whole, err := os.ReadFile(path)
	assert.NoError(t, err)

	problems := func() (all error) {
		Check(fsm.dir, zap.NewNop(), func(err error) { all = errors.Join(all, err) }, func(int64) {})
		return all
	}
	assert.NoError(t, problems())

	for at := 0; at < len(whole); at += heavy.Choose(71, 7) {
		corrupt := bytes.Clone(whole)
		corrupt[at] ^= 1 << (at % 8)
		assert.NoError(t, os.WriteFile(path, corrupt, 0o600))
		if problems() == nil {
			t.Errorf("Check does not find a flipped bit in byte %d of %d", at, len(whole))
		}
	}
}
