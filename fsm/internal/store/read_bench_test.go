//go:build unix

package store

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state"
)

// benchMessages has a small default, so that running all benchmarks is quick.
// For measurements, set it to 1,000,000 or more.
var benchMessages = flag.Int("messages", 20_000, "how many messages there are when a benchmark of reads or snapshots begins")

// newFilledGenerator returns a generator whose FSM has many messages. All of
// them are in tables, and no compaction is running.
func newFilledGenerator(b *testing.B, messages, users, rooms int) *messageGenerator {
	b.Helper()
	fsm := newTestFSM(b)
	fsm.options.Publish = func([]state.Event) {}
	g := newMessageGenerator(b, fsm, users, rooms)
	for n := 0; n < messages; n += 256 {
		if _, err := Results(fsm.Apply(g.nextEntry(min(256, messages-n)))); err != nil {
			b.Fatal(err)
		}
	}

	assert.NoError(b, fsm.flushStore(fsm.store, nil))
	for fsm.store.db.Metrics().Compact.NumInProgress > 0 {
		time.Sleep(10 * time.Millisecond)
	}
	return g
}

// reportQuantiles reports the median and the 99th percentile of the times.
func reportQuantiles(b *testing.B, took []time.Duration) {
	slices.Sort(took)
	b.ReportMetric(float64(took[len(took)/2].Nanoseconds()), "p50-ns")
	b.ReportMetric(float64(took[len(took)*99/100].Nanoseconds()), "p99-ns")
}

// BenchmarkHistory reads pages of 50 messages at random places of a long room,
// each with a new view.
func BenchmarkHistory(b *testing.B) {
	g := newFilledGenerator(b, *benchMessages, 4, 1)
	r := rand.New(rand.NewPCG(1, 2))
	const page = 50

	var took []time.Duration
	for b.Loop() {
		last := page + r.Uint64N(uint64(*benchMessages-page+1))
		down := r.IntN(2) == 0

		start := time.Now()
		v, err := g.m.View()
		assert.NoError(b, err)
		n := 0
		count := func(state.Message) bool {
			n++
			return true
		}
		_, err = v.Messages(g.users[0].Account, g.rooms[0], last-page+1, last, state.AllMessages, down, 1000, count)
		err = errors.Join(err, v.Close())
		if err != nil || n != page {
			b.Fatalf("%d messages before number %d: %v", n, last, err)
		}
		took = append(took, time.Since(start))
	}
	reportQuantiles(b, took)
}

// BenchmarkResume reads the 100 messages that a stream has missed, from
// histories of different lengths. The time should not depend on the length.
func BenchmarkResume(b *testing.B) {
	for _, part := range []int{10, 1} {
		messages := *benchMessages / part
		b.Run(fmt.Sprintf("messages=%d", messages), func(b *testing.B) {
			g := newFilledGenerator(b, messages, 4, 100)
			from := cursor.EndOf(g.index)
			if _, err := Results(g.m.Apply(g.nextEntry(100))); err != nil {
				b.Fatal(err)
			}

			var took []time.Duration
			b.ResetTimer()
			for b.Loop() {
				start := time.Now()
				v, err := g.m.View()
				assert.NoError(b, err)
				assert.Equal(b, 100, countEventsSince(b, v, g.users[0].Account, from))
				assert.NoError(b, v.Close())
				took = append(took, time.Since(start))
			}
			reportQuantiles(b, took)
		})
	}
}

// countEventsSince reads all pages of the events after a position.
func countEventsSince(b *testing.B, v *state.View, account uint64, from state.Position) (n int) {
	var backlog state.Backlog
	for {
		events, to, more, err := v.EventsSince(account, from, 1000, &backlog)
		assert.NoError(b, err)
		n += len(events)
		if !more {
			return n
		}
		from = to
	}
}

// BenchmarkSnapshot takes snapshots while 32,000 messages per second are
// applied, 64 in an entry. stall-ns is the longest time of an entry or of
// Snapshot itself while a snapshot is written. alone-ns is the longest time of
// an entry without a snapshot.
func BenchmarkSnapshot(b *testing.B) {
	g := newFilledGenerator(b, *benchMessages, 4, 1000)
	var stall, alone time.Duration
	pace := time.NewTicker(2 * time.Millisecond)
	defer pace.Stop()
	apply := func(longest *time.Duration) *raft.Log {
		l := g.nextEntry(64)
		<-pace.C
		start := time.Now()
		if _, err := Results(g.m.Apply(l)); err != nil {
			b.Fatal(err)
		}
		*longest = max(*longest, time.Since(start))
		return l
	}

	for b.Loop() {
		l := apply(&alone)
		start := time.Now()
		s, err := g.m.Snapshot()
		assert.NoError(b, err)
		stall = max(stall, time.Since(start))

		sink := g.m.createSink(l)
		result := make(chan error)
		go func() { result <- errors.Join(s.Persist(sink), sink.Close()) }()
		n := 0
		for done := false; !done; n++ {
			select {
			case err = <-result:
				done = true
			default:
				apply(&stall)
			}
		}
		s.Release()
		assert.NoError(b, err)

		for range n {
			apply(&alone)
		}
	}

	b.ReportMetric(float64(stall.Nanoseconds()), "stall-ns")
	b.ReportMetric(float64(alone.Nanoseconds()), "alone-ns")
}

// BenchmarkSend sends a snapshot from the disk of one node to that of another,
// without a network and without a rate limit. cpu-ns/MiB is the CPU time of
// both nodes.
func BenchmarkSend(b *testing.B) {
	g := newFilledGenerator(b, *benchMessages, 4, 1000)
	l := g.nextEntry(1)
	if _, err := Results(g.m.Apply(l)); err != nil {
		b.Fatal(err)
	}
	id := g.m.takeSnapshot(l)
	to := newTestFSM(b)
	g.m.Snapshots().rate = math.Inf(1)

	var size int64
	before := cpuTime(b)
	for b.Loop() {
		meta, r, err := g.m.Snapshots().Open(id)
		assert.NoError(b, err)
		size = meta.Size
		pr, pw := io.Pipe()
		go func() { // ends with the stream
			_, err := io.Copy(pw, r)
			_ = pw.CloseWithError(err) // never fails
		}()

		sink := to.createSink(l)
		if _, err := io.Copy(sink, pr); err != nil {
			b.Fatal(err)
		}
		assert.NoError(b, errors.Join(sink.Close(), r.Close()))
	}

	b.SetBytes(size)
	b.ReportMetric(float64((cpuTime(b)-before).Nanoseconds())/float64(b.N)/(float64(size)/(1<<20)), "cpu-ns/MiB")
}
