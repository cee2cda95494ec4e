package state

import (
	"bytes"
	"cmp"
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// The events of a sink only refer to their messages, which can expire or lose
// their room before the sink has reached them. So the leader postpones the
// cleanup of a deleted room, and a command that removes a message too early
// keeps its record under another key. Members cannot read such a kept message.
// MESSAGES.md has the invariant.

// lastSinkEvent returns the position of the last event that has told sinks of a
// message, or the zero position. For the end of a stream, it is the position
// just before that event, at which no sink stops.
func lastSinkEvent(m *fsmpb.Message) Position {
	switch {
	case isHiddenFromSinks(m):
		return Position{}
	case m.ChangeIndex != 0:
		return cursor.At(m.ChangeIndex, m.ChangeNumber)
	case m.ImportKey != 0:
		return Position{}
	default:
		return cursor.At(m.Index, m.Number)
	}
}

// processedPosition returns the position up to which all sinks have processed
// the events, at most the end of the entry lastIndex.
func (r *reader) processedPosition(lastIndex uint64) Position {
	_, to := processedRange(r.sinks(), lastIndex)
	return to
}

// keepsAfter returns the position after which an event keeps its message.
func (t *tx) keepsAfter() Position {
	meta := t.batch.meta
	if meta.Level < 4 || !meta.HasSinks {
		return cursor.EndOf(meta.Index)
	}
	return t.processedPosition(meta.Index)
}

// keepMessage stores a message that leaves its room. It keeps its files, its
// versions and its charge.
func (t *tx) keepMessage(room, seq uint64, m *fsmpb.Message) {
	t.put(keptMessageKey(room, seq), m)
	t.set(keptUntilKey(lastSinkEvent(m), room, seq), nil)
}

// interruptForSinks ends the open messages of a room that is being deleted, and of
// its threads, because sinks receive a message only at its end.
func (t *tx) interruptForSinks(deleted uint64) {
	if t.batch.meta.Level < 4 || !t.batch.meta.HasSinks || !t.mayHaveOpenStream(deleted) {
		return
	}

	var open [][]byte
	t.scanPrefix(allOpenStreamsPrefix(), func(k, _ []byte) bool {
		open = append(open, bytes.Clone(k))
		return true
	})

	t.cache.streamRooms = map[uint64]bool{}
	for _, k := range open {
		_, room, seq := parseOpenStreamKey(k)
		parent := t.room(room).GetParent()
		t.cache.streamRooms[cmp.Or(parent, room)] = true
		if room != deleted && parent != deleted {
			continue
		}

		if m := t.message(room, seq); m != nil {
			t.interruptMessage(room, seq, m)
			t.remove(k)
		}
	}
}

// interruptMessage ends an open message, and tells only the sinks. The record
// gets the position of this event, which keeps it until they have processed that.
func (t *tx) interruptMessage(room, seq uint64, m *fsmpb.Message) {
	entry := &fsmpb.RoomEvent{Change: &fsmpb.RoomEvent_Message{Message: seq}, TimeMs: t.batch.meta.TimeMs}
	p := t.moveIndexEntry(roomEventKey, room, entry, cursor.At(m.ChangeIndex, m.ChangeNumber), t.nextPosition())
	t.emitToSinks(Event{Kind: MessageSent, Room: room, Seq: seq})

	m.StreamState = StreamInterrupted
	m.AppendTimeMs = 0
	m.ChangeIndex = p.Index
	m.ChangeNumber = p.Number
	t.put(messageKey(room, seq), m)
}

// maxStreamRooms limits the memory of mayHaveOpenStream.
const maxStreamRooms = 100_000

// mayHaveOpenStream returns false only if a room or thread has no open message.
//
// The list of open messages is sorted by sender, and reading all of it for each
// of thousands of deleted rooms would be quadratic. So the cache remembers the
// rooms of the last such scan, and adds those of new streams. It has too many
// rooms but never too few, so a node without this memory gets the same result.
func (t *tx) mayHaveOpenStream(room uint64) bool {
	return t.cache.streamRooms == nil || t.cache.streamRooms[cmp.Or(t.room(room).GetParent(), room)]
}

// noteOpenStream tells mayHaveOpenStream of a new open message in a room or in
// one of its threads.
func (t *tx) noteOpenStream(room uint64) {
	if len(t.cache.streamRooms) >= maxStreamRooms {
		t.cache.streamRooms = nil
	}
	if t.cache.streamRooms != nil {
		t.cache.streamRooms[room] = true
	}
}

// keptMessage returns nil if no message with this number is kept.
func (r *reader) keptMessage(room, seq uint64) *fsmpb.Message {
	m := new(fsmpb.Message)
	if !r.get(keptMessageKey(room, seq), m) {
		return nil
	}
	return m
}

// messageForSinks returns a message of a room or a kept one, or nil.
func (v *View) messageForSinks(room, seq uint64) *fsmpb.Message {
	if m := v.message(room, seq); m != nil {
		return m
	}
	return v.keptMessage(room, seq)
}

// eraseKeptMessage deletes a kept message that an erased account has sent or
// requested. It ignores any other message.
func (t *tx) eraseKeptMessage(room, seq, account uint64) {
	m := t.keptMessage(room, seq)
	if m != nil && (m.Sender == account || t.erasedWith(t.parentOf(t.room(room)), m) == account) {
		t.deleteKeptMessage(room, seq, m)
	}
}

// deleteKeptMessage removes the content of a kept message, and tells the sinks.
func (t *tx) deleteKeptMessage(room, seq uint64, m *fsmpb.Message) {
	charged := messageCharge(m)
	t.removeVersions(room, seq, m)
	if m.DeleteTimeMs == 0 {
		t.detachFiles(m)
		m = withoutContent(m, t.batch.meta.TimeMs)
		if t.batch.hasSinks {
			t.emitToSinks(Event{Kind: MessageChanged, Room: room, Seq: seq})
			t.addEffect().Deletes = true
		}
	}

	t.put(keptMessageKey(room, seq), m)
	t.charge(messagePayer(m), messageCharge(m)-charged)
}

// releaseMessages removes some of the kept messages whose last events are not
// after a position.
func (t *tx) releaseMessages(processed Position) {
	end := keptUntilBound(processed)
	t.scanPrefix(keptUntilPrefix(), func(k, _ []byte) bool {
		if bytes.Compare(k, end) >= 0 {
			return false
		}

		room, seq := parseKeptUntilKey(k)
		t.remove(bytes.Clone(k))
		if m := t.keptMessage(room, seq); m != nil {
			t.discardMessage(room, seq, m)
			t.remove(keptMessageKey(room, seq))
		}
		return len(t.changes) < 2*maxCleanup
	})
}

// HasReleasedMessages reports whether [TrimSinkEvents] would remove messages
// that were kept for sinks.
func (v *View) HasReleasedMessages(at *ExpiryPosition) (bool, error) {
	return v.findBefore(keptUntilPrefix(), keptUntilBound(v.processedPosition(v.meta.Index)), at)
}

// firstStoredSeq is firstSeq including the kept messages.
func (v *View) firstStoredSeq(room uint64, rec *fsmpb.Room) uint64 {
	if firstSeq(rec) > 1 {
		if kept := v.firstIDs(keptMessagePrefix(room), 1); len(kept) > 0 {
			return kept[0]
		}
	}
	return firstSeq(rec)
}

// oldestSinkEventMS returns the time of the first event after a position, or 0.
func (v *View) oldestSinkEventMS(after Position) (timeMS int64) {
	v.scanSinkEvents(after, func(_ Position, rec *fsmpb.SinkEvents) bool {
		timeMS = rec.TimeMs
		return false
	})
	return timeMS
}

// waitsForSink reports whether a sink may not have reached the deletion of a room.
// oldestMS is the time of the sink's next event, or 0. A restore that resets the
// time can leave a deletion in the future, which no sink would ever pass.
func (v *View) waitsForSink(room uint64, oldestMS int64) bool {
	deletedMS := v.parentOf(v.room(room)).GetDeleteTimeMs()
	return oldestMS != 0 && oldestMS <= deletedMS && deletedMS <= v.meta.TimeMs
}

// RoomsToClean returns those of some deleted rooms for which the leader should
// propose [CleanRoom] now.
//
// A room keeps its name and its content until each sink has received its
// deletion. Its memberships need not wait for that, except below level 4, where
// one command too many would lose messages.
func (v *View) RoomsToClean(rooms []uint64) (due []uint64, err error) {
	oldestMS := v.oldestSinkEventMS(v.processedPosition(v.meta.Index))
	hasMemberships := func(room uint64) bool {
		return v.room(room).GetMembers() > 0 || v.countEntries(allRolesPrefix(room), 1) > 0
	}

	for _, room := range rooms {
		switch {
		case !v.has(deletedRoomKey(room)):
		case !v.waitsForSink(room, oldestMS), v.meta.Level >= 4 && hasMemberships(room):
			due = append(due, room)
		}
	}
	return due, v.err
}

// maxExaminedKept limits the work of [View.WaitingRemovals].
const maxExaminedKept = 10_000

// WaitingRemovals returns up to limit deleted rooms, and up to limit rooms with
// expired messages, whose data stays until a sink has made progress.
func (v *View) WaitingRemovals(sink string, limit int) (deleted, expired []uint64, err error) {
	s, _ := v.Sink(sink) // v.err has the error
	if s == nil {
		return nil, nil, v.err
	}

	oldestMS := v.oldestSinkEventMS(sinkPosition(s))
	v.scanPrefix(deletedRoomPrefix(), func(k, _ []byte) bool {
		if room := lastNumber(k); v.waitsForSink(room, oldestMS) {
			deleted = append(deleted, room)
		}
		return len(deleted) < limit
	})

	lower := keptUntilBound(sinkPosition(s))
	v.scanLimited(lower, prefixEnd(keptUntilPrefix()), maxExaminedKept, func(k, _ []byte) bool {
		room, _ := parseKeptUntilKey(k)
		room = cmp.Or(v.room(room).GetParent(), room)
		if !slices.Contains(expired, room) {
			expired = append(expired, room)
		}
		return len(expired) < limit
	})
	return deleted, expired, v.err
}
