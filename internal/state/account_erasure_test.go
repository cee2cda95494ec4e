package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
)

// TestErasure_AfterDeletion: an erasure finds the deleted accounts of a name,
// until the name is released.
func TestErasure_AfterDeletion(t *testing.T) {
	erasure := &AdminDeleteAccount{Name: "ann", Erase: true}
	for name, test := range map[string]struct {
		isGuest bool
		between accessStep
		isFound bool
	}{
		"user":     {isFound: true},
		"guest":    {isGuest: true, isFound: true},
		"released": {between: does(Actor{}, &AdminReleaseName{Name: "ann", Skeleton: "ann"})},
		"expired":  {between: func(h *harness) { h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1}) }},
	} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 3, func(h *harness, hasLevel bool) {
				ann := h.mustApply(Actor{}, &RegisterAccount{Name: "ann", PasswordHash: noPassword, Guest: test.isGuest}).Account
				h.mustApply(Actor{}, &AdminDeleteAccount{Name: "ann"})
				h.checkRejected(Actor{}, nil, &AdminDeleteAccount{Name: "ann"}, chaterr.ErrNoSuchUser)
				if test.between != nil {
					test.between(h)
					assert.Zero(h.t, h.countRecords(keySkeleton))
				}

				if test.isFound && hasLevel {
					h.mustApply(Actor{}, erasure)
					assert.Equal(h.t, []uint64{ann}, must.Get(h.newView().ErasedAccounts()))
					assert.Equal(h.t, !test.isGuest, h.newView().isDeletedName("ann"))
				}
				h.checkRejected(Actor{}, nil, erasure, chaterr.ErrNoSuchUser)
			})
		})
	}
}

// TestErasure_ReturningGuest: an erasure covers the earlier accounts of a guest,
// up to a limit.
func TestErasure_ReturningGuest(t *testing.T) {
	h := newHarness(t)
	var accounts []uint64
	for i := range maxErasable + 2 {
		accounts = append(accounts, h.mustApply(Actor{}, &RegisterAccount{Name: "v", PasswordHash: noPassword, Guest: true}).Account)
		h.mustApply(Actor{}, &AdminDeleteAccount{Name: "v", Erase: i == maxErasable+1})
	}

	assert.Equal(t, accounts[1:], must.Get(h.newView().ErasedAccounts()))
	assert.Zero(t, h.countRecords(keySkeleton))
}

// TestErasure_LatePost: a bot's post does not reach its direct room with a
// deleted user. Logs from before level 3 can contain such a post.
func TestErasure_LatePost(t *testing.T) {
	atLevels(t, 3, func(h *harness, hasLevel bool) {
		ann := h.addHostUsers("ann")[0]
		h.mustApply(Actor{}, &AdminUpdateAccount{Name: "bot", Create: true, Kind: Bot})
		room := h.mustApply(ann, &OpenDirectRoom{Name: "bot"}).Room
		post := &PostMessage{Sender: "bot", Message: &SendMessage{Target: ToRoom(room), Text: "x"}}
		h.mustApply(Actor{}, post)
		h.mustApply(Actor{}, &AdminDeleteAccount{Name: "ann", Erase: true})

		if hasLevel {
			h.checkRejected(Actor{}, nil, post, chaterr.ErrNoSuchUser)
		} else {
			h.mustApply(Actor{}, post)
		}
	})
}
