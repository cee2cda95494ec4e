package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// The commands in this file ignore the roles and the rules of rooms. tx.run has
// checked that the actor is an operator or the application.

// adminUpdateAccount creates or changes any account.
func (t *tx) adminUpdateAccount(c *AdminUpdateAccount) *Result {
	if account := t.accountID(c.Name); account != 0 && c.Disabled != nil {
		if r := t.overrideBan(account, *c.Disabled); r != nil {
			return r
		}
	}
	return t.changeAccount(c)
}

// changeAccount is adminUpdateAccount without regard to the record of a ban.
func (t *tx) changeAccount(c *AdminUpdateAccount) *Result {
	if c.Create {
		if _, _, r := t.addAccount(newName{c.Name, c.Skeleton, c.HostUser}, noPassword); r != nil {
			return r
		}
	}
	account, a, r := t.findAccount(c.Name)
	if r != nil {
		return r
	}

	kind := cmp.Or(c.Kind, kindOf(a))
	switch hasPassword := c.PasswordHash != ""; {
	case c.Kind != 0 && kind != Person && kind != Bot:
		return invalid("an account cannot be changed to this kind; use PERSON or BOT")
	case len(c.PasswordHash) > MaxPasswordHash:
		return tooLong("password_hash", MaxPasswordHash)
	case kind != Person && hasPassword:
		return invalid("only persons have passwords; set the kind PERSON, or omit the password")
	case kind == Guest && c.GetOperator():
		return invalid("guests cannot be operators; also set the kind PERSON")
	case kind == Person && a.Kind == Guest && !hasPassword && !c.HostUser:
		return invalid("a guest who becomes a person could not log in; also set a password")
	}

	if kind == Person && a.Kind == Guest {
		t.promoteGuest(account, a)
	}
	t.unlistGuest(account, a) // whether it can expire may change below

	// The kind determines whether sessions expire. An operator may have the
	// tokens of a bot that the application takes over.
	hostBot := kind == Bot && (a.HostBot || (c.Kind == Bot && t.account == 0))
	changesKind := kind != kindOf(a) || hostBot != a.HostBot
	if c.EndSessions || c.GetDisabled() || c.PasswordHash != "" || changesKind {
		t.endSessions(account, a)
	}
	a.HostBot = hostBot
	if kind != kindOf(a) {
		t.leavePool(account)
	}
	a.Kind = cmp.Or(c.Kind, a.Kind) // also Person for a person; see mayBeGuest

	if c.QuotaBytes != nil {
		t.setQuota(account, *c.QuotaBytes)
	}
	if c.FileQuotaBytes != nil {
		t.setFileQuota(account, *c.FileQuotaBytes)
	}

	profile := t.profile(account)
	if c.PasswordHash != "" || (kind == Bot && a.PasswordHash != noPassword) {
		profile.LoginNetworks = nil // they may be those of a thief
		a.PasswordHash = cmp.Or(c.PasswordHash, noPassword)
		a.PasswordVersion++
	}

	if r := t.orderDisabling(c, a, profile); r != nil {
		return r
	}
	isEnabledAgain := a.Disabled && c.Disabled != nil && !*c.Disabled
	if c.GetDisabled() || (isEnabledAgain && t.batch.meta.Level >= 3) {
		a.NextRevokedRoom = t.revokeInRooms(account, 0, false)
	}
	setIfPresent(&a.Operator, c.Operator)
	setIfPresent(&a.Disabled, c.Disabled)
	t.listGuest(account, a)
	return t.recordAccount(account, a, profile)
}

// findAccount returns the account with a canonical name, or a rejection.
func (t *tx) findAccount(name string) (account uint64, a *fsmpb.Account, rejection *Result) {
	account = t.accountID(name)
	a = t.activeAccount(account)
	if a == nil {
		rejection = newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}
	return account, a, rejection
}

// adminCreateToken creates a session for a bot.
func (t *tx) adminCreateToken(c *AdminCreateToken) *Result {
	account, a, r := t.findAccount(c.Name)
	switch {
	case r != nil:
		return r
	case a.Kind != Bot:
		return invalid("only bots get tokens; create an account of the kind BOT")
	case a.HostBot && t.account != 0: // see mayUseType
		return notAllowed("the bot belongs to the application; use the credentials of the cluster")
	}

	t.emitToSinks(Event{Kind: AccountChanged, Account: account})
	return t.addSession(account, a, c.TokenHash, &fsmpb.Session{Label: c.Label})
}

// adminDeleteAccount deletes any account, or erases one that is already deleted.
func (t *tx) adminDeleteAccount(c *AdminDeleteAccount) *Result {
	account, a, r := t.findAccount(c.Name)
	if r == nil {
		return t.removeAccount(account, a, c.Erase)
	}
	if !c.Erase {
		return r
	}

	if found, rejection := t.eraseDeletedAccounts(c.Name); found {
		return cmp.Or(rejection, &Result{})
	}
	return r
}

// adminSetRole sets the role of any account in any room. It adds the account to
// the room if necessary.
func (t *tx) adminSetRole(c *AdminSetRole) *Result {
	rec, roomRejection := t.findNamedRoom(c.Room)
	account, _, accountRejection := t.findAccount(c.Name)
	if r := cmp.Or(roomRejection, accountRejection); r != nil {
		return r
	}

	m := t.member(account, c.Room)
	old := roleOf(rec, account, m)
	ownerRejection := t.checkNewOwner(account, old, c.Role)
	switch {
	case c.Role < RoleBanned || c.Role > RoleOwner || c.Role == RoleInvited:
		return invalid("an operator cannot set this role; use BANNED, NONE, READER, MEMBER, MODERATOR or OWNER")
	case c.EndBan && c.Role != RoleNone:
		return invalid("end_ban needs the role NONE; set that role, or omit end_ban")
	case c.Role == RoleOwner && rec.Keyed:
		return invalid("a room with a key has no owner; use the role MODERATOR")
	case old == RoleOwner && c.Role >= RoleReader && c.Role < RoleOwner:
		return invalid("the user owns the room; make another user the owner first")
	case ownerRejection != nil:
		return ownerRejection
	case isOutdatedRemoval(old, c.Role, c.EndBan):
		return &Result{Room: c.Room}
	case t.undoesRestrict(c.Room, account, m, old, c.Role):
		return overtaken("user")
	case c.Role == RoleNone && !c.EndBan:
		t.dismiss(c.Room, rec, account)
		t.recordRemoval(c.Room, account)
		return &Result{Room: c.Room}
	case old < RoleReader && c.Role != RoleBanned && t.undoesRemoval(c.Room, m):
		return overtaken("room")
	case old < RoleReader && c.Role >= RoleReader:
		if !t.mayJoin(account, rec) {
			return tooManyLargeRooms(c.Name)
		}
		mayOwn := c.Role != RoleReader || t.batch.meta.Level < 3
		t.addMemberAt(c.Room, rec, account, m, rec.LastSeq, mayOwn)
		if rec.Owner == account { // the room had no owner
			return &Result{Room: c.Room}
		}
		m = t.member(account, c.Room)
	}

	if roleOf(rec, account, m) != c.Role {
		t.changeRole(c.Room, rec, account, cmp.Or(m, &fsmpb.Member{Left: true}), c.Role, roleOperator)
	} else if isRestriction(c.Role) {
		t.confirmRestriction(c.Room, account, m, roleOperator)
	}

	if c.Role == RoleBanned {
		t.makeBanPermanent(c.Room, account, roleOperator)
		t.recordRemoval(c.Room, account)
	}
	return &Result{Room: c.Room}
}

// findNamedRoom returns a public or private room, or a rejection.
func (t *tx) findNamedRoom(room uint64) (*fsmpb.Room, *Result) {
	switch rec := t.room(room); {
	case !isManaged(rec):
		return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	case rec.Kind == DirectRoom:
		return nil, newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	default:
		return rec, nil
	}
}

// isManaged reports whether operators see a room. rec may be nil.
func isManaged(rec *fsmpb.Room) bool {
	return rec != nil && rec.DeleteTimeMs == 0 && rec.Kind != Thread
}

// adminDeleteRoom deletes any room, also a direct room.
func (t *tx) adminDeleteRoom(c *AdminDeleteRoom) *Result {
	rec := t.room(c.Room)
	switch {
	case !isManaged(rec):
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	case rec.LegalHold:
		return onLegalHold("the room cannot be deleted; end its hold first")
	}
	return t.removeRoom(c.Room, rec)
}

// adminDeleteMessages deletes any messages. It can also erase their deleted
// senders, whose names adminDeleteAccount may have forgotten.
//
// A sink may fail at a message that has expired or lost its room. So the command
// also deletes a message that is stored only for sinks.
func (t *tx) adminDeleteMessages(c *AdminDeleteMessages) *Result {
	if len(c.Seqs) == 0 || len(c.Seqs) > MaxDelete {
		return invalidCount("seqs", MaxDelete)
	}
	eraseSender := func(m *fsmpb.Message) (rejection *Result) {
		if c.EraseDeletedSenders && m.Sender != 0 && t.activeAccount(m.Sender) == nil {
			return t.beginErasure(m.Sender)
		}
		return nil
	}

	var inRoom []uint64
	for _, seq := range c.Seqs {
		kept := t.keptMessage(c.Room, seq)
		if kept == nil {
			inRoom = append(inRoom, seq)
			continue
		}
		if r := eraseSender(kept); r != nil {
			return r
		}
		t.deleteKeptMessage(c.Room, seq, kept)
	}
	if len(inRoom) == 0 {
		return &Result{Room: c.Room}
	}

	return t.deleteEach(c.Room, inRoom, func(seq uint64) (*openedMessage, *Result) {
		m := t.loadMessage(c.Room, seq)
		if m == nil || (!isManaged(m.parent) && !lastSinkEvent(m.Message).After(t.keepsAfter())) {
			return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
		}
		return m, eraseSender(m.Message)
	})
}

// adminResolveReport marks an open report as resolved.
func (t *tx) adminResolveReport(c *AdminResolveReport) *Result {
	var rec fsmpb.Report
	switch k := reportKey(c.Report); {
	case len(c.Resolution) > MaxReportReason:
		return tooLong("resolution", MaxReportReason)
	case !t.get(k, &rec):
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_REPORT)
	case rec.ResolveTimeMs == 0:
		rec.ResolveTimeMs = t.batch.meta.TimeMs
		rec.Resolver = t.account
		rec.Resolution = c.Resolution
		t.releaseEvidence(&rec)
		t.put(k, &rec)
		if t.account != 0 {
			t.set(accountReportKey(t.account, c.Report), nil)
		}
	}
	return &Result{}
}
