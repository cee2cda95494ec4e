package state

import (
	"bytes"
	"cmp"
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// ToRoom returns the target of a SendMessage to a room.
func ToRoom(id uint64) *fsmpb.SendMessage_Room { return &fsmpb.SendMessage_Room{Room: id} }

// ToUser returns the target of a SendMessage to the direct room of the actor
// and the account with a canonical name.
func ToUser(name string) *fsmpb.SendMessage_Name { return &fsmpb.SendMessage_Name{Name: name} }

// ToKey returns the target of a SendMessage to the room with a key.
func ToKey(key string) *fsmpb.SendMessage_RoomKey { return &fsmpb.SendMessage_RoomKey{RoomKey: key} }

// content is the part of a message that an edit replaces. SendMessage and
// UpdateMessage have it.
type content interface {
	GetText() string
	GetMentions() []string
	GetMentionsEveryone() bool
	GetAttachments() []*fsmpb.Attachment
	GetData() string
}

// sendMessage adds a message of the actor to a room.
func (t *tx) sendMessage(c *SendMessage) *Result {
	if r := checkContent(c, c.Type); r != nil {
		return r
	}

	a, r := t.openTarget(c)
	if r != nil {
		return r
	}
	if r := t.checkSend(&a, c); r != nil {
		return r
	}

	return t.addMessage(&a, c)
}

// addMessage adds a message that the actor may send. The actor has then read
// the room up to this message, unless the command says that it has seen less.
// Only in a PostMessage can the actor be 0, or not a member.
func (t *tx) addMessage(a *access, c *SendMessage) *Result {
	if c.ReplyTo != 0 && (c.ReplyTo < a.firstReadable() || c.ReplyTo > a.rec.LastSeq) {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}

	msg := &t.sent
	msg.Reset()
	msg.TimeMs = t.batch.meta.TimeMs
	msg.Sender = t.account
	msg.ReplyTo = c.ReplyTo
	msg.Silent = c.Silent
	msg.Type = c.Type
	msg.Choices = c.Choices

	if r := t.setRequester(a, msg); r != nil {
		return r
	}
	if c.Stream {
		if t.countEntries(openStreamPrefix(t.account, a.room), MaxOpenStreams) == MaxOpenStreams {
			return newRejection(fsmpb.Reason_REASON_TOO_MANY_STREAMS)
		}
		msg.StreamState = StreamOpen
		msg.AppendTimeMs = msg.TimeMs
		t.noteOpenStream(cmp.Or(a.rec.Parent, a.room))
	}
	if r := t.attachFiles(a.room, a.rec.LastSeq+1, msg, c.Attachments); r != nil {
		return r
	}
	t.recordSender(a)
	t.setContent(a.room, msg, c, sightOf(c.HideAudience))

	isMember := !a.parentMember.Left
	if a.isThread() { // before the event, so that new followers receive it
		if isMember {
			if a.member.Left {
				t.followThread(a, t.lastSeen(a), nil)
			}
			t.confirmFollow(a)
		}
		t.addFollowers(a.room, a.rec.LastSeq, msg.Mentions...)
		t.addDirectFollowers(a)
	}
	hasSeenAll := t.readBeforeSending(a, msg)

	t.writeNewMessage(a, msg)
	if isMember {
		t.clearUnreadMark(a)
	}
	if t.account != 0 {
		if hasSeenAll {
			setMarker(a.member, a.rec, a.rec.LastSeq)
		} else {
			a.member.OwnSeq = a.rec.LastSeq
		}
		t.putMember(a)
	}
	if a.isThread() {
		t.countReplies(a.room, a.rec, 1)
		t.noteReply(a)
	}
	return t.roomResult(a.room, a.rec.LastSeq)
}

// openTarget returns the access of the actor to the room of a new message. It
// creates a direct room or a thread if necessary.
func (t *tx) openTarget(c *SendMessage) (a access, rejection *Result) {
	room := c.GetRoom()
	switch to := c.Target.(type) {
	case *fsmpb.SendMessage_Name:
		room, rejection = t.findOrCreateDirectRoom(to.Name)
	case *fsmpb.SendMessage_RoomKey:
		room = t.roomByKey(t.account, to.RoomKey)
	}
	if rejection == nil && c.ThreadRoot != 0 {
		room, rejection = t.findOrCreateThread(room, c.ThreadRoot)
	}
	if rejection != nil {
		return a, rejection
	}
	return t.actorAccess(room)
}

// checkSend returns a rejection if the actor may not send a message now. In a
// room with slow mode, it stores the time of the message in the membership.
func (t *tx) checkSend(a *access, c *SendMessage) *Result {
	switch peer := directPeer(a.parent, t.account); {
	case peer != 0 && t.activeAccount(peer) == nil:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	case t.isBlockedByPeer(a):
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	case !a.maySend():
		return needsRole(a.roleToSend(), "send messages")
	case c.MentionsEveryone && a.role < a.roleToMentionEveryone():
		return cannotMentionEveryone(a)
	case !t.mayUseType(c.Type):
		return notAllowed("only the application and its bots can set type; omit this field")
	case c.Stream && !t.mayStream():
		return notAllowed("only the application and bots can set stream; omit this field")
	case len(c.Choices) > 0 && !t.mayStream():
		return notAllowed("only the application and bots can set choices; omit this field")
	}

	// A bot of the application answers all members, so the slow mode of one
	// member would cost answers.
	interval := a.parent.Rules.GetSlowModeMs()
	if interval <= 0 || a.role >= RoleModerator || t.reader.account(t.account).GetHostBot() {
		return nil
	}

	// The wait exceeds the interval only after ResetForNewCluster has set the
	// log time back. It does not apply then.
	m := a.parentMember
	if wait := m.SentTimeMs + interval - t.batch.meta.TimeMs; wait > 0 && wait <= interval {
		return &Result{Reason: fsmpb.Reason_REASON_SLOW_DOWN, RetryDelayMs: wait}
	}

	m.SentTimeMs = t.batch.meta.TimeMs
	if a.isThread() {
		t.putMemberRecord(memberKey(t.account, a.rec.Parent), m)
	}
	return nil
}

// mayUseType reports whether the actor may send, edit or delete its message
// with a type, which may be empty. Clients trust the data of such a message, so
// persons must not change it, not even in a message that the application has
// posted in their name. Nor must a bot that an operator has made, because
// operators are persons.
func (t *tx) mayUseType(messageType string) bool {
	return messageType == "" || t.byApplication || t.reader.account(t.account).GetHostBot()
}

// writeNewMessage writes a message of the actor with the next number of its
// room, and announces it. The room becomes active for all who see the message.
func (t *tx) writeNewMessage(a *access, msg *fsmpb.Message) {
	t.acceptDirectRoom(cmp.Or(a.rec.Parent, a.room), a.parent, a.account, a.parentMember)
	t.restoreAll(a)

	a.rec.LastSeq++
	a.rec.MessageTimeMs = msg.TimeMs
	room := a.room
	seq := a.rec.LastSeq

	e := newMessageEvent(room, seq, msg)
	if !isPlain(msg) {
		for _, k := range listKeys(room, seq, msg) {
			t.set(k, nil)
		}
		e.Object = newMessage(room, seq, msg, t.accountName)
	}
	e.Name = t.actorRecord().GetName()
	e.Parent = a.rec.Parent
	e.Restricted = a.isThread() && a.parent.Rules.GetHideHistory()
	e.subscribersOnly = isHiddenFromSinks(msg)
	p := t.emit(e)

	msg.Index = p.Index
	msg.Number = p.Number
	t.put(t.newMessageKey(room, seq), msg)
	t.charge(messagePayer(msg), messageCharge(msg))
	t.putRoom(room, a.rec, p)
}

// setContent replaces the content of a message, except for what attachFiles
// sets. It omits mentions of accounts that cannot read the room, or block the
// actor. A mention shows the profile of its account, so it also omits those
// that the room hides from an actor with this sight.
func (t *tx) setContent(room uint64, msg *fsmpb.Message, c content, sight Sight) {
	msg.Text = c.GetText()
	msg.MentionsEveryone = c.GetMentionsEveryone()
	msg.Data = c.GetData()

	msg.Mentions = nil
	for _, name := range c.GetMentions() {
		account := t.accountID(name)
		mentioned, rejection := t.access(account, room)
		switch {
		case rejection != nil, t.blocks(account, t.account), slices.Contains(msg.Mentions, account):
		case t.hidesFromActor(&mentioned, sight):
		default:
			msg.Mentions = append(msg.Mentions, account)
			t.recordAppearance(&mentioned)
		}
	}
}

// isPlain reports whether a message has only a sender and a text, as most do.
func isPlain(m *fsmpb.Message) bool {
	return m.Revision == 0 && m.DeleteTimeMs == 0 && m.ReplyTo == 0 && m.Sender != 0 && m.Type == "" &&
		len(m.Mentions) == 0 && !m.MentionsEveryone && !m.Silent && m.StreamState == 0 && len(m.Choices) == 0 &&
		len(m.Attachments) == 0 && m.Data == "" && len(m.Reactions) == 0 && m.PinTimeMs == 0 && m.Thread == 0 &&
		!m.ShowsRequester && !m.KeepsReadMarker
}

// firstReadable returns the number of the first message of a room that a member
// may read.
func firstReadable(rec *fsmpb.Room, m *fsmpb.Member) uint64 {
	if rec.Rules.GetHideHistory() {
		return max(firstSeq(rec), m.JoinedSeq+1)
	}
	return firstSeq(rec)
}

// openedMessage is a message that a command changes, with its room.
type openedMessage struct {
	access // of the actor; without an actor, it has only room, rec and parent
	seq    uint64
	*fsmpb.Message
	oldKeys [][]byte // entries in the lists before the change
	charged int64    // messageCharge before the change
}

// loadMessage returns a message without checking the actor. It returns nil if
// there is no such message.
func (t *tx) loadMessage(room, seq uint64) *openedMessage {
	rec := t.room(room)
	if rec == nil || seq < firstSeq(rec) { // a removed message may still be in the store
		return nil
	}
	msg := t.message(room, seq)
	if msg == nil {
		return nil
	}

	return &openedMessage{
		access:  access{room: room, rec: rec, parent: t.parentOf(rec)},
		seq:     seq,
		Message: msg,
		oldKeys: listKeys(room, seq, msg),
		charged: messageCharge(msg),
	}
}

// openMessage returns a message of a room of the actor, or a rejection. The
// message may be deleted.
func (t *tx) openMessage(room, seq uint64) (*openedMessage, *Result) {
	a, r := t.actorAccess(room)
	if r != nil {
		return nil, r
	}
	msg := t.loadMessage(room, seq)
	if msg == nil || seq < a.firstReadable() {
		return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	msg.access = a
	return msg, nil
}

// openOwnMessage returns a message that the actor has sent. The actor need not
// be a member of the room any more.
func (t *tx) openOwnMessage(room, seq uint64) (*openedMessage, *Result) {
	m := t.loadMessage(room, seq)
	if m == nil || m.Sender != t.account {
		return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	return m, nil
}

// openExistingMessage is openMessage for a message that is not deleted.
func (t *tx) openExistingMessage(room, seq uint64) (*openedMessage, *Result) {
	m, r := t.openMessage(room, seq)
	if r == nil && m.DeleteTimeMs != 0 {
		return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	return m, r
}

// recordMessage writes a changed message, and announces it as a whole. If the
// actor has reacted, reactions contains its current reactions.
func (t *tx) recordMessage(m *openedMessage, reactions []string) *Result {
	change := ChangedMessage{Message: newMessage(m.room, m.seq, m.Message, t.accountName)}
	if reactions != nil {
		change.Reactor = t.accountName(t.account)
		change.Reactions = reactions
	}
	return t.writeChangedMessage(m, Event{Kind: MessageChanged, Name: change.Sender, Object: change})
}

// writeChangedMessage writes a message with its entries in the lists and in the
// index of changes. It completes the event e, and emits it.
func (t *tx) writeChangedMessage(m *openedMessage, e Event) *Result {
	if keys := listKeys(m.room, m.seq, m.Message); !slices.EqualFunc(keys, m.oldKeys, bytes.Equal) {
		for _, k := range m.oldKeys {
			t.remove(k)
		}
		for _, k := range keys {
			t.set(k, nil)
		}
	}

	e.Parent = m.rec.Parent
	e.Seq = m.seq
	e.Account = m.Sender
	e.Restricted = m.parent.GetRules().GetHideHistory()
	e.subscribersOnly = isHiddenFromSinks(m.Message)
	entry := &fsmpb.RoomEvent{Change: &fsmpb.RoomEvent_Message{Message: m.seq}}
	p := t.recordChange(m.room, entry, cursor.At(m.ChangeIndex, m.ChangeNumber), e)

	m.ChangeIndex = p.Index
	m.ChangeNumber = p.Number
	t.put(messageKey(m.room, m.seq), m.Message)
	t.charge(messagePayer(m.Message), messageCharge(m.Message)-m.charged)
	m.charged = messageCharge(m.Message)
	t.putRoom(m.room, m.rec, p)
	return &Result{Room: m.room, Seq: m.seq}
}

// updateMessage replaces the content of a message of the actor.
func (t *tx) updateMessage(c *UpdateMessage) *Result {
	m, r := t.openExistingMessage(c.Room, c.Seq)
	if r != nil {
		return r
	}
	if r := checkContent(c, m.Type); r != nil {
		return r
	}

	addsEveryone := c.MentionsEveryone && !m.MentionsEveryone
	switch {
	case t.isBlockedByPeer(&m.access):
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	case m.Sender != t.account:
		return notAllowed("only the sender can edit a message; reply to it instead")
	case !m.maySend():
		return needsRole(m.roleToSend(), "send or edit messages")
	case !t.mayUseType(m.Type):
		return notAllowed("only the application and its bots can edit a message with a type; send a new message")
	case addsEveryone && m.role < m.roleToMentionEveryone():
		return cannotMentionEveryone(&m.access)
	case t.isTooLate(m, t.settings().GetEditWindowMs()):
		return newRejection(fsmpb.Reason_REASON_TOO_LATE)
	case m.Payer != 0 && t.activeAccount(m.Payer) == nil:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}

	t.inheritRequester(m.Message)
	return t.editMessage(m, c, t.account)
}

// editMessage carries out an edit that the actor may make. editor is 0 if the
// application makes it.
func (t *tx) editMessage(m *openedMessage, c *UpdateMessage, editor uint64) *Result {
	if m.StreamState == StreamOpen { // the offsets of its writer must stay valid
		return newRejection(fsmpb.Reason_REASON_STREAM_OPEN)
	}
	if c.Revision != nil && *c.Revision != m.Revision {
		return newRejection(fsmpb.Reason_REASON_REVISION_CHANGED)
	}

	replaced := t.beginEdit(m, c)
	if r := t.attachFiles(c.Room, c.Seq, m.Message, c.Attachments); r != nil {
		return r
	}
	mentionedBefore := mentionsOf(m.Message)
	t.setContent(c.Room, m.Message, c, sightOf(c.HideAudience))
	if r := t.keepEdited(m, replaced, editor); r != nil {
		return r
	}

	for _, account := range m.Mentions {
		if m.isThread() && !slices.Contains(mentionedBefore, account) {
			t.addFollowers(c.Room, c.Seq-1, account)
		}
	}

	lastEdit := m.rec.LastEdit
	m.recordMentions(mentionedBefore)
	addsMention := m.rec.LastEdit != lastEdit
	if addsMention {
		t.restoreAll(&m.access)
	}

	m.Revision++
	if !repeats(m, replaced) {
		m.UpdateTimeMs = t.batch.meta.TimeMs
	}
	r := t.recordMessage(m, nil)
	effect := t.addEffect()
	if addsMention {
		effect.Edit = m.rec.LastEdit
	}
	return r
}

// deleteMessages deletes messages for all members. Only their positions,
// senders, times, threads and versions remain.
func (t *tx) deleteMessages(c *DeleteMessages) *Result {
	windowMS := t.settings().GetDeleteWindowMs()
	return t.deleteEach(c.Room, c.Seqs, func(seq uint64) (*openedMessage, *Result) {
		m, r := t.openMessage(c.Room, seq)
		if r != nil && c.ByApplication {
			m, r = t.openOwnMessage(c.Room, seq)
		}

		switch {
		case r != nil || m.role >= RoleModerator:
		case !mayDelete(m.Message, t.account):
			r = notAllowed("only the sender and moderators can delete this message; hide it, or report it")
		case !t.mayUseType(m.Type):
			r = notAllowed("only the application, its bots and moderators can delete a message with a type; hide it")
		case !c.ByApplication && m.DeleteTimeMs == 0 && t.isTooLate(m, windowMS):
			r = newRejection(fsmpb.Reason_REASON_TOO_LATE)
		}
		return m, r
	})
}

// isTooLate reports whether a message is older than a window of the Settings.
func (t *tx) isTooLate(m *openedMessage, windowMS int64) bool {
	return windowMS != 0 && t.batch.meta.TimeMs-m.TimeMs > windowMS
}

// deleteEach deletes messages of a room. open returns one of them, or a
// rejection.
func (t *tx) deleteEach(room uint64, seqs []uint64, open func(seq uint64) (*openedMessage, *Result)) *Result {
	if len(seqs) == 0 || len(seqs) > MaxDelete {
		return invalidCount("seqs", MaxDelete)
	}

	deleted := 0
	for _, seq := range seqs {
		m, r := open(seq)
		if r != nil {
			return r
		}
		if m.DeleteTimeMs == 0 {
			t.keepDeleted(m)
			t.deleteMessage(m)
			deleted++
		}
	}

	t.countReplies(room, t.room(room), -deleted)
	return &Result{Room: room}
}

func (t *tx) deleteMessage(m *openedMessage) {
	t.removeReactions(m.room, m.rec, m.seq, m.Message)
	t.detachFiles(m.Message)

	before := m.Message
	m.Message = withoutContent(before, t.batch.meta.TimeMs)
	t.recordMessage(m, nil)
	t.addDeletionEffect(before)
}

// withoutContent returns what remains of a message after its deletion.
func withoutContent(m *fsmpb.Message, deleteTimeMS int64) *fsmpb.Message {
	return &fsmpb.Message{
		Index:             m.Index,
		Number:            m.Number,
		TimeMs:            m.TimeMs,
		Sender:            m.Sender,
		DeleteTimeMs:      deleteTimeMS,
		ChangeIndex:       m.ChangeIndex,
		ChangeNumber:      m.ChangeNumber,
		ImportKey:         m.ImportKey,
		AppendTimeMs:      m.AppendTimeMs,
		Thread:            m.Thread,
		ThreadReplies:     m.ThreadReplies,
		ThreadReplyTimeMs: m.ThreadReplyTimeMs,
		Requester:         m.Requester,
		Payer:             m.Payer,
		PaidAnswers:       m.PaidAnswers,
		Versions:          m.Versions,
		VersionBytes:      m.VersionBytes,
		KeepsReadMarker:   m.KeepsReadMarker,
	}
}

// countReaction adds n, which is 1 or -1, to the number of accounts with a
// reaction.
func (m *openedMessage) countReaction(key string, n int) {
	i := slices.IndexFunc(m.Reactions, func(r *fsmpb.Reaction) bool { return r.Key == key })
	if i < 0 {
		m.Reactions = append(m.Reactions, &fsmpb.Reaction{Key: key, Count: 1, Generation: m.ReactionGeneration})
		return
	}
	m.Reactions[i].Count += uint64(n)
	if m.Reactions[i].Count == 0 {
		m.Reactions = slices.Delete(m.Reactions, i, i+1)
	}
}

// react adds a reaction of the actor to a message, or removes it.
func (t *tx) react(c *React) *Result {
	m, r := t.openExistingMessage(c.Room, c.Seq)
	switch {
	case r != nil:
		return r
	case !validReaction(c.Key):
		return invalidSize("key", MaxReactionKey)
	case c.Everybody && !c.Remove:
		return invalid("a reaction cannot be added for everybody; set remove, or omit everybody")
	case c.Everybody:
		return t.clearReaction(m, c.Key)
	case c.Remove && t.batch.meta.Level >= 2:
		// A member who may no longer react can still remove their own reaction.
	case t.isBlockedByPeer(&m.access), !c.Remove && t.blocks(m.Sender, t.account):
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	case m.role < m.roleToReact():
		return needsRole(m.roleToReact(), "react")
	}

	own := t.ownReactions(t.account, c.Room, c.Seq, m.Message)
	i := slices.Index(own, c.Key)
	if (i < 0) == c.Remove {
		return &Result{Room: c.Room, Seq: c.Seq} // no change
	}

	if c.Remove {
		own = slices.Delete(own, i, i+1)
		m.countReaction(c.Key, -1)
	} else {
		own = append(own, c.Key)
		m.countReaction(c.Key, 1)
		if len(m.Reactors) < maxReactors && !slices.Contains(m.Reactors, t.account) {
			m.Reactors = append(m.Reactors, t.account)
		}
	}
	switch {
	case len(own) > MaxOwnReactions:
		return limitReached("you can add at most %d reactions to a message; remove one first", MaxOwnReactions)
	case len(m.Reactions) > MaxReactions:
		return limitReached("a message can have at most %d different reactions; choose one of those", MaxReactions)
	}

	t.putReactions(m, t.account, own)
	t.recordAppearance(&m.access)
	if m.member.Left {
		t.putMember(&m.access) // FormerRooms finds the thread by this record
	}
	return t.recordMessage(m, slices.Clip(append([]string{}, own...)))
}

// pinMessage pins a message for all members, or removes the pin.
func (t *tx) pinMessage(c *PinMessage) *Result {
	m, r := t.openExistingMessage(c.Room, c.Seq)
	switch {
	case r != nil:
		return r
	case t.isBlockedByPeer(&m.access):
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	case m.parent.Kind != DirectRoom && m.role < m.roleToPin():
		return needsRole(m.roleToPin(), "pin or unpin messages")
	case (m.PinTimeMs == 0) == c.Remove:
		return &Result{Room: c.Room, Seq: c.Seq} // no change
	case !c.Remove && t.countEntries(pinnedPrefix(c.Room), MaxPins) == MaxPins:
		return limitReached("a room can have at most %d pinned messages; unpin one first", MaxPins)
	}

	m.PinTimeMs = t.batch.meta.TimeMs
	if c.Remove {
		m.PinTimeMs = 0
	}
	return t.recordMessage(m, nil)
}

// hideMessages hides messages from the actor. Other members still see them.
func (t *tx) hideMessages(c *HideMessages) *Result {
	a, r := t.actorAccess(c.Room)
	if r != nil {
		return r
	}
	if len(c.Seqs) == 0 || len(c.Seqs) > MaxHide {
		return invalidCount("seqs", MaxHide)
	}

	var hidden []uint64
	for _, seq := range c.Seqs {
		if seq == 0 || seq > a.rec.LastSeq {
			return newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
		}
		if k := hideKey(t.account, c.Room, seq); !t.has(k) {
			t.set(k, nil)
			hidden = append(hidden, seq)
		}
	}

	if len(hidden) > 0 {
		rec := &fsmpb.Hidden{Room: c.Room, Seqs: hidden, TimeMs: t.batch.meta.TimeMs}
		p := t.emit(newHiddenEvent(t.account, Position{}, rec))
		t.put(hiddenEventKey(t.account, p), rec)
		t.noteRemnant(c.Room, a.rec, hiddenEventKey(t.account, p))
		t.noteRemnant(c.Room, a.rec, memberKey(t.account, c.Room))
	}
	return &Result{Room: c.Room}
}
