package state

import (
	"fmt"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// A room can keep the versions of its messages (message_version.go), and can be
// on a legal hold. The hold stops all that would remove messages or versions:
// retention waits, and the deletion of the room or of an author is rejected.

// adminSetRecordKeeping changes whether any room keeps versions, and whether it
// is on hold. Members learn only the former.
func (t *tx) adminSetRecordKeeping(c *AdminSetRecordKeeping) *Result {
	rec := t.room(c.Room)
	if !isManaged(rec) {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}

	isHeld := rec.LegalHold
	setIfPresent(&isHeld, c.LegalHold)
	keeps := rec.KeepsVersions || isHeld
	setIfPresent(&keeps, c.KeepVersions)

	details := t.details(c.Room)
	changesRule := keeps != rec.KeepsVersions
	switch {
	case isHeld && !keeps:
		return onLegalHold("a room on hold must keep versions; end the hold, or omit keep_versions")
	case (changesRule || isHeld != rec.LegalHold) && t.isOvertaken(details.RecordKeepingTimeMs):
		return overtaken("room")
	}

	if r := t.setLegalHold(c.Room, rec, isHeld); r != nil {
		return r
	}
	rec.KeepsVersions = keeps
	details.RecordKeepingTimeMs = t.newestTime(details.RecordKeepingTimeMs)

	if changesRule {
		t.recordRoom(c.Room, rec, details)
	} else {
		t.put(detailsKey(c.Room), details)
		t.put(roomKey(c.Room), rec)
	}
	return &Result{Room: c.Room}
}

// setLegalHold begins or ends a hold. The caller writes the record of the room.
func (t *tx) setLegalHold(room uint64, rec *fsmpb.Room, isHeld bool) (rejection *Result) {
	switch {
	case isHeld == rec.LegalHold:
	case !isHeld:
		t.remove(legalHoldKey(room))
		t.noteRetentionChange(room)
	case t.countEntries(legalHoldPrefix(), MaxLegalHolds) == MaxLegalHolds:
		return limitReached("at most %d rooms can be on a legal hold; end another hold first", MaxLegalHolds)
	default:
		t.set(legalHoldKey(room), nil)
	}

	rec.LegalHold = isHeld
	t.listLifetime(room, rec)
	return nil
}

func onLegalHold(detail string) *Result {
	return &Result{Reason: fsmpb.Reason_REASON_LEGAL_HOLD, Detail: detail}
}

// checkRetentionChange returns a rejection if a member would change the retention
// of a room that keeps versions, and so could remove them. rules is nil if the update
// has none.
func (t *tx) checkRetentionChange(rec *fsmpb.Room, rules *Rules) *Result {
	describe := func(r *Rules) (isSet bool, ms int64) { return r != nil && r.RetentionMs != nil, r.GetRetentionMs() }
	wasSet, oldMS := describe(rec.Rules)
	isSet, newMS := describe(rules)
	if !rec.KeepsVersions || rules == nil || t.byApplication || (isSet == wasSet && newMS == oldMS) {
		return nil
	}
	return notAllowed("this room keeps a record, so only the application can change its retention; keep that rule as it is")
}

// expiryMS is retentionMS for a room, which may be nil. Nothing expires during a
// legal hold.
func expiryMS(rec *fsmpb.Room, s *Settings) int64 {
	if rec.GetLegalHold() {
		return 0
	}
	return retentionMS(rec.GetRules(), s)
}

// checkLegalHolds returns a rejection if an account has written or deleted a
// message in a room on hold. Even a deletion without an erasure would take its name
// from the record. The rejection names the room, so it is only for operators.
func (t *tx) checkLegalHolds(account uint64) *Result {
	room := t.holds.findHeldRoom(&t.reader, account)
	if room == 0 {
		return nil
	}
	return onLegalHold(fmt.Sprintf("the user is in the record of the room r%d; disable the account, or end the hold", room))
}

// holdSearch finds the holds that concern accounts. It reads the list of all holds
// at most once, so it belongs to one command or view. The zero value is ready to use.
type holdSearch struct {
	holds   []uint64 // sorted; nil until an account needs them
	cleared []uint64 // accounts that no hold concerns
}

// fewRooms is the number of rooms below which findHeldRoom examines those of the
// account without reading the list of holds.
const fewRooms = 100

// findHeldRoom returns a room on hold whose record the deletion or the erasure of
// an account may change, or 0.
func (s *holdSearch) findHeldRoom(r *reader, account uint64) uint64 {
	if slices.Contains(s.cleared, account) || r.countEntries(legalHoldPrefix(), 1) == 0 {
		return 0
	}

	for _, room := range s.candidates(r, account) {
		m := r.storedMember(account, room)
		hasWritten := m.GetSentSeq() != 0 || r.has(requestedKey(account, room)) || r.has(editedKey(account, room))
		if m == nil && !hasWritten {
			continue
		}
		if rec := r.room(room); rec.GetLegalHold() && (hasWritten || rec.Kind == DirectRoom) {
			return room
		}
	}

	s.cleared = append(s.cleared, account)
	return 0
}

// candidates returns at least the rooms of an account that are on hold. The work
// depends on the shorter of the two lists.
func (s *holdSearch) candidates(r *reader, account uint64) []uint64 {
	firstRooms := func(limit int) []uint64 {
		return slices.Concat(
			r.firstIDs(memberPrefix(account), limit),
			r.firstIDs(requestedPrefix(account), limit),
			r.firstIDs(editedPrefix(account), limit),
		)
	}
	if rooms := firstRooms(fewRooms); len(rooms) < fewRooms {
		return rooms
	}

	if s.holds == nil {
		s.holds = r.firstIDs(legalHoldPrefix(), MaxLegalHolds)
	}
	if rooms := firstRooms(len(s.holds)); len(rooms) < len(s.holds) {
		return slices.DeleteFunc(rooms, func(room uint64) bool { return !containsSorted(s.holds, room) })
	}
	return s.holds
}

// beginErasure lets the leader erase a deleted account, unless a hold forbids it.
func (t *tx) beginErasure(account uint64) (rejection *Result) {
	if r := t.checkLegalHolds(account); r != nil {
		return r
	}
	t.set(erasedAccountKey(account), nil)
	return nil
}

// newManagedRoom is newRoom for operators and the application.
func newManagedRoom(id uint64, rec *fsmpb.Room, d *fsmpb.RoomDetails) Room {
	r := newRoom(id, rec, d)
	r.LegalHold = rec.LegalHold
	return r
}
