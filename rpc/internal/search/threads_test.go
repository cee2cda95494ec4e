package search

import (
	"maps"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/state"
)

// TestThreads_Skipped: a search opens no short thread without a match, wherever
// its root is.
func TestThreads_Skipped(t *testing.T) {
	const roots = 10*state.BlockSize - 1 // the last block is incomplete
	s := newTestState(t)
	s.send(s.lobby, roots, "root")
	s.index(new(Rules))
	withoutThreads := s.search("absent").reads
	expectFewReads := func(stage string) {
		t.Helper()
		if got := s.search("absent").reads - withoutThreads; got > 50 {
			t.Errorf("%s: the threads cost %d reads", stage, got)
		}
	}

	for root := uint64(1); root <= roots; root += 2 {
		if hasThreads := root/state.BlockSize%3 != 1; hasThreads {
			s.reply(s.lobby, root, 2, "reply")
		}
	}
	s.index(new(Rules))
	s.restart()
	expectFewReads("after a restart")

	s.reply(s.lobby, state.BlockSize, state.BlockSize, "long")
	s.index(new(Rules))
	expectFewReads("beside a long thread")
	assert.Equal(t, state.BlockSize, len(s.search("long").found))

	s.mustApply(state.Actor{}, &state.TrimRoom{Room: s.lobby, FirstSeq: 3*state.BlockSize + 1})
	expectFewReads("after roots have expired")

	s.rollBack(true, func() { s.createRoom("other") })
	expectFewReads("after a second upgrade")
}

// TestThreads_Changes: after each kind of change, a search finds the new text
// at once, and the records become those that a new node would write. So no hash
// of a removed text remains.
func TestThreads_Changes(t *testing.T) {
	var s *testState
	var room, thread uint64
	var host state.Actor
	importReply := func(key uint64, text string) {
		s.mustApply(host, &state.ImportMessages{
			Room:    room,
			Members: []uint32{0, 1},
			Users:   []*state.ImportedUser{{Name: "alice"}, {Name: "bob"}},
			Messages: []*state.ImportedMessage{
				{Key: 1, TimeMs: 1, Text: "root"},
				{Key: key, TimeMs: 1, Text: text, ThreadRoot: 1},
			},
		})
	}
	edit := func() { s.mustApply(s.users[0], &state.UpdateMessage{Room: thread, Seq: 1, Text: "parcel"}) }
	expire := func(replies uint64) {
		s.mustApply(host, &state.TrimRoom{Room: room, FirstSeq: 2})
		s.mustApply(host, &state.TrimRoom{Room: thread, FirstSeq: replies + 1})
	}

	for name, test := range map[string]struct {
		found  int
		change func()
	}{
		"reply":  {1, func() { s.reply(room, 1, 1, "parcel") }},
		"import": {1, func() { importReply(3, "parcel") }},
		"edit":   {1, edit},
		"edit during a rollback": {1, func() {
			s.rollBack(false, edit)
			s.send(s.lobby, 1, "after the second upgrade")
		}},
		"append": {1, func() {
			s.mustApply(host, &state.PostMessage{Message: &state.SendMessage{Target: state.ToRoom(thread), Text: "pa", Stream: true}})
			s.index(new(Rules))
			s.mustApply(host, &state.AppendPost{Append: &state.AppendMessage{Room: thread, Seq: 2, Offset: 2, Text: "rcel"}})
		}},
		"growth to a long thread": {3, func() {
			s.send(room, 1, "root")
			s.reply(room, 2, 1, "short")
			s.reply(room, 1, state.BlockSize-3, "filler")
			for range 3 {
				s.index(new(Rules))
				s.reply(room, 1, 1, "parcel")
			}
		}},
		"thread after too much text": {1, func() {
			s.send(room, 2, "root")
			s.reply(room, 1, 40, strings.Repeat("x", 16_000))
			s.reply(room, 2, 40, strings.Repeat("x", 16_000))
			s.reply(room, 3, 1, "parcel")
		}},
		"deletion": {0, func() { s.mustApply(s.users[0], &state.DeleteMessages{Room: thread, Seqs: []uint64{1}}) }},
		"erasure": {0, func() {
			s.mustApply(host, &state.AdminDeleteAccount{Name: "alice", Erase: true})
			s.mustApply(host, &state.EraseMessages{Account: s.users[0].Account, Room: thread, Seqs: []uint64{1}})
		}},
		"expiry": {0, func() { expire(1) }},
		"expiry of a long thread": {0, func() {
			s.reply(room, 1, state.BlockSize, "filler")
			expire(state.BlockSize)
			s.index(new(Rules))
			expire(state.BlockSize + 1)
		}},
		"deletion of the room": {0, func() {
			s.mustApply(host, &state.AdminDeleteRoom{Room: room})
			for range 5 {
				s.apply(host, &state.CleanRoom{Room: room})
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			s = newTestState(t)
			room = s.createRoom("room")
			importReply(2, "secret")
			s.index(new(Rules))
			thread = s.search("secret").found[0].room

			test.change()
			assert.Equal(t, test.found, len(s.search("parcel").found), "before indexing")
			s.index(new(Rules))
			assert.Equal(t, test.found, len(s.search("parcel").found), "after indexing")

			records := s.derivedRecords()
			s.restart()
			s.index(otherRules{})
			s.restart()
			s.index(new(Rules))
			assert.True(t, maps.Equal(records, s.derivedRecords()), "a new node has other records")
		})
	}
}

// TestThreads_Busy: a round of indexing ends although a thread changes all the
// time, and a reply to a long thread causes no work for the threads beside it.
func TestThreads_Busy(t *testing.T) {
	s := newTestState(t)
	s.send(s.lobby, 2, "root")
	s.reply(s.lobby, 1, 1, "short")
	busy := &interruptedRules{interrupt: func() { s.reply(s.lobby, 2, state.BlockSize, "long") }}
	s.indexStep(t.Context(), busy)
	assert.False(t, s.indexStep(t.Context(), new(Rules)), "the next round follows without a pause")

	s.index(new(Rules))
	s.reply(s.lobby, 2, 1, "long")
	s.index(&interruptedRules{interrupt: func() { t.Error("a reply was indexed again") }})
}
