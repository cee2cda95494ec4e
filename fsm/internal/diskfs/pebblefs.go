package diskfs

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// pebbleFS is the file system under a Pebble database. It hides failed writes
// from Pebble, because Pebble handles them badly. Pebble ends the process when
// it cannot sync a directory (vfs/atomicfs, Marker.Move) or begin a log file
// (db.go, rotateWAL: a panic under a mutex that is unlocked twice). After a
// failed write to a MANIFEST, it can be neither opened nor closed.
//
// Instead, pebbleFS reports the first failed write to the node, and discards
// all later writes. The files stay as a crash at that moment would have left
// them, and Pebble can be closed. Code that relies on a write of Pebble must
// check for a fault afterwards. The fault is reported before the first
// discarded write returns.
//
// Pebble does get the errors of reads, and those of OpenDir, Link, Remove,
// RemoveAll, Lock and Preallocate. It does not get the errors of List, which it
// calls near the end of Open: after an error there, another goroutine panics
// (table_stats.go, with a closed file cache).
//
// A compaction that finds the disk full is not a fault. pebbleFS cancels it, so
// that Pebble deletes its tables, and repeats it later; see cancelable.
//
// pebbleFS also makes the name of a MANIFEST durable before Pebble creates the
// marker file that points to it. Pebble syncs the directory only once for both
// files. On a file system that does not keep the order of changes, a power loss
// could thus leave a marker without its MANIFEST.
type pebbleFS struct {
	vfs.FS
	faults *faults
}

// faults handles the faults of a Pebble database. It is safe for concurrent
// use.
type faults struct {
	report   func(error) // must not block
	onCancel func()      // is called when a compaction is canceled
	first    atomic.Pointer[error]

	isStalled atomic.Bool // Pebble blocks writes until it has caught up

	mu     sync.Mutex        // guards the field below
	tables map[string]vfs.FS // tables in no MANIFEST yet, by name
}

// add reports a fault. After the first fault, all writes are discarded.
func (f *faults) add(err error) {
	// The node must know of the fault before runWrite discards anything.
	f.report(err)
	if f.first.CompareAndSwap(nil, &err) {
		f.removeTables()
	}
}

// addTable records a table that is being written. Nothing refers to this table
// before the next write to a MANIFEST, so it can be removed after a fault.
func (f *faults) addTable(fs vfs.FS, name string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.tables == nil {
		f.tables = map[string]vfs.FS{}
	}
	f.tables[name] = fs
}

// keepTables forgets the recorded tables, so that a fault does not remove them.
// It is called before each write to a MANIFEST, which may refer to them.
func (f *faults) keepTables() {
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.tables)
}

// removeTables removes the tables that nothing refers to. If a compaction has
// filled the disk, these tables may take up much of it, and the node needs some
// free space to start again.
func (f *faults) removeTables() {
	f.mu.Lock()
	defer f.mu.Unlock()
	for name, fs := range f.tables {
		_ = fs.Remove(name) // the next start removes it otherwise
	}
	clear(f.tables)
}

// err returns the first fault, or nil.
func (f *faults) err() error {
	if err := f.first.Load(); err != nil {
		return *err
	}
	return nil
}

// runWrite runs an operation that changes the disk, and reports its error.
// After a fault it does nothing. It returns an error only to cancel a
// compaction.
func (f *faults) runWrite(op, name string, write func() error) error {
	if f.err() != nil {
		return nil
	}

	err := write()
	if errors.Is(err, errCanceled) {
		f.onCancel()
		return pebble.ErrCancelledCompaction
	}
	if err != nil {
		f.add(addFileName(err, op, name))
	}
	return nil
}

// compactionCategory is Pebble's category for the tables of a compaction
// (compaction.go, getDiskWriteCategoryForCompaction).
const compactionCategory vfs.DiskWriteCategory = "pebble-compaction"

func (fs pebbleFS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	// If writes wait for the compaction, it must wait for the disk. Otherwise
	// the node would hang without a disk operation that shows the cause.
	if c == compactionCategory && !fs.faults.isStalled.Load() {
		c = cancelable
	}

	f, err := fs.openForWrite("create", name, func() (vfs.File, error) {
		f, err := fs.FS.Create(name, c)
		if err == nil && strings.HasPrefix(filepath.Base(name), "MANIFEST-") {
			if err = (FS{FS: fs.FS}).SyncDir(filepath.Dir(name)); err != nil {
				err = errors.Join(err, f.Close())
			}
		}
		return f, err
	})
	if err != nil {
		return nil, err
	}

	if filepath.Ext(name) == ".sst" {
		fs.faults.addTable(fs.FS, name)
		openTables.Add(1)
		return &tableFile{File: f}, nil
	}
	return f, nil
}

func (fs pebbleFS) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	return fs.openForWrite("create", to, func() (vfs.File, error) {
		f, err := fs.FS.ReuseForWrite(from, to, c)
		if errors.Is(err, os.ErrNotExist) { // another program has deleted the obsolete file
			return fs.FS.Create(to, c)
		}
		return f, err
	})
}

// openForWrite opens a file for writing. If that fails, it returns a file whose
// content is discarded. Its error is that of runWrite.
func (fs pebbleFS) openForWrite(op, name string, open func() (vfs.File, error)) (vfs.File, error) {
	var f vfs.File
	err := fs.faults.runWrite(op, name, func() error {
		opened, err := open()
		if err == nil {
			f = opened
		}
		return err
	})
	if err != nil {
		return nil, err
	}

	if f == nil {
		f, _ = vfs.NewMem().Create("discarded", vfs.WriteCategoryUnspecified) // never fails
	}
	return &pebbleFile{f, name, fs.faults}, nil
}

func (fs pebbleFS) OpenDir(name string) (vfs.File, error) {
	f, err := fs.FS.OpenDir(name)
	if err != nil {
		return nil, err
	}
	return &pebbleFile{f, name, fs.faults}, nil
}

// List reports a failure as a fault, and does not return the error. Pebble may
// then consider the directory empty, but its writes are discarded.
func (fs pebbleFS) List(dir string) ([]string, error) {
	names, err := fs.FS.List(dir)
	if err != nil {
		fs.faults.add(addFileName(err, "list", dir))
	}
	return names, nil
}

func (fs pebbleFS) MkdirAll(dir string, perm os.FileMode) error {
	return fs.faults.runWrite("make", dir, func() error { return fs.FS.MkdirAll(dir, perm) })
}

func (fs pebbleFS) Rename(from, to string) error {
	return fs.faults.runWrite("rename", from, func() error { return fs.FS.Rename(from, to) })
}

// Link returns its error to Pebble, which then copies the file. The error is
// not a fault, because the file system may have no hard links.
func (fs pebbleFS) Link(from, to string) error {
	if fs.faults.err() != nil {
		return nil
	}
	return fs.FS.Link(from, to)
}

// Remove removes a file. After a fault it keeps the file, because the writes of
// its replacement may have been discarded.
func (fs pebbleFS) Remove(name string) error {
	if fs.faults.err() != nil {
		return nil
	}
	return fs.FS.Remove(name)
}

func (fs pebbleFS) RemoveAll(name string) error {
	if fs.faults.err() != nil {
		return nil
	}
	return fs.FS.RemoveAll(name)
}

// pebbleFile is a file that Pebble writes or a directory that it syncs.
type pebbleFile struct {
	vfs.File
	name   string
	faults *faults
}

func (f *pebbleFile) Write(p []byte) (int, error) {
	if strings.HasPrefix(filepath.Base(f.name), "MANIFEST-") {
		f.faults.keepTables()
	}
	err := f.faults.runWrite("write", f.name, func() error {
		_, err := f.File.Write(p)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

func (f *pebbleFile) WriteAt(p []byte, off int64) (int, error) {
	err := f.faults.runWrite("write", f.name, func() error {
		_, err := f.File.WriteAt(p, off)
		return err
	})
	if err != nil {
		return 0, err
	}
	return len(p), nil
}

// Preallocate returns its error to Pebble. The error is not a fault, because
// Pebble works without preallocation.
func (f *pebbleFile) Preallocate(off, length int64) error {
	if f.faults.err() != nil {
		return nil
	}
	return f.File.Preallocate(off, length)
}

func (f *pebbleFile) Sync() error {
	return f.faults.runWrite("sync", f.name, f.File.Sync)
}

func (f *pebbleFile) SyncData() error {
	return f.faults.runWrite("sync", f.name, f.File.SyncData)
}

func (f *pebbleFile) SyncTo(length int64) (full bool, err error) {
	err = f.faults.runWrite("sync", f.name, func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

// Close closes the file, even after a fault. It reports a failure as a fault.
func (f *pebbleFile) Close() error {
	if err := f.File.Close(); err != nil {
		f.faults.add(addFileName(err, "close", f.name))
	}
	return nil
}
