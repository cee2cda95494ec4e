package state

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
)

func TestEnsureRoom(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	ensure := &EnsureRoom{Key: "order:1", DisplayName: new("Order"), Members: []string{"alice", "bob", "bob"}}
	room := h.mustApply(Actor{}, ensure).Room
	h.mustApply(Actor{}, &AdminSetRole{Room: room, Name: "bob", Role: RoleBanned})

	records := dumpRecords(t, h.db)
	events := len(h.events)
	h.mustApply(Actor{}, &RemoveMembers{Room: room, Members: []string{"bob", "nobody"}})
	h.mustApply(Actor{}, &EnsureRoom{Key: "order:1"})
	again := h.mustApply(Actor{}, ensure).Room
	if again != room || !bytes.Equal(records, dumpRecords(t, h.db)) || len(h.events) != events {
		t.Error("a repetition has changed the room, or has ended the ban")
	}

	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: "new", Members: []string{"alice", "nobody"}}, chaterr.ErrNoSuchUser)
	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: strings.Repeat("k", MaxRoomKey+1)}, chaterr.ErrInvalid)
	h.checkRejected(Actor{}, nil, &AdminSetRole{Room: room, Name: "alice", Role: RoleOwner}, chaterr.ErrInvalid)
	h.checkRejected(bob, nil, &SendMessage{Target: ToKey("order:1"), Text: "x"}, chaterr.ErrNoSuchRoom)
	h.addUser("carol")
	h.checkRejected(alice, nil, &SetRole{Room: room, Name: "carol", Role: RoleInvited}, chaterr.ErrNotAllowed)
	h.mustApply(Actor{}, &AdminSetRole{Room: room, Name: "alice", Role: RoleModerator})
	h.checkRejected(alice, nil, &UpdateRoom{Room: room, Name: new("order:2")}, chaterr.ErrNotAllowed)

	h.mustApply(alice, &LeaveRoom{Room: room})
	if h.mustApply(Actor{}, ensure).Room != room {
		t.Error("the room has ended with its last member")
	}

	h.mustApply(Actor{}, &AdminDeleteRoom{Room: room})
	next := h.mustApply(Actor{}, ensure).Room
	for range 4 {
		h.mustApply(Actor{}, &CleanRoom{Room: room})
	}
	if got, err := h.newView().RoomByKey(bob.Account, "order:1"); got != next || next == room {
		t.Errorf("after the deletion of room %d, the key leads to %d, %v, want %d", room, got, err, next)
	}
}

func TestEnsureRoom_Unread(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Rules: &Rules{HideHistory: true}}).Room
	for range 3 {
		h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToKey("k"), Text: "x"}})
	}
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"alice"}, Unread: 2})

	v := h.newView()
	readable := 0
	_, _ = v.Messages(alice.Account, room, 1, 3, AllMessages, false, 9, func(Message) bool {
		readable++
		return true
	})
	if r, err := v.Room(alice.Account, room); r.Unread != 2 || readable != 2 {
		t.Errorf("got %d unread and %d readable messages, %v, want 2", r.Unread, readable, err)
	}
}

// TestRoom_OtherMembers: a small room with a key names its other members, to
// its members only.
func TestRoom_OtherMembers(t *testing.T) {
	h := newHarness(t)
	names := []string{"alice", "bob", "carol", "dave", "erin", "frank", "grace"}
	var users []Actor
	for _, name := range names {
		users = append(users, h.addUser(name))
	}
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: names[:3]}).Room
	check := func(user Actor, want ...string) {
		t.Helper()
		r, _ := h.newView().Room(user.Account, room)
		slices.Sort(r.OtherMembers)
		if !slices.Equal(r.OtherMembers, want) {
			t.Errorf("got %q, want %q", r.OtherMembers, want)
		}
	}

	check(users[0], "bob", "carol")
	check(users[3])
	h.mustApply(Actor{}, &AdminSetRole{Room: room, Name: "bob", Role: RoleBanned})
	check(users[0], "carol")
	check(users[1])
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: names})
	check(users[0])
}

func TestHostCommands_NotForOperators(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", Operator: new(true)})
	for _, p := range []proto.Message{&EnsureRoom{Key: "k"}, &RemoveMembers{}, &PostMessage{}} {
		h.checkRejected(alice, nil, p, chaterr.ErrNotAllowed)
	}
}

// TestPostMessage_WithoutMembership: export and erasure find the messages of a
// sender who has never been a member, and the sender learns nothing else.
func TestPostMessage_WithoutMembership(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	carol := h.addUser("carol")
	h.addUser("bob")
	room := h.mustApply(alice, &SendMessage{Target: ToUser("bob"), Text: "root"}).Room
	thread := h.mustApply(alice, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "reply"}).Room
	for _, id := range []uint64{room, thread} {
		h.mustApply(Actor{}, &PostMessage{Sender: "carol", Message: &SendMessage{Target: ToRoom(id), Text: "posted"}})
	}

	if events := h.eventsSince(carol.Account, Position{}, 10); len(events) != 0 {
		t.Errorf("carol has the events %v", formatEvents(events))
	}
	h.checkRejected(carol, nil, &SendMessage{Target: ToRoom(room), Text: "x"}, chaterr.ErrNoSuchRoom)

	v := h.newView()
	exported := 0
	_, err := v.Export(carol.Account, ExportCursor{Index: h.index}, func(item any) bool {
		if r, ok := item.(Room); ok && r.Peer != "" {
			t.Errorf("the export names %s", r.Peer)
		} else if !ok {
			exported++
		}
		return true
	})
	if rooms, _ := v.FormerRooms(carol.Account); exported != 2 || !slices.Equal(rooms, []uint64{room, thread}) {
		t.Errorf("got %d messages and the rooms %v, %v", exported, rooms, err)
	}
}

// TestPostMessage_NoSenderIsNotErased: account 0 could never be erased, so the
// leader would try it forever.
func TestPostMessage_NoSenderIsNotErased(t *testing.T) {
	h := newHarness(t)
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k"}).Room
	h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "x"}})
	h.mustApply(Actor{}, &AdminDeleteMessages{Room: room, Seqs: []uint64{1}, EraseDeletedSenders: true})
	if erased, err := h.newView().ErasedAccounts(); len(erased) != 0 {
		t.Errorf("got %v, %v", erased, err)
	}
}

// A room never passes to a member whom the same command has removed.
func TestRemoveMembers_Owner(t *testing.T) {
	h := newHarness(t)
	room := h.mustApply(h.addUser("alice"), &CreateRoom{Name: "general", Kind: PublicRoom, Skeleton: "general"}).Room
	h.mustApply(h.addUser("bob"), &JoinRoom{Room: room})
	carol := h.addUser("carol")
	h.mustApply(carol, &JoinRoom{Room: room})
	h.mustApply(Actor{}, &RemoveMembers{Room: room, Members: []string{"alice", "bob"}})
	if owner := h.newView().room(room).Owner; owner != carol.Account {
		t.Errorf("account %d owns the room, want %d", owner, carol.Account)
	}
}

// TestPostMessage_SenderCannotDeleteCard: a card is a record of the
// application, even in the name of a user.
func TestPostMessage_SenderCannotDeleteCard(t *testing.T) {
	r, _ := newHelpDesk(t)
	card := &SendMessage{Target: ToRoom(r.room), Text: "Offer accepted", Type: "offer"}
	seq := r.mustApply(Actor{}, &PostMessage{Sender: "eve", Message: card}).Seq

	remove := &DeleteMessages{Room: r.room, Seqs: []uint64{seq}}
	r.checkRejected(r.eve, nil, remove, chaterr.ErrNotAllowed)
	hostDoes(r.eve, remove)(r.harness)
}
