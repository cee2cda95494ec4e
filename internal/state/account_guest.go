package state

import "example.com/chat/internal/state/fsmpb"

// createGuest creates the account of a guest with its session.
func (t *tx) createGuest(c *CreateGuest) *Result {
	switch {
	case len(c.DisplayName) > MaxDisplayName:
		return tooLong("display_name", MaxDisplayName)
	case !t.settings().GetGuestsAllowed():
		return newRejection(fsmpb.Reason_REASON_REGISTRATION_CLOSED)
	}

	account, a, r := t.addAccount(newName{name: c.Name, skeleton: c.Skeleton}, noPassword)
	if r != nil {
		return r
	}

	a.Kind = Guest
	t.joinPool(account, Guest, c.Network)
	t.put(profileKey(account), &fsmpb.Profile{DisplayName: c.DisplayName})
	return t.addSession(account, a, c.TokenHash, &fsmpb.Session{})
}

// mayBeGuest reports whether the application may authenticate a guest as an
// account. That includes an account which the application has created before the
// guest's first call. It excludes an account that a full user has used, or that
// was given the kind Person, which a visitor's old cookie must neither open nor
// cause to expire.
func mayBeGuest(a *fsmpb.Account) bool {
	isUndecided := a.Kind == 0 && a.LoginTimeMs == 0 && !a.Operator
	return a.Kind == Guest || isUndecided
}

// MayBeGuest reports whether [SetHostProfile] can make an account that of a
// guest.
func (v *View) MayBeGuest(account uint64) (bool, error) {
	a := v.activeAccount(account)
	return a != nil && mayBeGuest(a), v.err
}

// admitGuest applies the rules for guests to an account that the application has
// created before the guest's first call.
func (t *tx) admitGuest(account uint64, a *fsmpb.Account, network uint32) {
	a.Kind = Guest
	t.putLoginTime(account, a)
	t.joinPool(account, Guest, network)
}

// promoteGuest makes a guest a person. The account no longer expires, nor shares
// the limits of a pool, and the guest's sessions end. The caller writes a.
func (t *tx) promoteGuest(account uint64, a *fsmpb.Account) {
	t.unlistGuest(account, a)
	t.leavePool(account)
	t.endSessions(account, a)
	a.Kind = Person
}

// expireGuest deletes the account of a guest. It has no effect if the guest has
// returned since the leader has found it.
func (t *tx) expireGuest(c *ExpireGuest) *Result {
	if a := t.activeAccount(c.Account); canExpire(a) && guestExpired(a.LoginTimeMs, t.batch.meta.TimeMs) {
		return t.removeAccount(c.Account, a, false)
	}
	return &Result{}
}

// canExpire reports whether an account belongs in listGuests. A disabled guest
// stays, because a visitor of the application could otherwise wait for the
// expiry, and return with a new account. a may be nil.
func canExpire(a *fsmpb.Account) bool { return a.GetKind() == Guest && !a.Disabled }

func guestExpired(lastUseMS, nowMS int64) bool {
	return isOlder(lastUseMS, nowMS, (GuestLifetime + renewalInterval).Milliseconds())
}

// listGuest adds an account to listGuests, if it can expire.
func (t *tx) listGuest(account uint64, a *fsmpb.Account) {
	if canExpire(a) {
		t.set(guestKey(a.LoginTimeMs, account), nil)
	}
}

// unlistGuest reverses listGuest.
func (t *tx) unlistGuest(account uint64, a *fsmpb.Account) {
	if canExpire(a) {
		t.remove(guestKey(a.LoginTimeMs, account))
	}
}

func (r *reader) isGuest(account uint64) bool { return kindOf(r.account(account)) == Guest }

// IsGuest reports whether an account is that of a guest.
func (v *View) IsGuest(account uint64) (bool, error) { return v.isGuest(account), v.err }

// IsGuest is like [View.IsGuest].
func (w *Viewer) IsGuest(account uint64) (bool, error) { return w.view.IsGuest(account) }

// ExpiredGuests returns up to limit accounts of guests that have expired at
// nowMS, so that the leader can propose [ExpireGuest] for them. It omits those
// that a legal hold keeps. nowMS may be later than log time.
func (v *View) ExpiredGuests(nowMS int64, limit int) (accounts []uint64, err error) {
	var holds holdSearch
	v.scanPrefix(guestPrefix(), func(k, _ []byte) bool {
		loginMS, account := parseGuestKey(k)
		if !guestExpired(loginMS, nowMS) {
			return false
		}
		if holds.findHeldRoom(&v.reader, account) == 0 {
			accounts = append(accounts, account)
		}
		return len(accounts) < limit
	})
	return accounts, v.err
}
