package search

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"testing"
	"unsafe"
	"weak"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

// readFullPage returns up to size results, with what a change could alter.
func readFullPage(v *state.View, q Query, from Cursor, size int) (found []string, next Cursor) {
	q.MayContinue = func() bool { return true }
	next = must.Get(ReadPage(v, q, from, func(m state.Message) bool {
		found = append(found, fmt.Sprint(m.Room, m.Seq, m.Text, m.DeleteTimeMS))
		return len(found) < size
	}))
	return found, next
}

// editNear adds the word w1 to a message or a reply that the next page may reach, or
// removes it.
func (c *randomChat) editNear(k SortKey) {
	room, seq := k.Room, k.Seq
	if k.Reply != 0 {
		_, room = c.openView().LastThread(state.SearchRoom{ID: k.Room}, k.Seq)
		seq = k.Reply
	}

	edit := &state.UpdateMessage{Room: room, Seq: seq - c.Uint64N(4), Text: fmt.Sprint("w", c.IntN(2))}
	for _, user := range c.users[:c.IntN(4)] { // only the sender succeeds
		c.apply(user, edit)
	}
}

// TestPause_Random: a page that continues a paused search has the results of a page
// that has only the cursor. Between the pages, messages and rights change as in
// TestSearch, the Authorizer changes its mind, and the caller changes the query or
// repeats a page.
func TestPause_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(3, 16)}, func(t *testing.T, seed uint64) {
		s := newTestState(t)
		c := &randomChat{testState: s, Rand: rand.New(rand.NewPCG(seed, 0)), lastSeq: map[uint64]uint64{s.lobby: 0}}
		c.rooms = []uint64{s.lobby, s.createRoom("b"), s.createRoom("c"), s.createRoom("d")}
		for range 200 {
			c.change()
		}

		var q Query
		var from Cursor
		for page := range 400 {
			for range c.IntN(4) {
				c.change()
			}
			c.editNear(from.Key)
			if c.IntN(50) == 0 {
				c.indexSome()
			}

			v := s.openView()
			if from == (Cursor{}) || c.IntN(20) == 0 {
				account := q.Account
				q, _, _ = c.newRandomQuery(v)
				if c.IntN(2) == 0 {
					q = c.newQuery("w1")
				}
				q.Room = 0
				q.testGroupSize = 3 * c.IntN(2)
				if from != (Cursor{}) {
					q.Account = account
				}
			}
			q.AllowedRooms = nil
			if c.IntN(10) == 0 {
				q.AllowedRooms = map[uint64]bool{c.rooms[c.IntN(4)]: true, c.rooms[c.IntN(4)]: true}
			}

			size := 1 + c.IntN(5)
			paused := v.PausedSearches().Take(q.Account)
			want, _ := readFullPage(v, q, from, size)
			v.PausedSearches().Put(q.Account, paused, 0)
			got, next := readFullPage(v, q, from, size)
			assert.Equal(t, want, got, "page %d of %+v from %+v", page, q, from)

			if c.IntN(20) > 0 {
				from = next
			}
		}
	})
}

// TestPause_Edits: a page shows the edits of messages and replies that the previous
// page has already compared with the query.
func TestPause_Edits(t *testing.T) {
	for _, inThread := range []bool{false, true} {
		s := newTestState(t)
		room := s.lobby
		if inThread {
			s.send(room, 1, "root")
			room = s.reply(room, 1, 4, "parcel")
		} else {
			s.send(room, 4, "parcel")
		}
		edit := func(seq uint64, text string) {
			s.mustApply(s.users[0], &state.UpdateMessage{Room: room, Seq: seq, Text: text})
		}
		edit(1, "letter")
		s.send(s.createRoom("order"), 1, "letter") // a search in one room does not pause

		q := s.newQuery("parcel")
		_, next := readFullPage(s.openView(), q, Cursor{}, 1)
		edit(1, "parcel")
		edit(2, "letter")

		got, _ := readFullPage(s.openView(), q, next, 2)
		assert.Equal(t, []string{fmt.Sprint(room, 3, "parcel", 0), fmt.Sprint(room, 1, "parcel", 0)}, got)
	}
}

// TestPause_ForgetsWords: a paused search has no time limit, so the words of its
// query would outlast the erasure of its account, and of the messages with them.
func TestPause_ForgetsWords(t *testing.T) {
	const word = "hydrochlorothiazide" // too long to share an allocation
	s := newTestState(t)
	s.send(s.lobby, 2, word)
	s.send(s.createRoom("order"), 1, word)

	v := s.openView()
	q := s.newQuery(word)
	words := weak.Make(&q.Terms[0].Words[0])
	readFullPage(v, q, Cursor{}, 1)

	runtime.GC()
	assert.True(t, words.Value() == nil, "the words are still in memory")
	assert.True(t, v.PausedSearches().Take(s.users[1].Account) != nil, "the search has not paused")
}

// TestPause_Memory: the estimate covers the memory of a heap that was once much
// larger.
func TestPause_Memory(t *testing.T) {
	const rooms, messages = 20, 2 * state.BlockSize
	s := newTestState(t)
	var sends []proto.Message
	for i := range rooms {
		sends = append(sends, &state.SendMessage{Target: state.ToRoom(s.createRoom(fmt.Sprint("r", i))), Text: "parcel"})
	}
	for range messages {
		s.apply(s.users[0], sends...)
	}

	v := s.openView()
	q := s.newQuery("parcel")
	readFullPage(v, q, Cursor{}, rooms*messages-1)

	paused := v.PausedSearches().Take(q.Account).(*pageSearch)
	heapBytes := cap(paused.steps) * int(unsafe.Sizeof(step{}))
	estimate := paused.estimateBytes()
	assert.True(t, heapBytes <= estimate, "the heap alone has %d bytes, and the estimate is %d", heapBytes, estimate)
}
