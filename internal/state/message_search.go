package state

import (
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/viewcache"
)

// The methods below are for package search, which makes thousands of small
// reads. Most of them report errors through [View.Err].

// SearchRoom describes the part of a room or thread that an account may search.
type SearchRoom struct {
	ID          uint64
	First, Last uint64 // numbers of messages; there are none if First > Last
	FirstRoot   uint64 // first message whose thread is readable; it may have expired
	LastIndex   uint64 // log index of the last event; no message is newer

	importedSeq uint64 // last imported message
	activeUntil uint64 // log index of the last event, or of the archiving if that is earlier
}

func newSearchRoom(id uint64, rec *fsmpb.Room, m *fsmpb.Member) SearchRoom {
	r := SearchRoom{ID: id, First: firstReadable(rec, m), Last: rec.LastSeq, FirstRoot: 1}
	if rec.Rules.GetHideHistory() {
		r.FirstRoot = m.JoinedSeq + 1
	}

	r.LastIndex = rec.LastIndex
	r.importedSeq = rec.ImportedSeq
	r.activeUntil = rec.LastIndex
	if m.Archived {
		r.activeUntil = min(rec.LastIndex, m.ArchiveIndex)
	}
	return r
}

// FirstRecent returns the number of the first message that can be recent. From
// there on, a message is recent if its log index is at least since.
//
// Imports and the messages of blocked accounts do not make a room active, so
// [View.RecentRooms] cannot find them. Therefore no imported message is recent,
// nor any message in a room that was archived earlier.
func (r SearchRoom) FirstRecent(since uint64) uint64 {
	if r.activeUntil < since {
		return r.Last + 1
	}
	return r.importedSeq + 1
}

// SearchRoom returns a room or thread that an account can read. For others it
// returns chaterr.ErrNoSuchRoom or chaterr.ErrNotMember.
func (v *View) SearchRoom(account, room uint64) (SearchRoom, error) {
	a, rejection := v.access(account, room)
	if rejection != nil {
		return SearchRoom{}, cmp.Or(v.err, Err(rejection))
	}
	return newSearchRoom(room, a.rec, a.member), v.err
}

// SearchRooms returns the rooms that an account can read and whose IDs are from
// first to last. It examines at most limit memberships, including those that
// have ended. reached is the ID up to which the result is complete.
func (v *View) SearchRooms(account, first, last uint64, limit int) (rooms []SearchRoom, reached uint64) {
	if first > last {
		return nil, last
	}

	lower := memberKey(account, first)
	upper := prefixEnd(memberKey(account, last))
	more := v.scanLimited(lower, upper, limit, func(k, value []byte) bool {
		reached = parseMemberKey(k)
		var m fsmpb.Member
		if v.decode(k, value, &m) && !m.Left {
			if rec := v.room(reached); checkMember(rec, &m) == nil {
				rooms = append(rooms, newSearchRoom(reached, rec, &m))
			}
		}
		return true
	})
	if !more {
		reached = last
	}
	return rooms, reached
}

// StartOfLastRooms returns the ID at which the last count memberships of an
// account begin, among those with IDs up to last. It returns 1 if there are no
// memberships before them. Memberships that have ended count too.
func (v *View) StartOfLastRooms(account, last uint64, count int) uint64 {
	it := v.newSeqIterator(memberPrefix(account), 1, last, true)
	defer it.close()

	for ; it.value != nil; it.move(it.iter.Prev) {
		if count == 0 {
			return it.seq + 1
		}
		count--
	}
	return 1
}

// RecentRooms returns the rooms in which an account may have recent messages;
// see [SearchRoom.FirstRecent]. A message makes its room active, so these rooms
// are active, or were archived at the log index since or later. It examines at
// most limit archived rooms. reached is the value of since for which the result
// is complete.
func (v *View) RecentRooms(account, since uint64, limit int) (rooms []SearchRoom, reached uint64) {
	archived, reached := v.lastArchived(account, since, limit)
	for _, id := range append(v.activeRoomIDs(account), archived...) {
		rec, m, rejection := v.membership(account, id)
		if rejection != nil {
			continue
		}
		if room := newSearchRoom(id, rec, m); room.FirstRecent(reached) <= room.Last {
			rooms = append(rooms, room)
		}
	}
	return rooms, reached
}

// eventsPerArchiving is the number of an account's events that lastArchived may
// read for each room of its limit.
const eventsPerArchiving = 10

// lastArchived returns up to limit rooms that an account has archived at the
// log index since or later, the latest first. reached is the log index from
// which on the result is complete.
func (v *View) lastArchived(account, since uint64, limit int) (rooms []uint64, reached uint64) {
	lower := accountEventKey(account, cursor.At(since, 0))
	it := v.newRangeIterator(lower, prefixEnd(accountEventPrefix(account)), true)
	defer it.close()

	var event fsmpb.AccountEvent
	for count := 0; it.value != nil; count++ {
		if len(rooms) == limit || count == eventsPerArchiving*limit {
			return rooms, parseEventKey(it.iter.Key()).Index + 1
		}

		event.Reset()
		if v.decode(it.iter.Key(), it.value, &event) && event.GetArchived() != 0 {
			rooms = append(rooms, event.GetArchived())
		}
		it.move(it.iter.Prev)
	}
	return rooms, since
}

// LastThread returns the last readable thread of a room whose root message has
// a number of at most lastRoot. root is the number of this root message, or 0
// if there is no such thread.
func (v *View) LastThread(room SearchRoom, lastRoot uint64) (root, thread uint64) {
	if room.FirstRoot > lastRoot || !v.canRead() {
		return 0, 0
	}

	lower := threadRootPrefix(room.ID, room.FirstRoot)
	upper := prefixEnd(threadRootPrefix(room.ID, lastRoot))
	it, err := v.openIterator(lower, upper)
	if !v.noError(lower, err) {
		return 0, 0
	}
	defer func() { v.noError(lower, v.closeIterator(it)) }()

	if value, err := moveIterator(it, it.Last); !v.noError(lower, err) || value == nil {
		return 0, 0
	}

	return parseThreadKey(it.Key())
}

// SearchThread returns a thread that [View.LastThread] has found. It checks no
// permissions.
func (v *View) SearchThread(thread uint64) SearchRoom {
	rec := v.room(thread)
	return SearchRoom{ID: thread, First: max(rec.GetFirstSeq(), 1), Last: rec.GetLastSeq()}
}

// MessageRecord is a message as it is stored.
type MessageRecord = fsmpb.Message

// MessageRecords calls f for the messages of a room from last down to first,
// until f returns false. It checks no permissions. m is valid only during the
// call, and bytes is its stored size.
func (v *View) MessageRecords(room, first, last uint64, f func(seq uint64, m *MessageRecord, bytes int) bool) {
	messages := v.newSeqIterator(messagePrefix(room), first, last, true)
	defer messages.close()

	var m fsmpb.Message
	for ; messages.value != nil; messages.move(messages.iter.Prev) {
		m.Reset()
		if !v.decode(messages.iter.Key(), messages.value, &m) || !f(messages.seq, &m, len(messages.value)) {
			return
		}
	}
}

// SentAt returns the position and the time of a message, or zeros if it does
// not exist.
func (v *View) SentAt(room, seq uint64) (p Position, timeMS int64) {
	m := v.message(room, seq)
	return cursor.At(m.GetIndex(), m.GetNumber()), m.GetTimeMs()
}

// PausedSearches has what searches keep between two pages, by their accounts. All
// views of a State share it, so it ends when a node replaces its state.
func (v *View) PausedSearches() *viewcache.Shelf { return v.searches }

// Err returns the error of the first read that has failed. After such an error,
// all records appear to be missing.
func (v *View) Err() error { return v.err }
