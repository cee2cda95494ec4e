package state

import (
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

	// meta is the Meta record in the store. It is nil during a commit.
	meta atomic.Pointer[fsmpb.Meta]
}

func newSharedReads() *sharedReads { return &sharedReads{records: viewcache.New(viewCacheBytes)} }

// commit writes a batch to the store. dirty has its cached records, and meta is
// its Meta record, which must not change afterwards.
func (s *sharedReads) commit(b *pebble.Batch, dirty *cache, meta *fsmpb.Meta) error {
	return s.records.Write(dirty.writes, meta.Index, func() error {
		s.meta.Store(nil)
		if err := b.Commit(pebble.NoSync); err != nil {
			return err
		}
		s.meta.Store(meta)
		return nil
	})
}

// newSnapshot returns a snapshot and its Meta record. The caller closes the
// snapshot, also after an error.
func (s *sharedReads) newSnapshot(db *pebble.DB) (*pebble.Snapshot, *fsmpb.Meta, error) {
	meta := s.meta.Load()
	snapshot := db.NewSnapshot()
	if meta != nil && meta == s.meta.Load() { // no commit has begun meanwhile
		return snapshot, meta, nil
	}
	meta, err := readMeta(snapshot)
	return snapshot, meta, err
}
