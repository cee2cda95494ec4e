package state

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/fsmpb"
	"example.com/chat/fsm/state/statetest"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/dev/heavy"
)

// model implements the rules of the state in the simplest way, with maps.
type model struct {
	lastID      uint64 // of accounts, sessions and rooms
	accounts    map[uint64]*modelAccount
	accountIDs  map[string]uint64 // by name, without deleted accounts
	rooms       map[uint64]*modelRoom
	heldNames   map[string]int64     // the time at which the account was deleted
	heldRooms   map[string]modelHold // by skeleton
	publicRooms map[string]uint64    // by skeleton
	directRooms map[[2]uint64]uint64 // by both accounts, in ascending order
	done        map[string]*Result   // by operation ID
	saved       map[string]bool      // by account, room and number of the message
	nowMS       int64
	removed     []string // ID of each removed server and its operator, in the order of the marks
	index       uint64   // of the current entry
	sinks       map[string]*modelSink
	reports     []uint64
	settings    *Settings // nil for the defaults, whose edit window is longer than the test

	importedRooms, importedUsers map[string]uint64 // of the first import, by key and by name
}

type modelAccount struct {
	name            string
	passwordVersion uint64
	sessions        []uint64
	hostSession     uint64 // 0 for the ID of the account
	deleted         bool
	displayName     string
	nameFromHost    bool
	refusesContacts bool
	reports         int // the test ends on its first day
	blocks          map[uint64]bool
	kind            AccountKind
	hostBot         bool
	operator        bool
	hasPassword     bool
	disabled        bool
}

type modelRoom struct {
	kind        fsmpb.RoomKind
	name, topic string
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
	accounts    map[uint64]*modelAccount // of the model
}

type modelMember struct {
	role         Role
	inviter      uint64
	silenced     bool // it was a reader when it left
	joined       int  // number of its last join among those of the room
	restrictedBy Role
	read         uint64
	hidden       map[uint64]bool
	added        []uint64 // messages to which an edit has added it since it has read the room
	level        NotificationLevel
	marked       bool // as unread
}

func (m *modelMember) markRead(seq uint64) { m.read, m.added = max(m.read, seq), nil }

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
	m.silenced = role == RoleNone && (m.silenced || old == RoleReader)
	if role != RoleBanned && role != RoleReader && !m.silenced {
		m.restrictedBy = 0
	}
	if old < RoleReader && role >= RoleReader {
		r.joins++
		m.joined = r.joins
	}
	r.deleted = r.deleted || r.memberCount() == 0 && r.kind == PrivateRoom && r.key == ""
	if old != RoleOwner || role == RoleModerator {
		return
	}
	rank := func(a uint64) Role {
		switch role, account := r.members[a].role, r.accounts[a]; {
		case r.members[a].restrictedBy == roleOperator:
			return RoleNone
		case role < RoleReader, !account.disabled && (role == RoleModerator && account.kind != Guest || account.kind == Person):
			return role
		case account.kind == Guest:
			return RoleNone
		default:
			return RoleReader
		}
	}
	var next uint64
	for a := range r.members {
		if rank(a) >= RoleReader && (next == 0 || rank(a) > rank(next) || rank(a) == rank(next) && r.members[a].joined < r.members[next].joined) {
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
	return r.key == "" && r.accounts[account].kind != Guest && (r.members[account] == nil || r.members[account].restrictedBy != roleOperator)
}

// restrict records who has banned an account or made it a reader. It ignores
// other roles.
func (r *modelRoom) restrict(account uint64, rank Role) {
	if role := r.role(account); role == RoleBanned || role == RoleReader {
		r.members[account].restrictedBy = max(r.members[account].restrictedBy, rank)
	}
}

// endRights removes the invitations of all who may not invite, and the
// reactions of all who are banned. It deletes private rooms without members.
func (m *model) endRights() {
	for _, room := range m.rooms {
		isEmpty := true
		for account, member := range room.members {
			isEmpty = isEmpty && member.role < RoleReader
			if member.role == RoleInvited &&
				(room.role(member.inviter) < cmp.Or(room.rules.GetInvite(), RoleMember) || m.accounts[member.inviter].disabled) {
				room.setRole(account, RoleNone)
			}
		}
		room.deleted = room.deleted || isEmpty && room.kind == PrivateRoom && room.key == ""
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

type modelMessage struct {
	sender            uint64
	text, data, typ   string
	sentMS            int64
	revision          uint32
	deleted, silent   bool
	pinned            bool
	replyTo           uint64
	mentions          []uint64
	everMentioned     []uint64 // 0 stands for everyone
	everyone, hasFile bool
	reactions         map[string][]uint64 // accounts by key
	thread            uint64
	importKey         uint64
}

// mention reports whether a message mentions an account so that it is notified.
func (m *modelMessage) notifies(account uint64) bool {
	return !m.silent && !m.deleted && (m.everyone || slices.Contains(m.mentions, account))
}

// setContent sets what an edit replaces.
func (m *model) setContent(room *modelRoom, msg *modelMessage, c content) {
	msg.text, msg.data, msg.everyone, msg.hasFile, msg.mentions = c.GetText(), c.GetData(), c.GetMentionsEveryone(), len(c.GetAttachments()) > 0, nil
	for _, name := range c.GetMentions() {
		if a := m.accountIDs[name]; room.role(a) >= RoleReader && !m.accounts[a].blocks[msg.sender] {
			msg.mentions = append(msg.mentions, a)
		}
	}
	if msg.everMentioned = append(msg.everMentioned, msg.mentions...); msg.everyone {
		msg.everMentioned = append(msg.everMentioned, 0)
	}
}

func newModel() *model {
	return &model{
		accounts: map[uint64]*modelAccount{}, accountIDs: map[string]uint64{}, rooms: map[uint64]*modelRoom{},
		publicRooms: map[string]uint64{}, directRooms: map[[2]uint64]uint64{}, done: map[string]*Result{}, saved: map[string]bool{},
		sinks: map[string]*modelSink{}, heldNames: map[string]int64{}, heldRooms: map[string]modelHold{},
		importedRooms: map[string]uint64{}, importedUsers: map[string]uint64{},
	}
}

func (m *model) newID() uint64 {
	m.lastID++
	return m.lastID
}

// apply returns the result of a command, without its position and time.
func (m *model) apply(actor Actor, operationID []byte, payload proto.Message) *Result {
	if isHostPayload(payload) && actor != (Actor{}) {
		return newRefusal(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	if actor != (Actor{}) && !slices.Contains(m.accounts[actor.Account].sessions, actor.Session) && !m.isHostSession(actor) {
		return newRefusal(fsmpb.Reason_REASON_UNAUTHENTICATED)
	}
	if isAdminPayload(payload) && actor != (Actor{}) && !m.accounts[actor.Account].operator {
		return newRefusal(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	if first := m.done[string(operationID)]; first != nil {
		first = proto.CloneOf(first)
		first.Duplicate = true
		return first
	}
	r := &Result{}
	if r.Reason = m.applyPayload(actor, payload, r); r.Reason != fsmpb.Reason_REASON_UNSPECIFIED {
		return newRefusal(r.Reason)
	}
	m.endRights()
	m.done[string(operationID)] = r
	if _, ok := payload.(*RecordRefusal); ok {
		m.done[string(operationID)] = newRefusal(fsmpb.Reason_REASON_NOT_ALLOWED)
	}
	return r
}

func (m *model) applyPayload(actor Actor, payload proto.Message, r *Result) fsmpb.Reason {
	if isAdminPayload(payload) {
		return m.applyAdmin(actor, payload, r)
	}
	switch p := payload.(type) {
	case *EnsureRoom:
		return m.ensureRoom(p, r)
	case *RemoveMembers:
		return m.removeMembers(p, r)
	case *ImportMessages:
		return m.importMessages(p, r)
	case *PostMessage:
		return m.postMessage(p, r)
	case *UpdatePost:
		return m.updatePost(p.Update, r)
	case *CreateGuest:
		return m.createGuest(p, r)
	case *RegisterAccount:
		if m.settings.GetRegistrationClosed() {
			return fsmpb.Reason_REASON_REGISTRATION_CLOSED
		}
		return m.registerAccount(p, r)
	case *SetHostProfile:
		a := m.accounts[p.Account]
		if a == nil || a.deleted {
			return fsmpb.Reason_REASON_NO_SUCH_USER
		}
		if r.Account = p.Account; a.nameFromHost || p.DisplayName != "" {
			a.displayName, a.nameFromHost = p.DisplayName, p.DisplayName != ""
		}
		return 0
	case *CreateSession:
		return m.createSession(p, r)
	case *RevokeSession, *ChangePassword, *DeleteAccount, *UpdateAccount, *BlockAccount, *UpdateSession:
		r.Account = actor.Account
		return m.changeAccount(actor, payload, r)
	case *RecordRefusal, *RenewSession, *ExpireGuest, *CleanRevocation, *ExpireOperations:
		return 0
	case *ExpireNames:
		maps.DeleteFunc(m.heldNames, func(_ string, deleteMS int64) bool { return deleteMS < p.BeforeMs })
		maps.DeleteFunc(m.heldRooms, func(_ string, h modelHold) bool { return h.timeMS < p.BeforeMs })
		return 0
	case *RemoveServers:
		return m.markServers(p.ServerIds, func(id string) { m.removed = append(m.removed, id+" "+p.Operator) })
	case *CleanRoom:
		if r.Room = p.Room; m.rooms[p.Room] == nil || !m.rooms[p.Room].deleted {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *TrimRoom:
		room := m.rooms[p.Room]
		if room == nil || room.deleted || p.FirstSeq > uint64(len(room.messages))+1 {
			return fsmpb.Reason_REASON_INVALID
		}
		if room.parent != nil && room.rootSeq >= room.parent.first {
			return fsmpb.Reason_REASON_INVALID
		}
		room.first = max(room.first, p.FirstSeq)
		room.deleted = room.parent != nil && room.first > uint64(len(room.messages))
		r.Room, r.Seq = p.Room, room.first
		return 0
	case *CleanReactions:
		if m.rooms[p.Room] == nil {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *CleanAccount:
		if r.Account = p.Account; m.accounts[p.Account] == nil || !m.accounts[p.Account].deleted {
			return fsmpb.Reason_REASON_INVALID
		}
		return 0
	case *EraseMessages:
		return m.eraseMessages(p, r)
	case *RegisterSink, *AdvanceSink, *SkipSinkEvents:
		return m.changeSink(payload)
	case *TrimSinkEvents, *RemovePushToken:
		return 0
	case *DeleteReports:
		m.reports = slices.DeleteFunc(m.reports, func(id uint64) bool { return slices.Contains(p.Reports, id) })
		return 0
	case *KeepServers:
		return m.markServers(p.ServerIds, func(string) {})
	case *CreateRoom:
		kind := cmp.Or(p.Kind, PublicRoom)
		switch {
		case kind == DirectRoom:
			return fsmpb.Reason_REASON_INVALID
		case m.accounts[actor.Account].kind == Guest:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case kind == PublicRoom && m.isRoomNameTaken(p.Skeleton, actor.Account):
			return fsmpb.Reason_REASON_NAME_TAKEN
		}
		r.Room = m.newRoom(kind, actor.Account)
		room := m.rooms[r.Room]
		if room.name, room.topic = p.Name, p.Topic; kind == PublicRoom {
			m.publicRooms[p.Skeleton], room.skeleton = r.Room, p.Skeleton
			delete(m.heldRooms, p.Skeleton)
		}
		room.members[actor.Account].role = RoleOwner
		return 0
	case *OpenDirectRoom:
		return m.openDirectRoom(actor.Account, p.Name, r)
	case *SendMessage:
		if key := p.GetRoomKey(); key != "" {
			if r.Room = m.roomByKey(key); r.Room == 0 || m.rooms[r.Room].role(actor.Account) < RoleReader {
				return fsmpb.Reason_REASON_NO_SUCH_ROOM
			}
		} else if to, ok := p.Target.(*fsmpb.SendMessage_Name); !ok {
			r.Room = p.GetRoom()
		} else if reason := m.openDirectRoom(actor.Account, to.Name, r); reason != 0 {
			return reason
		}
		if p.ThreadRoot != 0 {
			return m.sendToThread(actor.Account, p, r)
		}
	case *UpdateNotificationSettings:
		r.Room = p.Room
	case *JoinRoom:
		r.Room = p.Room
	case *LeaveRoom:
		r.Room = p.Room
	case *ArchiveRoom:
		r.Room = p.Room
	case *HideMessages:
		r.Room = p.Room
	case *MarkRead:
		r.Room = p.Room
	case *SetRole:
		r.Room = p.Room
	case *UpdateRoom:
		r.Room = p.Room
	case *DeleteMessages:
		r.Room = p.Room
	case *DeleteRoom:
		r.Room = p.Room
	case *UpdateMessage:
		r.Room, r.Seq = p.Room, p.Seq
	case *React:
		r.Room, r.Seq = p.Room, p.Seq
	case *PinMessage:
		r.Room, r.Seq = p.Room, p.Seq
	case *ReportMessage:
		r.Room, r.Seq = p.Room, p.Seq
	case *SaveMessage:
		r.Room, r.Seq = p.Room, p.Seq
		k := fmt.Sprint(actor.Account, p.Room, p.Seq)
		if m.saved[k] != p.Remove {
			return 0
		}
		reason := fsmpb.Reason(0)
		if !p.Remove {
			reason = m.changeRoom(actor.Account, payload, r)
		}
		if reason == 0 {
			m.saved[k] = !p.Remove
		}
		return reason
	}
	return m.changeRoom(actor.Account, payload, r)
}

func (m *model) isNameTaken(name string) bool {
	return m.accountIDs[name] != 0 || m.heldNames[name] != 0
}

// modelHold is the former name of a public room.
type modelHold struct {
	timeMS int64
	owner  uint64
}

func (m *model) isRoomNameTaken(skeleton string, owner uint64) bool {
	hold, isHeld := m.heldRooms[skeleton]
	return m.publicRooms[skeleton] != 0 || isHeld && hold.owner != owner
}

func (m *model) holdRoomName(room *modelRoom) {
	delete(m.publicRooms, room.skeleton)
	m.heldRooms[room.skeleton] = modelHold{m.nowMS, room.ownerID()}
}

func (r *modelRoom) ownerID() uint64 {
	for account := range r.members {
		if r.role(account) == RoleOwner {
			return account
		}
	}
	return 0
}

func (m *model) registerAccount(p *RegisterAccount, r *Result) fsmpb.Reason {
	if m.isNameTaken(p.Name) {
		return fsmpb.Reason_REASON_NAME_TAKEN
	}
	r.Account = m.newID()
	m.accountIDs[p.Name] = r.Account
	m.accounts[r.Account] = &modelAccount{name: p.Name, passwordVersion: 1, kind: Person, hasPassword: p.PasswordHash != "", blocks: map[uint64]bool{}}
	return 0
}

func (m *model) createSession(p *CreateSession, r *Result) fsmpb.Reason {
	a := m.accounts[p.Account]
	switch {
	case a == nil || a.deleted:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	case a.passwordVersion != p.PasswordVersion:
		return fsmpb.Reason_REASON_PASSWORD_CHANGED
	case a.disabled:
		return fsmpb.Reason_REASON_ACCOUNT_DISABLED
	}
	r.Account, r.Session = p.Account, m.newID()
	a.sessions = append(slices.DeleteFunc(a.sessions, func(s uint64) bool { return s == p.Replaces }), r.Session)
	a.sessions = a.sessions[max(0, len(a.sessions)-MaxSessions):]
	return 0
}

func (m *model) isHostSession(actor Actor) bool {
	a := m.accounts[actor.Account]
	return !a.deleted && !a.disabled && actor.Session == cmp.Or(a.hostSession, actor.Account)
}

func (m *model) changeAccount(actor Actor, payload proto.Message, r *Result) fsmpb.Reason {
	a := m.accounts[actor.Account]
	switch p := payload.(type) {
	case *RevokeSession:
		a.sessions = slices.DeleteFunc(a.sessions, func(s uint64) bool { return p.All || s == cmp.Or(p.Session, actor.Session) })
		if p.All || m.isHostSession(Actor{actor.Account, cmp.Or(p.Session, actor.Session)}) {
			a.hostSession = m.newID()
		}
	case *UpdateSession:
		if m.isHostSession(actor) {
			return fsmpb.Reason_REASON_INVALID
		}
	case *UpdateAccount:
		if a.nameFromHost && *p.DisplayName != a.displayName {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		a.displayName, a.refusesContacts = *p.DisplayName, *p.RefuseNewContacts
	case *BlockAccount:
		switch other := m.accountIDs[p.Name]; other {
		case 0:
			return fsmpb.Reason_REASON_NO_SUCH_USER
		case actor.Account:
			return fsmpb.Reason_REASON_INVALID
		default:
			a.blocks[other] = !p.Remove
		}
	case *ChangePassword:
		if a.kind != Person {
			return fsmpb.Reason_REASON_INVALID
		}
		if p.PasswordVersion != a.passwordVersion {
			return fsmpb.Reason_REASON_PASSWORD_CHANGED
		}
		a.passwordVersion++
		a.hasPassword, a.hostSession = true, m.newID()
		r.Session = m.newID()
		a.sessions = []uint64{r.Session}
	case *DeleteAccount:
		if p.PasswordVersion != a.passwordVersion {
			return fsmpb.Reason_REASON_PASSWORD_CHANGED
		}
		if delete(m.accountIDs, a.name); a.kind != Guest {
			m.heldNames[a.name] = m.nowMS
		}
		*a = modelAccount{deleted: true, hostSession: m.newID()}
		for _, room := range m.rooms {
			if role := room.role(actor.Account); role >= RoleInvited && !room.isDirect() && room.parent == nil {
				room.setRole(actor.Account, RoleNone)
			}
		}
	}
	return 0
}

// markServers deletes the marks of servers, and calls mark for each server.
func (m *model) markServers(ids []string, mark func(id string)) fsmpb.Reason {
	if len(ids) == 0 {
		return fsmpb.Reason_REASON_INVALID
	}
	for _, id := range ids {
		m.removed = slices.DeleteFunc(m.removed, func(s string) bool { return strings.HasPrefix(s, id+" ") })
		mark(id)
	}
	return 0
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
	case *JoinRoom, *LeaveRoom, *SetRole, *DeleteRoom, *UpdateRoom, *ArchiveRoom:
		if room.parent != nil {
			return fsmpb.Reason_REASON_NO_SUCH_ROOM
		}
	}
	role, last := room.role(account), uint64(len(room.messages))
	switch payload.(type) {
	case *JoinRoom:
		isOpen := room.kind == PublicRoom && (m.accounts[account].kind != Guest || room.rules.GetGuestsAllowed())
		switch {
		case role == RoleBanned, role == RoleNone && !isOpen:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		case role <= RoleInvited:
			role = RoleMember
			if room.becomesOwner(account) {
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
		return room.updateSettings(account, p.Settings)
	case *ArchiveRoom: // it changes no result; see checkArchive
	case *LeaveRoom:
		if !room.isDirect() {
			room.setRole(account, RoleNone)
		}
	case *SetRole:
		return m.setRole(room, account, p)
	case *DeleteRoom:
		switch {
		case room.isDirect():
			return fsmpb.Reason_REASON_DIRECT_ROOM
		case role != RoleOwner:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if room.kind == PublicRoom {
			m.holdRoomName(room)
		}
		room.deleted = true
	case *UpdateRoom:
		switch {
		case room.isDirect():
			return fsmpb.Reason_REASON_DIRECT_ROOM
		case p.Rules != nil && (p.Rules.Invite != 0 && p.Rules.Invite < RoleReader):
			return fsmpb.Reason_REASON_INVALID
		case role < RoleModerator || p.Rules != nil && role < RoleOwner:
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if p.Name != nil && *p.Name != room.name {
			if room.kind == PublicRoom {
				if m.isRoomNameTaken(p.Skeleton, room.ownerID()) && p.Skeleton != room.skeleton {
					return fsmpb.Reason_REASON_NAME_TAKEN
				}
				m.holdRoomName(room)
				m.publicRooms[p.Skeleton], room.skeleton = r.Room, p.Skeleton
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
		if p.MentionsEveryone && role < RoleModerator || p.Type != "" && !m.accounts[account].hostBot {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if p.ReplyTo > last || p.ReplyTo != 0 && p.ReplyTo < room.first {
			return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
		}
		msg := modelMessage{sender: account, typ: p.Type, sentMS: m.nowMS, replyTo: p.ReplyTo, silent: p.Silent, reactions: map[string][]uint64{}}
		m.setContent(room, &msg, p)
		room.messages = append(room.messages, msg)
		room.addFollowers(last, append([]uint64{account}, msg.mentions...)...)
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

// eraseMessages removes the messages and reactions of a deleted account.
func (m *model) eraseMessages(p *EraseMessages, r *Result) fsmpb.Reason {
	if r.Account = p.Account; m.accounts[p.Account] == nil || !m.accounts[p.Account].deleted {
		return fsmpb.Reason_REASON_INVALID
	}
	room := m.rooms[p.Room]
	for _, seq := range p.Seqs {
		if room == nil || seq < room.first || seq > uint64(len(room.messages)) {
			continue
		}
		msg := &room.messages[seq-1]
		if msg.sender == p.Account {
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
	*m = modelMessage{sender: m.sender, sentMS: m.sentMS, deleted: true, thread: m.thread, importKey: m.importKey}
}

// changeMessage applies a command of a member to a message.
func (m *model) changeMessage(room *modelRoom, account, seq uint64, payload proto.Message) fsmpb.Reason {
	if seq < room.first || seq > uint64(len(room.messages)) {
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}
	msg, role := &room.messages[seq-1], room.role(account)
	if _, ok := payload.(*DeleteMessages); ok {
		if msg.sender != account && role < RoleModerator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		if role < RoleModerator && !msg.deleted && m.isOlder(msg, m.settings.GetDeleteWindowMs()) {
			return fsmpb.Reason_REASON_TOO_LATE
		}
		msg.delete()
		return 0
	}
	if msg.deleted {
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}
	if p, ok := payload.(*React); ok && p.Everybody {
		if role < RoleModerator {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		delete(msg.reactions, p.Key)
		return 0
	}
	switch payload.(type) {
	case *React, *PinMessage, *UpdateMessage:
		if m.isBlockedByPeer(room, account) {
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
		if m.accounts[account].reports++; m.accounts[account].reports > MaxReportsPerDay {
			return fsmpb.Reason_REASON_LIMIT
		}
		m.reports = append(m.reports, m.newID())
	}
	return 0
}

func (m *model) edit(room *modelRoom, seq uint64, p *UpdateMessage) {
	msg := &room.messages[seq-1]
	before, everBefore := msg.mentions, msg.everMentioned
	m.setContent(room, msg, p)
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
	mine, old := room.role(actor), room.role(account)
	wasSilenced := room.members[account] != nil && room.members[account].silenced
	if p.Role == RoleInvited && old == RoleInvited && mine > room.role(room.members[account].inviter) {
		old = RoleNone
	}
	allowed := false
	switch {
	case old == p.Role || p.Role == RoleInvited && old > RoleInvited:
		if old == p.Role && mine >= RoleModerator {
			room.restrict(account, mine)
		}
		return 0
	case old < RoleReader && p.Role >= RoleReader: // it has to accept an invitation
	case old < RoleReader && wasSilenced && mine < RoleModerator:
	case p.Role == RoleInvited:
		allowed = old == RoleNone && mine >= cmp.Or(room.rules.GetInvite(), RoleMember) && m.accounts[actor].kind != Guest
	case account == actor:
		allowed = p.Role < old && (old < RoleOwner || p.Role == RoleNone)
	case mine == RoleOwner:
		allowed = true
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
	room.restrict(account, mine)
	return 0
}

// checkViews compares everything that users and operators can read with the
// model.
func (m *model) checkViews(h *harness) {
	h.checkUsage()
	h.t.Helper()
	v := h.newView()
	if got := removedServers(h); !slices.Equal(got, m.removed) {
		h.t.Fatalf("the removed servers are %q, want %q", got, m.removed)
	}
	m.checkAccounts(h, v)
	m.checkSinks(h, v)
	for id, room := range m.rooms {
		if room.parent != nil {
			m.checkThread(h, v, id)
			continue
		}
		var want, got []string
		owners := 0
		for account, member := range room.members {
			r, err := v.VisibleRoom(account, id)
			if !room.isVisible(account) {
				if !errors.Is(err, chaterr.ErrNoSuchRoom) {
					h.t.Fatalf("room %d for account %d: %v", id, account, err)
				}
				continue
			}
			if err != nil || r.Role != member.role || r.Name != room.name || r.Key != room.key || r.Topic != room.topic || r.LastSeq != uint64(len(room.messages)) {
				h.t.Fatalf("room %d for account %d: %+v, %v, want role %v and %+v", id, account, r, err, member.role, room)
			}
			if member.role < RoleReader {
				continue
			}
			if member.role == RoleOwner {
				owners++
			}
			want = append(want, fmt.Sprintf("%06d %v", account, member.role))
			m.checkMember(h, v, account, r)
		}
		if room.deleted { // cleanRoom removes the rest
			continue
		}
		slices.Sort(want)
		if _, err := v.Members(id, 0, 0, 1<<20, func(x Member) bool {
			got = append(got, fmt.Sprintf("%06d %v", x.Account, x.Role))
			return true
		}); err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d has the members %v, %v, want %v", id, got, err, want)
		}
		if rec := v.room(id); rec.Members != uint64(len(want)) {
			h.t.Fatalf("room %d counts %d members, want %d", id, rec.Members, len(want))
		}
		if owners > 1 {
			h.t.Fatalf("room %d has %d owners", id, owners)
		}
		m.checkRoles(h, v, id)
	}
}

// checkMember compares the counts, the settings and the messages of a room or
// thread that an account can read.
func (m *model) checkMember(h *harness, v *View, account uint64, r Room) {
	h.t.Helper()
	id, room := r.ID, m.rooms[r.ID]
	member := room.member(account)
	if m.accounts[account].deleted { // cleanAccount has removed its lists
		return
	}
	var unread, mentions uint64
	for i, msg := range room.messages {
		seq := uint64(i + 1)
		isUnread := seq > member.read || slices.Contains(member.added, seq) && msg.notifies(account)
		canRead := seq >= room.first && !msg.deleted && !member.hidden[seq] && !m.accounts[account].blocks[msg.sender]
		if isUnread && canRead && !msg.silent && msg.sender != account {
			if unread++; msg.notifies(account) {
				mentions++
			}
		}
	}
	unread, mentions = min(unread, MaxUnread), min(mentions, MaxUnread)
	if r.ReadSeq != member.read || r.Unread != unread || r.UnreadMentions != mentions {
		h.t.Fatalf("account %d has read room %d to %d, %d unread, %d mentions, want %d, %d, %d",
			account, id, r.ReadSeq, r.Unread, r.UnreadMentions, member.read, unread, mentions)
	}
	m.checkMessages(h, v, account, id, r.LastMessage)
	if r.Settings.GetLevel() != member.level || r.Settings.GetMarkedUnread() != member.marked {
		h.t.Fatalf("account %d has the settings %v for room %d, want %+v", account, r.Settings, id, member)
	}
}

// checkRoles checks the lists of the accounts with each role in a room.
func (m *model) checkRoles(h *harness, v *View, id uint64) {
	h.t.Helper()
	for role := RoleBanned; role <= RoleOwner; role++ {
		var want, got []uint64
		for account, member := range m.rooms[id].members {
			if member.role == role && role != RoleNone {
				want = append(want, account)
			}
		}
		slices.Sort(want)
		if _, err := v.Members(id, 0, role, 1<<20, func(x Member) bool { got = append(got, x.Account); return true }); err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d has %v with role %v, %v, want %v", id, got, role, err, want)
		}
	}
}

// checkMessages compares the messages that an account can read in a room, with
// each filter. last is the last one in the list of rooms.
func (m *model) checkMessages(h *harness, v *View, account, id uint64, last *Message) {
	h.t.Helper()
	room := m.rooms[id]
	lastSeq := uint64(0)
	if last != nil {
		lastSeq = last.Seq
	}
	for filter := AllMessages; filter <= MessagesWithMention; filter++ {
		var want, got []string
		for i, msg := range room.messages {
			matches := []bool{true, msg.pinned, msg.hasFile, !msg.silent && slices.Contains(msg.mentions, account)}[filter]
			if !matches || uint64(i+1) < room.first || room.members[account].hidden[uint64(i+1)] || m.accounts[account].blocks[msg.sender] {
				continue
			}
			var mentions []string
			for _, a := range msg.mentions {
				if name := m.accounts[a].name; name != "" {
					mentions = append(mentions, name)
				}
			}
			line := fmt.Sprint(i+1, m.sender(&msg).name, msg.sender == 0, msg.typ, msg.text, msg.data, msg.revision, msg.deleted, msg.replyTo, mentions, msg.everyone, msg.silent)
			for _, key := range []string{"key0", "key1", "key2"} {
				if accounts := msg.reactions[key]; len(accounts) > 0 {
					line += fmt.Sprint(" ", key, len(accounts), slices.Contains(accounts, account))
				}
			}
			want = append(want, fmt.Sprint(line, " ", msg.thread, m.countReplies(msg.thread)))
		}
		if _, err := v.Messages(account, id, 1, uint64(len(room.messages)), filter, false, len(room.messages), func(msg Message) bool {
			line := fmt.Sprint(msg.Seq, msg.Sender, msg.System, msg.Type, msg.Text, msg.Data, msg.Revision, msg.DeleteTimeMS != 0, msg.ReplyTo, msg.Mentions, msg.MentionsEveryone, msg.Silent)
			slices.SortFunc(msg.Reactions, func(a, b *Reaction) int { return strings.Compare(a.Key, b.Key) })
			for _, r := range msg.Reactions {
				line += fmt.Sprint(" ", r.Key, r.Count, slices.Contains(msg.OwnReactions, r.Key))
			}
			got = append(got, fmt.Sprint(line, " ", msg.Thread, msg.ThreadReplies))
			if msg.Seq > lastSeq {
				h.t.Fatalf("the last message of room %d for account %d is %d, want %d or higher", id, account, lastSeq, msg.Seq)
			}
			return true
		}); err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("room %d for account %d has the messages %q, %v, want %q (filter %d)", id, account, got, err, want, filter)
		}
	}
}

// TestModel applies random commands of all kinds, with retries, and compares
// results and views with the model.
func TestModel(t *testing.T) {
	for seed := range heavy.Choose[uint64](5, 300) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			limitActiveRooms(t, int(seed%3))
			limitMemberEvents(t, seed%2*2)
			h, m, g := newHarness(t), newModel(), statetest.NewGenerator(seed)
			for i := range 1000 {
				h.nowMS += g.Int64N(10_000)
				account, session, payload := g.Next()
				if p, ok := payload.(interface{ GetRoom() uint64 }); ok && account == 0 && m.isInDeletedRoom(p.GetRoom()) {
					continue // the model does not know the steps of CleanRoom
				}
				actor, op := Actor{account, session}, h.newULID()
				c := h.newCommand(actor, op, payload)
				m.nowMS = h.nowMS
				for range 1 + g.IntN(3) { // with retries
					results := h.applyEntry(c)
					m.index = h.index
					g.Learn([]*Command{c}, results)
					got, want := proto.CloneOf(results[0]), m.apply(actor, op, payload)
					got.Index, got.Number, got.TimeMs, got.FreedSpace, got.ExtraBytes = 0, 0, 0, false, 0
					if !proto.Equal(got, want) {
						t.Fatalf("command %d, %T %v by %v: got %v, want %v", i, payload, payload, actor, got, want)
					}
				}
				if i%100 == 99 {
					m.checkViews(h)
				}
			}
		})
	}
}

// applyBoth returns a function that applies a command to a state and to the
// model, and compares the results.
func (m *model) applyBoth(h *harness, seed uint64) func(Actor, proto.Message) *Result {
	return func(actor Actor, payload proto.Message) *Result {
		op := h.newULID()
		got, want := proto.CloneOf(h.apply(actor, op, payload)), m.apply(actor, op, payload)
		if got.Index, got.Number, got.TimeMs, got.FreedSpace = 0, 0, 0, false; !proto.Equal(got, want) {
			h.t.Fatalf("seed %d, %T %v by %v: got %v, want %v", seed, payload, payload, actor, got, want)
		}
		return got
	}
}

// TestModel_Rights is TestModel for one room in which roles, rules and
// reactions change all the time. The commands of TestModel seldom form such
// long chains.
func TestModel_Rights(t *testing.T) {
	for seed := range heavy.Choose[uint64](4, 100) {
		h, m, g := newHarness(t), newModel(), statetest.NewGenerator(seed)
		apply := m.applyBoth(h, seed)
		users := make([]Actor, 6)
		login := func(i int) {
			c := &CreateSession{Account: users[i].Account, TokenHash: tokenHash(fmt.Sprint(h.index)), PasswordVersion: 1}
			users[i].Session = apply(Actor{}, c).Session
		}
		for i := range users {
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: fmt.Sprint("user", i), PasswordHash: "hash"}).Account
			login(i)
		}
		room := apply(users[0], &CreateRoom{Name: "room"}).Room
		apply(users[0], &SendMessage{Target: ToRoom(room), Text: "x"})
		for range 1000 {
			i := g.IntN(len(users))
			actor, name, role := users[g.IntN(len(users))], fmt.Sprint("user", i), RoleBanned+Role(g.IntN(7))
			endBan := role == RoleNone && g.IntN(3) > 0
			switch n := g.IntN(40); {
			case n == 0:
				apply(Actor{}, &AdminUpdateAccount{Name: name, Disabled: new(true), EndSessions: true})
				apply(Actor{}, &AdminUpdateAccount{Name: name, Disabled: new(false)})
				login(i)
			case n < 4:
				apply(Actor{}, &AdminSetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			case n < 10:
				apply(actor, &UpdateRoom{Room: room, Rules: &Rules{Invite: RoleReader + Role(g.IntN(5))}})
			case n < 12:
				apply(actor, &JoinRoom{Room: room})
			case n < 13:
				apply(actor, &LeaveRoom{Room: room})
			case n < 19:
				apply(actor, &React{Room: room, Seq: 1, Key: fmt.Sprint("key", g.IntN(3)), Remove: n < 15, Everybody: n == 13})
			case n < 28:
				apply(actor, &SetRole{Room: room, Name: name, Role: RoleInvited})
			default:
				apply(actor, &SetRole{Room: room, Name: name, Role: role, EndBan: endBan})
			}
			if g.IntN(10) == 0 {
				m.checkViews(h)
			}
		}
	}
}

// TestModel_Unread is TestModel for one room and its threads, with only the
// commands that change unread counts.
func TestModel_Unread(t *testing.T) {
	for seed := range heavy.Choose[uint64](2, 100) {
		h, m, g := newHarness(t), newModel(), statetest.NewGenerator(seed)
		apply := m.applyBoth(h, seed)
		users := make([]Actor, 4)
		for i := range users {
			users[i].Account = apply(Actor{}, &RegisterAccount{Name: fmt.Sprint("user", i), PasswordHash: "hash"}).Account
			c := &CreateSession{Account: users[i].Account, TokenHash: tokenHash(fmt.Sprint(i)), PasswordVersion: 1}
			users[i].Session = apply(Actor{}, c).Session
		}
		rooms := []uint64{apply(users[0], &CreateRoom{Name: "room"}).Room}
		for range 500 {
			actor, name := users[g.IntN(len(users))], fmt.Sprint("user", g.IntN(len(users)))
			room := rooms[g.IntN(len(rooms))*g.IntN(2)]
			messages := m.rooms[room].messages
			seq := uint64(max(1, len(messages)-g.IntN(5)))
			mentions, everyone := []string{name}[:g.IntN(2)], g.IntN(5) == 0
			send := &SendMessage{
				Target: ToRoom(room), Text: "x", Mentions: mentions, MentionsEveryone: everyone, Silent: g.IntN(6) == 0,
			}
			switch n := g.IntN(40); {
			case n < 1:
				apply(actor, &LeaveRoom{Room: room})
			case n < 6:
				apply(actor, &JoinRoom{Room: rooms[0]})
			case n < 8:
				apply(actor, &BlockAccount{Name: name, Remove: g.IntN(3) > 0})
			case n < 9:
				apply(actor, &HideMessages{Room: room, Seqs: []uint64{seq}})
			case n < 11:
				apply(actor, &DeleteMessages{Room: room, Seqs: []uint64{seq}})
			case n < 12:
				apply(Actor{}, &TrimRoom{Room: room, FirstSeq: seq})
			case n < 13:
				apply(actor, &UpdateNotificationSettings{Room: room, Settings: &NotificationSettings{Level: NotifyNone}})
			case n < 17:
				apply(actor, &MarkRead{Room: room, Seq: seq})
			case n < 28 && len(messages) > 0:
				sender := slices.IndexFunc(users, func(a Actor) bool { return a.Account == messages[seq-1].sender })
				apply(users[sender], &UpdateMessage{Room: room, Seq: seq, Text: "y", Mentions: mentions, MentionsEveryone: everyone})
			case n < 30:
				send.Target, send.ThreadRoot = ToRoom(rooms[0]), 1+g.Uint64N(4)
				if r := apply(actor, send); r.Room != 0 && !slices.Contains(rooms, r.Room) {
					rooms = append(rooms, r.Room)
				}
			default:
				apply(actor, send)
			}
			if g.IntN(5) == 0 {
				m.checkViews(h)
			}
		}
	}
}
