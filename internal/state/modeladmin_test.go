package state

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

func isAdminPayload(p proto.Message) bool {
	return strings.HasPrefix(string(proto.MessageName(p).Name()), "Admin")
}

func (m *model) isOlder(msg *modelMessage, windowMS int64) bool {
	return windowMS > 0 && m.nowMS > msg.sentMS+windowMS
}

func (m *model) createGuest(p *CreateGuest, r *Result) fsmpb.Reason {
	if !m.settings.GetGuestsAllowed() {
		return fsmpb.Reason_REASON_REGISTRATION_CLOSED
	}
	if reason := m.registerAccount(&RegisterAccount{Name: p.Name}, r); reason != 0 {
		return reason
	}
	m.accounts[r.Account].kind = Guest
	return m.createSession(&CreateSession{Account: r.Account, PasswordVersion: 1}, r)
}

// modelWindow is the backup window. Options count until openUntilMS.
type modelWindow struct {
	ms, openUntilMS int64
	changes         uint64
}

func (w *modelWindow) extend(p *ExtendBackupWindow, nowMS int64) fsmpb.Reason {
	if p.WindowMs == 0 {
		return fsmpb.Reason_REASON_INVALID
	}
	if w.changes == 0 {
		w.openUntilMS = nowMS + 60_000
	}
	if p.WindowMs > w.ms && (!p.First || nowMS <= w.openUntilMS) {
		w.ms = p.WindowMs
		w.changes++
		if !p.First {
			w.openUntilMS = 0
		}
	}
	return 0
}

// applyAdmin applies a command of an operator.
func (m *model) applyAdmin(actor Actor, payload proto.Message, r *Result) fsmpb.Reason {
	switch p := payload.(type) {
	case *AdminUpdateSettings:
		switch ms := p.BackupWindowMs; {
		case ms == nil:
		case actor != Actor{}:
			return fsmpb.Reason_REASON_BACKUP_WINDOW_NOT_ALLOWED
		case (*ms == 0 || *ms < m.window.ms) && !p.ConfirmBackupDeletion:
			return fsmpb.Reason_REASON_BACKUP_DELETION_UNCONFIRMED
		default:
			m.window = modelWindow{ms: *ms, changes: m.window.changes + 1}
		}
		m.settings = p.Settings // the generator always sets the same fields
	case *AdminReleaseName:
		if m.isDeletedUser(p.Skeleton) {
			delete(m.importedUsers, p.Skeleton)
		} else if m.heldNames[p.Skeleton] == 0 && m.erasable[p.Name] == 0 {
			return fsmpb.Reason_REASON_NO_SUCH_USER
		}
		delete(m.heldNames, p.Skeleton)
		delete(m.erasable, p.Name)
	case *AdminResolveReport:
		if !slices.Contains(m.reports, p.Report) {
			return fsmpb.Reason_REASON_NO_SUCH_REPORT
		}
	case *AdminDeleteMessages:
		room := m.rooms[p.Room]
		seq := p.Seqs[0]
		r.Room = p.Room
		if room == nil || room.top().deleted || seq < room.first || seq > uint64(len(room.messages)) {
			return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
		}
		m.deleteMessage(room, &room.messages[seq-1])
	case *AdminRestrict:
		return m.adminRestrict(p.Restrict, r)
	case *AdminSetRecordKeeping:
		r.Room = p.Room
		return m.setRecordKeeping(p)
	case interface{ GetRoom() uint64 }:
		r.Room = p.GetRoom()
		return m.manageRoom(m.rooms[r.Room], payload)
	case interface{ GetName() string }:
		return m.manageAccount(actor, p.GetName(), payload, r)
	}
	return 0
}

func (m *model) manageAccount(actor Actor, name string, payload proto.Message, r *Result) fsmpb.Reason {
	if p, ok := payload.(*AdminUpdateAccount); ok && p.Create {
		if p.Kind == Guest && !m.isNameTaken(name) {
			return fsmpb.Reason_REASON_INVALID
		}
		if reason := m.registerAccount(&RegisterAccount{Name: name}, r); reason != 0 {
			return reason
		}
	}

	deletion, _ := payload.(*AdminDeleteAccount)
	r.Account = m.accountIDs[name]
	if r.Account == 0 && deletion.GetErase() && m.erasable[name] != 0 {
		delete(m.erasable, name)
		return 0
	}
	if r.Account == 0 {
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	a := m.accounts[r.Account]
	switch p := payload.(type) {
	case *AdminCreateToken:
		if a.kind != Bot {
			return fsmpb.Reason_REASON_INVALID
		}
		if a.hostBot && actor.Account != 0 {
			return fsmpb.Reason_REASON_NOT_ALLOWED
		}
		return m.createSession(&CreateSession{Account: r.Account, PasswordVersion: a.passwordVersion}, r)
	case *AdminUpdateAccount:
		needsPassword := p.Kind == Person && !p.HostUser
		if p.Kind == Guest || (a.kind == Guest && (p.GetOperator() || needsPassword)) {
			return fsmpb.Reason_REASON_INVALID
		}

		if a.kind == Guest && p.Kind == Person {
			m.setHostKind(a, Person)
		}
		a.kind = cmp.Or(p.Kind, a.kind)
		a.wasGivenKind = a.wasGivenKind || p.Kind != 0
		a.disabled = *p.Disabled
		if p.EndSessions {
			a.sessions = nil
			a.hostSession = m.newID()
		}
		a.hostBot = a.kind == Bot && (a.hostBot || (p.Kind == Bot && actor.Account == 0))
		if a.kind == Bot && a.hasPassword {
			a.hasPassword = false
			a.passwordVersion++
		}
		setIfPresent(&a.operator, p.Operator)
		return 0
	default:
		own := &DeleteAccount{PasswordVersion: a.passwordVersion, Erase: deletion.Erase}
		return m.changeAccount(Actor{Account: r.Account}, own, r)
	}
}

func (m *model) manageRoom(room *modelRoom, payload proto.Message) fsmpb.Reason {
	p, setsRole := payload.(*AdminSetRole)
	account := m.accountIDs[p.GetName()]
	role := p.GetRole()
	switch {
	case room == nil || room.deleted || room.parent != nil:
		return fsmpb.Reason_REASON_NO_SUCH_ROOM
	case room.isDirect() && setsRole:
		return fsmpb.Reason_REASON_DIRECT_ROOM
	case !setsRole && room.isHeld:
		return fsmpb.Reason_REASON_LEGAL_HOLD
	case !setsRole:
		if room.kind == PublicRoom {
			m.holdRoomName(room)
		}
		room.deleted = true
		return 0
	case account == 0:
		return fsmpb.Reason_REASON_NO_SUCH_USER
	}

	old := room.role(account)
	switch {
	case role == RoleInvited || role > RoleOwner,
		role == RoleOwner && room.key != "",
		old == RoleOwner && role >= RoleReader && role != RoleOwner:
		return fsmpb.Reason_REASON_INVALID
	case role == RoleOwner && old != RoleOwner && m.accounts[account].disabled:
		return fsmpb.Reason_REASON_NOT_ALLOWED
	case role == RoleNone && p.EndBan != (old == RoleBanned):
		return 0
	case role == RoleNone && !p.EndBan:
		room.dismiss(account)
		return 0
	case role == old:
		room.restrict(account, roleOperator)
		return 0
	case role > RoleReader && old < RoleReader && room.becomesOwner(account):
		role = RoleOwner
	case role == RoleOwner:
		for _, member := range room.members {
			member.role = min(member.role, RoleModerator)
		}
	}

	room.setRole(account, role)
	room.restrict(account, roleOperator)
	if old < RoleReader && role >= RoleReader {
		room.members[account].markRead(uint64(len(room.messages)))
		for _, thread := range m.rooms {
			if thread.parent == room && thread.member(account).role != RoleNone {
				thread.member(account).markRead(uint64(len(thread.messages)))
			}
		}
	}
	return 0
}
