package state

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
)

// TestViewer_ManyDirectRooms: the number of direct rooms has no limit, so the
// work for each account that a viewer asks about must not grow with it. Each
// search in the store allocates, which makes the work countable.
func TestViewer_ManyDirectRooms(t *testing.T) {
	r := newTeam(t)
	stranger := r.addUser("stranger")
	const peers = 100
	for i := range peers {
		name := fmt.Sprint("peer", i)
		r.addUser(name)
		for _, user := range []Actor{r.eve, stranger} {
			r.mustApply(user, &SendMessage{Target: ToUser(name), Text: "hello"})
		}
	}

	viewer := r.newView().Viewer(r.eve.Account, SeesMembers)
	for user, want := range map[Actor]bool{r.alice: true, stranger: false} {
		allocations := testing.AllocsPerRun(1, func() {
			if got, _, err := viewer.Sees(user.Account); got != want || err != nil {
				t.Errorf("eve sees account %d: %v, %v, want %v", user.Account, got, err, want)
			}
		})
		if allocations >= peers {
			t.Errorf("account %d needs %v allocations", user.Account, allocations)
		}
	}
}

// TestHasMet_FormerMember: a former member does not reach a user who takes part
// only later, even if that user was banned or invited before.
func TestHasMet_FormerMember(t *testing.T) {
	for _, role := range []Role{RoleBanned, RoleInvited} {
		for _, joins := range []bool{true, false} {
			t.Run(fmt.Sprint(role, " ", joins), func(t *testing.T) {
				atLevels(t, 3, func(h *harness, hasLevel bool) {
					users := h.addHostUsers("owner", "former", "late")
					owner, former, late := users[0], users[1], users[2]
					room := h.mustApply(owner, &CreateRoom{Name: "room"}).Room
					h.mustApply(former, &JoinRoom{Room: room})
					h.mustApply(owner, &SetRole{Room: room, Name: "late", Role: role})
					h.mustApply(former, &LeaveRoom{Room: room})
					assert.False(h.t, h.hasMet(former, late))

					if joins {
						h.mustApply(Actor{}, &AdminSetRole{Room: room, Name: "late", Role: RoleMember})
					} else {
						h.mustApply(Actor{}, &PostMessage{Sender: "late", Message: &SendMessage{Target: ToRoom(room), Text: "x"}})
					}
					assert.Equal(h.t, !hasLevel, h.hasMet(former, late))
					assert.True(h.t, h.hasMet(former, owner))
				})
			})
		}
	}
}

// addOwnRooms lets some users create n private rooms each, in turns.
func (h *harness) addOwnRooms(n int, users ...Actor) {
	for n > 0 {
		var commands []*Command
		for ; n > 0 && len(commands) < 200; n-- {
			for _, user := range users {
				commands = append(commands, h.newCommand(user, nil, &CreateRoom{Name: "match", Kind: PrivateRoom}))
			}
		}
		for _, r := range h.applyEntry(commands...) {
			assert.NoError(h.t, Err(r))
		}
	}
}

func (h *harness) sees(viewer, other Actor) bool {
	_, presence, err := h.newView().Viewer(viewer.Account, SeesNoAudience).Sees(other.Account)
	assert.NoError(h.t, err)
	return presence
}

// TestViewer_ManyRooms: the one room of two users is amid thousands of others.
func TestViewer_ManyRooms(t *testing.T) {
	h := newHarnessAt(t, 3)
	users := h.addHostUsers("ann", "bob")
	ann, bob := users[0], users[1]
	h.addOwnRooms(MaxActiveRooms+50, ann, bob)
	guild := h.mustApply(ann, &CreateRoom{Name: "guild"}).Room
	h.addOwnRooms(MaxActiveRooms+50, ann, bob)
	assert.False(t, h.sees(ann, bob) || h.hasMet(ann, bob))

	h.mustApply(bob, &JoinRoom{Room: guild})
	assert.True(t, h.sees(ann, bob) && h.sees(bob, ann) && h.hasMet(ann, bob))

	h.mustApply(bob, &LeaveRoom{Room: guild})
	assert.False(t, h.sees(ann, bob) || h.sees(bob, ann))
	assert.True(t, h.hasMet(ann, bob))

	reads := 0
	v := h.newView()
	countReads(v, &reads)
	_, _, _ = v.Viewer(ann.Account, SeesNoAudience).Sees(bob.Account)
	assert.True(t, reads < MaxActiveRooms, "%d records were read", reads)
}

// TestViewer_Random compares both checks with those of each single room, in new and
// in old views, while users with many rooms change their roles in a few others.
func TestViewer_Random(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 10)}, func(t *testing.T, seed uint64) {
		rnd := rand.New(rand.NewPCG(seed, 0))
		h := newHarness(t)
		names := []string{"ann", "bob", "cem", "dan"}
		users := h.addHostUsers(names...)
		h.addOwnRooms(150, users...)
		var rooms []uint64
		for i := range 6 {
			rules := &Rules{Send: []Role{RoleMember, RoleModerator}[i%2]}
			rooms = append(rooms, h.mustApply(users[0], &CreateRoom{Name: fmt.Sprint("room", i), Rules: rules}).Room)
		}
		h.addOwnRooms(150, users...)

		var views []*View
		for range 100 {
			role := []Role{RoleNone, RoleNone, RoleBanned, RoleMember, RoleModerator}[rnd.IntN(5)]
			name := names[rnd.IntN(len(names))]
			if room := rooms[rnd.IntN(len(rooms))]; rnd.IntN(10) == 0 {
				h.apply(Actor{}, nil, &PostMessage{Sender: name, Message: &SendMessage{Target: ToRoom(room), Text: "x"}})
			} else {
				h.apply(Actor{}, nil, &AdminSetRole{Room: room, Name: name, Role: role})
			}
			views = append(views, h.newView())

			for _, v := range []*View{views[len(views)-1], views[rnd.IntN(len(views))]} {
				order := rnd.Perm(len(users))
				w := v.Viewer(users[order[0]].Account, SeesNoAudience)
				other := users[order[1]].Account
				shows := func(room uint64) bool { return v.has(joinedRoomKey(other, room)) && w.seesFully(room, other) }
				meets := func(room uint64) bool { return w.hasMetIn(room, other) }

				sees, _, _ := w.Sees(other)
				assert.Equal(t, slices.ContainsFunc(rooms, shows), sees)
				assert.Equal(t, slices.ContainsFunc(rooms, meets), must.Get(w.HasMet(other)))
			}
		}
	})
}

// TestViewer_DirectRoom: a direct room shows only a user who has opened it.
func TestViewer_DirectRoom(t *testing.T) {
	h := newHarness(t)
	users := h.addHostUsers("ann", "bob")
	ann, bob := users[0], users[1]

	h.mustApply(ann, &OpenDirectRoom{Name: "bob"})
	h.mustApply(ann, &SendMessage{Target: ToUser("bob"), Text: "hello"})
	assert.True(t, h.sees(bob, ann))
	assert.False(t, h.sees(ann, bob))

	h.mustApply(bob, &OpenDirectRoom{Name: "ann"})
	assert.True(t, h.sees(ann, bob))
}

// An import accepts a direct room for both users, although one may never have seen
// it. That must not show this user to the other one.
func TestViewer_ImportedDirectRoom(t *testing.T) {
	h := newHarness(t)
	users := h.addHostUsers("ann", "bob")
	ann, bob := users[0], users[1]

	h.mustApply(Actor{}, &ImportMessages{Direct: []uint32{0, 1}, Users: []*ImportedUser{{Name: "ann"}, {Name: "bob"}}})
	assert.False(t, h.sees(ann, bob))

	h.mustApply(bob, &OpenDirectRoom{Name: "ann"})
	assert.True(t, h.sees(ann, bob))
}

// BenchmarkViewer_Sees measures the worst case: two strangers whose 100,000 rooms
// alternate.
func BenchmarkViewer_Sees(b *testing.B) {
	h := newHarness(b)
	h.state.cache.limit = cacheGenerationBytes
	h.setQuota(0)
	users := h.addHostUsers("ann", "bob", "cem")
	h.addOwnRooms(100_000, users[0], users[1])
	h.addOwnRooms(10, users[2])

	check := func(b *testing.B, other Actor) {
		v := must.Get(h.state.NewView(func() {}))
		sees, _, err := v.Viewer(users[0].Account, SeesNoAudience).Sees(other.Account)
		assert.False(b, sees)
		assert.NoError(b, errors.Join(err, v.Close()))
	}
	b.Run("one has few rooms", func(b *testing.B) {
		for b.Loop() {
			check(b, users[2])
		}
	})
	b.Run("both have many", func(b *testing.B) {
		check(b, users[1]) // loads the lists
		for b.Loop() {
			check(b, users[1])
		}
	})
	b.Run("first check after a start", func(b *testing.B) {
		for b.Loop() {
			h.state.shared = newSharedReads()
			check(b, users[1])
		}
	})
}
