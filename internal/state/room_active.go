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

// maxSkippedFavorites is the number of read favorites that a command passes to
// find another read room.
const maxSkippedFavorites = 100

// activeList points to one of the lists in an ActiveRooms record.
//
// A full list has to find a read room, and reading all its rooms for each new
// one would be too slow. So its first rooms are "kept": a command has seen that
// they are at least interestUnread, and the next commands skip them.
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

func (l activeList) moveToEnd(i int) {
	room := (*l.rooms)[i]
	l.remove(i)
	*l.rooms = append(*l.rooms, room)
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
// list can lose without harm. Read favorites move to the end of the list, so
// they are the next candidates if there is no such room.
func (t *tx) keepUnread(account uint64, active *fsmpb.ActiveRooms, list activeList) {
	if t.batch.meta.Level < 3 {
		return
	}

	skipped := 0
	for range len(*list.rooms) - int(*list.kept) {
		next := int(*list.kept)
		a := t.candidate(account, (*list.rooms)[next])
		switch {
		case a == nil, a.interest <= interestRead, fitsLargeList(a.rec, active):
			return
		case a.interest >= interestUnread:
			*list.kept++
		case skipped == maxSkippedFavorites:
			return
		default:
			skipped++
			list.moveToEnd(next)
		}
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

	var best *candidate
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

// candidate is an active room that a command may archive.
type candidate struct {
	access
	interest interest
}

// candidate returns the records of an active room. After nil, t.err has the
// reason.
func (t *tx) candidate(account, room uint64) *candidate {
	a := access{account: account, room: room, rec: t.room(room), member: t.member(account, room)}
	if a.rec == nil || a.member == nil {
		return nil
	}
	return &candidate{a, t.interestIn(&a)}
}

// archivesBefore reports whether room a is a better choice for the archive than
// room b.
func archivesBefore(a, b *candidate) bool {
	if a.interest != b.interest {
		return a.interest < b.interest
	}
	return activityTime(a.rec) < activityTime(b.rec)
}

// interest ranks the reasons to keep a room active. The room with the lowest
// rank is archived first.
type interest int

const (
	interestDeleted interest = iota
	interestRead
	interestReadFavorite // from level 3 on
	interestUnread
	interestFavorite
	interestLarge
)

func (t *tx) interestIn(a *access) interest {
	switch {
	case a.rec.DeleteTimeMs != 0:
		return interestDeleted
	case a.rec.Members > MaxArchiveMembers:
		return interestLarge
	}

	hasLevel3 := t.batch.meta.Level >= 3
	isUnread := looksUnread(a.rec, a.member) || (hasLevel3 && t.hasUnreadThread(a.account, a.room))
	switch isFavorite := a.member.Settings.GetFavorite(); {
	case isFavorite && (isUnread || !hasLevel3):
		return interestFavorite
	case isUnread:
		return interestUnread
	case isFavorite:
		return interestReadFavorite
	default:
		return interestRead
	}
}

// looksUnread reports whether the marker of a room or a thread is behind, or its
// user has marked it as unread.
func looksUnread(rec *fsmpb.Room, m *fsmpb.Member) bool {
	return readSeq(rec, m) < rec.LastSeq || m.ReadEdit != rec.LastEdit || m.Settings.GetMarkedUnread()
}

// fewThreads is the number of threads below which hasUnreadThread examines those
// of the room, and not those of the account.
const fewThreads = 100

// hasUnreadThread reports whether an account follows an unread thread of a room.
// An archived room would take that thread out of the list and the badge.
func (r *reader) hasUnreadThread(account, room uint64) bool {
	return r.hasUnreadThreadWith(account, room, func(*access) bool { return true })
}

// hasUnreadThreadWith is hasUnreadThread for the threads that match. Their access
// lacks the fields of the parent.
func (r *reader) hasUnreadThreadWith(account, room uint64, matches func(thread *access) bool) bool {
	if a := r.account(account); a.GetFollows()+a.GetFollowsByOthers() == 0 {
		return false
	}

	threads := r.firstIDs(threadPrefix(room), fewThreads)
	if len(threads) == fewThreads {
		threads = r.followedThreads(account)
	}
	return slices.ContainsFunc(threads, func(thread uint64) bool {
		rec := r.room(thread)
		if rec.GetParent() != room || rec.DeleteTimeMs != 0 {
			return false
		}
		m := r.follower(account, thread)
		return !m.Left && looksUnread(rec, m) && matches(&access{account: account, room: thread, rec: rec, member: m})
	})
}

// activityTime returns the time of the last message of a room, or else that of
// its creation.
func activityTime(rec *fsmpb.Room) int64 {
	return cmp.Or(rec.MessageTimeMs, rec.ImportedTimeMs, rec.CreateTimeMs)
}

// releaseRead moves a kept room to the end of its list once it is read. a is the
// access to that room or to one of its threads.
func (t *tx) releaseRead(a *access) {
	if !t.hasKeptRooms(a.account) {
		return
	}

	room := cmp.Or(a.rec.Parent, a.room)
	active := t.activeRooms(a.account)
	usual, byStrangers, _ := listsOf(active)
	for _, list := range []activeList{usual, byStrangers} {
		i := slices.Index((*list.rooms)[:*list.kept], room)
		if i < 0 {
			continue
		}
		if c := t.candidate(a.account, room); c != nil && c.interest < interestUnread {
			list.moveToEnd(i)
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
