package state

import (
	"bytes"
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
		c.listStarts.limit = 4
		r := &reader{store: db, cache: c}
		random := rand.New(rand.NewPCG(seed, 0))

		const limit = 3
		firstKeys := func(prefix []byte) (keys [][]byte) { // without the start
			r.scan(prefix, prefixEnd(prefix), func(k, _ []byte) bool {
				keys = append(keys, bytes.Clone(k))
				return len(keys) < limit
			})
			return keys
		}

		for range 3000 {
			room := random.Uint64N(3)
			role := Role(random.IntN(2))
			k := roleKey(room, role, random.Uint64N(30))
			prefixes := [][]byte{kindPrefix(keyRole), allRolesPrefix(room), rolePrefix(room, role), k}
			switch n := random.IntN(40); {
			case n < 20:
				c.write(k, []byte{})
			case n < 24:
				c.write(k, nil)
			case n < 32:
				for _, k := range firstKeys(prefixes[random.IntN(len(prefixes))]) {
					c.write(k, nil)
				}
			case n < 39:
				commitCache(c, db)
			default:
				c.clear()
			}

			// Mostly another list, so that starts outlive several writes.
			room = random.Uint64N(3)
			prefixes = append(prefixes, allRolesPrefix(room), rolePrefix(room, 0), rolePrefix(room, 1))
			prefix := prefixes[random.IntN(len(prefixes))]
			var got [][]byte
			r.scanPrefix(prefix, func(k, _ []byte) bool {
				got = append(got, bytes.Clone(k))
				return len(got) < limit
			})
			assert.Equal(t, firstKeys(prefix), got)
			assert.Equal(t, append(got, prefixEnd(prefix))[0], c.listStarts.get(prefix))
		}
		assert.NoError(t, r.err)
	})
}

// Lists that are scanned in turn keep their starts, and all others are forgotten.
func TestListStarts_Full(t *testing.T) {
	const limit = 100
	for earlier := range uint64(2 * limit) {
		starts := newListStarts(limit)
		for account := range earlier {
			starts.set(sessionPrefix(account), sessionKey(account, 1))
		}

		for turn := range uint64(4) {
			for room := range uint64(limit) {
				if turn > 0 && !bytes.Equal(starts.get(rosterPrefix(room)), rosterKey(room, turn-1)) {
					t.Fatalf("after %d other lists, list %d has lost its start in turn %d", earlier, room, turn)
				}
				starts.set(rosterPrefix(room), rosterKey(room, turn))
			}
		}
		assert.Equal(t, limit, len(starts.young)+len(starts.old))
	}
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
