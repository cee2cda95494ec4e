package search

import (
	"hash/maphash"
	"sync"

	"example.com/chat/internal/state"
)

const (
	// maxChanges limits the work to update the filters of a room. If the room
	// has had this many changes since the last search, all its filters are
	// dropped instead.
	maxChanges = pageBudget * changesPerUnit

	// roomOverhead and filterOverhead are the approximate sizes of the entries
	// of a Cache in bytes.
	roomOverhead, filterOverhead = 512, 128
)

// Cache holds the Bloom filters of a node in memory. Its content affects only
// the speed of searches, and never their results. A Cache is safe for
// concurrent use.
type Cache struct {
	maxBytes int

	// seed is random, so that users cannot compute words that fill a filter.
	seed maphash.Seed

	mu      sync.Mutex // guards the fields below, and those of all roomFilters
	storeID any
	rooms   map[uint64]*roomFilters
	bytes   int
}

// roomFilters has the filters that are correct for one version of a room. Only
// a view that sees this version may use these filters or add filters.
type roomFilters struct {
	version uint64
	blocks  map[uint64]filter // by the number of the first message
}

// NewCache returns an empty cache that grows to about maxBytes. If maxBytes is
// 0, searches use no filters.
func NewCache(maxBytes int) *Cache {
	return &Cache{maxBytes: maxBytes, seed: maphash.MakeSeed(), rooms: map[uint64]*roomFilters{}}
}

// updateRoom returns the filters of a room. If the filters are older than the
// view, it first drops the filters of blocks with changed messages. examined is
// the number of changes that it has read.
func (c *Cache) updateRoom(v *state.View, room state.SearchRoom) (r *roomFilters, examined int) {
	r, version := c.findOrAddRoom(v.StoreID(), room)
	if version >= room.Version {
		return r, 0
	}
	changed, examined := v.ChangedMessages(room.ID, version, maxChanges)
	c.mu.Lock()
	defer c.mu.Unlock()
	if v.Err() != nil || c.rooms[room.ID] != r || r.version >= room.Version {
		return r, examined
	}
	r.version = room.Version
	for _, seq := range changed {
		c.dropLocked(r, blockStart(seq))
	}
	if examined == maxChanges {
		for first := range r.blocks {
			c.dropLocked(r, first)
		}
	}
	return r, examined
}

func (c *Cache) findOrAddRoom(storeID any, room state.SearchRoom) (r *roomFilters, version uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	// A repair replaces the store. The same version of a room can then have
	// other messages, so all filters are dropped.
	if c.storeID != storeID {
		c.storeID, c.bytes = storeID, 0
		clear(c.rooms)
	}
	if r = c.rooms[room.ID]; r == nil {
		r = &roomFilters{room.Version, map[uint64]filter{}}
		c.rooms[room.ID] = r
		c.bytes += roomOverhead
		c.evictLocked()
	}
	return r, r.version
}

// get returns the filter of a block, or the zero filter. usable is false if r
// was evicted or has another version than room.
func (c *Cache) get(room state.SearchRoom, r *roomFilters, first uint64) (f filter, usable bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return r.blocks[first], c.isUsableLocked(room, r)
}

func (c *Cache) put(room state.SearchRoom, r *roomFilters, first uint64, f filter) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.isUsableLocked(room, r) {
		c.dropLocked(r, first)
		r.blocks[first] = f
		c.bytes += filterOverhead + len(f.bits)
		c.evictLocked()
	}
}

func (c *Cache) isUsableLocked(room state.SearchRoom, r *roomFilters) bool {
	return c.rooms[room.ID] == r && r.version == room.Version
}

// evictLocked drops arbitrary filters until the cache is within its limit.
// Dropping the least recently used filters would be worse: a search through
// more blocks than the cache holds would then never find a filter.
func (c *Cache) evictLocked() {
	for id, r := range c.rooms {
		for first := range r.blocks {
			if c.bytes <= c.maxBytes {
				return
			}
			c.dropLocked(r, first)
		}
		if c.bytes <= c.maxBytes {
			return
		}
		delete(c.rooms, id)
		c.bytes -= roomOverhead
	}
}

func (c *Cache) dropLocked(r *roomFilters, first uint64) {
	if f, ok := r.blocks[first]; ok {
		delete(r.blocks, first)
		c.bytes -= filterOverhead + len(f.bits)
	}
}
