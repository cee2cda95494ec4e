package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// audienceScene is an accessScene whose room is large. Carol and the accounts
// in crowd are its silent members, and the crowd joined last.
type audienceScene struct {
	*accessScene
	crowd []string
}

func newAudienceScene(t *testing.T) *audienceScene {
	s := &audienceScene{accessScene: newAccessScene(t)}
	s.joinAll(s.room, []Actor{s.carol})
	for i := range MaxVisibleMembers - 3 {
		s.crowd = append(s.crowd, fmt.Sprint("user", i))
		s.joinAll(s.room, []Actor{s.addUser(s.crowd[i])})
	}
	return s
}

// shrink makes the room small again.
func (s *audienceScene) shrink(h *harness) { s.withRole(s.crowd[0], RoleNone)(h) }

// shows is a probe that asks in each way whether the room shows a present
// member to a viewer, and fails the test if the answers differ.
func (s *audienceScene) shows(viewer Actor, name string) accessProbe {
	return func(h *harness, v *View) bool {
		account := v.accountID(name)
		w := v.Viewer(viewer.Account, SeesNoAudience)

		isListed := false
		must.Get(w.Members(s.room, 0, 0, 1000, func(m Member) bool {
			isListed = isListed || m.Account == account
			return true
		}))
		isNamed := !w.HidesMember(&Event{Kind: MemberChanged, Room: s.room, Account: account})
		hasMet := must.Get(w.HasMet(account))

		sent := h.mustApply(viewer, &SendMessage{Target: ToRoom(s.room), Text: "x", Mentions: []string{name}, HideAudience: true})
		isMentioned := slices.Contains(h.newView().message(s.room, sent.Seq).Mentions, account)

		if isNamed != isListed || hasMet != isListed || isMentioned != isListed {
			h.t.Errorf("listed: %t, named by events: %t, met: %t, mentioned: %t", isListed, isNamed, hasMet, isMentioned)
		}
		return isListed
	}
}

func (s *audienceScene) hasMet(viewer Actor, name string) accessProbe {
	return func(_ *harness, v *View) bool {
		return must.Get(v.Viewer(viewer.Account, SeesNoAudience).HasMet(v.accountID(name)))
	}
}

func TestAudience_Appearance(t *testing.T) {
	s := newAudienceScene(t)
	showsCarol := s.shows(s.bob, "carol")
	carolSends := sendsTo(s.carol, s.room)
	rejoin := func(a Actor) accessStep {
		return func(h *harness) {
			h.mustApply(a, &LeaveRoom{Room: s.room})
			h.mustApply(a, &JoinRoom{Room: s.room})
		}
	}

	s.grants("message", showsCarol, carolSends)
	s.grants("reply in a thread", showsCarol, sendsTo(s.carol, s.thread))
	s.grants("reaction", showsCarol, does(s.carol, &React{Room: s.thread, Seq: 1, Key: "k"}))
	s.grants("post of the application", showsCarol,
		does(Actor{}, &PostMessage{Sender: "carol", Message: &SendMessage{Target: ToRoom(s.room), Text: "x"}}))
	s.grants("mention by a moderator", showsCarol,
		does(s.alice, &SendMessage{Target: ToRoom(s.room), Text: "x", Mentions: []string{"carol"}, HideAudience: true}))
	s.allows("message before a return", showsCarol, carolSends, rejoin(s.carol))
	s.allows("silent bot", s.shows(s.carol, "bot"), s.hideHistory)

	s.check("mention by an edit", false, showsCarol,
		does(s.bob, &UpdateMessage{Room: s.room, Seq: 2, Text: "x", Mentions: []string{"carol"}, HideAudience: true}))
	s.check("read marker", false, showsCarol, does(s.carol, &MarkRead{Room: s.room, Seq: 2}))
	s.check("silent moderator", false, showsCarol, s.withRole("carol", RoleModerator))

	s.denies("message in the hidden history", showsCarol, s.hideHistory, carolSends, rejoin(s.bob))
	s.grants("message after the hidden history", showsCarol, s.hideHistory, carolSends, rejoin(s.bob), carolSends)

	// Whoever can read a message sees its sender, and so can block it.
	s.allows("message before the history was hidden", showsCarol, carolSends, rejoin(s.bob), carolSends, s.hideHistory)
	s.denies("reply in the hidden history", showsCarol, sendsTo(s.carol, s.thread), rejoin(s.bob), s.hideHistory)
}

// TestAudience_ReadableSenders: with a hidden history, a new member sees the senders
// of the messages that Unread or an import lets it read, and no earlier ones.
func TestAudience_ReadableSenders(t *testing.T) {
	h := newHarness(t)
	names := []string{"early", "late"}
	for i := range MaxVisibleMembers - 2 {
		names = append(names, fmt.Sprint("user", i))
	}
	for _, name := range append(names, "one more", "agent", "listed") {
		h.addUser(name)
	}
	hasMet := func(viewer, other string) bool {
		v := h.newView()
		return must.Get(v.Viewer(v.accountID(viewer), SeesNoAudience).HasMet(v.accountID(other)))
	}

	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: names, Rules: &Rules{HideHistory: true}}).Room
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"one more"}})
	users := []*ImportedUser{{Name: "early"}, {Name: "late"}, {Name: "listed"}}
	messages := []*ImportedMessage{{Key: 1, Sender: 0, TimeMs: 1, Text: "x"}, {Key: 2, Sender: 1, TimeMs: 1, Text: "x"}}
	h.mustApply(Actor{}, &ImportMessages{Room: room, Users: users, Messages: messages})
	h.mustApply(Actor{}, &ImportMessages{Room: room, Users: users, Members: []uint32{2}})
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"agent"}, Unread: 1})

	assert.True(t, hasMet("listed", "early"))
	assert.True(t, hasMet("agent", "late"))
	assert.False(t, hasMet("agent", "early"))
}

// TestAudience_ReadMarkers: a read marker would show when a writer is reading.
func TestAudience_ReadMarkers(t *testing.T) {
	s := newAudienceScene(t)
	seesMarker := func(viewer Actor) accessProbe {
		return func(_ *harness, v *View) (sees bool) {
			must.Get(v.Viewer(viewer.Account, SeesNoAudience).Members(s.room, 0, 0, 1000, func(m Member) bool {
				sees = sees || (m.Name == "carol" && m.ReadSeq > 0)
				return true
			}))
			return sees
		}
	}

	s.check("member", false, seesMarker(s.bob), sendsTo(s.carol, s.room))
	s.allows("moderator", seesMarker(s.alice), sendsTo(s.carol, s.room))
	s.allows("own marker", seesMarker(s.carol), sendsTo(s.carol, s.room))
}

func TestAudience_Viewers(t *testing.T) {
	s := newAudienceScene(t)
	s.allows("owner", s.shows(s.alice, "carol"))
	s.grants("moderator", s.shows(s.bob, "carol"), s.withRole("bob", RoleModerator))
	s.grants("room shrinks", s.shows(s.bob, "carol"), s.shrink)
	s.check("former audience of a small room", false, s.hasMet(s.bob, s.crowd[0]), s.shrink)
	s.denies("former viewer", s.hasMet(s.bob, "carol"), s.shrink, s.removeBob)
	s.denies("deleted room", s.hasMet(s.bob, "carol"), s.shrink, s.deleteRoom)
	s.allows("former writer", s.hasMet(s.carol, "bob"), s.removeBob)

	// A message shows the profile of its sender, and nothing else.
	seesBob := func(sight Sight) accessProbe {
		return func(_ *harness, v *View) bool {
			w := v.Viewer(s.carol.Account, sight)
			data, presence, _ := w.Sees(s.bob.Account)
			return data || presence || len(must.Get(w.RoomsForUserSearch())) > 0
		}
	}
	s.grants("data, presence and search", seesBob(SeesNoAudience), s.shrink)
	s.allows("directory of a company", seesBob(SeesMembers))
}

// TestAudience_Import: the authors of imported messages have appeared.
func TestAudience_Import(t *testing.T) {
	h := newHarness(t)
	viewer := h.addUser("viewer")
	users := []*ImportedUser{{Name: "viewer"}, {Name: "author"}, {Name: "reactor"}}
	for i := range MaxVisibleMembers {
		users = append(users, &ImportedUser{Name: fmt.Sprint("user", i)})
	}

	var room uint64
	for first := 0; first < len(users); first += MaxNamedMembers {
		c := &ImportMessages{RoomKey: "news", Users: users}
		for i := first; i < min(first+MaxNamedMembers, len(users)); i++ {
			c.Members = append(c.Members, uint32(i))
		}
		room = h.mustApply(Actor{}, c).Room
	}
	reactions := []*ImportedReaction{{Key: "k", Users: []uint32{2}}}
	message := &ImportedMessage{Key: 1, Sender: 1, TimeMs: 1, Text: "x", Reactions: reactions}
	h.mustApply(Actor{}, &ImportMessages{Room: room, Users: users, Messages: []*ImportedMessage{message}})

	var names []string
	must.Get(h.newView().Viewer(viewer.Account, SeesNoAudience).Members(room, 0, 0, 3, func(m Member) bool {
		names = append(names, m.Name)
		return true
	}))
	if !slices.Equal(names, []string{"author", "reactor"}) {
		t.Errorf("got the members %q, want the author and the reactor", names)
	}
}
