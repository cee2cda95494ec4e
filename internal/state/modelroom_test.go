package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

type modelRoom struct {
	kind        fsmpb.RoomKind
	name, topic string
	avatar      string
	key         string
	skeleton    string
	rules       *fsmpb.Rules
	deleted     bool
	members     map[uint64]*modelMember // by account, including former members
	messages    []modelMessage
	first       uint64     // number of the first message that was not removed
	parent      *modelRoom // of a thread, whose followers are members with RoleMember
	rootSeq     uint64
	joins       int
	creator     uint64
	accounts    map[uint64]*modelAccount // of the model

	editors []uint64 // who have deleted a message while the room kept versions

	deleteAfterMS, idleSinceMS int64

	avatarFromHost        bool
	keepsVersions, isHeld bool
	outlivesUsers         bool // a direct room has kept versions when its last user was deleted
}

type modelMember struct {
	role         Role
	inviter      uint64
	invitedMS    int64
	silenced     bool // it was a reader when it left
	joined       int  // number of its last join among those of the room
	restrictedBy Role
	read         uint64
	hidden       map[uint64]bool
	added        []uint64 // messages to which an edit has added it since it has read the room
	level        NotificationLevel
	marked       bool // as unread
	hasFollowed  bool // the thread
	isOnlyAuthor bool // of imported or posted messages, and has never had a role
	isSuspended  bool // it has RoleNone while its inviter is disabled
}

func (m *modelMember) hasInvitation() bool { return m.role == RoleInvited || m.isSuspended }

// dismiss ends a membership or an invitation.
func (r *modelRoom) dismiss(account uint64) {
	if m := r.members[account]; m != nil && (m.role >= RoleReader || m.hasInvitation()) {
		r.setRole(account, RoleNone)
	}
}

func (m *modelMember) markRead(seq uint64) {
	m.read = max(m.read, seq)
	m.added = nil
}

func (r *modelRoom) role(account uint64) Role {
	if m := r.top().members[account]; m != nil {
		return m.role
	}
	return RoleNone
}

// setRole changes the role of an account. Another member becomes the owner if
// the owner leaves.
func (r *modelRoom) setRole(account uint64, role Role) {
	if r.members[account] == nil {
		r.members[account] = &modelMember{role: RoleNone, hidden: map[uint64]bool{}}
	}
	m := r.members[account]
	old := m.role
	m.role = role
	m.isOnlyAuthor = false
	m.isSuspended = false
	m.silenced = role == RoleNone && (m.silenced || old == RoleReader)
	if role != RoleBanned && role != RoleReader && !m.silenced {
		m.restrictedBy = 0
	}
	if old < RoleReader && role >= RoleReader {
		r.joins++
		m.joined = r.joins
	}
	if old >= RoleReader && r.isAbandoned() && !r.accounts[account].deleted {
		r.deleted = true
	}
	if old != RoleOwner || role == RoleModerator {
		return
	}

	rank := func(a uint64) Role {
		role := r.members[a].role
		account := r.accounts[a]
		keepsRank := role == RoleModerator || account.kind == Person
		switch {
		case role <= RoleReader, account.disabled, account.kind == Guest:
			return RoleNone
		case keepsRank:
			return role
		default: // a bot comes last
			return RoleReader
		}
	}
	precedes := func(a, b uint64) bool {
		return rank(a) > rank(b) || (rank(a) == rank(b) && r.members[a].joined < r.members[b].joined)
	}

	var next uint64
	for a := range r.members {
		if rank(a) >= RoleReader && (next == 0 || precedes(a, next)) {
			next = a
		}
	}
	if next != 0 {
		r.members[next].role = RoleOwner
	}
}

// becomesOwner reports whether an account that joins the room becomes its
// owner.
func (r *modelRoom) becomesOwner(account uint64) bool {
	for _, m := range r.members {
		if m.role == RoleOwner {
			return false
		}
	}
	m := r.members[account]
	isRestricted := m != nil && (m.restrictedBy == roleOperator || m.silenced)
	return r.key == "" && r.accounts[account].kind != Guest && !r.accounts[account].disabled && !isRestricted
}

func (r *modelRoom) isAbandoned() bool {
	return r.memberCount() == 0 && r.kind == PrivateRoom && r.key == "" && !r.keepsVersions
}

// hasAuthor reports whether a room or one of its threads has a message of a user
// whose account exists.
func (m *model) hasAuthor(room *modelRoom) bool {
	for _, r := range m.rooms {
		if r.top() != room {
			continue
		}
		for _, msg := range r.messages[r.first-1:] {
			if a := m.accounts[msg.sender]; !msg.deleted && a != nil && !a.deleted && a.kind != Bot {
				return true
			}
		}
	}
	return false
}

// restrict records who has banned an account or made it a reader. It ignores
// other roles.
func (r *modelRoom) restrict(account uint64, rank Role) {
	if role := r.role(account); role == RoleBanned || role == RoleReader {
		r.members[account].restrictedBy = max(r.members[account].restrictedBy, rank)
	}
}

// endRights removes the invitations of all who may not invite, and the
// reactions of all who are banned. It deletes direct rooms without accounts.
func (m *model) endRights() {
	for pair, id := range m.directRooms {
		room := m.rooms[id]
		hasNoUsers := m.accounts[pair[0]].deleted && m.accounts[pair[1]].deleted
		room.outlivesUsers = hasNoUsers && (room.outlivesUsers || room.keepsVersions)
		if room.deleted || (hasNoUsers && !room.outlivesUsers) {
			room.deleted = true
			delete(m.directRooms, pair)
		}
	}

	for _, room := range m.rooms {
		for account, member := range room.members {
			mayInvite := room.role(member.inviter) >= cmp.Or(room.rules.GetInvite(), RoleMember)
			switch {
			case !member.hasInvitation():
			case !mayInvite:
				room.setRole(account, RoleNone)
			case m.accounts[member.inviter].disabled:
				member.role = RoleNone
				member.isSuspended = true
			default:
				member.role = RoleInvited
				member.isSuspended = false
			}
		}

		for _, msg := range room.messages {
			for key, accounts := range msg.reactions {
				msg.reactions[key] = slices.DeleteFunc(accounts, func(a uint64) bool { return room.role(a) == RoleBanned })
			}
		}
	}
}

func (r *modelRoom) memberCount() (n int) {
	for _, m := range r.members {
		if m.role >= RoleReader {
			n++
		}
	}
	return n
}

func (r *modelRoom) isDirect() bool { return r.top().kind == DirectRoom }

func (r *modelRoom) isVisible(account uint64) bool {
	return !r.deleted && !r.top().deleted && (r.top().kind == PublicRoom || r.role(account) >= RoleInvited)
}

func (m *model) newRoom(kind fsmpb.RoomKind, accounts ...uint64) (id uint64) {
	id = m.newID()
	m.rooms[id] = &modelRoom{kind: kind, accounts: m.accounts, first: 1, members: map[uint64]*modelMember{}}
	for _, a := range accounts {
		m.rooms[id].setRole(a, RoleMember)
	}
	return id
}

func (m *model) openDirectRoom(account uint64, name string, r *Result) fsmpb.Reason {
	peer := m.accountIDs[name]
	if peer == 0 {
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	pair := [2]uint64{min(account, peer), max(account, peer)}
	if m.directRooms[pair] == 0 {
		if m.accounts[account].kind == Guest {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if !m.acceptsContact(peer, account) {
			return fsmpb.Reason_REASON_NOT_ACCEPTED
		}
		m.directRooms[pair] = m.newRoom(DirectRoom, account, peer)
	}
	r.Room = m.directRooms[pair]
	return 0
}

// changeRoom applies a command to the room r.Room.
func (m *model) changeRoom(account uint64, payload proto.Message, r *Result) fsmpb.Reason {
	room := m.rooms[r.Room]
	if room == nil || !room.top().isVisible(account) {
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	}
	switch payload.(type) {
	case *JoinRoom, *LeaveRoom, *SetRole, *DeleteRoom, *UpdateRoom, *ArchiveRoom, *Restrict:
		if room.parent != nil {
			return fsmpb.Reason_REASON_NO_SUCH_ROOM
		}
	}

	role := room.role(account)
	last := uint64(len(room.messages))
	switch payload.(type) {
	case *JoinRoom:
		isOpen := room.kind == PublicRoom && (m.accounts[account].kind != Guest || room.rules.GetGuestsAllowed())
		mute := m.restrictions[RestrictionID{r.Room, Mute, account}]
		switch {
		case role == RoleBanned, role == RoleNone && !isOpen:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case role <= RoleInvited && mute != nil && mute.profileChanged:
			return fsmpb.Reason_REASON_MUTED
		case role <= RoleInvited:
			role = RoleMember
			isUnused := room.memberCount() == 0 && len(room.messages) == 0
			if room.becomesOwner(account) && (isUnused || account == room.creator) {
				role = RoleOwner
			} else if member := room.members[account]; member != nil && member.silenced {
				role = RoleReader
			}
			room.setRole(account, role)
			room.members[account].markRead(last)
			for _, thread := range m.rooms {
				if thread.parent == room && thread.member(account).role != RoleNone {
					thread.member(account).markRead(uint64(len(thread.messages)))
				}
			}
		}
		return 0
	case *LeaveRoom:
		if role == RoleInvited {
			room.setRole(account, RoleNone)
			return 0
		}
	}

	if role < RoleReader {
		return fsmpb.Reason_REASON_NOT_MEMBER
	}
	if room.deleted { // a thread
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	}

	member := room.member(account)
	switch p := payload.(type) {
	case *UpdateNotificationSettings:
		return room.updateSettings(account, p)
	case *ArchiveRoom: // it changes no result; see checkArchive
	case *LeaveRoom:
		if !room.isDirect() {
			room.setRole(account, RoleNone)
		}
	case *SetRole:
		return m.setRole(room, account, p)
	case *Restrict:
		return m.moderate(room, account, p, r)
	case *DeleteRoom:
		switch {
		case room.isDirect():
			return fsmpb.Reason_REASON_DIRECT_ROOM
		case role != RoleOwner, room.keepsVersions:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if room.kind == PublicRoom {
			m.holdRoomName(room)
		}
		room.deleted = true
	case *UpdateRoom:
		if p.RulesMask == slowModeMask && !room.isDirect() && role != RoleOwner {
			return room.setSlowMode(role)
		}
		p = withAllRules(p, room.rules)
		switch {
		case room.isDirect():
			return fsmpb.Reason_REASON_DIRECT_ROOM
		case p.Rules != nil && (p.Rules.Invite != 0 && p.Rules.Invite < RoleReader):
			return fsmpb.Reason_REASON_INVALID
		case role < RoleModerator || (p.Rules != nil && role < RoleOwner):
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case room.key != "" && p.Data != nil: // the generator repeats no data
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case room.keepsVersions && p.Rules != nil && !proto.Equal(retentionOf(p.Rules), retentionOf(room.rules)):
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case room.avatarFromHost && p.AvatarUri != nil:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}

		if p.AvatarUri != nil { // the generator sets nothing else then
			return m.setAvatar(account, &room.avatar, *p.AvatarUri)
		}
		if p.Name != nil && *p.Name != room.name {
			if room.kind == PublicRoom {
				if m.isRoomNameTaken(p.Skeleton, room.ownerID()) && p.Skeleton != room.skeleton {
					return fsmpb.Reason_REASON_NAME_TAKEN
				}
				m.holdRoomName(room)
				m.publicRooms[p.Skeleton] = r.Room
				room.skeleton = p.Skeleton
				delete(m.heldRooms, p.Skeleton)
			}
			room.name = *p.Name
		}
		if p.Topic != nil {
			room.topic = *p.Topic
		}
		if p.Rules != nil {
			room.rules = p.Rules
		}
	case *HideMessages:
		if slices.Contains(p.Seqs, 0) || slices.Max(p.Seqs) > last {
			return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
		}
		for _, seq := range p.Seqs {
			member.hidden[seq] = true
		}
	case *MarkRead:
		if p.Seq < min(1, last) || p.Seq > last {
			return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
		}
		if member.role == RoleNone { // it does not follow the thread
			r.Seq = last
			return 0
		}
		member.markRead(p.Seq)
		member.marked = false
		r.Seq = member.read
	case *SendMessage:
		if role < room.sendRule() {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		for a := range room.top().members {
			if room.isDirect() && room.role(a) == RoleMember && m.accounts[a].deleted {
				return fsmpb.Reason_REASON_NO_SUCH_USER
			}
		}
		if m.isBlockedByPeer(room, account) {
			return fsmpb.Reason_REASON_NOT_ACCEPTED
		}
		switch {
		case p.MentionsEveryone && role < RoleModerator,
			p.Type != "" && !m.accounts[account].hostBot,
			(p.Stream || len(p.Choices) > 0) && m.accounts[account].kind != Bot:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}

		if p.ReplyTo > last || (p.ReplyTo != 0 && p.ReplyTo < room.first) {
			return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
		}
		if p.ReplyTo != 0 && m.accounts[account].kind == Bot {
			question := room.messages[p.ReplyTo-1]
			asker := cmp.Or(question.requester, question.sender)
			if a := m.accounts[asker]; a != nil && a.deleted && a.kind != Bot {
				return fsmpb.Reason_REASON_NO_SUCH_USER
			}
		}
		if reason := m.useFiles(account, nil, filesOf(p.Attachments), thumbnailsOf(p.Attachments)); reason != 0 {
			return reason
		}

		msg := modelMessage{
			sender:    account,
			typ:       p.Type,
			sentMS:    m.nowMS,
			replyTo:   p.ReplyTo,
			silent:    p.Silent,
			reactions: map[string][]uint64{},
		}
		m.setRequester(room, &msg)
		m.setContent(room, &msg, p)
		room.messages = append(room.messages, msg)
		room.addFollowers(last, append([]uint64{account}, msg.mentions...)...)
		room.addDirectFollowers(last, account)
		member.markRead(last + 1)
		member.marked = false
		r.Seq = last + 1
	case *DeleteMessages:
		return m.changeMessage(room, account, p.Seqs[0], payload)
	default:
		return m.changeMessage(room, account, r.Seq, payload)
	}
	return 0
}

// setRole applies a SetRole by a member of a room.
func (m *model) setRole(room *modelRoom, actor uint64, p *SetRole) fsmpb.Reason {
	account := m.accountIDs[p.Name]
	switch {
	case room.isDirect():
		return fsmpb.Reason_REASON_DIRECT_ROOM
	case p.Role > RoleOwner:
		return fsmpb.Reason_REASON_INVALID
	case account == 0:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	mine := room.role(actor)
	old := room.role(account)
	wasSilenced := room.members[account] != nil && room.members[account].silenced
	if p.Role == RoleInvited && old == RoleInvited && mine > room.role(room.members[account].inviter) {
		old = RoleNone
	}

	allowed := false
	switch {
	case old == p.Role || (p.Role == RoleInvited && old > RoleInvited):
		if old == p.Role && mine >= RoleModerator {
			room.restrict(account, mine)
		}
		if p.Role == RoleNone && !p.EndBan && mine >= RoleModerator {
			room.dismiss(account)
		}
		return 0
	case old < RoleReader && p.Role >= RoleReader: // it has to accept an invitation
	case old < RoleReader && wasSilenced && mine < RoleModerator:
	case p.Role == RoleInvited:
		allowed = old == RoleNone && mine >= cmp.Or(room.rules.GetInvite(), RoleMember) && m.accounts[actor].kind != Guest
	case account == actor:
		allowed = p.Role < old && (old < RoleOwner || p.Role == RoleNone)
	case mine == RoleOwner:
		allowed = p.Role != RoleOwner || !m.accounts[account].disabled
	case mine == RoleModerator:
		allowed = old < RoleModerator && p.Role < RoleModerator
	}
	if !allowed {
		return fsmpb.Reason_REASON_NOT_ALLOWED
	}

	if p.Role == RoleNone && p.EndBan != (old == RoleBanned) {
		return 0
	}
	lifts := old == RoleBanned || p.Role == RoleInvited || p.Role > RoleReader
	if member := room.members[account]; member != nil && lifts && mine < member.restrictedBy {
		return fsmpb.Reason_REASON_NOT_ALLOWED
	}
	if (p.Role == RoleInvited || room.members[account] == nil) && !m.acceptsContact(account, actor) {
		return fsmpb.Reason_REASON_NOT_ACCEPTED
	}

	if p.Role == RoleOwner {
		room.members[actor].role = RoleModerator
	}
	room.setRole(account, p.Role)
	room.members[account].inviter = actor
	room.members[account].invitedMS = m.nowMS
	room.restrict(account, mine)
	return 0
}

// withAllRules completes an update whose mask selects some of the rules that the
// generator sets.
func withAllRules(p *UpdateRoom, current *Rules) *UpdateRoom {
	if p.RulesMask == 0 {
		return p
	}

	rules := proto.CloneOf(cmp.Or(current, &Rules{}))
	if p.RulesMask&(1<<1) != 0 {
		rules.Send = p.Rules.Send
	}
	if p.RulesMask&(1<<2) != 0 {
		rules.Invite = p.Rules.Invite
	}

	p = proto.CloneOf(p)
	p.Rules = rules
	return p
}
