package viewcache

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"testing"

	"example.com/chat/internal/dev/randomized"
)

// TestCache: a reader at any index gets the value of that index or nothing. The
// cache stays within its size, and keeps no value that was replaced.
func TestCache(t *testing.T) {
	const maxBytes = 12_000
	random := randomized.Rand(t)
	c := New(maxBytes, func(key string) bool { return len(key) == 1 })
	history := [][40][]byte{{}} // the values of all keys, by index
	hits := 0

	for range 5000 {
		n := random.IntN(40)
		newest := len(history) - 1
		key := fmt.Append(nil, n)
		if random.IntN(5) == 0 {
			next := history[newest]
			next[n] = nil
			if random.IntN(4) > 0 {
				next[n] = fmt.Appendf(nil, "%*d", random.IntN(100), newest)
			}
			// The test is only about what a failure leaves in the cache.
			_ = c.Write(maps.All(map[string][]byte{string(key): next[n]}), uint64(newest+1), func() error {
				if got := c.Get(key, uint64(newest)); got != nil {
					t.Fatalf("key %s has the value %q during its commit", key, got.Value)
				}
				if random.IntN(30) == 0 {
					return errors.New("the disk has failed")
				}
				history = append(history, next)
				return nil
			})
		} else {
			index := max(0, newest-random.IntN(20))
			got := c.Get(key, uint64(index))
			want := history[index][n]
			switch {
			case got == nil:
				c.Add(key, &Record{Value: want}, uint64(index))
			case bytes.Equal(got.Value, want):
				hits++
			default:
				t.Fatalf("key %s at index %d: got %q, want %q", key, index, got.Value, want)
			}
		}

		size := 0
		for _, generation := range []map[string]*Record{c.young, c.old} {
			if r, ok := generation[string(key)]; ok && !bytes.Equal(r.Value, history[len(history)-1][n]) {
				t.Fatalf("key %s still has the value %q", key, r.Value)
			}
			for k, r := range generation {
				size += sizeOf(k, r)
			}
		}
		if size > maxBytes {
			t.Fatalf("the cache has %d bytes, want at most %d", size, maxBytes)
		}
	}

	if randomized.IsFixed() && hits < 500 {
		t.Errorf("only %d hits", hits)
	}
}
