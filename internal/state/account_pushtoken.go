package state

import "example.com/chat/internal/state/fsmpb"

// A push token is the address of a device, and a device can change its user
// without a logout. It must not show the messages of its previous user. So a
// push token belongs only to the session that has stored it last.

// claimPushToken moves a push token, which may be empty, to the session with a
// token hash. The caller writes the record of that session.
func (t *tx) claimPushToken(token string, tokenHash []byte) {
	if token != "" {
		t.releasePushToken(token)
		t.set(pushTokenKey(token), tokenHash)
	}
}

// removePushToken removes a push token of an account. It does nothing if the
// account does not exist, or does not have the token.
func (t *tx) removePushToken(c *RemovePushToken) *Result {
	if _, s := t.findPushSession(c.PushToken); s != nil && s.Account == t.accountID(c.Name) {
		t.releasePushToken(c.PushToken)
	}
	return &Result{}
}

// releasePushToken takes a push token from the session that has it, if any.
func (t *tx) releasePushToken(token string) {
	switch k, s := t.findPushSession(token); {
	case s == nil:
	case s.Device:
		t.endSession(s.Account, s.Session)
	default:
		s.PushToken = ""
		t.put(k, s)
		t.remove(pushTokenKey(token))
	}
}

// findPushSession returns the key and the record of the session that has a push
// token, or nil.
func (r *reader) findPushSession(token string) (k []byte, s *fsmpb.Session) {
	found := r.readValue(pushTokenKey(token), func(tokenHash []byte) error {
		k = tokenKey(tokenHash)
		return nil
	})

	s = new(fsmpb.Session)
	if !found || !r.get(k, s) {
		return nil, nil
	}
	return k, s
}
