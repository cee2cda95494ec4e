package state

import (
	"cmp"
	"slices"
	"sync/atomic"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// A subscription follows all active rooms of its account, so their number needs
// a limit. The ActiveRooms record lists them, and all other memberships are
// archived. ROOMS.md has the rules.

// testRoomLimit replaces MaxActiveRooms unless it is 0.
var testRoomLimit atomic.Int32

// SetTestRoomLimit replaces [MaxActiveRooms] for all states of the process, so
// that tests need few rooms. 0 restores the limit. Do not call it while a
// cluster runs, or in a parallel test.
func SetTestRoomLimit(n int) { testRoomLimit.Store(int32(n)) }

func isFull(rooms []uint64) bool {
	return len(rooms) >= cmp.Or(int(testRoomLimit.Load()), MaxActiveRooms)
}

// archiveRoom archives a membership of the actor, or makes it active again.
func (t *tx) archiveRoom(c *ArchiveRoom) *Result {
	rec, m, r := t.actorMembership(c.Room)
	switch {
	case r != nil:
		return r
	case m.Archived != c.Restore:
		return &Result{Room: c.Room} // no change
	case c.Restore:
		t.restore(c.Room, rec, t.account, m)
	case rec.Members > MaxArchiveMembers:
		return limitReached("a room with more than %d members cannot be archived; mute it or leave it", MaxArchiveMembers)
	default:
		t.unlistActive(t.account, c.Room)
		t.setArchived(c.Room, rec, t.account, m, true)
	}

	t.put(roomKey(c.Room), rec)
	return &Result{Room: c.Room}
}

// archiveForAll archives a room for all its members, or makes it active for all.
// A member who still has to read an answer keeps the room until then. The caller
// limits the number of members.
func (t *tx) archiveForAll(room uint64, rec *fsmpb.Room, archived bool) {
	changes := rec.ArchivedForAll != archived
	rec.ArchivedForAll = archived

	accounts := slices.Clone(rec.Archived)
	if archived {
		accounts = t.lastNumbers(rosterPrefix(room))
	}
	for _, account := range accounts {
		m := t.member(account, room)
		switch {
		case m == nil, m.Left, m.Archived == archived, t.activeAccount(account) == nil:
			continue
		case archived && t.awaitsAnswer(room, rec, account, m):
			if !m.ArchivesWhenRead {
				m.ArchivesWhenRead = true
				t.put(memberKey(account, room), m)
			}
			continue
		case archived:
			t.unlistActive(account, room)
			t.setArchived(room, rec, account, m, true)
		default:
			t.restore(room, rec, account, m)
		}
		changes = true
	}

	if changes {
		t.put(roomKey(room), rec)
	}
}

// awaitsAnswer reports whether a member takes part in a conversation, and has not
// read all of it. The others of a team have never looked at the room.
func (t *tx) awaitsAnswer(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) bool {
	takesPart := rec.Members <= 2 || m.ReadTimeMs != 0 || m.SentSeq != 0
	a := access{account: account, room: room, rec: rec, member: m}
	return t.batch.meta.Level >= 4 && takesPart && t.hasUnread(&a)
}

// maxUncountedMessages is the number of messages that hasUnreadMessage examines.
const maxUncountedMessages = 10

// hasUnread reports whether a room or its followed threads have something unread
// for a member.
func (t *tx) hasUnread(a *access) bool {
	return t.hasUnreadMessage(a) || t.hasUnreadThreadWith(a.account, a.room, func(thread *access) bool {
		return thread.member.Settings.GetMarkedUnread() || t.hasUnreadMessage(thread)
	})
}

// hasUnreadMessage is hasUnread for one room or thread. If many of the last
// messages do not count, it returns true.
func (t *tx) hasUnreadMessage(a *access) bool {
	first := max(readSeq(a.rec, a.member)+1, a.firstReadable())
	for seq := a.rec.LastSeq; seq >= first; seq-- {
		m := t.message(a.room, seq)
		counts := m != nil && !m.Silent && m.DeleteTimeMs == 0 && m.Sender != a.account &&
			!t.blocks(a.account, m.Sender) && !t.has(hideKey(a.account, a.room, seq))
		if counts || a.rec.LastSeq-seq == maxUncountedMessages {
			return true
		}
	}
	return t.hasAddedMention(a)
}

// archiveIfRead completes archiveForAll for a member who has read the last answer.
// a is the access to the room, or to one of its threads.
func (t *tx) archiveIfRead(a *access) {
	parent := access{account: a.account, room: cmp.Or(a.rec.Parent, a.room), rec: a.parent, member: a.parentMember}
	isDue := parent.member.ArchivesWhenRead && parent.rec.ArchivedForAll && parent.rec.Members <= MaxArchiveMembers
	if !isDue || t.hasUnread(&parent) {
		return
	}

	t.unlistActive(a.account, parent.room)
	t.setArchived(parent.room, parent.rec, a.account, parent.member, true)
	t.put(roomKey(parent.room), parent.rec)
}

// joinsArchived reports whether a new member gets a room in the archive. rec
// already counts the member. Users who join by themselves want to see the room.
func (t *tx) joinsArchived(rec *fsmpb.Room, account uint64) bool {
	return rec.ArchivedForAll && rec.Members <= MaxArchiveMembers && account != t.account
}

// restoreAll makes a room active for its archived members, because a message
// needs their attention. a is the access of the actor to this room or to one of
// its threads. The caller emits the event of the message afterwards, so that
// their subscriptions receive it. Members who block the actor do not see the
// message, so the room stays in their archive.
func (t *tx) restoreAll(a *access) {
	rec := a.parent
	room := cmp.Or(a.rec.Parent, a.room)
	if len(rec.Archived) == 0 && !rec.ArchivedForAll {
		return
	}

	rec.ArchivedForAll = false
	for _, account := range slices.Clone(rec.Archived) { // at most MaxArchiveMembers
		m := a.parentMember // the caller may write its copy later
		if account != a.account {
			m = t.member(account, room)
		}
		if m != nil && !t.blocks(account, a.account) {
			t.restore(room, rec, account, m)
			t.restored++
		}
	}
	t.put(roomKey(room), rec)
}

// restore makes an archived membership active. The caller writes the record of
// the room.
func (t *tx) restore(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	t.listActive(room, rec, account, m)
	t.setArchived(room, rec, account, m, false)
}

// acceptDirectRoom stops counting a direct room of an account among those that
// other users have opened. It ignores other rooms.
func (t *tx) acceptDirectRoom(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	if !m.GetByStranger() {
		return
	}
	m.ByStranger = false
	if !m.Archived {
		t.unlistActive(account, room)
		t.listActive(room, rec, account, m)
	}
	t.put(memberKey(account, room), m)
}

// setArchived announces that a membership is archived or active, and writes its
// record. The caller changes ActiveRooms, and writes the record of the room.
func (t *tx) setArchived(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member, archived bool) {
	change := &fsmpb.AccountEvent{Change: &fsmpb.AccountEvent_Restored{Restored: room}}
	m.Archived = archived
	m.ArchivesWhenRead = false
	if archived {
		change.Change = &fsmpb.AccountEvent_Archived{Archived: room}
		change.JoinIndex = m.Index
		rec.Archived = append(rec.Archived, account)
	} else {
		rec.Archived = slices.DeleteFunc(rec.Archived, func(a uint64) bool { return a == account })
	}

	p := t.recordAccountChange(change, archivePosition(m), newArchiveEvent(account, room, archived))
	m.ArchiveIndex = p.Index
	m.ArchiveNumber = p.Number
	t.put(memberKey(account, room), m)
}

// forgetArchiveState makes a membership that ends neither active nor archived.
// The caller writes rec and m.
func (t *tx) forgetArchiveState(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	if m.Archived {
		rec.Archived = slices.DeleteFunc(rec.Archived, func(a uint64) bool { return a == account })
	} else {
		t.unlistActive(account, room)
	}

	if m.ArchiveIndex != 0 {
		t.remove(accountEventKey(account, archivePosition(m)))
	}
	m.Archived = false
	m.ArchiveIndex = 0
	m.ArchiveNumber = 0
}

func archivePosition(m *fsmpb.Member) Position { return cursor.At(m.ArchiveIndex, m.ArchiveNumber) }

func newArchiveEvent(account, room uint64, archived bool) Event {
	return Event{Kind: ArchiveChanged, Account: account, Room: room, Object: archived}
}

// mayJoin reports whether an account stays within its limit of large rooms if
// it joins a room. Other rooms have no limit.
func (r *reader) mayJoin(account uint64, rec *fsmpb.Room) bool {
	return rec.Members < MaxArchiveMembers || !isFull(r.activeRooms(account).Large)
}

// activeRooms returns an empty record if the account has none.
func (r *reader) activeRooms(account uint64) *fsmpb.ActiveRooms {
	active := &fsmpb.ActiveRooms{}
	r.get(r.lookupActiveRoomsKey(account), active)
	return active
}

// activeRoomIDs returns the rooms of all lists of activeRooms.
func (r *reader) activeRoomIDs(account uint64) []uint64 {
	active := r.activeRooms(account)
	return slices.Concat(active.ByStrangers, active.Usual, active.Large)
}

// ArchivedRooms calls f for each archived room of an account whose ID is less
// than below, newest first, until f returns false. With 0, it begins with the
// newest room. It examines at most limit memberships, including those that are
// active or have ended. next is the value of below for the following call, and
// 0 at the end.
func (v *View) ArchivedRooms(account, below uint64, limit int, f func(Room) bool) (next uint64, err error) {
	f = v.limitCounts(f)
	it := v.newSeqIterator(memberPrefix(account), 1, below-1, true)
	defer it.close()

	for more := true; it.value != nil; it.move(it.iter.Prev) {
		limit--
		if !more || limit < 0 {
			return next, v.err
		}
		next = it.seq
		var m fsmpb.Member
		if v.decode(it.iter.Key(), it.value, &m) && m.Archived {
			rec := v.room(next)
			more = !isVisible(rec, &m) || f(v.roomView(next, rec, account, &m))
		}
	}
	return 0, v.err
}
