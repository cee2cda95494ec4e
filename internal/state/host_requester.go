package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/state/fsmpb"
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
func messagePayer(m *fsmpb.Message) uint64 { return cmp.Or(m.GetPayer(), m.GetSender()) }

// filePayer returns the account that pays for a file, which may be nil.
func filePayer(f *fsmpb.File) uint64 { return cmp.Or(f.GetRequester(), f.GetAccount()) }

// belongsTo reports whether an account has sent or requested a message, which
// may be nil. The account must not be 0.
func belongsTo(m *fsmpb.Message, account uint64) bool {
	return m.GetSender() == account || m.GetRequester() == account
}

// mayDelete reports whether an account without further rights may delete a
// message. A card, such as an order, and a notice without a sender are records
// of the application, so their payer must not remove them for other members.
func mayDelete(m *fsmpb.Message, account uint64) bool {
	return m.Sender == account || (m.Payer == account && m.Type == "" && m.Sender != 0)
}

// setRequester sets the requester and the payer of a new message.
func (t *tx) setRequester(a *access, msg *fsmpb.Message) (rejection *Result) {
	var question *fsmpb.Message
	if msg.ReplyTo != 0 {
		question = t.message(a.room, msg.ReplyTo)
	}

	switch asker := t.askerOf(question); {
	case t.namesRequester && (t.requester == 0 || t.requester != t.account):
		msg.Requester = t.requester
		msg.Payer = t.requester
	case msg.ReplyTo == 0:
		msg.Requester = t.guessRequester(a)
	case asker == 0:
	case t.account == 0:
		// The command gets no requester, so that no user can prevent a notice.
		// A user above the quota cannot cause further notices.
		if t.activeAccount(asker) != nil {
			msg.Requester = asker
			msg.Payer = asker
		}
	case !t.isBot(t.account):
	case t.activeAccount(asker) == nil: // a late answer would escape an erasure
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	default:
		t.requester = t.account
		if t.paysForAnswer(asker, a.room, question) {
			t.requester = asker
			question.PaidAnswers++
			t.put(messageKey(a.room, msg.ReplyTo), question)
		}
		msg.Requester = asker
		msg.Payer = t.requester
	}

	if r := msg.Requester; r != 0 {
		// A bot may pass on an anonymous message, so readers learn the
		// requester only where it is obvious.
		msg.ShowsRequester = r == msg.Payer && (r == question.GetSender() || r == directPeer(a.parent, t.account))
		t.recordRequest(r, a.room, a.rec)
	}
	return nil
}

// recordRequest stores that a room or a thread has a message on behalf of an
// account. The room of a thread is listed too, for [View.ManagedRooms].
func (t *tx) recordRequest(account, room uint64, rec *fsmpb.Room) {
	t.set(requestedKey(account, room), nil)
	t.noteRemnant(room, rec, memberKey(account, room))
	if rec.Parent != 0 {
		t.set(requestedKey(account, rec.Parent), nil)
		t.noteRemnant(room, rec, memberKey(account, rec.Parent))
	}
}

// askerOf returns the user who has requested or sent a message, or 0. The
// message may be nil.
func (r *reader) askerOf(m *fsmpb.Message) uint64 {
	if asker := cmp.Or(m.GetRequester(), m.GetSender()); asker != 0 && !r.isBot(asker) {
		return asker
	}
	return 0
}

// guessRequester returns the user whom a bot answers without a quote, or 0. In
// a thread and in a room of two, a message continues the previous one. For
// direct rooms, see erasedWith.
func (t *tx) guessRequester(a *access) uint64 {
	isPair := a.rec.Members == 2 && a.rec.Kind != DirectRoom
	if (!a.isThread() && !isPair) || !t.isBot(t.account) {
		return 0
	}

	room := a.room
	seq := a.rec.LastSeq
	if seq == 0 && a.isThread() {
		room = a.rec.Parent
		seq = a.rec.RootSeq
	}

	if previous := t.loadMessage(room, seq); previous != nil && t.isRecent(previous.Message) {
		if asker := t.askerOf(previous.Message); t.activeAccount(asker) != nil {
			return asker
		}
	}
	return 0
}

// paysForAnswer reports whether a user pays for the actor's reply to a message.
// A bot can reply as often as it likes, so the user pays only for what the user
// may have asked for. A bot with limits of its own must not evade them.
func (t *tx) paysForAnswer(user, room uint64, question *fsmpb.Message) bool {
	if t.namesRequester || t.usage(t.account).GetQuotaBytes() != 0 {
		return false
	}
	if _, rejection := t.access(user, room); rejection != nil || t.blocks(user, t.account) {
		return false
	}
	return question.Sender == user && question.PaidAnswers < maxPaidAnswers && t.isRecent(question)
}

func (t *tx) isRecent(question *fsmpb.Message) bool {
	return t.batch.meta.TimeMs-question.TimeMs <= answerWindow.Milliseconds()
}

func (r *reader) isBot(account uint64) bool { return kindOf(r.account(account)) == Bot }

// payerOfFiles returns the account that takes over the new files of a message,
// or 0. Only the application can make a user pay for large files.
func (t *tx) payerOfFiles(m *fsmpb.Message, files []string) uint64 {
	if t.requester == 0 || t.namesRequester {
		return m.Payer
	}

	var bytes uint64
	for _, id := range files {
		bytes += t.file(id).GetSizeBytes()
	}
	if bytes > maxPaidFileBytes {
		return m.Sender
	}
	return m.Payer
}

// inheritRequester gives an edit or an append the limits with which its message
// was sent. A notice without a sender has only those of the command.
func (t *tx) inheritRequester(m *fsmpb.Message) {
	if m.Payer != 0 && m.Sender != 0 {
		t.requester = m.Payer
	}
}

// checkRequester returns a rejection if the command adds to the records of a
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
			return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
		case t.isAboveQuota(c.account, t.clusterQuota()):
			return newRejection(fsmpb.Reason_REASON_QUOTA_EXCEEDED)
		}
	}
	return nil
}

// IsAboveQuota reports whether an account stores so much that nothing more can
// be stored on its behalf. The view keeps its errors.
func (v *View) IsAboveQuota(account uint64) bool {
	return v.isAboveQuota(account, v.settings().GetQuotaBytes())
}

// postsForDeletedUser reports whether a new message would belong to a deleted
// account; see erasedWith.
func (r *reader) postsForDeletedUser(parent *fsmpb.Room, sender, requester uint64) bool {
	user := r.erasedWith(parent, &fsmpb.Message{Sender: sender, Requester: requester})
	return user != 0 && r.account(user).GetDeleted()
}

// erasedWith returns the account besides the sender whose erasure deletes a
// message, or 0. parent is the room of the message or of its thread. All that a
// bot says in its own direct room is about the other user, even without a
// request. The direct room of two others has no such user.
func (r *reader) erasedWith(parent *fsmpb.Room, m *fsmpb.Message) uint64 {
	isOwnDirectRoom := parent.GetKind() == DirectRoom && slices.Contains(parent.Pair, m.Sender)
	if m.Requester == 0 && isOwnDirectRoom && r.isBot(m.Sender) {
		return directPeer(parent, m.Sender)
	}
	return m.Requester
}
