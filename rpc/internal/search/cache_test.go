package search

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"testing"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

func (s *testState) editFirst(text string) {
	must.Get(0, state.Err(s.apply(s.users[0], &state.UpdateMessage{Room: s.lobby, Seq: 1, Text: text})))
}

func (s *testState) expectResults(v *state.View, c *Cache, words string, want int) {
	s.t.Helper()
	if got := readAllPages(v, c, s.newQuery(words), 0).found; len(got) != want {
		s.t.Errorf("%s: got %v, want %d results", words, got, want)
	}
}

// TestCache_SkipsBlocks: a later search reads only the block with a changed
// message.
func TestCache_SkipsBlocks(t *testing.T) {
	s, c := newTestState(t), NewCache(1<<20)
	s.send(s.lobby, 4*blockSize, "old")
	s.expectResults(s.openView(), c, "absent", 0)
	s.editFirst("new")
	for _, want := range []int{blockSize + 20, 20} {
		if got := readAllPages(s.openView(), c, s.newQuery("absent"), 0).reads; got > want {
			t.Errorf("got %d reads, want at most %d", got, want)
		}
	}
}

// TestCache_AppendedText: the filter of a block does not hide the words that a
// streamed message gets later.
func TestCache_AppendedText(t *testing.T) {
	s, c := newTestState(t), NewCache(1<<20)
	s.apply(state.Actor{}, &state.PostMessage{Message: &state.SendMessage{Target: state.ToRoom(s.lobby), Text: "pa", Stream: true}})
	s.send(s.lobby, blockSize, "old")
	s.expectResults(s.openView(), c, "parcel", 0)
	s.apply(state.Actor{}, &state.AppendPost{Append: &state.AppendMessage{Room: s.lobby, Seq: 1, Offset: 2, Text: "rcel"}})
	s.expectResults(s.openView(), c, "parcel", 1)
}

// TestCache_InterruptedSearch interrupts a search at each of its reads: by its
// cancellation, or by an edit and another search. Afterwards, the old and the
// new view both have exact results.
func TestCache_InterruptedSearch(t *testing.T) {
	s, c := newTestState(t), NewCache(1<<20)
	s.send(s.lobby, minBlockSize, "text")
	for i := range 4 * minBlockSize {
		s.editFirst("old")
		interrupted, before, reads := s.openView(), s.openView(), 0
		interrupted.StopWhen(func() error {
			if reads++; reads != i/2 {
				return nil
			} else if i%2 == 0 {
				return context.Canceled
			}
			s.editFirst("new")
			s.expectResults(s.openView(), c, "new", 1)
			return nil
		})
		// may be canceled
		_, _ = ReadPage(interrupted, c, s.newQuery("old"), Cursor{}, func(state.Message) bool { return true })
		s.expectResults(before, c, "old", 1)
		if s.state.Applied() == before.Applied() {
			s.editFirst("new")
		}
		s.expectResults(s.openView(), c, "new", 1)
	}
}

// TestCache_ReplacedStore: filters of a diverged state do not apply to the
// snapshot that replaces it.
func TestCache_ReplacedStore(t *testing.T) {
	c := NewCache(1 << 20)
	for _, text := range []string{"diverged", "repaired"} {
		s := newTestState(t)
		s.send(s.lobby, minBlockSize, text)
		s.expectResults(s.openView(), c, text, minBlockSize)
	}
}

// TestCache_ManyChanges: a search finds an edit that follows more changes than
// it reads.
func TestCache_ManyChanges(t *testing.T) {
	heavy.Only(t)
	s, c := newTestState(t), NewCache(1<<20)
	s.send(s.lobby, blockSize+maxChanges, "old")
	s.expectResults(s.openView(), c, "new", 0)
	for i := range uint64(maxChanges) {
		s.apply(s.users[0], &state.DeleteMessages{Room: s.lobby, Seqs: []uint64{blockSize + 1 + i}})
	}
	s.editFirst("new")
	s.expectResults(s.openView(), c, "new", 1)
}

func TestCache_Concurrent(t *testing.T) {
	s, c := newTestState(t), NewCache(1<<20)
	s.send(s.lobby, blockSize+minBlockSize, "text")
	var searches sync.WaitGroup
	for i := range 100 {
		s.editFirst(fmt.Sprint(i))
		v, found := s.openView(), 0
		v.StopWhen(func() error { runtime.Gosched(); return nil })
		searches.Go(func() {
			if must.Get(ReadPage(v, c, s.newQuery(fmt.Sprint(i)), Cursor{}, func(state.Message) bool { found++; return true })); found != 1 {
				t.Errorf("edit %d: got %d results, want 1", i, found)
			}
		})
	}
	searches.Wait()
}
