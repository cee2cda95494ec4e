package state

import (
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// A room with a lifetime is deleted when it has been idle for that time. A
// message must not write an index, so the room's entry in listLifetimes only
// says when its end can come at the earliest, and expireRooms moves the entry
// of a busy room.

// setLifetime gives a room a lifetime from now on, or with 0 removes it. The
// caller writes the record.
func (t *tx) setLifetime(room uint64, rec *fsmpb.Room, deleteAfterMS int64) {
	rec.DeleteAfterMs = deleteAfterMS
	rec.IdleSinceMs = 0
	t.restartLifetime(rec)
	t.listLifetime(room, rec)
}

// restartLifetime is for activity that does not change rec.MessageTimeMs. The
// caller writes the record.
func (t *tx) restartLifetime(rec *fsmpb.Room) {
	if rec.DeleteAfterMs != 0 {
		rec.IdleSinceMs = t.batch.meta.TimeMs
	}
}

// noteReply lets a new message in a thread restart the lifetime of its room.
func (t *tx) noteReply(thread *access) {
	if thread.parent.DeleteAfterMs == 0 {
		return
	}
	if parent := t.room(thread.rec.Parent); parent != nil { // thread.parent may be outdated
		t.restartLifetime(parent)
		t.put(roomKey(thread.rec.Parent), parent)
	}
}

func lifetimeEndMS(rec *fsmpb.Room) int64 {
	return max(rec.IdleSinceMs, rec.MessageTimeMs) + rec.DeleteAfterMs
}

// listLifetime moves, adds or removes the entry of a room. A room on a legal
// hold has none. The caller writes the record.
func (t *tx) listLifetime(room uint64, rec *fsmpb.Room) {
	if rec.ExpiryCheckMs != 0 {
		t.remove(lifetimeKey(rec.ExpiryCheckMs, room))
		rec.ExpiryCheckMs = 0
	}
	if rec.DeleteAfterMs != 0 && rec.DeleteTimeMs == 0 && !rec.LegalHold {
		rec.ExpiryCheckMs = lifetimeEndMS(rec)
		t.set(lifetimeKey(rec.ExpiryCheckMs, room), nil)
	}
}

// maxExpiredRooms is the number of rooms that one ExpireRooms examines.
const maxExpiredRooms = 100

// expireRooms deletes the first rooms whose lifetime has ended before a time.
func (t *tx) expireRooms(c *ExpireRooms) *Result {
	var rooms []uint64
	t.scanExpired(lifetimePrefix(), c.BeforeMs, maxExpiredRooms, func(k []byte) { rooms = append(rooms, lastNumber(k)) })

	for _, room := range rooms {
		switch rec := t.room(room); {
		case rec == nil: // t.err has the reason
		case lifetimeEndMS(rec) < c.BeforeMs:
			t.removeRoom(room, rec)
		default:
			t.listLifetime(room, rec)
			t.put(roomKey(room), rec)
		}
	}
	return &Result{}
}

// HasLifetimesBefore reports whether [ExpireRooms] with this time would examine
// a room. It searches from a position, which it advances.
func (v *View) HasLifetimesBefore(beforeMS int64, at *ExpiryPosition) (bool, error) {
	return v.findExpired(lifetimePrefix(), beforeMS, at)
}

// A deleted room leaves its record and its ended memberships, so that a client
// learns of the deletion however late it resumes. With thousands of rooms a
// day, these would grow for good. So a room with a lifetime loses them after
// EndedRoomMemory.

// listEndedRoom prepares forgetRoom for a room that cleanRoom has finished.
// details is its last record.
func (t *tx) listEndedRoom(room uint64, rec *fsmpb.Room, details *fsmpb.RoomDetails) {
	if rec.DeleteAfterMs == 0 {
		return
	}

	t.removeEntry(roomEventKey, room, cursor.At(details.ChangeIndex, details.ChangeNumber))
	t.removeEntry(roomEventKey, room, cursor.At(details.ImportIndex, details.ImportNumber))
	t.set(endedRoomKey(rec.DeleteTimeMs, room), nil)
}

// removeEntry removes an entry from an index of changes, unless the position is
// zero.
func (t *tx) removeEntry(keyOf func(owner uint64, p Position) []byte, owner uint64, p Position) {
	if p != (Position{}) {
		t.remove(keyOf(owner, p))
	}
}

// maxForgottenMembers is the number of accounts in one ForgetRoom.
const maxForgottenMembers = 100

// forgetRoom removes the ended memberships of a deleted room, and at last its
// record.
func (t *tx) forgetRoom(c *ForgetRoom) *Result {
	k := endedRoomKey(t.room(c.Room).GetDeleteTimeMs(), c.Room)
	switch {
	case len(c.Accounts) > maxForgottenMembers:
		return tooMany("accounts", maxForgottenMembers)
	case !t.has(k):
		return &Result{}
	}

	for _, account := range c.Accounts {
		t.forgetMember(c.Room, account)
	}
	if c.Last {
		t.remove(roomKey(c.Room))
		t.remove(k)
	}
	return &Result{}
}

func (t *tx) forgetMember(room, account uint64) {
	m := t.storedMember(account, room)
	if m == nil {
		return
	}

	t.removeEntry(roomEventKey, room, lastChange(m))
	t.removeEntry(accountEventKey, account, lastChange(m))
	t.removeEntry(accountEventKey, account, restrictionPosition(m))
	t.removeEntry(accountEventKey, account, cursor.At(m.SettingsIndex, m.SettingsNumber))
	for _, k := range [][]byte{memberKey(account, room), requestedKey(account, room), editedKey(account, room)} {
		if t.has(k) {
			t.remove(k)
		}
	}
}

// NextForgetRoom returns the next command for the rooms with a lifetime that
// were deleted before a time, or nil. It searches from a position, which it
// advances.
//
// The index of the room's changes is the only list of its former members. A
// command cannot scan it, because it is not cached.
func (v *View) NextForgetRoom(beforeMS int64, at *ExpiryPosition) (*ForgetRoom, error) {
	if found, err := v.findExpired(endedRoomPrefix(), beforeMS, at); !found {
		return nil, err
	}

	c := &ForgetRoom{Room: lastNumber(at.key), Last: true}
	v.scanPrefix(roomEventPrefix(c.Room), func(k, value []byte) bool {
		if account := decodeAs[fsmpb.RoomEvent](&v.reader, k, value).GetMember(); account != 0 {
			c.Accounts = append(c.Accounts, account)
		}
		c.Last = len(c.Accounts) < maxForgottenMembers
		return c.Last
	})
	return c, v.err
}
