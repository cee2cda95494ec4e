package state

import (
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// The methods below are for package search, which makes thousands of small
// reads. Most of them report errors through [View.Err].

// SearchRoom describes the part of a room or thread that an account may search.
type SearchRoom struct {
	ID          uint64
	First, Last uint64 // numbers of messages; there are none if First > Last
	FirstRoot   uint64 // first message whose thread is readable; it may have expired
}

func newSearchRoom(id uint64, rec *fsmpb.Room, m *fsmpb.Member) SearchRoom {
	r := SearchRoom{ID: id, First: firstReadable(rec, m), Last: rec.LastSeq, FirstRoot: 1}
	if rec.Rules.GetHideHistory() {
		r.FirstRoot = m.JoinedSeq + 1
	}
	return r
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

// Err returns the error of the first read that has failed. After such an error,
// all records appear to be missing.
func (v *View) Err() error { return v.err }
