package state

import (
	"github.com/cockroachdb/pebble/v2"

	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/viewcache"
)

// viewCacheBytes is the size of the cache of views.
const viewCacheBytes = 32 << 20

// pausedSearchBytes limits the memory of [View.PausedSearches].
const pausedSearchBytes = 16 << 20

// sharedReads is what the views of a State share, so that they need not read it
// from the store. Commands never use it: what clients read on one node must not
// be able to affect the replicated state.
type sharedReads struct {
	// records has only the kinds for which isCached is true. Their writes all
	// pass through cache.dirty, and no command deletes a range of them.
	records *viewcache.Cache

	snapshots viewcache.Snapshots[fsmpb.Meta]
	searches  *viewcache.Shelf
	roomSets  *roomSets
}

func newSharedReads() *sharedReads {
	return &sharedReads{
		records:  viewcache.New(viewCacheBytes, isReadSoon),
		searches: viewcache.NewShelf(pausedSearchBytes),
		roomSets: newRoomSets(),
	}
}

// isReadSoon reports whether views usually read a record after it was written.
// A message or a read marker changes its room or its member, and its delivery
// reads these records on every node.
func isReadSoon(key string) bool { return key[0] == keyRoom || key[0] == keyMember }

// commit writes a batch to the store. dirty has its cached records, and meta is
// its Meta record, which must not change afterwards.
func (s *sharedReads) commit(b *pebble.Batch, dirty *cache, meta *fsmpb.Meta) error {
	return s.records.Write(dirty.writes, meta.Index, func() error {
		return s.snapshots.Commit(meta, func() error { return b.Commit(pebble.NoSync) })
	})
}

// ShareSnapshots lets all views between two commits use one Pebble snapshot.
// Call stop before closing the database.
func (s *State) ShareSnapshots() (stop func() error) { return s.shared.snapshots.Share() }
