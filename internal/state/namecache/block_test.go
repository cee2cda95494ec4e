package namecache

import (
	"slices"
	"strings"
	"testing"
	"unsafe"

	"github.com/alecthomas/assert/v2"
)

// TestBlock_Size holds the promise of at most 100 bytes for an ordinary account.
func TestBlock_Size(t *testing.T) {
	for name, displayName := range map[string]string{
		"marta":                                "marta lindqvist",
		"01ARZ3NDEKTSV4RRFFQ69G5FAV":           "marta lindqvist",
		"123e4567-e89b-12d3-a456-426614174000": "александра кузнецова",
	} {
		e := Entry{ID: 1030, Name: name, FoldedName: strings.ToLower(name), FoldedDisplayName: displayName, Flags: Guest}
		b := NewBlock(1024, 2, []Entry{e})
		assert.Equal(t, []Entry{e}, slices.Collect(b.Find(strings.Fields(displayName), "", "")))

		size := len(b.text) + int(unsafe.Sizeof(line{}))
		assert.True(t, size <= 100, "%s takes %d bytes", name, size)
	}
}

// TestBlock_Find: a part that spans two entries must not hide the match that
// overlaps it.
func TestBlock_Find(t *testing.T) {
	var entries []Entry
	for i, name := range []string{"nnx", "an", "zoe", "xnn"} {
		entries = append(entries, Entry{ID: uint64(i), Name: name, FoldedName: name})
	}
	b := NewBlock(0, 1, entries)

	find := func(parts, after, before string) (names []string) {
		for e := range b.Find(strings.Fields(parts), after, before) {
			names = append(names, e.Name)
		}
		return names
	}
	assert.Equal(t, []string{"nnx", "xnn"}, find("nn", "", ""))
	assert.Equal(t, []string{"nnx", "xnn"}, find("", "an", "zoe"))
	assert.Equal(t, []string{"xnn"}, find("n xn", "", ""))
	assert.Equal(t, nil, find("n q", "", ""))
	assert.Equal(t, nil, find("", "zoe", "an"))
}
