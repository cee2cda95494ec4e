package viewcache

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/randomized"
)

// TestShelf: a key has its last value or none, and gives it out once. The shelf
// stays within its size, and drops nothing while it has space.
func TestShelf(t *testing.T) {
	const maxBytes, keys = 12_000, 10
	random := randomized.Rand(t)
	for _, largest := range []int{maxBytes/2/keys - entryOverhead, maxBytes} {
		s := NewShelf(maxBytes)
		var last [keys]any
		for value := range 2000 {
			key := random.Uint64N(keys)
			if random.IntN(3) > 0 {
				s.Put(key, value, random.IntN(largest))
				last[key] = value
			} else {
				if got := s.Take(key); got != nil || largest < maxBytes {
					assert.Equal(t, last[key], got)
				}
				last[key] = nil
			}

			size := 0
			for key := range uint64(keys) {
				size += s.young[key].bytes + s.old[key].bytes
			}
			assert.True(t, size <= maxBytes, "the shelf has %d bytes", size)
		}
	}
}
