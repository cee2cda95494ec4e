package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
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
		r, err := v.ManagedRoom(id)
		return err != nil || f(r) // the view keeps an error of the store
	})
}

// ManagedRoom returns a room as in [View.ManagedRooms], or [chaterr.ErrNoSuchRoom].
func (v *View) ManagedRoom(id uint64) (Room, error) {
	rec := v.room(id)
	if !isManaged(rec) {
		return Room{}, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
	}

	r := v.listedRoom(id, rec)
	if rec.Kind == DirectRoom {
		r.OtherMembers = v.otherMembers(id, 0)
	}
	return r, v.err
}

func (v *View) listedRoom(id uint64, rec *fsmpb.Room) Room {
	details := v.details(id)
	r := newManagedRoom(id, rec, details)
	if rec.KeepsVersions || details.RecordKeepingTimeMs == 0 {
		return r
	}

	rooms := append([]uint64{id}, v.firstIDs(threadPrefix(id), maxPreviewRooms)...)
	r.HasVersions = slices.ContainsFunc(rooms, func(room uint64) bool { return v.countEntries(versionPrefix(room), 1) > 0 })
	return r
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
	r = v.listedRoom(id, rec)
	r.Role = roleOf(rec, account, m)
	r.Peer = v.accountName(directPeer(rec, account))

	// Nobody appears in a direct room, but a third user has a record only as an author.
	hasWritten := m.GetAppearedIndex() != 0 || m.GetPostedIndex() != 0 || (m != nil && rec.Kind == DirectRoom)
	hasContent := hasWritten || v.has(requestedKey(account, id))
	return r, r.Role != RoleNone || hasContent
}

// HasRoom reports whether a room exists, and is neither deleted nor a thread.
func (v *View) HasRoom(room uint64) (bool, error) { return isManaged(v.room(room)), v.err }

// IsDeletedRoom reports whether a room was deleted, and is not yet forgotten.
func (v *View) IsDeletedRoom(room uint64) (bool, error) {
	rec := v.room(room)
	return rec.GetDeleteTimeMs() != 0 && rec.Kind != Thread, v.err
}

// IsDeletedRoomName reports whether a deleted public room holds a name. A renamed
// room holds its former name, too, but then somebody pays for that.
func (v *View) IsDeletedRoomName(skeleton string) (bool, error) {
	rec := v.skeleton(roomSkeletonHash("", skeleton))
	return rec.DeleteTimeMs != nil && rec.Payer == 0, v.err
}

// DeletionPreview is what [AdminDeleteAccount] would find for a name.
type DeletionPreview struct {
	IsDeleted  bool // a deleted account holds the name
	IsErasable bool // an erasure would find a deleted account

	// These are rooms whose hold forbids the deletion and the erasure, or 0.
	HeldRoom, ErasureHeldRoom uint64

	// The account owns these rooms, or is the last member of these private rooms.
	Owned, Abandoned RoomSample

	DeletedDirectRooms int // that have no other user
}

// RoomSample counts rooms, and names the first ones.
type RoomSample struct {
	Count int
	Names []string
}

func (s *RoomSample) add(rec *fsmpb.Room) {
	s.Count++
	if len(s.Names) < maxPreviewNames {
		s.Names = append(s.Names, rec.Name)
	}
}

// maxPreviewRooms is the number of rooms or threads that a preview examines.
const maxPreviewRooms = 10_000

// PreviewDeletion examines the present and the deleted accounts with a name.
func (v *View) PreviewDeletion(name string) (DeletionPreview, error) {
	erasable := v.skeleton(erasableNameHash(name)).ErasableAccounts
	p := DeletionPreview{IsDeleted: v.isDeletedName(name), IsErasable: len(erasable) > 0}

	var holds holdSearch
	if account := v.accountID(name); account != 0 {
		p.HeldRoom = holds.findHeldRoom(&v.reader, account)
		v.previewRooms(&p, account)
	}

	p.ErasureHeldRoom = p.HeldRoom
	for _, account := range erasable {
		if p.ErasureHeldRoom == 0 {
			p.ErasureHeldRoom = holds.findHeldRoom(&v.reader, account)
		}
	}
	return p, v.err
}

// previewRooms adds what the deletion of an account does to its rooms.
func (v *View) previewRooms(p *DeletionPreview, account uint64) {
	for _, room := range v.firstIDs(memberPrefix(account), maxPreviewRooms) {
		rec, _, rejection := v.membership(account, room)
		if rejection != nil {
			continue
		}

		left := proto.CloneOf(rec)
		left.Members--
		switch {
		case rec.Kind == DirectRoom && v.endsWith(rec, account):
			p.DeletedDirectRooms++
		case isAbandoned(left):
			p.Abandoned.add(rec)
		case rec.Owner == account:
			p.Owned.add(rec)
		}
	}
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
			Room:           v.roomOfReport(parent, room, &rec),
			MessageDeleted: m == nil || m.DeleteTimeMs != 0 || room.DeleteTimeMs != 0,
			ResolveTimeMS:  rec.ResolveTimeMs,
			Resolver:       v.accountName(rec.Resolver),
			Resolution:     rec.Resolution,
		})
	})
}

// roomOfReport returns the room of a report, with the names that it had at its
// deletion.
func (v *View) roomOfReport(id uint64, rec *fsmpb.Room, report *fsmpb.Report) Room {
	r := newManagedRoom(id, rec, v.details(id))
	r.Name = cmp.Or(r.Name, report.RoomName)
	r.DisplayName = cmp.Or(r.DisplayName, report.RoomDisplayName)
	if rec.Keyed {
		r.Key = r.Name
	}
	return r
}

// Sinks returns the sinks that are not suspended.
func (v *View) Sinks() (sinks []*Sink, err error) {
	return slices.DeleteFunc(v.sinks().Sinks, (*Sink).GetSuspended), v.err
}
