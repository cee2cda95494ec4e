package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/state/fsmpb"
)

// A device notifies only its last user, with logins and with host sessions.
func TestPushToken_LastUser(t *testing.T) {
	h := newHarness(t)
	ann := h.addUser("ann")
	eve := h.addUser("eve")
	hostAnn := Actor{ann.Account, ann.Account}
	hostEve := Actor{eve.Account, eve.Account}
	update := &UpdateSession{PushToken: new("phone")}
	checkOwner := func(owner uint64) {
		t.Helper()
		for _, account := range []uint64{ann.Account, eve.Account} {
			assert.Equal(t, int(oneIf(account == owner)), len(h.newView().pushTokens(account)))
		}
		h.checkPushTokens()
	}

	op := h.newULID()
	h.apply(ann, op, update)
	for _, a := range []Actor{eve, eve, hostAnn, hostAnn, hostEve, ann, hostAnn, eve} {
		h.mustApply(a, update)
		checkOwner(a.Account)
	}

	// Nothing that the previous user has left behind affects the token.
	h.apply(ann, op, update)
	h.mustApply(Actor{}, &RemovePushToken{Name: "ann", PushToken: "phone"})
	h.mustApply(hostAnn, &UpdateSession{PushToken: new(""), OldPushToken: "phone"})
	h.mustApply(ann, &RevokeSession{All: true})
	checkOwner(eve.Account)

	h.mustApply(eve, &DeleteAccount{PasswordVersion: 1, Erase: true})
	checkOwner(0)
}

// checkPushTokens checks that the index has exactly the push tokens of the
// sessions.
func (h *harness) checkPushTokens() {
	h.t.Helper()
	r := &reader{store: h.db}
	tokens := 0
	r.scanPrefix(kindPrefix(keyToken), func(k, v []byte) bool {
		if token := decodeAs[fsmpb.Session](r, k, v).PushToken; token != "" {
			found, _ := r.findPushSession(token)
			assert.Equal(h.t, k, found)
			tokens++
		}
		return true
	})
	assert.Equal(h.t, tokens, h.countRecords(keyPushToken))
}
