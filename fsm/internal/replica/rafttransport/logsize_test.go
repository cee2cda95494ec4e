package rafttransport

import (
	"testing"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/randomized"
)

func TestLogSize(t *testing.T) {
	size := &LogSize{}
	add := func(index uint64, bytes int) {
		size.add([]*raft.Log{{Index: index, Data: make([]byte, bytes-entryOverhead)}})
	}
	check := func(after, wantBytes, maxBytes, wantTrailing uint64) {
		t.Helper()
		if got := size.BytesAfter(after); got != wantBytes {
			t.Errorf("BytesAfter(%d) = %d, want %d", after, got, wantBytes)
		}
		if got := min(size.TrailingLogs(maxBytes), 1000); got != wantTrailing {
			t.Errorf("TrailingLogs(%d) = %d, want %d", maxBytes, got, wantTrailing)
		}
	}

	check(0, 0, 0, 1000)
	add(500, 100) // first entry after a restart
	check(0, 100, 100, 1000)
	check(500, 0, 99, 0)

	add(501, 200)
	add(502, 300)
	check(500, 500, 550, 2)
	check(0, 600, 600, 1000)

	add(501, 50) // another leader replaces entries 501 and 502
	check(0, 150, 60, 1)
	add(400, 70) // and all known entries
	check(0, 70, 69, 0)

	add(900, 80) // first entry after an installed snapshot
	check(0, 80, 80, 1000)

	size.Reset(101, 200, 10_000) // the node has restarted
	add(201, 500)
	check(150, 5500, 1000, 6)
	add(191, 500)
	check(0, 9500, 1000, 6)
}

// The sizes of all suffixes of a long log are known, with little memory.
func TestLogSize_LongLog(t *testing.T) {
	const entries = 300_000
	size := &LogSize{}
	totals := make([]uint64, entries+1)
	data := make([]byte, 256<<10)
	random := randomized.Rand(t)
	for i := uint64(1); i <= entries; i++ {
		l := &raft.Log{Index: i, Data: data[:random.IntN(1<<(i/10_000%19))]}
		size.add([]*raft.Log{l})
		totals[i] = totals[i-1] + entrySize(l)
	}

	for n := uint64(1); n < entries; n += 1 + n/10 {
		want := totals[entries] - totals[entries-n]
		kept := min(size.TrailingLogs(want), entries)
		for _, got := range []uint64{size.BytesAfter(entries - n), totals[entries] - totals[entries-kept]} {
			if got < want*99/100 || got > want*101/100 {
				t.Fatalf("got %d bytes for the last %d entries, want %d", got, n, want)
			}
		}
	}
	if len(size.marks) > 12_000 {
		t.Errorf("%d marks", len(size.marks))
	}
}
