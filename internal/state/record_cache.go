package state

import (
	"slices"
	"strings"
)

// cacheGenerationBytes is the size at which a generation of the cache is full.
// The cache has two generations.
const cacheGenerationBytes = 4 << 20

// cacheEntryOverhead is the estimated size of a cache entry without its key and
// value.
const cacheEntryOverhead = 96

// cache holds the records that commands read repeatedly, such as the actor's
// session and the room. One message reads such records six times, and each read
// from Pebble takes some microseconds. The cache belongs to the State. Views
// read an earlier state, and use sharedReads instead.
//
// The uncommitted writes of the current batch are only in the cache, where each
// record has its last value: a room that receives a hundred messages in a batch
// is written once. If a batch is closed without a commit, the whole cache is
// cleared.
//
// The cache has two generations. An entry that is used moves to the young
// generation. When that is full after a commit, it becomes the old one, and the
// entries of the previous old generation are dropped.
type cache struct {
	young, old map[string]*cacheEntry
	bytes      int                // of young
	limit      int                // of young
	dirty      [256][]*cacheEntry // written by the current batch, by the first byte of the key
	listStarts listStarts

	streamRooms map[uint64]bool // see mayHaveOpenStream
}

// cacheEntry is the value of a key. A write replaces the value. Only
// overwrite changes its bytes.
type cacheEntry struct {
	key   string
	value []byte // nil if there is no record
	dirty bool   // written by the current batch, and not to the store yet
}

func newCache(limit int) *cache {
	return &cache{young: map[string]*cacheEntry{}, limit: limit, listStarts: newListStarts(listsPerGeneration)}
}

// get returns nil if the key is not in the cache. If the cache knows that there
// is no record, it returns an entry without a value.
func (c *cache) get(k []byte) *cacheEntry {
	if e := c.young[string(k)]; e != nil {
		return e
	}
	e := c.old[string(k)]
	if e != nil {
		c.addYoung(e)
	}
	return e
}

func (c *cache) addYoung(e *cacheEntry) {
	c.young[e.key] = e
	c.bytes += len(e.key) + len(e.value) + cacheEntryOverhead
}

// addStored adds the value that the store has for a key. Call it only if get
// returned nil. A nil value means that there is no record.
func (c *cache) addStored(k, v []byte) { c.addYoung(&cacheEntry{key: string(k), value: v}) }

// write sets the value of a key in the current batch. A nil value deletes the
// record.
func (c *cache) write(k, v []byte) {
	if v != nil {
		c.listStarts.include(k)
	}

	e := c.get(k)
	if e == nil {
		e = &cacheEntry{key: string(k)}
		c.addYoung(e)
	}

	c.bytes += len(v) - len(e.value)
	e.value = v
	if !e.dirty {
		e.dirty = true
		c.dirty[k[0]] = append(c.dirty[k[0]], e)
	}
}

// overwrite is write for a value that is not nil. It copies v into the memory
// of the old value, so no reader may keep the values of such a key.
func (c *cache) overwrite(k, v []byte) {
	memory := []byte{}
	if e := c.get(k); e != nil && e.value != nil {
		memory = e.value[:0]
	}
	c.write(k, append(memory, v...))
}

// dirtyRange returns the dirty entries from lower up to, but not including,
// upper, sorted by key. The range must contain only one kind of record.
func (c *cache) dirtyRange(lower, upper []byte) (list []*cacheEntry) {
	for _, e := range c.dirty[lower[0]] {
		if e.key >= string(lower) && e.key < string(upper) {
			list = append(list, e)
		}
	}
	slices.SortFunc(list, func(a, b *cacheEntry) int { return strings.Compare(a.key, b.key) })
	return list
}

// writes calls yield for the records that the current batch has written.
func (c *cache) writes(yield func(key string, value []byte) bool) {
	for _, entries := range &c.dirty {
		for _, e := range entries {
			if !yield(e.key, e.value) {
				return
			}
		}
	}
}

// markCommitted records that the store has the writes of the current batch.
func (c *cache) markCommitted() {
	for kind, entries := range &c.dirty {
		for _, e := range entries {
			e.dirty = false
		}
		clear(entries)
		c.dirty[kind] = entries[:0]
	}

	if c.bytes > c.limit {
		c.old = c.young
		c.young = map[string]*cacheEntry{}
		c.bytes = 0
	}
}

func (c *cache) clear() {
	*c = cache{young: map[string]*cacheEntry{}, limit: c.limit, listStarts: newListStarts(c.listStarts.limit)}
}
