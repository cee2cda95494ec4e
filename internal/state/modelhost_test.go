package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

func isHostPayload(p proto.Message) bool {
	switch p.(type) {
	case *EnsureRoom, *RemoveMembers, *PostMessage, *UpdatePost, *AppendPost, *ImportMessages:
		return true
	default:
		return false
	}
}

// sender returns an empty account for a message without a sender.
func (m *model) sender(msg *modelMessage) *modelAccount {
	return cmp.Or(m.accounts[msg.sender], &modelAccount{})
}

func (m *model) roomByKey(key string) uint64 {
	for id, room := range m.rooms {
		if room.key == key && key != "" && !room.deleted {
			return id
		}
	}
	return 0
}

// isDeletedName reports whether the last account with a name is deleted, and
// holds the name.
func (m *model) isDeletedName(name string) bool {
	return m.accountIDs[name] == 0 && m.heldNames[name] != 0 && m.deletedKinds[name] != Guest
}

func (m *model) ensureRoom(p *EnsureRoom, r *Result) fsmpb.Reason {
	members := slices.DeleteFunc(slices.Clone(p.Members), m.isDeletedName)
	if p.RemoveOthers && m.roomByKey(p.Key) != 0 {
		members = slices.DeleteFunc(members, func(name string) bool { return m.accountIDs[name] == 0 })
	}
	switch {
	case p.RemoveOthers && len(p.Members) == 0:
		return fsmpb.Reason_REASON_INVALID
	case p.MustExist && m.roomByKey(p.Key) == 0:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	case slices.ContainsFunc(members, func(name string) bool { return m.accountIDs[name] == 0 }):
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	r.Room = m.roomByKey(p.Key)
	if r.Room == 0 {
		r.Room = m.newRoom(PrivateRoom)
	}
	room := m.rooms[r.Room]
	room.name = p.Key
	room.key = p.Key
	rules := cmp.Or(p.Rules, room.rules)
	invite := rules.GetInvite()
	if p.RulesMask != 0 { // the generator selects only set_slow_mode
		invite = room.rules.GetInvite()
	}
	room.rules = &Rules{Invite: cmp.Or(invite, fsmpb.Role_ROLE_NOBODY), SetSlowMode: rules.GetSetSlowMode()}
	if p.DeleteAfterMs != nil && *p.DeleteAfterMs != room.deleteAfterMS {
		room.deleteAfterMS = *p.DeleteAfterMs
		room.idleSinceMS = m.nowMS
	}
	setIfPresent(&room.topic, p.Topic)
	if p.AvatarUri != nil {
		m.setAvatar(0, &room.avatar, *p.AvatarUri) // which is not a file, and cannot fail
		room.avatarFromHost = room.avatar != ""
	}

	for account := range room.members {
		if p.RemoveOthers && !slices.Contains(members, m.accounts[account].name) {
			room.dismiss(account)
		}
	}
	for _, name := range members {
		account := m.accountIDs[name]
		role := RoleMember
		if old := room.role(account); old == RoleBanned || old >= RoleReader {
			continue
		}
		if member := room.members[account]; member != nil && member.silenced {
			role = RoleReader
		}
		room.setRole(account, role)
		if p.DeleteAfterMs != nil { // the generator changes nothing else together with a lifetime
			room.idleSinceMS = m.nowMS
		}

		read := max(0, len(room.messages)-int(p.Unread))
		room.members[account].markRead(room.skipImported(uint64(read)))
		for _, thread := range m.rooms {
			if thread.parent == room && thread.member(account).role != RoleNone {
				thread.member(account).markRead(uint64(len(thread.messages)))
			}
		}
	}
	return 0
}

func (m *model) removeMembers(p *RemoveMembers, r *Result) fsmpb.Reason {
	room := m.rooms[p.Room]
	r.Room = p.Room
	switch {
	case room == nil || room.deleted || room.parent != nil:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	case room.isDirect():
		return fsmpb.Reason_REASON_DIRECT_ROOM
	}

	for _, name := range p.Members {
		room.dismiss(m.accountIDs[name])
	}
	return 0
}

func (m *model) postMessage(p *PostMessage, r *Result) fsmpb.Reason {
	r.Room = cmp.Or(p.Message.GetRoom(), m.roomByKey(p.Message.GetRoomKey()))
	room := m.rooms[r.Room]
	sender := m.accountIDs[p.Sender]
	switch {
	case sender == 0 && p.Sender != "":
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case room == nil || room.deleted || room.top().deleted:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	}

	root := p.Message.ThreadRoot
	if reason := m.checkAnyRoot(room, root); reason != 0 {
		return reason
	}
	if m.isBotOfDeletedUser(room, sender) {
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}
	if root != 0 {
		r.Room = m.openAnyThread(room, root, sender)
		room = m.rooms[r.Room]
	}

	msg := modelMessage{sender: sender, typ: p.Message.Type, sentMS: m.nowMS, reactions: map[string][]uint64{}}
	m.setRequester(room, &msg)
	m.setContent(room, &msg, p.Message)
	room.messages = append(room.messages, msg)
	r.Seq = uint64(len(room.messages))
	room.addFollowers(r.Seq-1, append([]uint64{sender}, msg.mentions...)...)
	room.addDirectFollowers(r.Seq-1, sender)

	if sender == 0 {
		return 0
	}
	if top := room.top(); top.members[sender] == nil {
		top.members[sender] = &modelMember{role: RoleNone, hidden: map[uint64]bool{}, isOnlyAuthor: true}
	}
	member := room.member(sender)
	member.markRead(r.Seq)
	member.marked = member.marked && room.role(sender) < RoleReader
	return 0
}

// isBotOfDeletedUser reports whether a room is the direct room of a bot and a
// deleted user.
func (m *model) isBotOfDeletedUser(room *modelRoom, bot uint64) bool {
	if !room.isDirect() || room.role(bot) != RoleMember || m.accounts[bot].kind != Bot {
		return false
	}
	for account := range room.top().members {
		if room.role(account) == RoleMember && m.accounts[account].deleted {
			return true
		}
	}
	return false
}

// checkAnyRoot returns why the application cannot reply to a message. The number
// 0 stands for the room itself.
func (m *model) checkAnyRoot(room *modelRoom, seq uint64) fsmpb.Reason {
	switch {
	case seq == 0:
	case seq > uint64(len(room.messages)):
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	case m.hasThread(&room.messages[seq-1]):
	case seq < room.first:
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	case room.parent != nil:
		return fsmpb.Reason_REASON_INVALID
	case room.messages[seq-1].deleted:
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}
	return 0
}

func (m *model) hasThread(root *modelMessage) bool {
	return root.thread != 0 && !m.rooms[root.thread].deleted
}

// openAnyThread returns the thread of a message, which may be new.
func (m *model) openAnyThread(room *modelRoom, seq, sender uint64) uint64 {
	root := &room.messages[seq-1]
	if m.hasThread(root) {
		return root.thread
	}

	root.thread = m.newRoom(Thread)
	thread := m.rooms[root.thread]
	thread.parent = room
	thread.rootSeq = seq
	if !m.sender(root).blocks[sender] {
		thread.addFollowers(0, root.sender)
	}
	return root.thread
}

func (m *model) updatePost(p *UpdateMessage, r *Result) fsmpb.Reason {
	room := m.rooms[p.Room]
	r.Room = p.Room
	r.Seq = p.Seq
	switch {
	case room == nil || room.deleted || room.top().deleted:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	case p.Seq < room.first || p.Seq > uint64(len(room.messages)) || room.messages[p.Seq-1].deleted:
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	case room.messages[p.Seq-1].stream == StreamOpen:
		return fsmpb.Reason_REASON_STREAM_OPEN
	}
	m.edit(room, p.Seq, p)
	return 0
}
