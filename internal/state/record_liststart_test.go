package state

import (
	"math/rand/v2"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

// TestListStarts: a list has the same records with a remembered start as without
// one, whatever is written, committed or discarded. The start follows the first
// record, so that no scan passes a deleted key twice.
func TestListStarts(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 3}, func(t *testing.T, seed uint64) {
		db := must.Get(pebble.Open("", &pebble.Options{FS: vfs.NewMem(), DisableWAL: true, Logger: quietLogger{}}))
		defer func() { assert.NoError(t, db.Close()) }()
		c := newCache(1000)
		command := &tx{reader: reader{store: db, cache: c}}
		random := rand.New(rand.NewPCG(seed, 0))

		const limit = 3
		for range 2000 {
			room := random.Uint64N(3)
			prefix := rosterPrefix(room)
			switch n := random.IntN(20); {
			case n < 12:
				c.write(rosterKey(room, random.Uint64N(30)), []byte{})
			case n < 15:
				for _, account := range command.firstIDs(prefix, limit) {
					c.write(rosterKey(room, account), nil)
				}
			case n < 18:
				commitCache(c, db)
			case n < 19:
				c.clear()
			default:
				c.listStarts.forget(prefix)
			}

			want := command.firstIDs(prefix, limit)
			assert.Equal(t, want, command.firstRemainingIDs(prefix, limit))
			if len(want) == limit {
				assert.Equal(t, rosterKey(room, want[0]), c.listStarts[c.listStarts.index(prefix)].start)
			}
		}
		assert.NoError(t, command.err)
	})
}

func commitCache(c *cache, db *pebble.DB) {
	for k, v := range c.writes {
		if v == nil {
			must.Do(db.Delete([]byte(k), pebble.NoSync))
		} else {
			must.Do(db.Set([]byte(k), v, pebble.NoSync))
		}
	}
	c.markCommitted()
}
