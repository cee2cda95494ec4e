package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// sinkKinds lists the kinds of events that are stored for sinks, by their
// numbers in records.
var sinkKinds = []Kind{
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MESSAGE_SENT:     MessageSent,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MESSAGE_CHANGED:  MessageChanged,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MEMBER_CHANGED:   MemberChanged,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_ROOM_CHANGED:     RoomChanged,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_ACCOUNT_CHANGED:  AccountChanged,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_ACCOUNT_DELETED:  AccountDeleted,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MESSAGE_REPORTED: MessageReported,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MARKER_MOVED:     MarkerMoved,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_MESSAGES_HIDDEN:  MessagesHidden,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_SETTINGS_CHANGED: SettingsChanged,
	fsmpb.SinkEventKind_SINK_EVENT_KIND_BLOCKS_CHANGED:   BlocksChanged,

	fsmpb.SinkEventKind_SINK_EVENT_KIND_RESTRICTION_CHANGED: RestrictionChanged,
}

// sinkEventsPerRecord is the maximum number of events in a SinkEvents record.
const sinkEventsPerRecord = 256

// emitToSinks is emit for an event that no subscriber receives. It needs no
// Object.
func (t *tx) emitToSinks(e Event) {
	if t.batch.hasSinks {
		e.sinksOnly = true
		t.emit(e)
	}
}

// writeSinkEvents stores references for the events of an entry, which begin at
// b.events[first]. Then it drops the events that are only for sinks.
func (b *Batch) writeSinkEvents(first int) error {
	events := b.events[first:]
	memory := &b.state.scratch.sinkEvents
	memory.reset()
	defer b.state.scratch.effects.reset()

	refs := make([]*fsmpb.SinkEvent, 0, len(events))
	for i := range events {
		e := &events[i]
		kind := slices.Index(sinkKinds, e.Kind)
		if kind < 0 || e.subscribersOnly {
			e.effect = nil
			continue
		}

		ref := memory.next()
		ref.Number = e.Number
		ref.Kind = fsmpb.SinkEventKind(kind)
		ref.Room = e.Room
		ref.Object = e.Seq
		ref.Name = ""
		ref.Seq = 0
		ref.Effect = e.effect
		e.effect = nil
		switch e.Kind {
		case MarkerMoved:
			ref.Object = e.Account
			ref.Seq = e.Seq
		case MemberChanged, AccountChanged, MessagesHidden, SettingsChanged, BlocksChanged, RestrictionChanged:
			ref.Object = e.Account
		case AccountDeleted:
			ref.Name = e.Name
		}
		refs = append(refs, ref)
	}

	for part := range slices.Chunk(refs, sinkEventsPerRecord) {
		value, err := fsmpb.Append(nil, &fsmpb.SinkEvents{TimeMs: b.meta.TimeMs, Events: part})
		if err != nil {
			return err
		}
		last := cursor.At(b.meta.Index, part[len(part)-1].Number)
		if err := b.writeChange(change{key: sinkEventsKey(last), value: value}); err != nil {
			return err
		}
	}

	kept := slices.DeleteFunc(events, func(e Event) bool { return e.sinksOnly })
	b.events = b.events[:first+len(kept)]
	return nil
}

// SinkEvent is an event for a sink. Its object has its current state.
type SinkEvent struct {
	Event
	Cursor      cursor.Cursor
	CurrentRoom *Room // nil if the event has no room

	// Withholds reports whether an account gets no new notification of the
	// event, usually because it is online. Package sink sets the function.
	Withholds func(account uint64) bool

	// IsRepeat is true for an event of [View.RepeatSinkEvent].
	IsRepeat bool
}

// SinkEvents returns the events that come after both the stored position of the
// sink s and the position after. It examines at most limit events, and omits
// the events whose objects no longer exist. last is the position of the last
// examined event. If there is no such event, last equals after.
func (v *View) SinkEvents(s *Sink, after Position, limit int) (events []SinkEvent, last Position, err error) {
	last = after
	if stored := sinkPosition(s); stored.After(after) {
		if s.GapTimeMs != 0 {
			gap := v.newSinkEvent(stored, EventsSkipped, s.GapTimeMs)
			gap.Cursor = v.gapCursor(stored)
			return []SinkEvent{gap}, stored, v.err
		}
		after = stored
	}

	room := v.newRoomLoader()
	v.scanSinkEvents(after, func(end Position, rec *fsmpb.SinkEvents) bool {
		for _, ref := range rec.Events {
			if p := cursor.At(end.Index, ref.Number); p.After(after) && limit > 0 {
				last = p
				limit--
				e := v.newSinkEvent(p, sinkKinds[ref.Kind], rec.TimeMs)
				if v.loadObject(&e, ref, room) {
					events = append(events, e)
				}
			}
		}
		return limit > 0
	})
	return events, last, v.err
}

// newRoomLoader returns a function that reads each room once. Its result is nil
// if the room does not exist.
func (v *View) newRoomLoader() func(id uint64) *Room {
	rooms := map[uint64]*Room{0: nil}
	return func(id uint64) *Room {
		if _, ok := rooms[id]; !ok {
			if rec := v.room(id); rec != nil {
				rooms[id] = new(newRoom(id, rec, v.details(id)))
				// The cleanup marks the threads of a deleted room only later.
				rooms[id].DeleteTimeMS = cmp.Or(rec.DeleteTimeMs, v.parentOf(rec).GetDeleteTimeMs())
			}
		}
		return rooms[id]
	}
}

// CountDueSinkEvents returns how many events [View.SinkEvents] may examine
// after a position until it reaches one for which isDue is false, at most
// limit. waitsSinceMS is the time of that event, or 0 if there is none.
func (v *View) CountDueSinkEvents(
	s *Sink, after Position, limit int, isDue func(index uint64, timeMS int64) bool,
) (due int, waitsSinceMS int64) {
	if stored := sinkPosition(s); stored.After(after) {
		after = stored
	}

	v.scanSinkEvents(after, func(end Position, rec *fsmpb.SinkEvents) bool {
		if !isDue(end.Index, rec.TimeMs) {
			waitsSinceMS = rec.TimeMs
			return false
		}
		for _, ref := range rec.Events {
			if cursor.At(end.Index, ref.Number).After(after) {
				due++
			}
		}
		return due < limit
	})
	return min(due, limit), waitsSinceMS
}

func (v *View) newSinkEvent(p Position, kind Kind, timeMS int64) SinkEvent {
	return SinkEvent{
		Event:  Event{Position: p, Kind: kind, TimeMS: timeMS},
		Cursor: v.EventCursor(p),
	}
}

// loadObject adds the object of a reference to an event. It returns false if
// the object no longer exists.
func (v *View) loadObject(e *SinkEvent, ref *fsmpb.SinkEvent, room func(id uint64) *Room) (ok bool) {
	e.Room = ref.Room
	e.CurrentRoom = room(ref.Room)
	if e.Room != 0 && e.CurrentRoom == nil {
		return false // v.err has the reason
	}

	e.effect = ref.Effect
	ok = true
	switch e.Kind {
	case MessageSent, MessageChanged:
		return v.loadSinkMessage(e, ref.Object)
	case MemberChanged:
		rec := v.room(e.Room)
		if rec == nil {
			return false
		}
		e.Account = ref.Object
		e.Object = v.memberView(rec, ref.Object, v.member(ref.Object, e.Room))
	case RoomChanged:
		e.Object = *e.CurrentRoom
	case AccountChanged:
		e.Object, ok, _ = v.Account(ref.Object) // v.err has the error
	case AccountDeleted:
		e.Name = ref.Name
	case MessageReported:
		e.Seq = ref.Object
		e.Object, ok = v.report(ref.Object)
	default:
		return v.loadPrivateObject(e, ref)
	}
	return ok
}

// loadSinkMessage is loadObject for the events of a message, which may have
// expired or be in a deleted room.
func (v *View) loadSinkMessage(e *SinkEvent, seq uint64) (ok bool) {
	var m Message
	switch rec := v.messageForSinks(e.Room, seq); {
	case rec == nil && e.effect.GetDeletes(): // the cleanup does not wait for a later erasure
		m = Message{Room: e.Room, Seq: seq, DeleteTimeMS: e.TimeMS}
	case rec == nil:
		return false
	case rec.DeleteTimeMs == 0 && e.Kind == MessageChanged && e.effect == nil && v.followsDeletion(e):
		// An erasure has removed a reaction or a reply. A sink that has deleted
		// its copy of the room must not get the text again.
		return false
	default:
		m = newMessage(e.Room, seq, rec, v.accountName)
	}

	e.Seq = seq
	e.Object = m
	if e.Kind == MessageChanged {
		e.Object = ChangedMessage{Message: m}
	}
	return true
}

// followsDeletion reports whether the room of an event was deleted before that
// event. If it cannot tell within one millisecond, it returns true.
func (v *View) followsDeletion(e *SinkEvent) bool {
	room := cmp.Or(e.CurrentRoom.Parent, e.Room)
	if deletedMS := v.room(room).GetDeleteTimeMs(); deletedMS == 0 || e.TimeMS < deletedMS {
		return false
	}
	details := v.details(room)
	return !cursor.At(details.ChangeIndex, details.ChangeNumber).After(e.Position)
}

// loadPrivateObject is loadObject for the events that belong to one account.
func (v *View) loadPrivateObject(e *SinkEvent, ref *fsmpb.SinkEvent) (ok bool) {
	e.Account = ref.Object
	e.Name = v.accountName(ref.Object)
	e.Seq = ref.Seq

	ok = e.Name != ""
	switch e.Kind {
	case MessagesHidden:
		var rec fsmpb.Hidden
		ok = ok && v.get(hiddenEventKey(e.Account, e.Position), &rec)
		e.Seqs = rec.Seqs
	case SettingsChanged:
		a, rejection := v.access(e.Account, e.Room)
		e.Object = a.member.GetSettings()
		ok = ok && rejection == nil
	case RestrictionChanged:
		e.Object = v.ownRestriction(e.Room, e.Account)
	}
	return ok
}

// scanSinkEvents calls f for each record with events after a position, until f
// returns false.
func (v *View) scanSinkEvents(after Position, f func(last Position, rec *fsmpb.SinkEvents) bool) {
	v.scan(sinkEventsAfter(after), kindEnd(keySinkEvents), func(k, value []byte) bool {
		var rec fsmpb.SinkEvents
		return v.decode(k, value, &rec) && f(parseSinkEventsKey(k), &rec)
	})
}

// sinkEventsAfter returns the lower bound of the keys of records with events
// after a position.
func sinkEventsAfter(p Position) []byte { return keyAfter(sinkEventsKey(p)) }
