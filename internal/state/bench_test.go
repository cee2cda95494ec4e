package state

import (
	"fmt"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// BenchmarkApply applies messages of 200 bytes in 100 rooms, with 256 messages
// in an entry and one entry in a batch. One operation of the benchmark is one
// message.
func BenchmarkApply(b *testing.B) { benchmarkApply(b, newHarness(b)) }

func BenchmarkApplyWithSink(b *testing.B) {
	h := newHarness(b)
	h.addSink("sink")
	benchmarkApply(b, h)
}

// BenchmarkApplyWithMutes is BenchmarkApply in a cluster in which 1,000 other
// users are muted.
func BenchmarkApplyWithMutes(b *testing.B) {
	h := newHarness(b)
	for i := range 1000 {
		name := fmt.Sprint("user", i)
		h.addUser(name)
		h.mustApply(Actor{}, &AdminRestrict{Restrict: &Restrict{Name: name, Kind: Mute, DurationMs: dayMS}})
	}
	benchmarkApply(b, h)
}

func benchmarkApply(b *testing.B, h *harness) {
	const entry = 256
	h.state.cache.limit = cacheGenerationBytes
	h.state.recentOperations.limit = maxRecentOperations
	alice := h.addUser("alice")
	var rooms []uint64
	for i := range 100 {
		rooms = append(rooms, h.mustApply(alice, &CreateRoom{Name: fmt.Sprint("room", i)}).Room)
	}

	text := strings.Repeat("x", 200)
	var entries [][]byte
	for n := 0; n < b.N; n += entry {
		h.nowMS += entry / 20
		var cs []*Command
		for i := range min(entry, b.N-n) {
			cs = append(cs, h.newCommand(alice, h.newULID(), &SendMessage{Target: ToRoom(rooms[(n+i)%len(rooms)]), Text: text}))
		}
		data, err := EncodeEntry(h.nowMS, cs)
		assert.NoError(b, err)
		entries = append(entries, data)
	}

	b.ReportAllocs()
	b.ResetTimer()
	for i, data := range entries {
		batch := h.state.NewBatch()
		if _, err := batch.Apply(h.index+uint64(i)+1, 1, data); err != nil {
			b.Fatal(err)
		}
		if _, err := batch.Commit(); err != nil {
			b.Fatal(err)
		}
	}
}
