package raftlog

import (
	"time"

	"github.com/hashicorp/raft"
)

// cacheSize is the number of newest entries that stay in memory, for followers
// that are almost up to date. They need at most 32 MiB.
const cacheSize = 128

// Storage is a log for a running raft. After the first disk operation that
// fails or takes too long, the log cannot be used any more: each goroutine that
// calls a method ends. Only reads of cached entries still succeed.
type Storage struct {
	raft.LogStore
	raft.StableStore

	// IgnoreSnapshots disables SetSnapshot. It is for tests that show the
	// defects which SetSnapshot prevents.
	IgnoreSnapshots bool

	snapshots *snapshotLog
	failStop  *failStopStore
}

// NewStorage returns the storage for a raft that uses l. fail is called with
// the error if a disk operation fails or takes longer than timeout, and must
// not wait. The caller must run Watch.
func NewStorage(l *Log, timeout time.Duration, fail func(error)) (*Storage, error) {
	f := newFailStopStore(l, timeout, fail)
	cached, err := raft.NewLogCache(cacheSize, f)
	if err != nil {
		return nil, err
	}
	// above the cache, which may contain an entry that must be hidden
	s := &snapshotLog{LogStore: cached}
	return &Storage{LogStore: s, StableStore: f, snapshots: s, failStop: f}, nil
}

// Watch detects disk operations that take too long. It returns after the first
// one, or when stop is closed.
func (s *Storage) Watch(stop <-chan struct{}) { s.failStop.watch(stop) }

// SetSnapshot must be called with the last entry of the newest snapshot, before
// raft starts and whenever a snapshot has become durable. It deletes entries
// that conflict with the snapshot. If a running raft had such entries,
// SetSnapshot calls the function of SetRestart and ends the calling goroutine.
func (s *Storage) SetSnapshot(index, term uint64) error {
	if s.IgnoreSnapshots {
		return nil
	}
	return s.snapshots.setSnapshot(index, term)
}

// SetRestart sets the function that requests a restart of raft. It must not
// wait. It is nil while raft does not run.
func (s *Storage) SetRestart(restart func()) { s.snapshots.restart = restart }
