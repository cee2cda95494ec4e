package state

import (
	"time"

	"example.com/chat/fsm/fsmpb"
)

// guestRenewalInterval is the precision of the time at which a guest has last
// used its account. Calls that only read create no log entry, so the node
// proposes RenewGuest when the stored time is older than this.
const guestRenewalInterval = 24 * time.Hour

// createGuest creates the account of a guest with its session.
func (t *tx) createGuest(c *CreateGuest) *Result {
	switch {
	case len(c.DisplayName) > MaxDisplayName:
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	case !t.settings().GetGuestsAllowed():
		return newRefusal(fsmpb.Reason_REASON_REGISTRATION_CLOSED)
	}
	account, a, r := t.addAccount(newName{name: c.Name, skeleton: c.Skeleton}, noPassword)
	if r != nil {
		return r
	}
	a.Kind = Guest
	t.put(key(keyProfile, account), &fsmpb.Profile{DisplayName: c.DisplayName})
	return t.addSession(account, a, c.TokenHash, "")
}

// renewGuest postpones the expiry of the actor's account.
func (t *tx) renewGuest(*RenewGuest) *Result {
	if a := t.activeAccount(t.account); kindOf(a) == Guest {
		t.putLoginTime(t.account, a)
	}
	return &Result{}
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
	return isOlder(lastUseMS, nowMS, (GuestLifetime + guestRenewalInterval).Milliseconds())
}

// guestKey returns the entry of a guest in listGuests.
func guestKey(account uint64, a *fsmpb.Account) []byte {
	return key(keyList, 0, listGuests, uint64(a.LoginTimeMs), account)
}

// unlistGuest removes an account from listGuests, if it is a guest.
func (t *tx) unlistGuest(account uint64, a *fsmpb.Account) {
	if a.Kind == Guest {
		t.remove(guestKey(account, a))
	}
}

func (r *reader) isGuest(account uint64) bool { return kindOf(r.account(account)) == Guest }

// IsGuest reports whether an account is that of a guest.
func (v *View) IsGuest(account uint64) (bool, error) { return v.isGuest(account), v.err }

// NeedsRenewal reports whether a node should propose [RenewGuest] for an
// account that makes a call, so that the account of a guest does not expire
// while it is in use.
func (v *View) NeedsRenewal(account uint64, nowMS int64) bool {
	a := v.account(account)
	return kindOf(a) == Guest && max(nowMS, v.meta.TimeMs)-a.LoginTimeMs > guestRenewalInterval.Milliseconds()
}

// ExpiredGuests returns up to limit accounts of guests that have expired at
// nowMS, so that the leader can propose [ExpireGuest] for them. nowMS may be
// later than log time.
func (v *View) ExpiredGuests(nowMS int64, limit int) (accounts []uint64, err error) {
	v.scanPrefix(key(keyList, 0, listGuests), func(k, _ []byte) bool {
		if !guestExpired(int64(keyNumber(k, 2)), nowMS) {
			return false
		}
		accounts = append(accounts, lastNumber(k))
		return len(accounts) < limit
	})
	return accounts, v.err
}
