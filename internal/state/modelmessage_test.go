package state

import (
	"cmp"
	"fmt"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

type modelMessage struct {
	sender, requester uint64
	payer             uint64
	paidAnswers       int
	text, data, typ   string
	sentMS            int64
	revision          uint32
	deleted, silent   bool
	pinned            bool
	replyTo           uint64
	mentions          []uint64
	everMentioned     []uint64 // 0 stands for everyone
	everyone, hasFile bool
	files             []string
	reactions         map[string][]uint64 // accounts by key
	thread            uint64
	importKey         uint64
	stream            StreamState
	choices           []string
	attachments       string
	versions          []modelVersion
}

// notifies reports whether a message notifies an account by a mention.
func (m *modelMessage) notifies(account uint64) bool {
	return !m.silent && !m.deleted && (m.everyone || slices.Contains(m.mentions, account))
}

// setContent sets what an edit replaces.
func (m *model) setContent(room *modelRoom, msg *modelMessage, c content) {
	msg.text = c.GetText()
	msg.data = c.GetData()
	msg.everyone = c.GetMentionsEveryone()
	msg.hasFile = len(c.GetAttachments()) > 0
	msg.files = filesOf(c.GetAttachments())
	msg.attachments = fmt.Sprint(c.GetAttachments())
	if send, ok := c.(*SendMessage); ok {
		msg.choices = send.Choices
		if send.Stream {
			msg.stream = StreamOpen
		}
	}

	msg.mentions = nil
	for _, name := range c.GetMentions() {
		if a := m.accountIDs[name]; room.role(a) >= RoleReader && !m.accounts[a].blocks[msg.sender] {
			msg.mentions = append(msg.mentions, a)
		}
	}
	msg.everMentioned = append(msg.everMentioned, msg.mentions...)
	if msg.everyone {
		msg.everMentioned = append(msg.everMentioned, 0)
	}
}

// eraseMessages removes the messages and reactions of a deleted account.
func (m *model) eraseMessages(p *EraseMessages, r *Result) fsmpb.Reason {
	r.Account = p.Account
	if m.accounts[p.Account] == nil || !m.accounts[p.Account].deleted {
		return fsmpb.Reason_REASON_INVALID
	}

	room := m.rooms[p.Room]
	for _, seq := range p.Seqs {
		if room == nil || seq < room.first || seq > uint64(len(room.messages)) {
			continue
		}
		msg := &room.messages[seq-1]
		if m.isErasedWith(room, msg, p.Account) {
			msg.delete()
		}
		for key := range msg.reactions {
			msg.reactions[key] = slices.DeleteFunc(msg.reactions[key], func(a uint64) bool { return a == p.Account })
		}
	}
	return 0
}

// delete keeps only the sender and the time.
func (m *modelMessage) delete() {
	*m = modelMessage{
		sender:      m.sender,
		requester:   m.requester,
		payer:       m.payer,
		paidAnswers: m.paidAnswers,
		sentMS:      m.sentMS,
		deleted:     true,
		thread:      m.thread,
		importKey:   m.importKey,
	}
}

// changeMessage applies a command of a member to a message.
func (m *model) changeMessage(room *modelRoom, account, seq uint64, payload proto.Message) fsmpb.Reason {
	if seq < room.first || seq > uint64(len(room.messages)) {
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}
	msg := &room.messages[seq-1]
	role := room.role(account)

	if _, ok := payload.(*DeleteMessages); ok {
		isOwn := msg.sender == account || (msg.payer == account && msg.typ == "")
		isLockedCard := msg.typ != "" && !m.accounts[account].hostBot
		if (!isOwn || isLockedCard) && role < RoleModerator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if role < RoleModerator && !msg.deleted && m.isOlder(msg, m.settings.GetDeleteWindowMs()) {
			return fsmpb.Reason_REASON_TOO_LATE
		}
		m.deleteMessage(room, msg)
		return 0
	}

	switch payload.(type) {
	case *AppendMessage, *StopMessage:
		return m.changeStream(room, account, msg, payload)
	}
	if _, isReport := payload.(*ReportMessage); msg.deleted && (!isReport || !room.hasReadableVersion(account, msg)) {
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}

	if p, ok := payload.(*React); ok && p.Everybody {
		if role < RoleModerator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		delete(msg.reactions, p.Key)
		return 0
	}

	reaction, _ := payload.(*React)
	switch payload.(type) {
	case *React, *PinMessage, *UpdateMessage:
		if m.isBlockedByPeer(room, account) && !reaction.GetRemove() {
			return fsmpb.Reason_REASON_NOT_ACCEPTED
		}
	}

	switch p := payload.(type) {
	case *UpdateMessage:
		switch {
		case msg.sender != account || role < room.sendRule(), msg.typ != "" && !m.accounts[account].hostBot,
			p.MentionsEveryone && !msg.everyone && role < RoleModerator:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case m.isOlder(msg, m.settings.GetEditWindowMs()):
			return fsmpb.Reason_REASON_TOO_LATE
		case m.hasDeletedPayer(msg):
			return fsmpb.Reason_REASON_NO_SUCH_USER
		case msg.stream == StreamOpen:
			return fsmpb.Reason_REASON_STREAM_OPEN
		}
		if reason := m.useFiles(account, msg.files, filesOf(p.Attachments), thumbnailsOf(p.Attachments)); reason != 0 {
			return reason
		}
		m.edit(room, seq, p)
	case *React:
		if !p.Remove && m.sender(msg).blocks[account] {
			return fsmpb.Reason_REASON_NOT_ACCEPTED
		}
		accounts := msg.reactions[p.Key]
		if i := slices.Index(accounts, account); i >= 0 && p.Remove {
			accounts = slices.Delete(accounts, i, i+1)
		} else if i < 0 && !p.Remove {
			accounts = append(accounts, account)
		}
		msg.reactions[p.Key] = accounts
	case *PinMessage:
		if !room.isDirect() && role < RoleModerator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		msg.pinned = !p.Remove
	case *ReportMessage:
		m.accounts[account].reports++
		if m.accounts[account].reports > MaxReportsPerDay {
			return fsmpb.Reason_REASON_LIMIT
		}
		m.reports = append(m.reports, m.newID())
	}
	return 0
}

func (m *model) edit(room *modelRoom, seq uint64, p *UpdateMessage) {
	msg := &room.messages[seq-1]
	before := msg.mentions
	everBefore := msg.everMentioned
	replaced := *msg
	m.setContent(room, msg, p)
	m.keepEdited(room, replaced, msg)

	if !slices.Equal(before, msg.mentions) { // there is at most one
		room.addFollowers(seq-1, msg.mentions...)
	}
	for a, member := range room.members {
		if msg.notifies(a) && !slices.Contains(everBefore, a) && !slices.Contains(everBefore, 0) {
			member.added = append(member.added, seq)
		}
	}
	msg.revision++
}

func (m *model) hasDeletedPayer(msg *modelMessage) bool {
	return msg.payer != 0 && m.accounts[msg.payer].deleted
}

// isErasedWith reports whether the erasure of an account deletes a message.
func (m *model) isErasedWith(room *modelRoom, msg *modelMessage, account uint64) bool {
	isBotToUser := msg.requester == 0 && room.isDirect() && room.role(account) == RoleMember &&
		room.role(msg.sender) == RoleMember && m.sender(msg).kind == Bot
	return msg.sender == account || msg.requester == account || isBotToUser
}

// setRequester completes a message that is about to be added to a room.
func (m *model) setRequester(room *modelRoom, msg *modelMessage) {
	seq := msg.replyTo
	members := 0
	for account := range room.members {
		if room.role(account) >= RoleReader {
			members++
		}
	}
	if seq == 0 && (room.parent != nil || (members == 2 && !room.isDirect())) {
		seq = uint64(len(room.messages))
		if seq == 0 && room.parent != nil {
			seq = room.rootSeq
			room = room.parent
		}
	}
	if seq == 0 || seq < room.first || m.sender(msg).kind != Bot {
		return
	}

	question := &room.messages[seq-1]
	asker := cmp.Or(question.requester, question.sender)
	isRecent := !m.isOlder(question, answerWindow.Milliseconds())
	switch a := m.accounts[asker]; {
	case a == nil || a.deleted || a.kind == Bot, msg.replyTo == 0 && !isRecent:
	case msg.replyTo == 0:
		msg.requester = asker
	case isRecent && question.sender == asker && question.paidAnswers < maxPaidAnswers &&
		room.role(asker) >= RoleReader && !a.blocks[msg.sender]:
		msg.requester = asker
		msg.payer = asker
		question.paidAnswers++
	default:
		msg.requester = asker
		msg.payer = msg.sender
	}
}
