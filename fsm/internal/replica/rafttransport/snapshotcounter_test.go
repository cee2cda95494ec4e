package rafttransport

import (
	"io"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// TestSnapshotCounter: a few retries of a transfer are progress, and endless ones
// are not. Raft gets the same bytes in either case.
func TestSnapshotCounter(t *testing.T) {
	var c snapshotCounter
	var counts []int64
	for _, term := range []uint64{1, 1, 1, 1, 1, 2} {
		data := must.Get(io.ReadAll(c.count(term, strings.NewReader("ab"))))
		assert.Equal(t, "ab", string(data))
		counts = append(counts, c.bytes.Load())
	}
	assert.Equal(t, []int64{2, 4, 6, 6, 6, 8}, counts)
}
