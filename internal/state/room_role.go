package state

import (
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// Role is the role of an account in a room. Each role includes the permissions
// of the lower ones.
type Role = fsmpb.Role

// The roles, from the lowest to the highest.
const (
	RoleBanned    = fsmpb.Role_ROLE_BANNED
	RoleNone      = fsmpb.Role_ROLE_NONE
	RoleInvited   = fsmpb.Role_ROLE_INVITED
	RoleReader    = fsmpb.Role_ROLE_READER
	RoleMember    = fsmpb.Role_ROLE_MEMBER
	RoleModerator = fsmpb.Role_ROLE_MODERATOR
	RoleOwner     = fsmpb.Role_ROLE_OWNER
)

// roleOperator is the rank of an operator's decision, which no role in a room
// can undo.
const roleOperator = fsmpb.Role_ROLE_NOBODY

// roleOf returns the role of an account in a room. m is its Member record, or
// nil.
func roleOf(rec *fsmpb.Room, account uint64, m *fsmpb.Member) Role {
	switch {
	case m == nil || (m.Left && m.Role != RoleBanned && m.Role != RoleInvited):
		return RoleNone
	case !m.Left && account == rec.Owner:
		return RoleOwner
	default:
		return cmp.Or(m.Role, RoleMember)
	}
}

// Role returns the role of an account in a room, also if the room hides it.
func (v *View) Role(account, room uint64) (Role, error) {
	rec := v.room(room)
	if rec == nil {
		return RoleNone, v.err
	}
	return roleOf(rec, account, v.member(account, room)), v.err
}

// MemberRole returns the role of a member of a room that is not a thread. For other
// accounts, it returns [chaterr.ErrNoSuchRoom] or [chaterr.ErrNotMember].
func (v *View) MemberRole(account, room uint64) (Role, error) {
	rec, m, rejection := v.membership(account, room)
	if rejection != nil {
		return RoleNone, cmp.Or(v.err, Err(rejection))
	}
	return roleOf(rec, account, m), v.err
}

// setRole invites, removes, bans, silences or promotes an account, or makes it
// the owner.
func (t *tx) setRole(c *SetRole) *Result {
	rec, actor, r := t.actorMembership(c.Room)
	if r != nil {
		return r
	}

	account := t.accountID(c.Name)
	switch {
	case rec.Kind == DirectRoom:
		return newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	case c.Role < RoleBanned || c.Role > RoleOwner:
		return invalid("no user can have this role; use one from BANNED to OWNER")
	case c.EndBan && c.Role != RoleNone:
		return invalid("end_ban needs the role NONE; set that role, or omit end_ban")
	case account == 0:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}

	m := t.member(account, c.Room)
	// The first Member record is a contact, also for a ban: it is permanent,
	// and the account receives an event.
	isContact := c.Role == RoleInvited || m == nil
	if m == nil {
		m = &fsmpb.Member{Left: true}
	}

	own := roleOf(rec, t.account, actor)
	old := roleOf(rec, account, m)
	// The invitation of a higher role replaces that of a lower role, whose
	// inviter could otherwise end both by leaving.
	if c.Role == RoleInvited && old == RoleInvited && own > roleOf(rec, m.Inviter, t.member(m.Inviter, c.Room)) {
		old = RoleNone
	}

	rejection := cmp.Or(
		checkRoleChange(rec, own, account == t.account, old, c.Role),
		t.checkNewOwner(account, old, c.Role),
	)
	switch {
	case rejection == nil && t.undoesRestrict(c.Room, account, m, old, c.Role):
		return overtaken("user")
	case old == c.Role && isRestriction(old) && rejection == nil:
		t.confirmRestriction(c.Room, account, m, own)
		t.makeBanPermanent(c.Room, account, own)
		return &Result{Room: c.Room}
	case old == RoleNone && c.Role == RoleNone && !c.EndBan && rejection == nil:
		t.dismiss(c.Room, rec, account) // which may have a suspended invitation
		return &Result{Room: c.Room}
	case old == c.Role, c.Role == RoleInvited && old > RoleInvited:
		return &Result{Room: c.Room} // no change
	case rejection != nil:
		return rejection
	case isOutdatedRemoval(old, c.Role, c.EndBan):
		return &Result{Room: c.Room}
	case c.Role == RoleInvited && t.isGuest(t.account):
		return notAllowed("guests cannot invite users; register an account")
	case liftsRestriction(m, c.Role) && own < max(m.RestrictedBy, RoleModerator):
		return notAllowed("your role cannot lift the ban or the restriction of this user; " +
			"ask a user with a higher role, or an operator")
	case isContact && !t.acceptsContact(account):
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	case c.Role == RoleInvited:
		t.invite(c.Room, rec, actor, account, m)
		return &Result{Room: c.Room}
	}

	r = t.changeRole(c.Room, rec, account, m, c.Role, own)
	t.makeBanPermanent(c.Room, account, own)
	return r
}

// isOutdatedRemoval reports whether a request for RoleNone must have no effect.
// Its sender may have seen an older list of members, so a removal never ends a
// ban, and the end of a ban never removes a member.
func isOutdatedRemoval(old, wanted Role, endBan bool) bool {
	return wanted == RoleNone && endBan != (old == RoleBanned)
}

// isRestriction reports whether a stored role stays with an account that leaves
// the room and tries to return.
func isRestriction(r Role) bool { return r == RoleBanned || r == RoleReader }

// liftsRestriction reports whether a new role ends a ban, or the restriction of
// a current or former reader.
func liftsRestriction(m *fsmpb.Member, wanted Role) bool {
	return isRestriction(m.Role) && !isRestriction(wanted) && (m.Role == RoleBanned || wanted != RoleNone)
}

// confirmRestriction records that an actor with a rank has repeated a ban or
// the role of a reader. Lower ranks can then no longer lift the restriction.
func (t *tx) confirmRestriction(room, account uint64, m *fsmpb.Member, rank Role) {
	if rank > m.RestrictedBy {
		m.RestrictedBy = rank
		t.putMemberRecord(memberKey(account, room), m)
	}
}

// changeRole gives an account another role than RoleInvited, without checking
// the actor. rank is the role of the actor, or roleOperator. Only a member can
// get the role of a member.
func (t *tx) changeRole(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member, role, rank Role) *Result {
	// The rank never falls, because a moderator could otherwise ban a reader
	// of the owner, and then lift both restrictions.
	if isRestriction(role) {
		m.RestrictedBy = max(m.RestrictedBy, rank)
	}
	if role == RoleBanned {
		t.revoke(revocation{room: room, account: account})
	}

	switch {
	case role == RoleOwner:
		former := rec.Owner
		p := t.makeOwner(room, rec, account, m)
		if m := t.member(former, room); m != nil {
			p = t.updateMember(room, rec, former, m) // now a moderator
		}
		t.putRoom(room, rec, p)
	case role < RoleReader && !m.Left:
		t.removeMember(room, rec, account, m, role)
	default:
		t.storeRole(room, account, m, role)
		t.putRoom(room, rec, t.updateMember(room, rec, account, m))
	}
	return &Result{Room: room}
}

// checkRoleChange returns a rejection if an actor may not change the role of an
// account, which may be the actor, from old to wanted.
func checkRoleChange(rec *fsmpb.Room, actor Role, self bool, old, wanted Role) *Result {
	switch {
	case wanted >= RoleReader && old < RoleReader:
		return notAllowed("only a member can get this role; invite the user, who must then join")
	case wanted == RoleInvited:
		return checkInvitation(rec, actor, old)
	case self:
		return checkOwnRoleChange(old, wanted)
	case actor == RoleOwner:
		return nil
	case wanted >= RoleModerator:
		return notAllowed("only the owner can appoint a moderator or an owner; ask the owner or an operator")
	case old >= RoleModerator:
		return notAllowed("only the owner can change the role of a moderator or the owner; ask the owner or an operator")
	case actor != RoleModerator:
		return needsRole(RoleModerator, "change the roles of others")
	}
	return nil
}

// checkInvitation is checkRoleChange for an invitation. Members can list the
// banned users, so the rejection may name a ban.
func checkInvitation(rec *fsmpb.Room, actor, invitee Role) *Result {
	switch {
	case !mayInvite(rec.Rules, actor):
		return needsRole(roleToInvite(rec.Rules), "invite users")
	case invitee == RoleBanned:
		return notAllowed("the user is banned from this room; a moderator must lift the ban first")
	}
	return nil
}

// checkOwnRoleChange is checkRoleChange for the role of the actor.
func checkOwnRoleChange(old, wanted Role) *Result {
	switch {
	case wanted >= old:
		return notAllowed("you cannot raise your own role; ask a user with a higher role")
	case old == RoleOwner && wanted != RoleNone:
		return notAllowed("you own the room; make another member the owner first")
	}
	return nil
}

// storeRole changes the role in a Member record, and the lists of accounts with
// a role. The caller writes the record.
func (t *tx) storeRole(room, account uint64, m *fsmpb.Member, r Role) {
	if r == RoleMember || r == RoleNone {
		r = 0
	}

	if m.Inviter != 0 { // also for a void invitation, which reads as no role
		t.remove(roleKey(room, RoleInvited, account))
		t.remove(invitationKey(account, room))
		t.remove(invitationTimeKey(m.InvitationTimeMs, account, room))
		m.Inviter = 0
		m.InvitationGeneration = 0
		m.InvitationTimeMs = 0
		m.InvitationSuspended = false
	} else if isListed(m.Role) {
		t.remove(roleKey(room, m.Role, account))
	}

	if m.Role == RoleBanned && r != RoleBanned {
		t.forgetBan(room, account, m)
	}
	if !isRestriction(r) {
		m.RestrictedBy = 0
	}
	if isListed(r) {
		t.set(roleKey(room, r, account), nil)
	}
	if r == RoleInvited {
		t.set(invitationKey(account, room), nil)
		m.InvitationTimeMs = t.batch.meta.TimeMs
		t.set(invitationTimeKey(m.InvitationTimeMs, account, room), nil)
	}
	m.Role = r
}

// isListed reports whether there is a list of the accounts with a stored role.
func isListed(r Role) bool { return r == RoleBanned || r == RoleInvited || r == RoleModerator }

// makeOwner makes a member the owner of a room. The caller writes the record of
// the room.
func (t *tx) makeOwner(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) Position {
	rec.Owner = account
	t.storeRole(room, account, m, RoleModerator)
	return t.updateMember(room, rec, account, m)
}

// maxOwnerCandidates is the number of members that nextOwner examines in one
// command. A deleted account may own many rooms.
const maxOwnerCandidates = 1000

// nextOwner returns the account that becomes the owner when another account
// leaves: the moderator who has been in the room longest, or else such a
// member, if possible a person who may send messages. The age of the account
// does not count, because an attacker with an old account could otherwise join
// and take the room. nextOwner returns 0 if no member may inherit the room.
func (t *tx) nextOwner(room, leaving uint64) (next uint64) {
	// A scan still returns the members that this command has removed.
	stays := func(a uint64, m *fsmpb.Member) bool { return a != leaving && m != nil && !m.Left }

	var earliest Position
	t.scanPrefix(rolePrefix(room, RoleModerator), func(k, _ []byte) bool {
		a := parseRoleKey(k)
		m := t.member(a, room)
		if !stays(a, m) {
			return true
		}

		joined := cursor.At(m.Index, m.Number)
		if (next == 0 || earliest.After(joined)) && t.mayInherit(a, m) && !t.activeAccount(a).GetDisabled() {
			next = a
			earliest = joined
		}
		t.ownerCandidates++
		return t.ownerCandidates < maxOwnerCandidates || next == 0
	})
	if next != 0 {
		return next
	}

	t.scanPrefix(seniorityPrefix(room), func(k, _ []byte) bool {
		a := parseSeniorityKey(k)
		m := t.member(a, room)
		if !stays(a, m) {
			return true
		}

		rec := t.activeAccount(a)
		if rec != nil && m.GetRole() != RoleReader && kindOf(rec) == Person && !rec.GetDisabled() {
			next = a
			return false
		}
		if t.mayInherit(a, m) {
			next = cmp.Or(next, a)
		}
		t.ownerCandidates++
		return t.ownerCandidates < maxOwnerCandidates
	})
	return next
}

// mayInherit reports whether a member may become the owner of a room without
// being appointed. That would end the restriction of a reader, and a disabled
// owner could not manage the room. A deleted account can still be a member; see
// revokeInRooms.
func (t *tx) mayInherit(account uint64, m *fsmpb.Member) bool {
	a := t.activeAccount(account)
	if t.batch.meta.Level >= 3 && (m.GetRole() == RoleReader || a.GetDisabled()) {
		return false
	}
	return a != nil && !t.isGuest(account) && m.GetRestrictedBy() <= RoleOwner
}

// checkNewOwner returns a rejection if a command would make a disabled account
// the owner, because no member could then manage the room.
func (t *tx) checkNewOwner(account uint64, old, wanted Role) *Result {
	becomesOwner := wanted == RoleOwner && old != RoleOwner
	if t.batch.meta.Level >= 3 && becomesOwner && t.activeAccount(account).GetDisabled() {
		return notAllowed("the account of this user is deactivated, and cannot own a room; choose another member")
	}
	return nil
}
