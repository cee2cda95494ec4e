package search

import (
	"container/heap"
	"hash/maphash"
	"slices"

	"example.com/chat/internal/state"
)

// A page that begins with only its cursor must find its position in each room. So
// a node keeps the steps that the last page of an account has left, and the next
// page continues with them.
//
// The steps of a room are valid while its [state.SearchRoom] is the same. That has
// the bounds of what the account may read, and the index of the last event, which
// each change of a message raises. An edit of a reply does not raise it, so the
// steps are also dropped if the page has read or skipped a thread of the room.

// The estimated memory of a search, and what each of its rooms and steps adds.
const searchBytes, roomBytes, stepBytes = 2048, 384, 128

// pause keeps the search for the page that begins at s.from. It keeps no message,
// no word of the query, no decision about rights, and nothing of the caller.
func (s *pageSearch) pause() {
	if len(s.opened) < 2 { // the cursor has the position in one room
		return
	}

	v := s.view
	account := s.Account
	*s = pageSearch{conditions: s.hashConditions(), from: s.from, steps: s.steps, opened: s.opened} // the steps refer to s
	v.PausedSearches().Put(account, s, s.estimateBytes())
}

// estimateBytes returns the memory of a paused search. The heap keeps the size
// that it once had, and the steps that have left it.
func (s *pageSearch) estimateBytes() int {
	return searchBytes + roomBytes*len(s.opened) + stepBytes*cap(s.steps)
}

// resume returns the search that has paused at a cursor, or else a new one. rooms
// are those that the page may read.
func resume(v *state.View, q Query, from Cursor, rooms []state.SearchRoom) *pageSearch {
	s, _ := v.PausedSearches().Take(q.Account).(*pageSearch)
	if s == nil || s.from != from || s.conditions != q.hashConditions() {
		s = &pageSearch{from: from}
	}
	s.Query = q
	s.view = v
	s.kept = map[messageID]*state.MessageRecord{}

	before := s.opened
	s.opened = make(map[uint64]state.SearchRoom, len(before))
	for _, room := range rooms {
		if before[room.ID] == room {
			s.opened[room.ID] = room
		} else {
			s.unopened = append(s.unopened, room)
		}
	}

	if len(s.opened) < len(before) {
		s.steps = slices.DeleteFunc(s.steps, func(old step) bool { return s.opened[old.key.Room].ID == 0 })
		heap.Init(&s.steps)
	}
	return s
}

var conditionsSeed = maphash.MakeSeed()

// hashConditions returns a hash of what the query of an account selects.
func (q *Query) hashConditions() uint64 {
	var h maphash.Hash
	h.SetSeed(conditionsSeed)
	maphash.WriteComparable(&h, [...]uint64{q.Room, q.Sender, uint64(q.StartMS), uint64(q.EndMS)})
	for _, term := range q.Terms {
		maphash.WriteComparable(&h, term.WithSigns)
		maphash.WriteComparable(&h, len(term.Words))
		_, _ = h.Write(term.Words) // never fails
	}
	return h.Sum64()
}
