package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// An invitation ends for good when its inviter loses the right to invite. One
// command can take this right from 100,000 members, and cannot change all their
// invitations. So each inviter has a generation, which grows with each loss,
// and an invitation of an earlier generation is void.
//
// An invitation is only suspended while its inviter is disabled, because the
// move of a tenant disables all its users. Below level 3, it becomes void.

func mayInvite(rules *Rules, r Role) bool { return r >= roleToInvite(rules) }

func roleToInvite(rules *Rules) Role { return cmp.Or(rules.GetInvite(), RoleMember) }

// invite stores an invitation from the actor, whose record is inviter. m is the
// record of the invited account.
func (t *tx) invite(room uint64, rec *fsmpb.Room, inviter *fsmpb.Member, account uint64, m *fsmpb.Member) {
	if inviter.InviterRole == 0 {
		t.setInviterRole(room, inviter, roleOf(rec, t.account, inviter))
		t.putMemberRecord(memberKey(t.account, room), inviter)
	}
	if m.Inviter == 0 {
		t.limitInvitations(account)
	}

	t.storeRole(room, account, m, RoleInvited)
	m.Inviter = t.account
	m.InvitationGeneration = t.inviterGeneration(room, inviter)
	t.putRoom(room, rec, t.updateMember(room, rec, account, m))
}

// isVoid reports whether the invitation m has expired, or its inviter has lost
// the right to invite.
func (r *reader) isVoid(room uint64, m *fsmpb.Member) bool {
	if isOlder(m.InvitationTimeMs, r.logTimeMS, InvitationLifetime.Milliseconds()) {
		return true // expireInvitations may not have reached it yet
	}
	if r.activeAccount(m.Inviter) == nil {
		return true // revokeInRooms may not have reached the room yet
	}
	return m.InvitationGeneration != r.inviterGeneration(room, r.storedMember(m.Inviter, room))
}

// hasDisabledInviter reports whether the invitation m is suspended, unless it is
// void.
func (r *reader) hasDisabledInviter(m *fsmpb.Member) bool {
	return r.account(m.GetInviter()).GetDisabled()
}

// isSuspended reports whether an account without a role has an invitation that
// may return. m is its record, or nil.
func (t *tx) isSuspended(room uint64, m *fsmpb.Member) bool {
	return t.batch.meta.Level >= 3 && m.GetInviter() != 0 && t.hasDisabledInviter(m) && !t.isVoid(room, m)
}

// inviterGeneration returns how often an account has lost the right to invite:
// by itself, or together with all members that had its role.
func (r *reader) inviterGeneration(room uint64, m *fsmpb.Member) int64 {
	return m.GetInviterOffset() + r.inviteLosses(room, m.GetInviterRole())
}

// inviteLosses returns how often the rules of a room have taken the right to
// invite from a role.
func (r *reader) inviteLosses(room uint64, role Role) int64 {
	if losses := r.details(room).InviteLosses; int(role) < len(losses) {
		return losses[role]
	}
	return 0
}

// setInviterRole changes the role whose losses count for an inviter, and keeps
// the generation. The caller writes the record.
func (t *tx) setInviterRole(room uint64, m *fsmpb.Member, role Role) {
	m.InviterOffset = t.inviterGeneration(room, m) - t.inviteLosses(room, role)
	m.InviterRole = role
}

// updateInviter keeps or voids the invitations that an account has sent, after
// the role of the account has changed. The caller writes the record.
func (t *tx) updateInviter(room uint64, rec *fsmpb.Room, m *fsmpb.Member, role Role) {
	switch {
	case m.InviterRole == 0: // it has sent none
	case mayInvite(rec.Rules, role):
		t.setInviterRole(room, m, role)
	default:
		t.voidInvitations(room, m)
	}
}

// voidInvitations voids the invitations to a room that an account has sent. The
// caller writes the record.
func (t *tx) voidInvitations(room uint64, m *fsmpb.Member) {
	t.setInviterRole(room, m, 0)
	m.InviterOffset++
	t.revoke(revocation{room: room})
}

// voidInvitationsByRule voids the invitations from the roles that may invite by
// the old rules of a room, but not by the new rules. The caller writes details.
func (t *tx) voidInvitationsByRule(room uint64, details *fsmpb.RoomDetails, old, rules *Rules) {
	for role := RoleReader; role <= RoleOwner; role++ {
		if mayInvite(old, role) && !mayInvite(rules, role) {
			t.voidInvitationsOfRole(room, details, role)
		}
	}
}

// voidAllInvitations voids the invitations to a room. It writes nothing if the
// room had none before the command.
func (t *tx) voidAllInvitations(room uint64) {
	if t.countEntries(rolePrefix(room, RoleInvited), 1) == 0 {
		return
	}

	details := t.details(room)
	for role := RoleReader; role <= RoleOwner; role++ {
		t.voidInvitationsOfRole(room, details, role)
	}
	t.put(detailsKey(room), details)
}

// voidInvitationsOfRole voids the invitations from all members with a role. The
// caller writes details.
func (t *tx) voidInvitationsOfRole(room uint64, details *fsmpb.RoomDetails, role Role) {
	if details.InviteLosses == nil {
		details.InviteLosses = make([]int64, RoleOwner+1)
	}
	details.InviteLosses[role]++
	t.revoke(revocation{room: room})
}

// reviseInvitations calls reviseInvitation for up to limit invitations to a room,
// from the invited account first on. more reports whether invitations are left.
func (t *tx) reviseInvitations(room, first uint64, limit int) (examined int, more bool) {
	var next uint64
	prefix := rolePrefix(room, RoleInvited)
	t.scan(roleKey(room, RoleInvited, first), prefixEnd(prefix), func(k, _ []byte) bool {
		account := parseRoleKey(k)
		if examined == limit {
			next = account
			return false
		}
		examined++
		t.reviseInvitation(account, room)
		return true
	})

	if details := t.details(room); details.NextInvited != next {
		details.NextInvited = next
		t.put(detailsKey(room), details)
	}
	return examined, next != 0
}

// reviseInvitation removes the invitation of an account if it is void. It
// announces that end, and also the beginning and the end of a suspension.
func (t *tx) reviseInvitation(account, room uint64) {
	m := t.member(account, room)
	if m.GetInviter() == 0 {
		return
	}

	isSuspended := t.isSuspended(room, m)
	if m.Role != RoleInvited && !isSuspended {
		t.endInvitation(account, room)
		return
	}
	rec := t.room(room)
	if rec == nil || isSuspended == m.InvitationSuspended {
		return
	}

	// The event has the role that readers get, and the record keeps the invitation.
	p := t.updateMember(room, rec, account, m)
	m.Role = RoleInvited
	m.InvitationSuspended = isSuspended
	t.putMemberRecord(memberKey(account, room), m)
	t.putRoom(room, rec, p)
}

// expireInvitations removes up to maxRevoked old invitations.
func (t *tx) expireInvitations(c *ExpireInvitations) *Result {
	t.scanExpired(invitationTimePrefix(), c.BeforeMs, maxRevoked, func(k []byte) {
		t.endInvitation(parseInvitationTimeKey(k))
	})
	return &Result{}
}

// HasInvitationsBefore reports whether [ExpireInvitations] with this time would
// remove an invitation. It searches from a position, which it advances.
func (v *View) HasInvitationsBefore(beforeMS int64, at *ExpiryPosition) (bool, error) {
	return v.findExpired(invitationTimePrefix(), beforeMS, at)
}

// limitInvitations removes an open invitation of an account that has
// MaxInvitations: the oldest one of the inviter with the most. So no account
// can displace the invitations of others.
func (t *tx) limitInvitations(account uint64) {
	type invitation struct {
		room uint64
		sent Position
	}
	rooms := t.invitations(account)
	if len(rooms) < MaxInvitations {
		return
	}

	count := map[uint64]int{}
	oldest := map[uint64]invitation{}
	var most uint64
	for _, room := range rooms {
		m := t.member(account, room)
		if m == nil {
			return // t.err has the reason
		}
		count[m.Inviter]++
		if sent := lastChange(m); count[m.Inviter] == 1 || oldest[m.Inviter].sent.After(sent) {
			oldest[m.Inviter] = invitation{room, sent}
		}
		if count[m.Inviter] > count[most] {
			most = m.Inviter
		}
	}

	t.endInvitation(account, oldest[most].room)
}

// invitations returns the rooms to which an account has an open invitation.
func (r *reader) invitations(account uint64) []uint64 {
	return r.lastNumbers(invitationPrefix(account))
}

// endInvitation ends the open invitation of an account to a room.
func (t *tx) endInvitation(account, room uint64) {
	rec := t.room(room)
	m := t.member(account, room)
	if rec == nil || m == nil {
		return // t.err has the reason
	}
	t.storeRole(room, account, m, RoleNone)
	t.putRoom(room, rec, t.updateMember(room, rec, account, m))
}
