package state

import (
	"cmp"
	"maps"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// This file has the parts of the model for threads, settings and blocks.

// top returns the room whose members and rules apply.
func (r *modelRoom) top() *modelRoom { return cmp.Or(r.parent, r) }

func (r *modelRoom) sendRule() Role {
	if r.parent != nil {
		return cmp.Or(r.parent.rules.GetThreadReply(), r.parent.rules.GetSend(), RoleMember)
	}
	return cmp.Or(r.rules.GetSend(), RoleMember)
}

// member returns the state of a member, or of any account in a thread.
func (r *modelRoom) member(account uint64) *modelMember {
	if r.members[account] == nil {
		r.members[account] = &modelMember{role: RoleNone, hidden: map[uint64]bool{}, level: NotifyNone}
	}
	return r.members[account]
}

// addFollowers has no effect on rooms other than threads.
func (r *modelRoom) addFollowers(read uint64, accounts ...uint64) {
	for _, a := range accounts {
		if r.role(a) < RoleReader {
			continue
		}
		if m := r.member(a); m.role == RoleNone {
			m.role = RoleMember
			m.level = 0
			m.hasFollowed = true
			m.markRead(r.skipImported(read))
		}
	}
}

// addDirectFollowers has an effect only on the threads of direct rooms.
func (r *modelRoom) addDirectFollowers(read, sender uint64) {
	if r.parent == nil || !r.isDirect() {
		return
	}
	for account := range r.parent.members {
		if r.role(account) >= RoleReader && !r.member(account).hasFollowed && !r.accounts[account].blocks[sender] {
			r.addFollowers(read, account)
		}
	}
}

func (r *modelRoom) updateSettings(account uint64, p *UpdateNotificationSettings) fsmpb.Reason {
	s := &NotificationSettings{Level: NotifyNone}
	if old := r.member(account); old.role != RoleNone {
		s = &NotificationSettings{Level: old.level, MarkedUnread: old.marked}
	}
	if p.Mask == 0 || p.Mask&(1<<1) != 0 {
		s.Level = p.Settings.Level
	}
	if p.Mask == 0 || p.Mask&(1<<3) != 0 {
		s.MarkedUnread = p.Settings.MarkedUnread
	}

	if s.Level > NotifyNone {
		return fsmpb.Reason_REASON_INVALID
	}
	if s.Level != NotifyNone {
		r.addFollowers(uint64(len(r.messages)), account)
	}
	m := r.member(account)
	m.level = s.Level
	m.marked = s.MarkedUnread
	if r.parent != nil && s.Level == NotifyNone {
		m.role = RoleNone
		m.marked = false
	}
	return 0
}

func (m *model) sendToThread(account uint64, p *SendMessage, r *Result) fsmpb.Reason {
	room := m.rooms[r.Room]
	if reason := m.changeRoom(account, nil, &Result{Room: r.Room}); reason != fsmpb.Reason_REASON_NO_SUCH_MESSAGE {
		return reason // the account cannot read the room
	}
	if p.ThreadRoot > uint64(len(room.messages)) {
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}

	root := &room.messages[p.ThreadRoot-1]
	r.Room = root.thread
	switch {
	case p.ThreadRoot < room.first && (root.thread == 0 || m.rooms[root.thread].deleted):
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	case room.parent != nil:
		return fsmpb.Reason_REASON_INVALID
	case root.thread != 0:
		return m.changeRoom(account, p, r)
	case root.deleted:
		return fsmpb.Reason_REASON_NO_SUCH_MESSAGE
	}

	r.Room = m.newRoom(Thread)
	thread := m.rooms[r.Room]
	thread.parent = room
	thread.rootSeq = p.ThreadRoot
	if !m.sender(root).blocks[account] {
		thread.addFollowers(0, root.sender)
	}

	if reason := m.changeRoom(account, p, r); reason != 0 {
		delete(m.rooms, r.Room)
		m.lastID--
		return reason
	}
	root.thread = r.Room
	return 0
}

func (m *model) countReplies(thread uint64) (n int) {
	for _, msg := range cmp.Or(m.rooms[thread], &modelRoom{}).messages {
		if !msg.deleted {
			n++
		}
	}
	return n
}

func (m *model) isInDeletedRoom(thread uint64) bool {
	r := m.rooms[thread]
	return r != nil && r.parent != nil && r.parent.deleted
}

func (m *model) acceptsContact(account, from uint64) bool {
	a := m.accounts[account]
	known := m.directRooms[[2]uint64{min(account, from), max(account, from)}] != 0
	return account == from || (!a.blocks[from] && (!a.rejectsContacts || known))
}

func (m *model) isBlockedByPeer(room *modelRoom, account uint64) bool {
	for peer := range room.top().members {
		if room.isDirect() && room.role(peer) >= RoleReader && m.accounts[peer].blocks[account] {
			return true
		}
	}
	return false
}

// checkThread checks a thread as each account sees it.
func (m *model) checkThread(h *harness, v *View, id uint64) {
	h.t.Helper()
	thread := m.rooms[id]
	for account := range m.accounts {
		r, err := v.Room(account, id)
		if want := thread.isVisible(account) && thread.role(account) >= RoleReader; want != (err == nil) {
			h.t.Fatalf("thread %d for account %d: %v, want readable: %v", id, account, err, want)
		}
		if err != nil {
			continue
		}

		member := thread.member(account)
		stored := member.read
		if member.role == RoleNone {
			member.markRead(uint64(len(thread.messages)))
		}
		if r.Role != thread.role(account) || r.RootSeq != thread.rootSeq || m.rooms[r.Parent] != thread.parent {
			h.t.Fatalf("thread %d for account %d: %+v, want %+v", id, account, r, thread)
		}
		m.checkMember(h, v, account, r)
		member.read = stored
	}
}

// checkAccounts checks the profile, the sessions and the followed threads of
// each account.
func (m *model) checkAccounts(h *harness, v *View) {
	h.t.Helper()
	for _, account := range m.accountIDs {
		a := m.accounts[account]
		if got, _, err := v.ExportAccount(account); err != nil || got.DisplayName != a.displayName ||
			got.Kind != a.kind || got.Operator != a.operator || got.Disabled != a.disabled {
			h.t.Fatalf("account %d is %+v, %v, want %+v", account, got, err, a)
		}
		h.checkArchive(v, account)

		hasID := func(s Session, id uint64) bool { return s.ID == id }
		if got, err := v.Sessions(account); err != nil || !slices.EqualFunc(got, a.sessions, hasID) {
			h.t.Fatalf("account %d has the sessions %v, %v, want %v", account, got, err, a.sessions)
		}

		want := slices.DeleteFunc(slices.Sorted(maps.Keys(m.rooms)), func(id uint64) bool {
			r := m.rooms[id]
			isReadableThread := r.parent != nil && r.isVisible(account) && r.role(account) >= RoleReader
			return !isReadableThread || r.member(account).role == RoleNone || v.member(account, v.room(id).Parent).Archived
		})
		var got []uint64
		for next, more := uint64(0), true; more; more = next != 0 {
			next, _ = v.FollowedThreads(account, 0, next, 2, func(r Room) bool {
				got = append(got, r.ID)
				return true
			})
		}
		if v.err != nil || !slices.Equal(got, want) {
			h.t.Fatalf("account %d follows %v, %v, want %v", account, got, v.err, want)
		}
	}
}
