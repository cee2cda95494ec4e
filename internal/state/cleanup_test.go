package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/randomized"
)

// TestTrimRoom_Mentions: a command removes fewer messages if they are in many
// lists, so that it takes little time.
func TestTrimRoom_Mentions(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	send := &SendMessage{Target: ToRoom(room), Text: "x"}
	for i := range MaxMentions {
		send.Mentions = append(send.Mentions, fmt.Sprint("user", i))
		h.mustApply(h.addUser(send.Mentions[i]), &JoinRoom{Room: room})
	}

	const messages = 30
	before := h.countMessageLists()
	for range messages {
		h.mustApply(alice, send)
	}

	steps := 0
	for removed := uint64(0); removed < messages+1; steps++ {
		removed = h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: messages + 1}).Seq
	}
	if want := messages * MaxMentions / maxCleanup; steps != want {
		t.Errorf("%d steps, want %d", steps, want)
	}
	if n := h.countMessageLists() - before; n != 0 {
		t.Errorf("the lists have %d entries of messages", n)
	}
}

// countMessageLists returns the number of entries in all lists, except those
// that belong to memberships.
func (h *harness) countMessageLists() (n int) {
	h.newView().scanPrefix(kindPrefix(keyList), func(k, _ []byte) bool {
		if !isInList(k, listRooms) && !isInList(k, listAppeared) {
			n++
		}
		return true
	})
	return n
}

// TestTrimRoom_BlockReads: a command reads each block of messages once, and not
// once for each message.
func TestTrimRoom_BlockReads(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	for range MaxTrim {
		h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})
	}
	assert.NoError(t, h.db.Flush())

	before := h.db.Metrics().BlockCache
	first := h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: MaxTrim + 1}).Seq
	after := h.db.Metrics().BlockCache
	if reads := after.Hits + after.Misses - before.Hits - before.Misses; first != MaxTrim+1 || reads > MaxTrim/5 {
		t.Errorf("%d block reads for %d messages, want at most %d for %d", reads, first-1, MaxTrim/5, MaxTrim)
	}
}

// TestTrimRoom_SameBatch: a command removes the list entries of messages that
// its own batch has changed or added.
func TestTrimRoom_SameBatch(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	room := h.mustApply(alice, &CreateRoom{Name: "room"}).Room
	before := h.countMessageLists()
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "x"})

	results := h.applyEntry(
		h.newCommand(alice, nil, &DeleteMessages{Room: room, Seqs: []uint64{1}}),
		h.newCommand(alice, nil, &SendMessage{Target: ToRoom(room), Text: "x", Silent: true}),
		h.newCommand(Actor{}, nil, &TrimRoom{Room: room, FirstSeq: 3}),
	)
	if entries, messages := h.countMessageLists()-before, h.countRecords(keyMessage); results[2].Seq != 3 || entries+messages != 0 {
		t.Errorf("%d list entries and %d messages remain after %v", entries, messages, results)
	}
}

// TestFindChange: a command with many writes reads the last value of each
// record.
func TestFindChange(t *testing.T) {
	rnd := randomized.Rand(t)
	last := map[string]string{}
	r := reader{}
	for range 10 * maxUnindexed {
		k := fmt.Sprint(rnd.IntN(200))
		v := fmt.Sprint(rnd.Int())
		r.changes = append(r.changes, change{key: []byte(k), value: []byte(v)})
		last[k] = v

		k = fmt.Sprint(rnd.IntN(200))
		c := r.findChange([]byte(k))
		want, isWritten := last[k]
		if (c != nil) != isWritten || (isWritten && string(c.value) != want) {
			t.Fatalf("%d changes: record %s is %v, want %q", len(r.changes), k, c, last[k])
		}
	}
}

// TestDeleteRoom_Retention: a deleted room does not stay in the list of rooms
// that the leader trims.
func TestDeleteRoom_Retention(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	retention := MinRetention.Milliseconds()
	room := h.mustApply(alice, &CreateRoom{Name: "room", Rules: &Rules{RetentionMs: &retention}}).Room
	if rooms, err := h.newView().RoomsWithRetention(0); err != nil || len(rooms) != 1 {
		t.Errorf("before: %v, %v", rooms, err)
	}
	h.mustApply(alice, &DeleteRoom{Room: room})
	if rooms, err := h.newView().RoomsWithRetention(0); err != nil || len(rooms) != 0 {
		t.Errorf("after: %v, %v", rooms, err)
	}
}

// TestDeleteAccount_DirectRooms: a direct room is deleted with its last account,
// also if the account has more rooms than one command examines.
func TestDeleteAccount_DirectRooms(t *testing.T) {
	for _, earlierRooms := range []int{0, maxRevokedRooms} {
		h := newHarness(t)
		alice := h.addUser("alice")
		bob := h.addUser("bob")
		for range earlierRooms {
			h.mustApply(bob, &CreateRoom{Name: "room", Kind: PrivateRoom})
		}
		direct := h.mustApply(alice, &OpenDirectRoom{Name: "bob"}).Room
		notes := h.mustApply(bob, &OpenDirectRoom{Name: "bob"}).Room

		h.mustApply(alice, &DeleteAccount{PasswordVersion: 1})
		if r, err := h.newView().Room(bob.Account, direct); err != nil || r.Members != 2 {
			t.Errorf("the direct room is %+v, %v", r, err)
		}

		h.mustApply(bob, &DeleteAccount{PasswordVersion: 1})
		h.mustApply(Actor{}, &CleanRevocation{Account: bob.Account})
		deleted, err := h.newView().DeletedRooms()
		if !slices.Contains(deleted, direct) || !slices.Contains(deleted, notes) || h.countRecords(keyDirect) != 0 {
			t.Errorf("with %d earlier rooms, a direct room remains: %v", earlierRooms, err)
		}
	}
}

// TestAdminDeleteRoom_Direct: the users of a deleted direct room can begin a new
// room, which neither the cleanup nor a repeated import changes.
func TestAdminDeleteRoom_Direct(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	bob := h.addUser("bob")
	history := &ImportMessages{Users: []*ImportedUser{{Name: "alice"}, {Name: "bob"}}, Direct: []uint32{0, 1}}
	old := h.mustApply(Actor{}, history).Room

	var users []string
	_, err := h.newView().ManagedRooms(0, 0, 10, nil, func(r Room) bool {
		users = r.OtherMembers
		return true
	})
	if !slices.Equal(users, []string{"alice", "bob"}) {
		t.Errorf("the list has a room of %q, %v", users, err)
	}

	h.mustApply(Actor{}, &AdminDeleteRoom{Room: old})
	h.checkRejected(Actor{}, nil, &AdminDeleteRoom{Room: old}, chaterr.ErrNoSuchRoom)
	next := h.mustApply(alice, &OpenDirectRoom{Name: "bob"}).Room
	for range 2 {
		h.mustApply(Actor{}, &CleanRoom{Room: old})
	}
	if got := h.mustApply(bob, &OpenDirectRoom{Name: "alice"}).Room; got != next || got == old {
		t.Errorf("bob has room %d, want %d after %d", got, next, old)
	}
	if got := h.mustApply(Actor{}, history).Room; got != 0 {
		t.Errorf("the second import has used room %d", got)
	}
}
