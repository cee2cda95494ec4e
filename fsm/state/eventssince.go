package state

import (
	"cmp"
	"container/heap"
	"slices"
	"sort"

	"example.com/chat/fsm/fsmpb"
	"example.com/chat/internal/cursor"
)

// EventsSince returns the events for an account after a position, in log order: its private events, and the
// events of its rooms and threads since it joined or began to follow them. For other rooms, the only event is the last change
// of its role. The caller omits the messages of blocked accounts, and the changes of hidden messages. If an object, such as a
// read marker or a member, has changed several times, only the last change is returned.
//
// It returns at most limit events or about a megabyte of text. to is the position for the next call, and
// more reports whether there may be more events. b is an empty backlog for the first page, and the same one
// for the pages after it, which may come from newer views.
//
// An empty backlog costs a read for each room that the account is or was a member of. The other costs grow
// with the number of rooms that have events and of the returned events, and not with the length of the log
// or of the rooms' histories.
func (v *View) EventsSince(account uint64, from Position, limit int, b *Backlog) (events []Event, to Position, more bool, err error) {
	h := v.newSources(account, from, limit, b)
	names := map[uint64]string{}
	for size := 0; len(h) > 0 && v.err == nil && !h[0].next.After(b.end); {
		if len(events) == limit || size > 1<<20 {
			return events, events[len(events)-1].Position, true, v.err
		}
		e := h[0].next
		if e.Account != 0 && e.Name == "" {
			name, ok := names[e.Account]
			if !ok {
				name = v.accountName(e.Account)
				names[e.Account] = name
			}
			e.Name = name
		}
		events = append(events, e)
		size += e.Bytes()
		if h[0].advance(v) {
			heap.Fix(&h, 0)
		} else {
			heap.Pop(&h)
		}
	}
	to = b.end
	*b = Backlog{}
	return events, to, to != cursor.EndOf(v.meta.Index), v.err
}

// changeEvent returns the event for an entry of the index of changes in a room, with the changed object in its current
// state. For a message, the event contains the reactions of the account that receives it.
func (v *View) changeEvent(account, room uint64, p Position, change *fsmpb.RoomEvent) Event {
	e := Event{Position: p, TimeMS: change.TimeMs, Room: room}
	rec := v.room(room)
	if rec == nil {
		return e // v.err has the reason
	}
	e.Parent = rec.Parent
	if seq := change.GetMessage(); seq != 0 {
		m := v.message(room, seq)
		if m == nil {
			return e // v.err has the reason
		}
		changed := ChangedMessage{Message: newMessage(room, seq, m, v.accountName), Reactions: v.ownReactions(account, room, seq, m)}
		if len(m.Reactors) > 0 { // also if the last reaction was removed
			changed.Reactor = v.accountName(account)
		}
		e.Kind, e.Seq, e.Account, e.Name, e.Object = MessageChanged, seq, m.Sender, changed.Sender, changed
		return e
	}
	if change.GetRoom() {
		e.Kind, e.Object = RoomChanged, newRoom(room, rec, v.details(room))
		return e
	}
	e.Kind, e.Account = MemberChanged, cmp.Or(change.GetMember(), change.GetJoined(), change.GetLeft())
	member := v.memberView(rec, e.Account, v.member(e.Account, room))
	e.Name, e.Object = member.Name, member
	return e
}

// Backlog lists the rooms that have events for an account, so that EventsSince does not examine all
// memberships of the account again for each page. The zero value is an empty backlog.
type Backlog struct {
	end        Position    // of the last event that the backlog covers; zero for an empty backlog
	rooms      []uint64    // rooms that the account is in, and threads that it follows
	departures []departure // from rooms that it has left, sorted by position
}

// departure is the event that the account left a room.
type departure struct {
	Position
	room uint64
}

// maxDepartures is the maximum number of departures in a backlog, which a slow stream keeps in memory. The
// next backlog has the later ones.
const maxDepartures = 2048

// eventSource returns events in log order, either from a list or from the records of a room.
type eventSource struct {
	next Event
	list []Event // events after next, if room is 0

	room, parent   uint64
	nextSeq        uint64 // next message to read
	lastSeq        uint64 // last message of the room
	account        uint64
	firstReadable  uint64   // first message that the account may read
	roomEvent      *Event   // next event other than a message, if it was read already
	lastRoomEvent  Position // read events other than messages after this position
	roomEventsDone bool     // there are no more events other than messages
}

// newSources returns a source for each room that has events, and one for the private events. The latter may
// be incomplete, but then it has more than limit events.
func (v *View) newSources(account uint64, from Position, limit int, b *Backlog) (h sourceHeap) {
	private := append(v.hiddenEvents(account, from, limit+1), v.accountEvents(account, from, limit+1)...)
	// addRoom adds the source and the marker of a room that the account is in.
	addRoom := func(room uint64, m *fsmpb.Member) (hasEvents bool) {
		joined, marker := cursor.At(m.Index, m.Number), cursor.At(m.ReadIndex, m.ReadNumber)
		if marker.After(from) && marker != joined {
			private = append(private, newMarkerEvent(account, room, m))
			hasEvents = true
		}
		rec := v.room(room)
		if rec == nil || !cursor.At(rec.LastIndex, rec.LastNumber).After(from) {
			return hasEvents
		}
		if rec.Kind == Thread {
			parent, inParent, refusal := v.membership(account, rec.Parent)
			if refusal != nil || hidesThread(parent, inParent, rec) {
				return hasEvents
			}
			if joinedParent := cursor.At(inParent.Index, inParent.Number); joinedParent.After(joined) {
				joined = joinedParent
			}
		}
		if rec.DeleteTimeMs != 0 { // nobody can read the room
			if d := v.details(room); cursor.At(d.ChangeIndex, d.ChangeNumber).After(from) {
				private = append(private, v.readRoomEvent(account, room, cursor.At(d.ChangeIndex, d.ChangeNumber)))
				return true
			}
			return hasEvents
		}
		s := &eventSource{account: account, room: room, parent: rec.Parent, lastSeq: rec.LastSeq, firstReadable: firstReadable(rec, m), lastRoomEvent: from}
		if before, ok := joined.Before(); ok && before.After(from) {
			s.lastRoomEvent = before // the first event is that the account joined
		}
		s.nextSeq = v.firstMessageAfter(room, firstSeq(rec), rec.LastSeq, s.lastRoomEvent)
		if s.advance(v) {
			h = append(h, s)
			hasEvents = true
		}
		return hasEvents
	}
	if b.end == (Position{}) {
		v.fillBacklog(b, account, from, addRoom)
	} else {
		b.rooms = slices.DeleteFunc(b.rooms, func(room uint64) bool {
			m := v.memberOrFollower(account, room)
			return m.Left || !addRoom(room, m) // the next backlog has the departure
		})
	}
	for len(b.departures) > 0 && !b.departures[0].After(from) {
		b.departures = b.departures[1:]
	}
	for _, d := range b.departures[:min(len(b.departures), limit+1)] {
		private = append(private, v.readRoomEvent(account, d.room, d.Position))
	}
	slices.SortFunc(private, func(a, b Event) int { return a.Compare(b.Position) })
	if s := (&eventSource{list: private}); s.advance(v) {
		h = append(h, s)
	}
	heap.Init(&h)
	return h
}

// fillBacklog examines all memberships of an account to fill an empty backlog. It calls addRoom for the rooms that
// the account is in, and for the threads that it follows.
func (v *View) fillBacklog(b *Backlog, account uint64, from Position, addRoom func(uint64, *fsmpb.Member) (hasEvents bool)) {
	b.end = cursor.EndOf(v.meta.Index)
	v.scanPrefix(key(keyMember, account), func(k, value []byte) bool {
		var m fsmpb.Member
		if !v.decode(k, value, &m) {
			return false
		}
		room, changed := keyNumber(k, 1), lastChange(&m)
		switch {
		case !m.Left:
			if addRoom(room, &m) {
				b.rooms = append(b.rooms, room)
			}
		case changed.After(from):
			b.departures = append(b.departures, departure{changed, room})
		}
		return true
	})
	for _, thread := range v.followedThreads(account) {
		if addRoom(thread, v.follower(account, thread)) {
			b.rooms = append(b.rooms, thread)
		}
	}
	slices.SortFunc(b.departures, func(a, b departure) int { return a.Compare(b.Position) })
	if len(b.departures) > maxDepartures {
		b.departures = slices.Clone(b.departures[:maxDepartures])
		b.end = b.departures[maxDepartures-1].Position
	}
}

// advance reads the next event. It returns false if there is none.
func (s *eventSource) advance(v *View) bool {
	if s.room == 0 {
		if len(s.list) == 0 {
			return false
		}
		s.next, s.list = s.list[0], s.list[1:]
		return true
	}
	if s.roomEvent == nil && !s.roomEventsDone {
		s.roomEvent = v.nextRoomEvent(s)
		s.roomEventsDone = s.roomEvent == nil
	}
	if s.nextSeq <= s.lastSeq {
		m := v.message(s.room, s.nextSeq)
		if m == nil {
			return false // v.err has the reason
		}
		if e := newMessageEvent(s.room, s.nextSeq, m); s.roomEvent == nil || s.roomEvent.After(e.Position) {
			e.Parent = s.parent
			if s.next = e; !isPlain(m) {
				s.next.Object = newMessage(s.room, s.nextSeq, m, v.accountName)
			}
			s.nextSeq++
			return true
		}
	}
	if s.roomEvent == nil {
		return false
	}
	s.next, s.lastRoomEvent, s.roomEvent = *s.roomEvent, s.roomEvent.Position, nil
	return true
}

// firstMessageAfter returns the number of the first message in a room after a position. first and last are the first and
// the last message of the room. Message numbers and positions grow together. Most callers have missed few messages,
// so the search starts at the end, in steps that double, and continues as a binary search. Its cost depends
// on the number of missed messages.
func (v *View) firstMessageAfter(room, first, last uint64, p Position) uint64 {
	isAfter := func(seq uint64) bool {
		m := v.message(room, seq)
		return m == nil || cursor.At(m.Index, m.Number).After(p)
	}
	low, high := last, last+1 // after the loop, high is after the position and low is not
	for step := uint64(1); low >= first && isAfter(low); step *= 2 {
		high = low
		low = max(first-1, low-min(step, low))
	}
	return low + 1 + uint64(sort.Search(int(high-low-1), func(i int) bool { return isAfter(low + 1 + uint64(i)) }))
}

// nextRoomEvent returns the next event of a room that is not a message, or nil.
func (v *View) nextRoomEvent(s *eventSource) (e *Event) {
	v.scan(append(positionKey(keyRoomEvent, s.room, s.lastRoomEvent), 0), prefixEnd(key(keyRoomEvent, s.room)), func(k, value []byte) bool {
		var rec fsmpb.RoomEvent
		if v.decode(k, value, &rec) {
			if seq := rec.GetMessage(); seq != 0 && seq < s.firstReadable {
				return true
			}
			found := v.changeEvent(s.account, s.room, cursor.Decode(k[9:]), &rec)
			e = &found
		}
		return false
	})
	return e
}

// readRoomEvent returns the event of a room at a position.
func (v *View) readRoomEvent(account, room uint64, p Position) Event {
	var rec fsmpb.RoomEvent
	v.get(positionKey(keyRoomEvent, room, p), &rec)
	return v.changeEvent(account, room, p, &rec)
}

// hiddenEvents returns the first n events after a position at which an account hid messages.
func (v *View) hiddenEvents(account uint64, from Position, n int) (events []Event) {
	v.scan(append(positionKey(keyHidden, account, from), 0), prefixEnd(key(keyHidden, account)), func(k, value []byte) bool {
		var rec fsmpb.Hidden
		if !v.decode(k, value, &rec) {
			return false
		}
		events = append(events, newHiddenEvent(account, cursor.Decode(k[9:]), &rec))
		return len(events) < n
	})
	return events
}

// accountEvents returns the first n events after a position in the index of the changes that only an account receives.
func (v *View) accountEvents(account uint64, from Position, n int) (events []Event) {
	v.scan(append(positionKey(keyAccountEvent, account, from), 0), prefixEnd(key(keyAccountEvent, account)), func(k, value []byte) bool {
		var change fsmpb.AccountEvent
		if !v.decode(k, value, &change) {
			return false
		}
		e := Event{Kind: BlocksChanged, Account: account}
		if room := change.GetSettings(); room != 0 {
			e = newSettingsEvent(account, room, v.room(room), v.memberOrFollower(account, room))
		} else if change.GetAccount() {
			e.Kind = AccountChanged
			e.Object, _, _ = v.Account(account) // v.err has the error
		}
		e.Position, e.TimeMS = cursor.Decode(k[9:]), change.TimeMs
		events = append(events, e)
		return len(events) < n
	})
	return events
}

// memberOrFollower returns the record of an account in a room that may be a thread. It is never nil.
func (v *View) memberOrFollower(account, room uint64) *fsmpb.Member {
	if m := v.member(account, room); m != nil {
		return m
	}
	return v.follower(account, room)
}

// sourceHeap is a heap.Interface with the earliest event first.
type sourceHeap []*eventSource

func (h sourceHeap) Len() int           { return len(h) }
func (h sourceHeap) Less(i, j int) bool { return h[j].next.After(h[i].next.Position) }
func (h sourceHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *sourceHeap) Push(x any)        { *h = append(*h, x.(*eventSource)) }
func (h *sourceHeap) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}
