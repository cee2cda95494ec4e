package state

import (
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// isAbandoned reports whether a private room of users has no member who could
// invite others. A room that keeps a record is never abandoned.
func isAbandoned(rec *fsmpb.Room) bool {
	return rec.Members == 0 && rec.Kind == PrivateRoom && !rec.Keyed && !rec.KeepsVersions && rec.DeleteTimeMs == 0
}

// deleteAbandoned deletes a room that has no members to tell. The caller writes
// the record of the room.
func (t *tx) deleteAbandoned(room uint64, rec *fsmpb.Room) {
	t.markDeleted(room, rec)
	t.emitToSinks(Event{Kind: RoomChanged, Room: room})
}

// leaveAsDeleted takes a deleted account out of a public or private room, of
// which it may be a former member. Nobody has decided to delete the messages of
// others. So an abandoned room stays until its last author is deleted, and an
// operator can give it a member.
func (t *tx) leaveAsDeleted(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	if !m.Left {
		t.putRoom(room, rec, t.endMembership(room, rec, account, m, RoleNone))
	}
	if isAbandoned(rec) && !t.mayHaveOtherAuthor(room, account) {
		t.deleteAbandoned(room, rec)
		t.putRoom(room, rec, cursor.At(rec.LastIndex, rec.LastNumber))
	}
}

const (
	// maxAuthorSearchBytes limits what one command reads to find authors.
	maxAuthorSearchBytes = 16 << 20

	// authorSearchStepBytes is what a message or a thread counts beyond its size.
	authorSearchStepBytes = 1 << 10
)

// mayHaveOtherAuthor reports whether a room or one of its threads has a message
// of another user whose account exists. Bots do not count. It also returns true
// if the command cannot read all messages.
func (t *tx) mayHaveOtherAuthor(room, account uint64) (found bool) {
	isExhausted := func(bytes int) bool {
		t.authorSearchBytes += bytes + authorSearchStepBytes
		return t.authorSearchBytes > maxAuthorSearchBytes
	}

	checked := map[uint64]bool{account: true}
	isOtherAuthor := func(m *fsmpb.Message) bool {
		if m.DeleteTimeMs != 0 || checked[m.Sender] {
			return false
		}
		checked[m.Sender] = true
		a := t.activeAccount(m.Sender)
		return a != nil && kindOf(a) != Bot
	}

	// A scan would miss the messages of earlier commands in the batch, and each
	// node has other batches.
	search := func(id uint64) {
		rec := t.room(id)
		if rec == nil {
			return
		}
		for seq := firstSeq(rec); seq <= rec.LastSeq && !found; seq++ {
			m := t.message(id, seq)
			found = isExhausted(proto.Size(m)) || (m != nil && isOtherAuthor(m))
		}
	}

	search(room)
	if found {
		return true
	}

	var threads []uint64
	t.scanPrefix(threadPrefix(room), func(k, _ []byte) bool {
		threads = append(threads, lastNumber(k))
		found = isExhausted(0)
		return !found
	})
	for i := 0; i < len(threads) && !found; i++ {
		search(threads[i])
	}
	return found
}
