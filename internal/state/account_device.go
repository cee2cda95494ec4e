package state

import (
	"crypto/sha512"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// All clients of a user of the application share the host session, so that
// session cannot hold the push token of one device. Each such token has a
// session record of its own instead, which nobody can use for calls. A device
// thus has the limits of a session: it expires, counts towards MaxSessions, and
// ends with all sessions of its account.

// updateDevice replaces the push token of one of the actor's devices. Storing
// the same token again postpones its expiry.
func (t *tx) updateDevice(a *fsmpb.Account, c *UpdateSession) *Result {
	token := c.GetPushToken()
	t.removeDevices(t.account, c.OldPushToken)
	if token != "" {
		// A session token is hashed with SHA-256, so none has this hash.
		hash := sha512.Sum512_256(append(accountKey(t.account), token...))
		t.claimPushToken(token, hash[:])

		device := &fsmpb.Session{Label: c.GetLabel(), PushToken: token, Device: true}
		if r := t.addSession(t.account, a, hash[:], device); Err(r) != nil {
			return r
		}
	}
	return &Result{Account: t.account}
}

// removeDevices removes the devices of an account that have one of the tokens.
// Without tokens, it removes all devices.
func (t *tx) removeDevices(account uint64, tokens ...string) {
	for _, session := range t.sessionIDs(account) {
		var s fsmpb.Session
		if !t.get(t.findTokenKey(account, session), &s) || !s.Device {
			continue
		}
		if len(tokens) == 0 || slices.Contains(tokens, s.PushToken) {
			t.endSession(account, session)
		}
	}
}
