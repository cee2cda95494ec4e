package state

import (
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// A mute is a Restriction record. A ban is the role RoleBanned, or a disabled
// account, and its record only adds an end and a reason. MODERATION.md has the
// invariants.

// RestrictionKind is the kind of a restriction.
type RestrictionKind = fsmpb.RestrictionKind

// The kinds of restrictions.
const (
	Mute = fsmpb.RestrictionKind_RESTRICTION_KIND_MUTE
	Ban  = fsmpb.RestrictionKind_RESTRICTION_KIND_BAN
)

// Everywhere is the room of a restriction that applies to the whole account.
const Everywhere = 0

// RestrictionID identifies a restriction. Lists are sorted by its fields.
type RestrictionID struct {
	Room    uint64
	Kind    RestrictionKind
	Account uint64
}

// restrict carries out the decision of a moderator about a user with a lower
// role.
func (t *tx) restrict(c *Restrict) *Result {
	if r := checkRestrict(c); r != nil {
		return r
	}
	rec, actor, r := t.actorMembership(c.Room)
	if r != nil {
		return r
	}

	own := roleOf(rec, t.account, actor)
	account, _, noAccount := t.findAccount(c.Name)
	m := t.member(account, c.Room)
	switch {
	case rec.Kind == DirectRoom:
		return newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	case own < RoleModerator:
		return needsRole(RoleModerator, "mute or ban users")
	case noAccount != nil:
		return noAccount
	case roleOf(rec, account, m) >= own:
		return notAllowed("you can only restrict users with a lower role; ask the owner or an operator")
	case m != nil:
	case c.Lift:
		return &Result{Room: c.Room, Account: account}
	case c.Kind == Mute:
		return notAllowed("the user has never been in this room; ban the user instead")
	case !t.acceptsContact(account): // as in setRole
		return newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	}
	return t.restrictInRoom(c, rec, account, own)
}

// adminRestrict restricts any account in any room, or everywhere.
func (t *tx) adminRestrict(command *AdminRestrict) *Result {
	c := cmp.Or(command.Restrict, &Restrict{})
	if r := checkRestrict(c); r != nil {
		return r
	}

	rec := t.room(c.Room)
	account, _, noAccount := t.findAccount(c.Name)
	switch {
	case c.Room != Everywhere && !isManaged(rec):
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	case noAccount != nil:
		return noAccount
	case c.Room == Everywhere:
		return t.restrictEverywhere(c, account)
	case rec.Kind == DirectRoom && (c.Kind == Ban || roleOf(rec, account, t.member(account, c.Room)) < RoleReader):
		return newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	}
	return t.restrictInRoom(c, rec, account, roleOperator)
}

// restrictInRoom carries out a command of an actor with a rank, who may
// restrict the account.
func (t *tx) restrictInRoom(c *Restrict, rec *fsmpb.Room, account uint64, rank Role) *Result {
	id := RestrictionID{c.Room, c.Kind, account}
	m := cmp.Or(t.storedMember(account, c.Room), &fsmpb.Member{Left: true})
	old := t.restriction(id)

	imposedBy := old.GetRank()
	newestMS := &m.MuteTimeMs
	if c.Kind == Ban {
		imposedBy = rankOfBan(m)
		newestMS = &m.BanTimeMs
	}

	changes := !c.Lift || imposedBy != 0
	replacesBan := c.Kind == Ban && m.Role == RoleBanned
	isFull := t.details(c.Room).Restrictions >= MaxRestrictions
	switch {
	case rank < imposedBy:
		return notAllowed("a higher role has imposed this restriction; ask the owner or an operator")
	case changes && t.isOvertaken(*newestMS), replacesBan && t.isOvertaken(m.RemovalTimeMs):
		return overtaken("user")
	case !c.Lift && old == nil && isFull && rank < roleOperator:
		return limitReached("a room can have at most %d mutes and bans with a reason or an end; lift some, "+
			"or ask an operator", MaxRestrictions)
	}

	*newestMS = t.newestTime(*newestMS)
	t.putMemberRecord(memberKey(account, c.Room), m)
	if c.Lift {
		t.endRestriction(id)
		return &Result{Room: c.Room, Account: account}
	}

	added, r := t.newRestriction(c, rank)
	if r != nil {
		return r
	}
	if c.Kind == Ban {
		added.ReaderRank = cmp.Or(old.GetReaderRank(), rankOfReader(m))
		if r := t.ban(c.Room, rec, account, rank); r != nil {
			return r
		}
	}
	added.ProfileChanged = old.GetProfileChanged()
	t.putRestriction(id, added)
	t.announceRestriction(id)
	return &Result{Room: c.Room, Account: account}
}

// rankOfBan returns the rank that can lift the ban of a member, or 0 without a
// ban.
func rankOfBan(m *fsmpb.Member) Role {
	if m.GetRole() != RoleBanned {
		return 0
	}
	return max(m.RestrictedBy, RoleModerator)
}

// rankOfReader is rankOfBan for the role of a reader.
func rankOfReader(m *fsmpb.Member) Role {
	if m.Role != RoleReader {
		return 0
	}
	return max(m.RestrictedBy, RoleModerator)
}

// ban gives an account with a Member record the role RoleBanned, as setRole
// does. The end of a ban could bring back neither a room nor its ownership, so
// it leaves these cases to the commands that have a preview.
func (t *tx) ban(room uint64, rec *fsmpb.Room, account uint64, rank Role) (rejection *Result) {
	wasOwner := rec.Owner == account
	if m := t.member(account, room); m.Role == RoleBanned {
		t.confirmRestriction(room, account, m, rank)
	} else {
		t.changeRole(room, rec, account, m, RoleBanned, rank)
	}

	switch {
	case rec.DeleteTimeMs != 0:
		return notAllowed("the ban of its last member would delete this room; mute the user, or delete the room")
	case wasOwner:
		return notAllowed("the user would lose the ownership of this room for good; mute the user, " +
			"or make another member the owner first")
	case rank == roleOperator:
		t.recordRemoval(room, account)
	}
	return nil
}

// restrictEverywhere is restrictInRoom for a whole account.
func (t *tx) restrictEverywhere(c *Restrict, account uint64) *Result {
	id := RestrictionID{Everywhere, c.Kind, account}
	profile := t.profile(account)

	isInForce := t.restriction(id) != nil
	newestMS := &profile.MuteTimeMs
	if c.Kind == Ban {
		isInForce = t.activeAccount(account).Disabled
		newestMS = &profile.BanTimeMs
	}

	changes := !c.Lift || isInForce
	replacesBan := c.Kind == Ban && isInForce
	if (changes && t.isOvertaken(*newestMS)) || (replacesBan && t.isOvertaken(profile.DisableTimeMs)) {
		return overtaken("user")
	}

	*newestMS = t.newestTime(*newestMS)
	t.put(profileKey(account), profile)
	if c.Lift {
		t.endRestriction(id)
		return &Result{Account: account}
	}

	added, r := t.newRestriction(c, roleOperator)
	if r != nil {
		return r
	}
	t.putRestriction(id, added)
	if c.Kind == Ban {
		return t.changeAccount(&AdminUpdateAccount{Name: c.Name, Disabled: new(true)})
	}
	t.announceRestriction(id)
	return &Result{Account: account}
}

// newRestriction returns the record for a command. The duration of a late
// command counts from the time of the call, so that a delay does not extend it.
func (t *tx) newRestriction(c *Restrict, rank Role) (*fsmpb.Restriction, *Result) {
	now := t.batch.meta.TimeMs
	rec := &fsmpb.Restriction{Reason: c.Reason, CreateTimeMs: now, Rank: rank, Moderator: t.account}
	switch {
	case c.DurationMs == 0:
	case t.isLate():
		rec.EndTimeMs = t.operationTimeMS + c.DurationMs
	default:
		rec.EndTimeMs = now + c.DurationMs
	}

	if t.hasEnded(rec) {
		return nil, &Result{
			Reason: fsmpb.Reason_REASON_OPERATION_TOO_OLD,
			Detail: "the restriction would have ended before this call arrived; make a new call; " +
				"if that fails too, correct the clock of your machine",
		}
	}
	return rec, nil
}

// endRestriction ends a restriction, if there is one, and announces that.
func (t *tx) endRestriction(id RestrictionID) {
	rec := t.restriction(id)
	if rec != nil {
		t.removeRestriction(id)
	}

	if id.Kind == Ban && id.Room == Everywhere {
		if a := t.activeAccount(id.Account); a.GetDisabled() {
			t.changeAccount(&AdminUpdateAccount{Name: a.Name, Disabled: new(false)})
		}
		return
	}

	if id.Kind == Ban {
		t.unban(id.Room, id.Account, rec.GetReaderRank())
	}
	if rec != nil {
		t.announceRestriction(id)
	}
}

// unban ends the role RoleBanned. With a rank, the account is a former reader
// again, because a short ban could otherwise undo the decision of a higher
// role.
func (t *tx) unban(room, account uint64, readerRank Role) {
	rec := t.room(room)
	m := t.member(account, room)
	if rec == nil || m.GetRole() != RoleBanned {
		return
	}

	role := RoleNone
	if readerRank != 0 {
		role = RoleReader
	}
	t.storeRole(room, account, m, role)
	m.RestrictedBy = readerRank
	t.putRoom(room, rec, t.updateMember(room, rec, account, m))
}

// The commands that set a role, or disable an account, know nothing of ends and
// reasons. They call the next functions, which keep the record of a ban true.

// undoesRestrict reports whether a change from one role to another is too late,
// because a newer command has decided about the ban. m may be nil.
func (t *tx) undoesRestrict(room, account uint64, m *fsmpb.Member, old, wanted Role) bool {
	if (old != RoleBanned && wanted != RoleBanned) || !t.isOvertaken(m.GetBanTimeMs()) {
		return false
	}
	return old != wanted || t.restriction(RestrictionID{room, Ban, account}).GetEndTimeMs() != 0
}

// forgetBan removes the record of a ban whose role ends. The caller writes m.
func (t *tx) forgetBan(room, account uint64, m *fsmpb.Member) {
	if id := (RestrictionID{room, Ban, account}); t.restriction(id) != nil {
		t.removeRestriction(id)
		m.BanTimeMs = t.newestTime(m.BanTimeMs)
		t.recordRestriction(room, account, m)
	}
}

// makeBanPermanent completes a command with which an actor with a rank has set
// or repeated a role. If that is RoleBanned, the ban loses its end, and no older
// command can replace it.
func (t *tx) makeBanPermanent(room, account uint64, rank Role) {
	id := RestrictionID{room, Ban, account}
	rec := t.restriction(id)
	m := t.storedMember(account, room)
	if t.batch.meta.Level < 4 || m.GetRole() != RoleBanned || rank < rec.GetRank() {
		return
	}

	if rec.GetEndTimeMs() != 0 {
		rec.EndTimeMs = 0
		t.putRestriction(id, rec)
		t.recordRestriction(room, account, m)
	}
	m.BanTimeMs = t.newestTime(m.BanTimeMs)
	t.put(memberKey(account, room), m)
}

// overrideBan lets a command that enables an account lift its ban, and one that
// disables it take the end from that ban.
func (t *tx) overrideBan(account uint64, disables bool) (rejection *Result) {
	id := RestrictionID{Everywhere, Ban, account}
	rec := t.restriction(id)
	profile := t.profile(account)
	switch {
	case disables && t.isOvertaken(profile.BanTimeMs):
		return overtaken("account")
	case rec == nil:
		return nil
	case disables:
		rec.EndTimeMs = 0
		t.putRestriction(id, rec)
	default:
		t.removeRestriction(id)
	}

	profile.BanTimeMs = t.newestTime(profile.BanTimeMs)
	t.put(profileKey(account), profile)
	return nil
}

// announceRestriction tells an account that one of its restrictions has
// changed.
func (t *tx) announceRestriction(id RestrictionID) {
	if id.Room == Everywhere {
		if a := t.activeAccount(id.Account); a != nil {
			t.recordAccount(id.Account, a, t.profile(id.Account))
		}
		return
	}

	if m := t.storedMember(id.Account, id.Room); m != nil {
		t.recordRestriction(id.Room, id.Account, m)
		t.put(memberKey(id.Account, id.Room), m)
	}
}

// recordRestriction is announceRestriction for a room. The caller writes m.
func (t *tx) recordRestriction(room, account uint64, m *fsmpb.Member) {
	change := &fsmpb.AccountEvent{Change: &fsmpb.AccountEvent_Restriction{Restriction: room}}
	p := t.recordAccountChange(change, restrictionPosition(m), t.newRestrictionEvent(room, account))
	m.RestrictionIndex = p.Index
	m.RestrictionNumber = p.Number
}

func restrictionPosition(m *fsmpb.Member) Position {
	return cursor.At(m.RestrictionIndex, m.RestrictionNumber)
}

func (r *reader) newRestrictionEvent(room, account uint64) Event {
	return Event{Kind: RestrictionChanged, Room: room, Account: account, Object: r.ownRestriction(room, account)}
}
