package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/randomized"
)

// TestCache: the cache returns the last value of a key or nothing, never drops
// dirty entries, and stays small.
func TestCache(t *testing.T) {
	const limit = 1000
	c := newCache(limit)
	want := map[string]string{}
	r := randomized.Rand(t)
	hits := 0
	for i := range 20_000 {
		k := fmt.Sprintf("a%d", r.IntN(40))
		if r.IntN(3) == 0 {
			want[k] = fmt.Sprint(i)
			if r.IntN(4) == 0 {
				delete(want, k)
				c.write([]byte(k), nil)
			} else {
				c.write([]byte(k), []byte(want[k]))
			}
		}
		if r.IntN(5) == 0 {
			c.markCommitted()
		}

		e := c.get([]byte(k))
		if e == nil {
			for _, w := range slices.Concat(c.dirty[:]...) {
				if w.key == k {
					t.Fatalf("%s was written by the current batch and is not in the cache", k)
				}
			}
			continue
		}
		v := e.value
		hits++
		if text, there := want[k]; string(v) != text || (v != nil) != there {
			t.Fatalf("%s is %q, %v, want %q, %v", k, v, v != nil, text, there)
		}
	}

	c.markCommitted()
	size := 0
	for _, m := range []map[string]*cacheEntry{c.young, c.old} {
		for k, e := range m {
			size += len(k) + len(e.value) + cacheEntryOverhead
		}
	}
	if (randomized.IsFixed() && hits < 1000) || size > 2*limit+2000 {
		t.Errorf("%d hits, and %d bytes at the end", hits, size)
	}

	c.clear()
	if c.bytes != 0 || c.limit != limit {
		t.Errorf("cleared: %+v", c)
	}
	if e := c.get([]byte("a1")); e != nil || len(slices.Concat(c.dirty[:]...)) > 0 {
		t.Error("the cache is not empty after clear")
	}
}

// TestCache_DiscardedBatch: the writes of a batch that was closed without a
// commit are not read by the next batch.
func TestCache_DiscardedBatch(t *testing.T) {
	h := newHarness(t)
	h.state.cache.limit = cacheGenerationBytes
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room

	data, err := EncodeEntry(h.nowMS, []*Command{
		h.newCommand(alice, h.newULID(), &SendMessage{Target: ToRoom(room), Text: "lost"}),
		h.newCommand(alice, nil, &RevokeSession{}),
	})
	assert.NoError(t, err)
	b := h.state.NewBatch()
	if _, err := b.Apply(h.index+1, 1, data); err != nil {
		t.Fatal(err)
	}
	assert.NoError(t, b.Close())

	if r := h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "first"}); r.Seq != 1 {
		t.Errorf("the first message has number %d", r.Seq)
	}
}
