package search

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// interruptedRules call a function whenever they have read a message.
type interruptedRules struct {
	Rules
	interrupt func()
}

func (r *interruptedRules) AppendHashes(hashes []uint32, m *state.MessageRecord) []uint32 {
	defer r.interrupt()
	return r.Rules.AppendHashes(hashes, m)
}

// otherRules are those of a version by whose records nothing is found.
type otherRules struct{}

func (otherRules) Version() string                                               { return "other" }
func (otherRules) AppendHashes(hashes []uint32, _ *state.MessageRecord) []uint32 { return hashes }

func (s *testState) editFirst(text string) {
	must.Do(state.Err(s.apply(s.users[0], &state.UpdateMessage{Room: s.lobby, Seq: 1, Text: text})))
}

func (s *testState) search(words string) searchResult {
	return readAllPages(s.openView(), s.newQuery(words), 0)
}

// wordBytes returns the size of all word records of blocks.
func (s *testState) wordBytes() (bytes int) {
	for k, value := range s.derivedRecords() {
		if len(k) > 2 {
			bytes += len(k) + len(value)
		}
	}
	return bytes
}

// TestWords_SkipBlocks: a search reads only the blocks without records, also
// after a restart.
func TestWords_SkipBlocks(t *testing.T) {
	const blocks = 20
	s := newTestState(t)
	s.send(s.lobby, blocks*state.BlockSize, "old")
	expectReads := func(stage string, messages int) {
		t.Helper()
		if got := s.search("old absent").reads; got < messages || got > messages+4*blocks {
			t.Errorf("%s: got %d reads, want about %d", stage, got, messages)
		}
	}

	expectReads("without records", blocks*state.BlockSize)
	s.index(new(Rules))
	s.restart()
	expectReads("with records", 0)

	s.editFirst("new")
	expectReads("after an edit", state.BlockSize)
	s.index(new(Rules))
	expectReads("after the next round", 0)

	s.restart()
	s.index(otherRules{})
	assert.Equal(t, 1, len(s.search("new").found))
	s.restart()
	s.index(new(Rules))
	expectReads("after a change of the rules", 0)
}

// TestWords_AppendedText: the records of a block do not hide the words that a
// streamed message gets later.
func TestWords_AppendedText(t *testing.T) {
	s := newTestState(t)
	s.apply(state.Actor{}, &state.PostMessage{Message: &state.SendMessage{Target: state.ToRoom(s.lobby), Text: "pa", Stream: true}})
	s.send(s.lobby, state.BlockSize, "old")
	s.index(new(Rules))
	s.apply(state.Actor{}, &state.AppendPost{Append: &state.AppendMessage{Room: s.lobby, Seq: 1, Offset: 2, Text: "rcel"}})
	assert.Equal(t, 1, len(s.search("parcel").found))
}

// TestWords_EditWhileIndexing: records that an edit has overtaken are not
// written.
func TestWords_EditWhileIndexing(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, state.BlockSize, "old")
	s.indexStep(t.Context(), &interruptedRules{interrupt: sync.OnceFunc(func() { s.editFirst("new") })})
	assert.Equal(t, 1, len(s.search("new").found))
	s.index(new(Rules))
	assert.True(t, s.search("absent").reads < state.BlockSize, "the block has got no records")
}

// TestWords_Level2: after an upgrade, searches use the records of the previous
// release at once. No batch writes the version record, so after a rollback that
// release finds an outdated index there, and does not use the records.
func TestWords_Level2(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, 4*state.BlockSize, "old")
	expectRecords := func(when, word string) {
		t.Helper()
		assert.Equal(t, 1, len(s.search(word).found), when)
		assert.True(t, s.search("absent").reads < 2*state.BlockSize, "%s, the search reads all blocks", when)
	}

	s.rollBack(true, func() { s.editFirst("first") })
	assert.True(t, s.isTrustedByLevel2())
	expectRecords("after the upgrade", "first")

	_, before := s.versionRecord()
	s.editFirst("second")
	s.index(new(Rules))
	_, after := s.versionRecord()
	assert.Equal(t, before, after)
	assert.False(t, s.isTrustedByLevel2())
	expectRecords("after an edit", "second")

	s.rollBack(false, func() { s.editFirst("third") })
	expectRecords("after a short rollback", "third")

	s.index(otherRules{})
	s.restart()
	s.index(new(Rules))
	assert.False(t, s.isTrustedByLevel2())
	s.rollBack(true, func() { s.editFirst("fourth") })
	expectRecords("after a long rollback", "fourth")
}

// TestWords_Panic: rules that panic leave no snapshot open, and their block is
// tried again.
func TestWords_Panic(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, state.BlockSize, "text")
	rules := &interruptedRules{interrupt: func() { panic("a bug") }}
	_, err := s.state.IndexWords(state.Indexer{Rules: rules, Commits: &s.commits})
	assert.Error(t, err)
	assert.Zero(t, s.db.Metrics().Snapshots.Count)

	s.index(new(Rules))
	assert.True(t, s.search("absent").reads < state.BlockSize, "the block has got no records")
}

func TestWords_Concurrent(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, state.BlockSize, "text")
	var indexer sync.WaitGroup
	for i := range 100 {
		indexer.Go(func() { s.index(new(Rules)) })
		s.editFirst(fmt.Sprintf("w%02d", i))
		indexer.Wait()
		assert.Equal(t, 1, len(s.search(fmt.Sprintf("w%02d", i)).found), "edit %d", i)
	}
}

// TestWords_Removal: the batch that removes a text also removes its hashes.
func TestWords_Removal(t *testing.T) {
	for name, remove := range map[string]func(s *testState){
		"deletion": func(s *testState) { s.apply(s.users[0], &state.DeleteMessages{Room: s.lobby, Seqs: []uint64{1}}) },
		"expiry":   func(s *testState) { s.apply(state.Actor{}, &state.TrimRoom{Room: s.lobby, FirstSeq: 2}) },
		"deletion of the room": func(s *testState) {
			s.apply(state.Actor{}, &state.AdminDeleteRoom{Room: s.lobby})
			for range 5 {
				s.apply(state.Actor{}, &state.CleanRoom{Room: s.lobby})
			}
		},
	} {
		s := newTestState(t)
		s.send(s.lobby, state.BlockSize, "secret")
		s.index(new(Rules))
		before := s.wordBytes()

		remove(s)
		assert.True(t, s.wordBytes() < before/10, "%s: %d of %d bytes remain", name, s.wordBytes(), before)

		s.index(new(Rules))
		if name != "deletion" {
			assert.Zero(t, s.wordBytes(), name)
		}
	}
}

// TestWords_ManyWords: the records of a block have a limited size.
func TestWords_ManyWords(t *testing.T) {
	s := newTestState(t)
	var words []string
	for range state.BlockSize {
		words = words[:0]
		for range 500 {
			words = append(words, fmt.Sprint(rand.Uint32()))
		}
		s.send(s.lobby, 1, strings.Join(words, " "))
	}

	s.index(new(Rules))
	assert.True(t, s.wordBytes() < 1000, "got %d bytes", s.wordBytes())
	assert.NotZero(t, s.search(words[0]).found)
}
