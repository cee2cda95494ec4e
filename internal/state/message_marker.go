package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// markRead moves the actor's read marker forward. It never moves the marker
// back. It also marks the mentions as read that edits have added.
func (t *tx) markRead(c *MarkRead) *Result {
	a, r := t.actorAccess(c.Room)
	switch {
	case r != nil:
		return r
	case c.Seq == 0 && a.rec.LastSeq > 0, c.Seq > a.rec.LastSeq:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	case a.member.Left: // only the followers of a thread have markers
		return &Result{Room: c.Room, Seq: a.rec.LastSeq}
	}

	t.confirmFollow(&a)
	t.clearUnreadMark(&a)
	if c.Seq > a.member.ReadSeq || a.member.ReadEdit != a.rec.LastEdit {
		t.moveMarker(&a, c.Seq)
	}
	t.archiveIfRead(&a)
	return &Result{Room: c.Room, Seq: readSeq(a.rec, a.member)}
}

// moveMarker is setMarker for the actor, who receives an event.
func (t *tx) moveMarker(a *access, seq uint64) {
	m := a.member
	before := markerOf(m)
	setMarker(m, a.rec, seq)
	m.ReadTimeMs = t.batch.meta.TimeMs

	e := newMarkerEvent(t.account, a.room, m)
	e.IsReadReceipt = seq > before.seq && a.parent.Members <= MaxSignalMembers &&
		!t.reader.account(t.account).GetHideReadMarkers()
	p := t.emit(e)
	t.addReadEffect(a.rec, before)

	m.ReadIndex = p.Index
	m.ReadNumber = p.Number
	t.putMember(a)
}

// lastSeen returns the last message of a room that the sender of a new message
// has seen. A sender who does not say so has seen all.
func (t *tx) lastSeen(a *access) uint64 {
	if t.seenSeq == nil {
		return a.rec.LastSeq
	}
	return min(*t.seenSeq, a.rec.LastSeq)
}

// readBeforeSending marks as read what the sender of the next message has seen.
// It returns true if that is everything, so that the marker may pass the message.
func (t *tx) readBeforeSending(a *access, msg *fsmpb.Message) (hasSeenAll bool) {
	if a.parentMember.Left { // the application posts in the name of a non-member
		return true
	}

	m := a.member
	seen := max(t.lastSeen(a), readSeq(a.rec, m))
	keepsMention := t.seenSeq != nil && t.hasAddedMention(a)
	hasSeenAll = seen == a.rec.LastSeq && !keepsMention

	// Each message of an account with hidden markers has the field, which thus
	// tells others nothing.
	hidesMarker := t.seenSeq != nil && t.reader.account(t.account).GetHideReadMarkers()
	msg.KeepsReadMarker = !hasSeenAll || hidesMarker

	switch hasUnread := m.ReadSeq < a.rec.LastSeq || m.ReadEdit != a.rec.LastEdit; {
	case msg.KeepsReadMarker:
		if seen > m.ReadSeq && !keepsMention {
			t.moveMarker(a, seen)
		}
	case t.batch.hasSinks && hasUnread: // clients follow the message, and need no event
		t.emitToSinks(Event{Kind: MarkerMoved, Room: a.room, Account: t.account, Seq: a.rec.LastSeq})
		t.addReadEffect(a.rec, markerOf(m))
	}
	return hasSeenAll
}

// hasAddedMention reports whether an edit has added a mention of an account
// since the account has read the room.
func (t *tx) hasAddedMention(a *access) (found bool) {
	if a.member.ReadEdit == a.rec.LastEdit {
		return false
	}

	return slices.ContainsFunc(
		[][]byte{addedMentionPrefix(a.account, a.room), addedEveryonePrefix(a.room)},
		func(prefix []byte) bool {
			end := prefixEnd(prefix)
			t.scan(appendNumbers(prefix, a.member.ReadEdit+1), end, func(_, _ []byte) bool {
				found = true
				return false
			})
			return found
		})
}
