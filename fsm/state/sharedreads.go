package state

import (
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/fsm/fsmpb"
	"example.com/chat/internal/viewcache"
)

// viewCacheBytes is the size of the cache of views.
const viewCacheBytes = 16 << 20

// sharedReads is what the views of a State share, so that they need not read it
// from the store. Commands never use it: what clients read on one node must not
// be able to affect the replicated state.
type sharedReads struct {
	// records has only the kinds for which isCached is true. Their writes all
	// pass through cache.dirty, and no command deletes a range of them.
	records *viewcache.Cache

	mu      sync.Mutex  // guards the fields below
	meta    *fsmpb.Meta // the Meta record in the store; nil during a commit
	mayKeep bool        // see ShareSnapshots
	newest  *snapshot   // has meta; nil unless mayKeep is true
}

// snapshot is a Pebble snapshot that several views can use.
type snapshot struct {
	*pebble.Snapshot
	meta  *fsmpb.Meta
	users atomic.Int32
}

// release closes the snapshot after its last user. It accepts nil.
func (s *snapshot) release() error {
	if s == nil || s.users.Add(-1) > 0 {
		return nil
	}
	return s.Close()
}

// ShareSnapshots lets all views between two commits use one Pebble snapshot.
// Pebble looks for a compaction whenever its oldest snapshot is closed, and that
// costs more than the reads of a typical view. Call stop before closing the
// database.
func (s *State) ShareSnapshots() (stop func() error) {
	shared := s.shared
	shared.mu.Lock()
	defer shared.mu.Unlock()
	shared.mayKeep = true
	return func() error {
		shared.mu.Lock()
		shared.mayKeep = false
		shared.mu.Unlock()
		return shared.setMeta(nil)
	}
}

func newSharedReads() *sharedReads { return &sharedReads{records: viewcache.New(viewCacheBytes)} }

// commit writes a batch to the store. dirty has its cached records, and meta is
// its Meta record, which must not change afterwards.
func (s *sharedReads) commit(b *pebble.Batch, dirty *cache, meta *fsmpb.Meta) error {
	return s.records.Write(dirty.writes, meta.Index, func() error {
		if err := s.setMeta(nil); err != nil {
			return err
		}
		if err := b.Commit(pebble.NoSync); err != nil {
			return err
		}
		return s.setMeta(meta)
	})
}

// setMeta records the Meta record of the store, and gives up the snapshot of
// the previous one.
func (s *sharedReads) setMeta(meta *fsmpb.Meta) error {
	s.mu.Lock()
	old := s.newest
	s.meta, s.newest = meta, nil
	s.mu.Unlock()
	return old.release()
}

// useSnapshot returns a snapshot of the store as it is now. The caller releases
// the snapshot, also after an error.
func (s *sharedReads) useSnapshot(db *pebble.DB) (_ *snapshot, err error) {
	s.mu.Lock()
	current := s.newest
	if current == nil {
		// While the mutex is held, no commit can begin that meta does not show.
		current = &snapshot{Snapshot: db.NewSnapshot(), meta: s.meta}
		if s.mayKeep && s.meta != nil {
			current.users.Add(1)
			s.newest = current
		}
	}
	current.users.Add(1)
	s.mu.Unlock()
	if current.meta == nil {
		current.meta, err = readMeta(current.Snapshot)
	}
	return current, err
}
