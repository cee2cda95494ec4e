package state

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/fsmpb"
	"example.com/chat/internal/state/statetest"
)

// limitActiveRooms replaces MaxActiveRooms until the end of a test, unless n is
// 0.
func limitActiveRooms(t testing.TB, n int) {
	SetTestRoomLimit(n)
	t.Cleanup(func() { SetTestRoomLimit(0) })
}

func roomOrder(v *View, account uint64) []uint64 {
	ids, _ := v.RoomOrder(account) // v.err has the error
	return ids
}

// checkArchive checks that each membership of an account is either in one list
// of its active rooms, or archived and known to its room.
func (h *harness) checkArchive(v *View, account uint64) {
	h.t.Helper()
	var want []uint64
	for _, room := range v.lastNumbers(memberPrefix(account)) {
		m := v.member(account, room)
		archived := v.room(room).Archived
		if m.Archived != slices.Contains(archived, account) || (m.Archived && m.Left) {
			h.t.Fatalf("account %d is %v in room %d, which is archived for %v", account, m, room, archived)
		}
		if !m.Left && !m.Archived {
			want = append(want, room)
		}
	}

	active := v.activeRooms(account)
	if got := slices.Sorted(slices.Values(v.activeRoomIDs(account))); !slices.Equal(got, want) {
		h.t.Fatalf("account %d has the active rooms %v, want %v", account, active, want)
	}
	for _, room := range slices.Concat(active.Usual[:active.UsualKept], active.ByStrangers[:active.ByStrangersKept]) {
		rec := v.room(room)
		mayBeKept := rec.DeleteTimeMs != 0 || rec.Members > MaxArchiveMembers ||
			looksUnread(rec, v.member(account, room)) || v.hasUnreadThread(account, room) ||
			(rec.FirstSeq > 1 && len(v.followedThreads(account)) > 0) // the unread thread may have expired
		if !mayBeKept {
			h.t.Fatalf("account %d keeps the read room %d: %v", account, room, active)
		}
	}
	for _, list := range [][]uint64{active.Usual, active.ByStrangers, active.Large} {
		if len(list) > 0 && isFull(list[1:]) {
			h.t.Fatalf("account %d has too many active rooms: %v", account, active)
		}
	}
}

// checkActive checks which rooms of an account are active, in any order.
func (h *harness) checkActive(a Actor, want ...uint64) {
	h.t.Helper()
	v := h.newView()
	h.checkArchive(v, a.Account)
	got := slices.Sorted(slices.Values(v.activeRoomIDs(a.Account)))
	slices.Sort(want)
	if !slices.Equal(got, want) {
		h.t.Fatalf("the active rooms are %v, want %v", got, want)
	}
}

// createRooms creates n private rooms in few entries.
func (h *harness) createRooms(a Actor, n int) (rooms []uint64) {
	h.t.Helper()
	for len(rooms) < n {
		h.nowMS++
		create := h.newCommand(a, nil, &CreateRoom{Name: "room", Kind: PrivateRoom})
		for _, r := range h.applyEntry(slices.Repeat([]*Command{create}, min(n-len(rooms), 500))...) {
			assert.NoError(h.t, Err(r))
			rooms = append(rooms, r.Room)
		}
	}
	return rooms
}

// TestArchive_NoMessageIsMissed: with very few active rooms, a live subscriber
// receives each message of its rooms. So does a subscriber that resumes, in
// pages between which the state changes.
func TestArchive_NoMessageIsMissed(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(2, 30)}, func(t *testing.T, seed uint64) {
		limitActiveRooms(t, 1+int(seed%3))
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		users := []Actor{h.addUser("user0"), h.addUser("user1"), h.addUser("user2")}
		var rooms []uint64
		for i := range 8 {
			room := h.mustApply(users[0], &CreateRoom{Name: fmt.Sprint("room", i)}).Room
			h.mustApply(users[1], &JoinRoom{Room: room})
			h.mustApply(users[2], &JoinRoom{Room: room})
			rooms = append(rooms, room)
		}

		reader := users[0].Account
		from := cursor.EndOf(h.index)
		var b Backlog
		var resumed []Event
		for i, more := 0, true; more || i < 50; i++ {
			for range g.IntN(12) * max(0, min(1, 50-i)) {
				actor := users[g.IntN(3)]
				room := rooms[g.IntN(len(rooms))]
				h.nowMS += g.Int64N(2)
				switch g.IntN(6) {
				case 0:
					h.mustApply(actor, &ArchiveRoom{Room: room, Restore: g.IntN(3) == 0})
				case 1:
					h.mustApply(actor, &SendMessage{Target: ToUser("user0"), Text: "x"})
				case 2: // the reader follows the thread
					h.apply(actor, nil, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x", Mentions: []string{"user0"}})
				default:
					h.mustApply(actor, &SendMessage{Target: ToRoom(room), Text: "x"})
				}
			}

			page, to, hasMore, err := h.newView().EventsSince(reader, from, 1+g.IntN(20), &b)
			assert.NoError(t, err)
			resumed = append(resumed, page...)
			from = to
			more = hasMore
			if g.IntN(4) == 0 {
				b = Backlog{} // the connection is lost
			}
		}

		messages := func(events []Event) []string {
			return formatEvents(slices.DeleteFunc(slices.Clone(events), func(e Event) bool { return e.Kind != MessageSent }))
		}
		want := messages(h.events)
		if got := messages(h.liveEvents(reader)); !slices.Equal(got, want) {
			t.Errorf("%d live messages, want %d", len(got), len(want))
		}
		if got := messages(resumed); !slices.Equal(got, want) {
			t.Errorf("%d stored messages, want %d", len(got), len(want))
		}
		h.checkArchive(h.newView(), reader)
	})
}

// TestArchive_ManyMissed: a subscriber that has missed more archived rooms than
// a backlog holds receives all messages in order.
func TestArchive_ManyMissed(t *testing.T) {
	heavy.Only(t)
	limitActiveRooms(t, 5)
	h := newHarness(t)
	alice := h.addUser("alice")
	from := cursor.EndOf(h.index)
	rooms := h.createRooms(alice, maxBacklogArchived*3/2)

	var sends []*Command
	for _, room := range slices.Backward(rooms) {
		sends = append(sends, h.newCommand(alice, nil, &SendMessage{Target: ToRoom(room), Text: "x"}))
	}
	h.applyEntry(sends...)

	events := h.eventsSince(alice.Account, from, 256)
	checkOrder(t, events)
	counts := map[Kind]int{}
	for _, e := range events {
		counts[e.Kind]++
	}
	if counts[MessageSent] != len(rooms) || counts[MemberChanged] != len(rooms) {
		t.Errorf("the events by kind are %v, want %d messages and joins", counts, len(rooms))
	}
}

// TestArchive_OldCursor: a page examines a limited number of archived rooms. No
// message is lost or doubled if rooms are restored and archived between pages.
func TestArchive_OldCursor(t *testing.T) {
	limitActiveRooms(t, 2)
	h := newHarness(t)
	alice := h.addUser("alice")
	rooms := h.createRooms(alice, 10*archiveStepsPerEvent)
	from := cursor.EndOf(h.index)
	send := func(room uint64) { h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"}) }
	for _, room := range rooms {
		send(room)
	}

	var b Backlog
	var events []Event
	const changes = 30
	for i, more := 0, true; more; i++ {
		if i < changes {
			send(rooms[i*7%len(rooms)])
		}
		v := h.newView()
		reads := 0
		countReads(v, &reads)
		page, to, hasMore, err := v.EventsSince(alice.Account, from, 1, &b)
		if err != nil || reads > 2*len(rooms) {
			t.Fatalf("page %d: %d reads, %v", i, reads, err)
		}
		events = append(events, page...)
		from = to
		more = hasMore
	}

	events = slices.DeleteFunc(events, func(e Event) bool { return e.Kind != MessageSent })
	checkOrder(t, events)
	if want := len(rooms) + changes; len(events) != want {
		t.Errorf("got %d messages, want %d", len(events), want)
	}
}

// TestArchive_Choice: a full list loses a room that is read before an unread
// one, a favorite last, and of equal rooms the one with the oldest message.
func TestArchive_Choice(t *testing.T) {
	limitActiveRooms(t, 4)
	h := newHarness(t)
	alice := h.addUser("alice")
	r := h.createRooms(alice, 4)
	h.mustApply(alice, &UpdateNotificationSettings{Room: r[0], Settings: &NotificationSettings{Favorite: true}})
	h.mustApply(alice, &UpdateNotificationSettings{Room: r[1], Settings: &NotificationSettings{MarkedUnread: true}})
	h.nowMS++
	h.mustApply(alice, &SendMessage{Target: ToRoom(r[2]), Text: "x"})

	r = append(r, h.createRooms(alice, 1)...)
	h.checkActive(alice, r[0], r[1], r[2], r[4])
	r = append(r, h.createRooms(alice, 1)...)
	h.checkActive(alice, r[0], r[1], r[4], r[5])
}

// TestArchive_Restore: which commands make an archived room active, and that
// the room then has its unread messages and its hidden history.
func TestArchive_Restore(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	room := h.mustApply(alice, &CreateRoom{Name: "room", Rules: &Rules{HideHistory: true}}).Room
	send := &SendMessage{Target: ToRoom(room), Text: "x"}
	h.mustApply(alice, send)
	h.mustApply(bob, &JoinRoom{Room: room})
	h.mustApply(alice, send)

	h.mustApply(bob, &ArchiveRoom{Room: room})
	archived := cursor.EndOf(h.index)
	h.mustApply(alice, &React{Room: room, Seq: 2, Key: "x"})
	h.mustApply(alice, &SetRole{Room: room, Name: "bob", Role: RoleModerator})
	h.mustApply(alice, &UpdateMessage{Room: room, Seq: 2, Text: "y"})
	h.checkActive(bob)
	if events := h.eventsSince(bob.Account, archived, 10); len(events) > 0 {
		t.Errorf("an archived room has the events %v", formatEvents(events))
	}
	if badge, err := badgeOf(h.newView(), bob.Account, h.nowMS); badge != 0 || err != nil {
		t.Errorf("the badge is %d, %v", badge, err)
	}

	for _, restore := range []func(){
		func() { h.mustApply(alice, send) },
		func() { h.mustApply(alice, &SendMessage{Target: ToRoom(room), ThreadRoot: 2, Text: "x"}) },
		func() { h.mustApply(alice, &UpdateMessage{Room: room, Seq: 2, Text: "y", Mentions: []string{"bob"}}) },
		func() { h.mustApply(bob, &JoinRoom{Room: room}) },
		func() { h.mustApply(bob, &SendMessage{Target: ToRoom(room), ThreadRoot: 2, Text: "x"}) },
	} {
		restore()
		h.checkActive(bob, room)
		if r, err := h.newView().Room(bob.Account, room); err != nil || r.Unread != 2 || r.Archived {
			t.Errorf("the room is %+v, %v", r, err)
		}
		h.mustApply(bob, &ArchiveRoom{Room: room})
	}
	h.checkRejected(bob, nil, &React{Room: room, Seq: 1, Key: "x"}, chaterr.ErrNoSuchMessage)
}

// TestArchive_Strangers: direct rooms that others open displace none of the
// rooms of an account. A direct room that is left stays away if its peer is
// blocked.
func TestArchive_Strangers(t *testing.T) {
	limitActiveRooms(t, 2)
	h := newHarness(t)
	alice := h.addUser("alice")
	own := h.createRooms(alice, 1)[0]

	var direct []uint64
	var stranger Actor
	for i := range 6 {
		h.nowMS++
		stranger = h.addUser(fmt.Sprint("stranger", i))
		direct = append(direct, h.mustApply(stranger, &SendMessage{Target: ToUser("alice"), Text: "x"}).Room)
		if i == 0 {
			h.mustApply(alice, &SendMessage{Target: ToRoom(direct[0]), Text: "x"})
		}
	}
	h.checkActive(alice, own, direct[0], direct[4], direct[5])

	h.mustApply(alice, &BlockAccount{Name: "stranger5"})
	h.mustApply(alice, &LeaveRoom{Room: direct[5]})
	h.checkRejected(stranger, nil, &SendMessage{Target: ToUser("alice"), Text: "x"}, chaterr.ErrNotAccepted)
	h.mustApply(stranger, &OpenDirectRoom{Name: "alice"})
	h.checkActive(alice, own, direct[0], direct[4])

	h.mustApply(alice, &OpenDirectRoom{Name: "stranger1"})
	h.checkActive(alice, direct[0], direct[1], direct[4])
}

// TestArchive_Blocked: a blocked account restores a shared room for the other
// members only.
func TestArchive_Blocked(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	mallory := h.addUser("mallory")
	room := h.mustApply(mallory, &CreateRoom{Name: "room"}).Room
	h.mustApply(alice, &JoinRoom{Room: room})
	h.mustApply(bob, &JoinRoom{Room: room})
	h.mustApply(alice, &BlockAccount{Name: "mallory"})
	h.mustApply(alice, &ArchiveRoom{Room: room})

	for _, c := range []proto.Message{
		&SendMessage{Target: ToRoom(room), Text: "x"},
		&SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x"},
		&UpdateMessage{Room: room, Seq: 1, Text: "y", MentionsEveryone: true},
	} {
		h.mustApply(bob, &ArchiveRoom{Room: room})
		h.mustApply(mallory, c)
		h.checkActive(alice)
		h.checkActive(bob, room)
	}

	h.mustApply(bob, &SendMessage{Target: ToRoom(room), Text: "x"})
	h.checkActive(alice, room)
}

// TestArchive_ImportedDirectRoom: other users displace an imported direct room
// for neither of its users.
func TestArchive_ImportedDirectRoom(t *testing.T) {
	limitActiveRooms(t, 1)
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	stranger := h.addUser("stranger")
	room := h.mustApply(Actor{}, &ImportMessages{
		Direct:   []uint32{0, 1},
		Users:    []*ImportedUser{{Name: "alice"}, {Name: "bob"}},
		Messages: []*ImportedMessage{{Key: 1, Sender: 1, TimeMs: 1000, Text: "x"}},
	}).Room
	h.checkActive(alice, room, h.mustApply(stranger, &OpenDirectRoom{Name: "alice"}).Room)
	h.checkActive(bob, room, h.mustApply(stranger, &OpenDirectRoom{Name: "bob"}).Room)
}

// TestArchive_LargeRooms: large rooms are not archived and have a limit. If too
// many rooms grow large, the active rooms still have a bound.
func TestArchive_LargeRooms(t *testing.T) {
	limitActiveRooms(t, 1)
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	var room uint64
	grow := addTestCommand(t, h, alice, func(x *tx) {
		rec := x.room(room)
		rec.Members += MaxArchiveMembers
		x.put(roomKey(room), rec)
	})
	grow.OperationId = nil

	var rooms []uint64
	for i := range 3 {
		room = h.mustApply(alice, &CreateRoom{Name: fmt.Sprint("room", i)}).Room
		rooms = append(rooms, room)
		h.applyEntry(grow)
	}
	h.checkActive(alice, rooms[0], rooms[2])
	h.checkRejected(alice, nil, &ArchiveRoom{Room: rooms[0]}, chaterr.ErrLimit)

	h.mustApply(bob, &JoinRoom{Room: rooms[1]})
	h.checkRejected(bob, nil, &JoinRoom{Room: rooms[0]}, chaterr.ErrLimit)
	h.checkRejected(Actor{}, nil, &AdminSetRole{Room: rooms[0], Name: "bob", Role: RoleMember}, chaterr.ErrLimit)

	room = h.mustApply(Actor{}, &EnsureRoom{Key: "large"}).Room
	h.applyEntry(grow)
	h.checkRejected(Actor{}, nil, &EnsureRoom{Key: "large", Members: []string{"bob"}}, chaterr.ErrLimit)

	h.checkActive(bob, rooms[1], h.createRooms(bob, 2)[1])
	h.mustApply(bob, &SendMessage{Target: ToRoom(rooms[1]), Text: "x"})
	h.checkActive(alice, rooms[0], rooms[1])
	h.mustApply(bob, &JoinRoom{Room: h.mustApply(alice, &CreateRoom{Name: "small"}).Room})
}

// TestRevokeInRooms: the leader continues in the rooms of a disabled or deleted
// account that the command has not reached. Invitations are void immediately.
func TestRevokeInRooms(t *testing.T) {
	limitActiveRooms(t, 2)
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	h.addUser("carol")
	last := h.createRooms(alice, maxRevokedRooms+1)[maxRevokedRooms]
	h.mustApply(Actor{}, &AdminSetRole{Room: last, Name: "carol", Role: RoleMember})
	h.mustApply(alice, &SetRole{Room: last, Name: "bob", Role: RoleInvited})
	if data, _, err := h.newView().Viewer(alice.Account, SeesMembers).Sees(h.newView().accountID("carol")); !data || err != nil {
		t.Errorf("alice shares no room with carol: %v", err)
	}

	finish := func() {
		t.Helper()
		commands, err := h.newView().Revocations()
		if err != nil || len(commands) != 1 {
			t.Fatalf("the revocations are %v, %v", commands, err)
		}
		h.mustApply(Actor{}, commands[0])
		if commands, err = h.newView().Revocations(); err != nil || len(commands) != 0 {
			t.Fatalf("then the revocations are %v, %v", commands, err)
		}
	}

	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", Disabled: new(true), EndSessions: true})
	if err := Err(h.apply(bob, nil, &JoinRoom{Room: last})); err == nil {
		t.Error("the invitation of a disabled account is valid")
	}
	finish()
	if !h.newView().storedMember(bob.Account, last).InvitationSuspended {
		t.Error("bob has not learned that the invitation is suspended")
	}

	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "alice"})
	finish()
	if v := h.newView(); v.room(last).Members != 1 || v.room(last).Owner != v.accountID("carol") {
		t.Errorf("the last room is %v", v.room(last))
	}
}

// roomReads are the reads with which a client starts.
var roomReads = map[string]func(v *View, account uint64) error{
	"subscribe": func(v *View, account uint64) error {
		_, _ = v.RoomsOf(account) // EventsSince returns the error
		_, _, _, err := v.EventsSince(account, cursor.EndOf(v.Applied()), 256, new(Backlog))
		return err
	},
	"first page": func(v *View, account uint64) error {
		_, err := v.Rooms(account, roomOrder(v, account), 50, func(Room) bool { return true })
		return err
	},
	"badge": func(v *View, account uint64) error {
		_, err := badgeOf(v, account, 0)
		return err
	},
}

// TestArchive_Reads: archived rooms add nothing to the reads of a client that
// starts.
func TestArchive_Reads(t *testing.T) {
	limitActiveRooms(t, 10)
	h := newHarness(t)
	few := h.addUser("few")
	many := h.addUser("many")
	h.createRooms(few, 10)
	h.createRooms(many, 100)

	for name, read := range roomReads {
		count := func(a Actor) int {
			v := h.newView()
			reads := &readCounter{Reader: v.store}
			v.store = reads
			v.shared = nil
			countReads(v, &reads.n)
			assert.NoError(t, read(v, a.Account))
			return reads.n
		}
		if got, want := count(many), count(few); got != want {
			t.Errorf("%s: %d reads, want %d", name, got, want)
		}
	}
}

// BenchmarkManyRooms measures the reads of a client that starts, for accounts
// with 1,000 and with 100,000 rooms. Each room has a message. A cold read finds
// nothing in the cache of views.
func BenchmarkManyRooms(b *testing.B) {
	for _, count := range []int{1000, 100_000} {
		b.Run(fmt.Sprint(count), func(b *testing.B) {
			h := newHarness(b)
			h.state.cache.limit = cacheGenerationBytes
			seller := h.addUser("seller")
			for range count / 500 {
				var sends []*fsmpb.Command
				for _, room := range h.createRooms(seller, 500) {
					sends = append(sends, h.newCommand(seller, nil, &SendMessage{Target: ToRoom(room), Text: "x"}))
				}
				h.applyEntry(sends...)
				h.events = nil
				h.log = nil
			}
			assert.NoError(b, h.db.Flush())

			for _, name := range []string{"subscribe", "first page", "badge"} {
				for _, cache := range []string{"warm", "cold"} {
					b.Run(name+"/"+cache, func(b *testing.B) {
						for b.Loop() {
							if cache == "cold" {
								h.state.shared = newSharedReads()
							}
							v, err := h.state.NewView(func() {})
							assert.NoError(b, err)
							err = roomReads[name](v, seller.Account)
							closeErr := v.Close()
							assert.NoError(b, errors.Join(err, closeErr))
						}
					})
				}
			}
		})
	}
}

// TestArchive_RestoreCounts checks that the rate limit of a sender includes the
// work to restore the members of a room.
func TestArchive_RestoreCounts(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	names := []string{"alice", "bob", "carol", "dave"}
	others := []Actor{h.addUser("bob"), h.addUser("carol"), h.addUser("dave")}
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: names}).Room
	for _, a := range others {
		h.mustApply(a, &ArchiveRoom{Room: room})
	}

	send := &SendMessage{Target: ToRoom(room), Text: "x"}
	first := h.mustApply(alice, send)
	second := h.mustApply(alice, send)
	if first.ExtraBytes < 2<<10 || second.ExtraBytes > 0 {
		t.Errorf("got %d and %d extra bytes, want some only for the first message", first.ExtraBytes, second.ExtraBytes)
	}
}
