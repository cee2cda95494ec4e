package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
)

const (
	// unfinishedDir has the files that Put is writing. It is not a valid key.
	unfinishedDir = ".unfinished"
	// leftoverAge is the time without a write after which an unfinished file
	// counts as the leftover of a crash. A younger file may belong to another
	// process.
	leftoverAge = time.Hour
	// renameAttempts limits how often Put creates the parents of an object,
	// which a concurrent Delete removes if they are empty.
	renameAttempts = 10
	// syncBytes is the most data that Put writes without a sync. The kernel
	// would otherwise collect gigabytes of large uploads, and the raft log on
	// the same disk would wait for seconds while they are written.
	syncBytes = 2 << 20
)

// Dir is a [Bucket] in a directory. Each object is a file whose path is its
// key, so ordinary tools can copy a Dir to S3 and back.
//
// An access fails at a symbolic link in the directory that is absolute or
// leaves it, so whoever can write there reaches no other file of a node.
//
// Processes of the same user can share the directory, and no other user can
// read its objects. A network file system must show each change to all machines
// immediately: mount NFS with lookupcache=none. As with all files, a context
// cannot interrupt an operation that hangs in the file system.
type Dir struct {
	path        string
	lastCleanup atomic.Int64 // in seconds since 1970

	sync func(*os.File) error // tests replace it to simulate a power loss
}

var (
	_ Bucket        = (*Dir)(nil)
	_ SpaceReporter = (*Dir)(nil)
)

// OpenDir returns the bucket in the directory at path. It does not access the
// directory, so a file system that hangs cannot delay the start of a program.
// The first Put creates the directory with mode 0700. A Dir needs no Close.
func OpenDir(path string) (*Dir, error) {
	if path == "" {
		return nil, errors.New("bucket: the path is empty: want a directory")
	}
	path, err := filepath.Abs(path)
	if err != nil {
		return nil, fmt.Errorf("bucket: %w", err)
	}
	return &Dir{path: path, sync: (*os.File).Sync}, nil
}

// String returns the absolute path of the directory.
func (d *Dir) String() string { return d.path }

// Space implements [SpaceReporter] for the file system of the directory. The
// space is unknown until the directory exists.
func (d *Dir) Space() (free, total uint64) {
	usage, err := vfs.Default.GetDiskUsage(d.path)
	if err != nil {
		return 0, 0
	}
	return usage.AvailBytes, usage.TotalBytes
}

// Put implements [Bucket]. It writes and syncs a new file, gives the file its
// name, and syncs the directories above it.
func (d *Dir) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	root, err := d.openRoot(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		if err = d.makeDir(d.path); err == nil {
			root, err = d.openRoot(ctx, key)
		}
	}
	if err != nil {
		return err
	}
	defer closeRoot(root)

	d.removeLeftovers(root)
	unfinished := filepath.Join(unfinishedDir, rand.Text())
	if err := root.MkdirAll(unfinishedDir, 0o700); err != nil {
		return err
	}

	if err = d.writeFile(root, unfinished, contextReader{ctx, ExactReader(r, size)}); err == nil {
		err = d.rename(root, unfinished, key)
	}
	if err != nil {
		_ = root.Remove(unfinished) // or else removeLeftovers does it
	}
	return err
}

func (d *Dir) writeFile(root *os.Root, path string, r io.Reader) error {
	f, err := root.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}

	buffer := make([]byte, 64<<10)
	for n := int64(syncBytes); err == nil && n == syncBytes; {
		// The struct hides ReadFrom, which would allocate a smaller buffer.
		if n, err = io.CopyBuffer(struct{ io.Writer }{f}, io.LimitReader(r, syncBytes), buffer); err == nil {
			err = d.sync(f)
		}
	}
	return errors.Join(err, f.Close())
}

// rename moves a file to the path of its object, durably.
func (d *Dir) rename(root *os.Root, from, key string) (err error) {
	for range renameAttempts {
		if err = root.MkdirAll(filepath.Dir(key), 0o700); err == nil {
			err = root.Rename(from, key)
		}
		// MkdirAll fails with ErrExist if another Put creates a parent first.
		if !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, fs.ErrExist) {
			break
		}
	}
	if err != nil {
		return err
	}

	return d.syncParents(key)
}

// syncParents syncs all directories of the bucket that are above a key. Another
// process may have created one of them, and not have synced it yet.
func (d *Dir) syncParents(key string) error {
	for path := filepath.Join(d.path, key); path != d.path; {
		path = filepath.Dir(path)
		if err := d.syncDir(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

// removeLeftovers removes the unfinished files of processes that have crashed.
// It looks for them once in leftoverAge, so it ignores errors.
func (d *Dir) removeLeftovers(root *os.Root) {
	now := time.Now()
	last := d.lastCleanup.Load()
	if now.Sub(time.Unix(last, 0)).Abs() < leftoverAge {
		return
	}
	if !d.lastCleanup.CompareAndSwap(last, now.Unix()) {
		return
	}

	entries, _ := fs.ReadDir(root.FS(), unfinishedDir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil && now.Sub(info.ModTime()) > leftoverAge {
			_ = root.Remove(filepath.Join(unfinishedDir, e.Name()))
		}
	}
}

// Open implements [Bucket].
func (d *Dir) Open(ctx context.Context, key string) (io.ReadSeekCloser, error) {
	root, err := d.openRoot(ctx, key)
	if err != nil {
		return nil, err
	}
	defer closeRoot(root)
	d.removeLeftovers(root) // also in a bucket that gets no new objects

	f, err := root.Open(key)
	if err != nil {
		return nil, err
	}
	return struct {
		io.Reader
		io.Seeker
		io.Closer
	}{contextReader{ctx, f}, f, f}, nil
}

// Delete implements [Bucket]. It also removes the directories that become
// empty.
func (d *Dir) Delete(ctx context.Context, key string) error {
	root, err := d.openRoot(ctx, key)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return err
	}
	defer closeRoot(root)

	if err := root.Remove(key); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}

	// Remove fails for a directory that has entries, but not for a link to such
	// a directory.
	for dir := filepath.Dir(key); dir != "."; dir = filepath.Dir(dir) {
		if info, err := root.Lstat(dir); err != nil || !info.IsDir() {
			break
		}
		if root.Remove(dir) != nil {
			break
		}
	}

	return d.syncParents(key)
}

// List implements [Bucket]. It omits files whose paths are not valid keys. A
// file system does not sort names, so List reads a whole directory before it
// returns a key of that directory. Use one long sequence rather than many short
// ones. A directory of more than 65,536 names needs a temporary file.
func (d *Dir) List(ctx context.Context, prefix, after string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		root, err := os.OpenRoot(d.path)
		if err == nil {
			defer closeRoot(root)
			list(ctx, root, "", prefix, after, yield)
		} else if err := cmp.Or(ctx.Err(), err); !errors.Is(err, fs.ErrNotExist) {
			yield(Object{}, err)
		}
	}
}

// list is List for the keys that begin with dir, which is empty or ends with a
// slash. It returns false if the sequence has ended.
func list(ctx context.Context, root *os.Root, dir, prefix, after string, yield func(Object, error) bool) bool {
	for key, err := range sorted(readDir(ctx, root, dir, prefix, after), maxKeysInMemory) {
		if err == nil {
			err = ctx.Err()
		}
		switch {
		case err != nil:
			yield(Object{}, err)
			return false
		case strings.HasSuffix(key, "/"):
			if !list(ctx, root, key, prefix, after, yield) {
				return false
			}
		default:
			info, err := root.Stat(key)
			if errors.Is(err, fs.ErrNotExist) {
				continue // deleted meanwhile
			} else if err != nil {
				yield(Object{}, err)
				return false
			}
			if !yield(Object{key, info.Size()}, nil) {
				return false
			}
		}
	}
	return true
}

// readDir returns, in any order, the keys in dir that List needs, and the
// directories in dir that can have such keys. A directory ends with a slash,
// which gives it the place of its keys in the order.
func readDir(ctx context.Context, root *os.Root, dir, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		// A directory from root.Open would stat each of up to a million
		// entries.
		path := filepath.Join(root.Name(), dir)
		f, err := os.Open(path)
		if err == nil {
			defer func() { _ = f.Close() }() // it was only read
			_, err = root.Stat(filepath.Clean(dir))
		}

		for err == nil && ctx.Err() == nil {
			var entries []fs.DirEntry
			entries, err = f.ReadDir(1024)
			for _, e := range entries {
				key := dir + e.Name()
				needed := strings.HasPrefix(key, prefix) && key > after
				if isDir(path, e) {
					key += "/"
					matchesPrefix := strings.HasPrefix(key, prefix) || strings.HasPrefix(prefix, key)
					mayHaveLaterKeys := key > after || strings.HasPrefix(after, key)
					needed = matchesPrefix && mayHaveLaterKeys
				}
				if !needed || !isValidName(e.Name()) || len(key) > maxKeySize {
					continue
				}
				if !yield(key, nil) {
					return
				}
			}
		}

		if ctx.Err() != nil {
			yield("", ctx.Err())
		} else if err != io.EOF && !errors.Is(err, fs.ErrNotExist) {
			yield("", err)
		}
	}
}

// isDir reports whether an entry of the directory at path is a directory or a
// link to one.
func isDir(path string, e fs.DirEntry) bool {
	if e.Type()&fs.ModeSymlink == 0 {
		return e.IsDir()
	}
	info, err := os.Stat(filepath.Join(path, e.Name()))
	return err == nil && info.IsDir()
}

// openRoot opens the directory for an access to an object, unless the key is
// invalid or ctx has ended.
func (d *Dir) openRoot(ctx context.Context, key string) (*os.Root, error) {
	if err := cmp.Or(CheckKey(key), ctx.Err()); err != nil {
		return nil, err
	}
	return os.OpenRoot(d.path)
}

func closeRoot(root *os.Root) { _ = root.Close() } // it has no data to lose

// makeDir durably creates a private directory and its parents, if they are
// missing.
func (d *Dir) makeDir(path string) error {
	err := os.Mkdir(path, 0o700)
	if parent := filepath.Dir(path); errors.Is(err, fs.ErrNotExist) && parent != path {
		if err = d.makeDir(parent); err == nil {
			err = os.Mkdir(path, 0o700)
		}
	}

	if err == nil {
		return d.syncDir(filepath.Dir(path))
	} else if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// syncDir makes the entries of a directory durable.
func (d *Dir) syncDir(path string) error {
	if runtime.GOOS == "windows" { // it cannot sync directories
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(d.sync(f), f.Close())
}

// contextReader fails when its context has ended.
type contextReader struct {
	ctx context.Context
	r   io.Reader
}

func (c contextReader) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
