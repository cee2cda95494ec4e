package state

import (
	"bytes"
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// A deleted room leaves its record, those of its threads, and the records of
// accounts about them, so that a client learns of the deletion however late it
// resumes. With thousands of rooms a day, these remnants would grow for good. So
// a room with a lifetime lists them, and loses them after EndedRoomMemory.

// noteRemnant lists a record that would outlast a room or thread, which may be
// nil. k is a roomKey of a thread, a hiddenEventKey, or a memberKey that stands
// for all records of its account about its room or thread.
func (t *tx) noteRemnant(room uint64, rec *fsmpb.Room, k []byte) {
	if t.parentOf(rec).GetDeleteAfterMs() == 0 {
		return
	}
	if entry := remnantKey(cmp.Or(rec.Parent, room), k); !t.has(entry) {
		t.set(entry, nil)
	}
}

// listEndedRoom prepares forgetRoom for a room or thread that cleanRoom has
// finished.
func (t *tx) listEndedRoom(room uint64, rec *fsmpb.Room) {
	if t.parentOf(rec).GetDeleteAfterMs() == 0 {
		return
	}

	t.removeDetailsEntries(room)
	if rec.Kind != Thread {
		t.set(endedRoomKey(rec.DeleteTimeMs, room), nil)
	}
}

func (t *tx) removeDetailsEntries(room uint64) {
	details := t.details(room)
	t.removeEntry(roomEventKey, room, cursor.At(details.ChangeIndex, details.ChangeNumber))
	t.removeEntry(roomEventKey, room, cursor.At(details.ImportIndex, details.ImportNumber))
}

// removeEntry removes an entry from an index of changes, unless the position is
// zero.
func (t *tx) removeEntry(keyOf func(owner uint64, p Position) []byte, owner uint64, p Position) {
	if p != (Position{}) {
		t.remove(keyOf(owner, p))
	}
}

func (t *tx) removeExisting(keys ...[]byte) {
	for _, k := range keys {
		if t.has(k) {
			t.remove(k)
		}
	}
}

// maxForgottenMembers is the number of accounts in one ForgetRoom.
const maxForgottenMembers = 100

// forgetRoom removes some remnants of a deleted room, and at last its record.
func (t *tx) forgetRoom(c *ForgetRoom) *Result {
	k := endedRoomKey(t.room(c.Room).GetDeleteTimeMs(), c.Room)
	switch {
	case len(c.Accounts) > maxForgottenMembers:
		return tooMany("accounts", maxForgottenMembers)
	case !t.has(k):
		return &Result{}
	}

	if t.forgetAccounts(c.Room, c.Accounts) && c.Last && t.forgetRemnants(c.Room) {
		t.remove(roomKey(c.Room))
		t.remove(k)
	}
	return &Result{}
}

// forgetRemnants removes the first listed remnants of a room, and reports whether
// these were all.
func (t *tx) forgetRemnants(room uint64) (isDone bool) {
	var entries [][]byte
	t.scanPrefix(remnantPrefix(room), func(entry, _ []byte) bool {
		entries = append(entries, bytes.Clone(entry))
		return len(entries) < maxCleanup
	})

	for _, entry := range entries {
		if len(t.changes) >= 2*maxCleanup || !t.forgetRemnant(parseRemnantKey(entry)) {
			return false
		}
		t.remove(entry)
	}
	return len(entries) < maxCleanup
}

func (t *tx) forgetRemnant(k []byte) (isDone bool) {
	switch k[0] {
	case keyMember:
		return t.forgetAccount(parseMemberKey(k), parseIDKey(k))
	case keyRoom:
		return t.forgetThread(parseIDKey(k))
	default:
		t.remove(k)
		return true
	}
}

func (t *tx) forgetThread(thread uint64) (isDone bool) {
	if t.has(deletedRoomKey(thread)) { // its cleanup has fallen behind
		t.cleanRoom(&CleanRoom{Room: thread})
		return false
	}

	followers := t.firstIDs(threadFollowerPrefix(thread), maxForgottenMembers)
	if !t.forgetAccounts(thread, followers) || len(followers) == maxForgottenMembers {
		return false
	}

	t.removeDetailsEntries(thread)
	t.removeExisting(detailsKey(thread), roomKey(thread))
	return true
}

func (t *tx) forgetAccounts(room uint64, accounts []uint64) (isDone bool) {
	for _, account := range accounts {
		if len(t.changes) >= 2*maxCleanup || !t.forgetAccount(room, account) {
			return false
		}
	}
	return true
}

// forgetAccount removes the records of an account about a room or thread.
func (t *tx) forgetAccount(room, account uint64) (isDone bool) {
	hidden := t.firstIDs(hideRoomPrefix(account, room), maxCleanup)
	for _, seq := range hidden {
		t.remove(hideKey(account, room, seq))
	}
	if len(hidden) == maxCleanup {
		return false
	}

	m := t.storedMember(account, room)
	if m == nil {
		m = t.follower(account, room)
	}
	if t.has(threadFollowerKey(room, account)) {
		t.remove(threadFollowerKey(room, account))
		t.remove(followedKey(account, m.FollowSlot))
	}

	t.removeEntry(roomEventKey, room, lastChange(m))
	t.removeEntry(accountEventKey, account, lastChange(m))
	t.removeEntry(accountEventKey, account, restrictionPosition(m))
	t.removeEntry(accountEventKey, account, cursor.At(m.SettingsIndex, m.SettingsNumber))
	t.removeExisting(memberKey(account, room), followerKey(account, room))
	t.removeExisting(requestedKey(account, room), editedKey(account, room))
	return true
}

// NextForgetRoom returns the next command for the rooms with a lifetime that
// were deleted before a time, or nil. It searches from a position, which it
// advances.
//
// Only the index of the room's changes has the members who left before the room
// got its lifetime. A command cannot scan it, because it is not cached.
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
