package state

import (
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
)

func newTeamOf(h *harness, kind RoomKind) *team {
	r := &team{harness: h, alice: h.addUser("alice")}
	r.room = h.mustApply(r.alice, &CreateRoom{Name: "team", Kind: kind}).Room
	r.eve = r.add("eve", RoleMember)
	return r
}

func (r *team) exists() bool  { return isManaged(r.newView().room(r.room)) }
func (r *team) owner() uint64 { return r.newView().room(r.room).Owner }

// TestDeleteAccount_KeepsMessagesOfOthers: a private room outlasts the account of
// its last member, until its other authors are deleted too.
func TestDeleteAccount_KeepsMessagesOfOthers(t *testing.T) {
	for name, root := range map[string]uint64{"room": 0, "thread": 1} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 3, func(h *harness, hasLevel bool) {
				r := newTeamOf(h, PrivateRoom)
				r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "question"})
				r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), ThreadRoot: root, Text: "reply"})
				r.mustApply(r.eve, &LeaveRoom{Room: r.room})

				r.mustApply(Actor{}, &AdminDeleteAccount{Name: "alice", Erase: true})
				assert.Equal(h.t, hasLevel, r.exists())
				r.checkRejected(r.eve, nil, &JoinRoom{Room: r.room}, chaterr.ErrNoSuchRoom)

				r.mustApply(Actor{}, &AdminDeleteAccount{Name: "eve"})
				assert.False(h.t, r.exists())
			})
		})
	}
}

// TestDeleteAccount_AbandonedRoom: a room without messages of others is deleted,
// unless it is too long to tell. An operator can give a kept room an owner.
func TestDeleteAccount_AbandonedRoom(t *testing.T) {
	r := newTeam(t)
	r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: "mine"})
	r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "withdrawn"})
	r.mustApply(r.eve, &DeleteMessages{Room: r.room, Seqs: []uint64{2}})
	r.mustApply(r.eve, &LeaveRoom{Room: r.room})
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "alice"})
	assert.False(t, r.exists())

	r = newTeam(t)
	r.mustApply(r.eve, &LeaveRoom{Room: r.room})
	text := strings.Repeat("x", MaxText)
	for range maxAuthorSearchBytes/(MaxText+authorSearchStepBytes) + 1 {
		r.mustApply(r.alice, &SendMessage{Target: ToRoom(r.room), Text: text})
	}
	r.mustApply(Actor{}, &AdminDeleteAccount{Name: "alice"})
	r.setRole(Actor{}, "eve", RoleMember)
	assert.Equal(t, r.eve.Account, r.owner())
}

// TestOwner_NotReaderOrDisabled tries each way on which eve could become the
// owner of a public room, although she is a reader or disabled.
func TestOwner_NotReaderOrDisabled(t *testing.T) {
	mute := func(r *team) { r.setRole(r.alice, "eve", RoleReader) }
	disable := func(r *team) { r.mustApply(Actor{}, &AdminUpdateAccount{Name: "eve", Disabled: new(true)}) }
	aliceLeaves := func(r *team) { r.mustApply(r.alice, &LeaveRoom{Room: r.room}) }
	eveLeaves := func(r *team) { r.mustApply(r.eve, &LeaveRoom{Room: r.room}) }
	eveJoins := func(r *team) { r.mustApply(r.eve, &JoinRoom{Room: r.room}) }
	adds := func(role Role) func(*team) { return func(r *team) { r.setRole(Actor{}, "eve", role) } }
	ownerAppoints := func(r *team) { r.apply(r.alice, nil, r.roleCommand(r.alice, "eve", RoleOwner, false)) }
	operatorAppoints := func(r *team) { r.apply(Actor{}, nil, r.roleCommand(Actor{}, "eve", RoleOwner, false)) }

	for name, steps := range map[string][]func(*team){
		"a reader inherits":        {mute, aliceLeaves},
		"a reader returns":         {mute, eveLeaves, aliceLeaves, eveJoins},
		"a reader is added":        {eveLeaves, aliceLeaves, adds(RoleReader)},
		"a disabled user inherits": {disable, aliceLeaves},
		"a disabled user is added": {eveLeaves, aliceLeaves, disable, adds(RoleMember)},
		"the owner appoints":       {disable, ownerAppoints},
		"an operator appoints":     {disable, operatorAppoints},
	} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 3, func(h *harness, hasLevel bool) {
				r := newTeamOf(h, PublicRoom)
				for _, step := range steps {
					step(r)
				}
				assert.Equal(h.t, !hasLevel, r.owner() == r.eve.Account)
			})
		})
	}
}

// TestJoinRoom_WithoutOwner: a user who joins a room without an owner gets no
// power over the messages and the members of others.
func TestJoinRoom_WithoutOwner(t *testing.T) {
	eveSends := func(r *team) { r.mustApply(r.eve, &SendMessage{Target: ToRoom(r.room), Text: "x"}) }
	eveLeaves := func(r *team) { r.mustApply(r.eve, &LeaveRoom{Room: r.room}) }
	mute := func(r *team) { r.setRole(r.alice, "eve", RoleReader) }

	for name, tt := range map[string]struct {
		steps     []func(*team)
		isCreator bool
		owns      bool
	}{
		"messages":    {steps: []func(*team){eveSends, eveLeaves}},
		"members":     {steps: []func(*team){mute}},
		"unused room": {steps: []func(*team){eveLeaves}, owns: true},
		"creator":     {steps: []func(*team){eveSends, eveLeaves}, isCreator: true, owns: true},
	} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 3, func(h *harness, hasLevel bool) {
				r := newTeamOf(h, PublicRoom)
				for _, step := range tt.steps {
					step(r)
				}
				r.mustApply(r.alice, &LeaveRoom{Room: r.room})
				wasInherited := r.owner() != 0 // by a reader, below level 3

				user := r.alice
				if !tt.isCreator {
					user = r.addUser("stranger")
				}
				r.mustApply(user, &JoinRoom{Room: r.room})
				assert.Equal(h.t, tt.owns || (!hasLevel && !wasInherited), r.owner() == user.Account)
			})
		})
	}
}
