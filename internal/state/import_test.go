package state

import (
	"errors"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// oldMessages returns an import in which ada sends a message, ben replies in
// its thread, and cy reacts to the reply. Only alice is a member.
func oldMessages() *ImportMessages {
	return &ImportMessages{
		Name:    "old",
		Public:  true,
		Members: []uint32{3},
		Users:   []*ImportedUser{{Name: "ada"}, {Name: "ben"}, {Name: "cy"}, {Name: "alice"}},
		Messages: []*ImportedMessage{
			{Key: 1, Sender: 0, TimeMs: 1000, Text: "root", Mentions: []string{"alice"}},
			{
				Key:        2,
				Sender:     1,
				TimeMs:     3000,
				Text:       "reply",
				ThreadRoot: 1,
				Reactions:  []*ImportedReaction{{Key: "ok", Users: []uint32{2}}},
			},
		},
	}
}

func TestImportMessages_Outcomes(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	c := oldMessages()
	room := h.mustApply(Actor{}, c).Room
	expect := func(m *ImportedMessage, want ImportOutcome) {
		t.Helper()
		m.Text = "x"
		c.Messages = []*ImportedMessage{m}
		if got := h.mustApply(Actor{}, c).ImportOutcomes[0]; got != want {
			t.Errorf("%v: got %v, want %v", m, got, want)
		}
	}

	expect(&ImportedMessage{Key: 1, TimeMs: 5000}, ImportExists)
	expect(&ImportedMessage{Key: 3, TimeMs: 999}, ImportOutOfOrder)
	expect(&ImportedMessage{Key: 3, TimeMs: 2999, ThreadRoot: 1}, ImportOutOfOrder)
	expect(&ImportedMessage{Key: 3, TimeMs: h.nowMS + 1}, ImportFromFuture)
	expect(&ImportedMessage{Key: 3, TimeMs: 2000, ReplyTo: 2}, ImportWithoutReply)
	expect(&ImportedMessage{Key: 4, TimeMs: 1999, ThreadRoot: 3}, ImportOutOfOrder)
	expect(&ImportedMessage{Key: 4, TimeMs: 2000, ThreadRoot: 9}, ImportWithoutThread)
	expect(&ImportedMessage{Key: 5, TimeMs: 3000, ThreadRoot: 2, ReplyTo: 2}, ImportAdded)

	h.mustApply(alice, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "live"})
	expect(&ImportedMessage{Key: 6, TimeMs: 4000, ThreadRoot: 1}, ImportLive)
	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "live"})
	expect(&ImportedMessage{Key: 6, TimeMs: 4000}, ImportLive)
	h.mustApply(alice, &DeleteMessages{Room: room, Seqs: []uint64{1}})
	expect(&ImportedMessage{Key: 1, TimeMs: 1000}, ImportExists)
	h.checkUsage()

	h.mustApply(Actor{}, &AdminUpdateAccount{Name: "alice", Operator: new(true)})
	h.checkRejected(alice, nil, c, chaterr.ErrNotAllowed)
	c.Messages[0].Sender = 4
	h.checkRejected(Actor{}, nil, c, chaterr.ErrInvalid)

	h.mustApply(alice, &DeleteRoom{Room: room})
	for range 4 {
		h.mustApply(Actor{}, &CleanRoom{Room: room})
	}
	if n := h.countRecords(keyImported); n != 0 {
		t.Errorf("the deleted room has left %d records of its import", n)
	}
}

// TestImportMessages_Expired repeats an import whose messages have expired,
// together with their keys. They must not return.
func TestImportMessages_Expired(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	c := oldMessages()
	room := h.mustApply(Actor{}, c).Room
	h.mustApply(alice, &UpdateRoom{Room: room, Rules: &Rules{RetentionMs: new(int64(60_000))}})
	thread := h.newView().message(room, 1).Thread
	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 2})
	h.mustApply(Actor{}, &TrimRoom{Room: thread, FirstSeq: 2})

	c.Messages = append(c.Messages, &ImportedMessage{Key: 3, TimeMs: h.nowMS, Text: "new"})
	want := []ImportOutcome{ImportExists, ImportExists, ImportAdded}
	if got := h.mustApply(Actor{}, c).ImportOutcomes; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestImportMessages_DeletedRoom repeats an import after its room was deleted.
// Only another name or key brings the messages back.
func TestImportMessages_DeletedRoom(t *testing.T) {
	for _, key := range []string{"", "key"} {
		h := newHarness(t)
		c := oldMessages()
		c.RoomKey = key
		room := h.mustApply(Actor{}, c).Room

		h.mustApply(Actor{}, &AdminDeleteRoom{Room: room})
		for range 5 { // before, during and after the cleanup
			r := h.mustApply(Actor{}, c)
			if r.Room != 0 || !slices.Equal(r.ImportOutcomes, []ImportOutcome{ImportRoomDeleted, ImportRoomDeleted}) {
				t.Fatalf("key %q: got %v, want no room and no messages", key, r)
			}
			h.mustApply(Actor{}, &CleanRoom{Room: room})
		}

		c.Name = "other"
		c.RoomKey = key + key
		if r := h.mustApply(Actor{}, c); r.ImportOutcomes[0] != ImportAdded {
			t.Errorf("key %q: got %v for another room, want its messages", key, r)
		}
	}
}

// TestImportMessages_ErasedUser repeats the imports of a public, an empty and a
// direct room after one of their users was erased.
func TestImportMessages_ErasedUser(t *testing.T) {
	h := newHarness(t)
	ada := h.addUser("ada")
	public := oldMessages()
	empty := oldMessages()
	direct := oldMessages()
	empty.Name = "empty"
	empty.Members = []uint32{1, 0}
	empty.Messages = nil
	direct.Name = ""
	direct.Members = nil
	direct.Direct = []uint32{0, 1}
	imports := []*ImportMessages{public, empty, direct}
	for _, c := range imports {
		h.mustApply(Actor{}, c)
	}

	h.mustApply(ada, &DeleteAccount{PasswordVersion: 1, Erase: true})
	rooms := h.countRecords(keyRoom)
	direct.Direct = []uint32{1, 0}
	for i, c := range imports {
		if r := h.mustApply(Actor{}, c); slices.Contains(r.ImportOutcomes, ImportAdded) {
			t.Errorf("import %d has added messages again: %v", i, r)
		}
		if h.newView().accountID("ada") != 0 || h.countRecords(keyRoom) != rooms {
			t.Fatalf("import %d has created the account or a room again", i)
		}
	}
}

// TestImportMessages_Quiet checks that an import causes the same events for
// live and resumed subscribers, none for sinks, and nothing unread.
func TestImportMessages_Quiet(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	h.addSink("sink")
	room := h.mustApply(Actor{}, oldMessages()).Room

	for _, events := range [][]Event{h.events, h.eventsSince(alice.Account, Position{}, 10)} {
		if len(events) != 2 || events[0].Kind != MemberChanged || events[1].Kind != RoomChanged || !events[1].Imported {
			t.Errorf("got the events %+v, want MemberChanged and RoomChanged", events)
		}
	}
	if events := h.waitingEvents("sink"); len(events) > 0 {
		t.Errorf("the sink gets %+v", events)
	}

	v := h.newView()
	if r, err := v.Room(alice.Account, room); err != nil || r.Unread+r.UnreadMentions > 0 || r.ReadSeq != 1 {
		t.Errorf("got %+v, %v, want nothing unread", r, err)
	}
	if events := h.eventsSince(v.accountID("ben"), Position{}, 10); len(events) > 0 {
		t.Errorf("a sender who is not a member gets %+v", events)
	}
}

// TestImportMessages_Export checks that the export finds what accounts have
// written before they existed, in a room of which they never were members.
func TestImportMessages_Export(t *testing.T) {
	h := newHarness(t)
	h.mustApply(Actor{}, oldMessages())

	v := h.newView()
	for name, want := range map[string]string{"ada": "root", "ben": "reply", "cy": "ok"} {
		var got []string
		_, err := v.Export(v.accountID(name), ExportCursor{Index: h.index}, func(item any) bool {
			switch item := item.(type) {
			case Message:
				got = append(got, item.Text)
			case OwnReactions:
				got = append(got, item.Keys...)
			}
			return true
		})
		if err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, want)
		}
	}
}

// TestImportMessages_ReleasedUser checks that nothing confirms the name of an
// erased user after an operator has released it.
func TestImportMessages_ReleasedUser(t *testing.T) {
	h := newHarness(t)
	c := oldMessages()
	c.Name = ""
	c.Members = nil
	c.Direct = []uint32{0, 1}
	h.mustApply(Actor{}, c)

	k := userSourceKey(h.state.meta, c.Users[0])
	if slices.Equal(k, userSourceKey(&fsmpb.Meta{FirstClusterId: "other"}, c.Users[0])) {
		t.Error("the key has no salt")
	}

	h.mustApply(Actor{}, &AdminDeleteAccount{Name: "ada", Erase: true})
	h.mustApply(Actor{}, &ExpireNames{BeforeMs: h.nowMS + 1})
	h.addUser("ada")
	assert.NoError(t, h.state.ResetForNewCluster(NewCluster{ID: "restored", NowMS: h.nowMS}))
	if r := h.mustApply(Actor{}, c); r.ImportOutcomes[0] != ImportRoomDeleted {
		t.Errorf("got %v, want no messages for the new account with the name", r)
	}

	h.mustApply(Actor{}, &AdminReleaseName{Skeleton: "ada"})
	if h.newView().has(k) {
		t.Error("the record of the user remains")
	}
}

// TestImportMessages_Filter checks that the filter never takes a key for new
// that was added before the filter existed.
func TestImportMessages_Filter(t *testing.T) {
	h := newHarness(t)
	c := oldMessages()
	other := oldMessages()
	room := h.mustApply(Actor{}, c).Room

	filter := &h.state.importFilter
	if filter.isNew(room, 1) || !filter.isNew(room, 3) {
		t.Error("the filter does not tell a new key from an old one")
	}

	h.nowMS += importFilterTime.Milliseconds() + 1
	h.addUser("dora")
	if filter.words != nil {
		t.Error("the filter keeps its memory")
	}

	other.Name = "other"
	h.mustApply(Actor{}, other)
	if r := h.mustApply(Actor{}, c); slices.Contains(r.ImportOutcomes, ImportAdded) {
		t.Errorf("got %v, want no new messages", r)
	}
}

func TestImportMessages_Pins(t *testing.T) {
	h := newHarness(t)
	c := oldMessages()
	var got []ImportOutcome
	for first := range uint64(2) {
		c.Messages = nil
		for i := range uint64(MaxPins/2 + 1) {
			c.Messages = append(c.Messages, &ImportedMessage{Key: 1 + first + 2*i, TimeMs: 1, Text: "x", Pinned: true})
		}
		got = append(got, h.mustApply(Actor{}, c).ImportOutcomes...)
	}
	if i := slices.Index(got, ImportWithoutPin); i != MaxPins {
		t.Errorf("got %d pins, want %d", i, MaxPins)
	}
}

func TestView_CheckImport(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	c := oldMessages()
	expect := func(want ...ImportOutcome) {
		t.Helper()
		if got, err := h.newView().CheckImport(c); err != nil || !slices.Equal(got, want) {
			t.Errorf("got %v, %v, want %v", got, err, want)
		}
	}

	expect(ImportAdded, ImportAdded)
	room := h.mustApply(Actor{}, c).Room
	c.Messages[1].Key = 3
	c.Messages[1].TimeMs = 2000
	expect(ImportExists, ImportOutOfOrder)

	h.mustApply(alice, &SendMessage{Target: ToRoom(room), Text: "live"})
	expect(ImportExists, ImportLive)
	h.mustApply(alice, &DeleteRoom{Room: room})
	expect(ImportRoomDeleted, ImportRoomDeleted)

	c.Name = "0ld"
	c.Skeleton = "old"
	if _, err := h.newView().CheckImport(c); !errors.Is(err, chaterr.ErrNameTaken) {
		t.Errorf("got %v, want ErrNameTaken", err)
	}
}

// TestImportMessages_DisabledGuest: only a guest that can expire is listed for
// the expiry. The leader would find any other one again and again.
func TestImportMessages_DisabledGuest(t *testing.T) {
	h := newHarness(t)
	h.mustApply(Actor{}, &ImportMessages{
		Users:    []*ImportedUser{{Name: "disabled"}, {Name: "idle"}},
		Accounts: []*ImportedAccount{{User: 0, Kind: Guest, Disabled: true}, {User: 1, Kind: Guest}},
	})

	v := h.newView()
	expired, err := v.ExpiredGuests(h.nowMS+2*GuestLifetime.Milliseconds(), 10)
	assert.NoError(t, err)
	assert.Equal(t, []uint64{v.accountID("idle")}, expired)
}

// TestExportAccount_Undecided: an account that the application has created for a
// visitor can still become that of a guest after a move.
func TestExportAccount_Undecided(t *testing.T) {
	h := newHarness(t)
	h.mustApply(Actor{}, &RegisterAccount{Name: "visitor", PasswordHash: noPassword})
	exported, _, err := h.newView().ExportAccountByName("visitor")
	assert.NoError(t, err)

	h.mustApply(Actor{}, &ImportMessages{
		Users:    []*ImportedUser{{Name: "moved"}},
		Accounts: []*ImportedAccount{{Kind: exported.Kind}},
	})
	h.mustApply(Actor{}, &SetHostProfile{Account: h.newView().accountID("moved"), Kind: Guest})
}

// TestImportMessages_RootExpires: the replies to a root that expires during the
// import stay in a thread, and do not displace the later messages of the room.
func TestImportMessages_RootExpires(t *testing.T) {
	h := newHarness(t)
	retention := MinRetention.Milliseconds()
	c := &ImportMessages{
		RoomKey:  "key",
		Details:  &ImportedDetails{Rules: &Rules{RetentionMs: &retention}},
		Messages: []*ImportedMessage{{Key: 1, System: true, TimeMs: h.nowMS - 3*retention, Text: "expired"}},
	}
	room := h.mustApply(Actor{}, c).Room
	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 2})

	c.Messages = []*ImportedMessage{
		{Key: 2, System: true, TimeMs: h.nowMS - 2*retention, Text: "expired root"},
		{Key: 3, System: true, TimeMs: h.nowMS, Text: "reply", ThreadRoot: 2},
		{Key: 4, System: true, TimeMs: h.nowMS - 1, Text: "next message"},
	}
	assert.Equal(t, []ImportOutcome{ImportExists, ImportAdded, ImportAdded}, h.mustApply(Actor{}, c).ImportOutcomes)
	assert.Equal(t, slices.Repeat([]ImportOutcome{ImportExists}, 3), h.mustApply(Actor{}, c).ImportOutcomes)

	v := h.newView()
	assert.Equal(t, "reply", v.message(v.message(room, 2).Thread, 1).Text)
}

// TestImportMessages_FirstVisible: the time of a member's first message counts
// only if that message is gone. After a reset of the clock, it can be earlier
// than that of hidden messages.
func TestImportMessages_FirstVisible(t *testing.T) {
	h := newHarness(t)
	c := &ImportMessages{RoomKey: "key", Users: []*ImportedUser{{Name: "exists"}, {Name: "expired"}}}
	for key := range uint64(4) {
		c.Messages = append(c.Messages, &ImportedMessage{Key: key + 1, System: true, TimeMs: 10 + int64(key), Text: "x"})
	}
	room := h.mustApply(Actor{}, c).Room
	h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 2})

	c.Messages = nil
	c.Memberships = []*ImportedMembership{
		{User: 0, Role: RoleMember, FirstVisible: 4, VisibleTimeMs: 5},
		{User: 1, Role: RoleMember, FirstVisible: 1, VisibleTimeMs: 10},
	}
	h.mustApply(Actor{}, c)

	v := h.newView()
	assert.Equal(t, 3, v.member(v.accountID("exists"), room).JoinedSeq)
	assert.Equal(t, 1, v.member(v.accountID("expired"), room).JoinedSeq)
}
