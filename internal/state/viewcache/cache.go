// Package viewcache keeps the records that many views of the state read, such
// as sessions, accounts and rooms. Each view reads the state at its own log
// index, and must never get an older or a newer value from the cache.
//
// The cache has only the newest value of a record, and an index since which the
// record has had that value. A view uses the value only if that index is not
// after its own. The cache also knows, for groups of keys, the index of the last
// write. A view may add a value only if that index is not after its own, because
// then the value that it has read from the store is still the newest.
//
// Views also share the decoded form of a value. It belongs to the [Record] of
// that value, which a write replaces, so it needs no invalidation of its own.
package viewcache

import (
	"bytes"
	"iter"
	"sync"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// groups is the number of groups of keys. A write keeps older views from adding
// the other keys of its group, which only costs time.
const groups = 4096

// entryOverhead is the estimated size of an entry without its key and value, and
// decodedOverhead that of a decoded value without its strings.
const entryOverhead, decodedOverhead = 128, 256

// Record is one value of a key.
type Record struct {
	// Value is nil if the key has no record. Do not modify it.
	Value []byte

	// Decoded is empty until a view stores the decoded Value in it. Nobody may
	// modify that result afterwards.
	Decoded atomic.Value

	since uint64 // log index, not before that of the write; guarded by Cache.mu
}

// sizeOf returns the estimated memory of an entry whose value has been decoded.
func sizeOf(key string, r *Record) int {
	if len(r.Value) == 0 {
		return entryOverhead + len(key)
	}
	return entryOverhead + len(key) + decodedOverhead + 2*len(r.Value)
}

// Cache holds the records of one store. It is safe for concurrent use.
//
// It has two generations. A record that is used moves to the young generation.
// When that is full, it becomes the old one, and the records of the previous
// old generation are dropped.
type Cache struct {
	limit      int // of bytes
	isReadSoon func(key string) bool

	mu         sync.RWMutex // guards the fields below
	young, old map[string]*Record
	bytes      int            // of young
	lastWrite  [groups]uint64 // log index, by the hash of the key
}

// New returns an empty cache that holds about maxBytes at most. A write adds
// the keys for which isReadSoon is true. Other keys wait for their first read.
func New(maxBytes int, isReadSoon func(key string) bool) *Cache {
	return &Cache{limit: maxBytes / 2, isReadSoon: isReadSoon, young: map[string]*Record{}}
}

// Get returns the value that a key has at a log index, or nil if the cache does
// not know.
func (c *Cache) Get(key []byte, index uint64) (r *Record) {
	isOld := false

	c.mu.RLock()
	if r = c.young[string(key)]; r == nil {
		r, isOld = c.old[string(key)]
	}
	isValid := r != nil && r.since <= index
	c.mu.RUnlock()

	if !isValid {
		return nil
	}
	if isOld {
		c.Add(key, r, index)
	}
	return r
}

// Add offers the value that the store has for a key at a log index.
func (c *Cache) Add(key []byte, r *Record, index uint64) {
	group := xxhash.Sum64(key) % groups
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, isKnown := c.young[string(key)]; !isKnown && c.lastWrite[group] <= index {
		r.since = c.lastWrite[group]
		c.addLocked(string(key), r)
	}
}

func (c *Cache) addLocked(key string, r *Record) {
	size := sizeOf(key, r)
	if size > c.limit {
		return
	}
	if c.bytes+size > c.limit {
		c.old = c.young
		c.young = map[string]*Record{}
		c.bytes = 0
	}
	c.young[key] = r
	c.bytes += size
}

// Write calls commit, which must give the store the writes of the log entries
// up to index, and returns its error. writes has their keys and values, with
// nil for a deleted record. Only one Write may run at a time.
//
// The cache changes first, because a view can have the new index as soon as the
// store has. Until then, no view uses the new values.
func (c *Cache) Write(writes iter.Seq2[string, []byte], index uint64, commit func() error) error {
	c.replace(writes, index)
	err := commit()
	if err != nil { // other entries may get this index
		c.mu.Lock()
		defer c.mu.Unlock()
		c.old = nil
		c.young = map[string]*Record{}
		c.bytes = 0
	}
	return err
}

// replace gives the cache the new values.
func (c *Cache) replace(writes iter.Seq2[string, []byte], index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for key, value := range writes {
		c.lastWrite[xxhash.Sum64String(key)%groups] = index
		delete(c.old, key)
		before, isKnown := c.young[key]
		if isKnown {
			c.bytes -= sizeOf(key, before)
			delete(c.young, key)
		}
		if isKnown || c.isReadSoon(key) {
			c.addLocked(key, &Record{Value: bytes.Clone(value), since: index})
		}
	}
}
