package search

import (
	"bytes"
	"container/heap"
	"slices"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/text"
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
// no decision about rights, and nothing of the caller.
func (s *pageSearch) pause() {
	if len(s.opened) < 2 { // the cursor has the position in one room
		return
	}

	v := s.view
	q := s.Query
	q.AllowedRooms = nil
	q.MayContinue = nil
	*s = pageSearch{Query: q, from: s.from, steps: s.steps, opened: s.opened} // the steps refer to s
	v.PausedSearches().Put(q.Account, s, searchBytes+roomBytes*len(s.opened)+stepBytes*len(s.steps))
}

// resume returns the search that has paused at a cursor, or else a new one. rooms
// are those that the page may read.
func resume(v *state.View, q Query, from Cursor, rooms []state.SearchRoom) *pageSearch {
	s, _ := v.PausedSearches().Take(q.Account).(*pageSearch)
	if s == nil || s.from != from || !s.selectsSame(q) {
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

// selectsSame reports whether two queries of an account have the same conditions.
func (q *Query) selectsSame(o Query) bool {
	isSame := func(a, b text.Term) bool { return a.WithSigns == b.WithSigns && bytes.Equal(a.Words, b.Words) }
	return q.Room == o.Room && q.Sender == o.Sender && q.StartMS == o.StartMS && q.EndMS == o.EndMS &&
		slices.EqualFunc(q.Terms, o.Terms, isSame)
}
