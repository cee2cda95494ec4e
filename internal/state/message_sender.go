package state

import (
	"cmp"

	"example.com/chat/internal/base/chaterr"
)

// LastMessageOf returns the number of a sender's newest message that is not
// deleted, among the last limit messages that an account may read in a room.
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
		if m != nil && m.Sender == senderID && senderID != 0 && m.DeleteTimeMs == 0 {
			return seq, nil
		}
		limit--
	}
	return 0, cmp.Or(v.err, chaterr.ErrNoSuchMessage)
}
