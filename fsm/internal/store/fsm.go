// Package store connects raft to the replicated state.
//
// An [FSM] applies the entries of the raft log to package state in batches, and
// publishes the events that they cause. [Snapshots] stores the snapshots of the
// state, and sends and receives them. DESIGN.md describes the files, and what
// happens after a crash. Package fsm/offline works on the data of stopped
// nodes.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

const (
	// flushTimeout is how long Close waits for memtables to be written to disk.
	// Entries that are not written are replayed from raft's log.
	flushTimeout = 10 * time.Second
	// flushStore checks every flushPollInterval, at most maxFlushPolls times,
	// whether a running flush is finished.
	flushPollInterval = 5 * time.Millisecond
	maxFlushPolls     = 100
	// closeTimeout limits how long Close waits after a fault, because the disk
	// may hang.
	closeTimeout = 5 * time.Second
)

// Options configures an FSM. FS, MaxLevel and ObserveApply are optional.
type Options struct {
	// Dir contains the state and the snapshots. The directory must exist, and
	// no other FSM may use it.
	Dir    string
	Logger *zap.Logger
	// FS is the file system that contains Dir. nil means the file system of the
	// machine.
	FS vfs.FS
	// MaxLevel is the highest feature level that the node supports. 0 means
	// [state.CurrentLevel]. Only tests of upgrades set another level.
	MaxLevel uint32
	// Publish receives the events of each batch, in log order. It is not called
	// for a batch without events. It runs on raft's goroutine and must not
	// block. After a restart, entries are applied again, so Publish may receive
	// their events again.
	Publish func([]state.Event)
	// Skipped is called after a snapshot has replaced the state. Publish never
	// receives the events of the entries that the snapshot has skipped.
	Skipped func()
	// Fault is called, perhaps more than once, when the FSM stops because of an
	// error: the disk failed, data is corrupt, or a newer version wrote the
	// log. It must not block.
	Fault func(error)
	// ObserveApply receives the time that each batch of entries took to apply.
	ObserveApply func(time.Duration)
}

// FSM is the state machine that raft drives. It implements [raft.BatchingFSM].
// Only raft calls [FSM.Apply], [FSM.ApplyBatch], [FSM.Snapshot] and
// [FSM.Restore]. All other methods are safe for concurrent use, unless their
// comment requires that raft is not running. An FSM has no background
// goroutines except those of Pebble.
//
// A fault is an error after which the state cannot be trusted or cannot
// continue, such as a failed disk, corrupt data, or an entry of a newer
// version. After the first fault, the FSM applies no entries and returns no
// views or snapshots. [FSM.Err] returns this fault.
type FSM struct {
	options    Options
	fs         diskfs.FS
	snapshots  *Snapshots
	state      *state.State // replaced by raft's goroutine; others read it with mu
	applied    progress
	timeMS     atomic.Int64
	clusterID  atomic.Pointer[string]
	comparison atomic.Pointer[state.Consistency]
	window     atomic.Pointer[state.BackupWindow]
	fault      atomic.Pointer[firstFault]
	commits    commitLock
	skipsFlush atomic.Bool // see SkipFlush

	mu     sync.Mutex // guards the fields below
	store  *store     // nil after Close
	stores []*store   // store, and replaced stores that may still have views
}

var (
	_ raft.FSM         = (*FSM)(nil)
	_ raft.BatchingFSM = (*FSM)(nil)
)

// Open opens the state in o.Dir, or creates an empty state. It fails with
// [chaterr.ErrUpgradeNeeded] if a newer version has written the directory.
//
// A process can die after it has received a snapshot, and before it has
// installed the snapshot. Raft would not notice that: with
// NoSnapshotRestoreOnStart, it assumes that the entries of the newest snapshot
// are applied (restoreSnapshot in raft's api.go). So Open installs the newest
// snapshot if the state is behind it.
func Open(o Options) (*FSM, error) {
	o.MaxLevel = cmp.Or(o.MaxLevel, state.CurrentLevel)
	f := &FSM{options: o, fs: diskfs.FS{FS: cmp.Or[vfs.FS](o.FS, diskfs.Disk)}, commits: make(commitLock, 1)}
	f.fault.Store(newFirstFault())

	var err error
	if f.snapshots, err = openSnapshots(f.fs, o, f.Fail); err != nil {
		return nil, err
	}

	dir, err := newestStateDir(f.fs, o.Dir)
	if err != nil {
		return nil, err
	}
	if err := f.openState(dir); err != nil {
		return nil, err
	}
	if err := f.InstallNewestSnapshot(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// InstallNewestSnapshot replaces the state with the newest snapshot if the
// state is behind it. raft must not be running.
func (f *FSM) InstallNewestSnapshot() error {
	newest, ok := f.snapshots.newest()
	if !ok || f.state.Applied() >= newest.manifest.AppliedIndex {
		return nil
	}
	if err := f.replaceState(newest, removeWhenUnused); err != nil {
		return err
	}
	f.options.Skipped()
	return nil
}

// openState opens the state in dir and makes it the current one.
func (f *FSM) openState(dir string) error {
	s, err := openStore(f.fs, dir, false, f.options.Logger, f.Fail)
	if err != nil {
		return err
	}
	st, err := state.Open(s.db, f.options.MaxLevel)
	if err == nil {
		err = planFirstPurge(s, st.Applied() == 0)
	}
	if err != nil {
		s.release()
		return fmt.Errorf("state in %s: %w", dir, err)
	}
	s.beforeClose = st.ShareSnapshots()

	f.mu.Lock()
	f.state = st
	f.store = s
	f.stores = slices.DeleteFunc(f.stores, (*store).isClosed)
	f.stores = append(f.stores, s)
	f.mu.Unlock()

	f.publishStatus()
	return nil
}

// publishStatus updates the values that ClusterID, Consistency, BackupWindow,
// TimeMS and Applied return, and wakes callers of WaitApplied.
func (f *FSM) publishStatus() {
	f.timeMS.Store(f.state.TimeMS())
	if id := f.state.ClusterID(); id != f.ClusterID() {
		f.clusterID.Store(&id)
	}
	consistency := f.state.Consistency()
	f.comparison.Store(&consistency)
	old := f.window.Load()
	if w := f.state.BackupWindow(); old == nil || *old != w {
		f.window.Store(new(w))
	}
	f.applied.advance(f.state.Applied())
}

// Consistency returns the data for comparing this state with those of other
// nodes, as of the last applied entry.
func (f *FSM) Consistency() state.Consistency { return *f.comparison.Load() }

// BackupWindow returns the setting of the continuous backup, as of the last
// applied entry. It does not block.
func (f *FSM) BackupWindow() state.BackupWindow { return *f.window.Load() }

// RemovedServers returns the servers that an operator has removed, as of the last
// applied entry. It does not wait for the disk. Nobody may modify the result.
func (f *FSM) RemovedServers() []*fsmpb.RemovedServer {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.state.RemovedServers()
}

// MaxLevel returns the highest feature level that the node supports.
func (f *FSM) MaxLevel() uint32 { return f.options.MaxLevel }

// ClusterID returns the ID of the cluster. It is empty until the first command
// of the cluster is applied.
func (f *FSM) ClusterID() string {
	if id := f.clusterID.Load(); id != nil {
		return *id
	}
	return ""
}

// removeWhenUnused closes a store and removes its directory as soon as it has
// no views.
func removeWhenUnused(s *store) { s.retire("") }

// replaceState replaces the current state with a copy of the state in a
// snapshot. Then it calls retireOld with the old store.
func (f *FSM) replaceState(from *storedSnapshot, retireOld func(*store)) error {
	ownCluster := f.ClusterID()
	otherCluster := from.manifest.ClusterId
	if ownCluster != "" && otherCluster != ownCluster {
		return fmt.Errorf("a snapshot of cluster %q cannot replace the state of cluster %q: %w",
			otherCluster, ownCluster, chaterr.ErrOtherCluster)
	}

	old := f.store
	dir := nextStateDir(old.dir)
	if err := linkState(f.fs, from, dir, f.options.MaxLevel, f.options.Logger); err != nil {
		err = fmt.Errorf("install the state in %s: %w", from.stateDir(), err)
		return errors.Join(err, f.fs.RemoveAll(dir+tempSuffix))
	}
	if err := f.openState(dir); err != nil {
		// The next attempt uses the same name, so the directory must not stay.
		return errors.Join(err, f.fs.RemoveAll(dir))
	}
	retireOld(old)
	return nil
}

// Snapshots returns the snapshot store for raft.
func (f *FSM) Snapshots() *Snapshots { return f.snapshots }

// View returns a view of the current state. The caller must close the view.
// View fails with [chaterr.ErrClosed] after [FSM.Close], and with the error of
// [FSM.Err] after a fault.
func (f *FSM) View() (*state.View, error) {
	if err := f.Err(); err != nil {
		return nil, err
	}
	s, st, ok := f.acquireState()
	if !ok {
		return nil, chaterr.ErrClosed
	}
	return st.NewView(s.release)
}

// acquireState is acquireStore, and also returns the state in that store.
func (f *FSM) acquireState() (*store, *state.State, bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.store == nil {
		return nil, f.state, false
	}
	return f.store, f.state, f.store.acquire()
}

// TimeMS returns the latest time of all applied entries, in milliseconds
// since 1970.
func (f *FSM) TimeMS() int64 { return f.timeMS.Load() }

// Applied returns the index of the last command that the state contains. raft's
// own AppliedIndex may be higher: it also counts entries that the FSM has not
// applied yet.
func (f *FSM) Applied() uint64 { return f.applied.get() }

// WaitApplied waits until the state contains the log entry at index. If ctx
// ends first, it returns the cause of ctx. If a fault occurs first, it returns
// the error of [FSM.Err].
func (f *FSM) WaitApplied(ctx context.Context, index uint64) error {
	return f.applied.wait(ctx, index, f.fault.Load().occurred, f.Err)
}

// Err returns the first fault, wrapped in [chaterr.ErrFault], or nil if there
// was none.
func (f *FSM) Err() error { return f.fault.Load().err() }

// Fail records a fault, which may have been found elsewhere, for example in the
// raft log. From then on the FSM applies nothing and returns no views and
// snapshots. Fail does not block.
func (f *FSM) Fail(err error) {
	f.fault.Load().set(err)
	f.options.Fault(err)
}

// flushStore writes the memtables of s to disk. It returns the first fault, if
// there is one: after a fault, Pebble reports success for writes that were
// discarded (see diskfs.OpenPebble).
//
// If Pebble is already writing a full memtable, flushStore first waits for
// that, for a limited time. Pebble has only two memtables, so a second flush at
// the same time would block all writes.
func (f *FSM) flushStore(s *store, timeout <-chan time.Time) error {
	waitFor := func(done <-chan struct{}) error {
		select {
		case <-done:
			return nil
		case <-timeout:
			return fmt.Errorf("the state in %s was not written within %v", s.dir, flushTimeout)
		case <-f.fault.Load().occurred:
			return f.Err()
		}
	}

	for n := 0; n < maxFlushPolls && s.db.Metrics().Flush.NumInProgress > 0; n++ {
		pause := make(chan struct{})
		time.AfterFunc(flushPollInterval, func() { close(pause) })
		if err := waitFor(pause); err != nil {
			return err
		}
	}

	done, err := s.db.AsyncFlush()
	if err != nil {
		return err
	}
	return waitFor(done)
}

// SkipFlush makes Close lose the changes since the last flush, as a crash does.
// It is for tests.
func (f *FSM) SkipFlush() { f.skipsFlush.Store(true) }

// Close writes the state to disk, so that the next start need not replay
// entries, and then closes the state. Shut raft down first. Close waits until
// all views are closed. After a fault, and if the disk hangs, it waits only
// some seconds and then returns an error.
func (f *FSM) Close() error {
	f.mu.Lock()
	s := f.store
	stores := f.stores
	f.store = nil
	f.stores = nil
	f.mu.Unlock()
	if s == nil {
		return nil
	}

	var err error
	healthy := f.Err() == nil
	if healthy && !f.skipsFlush.Load() {
		flushErr := f.flushStore(s, time.After(flushTimeout))
		err = cmp.Or(flushErr, f.Err())
	}

	var timeout <-chan time.Time // without a fault there is no timeout
	if f.Err() != nil || err != nil {
		timeout = time.After(closeTimeout)
	}
	// release does not return if the disk hangs.
	go s.release()
	for _, s := range stores {
		select {
		case <-s.closed:
			err = errors.Join(err, s.closeErr)
		case <-timeout:
			return fmt.Errorf("the state in %s did not close within %v: %w", s.dir, closeTimeout, cmp.Or(f.Err(), err))
		}
	}

	if healthy && err == nil {
		return f.Err() // a write may have failed while Pebble closed
	}
	return err
}
