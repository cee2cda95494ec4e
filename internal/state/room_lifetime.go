package state

import "example.com/chat/internal/state/fsmpb"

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

// isOverdue reports whether the next ExpireRooms deletes a room, which may be nil.
func (t *tx) isOverdue(rec *fsmpb.Room) bool {
	return rec.GetExpiryCheckMs() != 0 && lifetimeEndMS(rec) <= t.batch.meta.TimeMs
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
