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

// MayBeGuest reports whether the application may authenticate a guest as this
// account. That includes an account which the application has created before the
// guest's first call. It excludes an account that a full user has used, which a
// visitor's old cookie must neither open nor cause to expire.
func (a *Account) MayBeGuest() bool {
	isUnused := a.Kind == Person && a.LoginTimeMS == 0 && !a.Operator
	return a.Kind == Guest || isUnused
}

// admitGuest applies the rules for guests to an account that the application has
// created before the guest's first call.
func (t *tx) admitGuest(account uint64, a *fsmpb.Account, network uint32) {
	a.Kind = Guest
	t.putLoginTime(account, a)
	t.joinPool(account, Guest, network)
}

// promoteGuest makes a guest a full user of the application. The caller writes a
// and profile.
func (t *tx) promoteGuest(account uint64, a *fsmpb.Account, profile *fsmpb.Profile) {
	t.unlistGuest(account, a)
	t.leavePool(account)
	t.endSessions(account, a)
	a.Kind = Person

	// Without the mark of a guest, a chosen name could imitate anybody.
	if !profile.DisplayNameFromHost {
		profile.DisplayName = ""
	}
}

// expireGuest deletes the account of a guest. It has no effect if the guest has
// returned since the leader has found it.
func (t *tx) expireGuest(c *ExpireGuest) *Result {
	if a := t.activeAccount(c.Account); kindOf(a) == Guest && guestExpired(a.LoginTimeMs, t.batch.meta.TimeMs) {
		return t.removeAccount(c.Account, a, false)
	}
	return &Result{}
}

func guestExpired(lastUseMS, nowMS int64) bool {
	return isOlder(lastUseMS, nowMS, (GuestLifetime + renewalInterval).Milliseconds())
}

// unlistGuest removes an account from listGuests, if it is a guest.
func (t *tx) unlistGuest(account uint64, a *fsmpb.Account) {
	if a.Kind == Guest {
		t.remove(guestKey(a.LoginTimeMs, account))
	}
}

func (r *reader) isGuest(account uint64) bool { return kindOf(r.account(account)) == Guest }

// IsGuest reports whether an account is that of a guest.
func (v *View) IsGuest(account uint64) (bool, error) { return v.isGuest(account), v.err }

// ExpiredGuests returns up to limit accounts of guests that have expired at
// nowMS, so that the leader can propose [ExpireGuest] for them. nowMS may be
// later than log time.
func (v *View) ExpiredGuests(nowMS int64, limit int) (accounts []uint64, err error) {
	v.scanPrefix(guestPrefix(), func(k, _ []byte) bool {
		loginMS, account := parseGuestKey(k)
		if !guestExpired(loginMS, nowMS) {
			return false
		}
		accounts = append(accounts, account)
		return len(accounts) < limit
	})
	return accounts, v.err
}
