package store

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/bloom"
	"github.com/cockroachdb/pebble/v2/sstable"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/sysinfo"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// The name of a state directory is "state-" and a number. The directory with
// the highest number is in use. A name that ends in ".tmp" belongs to an
// unfinished directory.
const (
	stateDirPrefix = "state-"
	tempSuffix     = ".tmp"
)

// store is a Pebble database with a state. After the FSM has replaced it, the
// store is closed and its directory removed as soon as the last View of it is
// closed.
type store struct {
	fs  diskfs.FS
	dir string
	db  *pebble.DB

	beforeClose func() error // may be nil; set before the store has a second user

	mu        sync.Mutex    // guards the fields below
	refs      int           // one for the FSM, and one for each view or snapshot
	removeDir bool          // the directory is removed or renamed after the last release
	renameTo  string        // new name of the directory; empty to delete it
	retired   chan struct{} // closed when another store has replaced this one
	closed    chan struct{}
	closeErr  error // may be read only after closed is closed
}

// openStore opens the Pebble database in dir. It creates one if there is none,
// unless readOnly is set. onFault is called when the database cannot continue.
func openStore(fs diskfs.FS, dir string, readOnly bool, log *zap.Logger, onFault func(error)) (*store, error) {
	opts := storeOptions()
	if readOnly {
		opts.ReadOnly = true
		opts.CacheSize = scanCacheBytes
	}

	db, err := diskfs.OpenPebble(diskfs.FS{FS: optionalWAL{fs.FS}}, dir, opts, log, onFault)
	if err != nil {
		return nil, fmt.Errorf("open the state in %s: %w", dir, err)
	}
	return &store{fs: fs, dir: dir, db: db, refs: 1, retired: make(chan struct{}), closed: make(chan struct{})}, nil
}

// scanCacheBytes is the size of the block cache of a read-only store. A backup
// or a check reads each block once, so a larger cache would only add to the
// memory of the store that is in use.
const scanCacheBytes = 1 << 20

// blockCacheBytes returns the size of the cache for the blocks of tables, in a
// process that may use the given bytes of memory. Most of that memory belongs
// to the application, so the cache gets a sixteenth, and at most 256 MiB. The
// cache takes its memory only when blocks are read.
func blockCacheBytes(available uint64) int64 {
	if available == sysinfo.Unknown {
		return 64 << 20
	}
	return int64(min(max(available/16, 8<<20), 256<<20))
}

// minCompactedSublevels is the lowest number of sublevels at which a store
// compacts level 0.
const minCompactedSublevels = 7

// storeOptions returns options that make reads a little slower, because they
// look into more tables, but rewrite each message less often. To measure a
// change, run BenchmarkApply with several million messages.
//
// The sizes that trigger flushes and compactions are random for each store.
// Otherwise all nodes of a cluster, which get the same writes, would flush and
// compact at the same time, and commits would have to wait.
func storeOptions() *pebble.Options {
	o := &pebble.Options{
		DisableWAL:   true, // raft's log has all entries
		MemTableSize: 12<<20 + rand.Uint64N(6<<20),
		// Level 0 is compacted when a key may be in seven to ten of its
		// sublevels. A higher threshold means that the tables below, which are
		// rewritten each time, are rewritten less often.
		L0CompactionThreshold: 2 * (minCompactedSublevels + rand.IntN(4)),
		// While a large compaction runs, level 0 gets a sublevel for each
		// memtable. At the threshold Pebble blocks writes, which would stop the
		// cluster for seconds. The high value only slows reads down.
		L0StopWritesThreshold: 100,
		LBaseMaxBytes:         256 << 20, // saves one level
		// Pebble then begins a new MANIFEST as soon as the current one has more
		// changes than the state has tables. See replaceManifests.
		MaxManifestFileSize: 1,
	}

	// Pebble subtracts its memtables from the cache: the current one, and one
	// that is being flushed or kept for reuse.
	o.CacheSize = 2*int64(o.MemTableSize) + blockCacheBytes(sysinfo.OfProcess())
	o.Levels[0].FilterPolicy = bloom.FilterPolicy(10) // most operation IDs are new
	// Pebble never reads the filters of the last level.
	o.Levels[len(o.Levels)-1].FilterPolicy = pebble.NoFilterPolicy
	// The other levels inherit the compression. Level 0 needs it too, because
	// it can hold most of a state of some hundred megabytes.
	o.Levels[0].Compression = func() *sstable.CompressionProfile { return sstable.FastestCompression }
	return o
}

// acquire keeps the store open until release is called. It returns false if the
// store is already closed.
func (s *store) acquire() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refs == 0 {
		return false
	}
	s.refs++
	return true
}

func (s *store) release() {
	s.mu.Lock()
	s.refs--
	last := s.refs == 0
	removeDir := s.removeDir
	renameTo := s.renameTo
	s.mu.Unlock()
	if !last {
		return
	}

	if s.beforeClose != nil {
		s.closeErr = s.beforeClose()
	}
	s.closeErr = errors.Join(s.closeErr, s.db.Close())
	switch {
	case !removeDir:
	case renameTo == "":
		s.closeErr = errors.Join(s.closeErr, s.fs.RemoveAll(s.dir))
	default:
		s.closeErr = errors.Join(s.closeErr, s.fs.Rename(s.dir, renameTo))
	}
	close(s.closed)
}

// isClosed reports whether the database is closed.
func (s *store) isClosed() bool { return wait.IsClosed(s.closed) }

// retire releases the store, and makes the last release delete the directory,
// or rename it if renameTo is not empty.
func (s *store) retire(renameTo string) {
	s.mu.Lock()
	s.removeDir = true
	s.renameTo = renameTo
	s.mu.Unlock()
	close(s.retired)
	s.release()
}

// newestStateDir returns the state directory to open. It removes unfinished and
// older directories that a crash has left.
func newestStateDir(fs diskfs.FS, dir string) (string, error) {
	names, err := fs.SortedNames(dir)
	if err != nil {
		return "", err
	}

	newest := ""
	for _, name := range names {
		path := filepath.Join(dir, name)
		if !strings.HasPrefix(name, stateDirPrefix) {
			continue
		}
		if strings.HasSuffix(path, tempSuffix) {
			err = errors.Join(err, fs.RemoveAll(path))
			continue
		}
		if newest != "" {
			err = errors.Join(err, fs.RemoveAll(newest))
		}
		newest = path
	}

	if newest == "" {
		newest = nextStateDir(filepath.Join(dir, stateDirPrefix))
	}
	return newest, err
}

// nextStateDir returns the name with the next number.
func nextStateDir(dir string) string {
	n := 0
	parent, last := filepath.Split(dir)
	_, _ = fmt.Sscanf(last, stateDirPrefix+"%d", &n) // without a number, n stays 0
	return filepath.Join(parent, fmt.Sprintf(stateDirPrefix+"%08d", n+1))
}

// linkState creates a state directory from the files of a snapshot and verifies
// it. Tables are linked, because Pebble never changes them. All other files are
// copied.
func linkState(fs diskfs.FS, s *storedSnapshot, to string, maxLevel uint32, log *zap.Logger) error {
	from := s.stateDir()
	tmp := to + tempSuffix
	if err := errors.Join(fs.RemoveAll(tmp), fs.MkdirAll(tmp, 0o700)); err != nil {
		return err
	}

	names, err := fs.SortedNames(from)
	if err != nil {
		return err
	}
	for _, name := range names {
		src := filepath.Join(from, name)
		dst := filepath.Join(tmp, name)
		if isImmutable(src) {
			if err := fs.Link(src, dst); err == nil {
				continue
			}
		}
		if err := fs.CopyFile(src, dst); err != nil {
			return err
		}
	}

	verifyErr := verifyState(fs, tmp, s.manifest, maxLevel, log)
	syncErr := fs.SyncDir(tmp)
	if err := errors.Join(verifyErr, syncErr); err != nil {
		return err
	}
	if err := fs.Rename(tmp, to); err != nil {
		return err
	}
	return fs.SyncDir(filepath.Dir(to))
}

// isImmutable reports whether a file is a table or a blob file, which Pebble
// never changes.
func isImmutable(name string) bool {
	return strings.HasSuffix(name, ".sst") || strings.HasSuffix(name, ".blob")
}

// verifyState opens the state in dir, compares it with the manifest, and closes
// it.
func verifyState(fs diskfs.FS, dir string, m *fsmpb.Snapshot, maxLevel uint32, log *zap.Logger) error {
	var fault atomic.Pointer[error]
	s, err := openStore(fs, dir, true, log, func(err error) { fault.CompareAndSwap(nil, &err) })
	if err != nil {
		return err
	}

	st, err := state.Open(s.db, maxLevel)
	if err == nil && !matchesManifest(st, m) {
		err = fmt.Errorf("%w: the state has cluster %q and entry %d, its manifest has cluster %q and entry %d",
			chaterr.ErrCorrupt, st.ClusterID(), st.Applied(), m.ClusterId, m.AppliedIndex)
	}

	s.release()
	if p := fault.Load(); p != nil {
		err = errors.Join(err, *p)
	}
	return errors.Join(err, s.closeErr)
}

// matchesManifest reports whether a state contains the entry in a manifest, and
// belongs to its cluster if the manifest names one.
func matchesManifest(st *state.State, m *fsmpb.Snapshot) bool {
	return st.Applied() >= m.AppliedIndex && (m.ClusterId == "" || st.ClusterID() == m.ClusterId)
}
