package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"example.com/chat/internal/state/fsmpb"
)

// renewalInterval is the precision of the time at which a session was last
// used. Calls that only read create no log entry, so the node proposes
// RenewSession when the stored time is older than this.
const renewalInterval = 24 * time.Hour

// createSession creates a session for a login. It is rejected if the password
// was changed after the node had checked it.
func (t *tx) createSession(c *CreateSession) *Result {
	a := t.activeAccount(c.Account)
	switch {
	case len(c.TokenHash) != sha256.Size:
		return malformed("token_hash is not a SHA-256 hash")
	case a == nil:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	case a.PasswordVersion != c.PasswordVersion:
		return newRejection(fsmpb.Reason_REASON_PASSWORD_CHANGED)
	}

	s := &fsmpb.Session{}
	if t.has(sessionKey(c.Account, c.Replaces)) {
		s = t.successorOf(c.Account, c.Replaces)
		t.endSession(c.Account, c.Replaces)
	}
	if c.Network != 0 {
		t.addLoginNetwork(c.Account, c.Network)
	}
	return t.addSession(c.Account, a, c.TokenHash, s)
}

// successorOf returns the record for a session that replaces an existing
// session. It omits the push token, because a thief may have set that.
func (r *reader) successorOf(account, session uint64) *fsmpb.Session {
	var old fsmpb.Session
	r.get(r.findTokenKey(account, session), &old)
	return &fsmpb.Session{Label: old.Label}
}

// addLoginNetwork makes a network the newest one from which an account has
// logged in.
func (t *tx) addLoginNetwork(account uint64, network uint32) {
	p := t.profile(account)
	others := slices.DeleteFunc(p.LoginNetworks, func(n uint32) bool { return n == network })
	p.LoginNetworks = append(others[max(0, len(others)-MaxLoginNetworks+1):], network)
	t.put(profileKey(account), p)
}

// resetLoginNetworks makes an account forget the networks from which it has
// logged in, because they may be those of a thief. Only the network of the
// actor remains, unless it is 0.
func (t *tx) resetLoginNetworks(account uint64, network uint32) {
	p := t.profile(account)
	p.LoginNetworks = nil
	if network != 0 {
		p.LoginNetworks = []uint32{network}
	}
	t.put(profileKey(account), p)
}

// addSession completes and writes the record s of a new session, and writes the
// record of its account.
func (t *tx) addSession(account uint64, a *fsmpb.Account, tokenHash []byte, s *fsmpb.Session) *Result {
	k := tokenKey(tokenHash)
	switch {
	case len(tokenHash) != sha256.Size:
		return malformed("token_hash is not a SHA-256 hash")
	case t.has(k):
		return invalid("another session has this token; retry the call, which creates a new token")
	case len(s.Label) > MaxDisplayName:
		return tooLong("label", MaxDisplayName)
	case a.Disabled:
		return t.withNotice(newRejection(fsmpb.Reason_REASON_ACCOUNT_DISABLED), RestrictionID{Everywhere, Ban, account})
	}

	// A scan still finds the sessions that this command has ended.
	sessions := slices.DeleteFunc(t.sessionIDs(account), func(id uint64) bool {
		return !t.has(sessionKey(account, id))
	})
	for _, id := range sessions[:max(0, len(sessions)-MaxSessions+1)] {
		t.endSession(account, id)
	}

	s.Account = account
	s.Session = t.newID()
	s.CreateTimeMs = t.batch.meta.TimeMs
	t.putExpiry(s, tokenHash)
	t.put(k, s)
	t.putLoginTime(account, a)
	return &Result{Account: account, Session: s.Session}
}

// putExpiry writes the time at which a session expires if this is its last use.
func (t *tx) putExpiry(s *fsmpb.Session, tokenHash []byte) {
	value := binary.BigEndian.AppendUint64(nil, uint64(expiryAfterUse(s, t.batch.meta.TimeMs)))
	t.set(sessionKey(s.Account, s.Session), append(value, tokenHash...))
}

func expiryAfterUse(s *fsmpb.Session, useMS int64) int64 {
	latest := s.CreateTimeMs + SessionLifetime.Milliseconds()
	return min(latest, useMS+(SessionIdleTimeout+renewalInterval).Milliseconds())
}

// renewSession postpones the expiry of the actor's session, or that of the
// account of a guest. For a host session, it stores the time of the last use.
func (t *tx) renewSession(*RenewSession) *Result {
	k := t.findTokenKey(t.account, t.session)
	s := &fsmpb.Session{}
	if a := t.activeAccount(t.account); kindOf(a) == Guest || t.session == hostSessionOf(t.account, a) {
		t.putLoginTime(t.account, a)
	} else if t.get(k, s) {
		t.putExpiry(s, parseTokenKey(k))
	}
	return &Result{}
}

// putLoginTime writes the record of an account with the current time as that of
// its last login.
func (t *tx) putLoginTime(account uint64, a *fsmpb.Account) {
	t.unlistGuest(account, a)
	a.LoginTimeMs = t.batch.meta.TimeMs
	t.listGuest(account, a)
	t.put(accountKey(account), a)
}

// updateSession changes the label and the push token of the actor's session.
func (t *tx) updateSession(c *UpdateSession) *Result {
	k := t.findTokenKey(t.account, t.session)
	s := &fsmpb.Session{}
	switch a := t.activeAccount(t.account); {
	case len(c.GetLabel()) > MaxDisplayName:
		return tooLong("label", MaxDisplayName)
	case len(c.GetPushToken()) > MaxPushToken:
		return tooLong("push_token", MaxPushToken)
	case t.session == hostSessionOf(t.account, a):
		return t.updateDevice(a, c)
	case !t.get(k, s):
		return invalid("the session has no token; log in again")
	}

	setIfPresent(&s.Label, c.Label)
	if c.PushToken != nil {
		t.releasePushToken(s.PushToken)
		t.claimPushToken(*c.PushToken, parseTokenKey(k))
		s.PushToken = *c.PushToken
	}
	t.put(k, s)
	return &Result{Account: t.account}
}

// revokeSession ends one session of the actor, or all sessions of the account.
func (t *tx) revokeSession(c *RevokeSession) *Result {
	a := t.activeAccount(t.account)
	switch session := cmp.Or(c.Session, t.session); {
	case c.All:
		t.endSessions(t.account, a)
		t.put(accountKey(t.account), a)
	case session == hostSessionOf(t.account, a):
		if c.PushToken == nil {
			t.removeDevices(t.account)
		} else {
			t.removeDevices(t.account, *c.PushToken)
		}
		t.replaceHostSession(t.account, a)
		t.put(accountKey(t.account), a)
	case t.has(sessionKey(t.account, session)):
		t.endSession(t.account, session)
	}
	return &Result{Account: t.account}
}

// sessionIDs returns the sessions of an account, oldest first.
func (r *reader) sessionIDs(account uint64) []uint64 { return r.lastNumbers(sessionPrefix(account)) }

// endSessions ends all sessions of an account. The caller must write a.
func (t *tx) endSessions(account uint64, a *fsmpb.Account) {
	for _, s := range t.sessionIDs(account) {
		t.endSession(account, s)
	}
	t.replaceHostSession(account, a)
}

// hostSessionOf returns the ID of the host session of an account; see
// [Account.HostSession]. Accounts and sessions take their IDs from one counter,
// so no other session has the ID of the account.
func hostSessionOf(account uint64, a *fsmpb.Account) uint64 {
	return cmp.Or(a.GetHostSession(), account)
}

// replaceHostSession ends the host session of an account, and begins the next
// one. The caller must write a.
func (t *tx) replaceHostSession(account uint64, a *fsmpb.Account) {
	t.emit(Event{Kind: SessionEnded, Account: account, Session: hostSessionOf(account, a)})
	a.HostSession = t.newID()
}

func (t *tx) endSession(account, session uint64) {
	k := t.findTokenKey(account, session)
	var s fsmpb.Session
	if t.get(k, &s) && s.PushToken != "" {
		t.remove(pushTokenKey(s.PushToken))
	}

	t.remove(k)
	t.remove(sessionKey(account, session))
	t.emit(Event{Kind: SessionEnded, Account: account, Session: session})
}

// findTokenKey returns the key of the Session record of an existing session.
func (r *reader) findTokenKey(account, session uint64) []byte {
	k := tokenKey(nil)
	r.readValue(sessionKey(account, session), func(v []byte) error {
		k = tokenKey(v[8:])
		return nil
	})
	return k
}

// sessionActive reports whether a session exists and is not expired. The
// sessions of guests and bots do not expire, because they cannot log in again.
func (r *reader) sessionActive(a Actor, nowMS int64) bool {
	if a.Session != a.Account { // saves the search for most host sessions
		if expiryMS, found := r.sessionExpiry(a); found {
			return nowMS <= expiryMS || kindOf(r.account(a.Account)) != Person
		}
	}
	account := r.activeAccount(a.Account)
	return account != nil && !account.Disabled && a.Session == hostSessionOf(a.Account, account)
}

func (r *reader) sessionExpiry(a Actor) (expiryMS int64, found bool) {
	found = r.readValue(r.lookupSessionKey(a.Account, a.Session), func(v []byte) error {
		expiryMS = int64(binary.BigEndian.Uint64(v))
		return nil
	})
	return expiryMS, found
}

// Session returns the actor that a token belongs to. tokenHash is the SHA-256
// hash of the token. ok is false if the session has ended or is expired.
func (v *View) Session(tokenHash []byte) (a Actor, ok bool, err error) {
	var s fsmpb.Session
	if !v.get(tokenKey(tokenHash), &s) ||
		!v.sessionActive(Actor{s.Account, s.Session}, v.meta.TimeMs) {
		return a, false, v.err
	}
	return Actor{s.Account, s.Session}, true, v.err
}

// NeedsRenewal reports whether a node should propose [RenewSession] for an
// actor that makes a call, so that its session or its guest account does not
// expire while it is in use, or so that a user of the application has a recent
// login time. nowMS may be later than log time, which stands still in an idle
// cluster. overdue is true if the session is expired at nowMS. Only the result
// of the command then tells whether the session is still valid.
func (v *View) NeedsRenewal(actor Actor, nowMS int64) (due, overdue bool) {
	nowMS = max(nowMS, v.meta.TimeMs)
	switch a := v.account(actor.Account); {
	case kindOf(a) == Guest, actor.Session == hostSessionOf(actor.Account, a):
		return nowMS-a.GetLoginTimeMs() > renewalInterval.Milliseconds(), false
	case kindOf(a) != Person:
		return false, false
	}

	expiryMS, found := v.sessionExpiry(actor)
	if !found || expiryMS-nowMS >= SessionIdleTimeout.Milliseconds() {
		return false, false
	}
	if nowMS > expiryMS {
		return true, true
	}

	var s fsmpb.Session
	due = v.get(v.findTokenKey(actor.Account, actor.Session), &s) && expiryAfterUse(&s, nowMS) > expiryMS
	return due, false
}

// LoginAge returns the time since a person has entered the password for a
// session. nowMS may be later than log time. The result is 0 for guests, bots
// and users of the application, because they cannot log in again.
func (v *View) LoginAge(a Actor, nowMS int64) (time.Duration, error) {
	var s fsmpb.Session
	if !v.get(v.findTokenKey(a.Account, a.Session), &s) || kindOf(v.account(a.Account)) != Person {
		return 0, v.err
	}
	return time.Duration(max(nowMS, v.meta.TimeMs)-s.CreateTimeMs) * time.Millisecond, v.err
}

// HasLoggedInFrom reports whether a network is among the last
// [MaxLoginNetworks] from which an account has logged in. network is the tag in
// [CreateSession].
func (v *View) HasLoggedInFrom(account uint64, network uint32) (bool, error) {
	return slices.Contains(v.profile(account).LoginNetworks, network), v.err
}

// SessionActive reports whether a session exists and is not expired.
func (v *View) SessionActive(a Actor) (bool, error) { return v.sessionActive(a, v.meta.TimeMs), v.err }

// Session is the data of a session that a View returns.
type Session struct {
	ID           uint64
	CreateTimeMS int64
	Label        string
	PushToken    string
}

// Sessions returns the sessions of an account that are not expired, oldest
// first.
func (v *View) Sessions(account uint64) (sessions []Session, err error) {
	for _, id := range v.sessionIDs(account) {
		var s fsmpb.Session
		if v.get(v.findTokenKey(account, id), &s) && v.sessionActive(Actor{account, id}, v.meta.TimeMs) {
			sessions = append(sessions, Session{id, s.CreateTimeMs, s.Label, s.PushToken})
		}
	}
	return sessions, v.err
}
