package search

import (
	"hash/maphash"
	"sync"

	"example.com/chat/fsm/state"
)

const (
	// maxChanges is the number of changes in a room since the last search from
	// which all its filters are dropped.
	maxChanges = pageBudget * changesPerUnit
	// roomOverhead and filterOverhead are the approximate sizes of the entries
	// of a Cache in bytes.
	roomOverhead, filterOverhead = 512, 128
)

// Cache holds the filters of a node in memory. Its content affects the speed of
// searches, and never their results. It is safe for concurrent use.
type Cache struct {
	maxBytes int
	seed     maphash.Seed // random, so that users cannot compute words that fill a filter

	mu      sync.Mutex // guards the fields below, and those of all roomFilters
	storeID any
	rooms   map[uint64]*roomFilters
	bytes   int
}

// roomFilters contains filters that are correct for one version of a room. Only
// views with this version use or add them.
type roomFilters struct {
	version uint64
	blocks  map[uint64]filter // by the number of the first message
}

// NewCache returns an empty cache that grows to about maxBytes. With 0,
// searches use no filters.
func NewCache(maxBytes int) *Cache {
	return &Cache{maxBytes: maxBytes, seed: maphash.MakeSeed(), rooms: map[uint64]*roomFilters{}}
}

// updateRoom returns the filters of a room. If they are older than the view, it
// drops those with changed messages. examined is the number of changes that it
// has read.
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
	if c.storeID != storeID { // after a repair, the same version of a room can have other messages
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

// evictLocked drops arbitrary filters until the cache is within its limit. If
// it dropped the least recently used ones, a search through more blocks than
// fit would never find a filter.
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
