package state

import (
	"cmp"
	"iter"
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// The commands below remove much data in small steps. The leader finds the data
// in a View and proposes the steps. A new leader continues, because the lists
// of rooms and accounts with such data are part of the state.

// deleteRoom deletes a room of the actor.
func (t *tx) deleteRoom(c *DeleteRoom) *Result {
	rec, m, r := t.actorMembership(c.Room)
	switch {
	case r != nil:
		return r
	case rec.Kind == DirectRoom:
		return newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	case roleOf(rec, t.account, m) != RoleOwner:
		return notAllowed("only the owner can delete a room; ask the owner or an operator, or leave the room")
	case rec.KeepsVersions:
		return notAllowed("this room keeps a record, so only an operator can delete it; ask one, or leave the room")
	}
	return t.removeRoom(c.Room, rec)
}

// removeRoom deletes a room, and announces that to its members.
func (t *tx) removeRoom(room uint64, rec *fsmpb.Room) *Result {
	details := t.details(room)
	if rec.Kind == PublicRoom {
		t.holdRoomName(rec, details, 0) // no quota may reject a deletion
	}
	t.markDeleted(room, rec)
	t.recordRoom(room, rec, details)
	return &Result{Room: room}
}

// markDeleted marks a room as deleted, so that nobody can read it and cleanRoom
// removes its data. The caller writes its record.
func (t *tx) markDeleted(room uint64, rec *fsmpb.Room) {
	t.interruptForSinks(room)
	rec.DeleteTimeMs = t.batch.meta.TimeMs
	t.setRules(room, rec, nil) // it needs no retention any more
	t.listLifetime(room, rec)
	if rec.Keyed {
		t.remove(keyedRoomKey(rec.Name))
	}
	if rec.Kind == DirectRoom { // its users can begin a new room
		t.remove(directKey(rec.Pair[0], directPeer(rec, rec.Pair[0])))
	}
	t.set(deletedRoomKey(room), nil)
}

// trimRoom removes the first messages of a room. The messages of a thread are
// removed only after its root message, which is older. The thread is deleted
// with its last message.
func (t *tx) trimRoom(c *TrimRoom) *Result {
	rec := t.room(c.Room)
	switch {
	case rec == nil || rec.DeleteTimeMs != 0:
		return outdated("the room does not exist")
	case c.FirstSeq > rec.LastSeq+1:
		return malformed("first_seq is after the end of the room")
	case t.parentOf(rec).GetLegalHold():
		return onLegalHold("no message expires during the hold; read the state again")
	case rec.Kind == Thread && rec.RootSeq >= t.parentOf(rec).GetFirstSeq():
		return invalid("the root of the thread still exists; trim the parent room first")
	}

	first := firstSeq(rec)
	firstTimeMS := t.message(c.Room, first).GetTimeMs()
	if mentions, ok := t.removeMessages(c.Room, rec, c.FirstSeq); ok {
		if rec.Kind == Thread && rec.FirstSeq > rec.LastSeq {
			rec.DeleteTimeMs = t.batch.meta.TimeMs
			t.unlistThread(c.Room, rec)
		}
		t.recordRoom(c.Room, rec, t.details(c.Room))
		effect := t.addEffect()
		effect.FirstSeq = first
		effect.TimeMs = firstTimeMS
		effect.Mentions = mentions
	}
	return &Result{Room: c.Room, Seq: firstSeq(rec)}
}

// firstSeq returns the number of the first message of a room that was not
// removed.
func firstSeq(rec *fsmpb.Room) uint64 { return max(rec.FirstSeq, 1) }

// removeMessages removes up to maxCleanup messages below a number. ok is false
// if there are none. mentions has the accounts that they have notified by a
// mention, which may include everyone. The caller writes the record of the
// room.
func (t *tx) removeMessages(room uint64, rec *fsmpb.Room, below uint64) (mentions []uint64, ok bool) {
	first := firstSeq(rec)
	end := min(below, first+maxCleanup)
	if end <= first {
		return nil, false
	}

	t.batch.state.removals.Add(1)
	asRange := end-first >= minRange
	keepsAfter := t.keepsAfter()
	for seq, m := range t.messageRange(room, first, end) {
		if len(t.changes) >= maxCleanup { // the messages are in many lists
			end = seq
			break
		}
		if m == nil {
			return nil, false // t.err has the reason
		}

		for _, k := range listKeys(room, seq, m) {
			t.remove(k)
		}
		t.removeReactions(room, rec, seq, m)
		if lastSinkEvent(m).After(keepsAfter) {
			t.keepMessage(room, seq, m)
		} else {
			t.discardMessage(room, seq, m)
		}
		if !m.Silent {
			mentions = append(mentions, mentionsOf(m)...)
		}
		if m.ChangeIndex != 0 {
			t.remove(roomEventKey(room, cursor.At(m.ChangeIndex, m.ChangeNumber)))
		}
		if m.ImportKey != 0 {
			t.remove(importedKey(cmp.Or(rec.Parent, room), m.ImportKey))
		}
		if !asRange {
			t.remove(messageKey(room, seq))
		}
	}

	if asRange {
		t.removeRange(messageKey(room, first), messageKey(room, end))
	}
	rec.FirstSeq = end
	slices.Sort(mentions)
	return slices.Compact(mentions), true
}

// discardMessage refunds a message whose record the caller removes, and removes
// its versions and files.
func (t *tx) discardMessage(room, seq uint64, m *fsmpb.Message) {
	t.charge(messagePayer(m), -messageCharge(m))
	t.removeVersions(room, seq, m)
	t.detachFiles(m)
}

// messageRange yields the result of t.message for each number from first up to,
// but not including, end. A message is valid until the next one. It reads the
// store with one iterator, because a lookup for each message would search all
// levels again.
func (t *tx) messageRange(room, first, end uint64) iter.Seq2[uint64, *fsmpb.Message] {
	return func(yield func(uint64, *fsmpb.Message) bool) {
		var stored fsmpb.Message
		seq := first
		more := true
		t.scanStore(messageKey(room, first), messageKey(room, end), func(k, v []byte) bool {
			stored.Reset()
			if _, storedSeq := parseMessageKey(k); storedSeq != seq || !t.decode(k, v, &stored) {
				return false
			}

			m := &stored
			if _, changed := t.written.get(k); changed || t.findChange(k) != nil {
				m = t.message(room, seq)
			}
			more = yield(seq, m)
			seq++
			return more
		})

		for ; more && seq < end; seq++ { // the store does not have the new messages of this batch
			more = yield(seq, t.message(room, seq))
		}
	}
}

// minRange is the smallest number of messages that are removed as a range. The
// store is slow while it has many deleted ranges in memory, and most threads
// are short.
const minRange = 64

// maxCleanup is the approximate number of records that a step of a cleanup
// removes.
const maxCleanup = 500

// cleanRoom removes a part of the data of a deleted room: first the members,
// the open invitations and the restrictions, then its list of reports, the
// threads and the messages. The Member records remain, so that EventsSince
// reports the end of each membership.
func (t *tx) cleanRoom(c *CleanRoom) *Result {
	rec := t.room(c.Room)
	if rec == nil || rec.DeleteTimeMs == 0 {
		return outdated("no deleted room has this ID")
	}

	members := t.firstIDs(rosterPrefix(c.Room), maxCleanup)
	others := t.firstIDs(allRolesPrefix(c.Room), maxCleanup)
	muted := t.firstIDs(restrictionPrefix(c.Room, Mute), maxCleanup)
	reports := t.firstIDs(roomReportPrefix(c.Room), maxReportsPerStep)
	threads := t.firstIDs(threadPrefix(c.Room), maxCleanup)
	switch {
	case len(members) > 0:
		rec.Owner = 0 // nobody becomes the next one
		for _, account := range members {
			if m := t.member(account, c.Room); m != nil {
				t.removeMember(c.Room, rec, account, m, RoleNone)
			}
		}
	case len(others) > 0:
		for _, account := range others {
			t.endInvitation(account, c.Room)
		}
	case len(muted) > 0:
		for _, account := range muted {
			t.removeRestriction(RestrictionID{c.Room, Mute, account})
		}
	case len(reports) > 0:
		for _, report := range reports {
			t.cleanReport(c.Room, report)
		}
	case len(threads) > 0:
		for i := 0; i < len(threads) && len(t.changes) < maxCleanup; i++ {
			t.cleanThread(threads[i])
		}
	default:
		if _, ok := t.removeMessages(c.Room, rec, rec.LastSeq+1); !ok {
			t.listEndedRoom(c.Room, rec)
			rec.Name = ""
			t.remove(detailsKey(c.Room))
			t.remove(deletedRoomKey(c.Room))
		}
		t.put(roomKey(c.Room), rec)
	}
	return &Result{Room: c.Room}
}

// cleanThread deletes a thread of a deleted room. It removes the messages of a
// short thread in one command, because a room can have millions of threads. A
// longer thread needs steps of its own.
func (t *tx) cleanThread(thread uint64) {
	rec := t.room(thread)
	if rec == nil {
		return
	}

	t.unlistThread(thread, rec)
	if rec.LastSeq < minRange {
		t.removeMessages(thread, rec, rec.LastSeq+1)
	}

	rec.DeleteTimeMs = t.batch.meta.TimeMs
	if firstSeq(rec) <= rec.LastSeq {
		t.markDeleted(thread, rec)
	}
	t.emitToSinks(Event{Kind: RoomChanged, Room: thread})
	t.put(roomKey(thread), rec)
}

// unlistThread takes a thread that is being deleted from the list of its room.
func (t *tx) unlistThread(thread uint64, rec *fsmpb.Room) {
	t.remove(threadKey(rec.Parent, rec.RootSeq, thread))
	t.noteRemnant(thread, rec, roomKey(thread))
}

// eraseMessages deletes messages that an erased account has sent or requested,
// with their versions, and its reactions to other messages.
func (t *tx) eraseMessages(c *EraseMessages) *Result {
	switch {
	case !t.reader.account(c.Account).GetDeleted():
		return outdated("no deleted account has this ID")
	case len(c.Seqs) > MaxDelete:
		return tooMany("seqs", MaxDelete)
	}

	deleted := 0
	for _, seq := range c.Seqs {
		m := t.loadMessage(c.Room, seq)
		if m == nil {
			t.eraseKeptMessage(c.Room, seq, c.Account)
			continue
		}

		isErased := m.Sender == c.Account || t.erasedWith(m.parent, m.Message) == c.Account
		isDeleted := m.DeleteTimeMs != 0
		switch {
		case isErased && !isDeleted:
			t.removeVersions(c.Room, seq, m.Message)
			t.deleteMessage(m)
			deleted++
		case isErased && m.Versions > 0: // members see no change
			t.charge(messagePayer(m.Message), -m.VersionBytes)
			t.removeVersions(c.Room, seq, m.Message)
			t.put(messageKey(c.Room, seq), m.Message)
		case !isDeleted && t.has(reactionsKey(c.Room, seq, c.Account)):
			t.removeReactionsOf(m, c.Account)
		}
	}

	t.countReplies(c.Room, t.room(c.Room), -deleted)
	return &Result{Account: c.Account}
}

// cleanAccount removes a part of the data that only an erased account could
// read.
func (t *tx) cleanAccount(c *CleanAccount) *Result {
	if !t.reader.account(c.Account).GetDeleted() {
		return outdated("no deleted account has this ID")
	}
	if t.has(revocationKey(0, c.Account)) { // it writes events that are removed below
		t.cleanRevocation(&CleanRevocation{Account: c.Account})
		return &Result{Account: c.Account}
	}

	removed := 0
	prefixes := [][]byte{
		hidePrefix(c.Account), allListsPrefix(c.Account), followerPrefix(c.Account), followedPrefix(c.Account),
	}
	for _, prefix := range prefixes {
		t.scanPrefix(prefix, func(k, _ []byte) bool {
			t.remove(append([]byte(nil), k...))
			if k[0] == keyFollower {
				thread := parseFollowerKey(k)
				t.remove(threadFollowerKey(thread, c.Account))
			}
			if isInList(k, listImposed) {
				t.eraseReason(parseRestrictionKey(k))
			}
			if isInList(k, listReports) {
				report := parseAccountReportKey(k)
				t.eraseFromReport(report, c.Account)
				removed += maxCleanup / maxReportsPerStep
			}
			removed++
			return removed < maxCleanup
		})
	}

	if removed == 0 {
		t.removeAll(hiddenEventPrefix(c.Account))
		t.removeAll(accountEventPrefix(c.Account))
		t.leavePool(c.Account)
		t.remove(erasedAccountKey(c.Account))
	}
	return &Result{Account: c.Account}
}

// DeletedRooms returns deleted rooms that still have data.
func (v *View) DeletedRooms() ([]uint64, error) { return v.lastNumbers(deletedRoomPrefix()), v.err }

// ExpiringThreads returns up to limit threads of a room that can have expired
// messages. Replies are younger than their root message, so these are the
// threads whose root has expired. Only roots with numbers greater than above
// count. next is the value of above for the following call, and 0 at the end.
func (v *View) ExpiringThreads(room, above uint64, limit int) (threads []uint64, next uint64, err error) {
	first := v.room(room).GetFirstSeq()
	if first <= above+1 {
		return nil, 0, v.err
	}

	lower := threadRootPrefix(room, above+1)
	upper := threadRootPrefix(room, first)
	more := v.scanLimited(lower, upper, limit, func(k, _ []byte) bool {
		rootSeq, thread := parseThreadKey(k)
		threads = append(threads, thread)
		next = rootSeq
		return true
	})
	if !more {
		next = 0
	}
	return threads, next, v.err
}

// RoomsAfter returns the IDs of up to limit rooms whose IDs are greater than
// room, in ascending order. It omits threads.
func (v *View) RoomsAfter(room uint64, limit int) (rooms []uint64, err error) {
	v.scan(keyAfter(roomKey(room)), kindEnd(keyRoom), func(k, value []byte) bool {
		var rec fsmpb.Room
		if v.decode(k, value, &rec) && rec.Kind != Thread {
			rooms = append(rooms, parseIDKey(k))
		}
		return len(rooms) < limit
	})
	return rooms, v.err
}

// FirstUnexpired returns the number of the first message of a room that has not
// expired at nowMS. expired reports whether the room still has messages before
// that number. nowMS may be later than log time. settings are those of the
// cluster.
func (v *View) FirstUnexpired(room uint64, nowMS int64, settings *Settings) (seq uint64, expired bool, err error) {
	rec := v.room(room)
	if rec == nil || rec.DeleteTimeMs != 0 {
		return 0, false, v.err
	}
	retention := expiryMS(v.parentOf(rec), settings)
	first := firstSeq(rec)
	if retention == 0 {
		return first, false, v.err
	}

	// A binary search that begins with the first message, which has not expired
	// in most rooms. After ResetForNewCluster, messages can have times in the
	// future. They expire with the next message that has a possible time.
	low := first
	high := rec.LastSeq + 1
	for middle := low; low < high; middle = low + (high-low)/2 {
		seq := middle
		m := v.message(room, middle)
		for seq+1 < high && m.GetTimeMs() > max(nowMS, v.meta.TimeMs) {
			seq++
			m = v.message(room, seq)
		}
		if m != nil && nowMS-m.TimeMs > retention {
			low = seq + 1
		} else {
			high = middle
		}
	}
	return low, low > first, v.err
}
