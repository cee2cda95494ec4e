package state

import (
	"cmp"
	"crypto/sha256"
	"encoding/binary"

	"example.com/chat/fsm/fsmpb"
)

// createSession creates a session for a login. It is refused if the password
// was changed after the node had checked it.
func (t *tx) createSession(c *CreateSession) *Result {
	a := t.activeAccount(c.Account)
	switch {
	case len(c.TokenHash) != sha256.Size:
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	case a == nil:
		return newRefusal(fsmpb.Reason_REASON_NO_SUCH_USER)
	case a.PasswordVersion != c.PasswordVersion:
		return newRefusal(fsmpb.Reason_REASON_PASSWORD_CHANGED)
	}
	return t.addSession(c.Account, a, c.TokenHash, "")
}

// addSession creates a session, and writes the record of its account.
func (t *tx) addSession(account uint64, a *fsmpb.Account, tokenHash []byte, label string) *Result {
	k := append([]byte{keyToken}, tokenHash...)
	switch {
	case len(tokenHash) != sha256.Size || t.has(k) || len(label) > MaxDisplayName:
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	case a.Disabled:
		return newRefusal(fsmpb.Reason_REASON_ACCOUNT_DISABLED)
	}
	if sessions := t.sessionIDs(account); len(sessions) >= MaxSessions {
		for _, s := range sessions[:len(sessions)-MaxSessions+1] {
			t.endSession(account, s)
		}
	}
	id := t.newID()
	t.set(key(keySession, account, id), append(key(0, uint64(t.batch.meta.TimeMs))[1:], tokenHash...))
	t.put(k, &fsmpb.Session{Account: account, Session: id, CreateTimeMs: t.batch.meta.TimeMs, Label: label})
	t.putLoginTime(account, a)
	return &Result{Account: account, Session: id}
}

// putLoginTime writes the record of an account with the current time as that of
// its last login.
func (t *tx) putLoginTime(account uint64, a *fsmpb.Account) {
	t.unlistGuest(account, a)
	if a.LoginTimeMs = t.batch.meta.TimeMs; a.Kind == Guest {
		t.set(guestKey(account, a), nil)
	}
	t.put(key(keyAccount, account), a)
}

// updateSession changes the label and the push token of the actor's session.
func (t *tx) updateSession(c *UpdateSession) *Result {
	k, s := t.tokenKey(t.account, t.session), &fsmpb.Session{}
	if len(c.GetLabel()) > MaxDisplayName || len(c.GetPushToken()) > MaxPushToken || !t.get(k, s) {
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	}
	setIfPresent(&s.Label, c.Label)
	setIfPresent(&s.PushToken, c.PushToken)
	t.put(k, s)
	return &Result{Account: t.account}
}

// revokeSession ends one session of the actor, or all sessions of the account.
func (t *tx) revokeSession(c *RevokeSession) *Result {
	if c.All {
		t.endSessions(t.account, 0)
	} else if session := cmp.Or(c.Session, t.session); t.has(key(keySession, t.account, session)) {
		t.endSession(t.account, session)
	}
	return &Result{Account: t.account}
}

// sessionIDs returns the sessions of an account, oldest first.
func (r *reader) sessionIDs(account uint64) (sessions []uint64) {
	r.scanPrefix(key(keySession, account), func(k, _ []byte) bool {
		sessions = append(sessions, keyNumber(k, 1))
		return true
	})
	return sessions
}

// endSessions ends all sessions of an account except one.
func (t *tx) endSessions(account, except uint64) {
	for _, s := range t.sessionIDs(account) {
		if s != except {
			t.endSession(account, s)
		}
	}
}

func (t *tx) endSession(account, session uint64) {
	t.remove(t.tokenKey(account, session))
	t.remove(key(keySession, account, session))
	t.emit(Event{Kind: SessionEnded, Account: account, Session: session})
}

// tokenKey returns the key of the Session record of an existing session.
func (r *reader) tokenKey(account, session uint64) []byte {
	k := []byte{keyToken}
	r.readValue(key(keySession, account, session), func(v []byte) error {
		k = append(k, v[8:]...)
		return nil
	})
	return k
}

// sessionActive reports whether a session exists and is not expired.
func (r *reader) sessionActive(a Actor, nowMS int64) bool {
	var createdMS int64
	found := r.readValue(r.lookupKey(keySession, a.Account, a.Session), func(v []byte) error {
		createdMS = int64(binary.BigEndian.Uint64(v))
		return nil
	})
	return found && !r.sessionExpired(a.Account, createdMS, nowMS)
}

// sessionExpired is false for guests and bots, because they cannot log in
// again.
func (r *reader) sessionExpired(account uint64, createdMS, nowMS int64) bool {
	return nowMS > createdMS+SessionLifetime.Milliseconds() && kindOf(r.account(account)) == Person
}

// Session returns the actor that a token belongs to. tokenHash is the SHA-256
// hash of the token. ok is false if the session has ended or is expired.
func (v *View) Session(tokenHash []byte) (a Actor, ok bool, err error) {
	var s fsmpb.Session
	if !v.get(append([]byte{keyToken}, tokenHash...), &s) ||
		v.sessionExpired(s.Account, s.CreateTimeMs, v.meta.TimeMs) {
		return a, false, v.err
	}
	return Actor{s.Account, s.Session}, true, v.err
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
		if v.get(v.tokenKey(account, id), &s) && !v.sessionExpired(account, s.CreateTimeMs, v.meta.TimeMs) {
			sessions = append(sessions, Session{id, s.CreateTimeMs, s.Label, s.PushToken})
		}
	}
	return sessions, v.err
}
