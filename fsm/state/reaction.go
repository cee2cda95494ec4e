package state

import (
	"cmp"
	"slices"

	"example.com/chat/fsm/fsmpb"
)

// clearReaction removes a reaction of all accounts from a message. A million
// accounts can have the reaction, so their records stay, and currentReactions
// omits the key.
func (t *tx) clearReaction(m *openedMessage, key string) *Result {
	if m.role < RoleModerator {
		return newRefusal(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	i := slices.IndexFunc(m.Reactions, func(r *fsmpb.Reaction) bool { return r.Key == key })
	if i < 0 {
		return &Result{Room: m.room, Seq: m.seq} // no change
	}
	m.Reactions = slices.Delete(m.Reactions, i, i+1)
	m.ReactionGeneration++
	return t.recordMessage(m, nil)
}

// currentReactions returns the keys in the record of an account that no
// moderator has removed from the message since. It reuses their memory.
func currentReactions(m *fsmpb.Message, own *fsmpb.Reactions) []string {
	return slices.DeleteFunc(own.Keys, func(key string) bool {
		return !slices.ContainsFunc(m.GetReactions(), func(r *fsmpb.Reaction) bool {
			return r.Key == key && r.Generation <= own.Generation
		})
	})
}

// putReactions replaces the reactions of an account to a message. The caller
// counts them in the message.
func (t *tx) putReactions(m *openedMessage, account uint64, keys []string) {
	k, entry := key(keyReactions, m.room, m.seq, account), reactedKey(account, m.room, m.rec, m.seq)
	if len(keys) == 0 {
		t.remove(k)
		t.remove(entry)
		return
	}
	t.put(k, &fsmpb.Reactions{Keys: keys, Generation: m.ReactionGeneration})
	t.set(entry, nil)
}

// removeReactionsOf removes the reactions of an account from a message that is
// not deleted.
func (t *tx) removeReactionsOf(m *openedMessage, account uint64) {
	keys := t.ownReactions(account, m.room, m.seq, m.Message)
	for _, key := range keys {
		m.countReaction(key, -1)
	}
	if t.putReactions(m, account, nil); len(keys) > 0 {
		t.recordMessage(m, nil)
	}
}

// removeBannedReactions removes the reactions of a banned account from up to
// limit messages of a room and its threads. more reports whether messages are
// left. The end of the ban also ends the removal.
func (t *tx) removeBannedReactions(room, account uint64, limit int) (examined int, more bool) {
	if !isManaged(t.room(room)) || t.member(account, room).GetRole() != RoleBanned {
		return 0, false
	}
	t.scanPrefix(key(keyList, account, listReacted, room), func(k, _ []byte) bool {
		if more = examined == limit; more {
			return false
		}
		examined++
		if m := t.loadMessage(keyNumber(k, 3), ^lastNumber(k)); m != nil && m.DeleteTimeMs == 0 {
			t.removeReactionsOf(m, account)
		} else {
			t.remove(slices.Clone(k))
		}
		return true
	})
	return examined, more
}

// reactedKey returns the entry of a message in listReacted. The entries of a
// room and of its threads have a common prefix. The number of the message is
// inverted, so that a ban reaches the newest messages first.
func reactedKey(account, room uint64, rec *fsmpb.Room, seq uint64) []byte {
	return key(keyList, account, listReacted, cmp.Or(rec.Parent, room), room, ^seq)
}

// unlistReactors removes a message from listReacted. The message names only
// maxReactors accounts, so the entries of further accounts stay until their ban
// or erasure.
func (t *tx) unlistReactors(room uint64, rec *fsmpb.Room, seq uint64, m *fsmpb.Message) {
	for _, account := range m.Reactors {
		t.remove(reactedKey(account, room, rec, seq))
	}
}
