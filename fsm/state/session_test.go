package state

import (
	"testing"

	"example.com/chat/internal/chaterr"
)

func TestCreateSession(t *testing.T) {
	h := newHarness(t)
	alice := h.mustApply(Actor{}, &RegisterAccount{Name: "alice", PasswordHash: "h"}).Account
	create := func(hash []byte) *CreateSession {
		return &CreateSession{Account: alice, TokenHash: hash, PasswordVersion: 1}
	}
	first := h.mustApply(Actor{}, create(tokenHash("t")))
	if a, ok, err := h.newView().Session(tokenHash("t")); err != nil || !ok || a != (Actor{alice, first.Session}) {
		t.Errorf("got %v, %v, %v", a, ok, err)
	}
	h.checkRefused(Actor{}, nil, create(tokenHash("t")), chaterr.ErrInvalid)
	h.checkRefused(Actor{}, nil, create([]byte("short")), chaterr.ErrInvalid)
	h.checkRefused(Actor{}, nil, &CreateSession{Account: 99, TokenHash: tokenHash("u"), PasswordVersion: 1}, chaterr.ErrNoSuchUser)
}

// TestCreateSession_Limit: a session above the limit ends the oldest one, and
// no other.
func TestCreateSession_Limit(t *testing.T) {
	h := newHarness(t)
	var all []Actor
	all = append(all, h.addUser("alice"))
	for range MaxSessions {
		all = append(all, h.login(all[0].Account, 1))
	}
	v := h.newView()
	for i, a := range all {
		if ok, err := v.SessionActive(a); err != nil || ok != (i > 0) {
			t.Errorf("session %d: alive %v, %v", i, ok, err)
		}
	}
}

func TestRevokeSession(t *testing.T) {
	h := newHarness(t)
	a := h.addUser("alice")
	b, c, other := h.login(a.Account, 1), h.login(a.Account, 1), h.addUser("bob")
	h.mustApply(a, &RevokeSession{})
	h.checkRefused(a, nil, &CreateRoom{Name: "lobby"}, chaterr.ErrUnauthenticated)
	h.mustApply(b, &RevokeSession{All: true})
	for _, x := range []Actor{b, c} {
		h.checkRefused(x, nil, &CreateRoom{Name: "lobby"}, chaterr.ErrUnauthenticated)
	}
	h.mustApply(other, &CreateRoom{Name: "lobby"})
	// An actor needs a session ID of its own account.
	h.checkRefused(Actor{a.Account, other.Session}, nil, &CreateRoom{Name: "bar"}, chaterr.ErrUnauthenticated)
	h.checkRefused(Actor{other.Account, 0}, nil, &CreateRoom{Name: "bar"}, chaterr.ErrUnauthenticated)
	ended := 0
	for _, e := range h.events {
		if e.Kind == SessionEnded {
			ended++
		}
	}
	if ended != 3 {
		t.Errorf("%d sessions ended, want 3", ended)
	}
}

// TestSession_Expires: sessions expire by log time, for commands as for a View.
func TestSession_Expires(t *testing.T) {
	h := newHarness(t)
	a := h.addUser("alice")
	h.nowMS += SessionLifetime.Milliseconds()
	h.mustApply(a, &CreateRoom{Name: "lobby"})
	h.nowMS++
	h.checkRefused(a, nil, &CreateRoom{Name: "bar"}, chaterr.ErrUnauthenticated)
	if ok, err := h.newView().SessionActive(a); ok || err != nil {
		t.Errorf("alive %v, %v", ok, err)
	}
	// the clock of a new leader is behind, but log time does not go back
	h.nowMS -= SessionLifetime.Milliseconds()
	h.checkRefused(a, nil, &CreateRoom{Name: "bar"}, chaterr.ErrUnauthenticated)
}
