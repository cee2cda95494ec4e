package diskfs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// Watched is a file system that reports failed writes to [Watched.OnFailure],
// and records its [Calls] in progress. The node must stop after a failed
// write, because the content of the disk is then unknown. Failures to read,
// open, link or remove a file are only returned to the caller.
//
// RemoveAll has no time limit, because it consists of many operations. If the
// disk hangs, other calls show it.
//
// A call that finds no free file descriptor is retried: see [AwaitDescriptor].
// From OnFailure until the first failure, it waits without a limit, like a call
// to a slow disk. During that time, so does a write that finds no free space.
type Watched struct {
	vfs.FS
	Calls
	firstFault atomic.Pointer[error]       // nil if no write has failed
	onFailure  atomic.Pointer[func(error)] // called for each failed write
}

var _ vfs.FS = (*Watched)(nil)

// NewWatched returns a Watched that passes its calls on to fs.
func NewWatched(fs vfs.FS) *Watched { return &Watched{FS: fs} }

// OnFailure sets the function f that is called for each failed write. If a
// write has failed before, OnFailure calls f immediately. f must not block. The
// caller of the failed write gets the error, too.
func (w *Watched) OnFailure(f func(error)) {
	w.onFailure.Store(&f)
	if err := w.firstFault.Load(); err != nil {
		f(*err)
	}
}

// Fail reports an error as if a write had failed with it.
func (w *Watched) Fail(err error) {
	w.firstFault.CompareAndSwap(nil, &err)
	if f := w.onFailure.Load(); f != nil {
		(*f)(err)
	}
}

// Unwrap returns the underlying file system, for [vfs.Root].
func (w *Watched) Unwrap() vfs.FS { return w.FS }

func (w *Watched) isRunning() bool { return w.onFailure.Load() != nil && w.firstFault.Load() == nil }

func (w *Watched) mayAwaitDescriptor(waited time.Duration) bool {
	return w.isRunning() || waited < descriptorTimeout
}

// runRead runs an operation whose failure is not the node's fault, such as a
// read. Its error is returned, but not reported to onFailure.
func (w *Watched) runRead(op, name string, f func() error) error {
	defer w.End(w.Begin(op, name))
	err := awaitDescriptor(w.mayAwaitDescriptor, f)
	return addFileName(err, op, name)
}

// runWrite runs an operation that changes the disk. Its errors are reported to
// onFailure.
func (w *Watched) runWrite(op, name string, f func() error) error {
	err := w.runRead(op, name, f)
	// An existing or missing file is not a fault of the disk.
	isHarmless := errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, errCanceled)
	if err != nil && !isHarmless {
		w.Fail(err)
	}
	return err
}

// runRetriedWrite is like runWrite, for an operation that can be retried while
// the disk is full. c is the category of its file.
func (w *Watched) runRetriedWrite(op, name string, c vfs.DiskWriteCategory, f func() error) error {
	return w.runWrite(op, name, func() error { return w.awaitSpace(c, f) })
}

// addFileName adds the operation and the file to an error that does not contain
// them.
func addFileName(err error, op, file string) error {
	var path *fs.PathError
	var link *os.LinkError
	if err == nil || errors.As(err, &path) || errors.As(err, &link) {
		return err
	}
	return &fs.PathError{Op: op, Path: file, Err: err}
}

func (w *Watched) openFile(name string, open func() (vfs.File, error)) (f vfs.File, err error) {
	err = w.runRead("open", name, func() error {
		return w.awaitSpace(vfs.WriteCategoryUnspecified, func() error { // it may create or rename the file
			f, err = open()
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	return &watchedFile{f, w, name, vfs.WriteCategoryUnspecified}, nil
}

func (w *Watched) Create(name string, c vfs.DiskWriteCategory) (f vfs.File, err error) {
	err = w.runRetriedWrite("create", name, c, func() error {
		f, err = w.FS.Create(name, c)
		return err
	})
	if err != nil {
		return nil, err
	}
	return &watchedFile{f, w, name, c}, nil
}

func (w *Watched) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	return w.openFile(name, func() (vfs.File, error) { return w.FS.Open(name, opts...) })
}

func (w *Watched) OpenReadWrite(name string, c vfs.DiskWriteCategory, opts ...vfs.OpenOption) (vfs.File, error) {
	return w.openFile(name, func() (vfs.File, error) { return w.FS.OpenReadWrite(name, c, opts...) })
}

func (w *Watched) OpenDir(name string) (vfs.File, error) {
	return w.openFile(name, func() (vfs.File, error) { return w.FS.OpenDir(name) })
}

func (w *Watched) ReuseForWrite(from, to string, c vfs.DiskWriteCategory) (vfs.File, error) {
	// If renamed is true, an earlier attempt has renamed the file and then
	// found no free descriptor to open it.
	renamed := false
	return w.openFile(to, func() (vfs.File, error) {
		if renamed {
			return w.FS.OpenReadWrite(to, c)
		}
		f, err := w.FS.ReuseForWrite(from, to, c)
		renamed = lacksDescriptor(err)
		return f, err
	})
}

func (w *Watched) Lock(name string) (l io.Closer, err error) {
	err = w.runRead("lock", name, func() error {
		l, err = w.FS.Lock(name)
		return err
	})
	return l, err
}

func (w *Watched) RemoveAll(dir string) error {
	return awaitDescriptor(w.mayAwaitDescriptor, func() error { return w.FS.RemoveAll(dir) })
}

// Link creates a hard link. A failure is not a fault, because the file system
// may have no hard links. The caller then copies the file.
func (w *Watched) Link(from, to string) error {
	return w.runRead("link", to, func() error { return w.FS.Link(from, to) })
}

func (w *Watched) Remove(name string) error {
	return w.runRead("remove", name, func() error { return w.FS.Remove(name) })
}

func (w *Watched) Rename(from, to string) error {
	return w.runRetriedWrite("rename", from, vfs.WriteCategoryUnspecified, func() error { return w.FS.Rename(from, to) })
}

func (w *Watched) MkdirAll(dir string, perm os.FileMode) error {
	return w.runRetriedWrite("make", dir, vfs.WriteCategoryUnspecified, func() error { return w.FS.MkdirAll(dir, perm) })
}

func (w *Watched) List(dir string) (names []string, err error) {
	err = w.runRead("list", dir, func() (err error) {
		names, err = w.FS.List(dir)
		return err
	})
	return names, err
}

func (w *Watched) Stat(name string) (i vfs.FileInfo, err error) {
	err = w.runRead("stat", name, func() (err error) {
		i, err = w.FS.Stat(name)
		return err
	})
	return i, err
}

// watchedFile is a file of a Watched file system.
type watchedFile struct {
	vfs.File
	w        *Watched
	name     string
	category vfs.DiskWriteCategory
}

func (f *watchedFile) Read(p []byte) (n int, err error) {
	defer f.w.End(f.w.Begin("read", f.name))
	//nolint:errorlint // Callers compare with a bare EOF.
	if n, err = f.File.Read(p); err != io.EOF {
		err = addFileName(err, "read", f.name)
	}
	return n, err
}

func (f *watchedFile) ReadAt(p []byte, off int64) (n int, err error) {
	defer f.w.End(f.w.Begin("read", f.name))
	//nolint:errorlint // Callers compare with a bare EOF.
	if n, err = f.File.ReadAt(p, off); err != io.EOF {
		err = addFileName(err, "read", f.name)
	}
	return n, err
}

func (f *watchedFile) Write(p []byte) (n int, err error) {
	err = f.w.runRetriedWrite("write", f.name, f.category, func() error {
		written, err := f.File.Write(p[n:])
		n += written
		return err
	})
	return n, err
}

func (f *watchedFile) WriteAt(p []byte, off int64) (n int, err error) {
	err = f.w.runRetriedWrite("write", f.name, f.category, func() (err error) {
		n, err = f.File.WriteAt(p, off)
		return err
	})
	return n, err
}

func (f *watchedFile) Sync() error { return f.w.runWrite("sync", f.name, f.File.Sync) }

func (f *watchedFile) SyncData() error { return f.w.runWrite("sync", f.name, f.File.SyncData) }

func (f *watchedFile) SyncTo(length int64) (full bool, err error) {
	err = f.w.runWrite("sync", f.name, func() (err error) {
		full, err = f.File.SyncTo(length)
		return err
	})
	return full, err
}

func (f *watchedFile) Close() error {
	return f.w.runWrite("close", f.name, f.File.Close)
}
