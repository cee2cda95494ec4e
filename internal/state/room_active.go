package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/encoding/protowire"

	"example.com/chat/internal/state/fsmpb"
)

// maxArchiveCandidates is the number of rooms among which a command chooses the
// one that it archives.
const maxArchiveCandidates = 8

// activeList points to one of the lists in an ActiveRooms record.
//
// A full list has to find a read room, and reading all its rooms for each new
// one would be too slow. So its first rooms are "kept": a command has seen that
// they are more than interestRead, and the next commands skip them.
type activeList struct {
	rooms *[]uint64
	kept  *uint32
}

// listsOf returns all lists of a record. The list of large rooms is never
// shortened, so it needs no kept rooms.
func listsOf(active *fsmpb.ActiveRooms) (usual, byStrangers, large activeList) {
	usual = activeList{&active.Usual, &active.UsualKept}
	byStrangers = activeList{&active.ByStrangers, &active.ByStrangersKept}
	large = activeList{&active.Large, new(uint32)}
	return usual, byStrangers, large
}

func (l activeList) remove(i int) {
	*l.rooms = slices.Delete(*l.rooms, i, i+1)
	if i < int(*l.kept) {
		*l.kept--
	}
}

// listActive adds a room to the active rooms of an account, and archives
// another room if the list is full. It writes neither rec nor m.
func (t *tx) listActive(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	if t.activeAccount(account) == nil {
		return
	}

	active := t.activeRooms(account)
	list, byStrangers, large := listsOf(active)
	if m.ByStranger {
		list = byStrangers
	} else if fitsLargeList(rec, active) {
		list = large
	}

	if isFull(*list.rooms) {
		t.keepUnread(account, active, list)
		t.shortenList(account, active, list)
	}
	*list.rooms = append(*list.rooms, room)
	t.put(activeRoomsKey(account), active)
}

func fitsLargeList(rec *fsmpb.Room, active *fsmpb.ActiveRooms) bool {
	return rec.Members > MaxArchiveMembers && !isFull(active.Large)
}

// keepUnread extends the kept rooms of a list up to the first room that the
// list can lose without harm.
func (t *tx) keepUnread(account uint64, active *fsmpb.ActiveRooms, list activeList) {
	if t.batch.meta.Level < 3 {
		return
	}

	for _, room := range (*list.rooms)[*list.kept:] {
		a := t.candidate(account, room)
		if a == nil || a.interest() <= interestRead || fitsLargeList(a.rec, active) {
			return
		}
		*list.kept++
	}
}

// shortenList takes one room out of a list of active. The candidates are the
// first rooms that are not kept, or else the first of all. Those before the
// chosen room move to the end, so that the next call examines others. The room
// is archived, unless it has become too large.
func (t *tx) shortenList(account uint64, active *fsmpb.ActiveRooms, list activeList) {
	first := int(*list.kept)
	if first == len(*list.rooms) {
		first = 0
	}

	var best *access
	var at int
	for i := first; i < min(len(*list.rooms), first+maxArchiveCandidates); i++ {
		a := t.candidate(account, (*list.rooms)[i])
		if a == nil {
			return
		}
		if fitsLargeList(a.rec, active) {
			active.Large = append(active.Large, a.room)
			list.remove(i)
			return
		}
		if best == nil || archivesBefore(a, best) {
			best = a
			at = i
		}
	}

	t.setArchived(best.room, best.rec, account, best.member, true)
	t.put(roomKey(best.room), best.rec)

	list.remove(at)
	rooms := *list.rooms
	*list.rooms = slices.Concat(rooms[:first], rooms[at:], rooms[first:at])
}

// candidate returns the records of an active room. After nil, t.err has the
// reason.
func (t *tx) candidate(account, room uint64) *access {
	a := &access{room: room, rec: t.room(room), member: t.member(account, room)}
	if a.rec == nil || a.member == nil {
		return nil
	}
	return a
}

// archivesBefore reports whether room a is a better choice for the archive than
// room b.
func archivesBefore(a, b *access) bool {
	if a.interest() != b.interest() {
		return a.interest() < b.interest()
	}
	return activityTime(a.rec) < activityTime(b.rec)
}

// interest ranks the reasons to keep a room active. The room with the lowest
// rank is archived first.
type interest int

const (
	interestDeleted interest = iota
	interestRead
	interestUnread
	interestFavorite
	interestLarge
)

func (a *access) interest() interest {
	switch m := a.member; {
	case a.rec.DeleteTimeMs != 0:
		return interestDeleted
	case a.rec.Members > MaxArchiveMembers:
		return interestLarge
	case m.Settings.GetFavorite():
		return interestFavorite
	case readSeq(a.rec, m) < a.rec.LastSeq, m.ReadEdit != a.rec.LastEdit, m.Settings.GetMarkedUnread():
		return interestUnread
	default:
		return interestRead
	}
}

// activityTime returns the time of the last message of a room, or else that of
// its creation.
func activityTime(rec *fsmpb.Room) int64 {
	return cmp.Or(rec.MessageTimeMs, rec.ImportedTimeMs, rec.CreateTimeMs)
}

// releaseRead moves a kept room to the end of its list once it is read.
func (t *tx) releaseRead(a *access) {
	if a.interest() > interestRead || !t.hasKeptRooms(a.account) {
		return
	}

	active := t.activeRooms(a.account)
	usual, byStrangers, _ := listsOf(active)
	for _, list := range []activeList{usual, byStrangers} {
		if i := slices.Index((*list.rooms)[:*list.kept], a.room); i >= 0 {
			list.remove(i)
			*list.rooms = append(*list.rooms, a.room)
			t.put(activeRoomsKey(a.account), active)
		}
	}
}

// hasKeptRooms reports whether a list of an account has kept rooms. Each message
// asks this, so it does not decode the lists. The numbers of kept rooms are the
// only varints of the record, and are missing while they are 0.
func (r *reader) hasKeptRooms(account uint64) (found bool) {
	r.readValue(r.lookupActiveRoomsKey(account), func(v []byte) error {
		for len(v) > 0 && !found {
			_, wireType, n := protowire.ConsumeField(v)
			if n < 0 {
				return protowire.ParseError(n)
			}
			found = wireType == protowire.VarintType
			v = v[n:]
		}
		return nil
	})
	return found
}

// unlistActive removes a room from the active rooms of an account.
func (t *tx) unlistActive(account, room uint64) {
	active := t.activeRooms(account)
	usual, byStrangers, large := listsOf(active)
	for _, list := range []activeList{usual, byStrangers, large} {
		if i := slices.Index(*list.rooms, room); i >= 0 {
			list.remove(i)
			t.put(activeRoomsKey(account), active)
		}
	}
}
