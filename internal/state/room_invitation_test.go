package state

import (
	"fmt"
	"slices"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
)

// team is a private room of alice, in which eve is a member.
type team struct {
	*harness
	room       uint64
	alice, eve Actor
}

func newTeam(t *testing.T) *team {
	h := newHarness(t)
	r := &team{harness: h, alice: h.addUser("alice")}
	r.room = h.mustApply(r.alice, &CreateRoom{Name: "team", Kind: PrivateRoom}).Room
	r.eve = r.add("eve", RoleMember)
	return r
}

// add creates a user with a role that alice gives it.
func (r *team) add(name string, role Role) Actor {
	r.t.Helper()
	user := r.addUser(name)
	r.setRole(r.alice, name, RoleInvited)
	r.mustApply(user, &JoinRoom{Room: r.room})
	if role != RoleMember {
		r.setRole(r.alice, name, role)
	}
	return user
}

func (r *team) setRole(actor Actor, name string, role Role) {
	r.t.Helper()
	r.mustApply(actor, r.roleCommand(actor, name, role, false))
}

// roleCommand returns the command of a member or, for the zero actor, of an
// operator.
func (r *team) roleCommand(actor Actor, name string, role Role, endBan bool) proto.Message {
	if actor == (Actor{}) {
		return &AdminSetRole{Room: r.room, Name: name, Role: role, EndBan: endBan}
	}
	return &SetRole{Room: r.room, Name: name, Role: role, EndBan: endBan}
}

func (r *team) setInviteRule(role Role) {
	r.t.Helper()
	r.mustApply(r.alice, &UpdateRoom{Room: r.room, Rules: &Rules{Invite: role}})
}

// finishRevocations does the work of the leader, and returns the number of its
// commands.
func (h *harness) finishRevocations() (steps int) {
	h.t.Helper()
	for {
		commands, err := h.newView().Revocations()
		if err != nil || steps > 100 {
			h.t.Fatalf("%v after %d steps", err, steps)
		}
		if len(commands) == 0 {
			return steps
		}
		h.mustApply(Actor{}, commands[0])
		steps++
	}
}

// TestInvitation_EndsWithRight: an invitation ends for good when its inviter
// loses the right to invite, even if the right returns. That also holds while
// the room has too many invitations to remove them in one command.
func TestInvitation_EndsWithRight(t *testing.T) {
	for name, tt := range map[string]struct {
		change func(*team)
		stays  bool
	}{
		"left":    {change: func(r *team) { r.mustApply(r.eve, &LeaveRoom{Room: r.room}) }},
		"deleted": {change: func(r *team) { r.mustApply(r.eve, &DeleteAccount{PasswordVersion: 1}) }},
		"removed and added": {change: func(r *team) {
			r.setRole(r.alice, "eve", RoleNone)
			r.setRole(Actor{}, "eve", RoleMember)
		}},
		"banned and added as a reader": {change: func(r *team) {
			r.setRole(r.alice, "eve", RoleBanned)
			r.setRole(Actor{}, "eve", RoleReader)
		}},
		"demoted and promoted": {change: func(r *team) {
			r.setRole(r.alice, "eve", RoleReader)
			r.setRole(r.alice, "eve", RoleMember)
		}},
		"disabled and enabled": {stays: true, change: func(r *team) {
			r.mustApply(Actor{}, &AdminUpdateAccount{Name: "eve", Disabled: new(true)})
			r.mustApply(Actor{}, &AdminUpdateAccount{Name: "eve", Disabled: new(false)})
		}},
		"rule raised and lowered": {change: func(r *team) {
			r.setInviteRule(RoleModerator)
			r.setInviteRule(RoleMember)
		}},
		"rule raised, then promoted": {change: func(r *team) {
			r.setInviteRule(RoleModerator)
			r.setRole(r.alice, "eve", RoleModerator)
		}},
		"ownership passed on": {change: func(r *team) {
			r.setRole(r.alice, "eve", RoleOwner)
			r.mustApply(r.eve, &UpdateRoom{Room: r.room, Rules: &Rules{Invite: RoleOwner}})
			r.setRole(r.eve, "alice", RoleOwner)
		}},
		"promoted while the rule was raised": {stays: true, change: func(r *team) {
			r.setRole(r.alice, "eve", RoleModerator)
			r.setInviteRule(RoleModerator)
			r.setInviteRule(RoleMember)
			r.setRole(r.alice, "eve", RoleMember)
		}},
		"repeated by the owner": {stays: true, change: func(r *team) {
			r.setRole(r.alice, "second", RoleInvited)
			r.mustApply(r.eve, &LeaveRoom{Room: r.room})
		}},
	} {
		for _, others := range []int{0, maxRevoked} {
			t.Run(fmt.Sprint(name, " ", others), func(t *testing.T) {
				r := newTeam(t)
				var commands []*Command
				for i := range others {
					name := fmt.Sprint("user", i)
					commands = append(commands,
						r.newCommand(Actor{}, nil, &RegisterAccount{Name: name, PasswordHash: "hash"}),
						r.newCommand(r.alice, nil, &SetRole{Room: r.room, Name: name, Role: RoleInvited}))
				}
				r.applyEntry(commands...)
				second := r.addUser("second")
				r.setRole(r.eve, "second", RoleInvited)

				tt.change(r)
				if tt.stays {
					r.finishRevocations()
					r.mustApply(second, &JoinRoom{Room: r.room})
					return
				}

				r.checkNotInvited(second)
				if steps := r.finishRevocations(); others == 0 && steps > 0 {
					t.Errorf("the removal of one invitation has taken %d more commands", steps)
				}
				events := r.liveEvents(second.Account)
				if m, _ := events[len(events)-1].Object.(Member); m.Role != RoleNone || r.newView().has(invitationKey(second.Account, r.room)) {
					t.Errorf("the invitation is not removed; the last event is %+v", events[len(events)-1])
				}

				r.setRole(r.alice, "second", RoleInvited)
				r.mustApply(second, &JoinRoom{Room: r.room})
			})
		}
	}
}

// checkNotInvited checks that nothing shows or accepts an invitation of a user.
func (r *team) checkNotInvited(user Actor) {
	r.t.Helper()
	r.checkRejected(user, nil, &JoinRoom{Room: r.room}, chaterr.ErrNoSuchRoom)

	v := r.newView()
	shown := []any{}
	addRoom := func(room Room) bool {
		shown = append(shown, room)
		return true
	}
	// v.err has the errors.
	_, _ = v.Rooms(user.Account, roomOrder(v, user.Account), 10, addRoom)
	_, _ = v.ManagedRooms(user.Account, 0, 10, nil, addRoom)
	_, _ = v.Members(r.room, user.Account-1, RoleInvited, 10, func(m Member) bool {
		shown = append(shown, m)
		return true
	})
	if room, err := v.VisibleRoom(user.Account, r.room); err == nil || v.err != nil || len(shown) > 0 {
		r.t.Errorf("the invitation is shown as %+v and %+v, %v", room, shown, v.err)
	}
}

// TestRevocation_Bounded: the command that voids many invitations removes only
// some. The others can be replaced or used up before the leader removes them.
func TestRevocation_Bounded(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "lobby"}).Room
	var users []Actor
	for i := range 2*maxRevoked + 10 {
		users = append(users, h.addUser(fmt.Sprint("user", i)))
		h.mustApply(alice, &SetRole{Room: room, Name: fmt.Sprint("user", i), Role: RoleInvited})
	}

	before := len(h.events)
	h.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{Invite: roleOperator}})
	if got := len(h.events) - before; got != 1+maxRevoked {
		t.Errorf("%d events, want %d", got, 1+maxRevoked)
	}

	h.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{}})
	h.mustApply(users[maxRevoked], &JoinRoom{Room: room})
	h.mustApply(alice, &SetRole{Room: room, Name: fmt.Sprint("user", maxRevoked+1), Role: RoleBanned})
	h.mustApply(alice, &SetRole{Room: room, Name: fmt.Sprint("user", maxRevoked+2), Role: RoleInvited})
	steps := h.finishRevocations()
	invited := h.newView().lastNumbers(rolePrefix(room, RoleInvited))
	if want := []uint64{users[maxRevoked+2].Account}; steps != 2 || !slices.Equal(invited, want) || h.countRecords(keyInvitation) != 1 {
		t.Errorf("%v are invited after %d steps, want %v after 2", invited, steps, want)
	}
}

// TestInvitation_Expires expects that an old invitation is void even before the
// leader removes it, and that the removal spares members and new invitations.
func TestInvitation_Expires(t *testing.T) {
	r := newTeam(t)
	bob := r.addUser("bob")
	carol := r.addUser("carol")
	dave := r.addUser("dave")
	for _, name := range []string{"bob", "carol", "dave"} {
		r.setRole(r.alice, name, RoleInvited)
	}

	r.nowMS += InvitationLifetime.Milliseconds()
	r.mustApply(r.login(bob.Account, 1), &JoinRoom{Room: r.room})
	r.nowMS++
	carol = r.login(carol.Account, 1)
	r.checkRejected(carol, nil, &JoinRoom{Room: r.room}, chaterr.ErrNoSuchRoom)
	if room, err := r.newView().VisibleRoom(dave.Account, r.room); err == nil {
		t.Errorf("an expired invitation shows %+v", room)
	}

	r.setRole(r.login(r.alice.Account, 1), "carol", RoleInvited)
	r.mustApply(Actor{}, &ExpireInvitations{BeforeMs: r.nowMS - InvitationLifetime.Milliseconds()})
	r.mustApply(carol, &JoinRoom{Room: r.room})
	found, err := r.newView().HasInvitationsBefore(r.nowMS+1, new(ExpiryPosition))
	if found || err != nil || r.countRecords(keyInvitation) > 0 {
		t.Errorf("an invitation is left; error: %v", err)
	}
}
