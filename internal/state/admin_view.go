package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// The lists in this file are for operators.

// ManagedRooms calls f for each room that matches and whose ID is greater than
// above, until f returns false. A direct room has its users in OtherMembers. The
// rooms have no LastMessage. ManagedRooms examines at most limit matches. next is
// the value of above for the following call, and 0 at the end.
//
// If account is not 0, it calls f only for the rooms in which this account has a
// role, and for those in which its erasure may remove something.
func (v *View) ManagedRooms(account, above uint64, limit int, q *NameQuery, f func(Room) bool) (next uint64, err error) {
	if account != 0 {
		return v.managedRoomsOf(account, above, limit, q, f)
	}
	return v.listedRooms(kindPrefix(keyRoom), above, limit, q, f)
}

// HeldRooms is [View.ManagedRooms] for the rooms on a legal hold. With an
// account, its limit also counts the other rooms of that account.
func (v *View) HeldRooms(account, above uint64, limit int, q *NameQuery, f func(Room) bool) (next uint64, err error) {
	if account != 0 {
		return v.managedRoomsOf(account, above, limit, q, func(r Room) bool { return !r.LegalHold || f(r) })
	}
	return v.listedRooms(legalHoldPrefix(), above, limit, q, f)
}

// listedRooms reads the rooms whose IDs follow a prefix in the keys of a list.
func (v *View) listedRooms(prefix []byte, above uint64, limit int, q *NameQuery, f func(Room) bool) (next uint64, err error) {
	return v.searchRooms(q).scanIDs(prefix, above, limit, func(id uint64) bool {
		rec := v.room(id)
		if !isManaged(rec) {
			return true
		}

		r := newManagedRoom(id, rec, v.details(id))
		if rec.Kind == DirectRoom {
			r.OtherMembers = v.otherMembers(id, 0)
		}
		return f(r)
	})
}

// managedRoomsOf merges the two lists in which an erasure finds rooms; see
// [View.FormerRooms].
func (v *View) managedRoomsOf(account, above uint64, limit int, q *NameQuery, f func(Room) bool) (next uint64, err error) {
	var ids []uint64
	more := false
	for _, prefix := range [][]byte{memberPrefix(account), requestedPrefix(account)} {
		last, _ := v.searchRooms(q).scanIDs(prefix, above, limit, func(id uint64) bool { // v.err has the error
			ids = append(ids, id)
			return true
		})
		more = more || last != 0
	}
	slices.Sort(ids)
	ids = slices.Compact(ids)

	for i, id := range ids {
		r, isListed := v.managedRoomOf(account, id)
		isEnough := (isListed && !f(r)) || i+1 == limit
		if isEnough && (more || i+1 < len(ids)) {
			return id, v.err
		}
	}
	return 0, v.err
}

func (v *View) managedRoomOf(account, id uint64) (r Room, isListed bool) {
	rec := v.room(id)
	if !isManaged(rec) {
		return r, false
	}

	m := v.member(account, id)
	r = newManagedRoom(id, rec, v.details(id))
	r.Role = roleOf(rec, account, m)
	r.Peer = v.accountName(directPeer(rec, account))

	// Nobody appears in a direct room, but a third user has a record only as an author.
	hasWritten := m.GetAppearedIndex() != 0 || m.GetPostedIndex() != 0 || (m != nil && rec.Kind == DirectRoom)
	hasContent := hasWritten || v.has(requestedKey(account, id))
	return r, r.Role != RoleNone || hasContent
}

// HasRoom reports whether a room exists, and is neither deleted nor a thread.
func (v *View) HasRoom(room uint64) (bool, error) { return isManaged(v.room(room)), v.err }

// DeletionPreview is what [AdminDeleteAccount] would find for a name.
type DeletionPreview struct {
	IsDeleted  bool // a deleted account holds the name
	IsErasable bool // an erasure would find a deleted account

	// These are rooms whose hold forbids the deletion and the erasure, or 0.
	HeldRoom, ErasureHeldRoom uint64
}

// PreviewDeletion examines the present and the deleted accounts with a name.
func (v *View) PreviewDeletion(name string) (DeletionPreview, error) {
	erasable := v.skeleton(erasableNameHash(name)).ErasableAccounts
	p := DeletionPreview{IsDeleted: v.isDeletedName(name), IsErasable: len(erasable) > 0}

	var holds holdSearch
	if account := v.accountID(name); account != 0 {
		p.HeldRoom = holds.findHeldRoom(&v.reader, account)
	}

	p.ErasureHeldRoom = p.HeldRoom
	for _, account := range erasable {
		if p.ErasureHeldRoom == 0 {
			p.ErasureHeldRoom = holds.findHeldRoom(&v.reader, account)
		}
	}
	return p, v.err
}

// ManagedReport is a report with the data that only operators need.
type ManagedReport struct {
	Report
	TimeMS         int64
	Room           Room // of the message, or of its thread
	MessageDeleted bool
	ResolveTimeMS  int64 // 0 for an open report
	Resolver       string
	Resolution     string
}

// Reports calls f for each report whose ID is greater than above, until f
// returns false. resolved selects the resolved or the open reports. Reports
// examines at most limit reports. next is the value of above for the following
// call, and 0 at the end.
func (v *View) Reports(resolved bool, above uint64, limit int, f func(ManagedReport) bool) (next uint64, err error) {
	return v.scanIDs(kindPrefix(keyReport), above, limit, func(id uint64, value []byte) bool {
		var rec fsmpb.Report
		if !v.decode(reportKey(id), value, &rec) || (rec.ResolveTimeMs != 0) != resolved {
			return true
		}

		parent, _ := v.Parent(rec.Room) // v.err has the error
		room := v.room(parent)
		m := v.message(rec.Room, rec.Seq)
		return room == nil || f(ManagedReport{
			Report:         v.reportView(id, &rec),
			TimeMS:         rec.TimeMs,
			Room:           newManagedRoom(parent, room, v.details(parent)),
			MessageDeleted: m == nil || m.DeleteTimeMs != 0 || room.DeleteTimeMs != 0,
			ResolveTimeMS:  rec.ResolveTimeMs,
			Resolver:       v.accountName(rec.Resolver),
			Resolution:     rec.Resolution,
		})
	})
}

// Sinks returns the sinks that are not suspended.
func (v *View) Sinks() (sinks []*Sink, err error) {
	return slices.DeleteFunc(v.sinks().Sinks, (*Sink).GetSuspended), v.err
}
