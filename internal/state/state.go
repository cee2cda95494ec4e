// Package state implements the replicated state of the chat: accounts,
// sessions, rooms, messages and the results of recent operations. Applications
// do not need this package, and its API can change in any version.
//
// All nodes must get the same state from the same log. So this package reads no
// clock and no randomness, and starts no goroutines: the log entries contain
// the times and random values that it needs. "Log time" is the latest time in
// the entries that were applied so far.
//
// [NewCommand] encodes a change, a [Batch] applies the commands of log entries,
// and a [View] reads the result. DESIGN.md describes the records.
package state

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// Result is the outcome of a command, as it is stored and sent between nodes.
// Err converts it to an error.
type Result = fsmpb.Result

// State applies log entries to a store, one batch at a time. It is not safe for
// concurrent use. Other goroutines read the store through a View.
type State struct {
	db   *pebble.DB
	meta *fsmpb.Meta // as of the last committed batch

	backupWindow   BackupWindow                           // the same
	removedServers atomic.Pointer[[]*fsmpb.RemovedServer] // the same

	maxLevel uint32 // highest feature level that this node supports

	cache            *cache            // includes the writes of the current batch
	recentOperations *recentOperations // the same
	batchPending     bool              // the last batch is open, or was closed without a commit

	shared       *sharedReads // for views
	names        *nameCaches  // the same
	words        wordIndex
	retentionLog changeLog // see noteRetentionChange
	memberLog    changeLog // see noteMembership

	importFilter  importFilter
	scratch       scratch
	deletedRanges int // since the last flush for them

	removals  atomic.Uint64 // see Removals
	readCount *atomic.Int64 // see CountReads
}

// CountReads makes all later views and commands add the records that they read
// to count, whether these come from a cache or from the store. It is for tests,
// which must call it before other goroutines use the State.
func (s *State) CountReads(count *atomic.Int64) { s.readCount = count }

// Removals counts how often, since [Open], a command has removed messages
// because they had expired or their room was deleted. The count is not
// replicated. Unlike the other methods, Removals may be called while a batch is
// applied.
func (s *State) Removals() uint64 { return s.removals.Load() }

// Open reads the state from a store. An empty store is the state before the
// first entry. The caller still owns the store, and closes it.
//
// maxLevel is the highest feature level that the node supports. It is
// [CurrentLevel] except in tests of upgrades. Open returns
// [chaterr.ErrUpgradeNeeded] if the state has a higher level or a newer format,
// and [chaterr.ErrCorrupt] if it reads a corrupt block.
func Open(db *pebble.DB, maxLevel uint32) (_ *State, err error) {
	defer func() { err = markCorruption(err) }()

	meta, err := readMeta(db)
	if err != nil {
		return nil, err
	}
	if meta.Format > format || meta.Level > maxLevel {
		return nil, fmt.Errorf("state of format %d at level %d, this binary knows format %d and level %d: %w",
			meta.Format, meta.Level, format, maxLevel, chaterr.ErrUpgradeNeeded)
	}

	recent, err := newRecentOperations(db, maxRecentOperations)
	if err != nil {
		return nil, fmt.Errorf("read the newest operation: %w", err)
	}

	s := &State{
		db:               db,
		meta:             meta,
		maxLevel:         maxLevel,
		cache:            newCache(cacheGenerationBytes),
		recentOperations: recent,
		shared:           newSharedReads(),
		names:            newNameCaches(),
		importFilter:     importFilter{size: importFilterWords},
	}
	s.retentionLog.reset(meta.Index)
	s.memberLog.reset(meta.Index)
	return s, errors.Join(s.readBackupWindow(), s.readRemovedServers())
}

// markCorruption adds [chaterr.ErrCorrupt] to an error with which Pebble reports
// corruption. It returns other errors and nil unchanged.
func markCorruption(err error) error {
	if pebble.IsCorruptionError(err) {
		return fmt.Errorf("%w: %w", chaterr.ErrCorrupt, err)
	}
	return err
}

func readMeta(r pebble.Reader) (*fsmpb.Meta, error) {
	meta := &fsmpb.Meta{Format: format, Level: firstLevel}
	v, closer, err := r.Get(metaKey())
	if errors.Is(err, pebble.ErrNotFound) {
		return meta, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the state's meta record: %w", err)
	}

	proto.Reset(meta)
	err = proto.Unmarshal(v, meta)
	return meta, errors.Join(err, closer.Close())
}

// Applied returns the index of the last entry in the state.
func (s *State) Applied() uint64 { return s.meta.Index }

// Term returns the raft term of the last entry in the state.
func (s *State) Term() uint64 { return s.meta.Term }

// TimeMS returns the log time in milliseconds since 1970.
func (s *State) TimeMS() int64 { return s.meta.TimeMs }

// ClusterID returns the ID of the cluster. It is empty until the cluster is
// formed.
func (s *State) ClusterID() string { return s.meta.ClusterId }

// Level returns the feature level of the cluster.
func (s *State) Level() uint32 { return s.meta.Level }
