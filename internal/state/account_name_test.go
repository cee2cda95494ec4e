package state

import (
	"bytes"
	"testing"

	"example.com/chat/internal/base/chaterr"
)

// TestNames_Concurrent: of two look-alike names in one entry, only the first
// gets an account.
func TestNames_Concurrent(t *testing.T) {
	h := newHarness(t)
	results := h.applyEntry(
		h.newCommand(Actor{}, nil, &RegisterAccount{Name: "userl", Skeleton: "userl", PasswordHash: "h"}),
		h.newCommand(Actor{}, nil, &RegisterAccount{Name: "user1", Skeleton: "userl", PasswordHash: "h"}),
	)
	if Err(results[0]) != nil || Err(results[1]) == nil {
		t.Errorf("got %v", results)
	}
}

// TestNames_HostUsers: users of the application can share a skeleton, which is
// taken until the last of them is deleted and released. The state then has no
// trace of their names.
func TestNames_HostUsers(t *testing.T) {
	h := newHarness(t)
	stranger := &RegisterAccount{Name: "user|", Skeleton: "userl", PasswordHash: "h"}
	h.mustApply(Actor{}, &RegisterAccount{Name: "userl", Skeleton: "userl", PasswordHash: noPassword})
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "user1", Skeleton: "userl", Create: true, HostUser: true})
	h.checkRejected(Actor{}, nil, &AdminReleaseName{Skeleton: "userl"}, chaterr.ErrNoSuchUser)

	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "user1", Erase: true})
	h.mustApply(Actor{}, &AdminReleaseName{Skeleton: "userl"})
	h.checkRejected(Actor{}, nil, stranger, chaterr.ErrNameTaken)

	// The user returns, and the second deletion begins a new hold.
	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "userl", Erase: true})
	h.nowMS++
	h.mustApply(Actor{}, &RegisterAccount{Name: "userl", Skeleton: "userl", PasswordHash: noPassword, Recreates: true})
	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "userl", Erase: true})
	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS})
	h.checkRejected(Actor{}, nil, stranger, chaterr.ErrNameTaken)
	if bytes.Contains(dumpRecords(t, h.db), []byte("user")) {
		t.Error("the state has the name of a deleted account")
	}

	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
	if held, err := h.newView().HoldsNames(h.nowMS+1, new(ExpiryPosition)); held || err != nil || h.countRecords(keySkeleton) != 0 {
		t.Errorf("the name is still held: %v", err)
	}
	h.mustApply(Actor{}, stranger)
}

// TestNames_FormerRoom: the name of a deleted or renamed public room is held
// for its owner, until it expires or an operator releases it.
func TestNames_FormerRoom(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	eve := h.addUser("eve")
	payroll := &CreateRoom{Name: "payroll"}
	news := &CreateRoom{Name: "news"}
	h.mustApply(alice, &DeleteRoom{Room: h.mustApply(alice, payroll).Room})
	h.checkRejected(eve, nil, payroll, chaterr.ErrNameTaken)
	h.mustApply(Actor{}, &RegisterAccount{Name: "payroll", PasswordHash: "h"})

	room := h.mustApply(alice, payroll).Room
	h.checkRejected(Actor{}, nil, &AdminReleaseName{Skeleton: "payroll"}, chaterr.ErrNoSuchUser)
	h.mustApply(alice, &UpdateRoom{Room: room, Name: new("news")})
	h.checkRejected(eve, nil, payroll, chaterr.ErrNameTaken)
	h.mustApply(Actor{}, &AdminReleaseName{Skeleton: "payroll"})
	h.mustApply(eve, payroll)

	h.mustApply(alice, &DeleteRoom{Room: room})
	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
	h.mustApply(eve, news)
}

// TestNames_DeletedHostUser: a deletion locks out one ID, whatever happens to
// the IDs that look like it.
func TestNames_DeletedHostUser(t *testing.T) {
	h := newHarness(t)
	firstCall := func(id string) *RegisterAccount {
		return &RegisterAccount{Name: id, Skeleton: "userl", PasswordHash: noPassword}
	}
	for _, id := range []string{"userl", "user1", "userI"} {
		h.mustApply(Actor{}, firstCall(id))
		h.mustApply(Actor{}, &AdminDeleteAccount{Name: id})
	}

	for _, id := range []string{"userl", "user1"} {
		h.checkRejected(Actor{}, nil, firstCall(id), chaterr.ErrNoSuchUser)
		h.mustApply(Actor{}, &AdminReleaseName{Name: id, Skeleton: "userl"})
		h.mustApply(Actor{}, firstCall(id))
	}

	h.checkRejected(Actor{}, nil, firstCall("userI"), chaterr.ErrNoSuchUser)
	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
	h.mustApply(Actor{}, firstCall("userI"))
}
