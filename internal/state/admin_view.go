package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// The lists in this file are for operators.

// ManagedRooms calls f for each room whose ID is greater than above, until f
// returns false. A direct room has its users in OtherMembers. If account is not
// 0, it calls f for the rooms in which this account has a role instead. The rooms
// have no LastMessage. ManagedRooms examines at most limit rooms. next is the
// value of above for the following call, and 0 at the end.
func (v *View) ManagedRooms(account, above uint64, limit int, f func(Room) bool) (next uint64, err error) {
	prefix := kindPrefix(keyRoom)
	if account != 0 {
		prefix = memberPrefix(account)
	}

	return v.scanIDs(prefix, above, limit, func(id uint64, _ []byte) bool {
		rec := v.room(id)
		if !isManaged(rec) {
			return true
		}

		r := newRoom(id, rec, v.details(id))
		if account != 0 {
			r.Role = roleOf(rec, account, v.member(account, id))
			r.Peer = v.accountName(directPeer(rec, account))
		} else if rec.Kind == DirectRoom {
			r.OtherMembers = v.otherMembers(id, 0)
		}
		return r.Role == RoleNone || f(r)
	})
}

// HasRoom reports whether a room exists, and is neither deleted nor a thread.
func (v *View) HasRoom(room uint64) (bool, error) { return isManaged(v.room(room)), v.err }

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
			Room:           newRoom(parent, room, v.details(parent)),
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
