package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// clearReaction removes a reaction of all accounts from a message. A million
// accounts can have the reaction, so currentReactions omits the key until it is
// removed from their records.
func (t *tx) clearReaction(m *openedMessage, key string) *Result {
	if m.role < RoleModerator {
		return notAllowed("only moderators can remove a reaction for everybody; remove only your own")
	}
	i := slices.IndexFunc(m.Reactions, func(r *fsmpb.Reaction) bool { return r.Key == key })
	if i < 0 {
		return &Result{Room: m.room, Seq: m.seq} // no change
	}

	m.Reactions = slices.Delete(m.Reactions, i, i+1)
	t.listStaleReactions(m.room, m.seq, m.Message)
	m.ReactionGeneration++
	for _, account := range m.Reactors {
		t.pruneReactions(m, account)
	}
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
	k := reactionsKey(m.room, m.seq, account)
	entry := reactedKey(account, cmp.Or(m.rec.Parent, m.room), m.room, m.seq)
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
	t.putReactions(m, account, nil)
	if len(keys) > 0 {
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

	t.scanPrefix(reactedPrefix(account, room), func(k, _ []byte) bool {
		if examined == limit {
			more = true
			return false
		}
		examined++
		if m := t.loadMessage(parseReactedKey(k)); m != nil && m.DeleteTimeMs == 0 {
			t.removeReactionsOf(m, account)
		} else {
			t.remove(slices.Clone(k))
		}
		return true
	})
	return examined, more
}

// removeReactions removes the reactions to a message that is being deleted or
// removed.
func (t *tx) removeReactions(room uint64, rec *fsmpb.Room, seq uint64, m *fsmpb.Message) {
	for _, account := range m.Reactors {
		t.remove(reactionsKey(room, seq, account))
		t.remove(reactedKey(account, cmp.Or(rec.Parent, room), room, seq))
	}
	t.listStaleReactions(room, seq, m)
}

// maxReactors is the number of accounts that a message lists in Reactors. A
// command that removes reactions changes only the records of these accounts.
const maxReactors = 32

// listStaleReactions makes the leader remove reactions from the records of the
// accounts that the message does not list. The entry replaces that of an
// earlier removal, whose progress is then void.
func (t *tx) listStaleReactions(room, seq uint64, m *fsmpb.Message) {
	if len(m.Reactors) >= maxReactors {
		t.remove(staleReactionsKey(room, seq, m.ReactionGeneration))
		t.set(staleReactionsKey(room, seq, m.ReactionGeneration+1), nil)
	}
}

// cleanReactions removes the reactions that a message no longer has from the
// records of some accounts.
func (t *tx) cleanReactions(c *CleanReactions) *Result {
	rec := t.room(c.Room)
	switch {
	case rec == nil:
		return outdated("the room does not exist")
	case len(c.Accounts) > maxCleanup:
		return tooMany("accounts", maxCleanup)
	}

	m := t.loadMessage(c.Room, c.Seq)
	if m == nil { // it was removed with all its reactions
		m = &openedMessage{access: access{room: c.Room, rec: rec}, seq: c.Seq}
	}
	for _, account := range c.Accounts {
		t.pruneReactions(m, account)
	}

	if c.Last {
		t.remove(staleReactionsKey(c.Room, c.Seq, c.Generation))
	}
	return &Result{}
}

// pruneReactions removes the keys that currentReactions omits from the record
// of an account.
func (t *tx) pruneReactions(m *openedMessage, account uint64) {
	var own fsmpb.Reactions
	t.get(reactionsKey(m.room, m.seq, account), &own)
	if keys := currentReactions(m.Message, &own); len(keys) < len(own.Keys) {
		t.putReactions(m, account, keys)
	}
}

// NextCleanReactions returns the command that follows previous, or nil if no
// further records have removed reactions. previous is nil at first.
func (v *View) NextCleanReactions(previous *CleanReactions) (c *CleanReactions, err error) {
	from := staleReactionsKey(previous.GetRoom(), previous.GetSeq(), previous.GetGeneration())
	var above uint64
	v.scan(from, prefixEnd(staleReactionsPrefix()), func(k, _ []byte) bool {
		room, seq, generation := parseStaleReactionsKey(k)
		c = &CleanReactions{Room: room, Seq: seq, Generation: generation, Last: true}
		if done := previous.GetAccounts(); slices.Equal(k, from) && len(done) > 0 {
			above = done[len(done)-1]
		}
		return false
	})
	if c == nil {
		return nil, v.err
	}

	m := v.message(c.Room, c.Seq)
	v.scan(reactionsKey(c.Room, c.Seq, above+1), reactionsPrefix(c.Room, c.Seq+1), func(k, value []byte) bool {
		var own fsmpb.Reactions
		if v.decode(k, value, &own) && len(currentReactions(m, &own)) < len(own.Keys) {
			c.Accounts = append(c.Accounts, parseReactionsKey(k))
		}
		c.Last = len(c.Accounts) < maxCleanup
		return c.Last
	})
	return c, v.err
}
