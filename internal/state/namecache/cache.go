// Package namecache keeps the names of accounts or rooms in memory, so that a
// search for a part of a name need not read a record for each of them.
//
// A [Block] has the names for a range of IDs as one text. A search builds the
// blocks that are missing, and a change of a name drops its block. Nothing is
// stored, so no crash, snapshot or other version can leave a stale block behind.
// internal/state/ACCOUNTS.md has the design.
package namecache

import "sync"

// Cache holds blocks by their numbers. The zero Cache is empty. It is safe for
// concurrent use.
//
// Readers have states of different ages. A reader whose state is older than the
// last change of a block neither gets nor adds that block. So each reader finds
// exactly the names of its own state, and an erased name never returns.
type Cache struct {
	mu    sync.Mutex // guards slots
	slots map[uint64]slot
}

type slot struct {
	block   *Block // nil until a reader adds it
	changed uint64 // log index of the last change
}

// Get returns a block for a reader whose state ends at the log index applied,
// or nil.
func (c *Cache) Get(number, applied uint64) *Block {
	c.mu.Lock()
	defer c.mu.Unlock()

	if s := c.slots[number]; s.changed <= applied {
		return s.block
	}
	return nil
}

// Add offers a block that was built from the state at the log index applied.
func (c *Cache) Add(number, applied uint64, b *Block) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if s := c.slots[number]; s.changed <= applied {
		c.set(number, slot{block: b, changed: s.changed})
	}
}

// Drop removes a block that the log entry with an index changes. Call it before
// any reader can see that entry.
func (c *Cache) Drop(number, index uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()

	c.set(number, slot{changed: index})
}

func (c *Cache) set(number uint64, s slot) {
	if c.slots == nil {
		c.slots = map[uint64]slot{}
	}
	c.slots[number] = s
}
