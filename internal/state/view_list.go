package state

import (
	"math"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// A list contains messages with a property. Its entries are keys that end with
// the number of the message, without a value. Lists of an account contain
// messages of all rooms, whose ID is before that number.
const (
	listPinned = iota + 1 // of a room
	listFiles             // of a room: messages with attachments
	// listUncounted belongs to a room, and has the messages that do not count
	// as unread, because they are silent or deleted.
	listUncounted
	listEveryone // of a room: messages that mention everyone
	listMentions // of an account: messages that mention it
	listSaved    // of an account: messages that it has saved

	listThreads   // of a room: messages with threads, each with its thread ID
	listFollowers // of a thread: accounts that follow it
	listBlocked   // of an account: accounts that it blocks
	listReports   // of an account: reports that contain its text
	listRooms     // of an account: public and private rooms of which it is a member

	// The lists below belong to the cluster, whose ID is 0, and contain rooms
	// or accounts.

	listDeletedRooms   // deleted rooms that still have data
	listErasedAccounts // deleted accounts that still have data
	listRetention      // rooms whose rules have a retention time
	listGuests         // the time of the last use and the account of each guest
	listHeldNames      // the start of the hold and the skeleton hash of each former name
	listRevocations    // the room and the account of each unfinished revocation

	// listReacted belongs to an account, and has the messages to which it has
	// reacted. See reactedKey.
	listReacted

	// listAddedEveryone and listAddedMentions are listEveryone and listMentions
	// for the mentions that edits have added. The number of the edit is before
	// that of the message.
	listAddedEveryone
	listAddedMentions

	// listStaleReactions belongs to the cluster, and has the room, the number
	// and the next generation of each message whose removed reactions are still
	// in the records of accounts.
	listStaleReactions

	// listUnusedFiles and listQueuedFiles belong to the cluster, and have the
	// time and the ID of each file that may expire, and of each file whose
	// bytes must be deleted.
	listUnusedFiles
	listQueuedFiles

	// listStreams belongs to the cluster, and has the sender, the room and the
	// number of each open message.
	listStreams

	// listInvitations belongs to the cluster, and has the time, the invited
	// account and the room of each open invitation.
	listInvitations

	// listRequested belongs to an account, and has the rooms and threads in
	// which a message was sent on its behalf.
	listRequested
)

// listKeys returns the entries of a message in all lists except listSaved and
// listReacted.
func listKeys(room, seq uint64, m *fsmpb.Message) (keys [][]byte) {
	if m.PinTimeMs != 0 {
		keys = append(keys, key(keyList, room, listPinned, seq))
	}
	if len(m.Attachments) > 0 {
		keys = append(keys, key(keyList, room, listFiles, seq))
	}
	if m.StreamState == StreamOpen {
		keys = append(keys, key(keyList, 0, listStreams, m.Sender, room, seq))
	}
	if m.Silent || m.DeleteTimeMs != 0 {
		return append(keys, key(keyList, room, listUncounted, seq)) // and its mentions do not count
	}
	if m.MentionsEveryone {
		keys = append(keys, key(keyList, room, listEveryone, seq))
	}
	for _, account := range m.Mentions {
		keys = append(keys, key(keyList, account, listMentions, room, seq))
	}
	for _, first := range m.MentionHistory {
		switch {
		case first.Edit == 0:
		case first.Account == everyone && m.MentionsEveryone:
			keys = append(keys, key(keyList, room, listAddedEveryone, first.Edit, seq))
		case slices.Contains(m.Mentions, first.Account):
			keys = append(keys, key(keyList, first.Account, listAddedMentions, room, first.Edit, seq))
		}
	}
	return keys
}

// countEntries returns the number of entries with a prefix, but not more than
// limit.
func (r *reader) countEntries(prefix []byte, limit int) (n int) {
	r.scanPrefix(prefix, func(_, _ []byte) bool {
		n++
		return n < limit
	})
	return n
}

// listItems returns the last number of each entry in a list.
func (r *reader) listItems(owner, list uint64) []uint64 {
	return r.lastNumbers(key(keyList, owner, list))
}

// lastNumbers returns the last number of each key with a prefix.
func (r *reader) lastNumbers(prefix []byte) []uint64 { return r.firstIDs(prefix, math.MaxInt) }

// firstIDs is lastNumbers for up to limit keys.
func (r *reader) firstIDs(prefix []byte, limit int) (ids []uint64) {
	r.scanPrefix(prefix, func(k, _ []byte) bool {
		ids = append(ids, lastNumber(k))
		return len(ids) < limit
	})
	return ids
}
