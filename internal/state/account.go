package state

import (
	"cmp"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// AccountKind is the kind of an account.
type AccountKind = fsmpb.AccountKind

// The kinds of accounts.
const (
	Person = fsmpb.AccountKind_ACCOUNT_KIND_PERSON
	Guest  = fsmpb.AccountKind_ACCOUNT_KIND_GUEST
	Bot    = fsmpb.AccountKind_ACCOUNT_KIND_BOT
)

func kindOf(a *fsmpb.Account) AccountKind { return cmp.Or(a.GetKind(), Person) }

// noPassword is auth.NoPassword, which is stored in place of the hash for an
// account without a password.
const noPassword = "!"

// registerAccount creates the account of a person who registers, or of a user
// of the application.
func (t *tx) registerAccount(c *RegisterAccount) *Result {
	if c.PasswordHash != noPassword && t.settings().GetRegistrationClosed() {
		return newRejection(fsmpb.Reason_REASON_REGISTRATION_CLOSED)
	}
	supplied := &SetHostProfile{DisplayName: c.DisplayName, AvatarUri: c.AvatarUri, Data: &c.Data}
	if r := checkHostProfile(supplied); r != nil {
		return r
	}

	hostUser := c.PasswordHash == noPassword
	if hostUser && !c.Recreates && t.isDeletedName(c.Name) {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}

	id, a, r := t.addAccount(newName{c.Name, c.Skeleton, hostUser}, c.PasswordHash)
	if r != nil {
		return r
	}

	profile := new(fsmpb.Profile)
	if changed := applyHostProfile(profile, supplied); changed {
		t.put(profileKey(id), profile)
	}

	if c.Guest {
		a.Kind = Guest
	}
	if c.LogsIn || c.Guest { // a guest expires by this time
		t.putLoginTime(id, a)
	}
	t.joinPool(id, kindOf(a), c.Network)
	return &Result{Account: id}
}

// addAccount creates an account with a name that is not in use.
func (t *tx) addAccount(n newName, passwordHash string) (id uint64, a *fsmpb.Account, rejection *Result) {
	switch {
	case !validAccountName(n.name):
		return 0, nil, invalidSize("name", MaxAccountName)
	case !validPasswordHash(passwordHash):
		return 0, nil, invalidSize("password_hash", MaxPasswordHash)
	}

	id = t.newID()
	a = &fsmpb.Account{PasswordHash: passwordHash, PasswordVersion: 1, CreateTimeMs: t.batch.meta.TimeMs}
	if !t.takeAccountName(id, a, n) {
		return 0, nil, newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
	}
	t.put(accountKey(id), a)
	return id, a, nil
}

// changePassword replaces the password hash and ends all sessions of the
// account. A thief may have a copy of the actor's own token, so the actor gets
// a new session, too. The command is rejected if the password was changed after
// the node had checked the old one.
func (t *tx) changePassword(c *ChangePassword) *Result {
	a := t.activeAccount(t.account)
	switch {
	case !validPasswordHash(c.PasswordHash):
		return invalidSize("password_hash", MaxPasswordHash)
	case kindOf(a) != Person:
		return invalid("guests and bots have no password; register an account")
	case a == nil:
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	case a.PasswordVersion != c.PasswordVersion:
		return newRejection(fsmpb.Reason_REASON_PASSWORD_CHANGED)
	}

	a.PasswordHash = c.PasswordHash
	a.PasswordVersion++
	t.resetLoginNetworks(t.account, c.Network)

	successor := t.successorOf(t.account, t.session)
	t.endSessions(t.account, a)
	return t.addSession(t.account, a, c.TokenHash, successor)
}

// updateAccount changes the profile and the privacy settings of the actor.
func (t *tx) updateAccount(c *UpdateAccount) *Result {
	a := t.activeAccount(t.account)
	if a == nil {
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	}
	if r := checkProfile(c.GetDisplayName(), c.GetAvatarUri()); r != nil {
		return r
	}

	profile := t.profile(t.account)
	switch {
	case len(c.GetData()) > MaxData:
		return tooLong("data", MaxData)
	case !c.ByApplication && changesHostField(c, profile):
		return notAllowed("the application supplies this display name or avatar; change it there")
	case !c.ByApplication && c.HostUser && c.Data != nil && *c.Data != profile.Data:
		return notAllowed("only the application can change the data of its users; omit data")
	}

	if a.Mutes > 0 && addsToProfile(c, profile) {
		t.noteProfileChange()
	}
	setIfPresent(&profile.DisplayName, c.DisplayName)
	setIfPresent(&profile.AvatarUri, c.AvatarUri)
	setIfPresent(&profile.Data, c.Data)
	setIfPresent(&a.HidePresence, c.HidePresence)
	setIfPresent(&a.HideReadMarkers, c.HideReadMarkers)
	setIfPresent(&a.RejectNewContacts, c.RejectNewContacts)
	return t.recordAccount(t.account, a, profile)
}

// recordAccount writes the records of a changed account, and announces the
// change to its sessions.
func (t *tx) recordAccount(account uint64, a *fsmpb.Account, profile *fsmpb.Profile) *Result {
	e := Event{Kind: AccountChanged, Account: account, Object: t.accountView(account, a, profile)}
	change := &fsmpb.AccountEvent{Change: &fsmpb.AccountEvent_Account{Account: true}}
	p := t.recordAccountChange(change, cursor.At(profile.ChangeIndex, profile.ChangeNumber), e)
	profile.ChangeIndex = p.Index
	profile.ChangeNumber = p.Number

	t.put(profileKey(account), profile)
	t.put(accountKey(account), a)
	return &Result{Account: account}
}

// deleteAccount deletes the account of the actor.
func (t *tx) deleteAccount(c *DeleteAccount) *Result {
	a := t.activeAccount(t.account)
	switch {
	case a == nil:
		return newRejection(fsmpb.Reason_REASON_UNAUTHENTICATED)
	case a.PasswordVersion != c.PasswordVersion:
		return newRejection(fsmpb.Reason_REASON_PASSWORD_CHANGED)
	}

	r := t.removeAccount(t.account, a, c.Erase)
	if r.Reason == fsmpb.Reason_REASON_LEGAL_HOLD { // only operators may know the room
		return onLegalHold("messages of this account must be preserved; ask an operator")
	}
	return r
}

// removeAccount removes the name, ends all sessions, and ends all memberships
// except those in direct rooms, which are deleted with their last account. The
// messages of the account remain. They refer to its record, which remains
// without personal data.
func (t *tx) removeAccount(account uint64, a *fsmpb.Account, erase bool) *Result {
	if r := t.checkLegalHolds(account); r != nil {
		return r
	}

	t.unlistGuest(account, a)
	t.endSessions(account, a)
	t.remove(activeRoomsKey(account))
	t.removeRecentChanges(account)
	t.removeRestrictions(Everywhere, account)
	nextRoom := t.revokeInRooms(account, 0, true)
	for _, room := range t.invitations(account) {
		t.endInvitation(account, room)
	}

	if k := accountSourceKey(t.batch.meta, account); t.has(k) {
		t.remove(k)
	}
	if k := profileKey(account); t.has(k) {
		t.remove(k)
	}
	if erase {
		t.set(erasedAccountKey(account), nil)
		if _, r := t.eraseDeletedAccounts(a.Name); r != nil {
			return r
		}
	} else {
		t.keepErasable(account, a.Name)
		t.leavePool(account) // an erased account leaves after its refunds
	}

	t.emitToSinks(Event{Kind: AccountDeleted, Name: a.Name})
	t.holdAccountName(a)
	deleted := t.newDeletedAccount(a.CreateTimeMs, a.Kind)
	deleted.NextRevokedRoom = nextRoom
	t.put(accountKey(account), deleted)
	return &Result{Account: account}
}

// newDeletedAccount returns the record of a deleted account. A bot keeps its
// kind, because its messages are still erased with its users; see erasedWith.
func (t *tx) newDeletedAccount(createTimeMS int64, kind AccountKind) *fsmpb.Account {
	a := &fsmpb.Account{CreateTimeMs: createTimeMS, Deleted: true}
	if kind == Bot && t.batch.meta.Level >= 4 {
		a.Kind = Bot
	}
	return a
}

// account returns nil if the account never existed.
func (r *reader) account(id uint64) *fsmpb.Account {
	return readRecord(r, r.lookupAccountKey(id), (*recordMemory).newAccount)
}

// activeAccount returns nil if the account is deleted or never existed.
func (r *reader) activeAccount(id uint64) *fsmpb.Account {
	if a := r.account(id); a != nil && !a.Deleted {
		return a
	}
	return nil
}

// profile returns an empty record if the account has none.
func (r *reader) profile(account uint64) *fsmpb.Profile {
	return readOptionalRecord(r, r.lookupProfileKey(account), allocate[fsmpb.Profile])
}

// shownProfile returns what others see of the profile p of an account. What a
// disabled user has chosen may be the abuse for which the account was disabled.
// So such an account shows only a display name from the application.
func shownProfile(a *fsmpb.Account, p *fsmpb.Profile) *fsmpb.Profile {
	switch {
	case !a.GetDisabled():
		return p
	case p.DisplayNameFromHost:
		return &fsmpb.Profile{DisplayName: p.DisplayName, DisplayNameFromHost: true}
	default:
		return &fsmpb.Profile{}
	}
}

// accountID returns the account with a canonical name, or 0.
func (r *reader) accountID(name string) uint64 { return r.readID(accountNameKey(name)) }

// accountName returns an empty name if the account is deleted.
func (r *reader) accountName(account uint64) string {
	if a := r.account(account); a != nil {
		return a.Name
	}
	return ""
}

// Account is the data of an account that a View returns. While the account is
// disabled, AvatarURI, Data and a DisplayName of its own choice are empty.
type Account struct {
	ID              uint64
	Name            string
	PasswordHash    string
	PasswordVersion uint64
	CreateTimeMS    int64
	LoginTimeMS     int64 // 0 before the first login
	DisplayName     string
	AvatarURI       string
	Data            string
	Privacy         Privacy
	Kind            AccountKind
	Operator        bool
	Disabled        bool
	HostBot         bool // a bot that the application has made, and no operator

	// These fields are true if the field belongs to the application.
	DisplayNameFromHost, AvatarFromHost bool

	// HostSession is the session in which the account acts if the application
	// has authenticated the user. It is the same on all nodes, has no token,
	// and does not expire. No command creates it: when it ends, another one
	// takes its place. It is not active while the account is disabled.
	HostSession uint64

	// Restriction applies everywhere. Other users must not learn it.
	Restriction Restriction
}

// HasPassword reports whether the user can log in with a password.
func (a Account) HasPassword() bool { return a.PasswordHash != noPassword }

// Privacy contains the privacy settings of an account.
type Privacy struct{ HidePresence, HideReadMarkers, RejectNewContacts bool }

func (r *reader) accountView(id uint64, a *fsmpb.Account, p *fsmpb.Profile) Account {
	var restriction Restriction
	if a.Disabled || a.Mutes > 0 {
		restriction = r.ownRestriction(Everywhere, id)
	}

	p = shownProfile(a, p)
	return Account{
		ID:                  id,
		Name:                a.Name,
		PasswordHash:        a.PasswordHash,
		PasswordVersion:     a.PasswordVersion,
		CreateTimeMS:        a.CreateTimeMs,
		LoginTimeMS:         a.LoginTimeMs,
		DisplayName:         p.DisplayName,
		AvatarURI:           p.AvatarUri,
		Data:                p.Data,
		Privacy:             Privacy{a.HidePresence, a.HideReadMarkers, a.RejectNewContacts},
		Kind:                kindOf(a),
		Operator:            a.Operator,
		Disabled:            a.Disabled,
		HostBot:             a.HostBot,
		DisplayNameFromHost: p.DisplayNameFromHost,
		AvatarFromHost:      p.AvatarFromHost,
		HostSession:         hostSessionOf(id, a),
		Restriction:         restriction,
	}
}

// AccountID returns the account with a canonical name, or 0.
func (v *View) AccountID(name string) (uint64, error) { return v.accountID(name), v.err }

// AccountByName returns the account with a canonical name.
func (v *View) AccountByName(name string) (a Account, ok bool, err error) {
	id := v.accountID(name)
	if id == 0 {
		return a, false, v.err
	}
	return v.Account(id)
}

// Account returns an account. ok is false if it is deleted or never existed.
func (v *View) Account(id uint64) (a Account, ok bool, err error) {
	rec := v.activeAccount(id)
	if rec == nil {
		return a, false, v.err
	}
	return v.accountView(id, rec, v.profile(id)), true, v.err
}

// AccountName returns the name of an account, without the cost of its profile.
// ok is as for [View.Account].
func (v *View) AccountName(id uint64) (name string, ok bool, err error) {
	rec := v.activeAccount(id)
	return rec.GetName(), rec != nil, v.err
}

// IsBot reports whether an account is a bot. It returns false after an error of
// the view.
func (v *View) IsBot(account uint64) bool { return v.account(account).GetKind() == Bot }

// Accounts calls f for each account that matches and whose name comes after
// afterName, sorted by name, until f returns false. It examines at most limit
// matches. next is the afterName for the following call, and empty at the end.
func (v *View) Accounts(afterName string, limit int, q *NameQuery, f func(Account) bool) (next string, err error) {
	return v.searchAccounts(q).scanNames(keyName, afterName, limit, func(id uint64) bool {
		a, exists, _ := v.Account(id) // v.err has the error
		return !exists || f(a)
	})
}
