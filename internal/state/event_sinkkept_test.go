package state

import (
	"fmt"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state/statetest"
)

// cleanRooms does what the leader does about deleted rooms and kept messages.
func (h *harness) cleanRooms() {
	h.t.Helper()
	for {
		v := h.newView()
		rooms := must.Get(v.RoomsToClean(must.Get(v.DeletedRooms())))
		switch {
		case len(rooms) > 0:
			h.mustApply(Actor{}, &CleanRoom{Room: rooms[0]})
		case must.Get(v.HasReleasedMessages(new(ExpiryPosition))):
			h.mustApply(Actor{}, &TrimSinkEvents{})
		default:
			return
		}
	}
}

// describeMessages returns the texts in the events of messages.
func describeMessages(events []SinkEvent) (texts []string) {
	for _, e := range events {
		switch m := e.Object.(type) {
		case Message:
			texts = append(texts, m.Text)
		case ChangedMessage:
			texts = append(texts, fmt.Sprintf("%d changed to %q", m.Seq, m.Text))
		}
	}
	return texts
}

// A bot is still writing when the room of a match is deleted.
func TestSinkEvents_OpenMessageOfDeletedRoom(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		ada := h.addUser("ada")
		h.addSink("s")
		room := h.mustApply(ada, &CreateRoom{Name: "match"}).Room
		other := h.mustApply(ada, &CreateRoom{Name: "other"}).Room
		h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "root"})
		h.takeEvents("s")

		for text, m := range map[string]*SendMessage{
			"in the room":   {Target: ToRoom(room)},
			"in the thread": {Target: ToRoom(room), ThreadRoot: 1},
			"elsewhere":     {Target: ToRoom(other)},
		} {
			m.Text = text
			m.Stream = true
			h.mustApply(Actor{}, &PostMessage{Sender: "ada", Message: m})
		}
		h.takeEvents("s")
		h.mustApply(ada, &DeleteRoom{Room: room})
		h.cleanRooms()

		var want []string
		if hasLevel {
			want = []string{"in the room", "in the thread"}
		}
		assert.Equal(h.t, want, describeMessages(h.takeEvents("s")))
	})
}

// The sink has passed the last append, and only the interruption is left. It
// keeps the message, also if a new leader proposes one step too many.
func TestSinkEvents_InterruptedMessageIsKept(t *testing.T) {
	h := newHarness(t)
	ada := h.addUser("ada")
	h.addSink("s")
	room := h.mustApply(ada, &CreateRoom{Name: "match"}).Room
	h.mustApply(Actor{}, &PostMessage{Sender: "ada", Message: &SendMessage{Target: ToRoom(room), Text: "open", Stream: true}})
	h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "later"})
	h.takeEvents("s")

	h.mustApply(ada, &DeleteRoom{Room: room})
	h.cleanDeletedRooms()
	assert.Equal(t, []string{"open"}, describeMessages(h.takeEvents("s")))
	h.cleanRooms()
	assert.Zero(t, h.countRecords(keyKeptMessage))
	h.checkUsage()
}

// A room that has lost its last member keeps its name, its messages and those of
// its threads until the slowest sink has received them.
func TestRoomsToClean(t *testing.T) {
	atLevels(t, 4, func(h *harness, _ bool) {
		ada := h.addUser("ada")
		h.addSink("quick")
		h.addSink("slow")
		room := h.mustApply(ada, &CreateRoom{Name: "match", Kind: PrivateRoom}).Room
		h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "root"})
		h.mustApply(ada, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "reply"})
		h.nowMS++
		h.mustApply(ada, &LeaveRoom{Room: room})

		h.nowMS++
		h.takeEvents("quick")
		h.cleanRooms()
		for sink, want := range map[string][]uint64{"quick": nil, "slow": {room}} {
			deleted, _, _ := h.newView().WaitingRemovals(sink, 5)
			assert.Equal(h.t, want, deleted)
		}

		events := h.takeEvents("slow")
		assert.Equal(h.t, []string{"root", "reply", `1 changed to "root"`}, describeMessages(events))
		assert.Equal(h.t, "match", events[0].CurrentRoom.Name)
		assert.False(h.t, slices.ContainsFunc(events, func(e SinkEvent) bool { return e.CurrentRoom.DeleteTimeMS == 0 }))

		h.cleanRooms()
		assert.Zero(h.t, h.countRecords(keyMessage)+h.countRecords(keyKeptMessage))
	})
}

// A sink that has deleted its copy of a room learns of a later erasure, but does
// not get the texts again to which the erased account had reacted.
func TestSinkEvents_ErasureInDeletedRoom(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		ada := h.addUser("ada")
		ben := h.addUser("ben")
		room := h.mustApply(ada, &CreateRoom{Name: "room"}).Room
		h.mustApply(ben, &JoinRoom{Room: room})
		h.addSink("sink")
		h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "stays"})
		h.mustApply(ben, &SendMessage{Target: ToRoom(room), Text: "secret"})
		h.mustApply(ben, &React{Room: room, Seq: 1, Key: "+"})
		h.mustApply(ada, &DeleteRoom{Room: room})

		h.cleanRooms()
		assert.Equal(h.t, hasLevel, h.newView().room(room).Members == 0)
		assert.Equal(h.t, []string{"stays", "secret", `1 changed to "stays"`}, describeMessages(h.takeEvents("sink")))

		h.nowMS++
		h.mustApply(ben, &DeleteAccount{PasswordVersion: 1, Erase: true})
		h.mustApply(Actor{}, &EraseMessages{Account: ben.Account, Room: room, Seqs: []uint64{1, 2}})
		h.cleanRooms()
		assert.Zero(h.t, h.countRecords(keyMessage))
		assert.Equal(h.t, []string{`2 changed to ""`}, describeMessages(h.takeEvents("sink")))
	})
}

// An expired message keeps its file and its charge for a sink. Only the application
// can download that file.
func TestTrimRoom_KeepsForSinks(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		ada := h.addUser("ada")
		room := h.mustApply(ada, &CreateRoom{Name: "room"}).Room
		h.addSink("sink")
		file := h.upload(ada, "image/png", 10)
		h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "photo", Attachments: attach(file)})
		canRead := func(account uint64) bool {
			_, err := h.newView().File(account, file, h.nowMS)
			return err == nil
		}

		h.mustApply(Actor{}, &TrimRoom{Room: room, FirstSeq: 2})
		h.cleanRooms()
		h.checkUsage()
		assert.False(h.t, canRead(ada.Account))
		assert.Equal(h.t, hasLevel, canRead(Host))
		assert.Equal(h.t, hasLevel, slices.Contains(describeMessages(h.takeEvents("sink")), "photo"))

		assert.False(h.t, canRead(Host))
		h.cleanRooms()
		h.checkUsage()
		assert.Zero(h.t, h.countRecords(keyKeptMessage))
		assert.Equal(h.t, fileQueued, h.newView().file(file).Status)
	})
}

// An operator can delete a message at which a sink fails, although members have
// already lost it.
func TestAdminDeleteMessages_StoredForSinks(t *testing.T) {
	for name, remove := range map[string]func(room uint64) proto.Message{
		"deleted": func(room uint64) proto.Message { return &AdminDeleteRoom{Room: room} },
		"expired": func(room uint64) proto.Message { return &TrimRoom{Room: room, FirstSeq: 3} },
	} {
		t.Run(name, func(t *testing.T) {
			atLevels(t, 4, func(h *harness, hasLevel bool) {
				ada := h.addUser("ada")
				room := h.mustApply(ada, &CreateRoom{Name: "room"}).Room
				h.addSink("sink")
				h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "poison"})
				h.mustApply(ada, &SendMessage{Target: ToRoom(room), Text: "stays"})
				h.mustApply(Actor{}, remove(room))

				deletion := &AdminDeleteMessages{Room: room, Seqs: []uint64{1}}
				if hasLevel {
					h.mustApply(Actor{}, deletion)
					h.checkUsage()
					assert.Equal(h.t, []string{"", "stays", `1 changed to ""`}, describeMessages(h.takeEvents("sink")))
					h.cleanRooms()
				}
				h.checkRejected(Actor{}, nil, deletion, chaterr.ErrNoSuchMessage)
			})
		})
	}
}

// TestSinkEvents_Complete applies random commands, with cleanups at any time, while
// a sink lags. The sink must receive each message, and then nothing stays for it.
func TestSinkEvents_Complete(t *testing.T) {
	kept := 0
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(3, 10), Regressions: []uint64{270109000017}}, func(t *testing.T, seed uint64) {
		h := newHarness(t)
		g := statetest.NewGenerator(seed)
		h.addSink("archive")

		var got, want []Position
		for range 8 {
			h.applyRandom(g, g.IntN(150))
			h.cleanRooms()
			h.checkUsage()
			kept += h.countRecords(keyKeptMessage)
			for _, e := range h.takeEvents("archive") {
				if e.Kind == MessageSent && !h.isEndedByDeletion(e) {
					got = append(got, e.Position)
				}
			}
		}
		for _, e := range h.completeMessages() {
			want = append(want, e.Position)
		}
		assert.Equal(t, want, got)

		for _, s := range h.newView().sinks().Sinks {
			h.mustApply(Actor{}, &SkipSinkEvents{Name: s.Name, Index: h.index, TimeMs: 1, Suspend: true})
		}
		h.cleanRooms()
		h.checkUsage()
		assert.Zero(t, must.Get(h.newView().DeletedRooms()))
		assert.Zero(t, h.countRecords(keyKeptMessage))
	})
	if randomized.IsFixed() && kept == 0 {
		t.Error("no message was kept")
	}
}
