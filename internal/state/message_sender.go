package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// LastMessageOf returns the number of a sender's newest message that can be
// reported, among the last limit messages that an account may read in a room.
// Unlike [View.Messages], it also finds a message that the account has hidden,
// or whose sender it blocks.
func (v *View) LastMessageOf(account, room uint64, sender string, limit int) (uint64, error) {
	a, rejection := v.access(account, room)
	if rejection != nil {
		return 0, cmp.Or(v.err, Err(rejection))
	}
	senderID, err := v.AccountID(sender)
	if err != nil {
		return 0, err
	}

	// An unknown sender takes the same time and has the same result as a silent
	// one, so the caller does not learn who has an account.
	first := max(a.firstReadable(), 1)
	for seq := a.rec.LastSeq; seq >= first && limit > 0 && v.err == nil; seq-- {
		m := v.message(room, seq)
		isBySender := m != nil && m.Sender == senderID && senderID != 0
		if isBySender && (m.DeleteTimeMs == 0 || len(v.readableVersions(v.meta, &a, seq, m)) > 0) {
			return seq, nil
		}
		limit--
	}
	return 0, cmp.Or(v.err, chaterr.ErrNoSuchMessage)
}

// MessageBatch has the messages of a room or thread for one command that
// deletes them.
type MessageBatch struct {
	Room uint64
	Seqs []uint64
}

// MessagesOf returns a sender's messages from a span of time that are not
// deleted, in any room and its threads, newest first in each. It omits those
// that a moderator, who may be [Host], cannot read. No index has the messages of
// a sender, so it reads up to limit messages and threads. Its errors are
// [chaterr.ErrNoSuchRoom] and [chaterr.ErrNoSuchUser].
func (v *View) MessagesOf(
	moderator, room uint64, sender string, firstMS, lastMS int64, limit int,
) ([]MessageBatch, error) {
	account := v.accountID(sender)
	a, rejection := v.hostAccess(account, room)
	switch {
	case rejection != nil:
		return nil, cmp.Or(v.err, Err(rejection))
	case account == 0:
		return nil, cmp.Or(v.err, chaterr.ErrNoSuchUser)
	}

	var batches []MessageBatch
	search := func(id, lastSeq uint64) {
		own, rejection := v.access(moderator, id)
		if rejection != nil {
			return
		}

		var seqs []uint64
		var m fsmpb.Message
		messages := v.newSeqIterator(messagePrefix(id), own.firstReadable(), lastSeq, true)
		defer messages.close()

		for ; messages.value != nil && limit > 0; messages.move(messages.iter.Prev) {
			limit--
			m.Reset()
			if !v.decode(messages.iter.Key(), messages.value, &m) || m.TimeMs < firstMS {
				break
			}
			if m.Sender == account && m.DeleteTimeMs == 0 && m.TimeMs <= lastMS {
				seqs = append(seqs, messages.seq)
			}
		}
		for part := range slices.Chunk(seqs, MaxDelete) {
			batches = append(batches, MessageBatch{id, part})
		}
	}

	lastSeq := a.rec.LastSeq
	if a.rec.Kind != DirectRoom && !a.isThread() {
		lastSeq = a.member.SentSeq
	}
	search(room, lastSeq)

	// Whoever has replied in a thread has a record there. A thread is younger
	// than its room, and so has a higher ID.
	v.scan(followerKey(account, room), prefixEnd(followerPrefix(account)), func(k, _ []byte) bool {
		limit--
		thread := parseFollowerKey(k)
		if rec := v.room(thread); rec.GetParent() == room {
			search(thread, rec.LastSeq)
		}
		return limit > 0
	})
	return batches, v.err
}
