package state

import (
	"cmp"

	"example.com/chat/fsm/fsmpb"
)

// Bots and the application have no quota, but users can make them store data,
// and that data often repeats what the user has said. So a command can have a
// requester: the account on whose behalf it runs. The requester pays for what
// the command stores, and its messages are erased with the requester.

// UnknownRequester is the requester of a command on behalf of a user who has no
// account. The state rejects the command if it stores something, but still
// recognizes a retry.
const UnknownRequester uint64 = firstPool - 1

// payer returns the account that pays for the new records of the command.
func (t *tx) payer() uint64 { return cmp.Or(t.requester, t.account) }

// messagePayer returns the account that pays for a message, which may be nil.
func messagePayer(m *fsmpb.Message) uint64 { return cmp.Or(m.GetRequester(), m.GetSender()) }

// filePayer returns the account that pays for a file, which may be nil.
func filePayer(f *fsmpb.File) uint64 { return cmp.Or(f.GetRequester(), f.GetAccount()) }

// belongsTo reports whether an account has sent or requested a message, which
// may be nil. The account must not be 0.
func belongsTo(m *fsmpb.Message, account uint64) bool {
	return m.GetSender() == account || m.GetRequester() == account
}

// mayDelete reports whether an account without further rights may delete a
// message. A card, such as an order, is a record of the application, so its
// requester must not remove it for the other members.
func mayDelete(m *fsmpb.Message, account uint64) bool {
	return m.Sender == account || m.Requester == account && m.Type == ""
}

// setRequester sets the requester of a new message. Unless the command decides
// that, the reply of a bot is on behalf of the user to whom it replies.
func (t *tx) setRequester(a *access, msg *fsmpb.Message) {
	var asker uint64
	if msg.ReplyTo != 0 && (t.namesRequester || t.chargesReplies()) {
		asker = messagePayer(t.message(a.room, msg.ReplyTo))
		if !t.namesRequester && kindOf(t.reader.account(asker)) != Bot {
			t.requester = asker
		}
	}
	if t.payer() == t.account {
		return
	}
	// A bot may pass on an anonymous message, so readers learn the requester
	// only where it is obvious.
	msg.Requester = t.requester
	msg.ShowsRequester = t.requester == asker || t.requester == directPeer(a.parent, t.account)
	t.set(key(keyList, t.requester, listRequested, a.room), nil)
}

// chargesReplies reports whether users pay for the replies of the actor. A bot
// with a quota of its own must not evade that quota.
func (t *tx) chargesReplies() bool {
	return t.account == 0 || kindOf(t.reader.account(t.account)) == Bot && t.usage(t.account).GetQuotaBytes() == 0
}

// checkRequester returns a refusal if the command adds to the records of a
// requester who is deleted, or already above the quota.
//
// The command that crosses the quota succeeds. Otherwise a user could stay just
// below the quota, and run a bot for answers that are never stored, without
// ever getting an error.
func (t *tx) checkRequester() *Result {
	for _, c := range t.charges {
		switch {
		case c.account != t.requester || c.bytes <= 0:
		case t.activeAccount(c.account) == nil:
			return newRefusal(fsmpb.Reason_REASON_NO_SUCH_USER)
		case t.isAboveQuota(c.account, t.clusterQuota()):
			return newRefusal(fsmpb.Reason_REASON_QUOTA_EXCEEDED)
		}
	}
	return nil
}

// IsAboveQuota reports whether an account stores so much that nothing more can
// be stored on its behalf. The view keeps its errors.
func (v *View) IsAboveQuota(account uint64) bool {
	return v.isAboveQuota(account, v.settings().GetQuotaBytes())
}

// erasedWith returns the account besides the sender whose erasure deletes a
// message, or 0. parent is the room of the message or of its thread. All that a
// bot says in a direct room is about the other user, even without a request.
func (r *reader) erasedWith(parent *fsmpb.Room, m *fsmpb.Message) uint64 {
	if m.Requester == 0 && parent.GetKind() == DirectRoom && kindOf(r.account(m.Sender)) == Bot {
		return directPeer(parent, m.Sender)
	}
	return m.Requester
}
