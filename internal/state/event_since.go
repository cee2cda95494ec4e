package state

import (
	"container/heap"
	"slices"
	"sort"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

const (
	// maxEventPageBytes is the size of the content at which a page of events
	// ends.
	maxEventPageBytes = 16 << 10
	// maxKeptMessageBytes is the size up to which a source keeps its next
	// message. It reads a larger one again, because an account can have
	// thousands of sources.
	maxKeptMessageBytes = 512
)

// EventsSince returns the events for an account after a position, in log order.
// These are the private events of the account, and the events of its rooms and
// threads since it joined or began to follow them. Those of an archived room
// end with the archiving. For any other room, the only event is the last change
// of the account's role. If an object, such as a read marker or a member, has
// changed several times, only the last change is returned. A large room has no
// events for the memberships of other accounts. The caller must omit the
// messages of blocked accounts, and the changes of hidden messages.
//
// One call returns a page of at most limit events or about 16 KiB of text. to
// is the position for the next call, and more reports whether there may be more
// events. Pass an empty [Backlog] for the first page, and the same Backlog for
// the following pages, which may come from newer views. A caller may also
// continue at any event of the last page.
//
// The first page costs two reads for each active room. All other costs grow
// with the number of rooms that have events, and with the number of returned
// events. They do not grow with the length of the log or of the rooms'
// histories, or with the number of rooms that were archived or left earlier. If
// many rooms were archived after the position, some pages are empty.
func (v *View) EventsSince(
	account uint64, from Position, limit int, b *Backlog,
) (events []Event, to Position, more bool, err error) {
	if !b.isFilled {
		if done := v.findArchived(b, account, from, limit); !done {
			return nil, from, true, v.err
		}
	}

	h, unopened := v.newSources(account, from, limit, b)
	names := map[uint64]string{}
	for size := 0; v.err == nil; {
		// Open each room that may have an event before the earliest known one.
		for len(unopened) > 0 && (len(h) == 0 || !unopened[0].After(h[0].next)) {
			r := &unopened[0]
			unopened = unopened[1:]
			r.Position = v.openRoom(&h, account, r.room, v.memberOrFollower(account, r.room), from)
		}
		if len(h) == 0 || h[0].next.After(b.end) {
			break
		}
		if len(events) == limit || size > maxEventPageBytes {
			return events, events[len(events)-1].Position, true, v.err
		}

		e := h[0].takeEvent(v)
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

		if h[0].findNext(v) {
			heap.Fix(&h, 0)
		} else {
			heap.Pop(&h)
		}
	}

	to = b.end
	*b = Backlog{}
	return events, to, to != cursor.EndOf(v.meta.Index), v.err
}

// changeEvent returns the event for an entry of the index of changes in a room,
// with the changed object in its current state. For a message, the event
// contains the reactions of the account that receives it.
func (v *View) changeEvent(account, room uint64, p Position, change *fsmpb.RoomEvent) Event {
	e := Event{Position: p, TimeMS: change.TimeMs, Room: room}
	rec := v.room(room)
	if rec == nil && change.GetMember() == 0 { // a membership can outlast forgetRoom
		return e // v.err has the reason
	}
	e.Parent = rec.GetParent()

	if seq := change.GetMessage(); seq != 0 {
		m := v.message(room, seq)
		if m == nil {
			return e // v.err has the reason
		}
		changed := ChangedMessage{
			Message:   newMessage(room, seq, m, v.accountName),
			Reactions: v.ownReactions(account, room, seq, m),
		}
		if len(m.Reactors) > 0 { // also if the last reaction was removed
			changed.Reactor = v.accountName(account)
		}

		e.Kind = MessageChanged
		e.Seq = seq
		e.Account = m.Sender
		e.Name = changed.Sender
		e.Object = changed
		return e
	}

	if change.GetRoom() || change.GetImported() {
		e.Kind = RoomChanged
		e.Imported = change.GetImported()
		e.Object = newRoom(room, rec, v.details(room))
		return e
	}

	e.Kind = MemberChanged
	e.Account = change.GetMember()
	member := v.memberView(rec, e.Account, v.member(e.Account, room))
	e.Name = member.Name
	e.Object = member
	return e
}

// Backlog lists the rooms that have events for an account, so that EventsSince
// does not examine all active rooms of the account again for each page. The
// zero value is an empty backlog.
type Backlog struct {
	// end is the position of the last event that the backlog covers. It is zero
	// for an empty backlog.
	end Position
	// rooms has the rooms and threads of the account, each with a position
	// before which the room has no unreturned event. The position is zero if no
	// event is left.
	rooms []roomPosition
	// isFilled is false while rooms has only archived rooms. scanned is the
	// position up to which findArchived has looked for them.
	isFilled bool
	scanned  Position
}

// roomPosition is the position of an event in a room.
type roomPosition struct {
	Position
	room uint64
}

func compareRoomPositions(a, b roomPosition) int { return a.Compare(b.Position) }

// maxBacklogArchived is the maximum number of archived rooms in a backlog,
// which a slow stream keeps in memory. The next backlog has the later ones.
const maxBacklogArchived = 2048

// eventSource returns events in log order, either from a list or from the
// records of a room.
type eventSource struct {
	next Position // of the next event
	list []Event  // the remaining events, if room is 0

	room, parent  uint64
	archived      Position // at which the events end; zero for an active room
	nextSeq       uint64   // next message to return
	lastSeq       uint64   // last message of the room
	account       uint64
	isLarge       bool             // the room hides the membership changes of other accounts
	firstReadable uint64           // first message that the account may read
	message       *fsmpb.Message   // the record of nextSeq, if it was read already and is small
	messageAt     Position         // of nextSeq; zero until it is read
	roomEvent     *fsmpb.RoomEvent // next event other than a message, if it was read already
	// roomEventAt is the position of roomEvent. If roomEvent is nil, the next
	// such event comes after this position.
	roomEventAt    Position
	roomEventsDone bool // there are no events other than messages after roomEventAt
}

// openRoom adds the sources for the events and the marker of a room. It returns
// the position of their first event, or zero.
func (v *View) openRoom(h *sourceHeap, account, room uint64, m *fsmpb.Member, from Position) (first Position) {
	if m.Left { // the private events have the departure
		return first
	}

	if marker := cursor.At(m.ReadIndex, m.ReadNumber); marker.After(from) && marker != cursor.At(m.Index, m.Number) {
		heap.Push(h, &eventSource{next: marker, list: []Event{newMarkerEvent(account, room, m)}})
		first = marker
	}

	if s := v.newRoomSource(account, room, m, from); s != nil && s.findNext(v) {
		heap.Push(h, s)
		if first == (Position{}) || first.After(s.next) {
			first = s.next
		}
	}
	return first
}

// newRoomSource returns the source for a room that the account is in. It may
// return nil if there are no events.
func (v *View) newRoomSource(account, room uint64, m *fsmpb.Member, from Position) *eventSource {
	rec := v.room(room)
	if rec == nil || !cursor.At(rec.LastIndex, rec.LastNumber).After(from) {
		return nil
	}

	joined := cursor.At(m.Index, m.Number)
	parentMember := m
	if rec.Kind == Thread {
		parent, inParent, rejection := v.membership(account, rec.Parent)
		if rejection != nil || hidesThread(parent, inParent, rec) {
			return nil
		}
		if joinedParent := cursor.At(inParent.Index, inParent.Number); joinedParent.After(joined) {
			joined = joinedParent
		}
		parentMember = inParent
	}

	s := &eventSource{account: account, room: room, parent: rec.Parent, lastSeq: rec.LastSeq, roomEventAt: from}
	if parentMember.Archived {
		s.archived = archivePosition(parentMember)
	}

	if rec.DeleteTimeMs != 0 { // nobody can read the room, so the deletion is its only event
		d := v.details(room)
		s.roomEventAt = cursor.At(d.ChangeIndex, d.ChangeNumber)
		if !s.roomEventAt.After(from) {
			return nil
		}
		s.nextSeq = s.lastSeq + 1
		s.roomEvent = new(fsmpb.RoomEvent)
		s.roomEventsDone = true
		v.get(roomEventKey(room, s.roomEventAt), s.roomEvent)
		return s
	}

	if before, ok := joined.Before(); ok && before.After(from) {
		s.roomEventAt = before // the first event is that the account joined
	}
	s.firstReadable = firstReadable(rec, m)
	s.isLarge = hidesMemberEvents(rec.Members)
	s.nextSeq = v.firstMessageAfter(room, max(firstSeq(rec), rec.ImportedSeq+1), rec.LastSeq, s.roomEventAt)
	return s
}

// newSources returns a source for the private events. It may be incomplete, but
// then it has more than limit events. If the backlog is not filled yet, it adds
// the sources of all active rooms. It returns the other elements of b.rooms in
// order, so that a page reads only those that it reaches.
func (v *View) newSources(
	account uint64, from Position, limit int, b *Backlog,
) (h sourceHeap, unopened []roomPosition) {
	private := append(v.hiddenEvents(account, from, limit+1), v.accountEvents(account, from, limit+1)...)
	if !b.isFilled {
		unopened = v.fillBacklog(b, account, from, &h)
	} else {
		b.rooms = slices.DeleteFunc(b.rooms, func(r roomPosition) bool { return r.Position == Position{} })
		slices.SortFunc(b.rooms, compareRoomPositions)
		unopened = b.rooms
	}

	slices.SortFunc(private, func(a, b Event) int { return a.Compare(b.Position) })
	if s := (&eventSource{list: private}); s.findNext(v) {
		heap.Push(&h, s)
	}
	return h, unopened
}

// fillBacklog completes a backlog after findArchived. It adds sources to h for
// the active rooms of an account, and for the threads that it follows. It
// returns the end of b.rooms, which has the archived rooms in order.
func (v *View) fillBacklog(b *Backlog, account uint64, from Position, h *sourceHeap) (unopened []roomPosition) {
	archived := b.rooms
	active := v.activeRoomIDs(account)
	b.rooms = nil
	b.isFilled = true

	addRoom := func(room uint64, m *fsmpb.Member) {
		if first := v.openRoom(h, account, room, m, from); first != (Position{}) {
			b.rooms = append(b.rooms, roomPosition{first, room})
		}
	}
	for _, room := range active {
		addRoom(room, v.memberOrFollower(account, room))
	}
	for _, thread := range v.followedThreads(account) {
		addRoom(thread, v.follower(account, thread))
	}

	// Between the views of findArchived, a room may have been restored, and
	// even archived again.
	opened := len(b.rooms)
	isAdded := map[uint64]bool{}
	for _, r := range b.rooms {
		isAdded[r.room] = true
	}
	for _, r := range archived {
		if !isAdded[r.room] {
			b.rooms = append(b.rooms, r)
			isAdded[r.room] = true
		}
	}
	return b.rooms[opened:]
}

// archiveStepsPerEvent is the number of entries that findArchived examines for
// each event that a page may have.
const archiveStepsPerEvent = 8

// findArchived adds to a backlog the rooms that were archived after from and
// have events after it, sorted by the first of these events. The backlog ends
// with the first view, or earlier if the rooms are too many.
//
// Any of 100,000 such rooms may have the next event, so the search can take
// several pages, and reports whether it is done. No room is missed between
// their views: if a room is restored, it is active in the last view, or has a
// new entry that the search has not reached yet.
func (v *View) findArchived(b *Backlog, account uint64, from Position, limit int) (done bool) {
	if b.end == (Position{}) {
		b.end = cursor.EndOf(v.meta.Index)
		b.scanned = from
	}
	keepFirst := func() {
		slices.SortFunc(b.rooms, compareRoomPositions)
		if len(b.rooms) > maxBacklogArchived {
			b.rooms = b.rooms[:maxBacklogArchived]
			b.end = b.rooms[maxBacklogArchived-1].Position
		}
	}

	steps := 0
	v.scanAccountEvents(account, b.scanned, func(p Position, change *fsmpb.AccountEvent) bool {
		if room := change.GetArchived(); room != 0 && change.JoinIndex <= b.end.Index {
			first := v.openRoom(new(sourceHeap), account, room, v.memberOrFollower(account, room), from)
			if first != (Position{}) && !first.After(b.end) {
				b.rooms = append(b.rooms, roomPosition{first, room})
			}
			if len(b.rooms) > maxBacklogArchived*5/4 {
				keepFirst()
			}
		}
		b.scanned = p
		steps++
		return steps/archiveStepsPerEvent < limit
	})

	keepFirst()
	return steps/archiveStepsPerEvent < limit
}

// findNext sets s.next. It returns false if there are no more events.
func (s *eventSource) findNext(v *View) bool {
	return s.findNextStored(v) && (s.archived == Position{} || s.archived.After(s.next))
}

// findNextStored is findNext without regard to the archiving.
func (s *eventSource) findNextStored(v *View) bool {
	if s.room == 0 {
		if len(s.list) == 0 {
			return false
		}
		s.next = s.list[0].Position
		return true
	}

	if s.roomEvent == nil && !s.roomEventsDone {
		v.findRoomEvent(s)
		s.roomEventsDone = s.roomEvent == nil
	}
	if s.nextSeq > s.lastSeq {
		s.next = s.roomEventAt
		return s.roomEvent != nil
	}

	if s.messageAt == (Position{}) {
		m := v.message(s.room, s.nextSeq)
		if m == nil {
			return false // v.err has the reason
		}
		s.messageAt = cursor.At(m.Index, m.Number)
		if proto.Size(m) <= maxKeptMessageBytes {
			s.message = m
		}
	}

	s.next = s.messageAt
	if s.roomEvent != nil && s.next.After(s.roomEventAt) {
		s.next = s.roomEventAt
	}
	return true
}

// takeEvent removes the event at s.next, and returns it with its content.
func (s *eventSource) takeEvent(v *View) (e Event) {
	if s.room == 0 {
		e = s.list[0]
		s.list = s.list[1:]
		return e
	}
	if s.roomEvent != nil && s.next == s.roomEventAt {
		e = v.changeEvent(s.account, s.room, s.next, s.roomEvent)
		s.roomEvent = nil
		return e
	}

	m := s.message
	seq := s.nextSeq
	s.message = nil
	s.messageAt = Position{}
	s.nextSeq = seq + 1
	if m == nil {
		m = v.message(s.room, seq)
	}
	if m == nil {
		return e // v.err has the reason
	}

	e = newMessageEvent(s.room, seq, m)
	e.Parent = s.parent
	if !isPlain(m) {
		e.Object = newMessage(s.room, seq, m, v.accountName)
	}
	return e
}

// firstMessageAfter returns the number of the first message in a room after a
// position. first and last are the first and the last message of the room.
// Message numbers and positions grow together. Most callers have missed few
// messages, so the search starts at the end, in steps that double, and
// continues as a binary search. Its cost depends on the number of missed
// messages.
func (v *View) firstMessageAfter(room, first, last uint64, p Position) uint64 {
	isAfter := func(seq uint64) bool {
		m := v.message(room, seq)
		return m == nil || cursor.At(m.Index, m.Number).After(p)
	}

	// After the loop, high is after the position and low is not.
	low := last
	high := last + 1
	for step := uint64(1); low >= first && isAfter(low); step *= 2 {
		high = low
		low = max(first-1, low-min(step, low))
	}

	offset := sort.Search(int(high-low-1), func(i int) bool { return isAfter(low + 1 + uint64(i)) })
	return low + 1 + uint64(offset)
}

// findRoomEvent sets s.roomEvent to the next event of the room that is not a
// message, if there is one.
func (v *View) findRoomEvent(s *eventSource) {
	lower := keyAfter(roomEventKey(s.room, s.roomEventAt))
	upper := prefixEnd(roomEventPrefix(s.room))
	v.scan(lower, upper, func(k, value []byte) bool {
		var rec fsmpb.RoomEvent
		if v.decode(k, value, &rec) {
			if seq := rec.GetMessage(); seq != 0 && seq < s.firstReadable {
				return true
			}
			// The entry is from a time when the room was small. The RoomChanged
			// for its growth comes later, and stands for this change, too.
			if account := rec.GetMember(); s.isLarge && account != 0 && account != s.account {
				return true
			}
			s.roomEvent = &rec
			s.roomEventAt = parseEventKey(k)
		}
		return false
	})
}

// hiddenEvents returns the first n events after a position at which an account
// hid messages.
func (v *View) hiddenEvents(account uint64, from Position, n int) (events []Event) {
	lower := keyAfter(hiddenEventKey(account, from))
	upper := prefixEnd(hiddenEventPrefix(account))
	v.scan(lower, upper, func(k, value []byte) bool {
		var rec fsmpb.Hidden
		if !v.decode(k, value, &rec) {
			return false
		}
		events = append(events, newHiddenEvent(account, parseEventKey(k), &rec))
		return len(events) < n
	})
	return events
}

// accountEvents returns the first n events after a position in the index of the
// changes that only an account receives.
func (v *View) accountEvents(account uint64, from Position, n int) (events []Event) {
	v.scanAccountEvents(account, from, func(p Position, change *fsmpb.AccountEvent) bool {
		e := Event{Kind: BlocksChanged, Account: account}
		switch c := change.Change.(type) {
		case *fsmpb.AccountEvent_Settings:
			e = newSettingsEvent(account, c.Settings, v.room(c.Settings), v.memberOrFollower(account, c.Settings))
		case *fsmpb.AccountEvent_Account:
			e.Kind = AccountChanged
			e.Object, _, _ = v.Account(account) // v.err has the error
		case *fsmpb.AccountEvent_Restriction:
			e = v.newRestrictionEvent(c.Restriction, account)
		case *fsmpb.AccountEvent_Saved:
			e.Kind = SavedChanged
		case *fsmpb.AccountEvent_Membership:
			e = v.changeEvent(account, c.Membership, p, newMemberChange(account))
		case *fsmpb.AccountEvent_Archived:
			e = newArchiveEvent(account, c.Archived, true)
		case *fsmpb.AccountEvent_Restored:
			e = newArchiveEvent(account, c.Restored, false)
		}

		e.Position = p
		e.TimeMS = change.TimeMs
		events = append(events, e)
		return len(events) < n
	})
	return events
}

// scanAccountEvents calls f for the AccountEvent records after a position,
// until f returns false.
func (v *View) scanAccountEvents(account uint64, from Position, f func(Position, *fsmpb.AccountEvent) bool) {
	lower := keyAfter(accountEventKey(account, from))
	upper := prefixEnd(accountEventPrefix(account))
	var change fsmpb.AccountEvent
	v.scan(lower, upper, func(k, value []byte) bool {
		return v.decode(k, value, &change) && f(parseEventKey(k), &change)
	})
}

// memberOrFollower returns the record of an account in a room that may be a
// thread. It is never nil.
func (v *View) memberOrFollower(account, room uint64) *fsmpb.Member {
	if m := v.member(account, room); m != nil {
		return m
	}
	return v.follower(account, room)
}

// sourceHeap is a heap.Interface with the earliest event first.
type sourceHeap []*eventSource

func (h sourceHeap) Len() int           { return len(h) }
func (h sourceHeap) Less(i, j int) bool { return h[j].next.After(h[i].next) }
func (h sourceHeap) Swap(i, j int)      { h[i], h[j] = h[j], h[i] }
func (h *sourceHeap) Push(x any)        { *h = append(*h, x.(*eventSource)) }
func (h *sourceHeap) Pop() any {
	last := len(*h) - 1
	x := (*h)[last]
	*h = (*h)[:last]
	return x
}
