package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// TestArchiveForAll_LastAnswer: a closed case stays with those who take part in it
// until they have read it, and leaves the rest of the team at once.
func TestArchiveForAll_LastAnswer(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		buyer, seller, reader, colleague := h.addUser("buyer"), h.addUser("seller"), h.addUser("reader"), h.addUser("colleague")
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"buyer", "seller", "reader", "colleague"}}).Room
		h.mustApply(buyer, &SendMessage{Target: ToRoom(room), Text: "question"})
		h.mustApply(reader, &MarkRead{Room: room, Seq: 1})
		h.mustApply(seller, &SendMessage{Target: ToRoom(room), Text: "one"})
		h.mustApply(seller, &SendMessage{Target: ToRoom(room), Text: "two"})
		h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "closed", Silent: true}})
		h.mustApply(Actor{}, &EnsureRoom{Key: "k", Archived: new(true)})

		h.checkActive(seller)
		h.checkActive(colleague)
		if !hasLevel {
			h.checkActive(buyer)
			return
		}

		h.mustApply(buyer, &MarkRead{Room: room, Seq: 2})
		h.checkActive(buyer, room)
		h.mustApply(buyer, &MarkRead{Room: room, Seq: 3})
		h.checkActive(buyer)

		h.mustApply(Actor{}, &EnsureRoom{Key: "k", Archived: new(false)})
		h.mustApply(reader, &MarkRead{Room: room, Seq: 4})
		h.checkActive(reader, room)
	})
}

// TestArchiveForAll_RoomOfTwo: the customer need not have looked at the room, and
// the answer may be in a thread.
func TestArchiveForAll_RoomOfTwo(t *testing.T) {
	h := newHarness(t)
	buyer, seller := h.addUser("buyer"), h.addUser("seller")
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"buyer", "seller"}}).Room
	h.mustApply(seller, &SendMessage{Target: ToRoom(room), Text: "sold out"})
	thread := h.mustApply(seller, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "x", Mentions: []string{"buyer"}}).Room
	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Archived: new(true)})

	h.mustApply(buyer, &MarkRead{Room: room, Seq: 1})
	assert.Equal(t, []UnreadCount{{thread, 1}}, must.Get(h.newView().UnreadCounts(buyer.Account, h.nowMS, 100)))
	h.mustApply(buyer, &MarkRead{Room: thread, Seq: 1})
	h.checkActive(buyer)
}

// TestArchiveForAll_OwnReply: a thread counts as its room does, so the member's
// own reply after the marker is not an answer.
func TestArchiveForAll_OwnReply(t *testing.T) {
	h := newHarness(t)
	buyer, seller := h.addUser("buyer"), h.addUser("seller")
	room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"buyer", "seller"}}).Room
	h.mustApply(buyer, &SendMessage{Target: ToRoom(room), Text: "question"})
	thread := h.mustApply(seller, &SendMessage{Target: ToRoom(room), ThreadRoot: 1, Text: "answer"}).Room
	reply := h.newCommand(buyer, nil, &SendMessage{Target: ToRoom(thread), Text: "any news?"})
	reply.SeenSeq = new(uint64(0))
	assert.NoError(t, Err(h.applyEntry(reply)[0]))

	h.mustApply(Actor{}, &EnsureRoom{Key: "k", Archived: new(true)})
	h.checkActive(buyer, room)
	h.mustApply(buyer, &MarkRead{Room: thread, Seq: 1})
	h.checkActive(buyer)
}

// TestArchiveForAll_Imported: after a move, a closed case still leaves the list of
// a member who reads its last answer.
func TestArchiveForAll_Imported(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		buyer := h.addUser("buyer")
		room := h.mustApply(Actor{}, &ImportMessages{
			RoomKey:     "k",
			Details:     &ImportedDetails{Archived: true},
			Users:       []*ImportedUser{{Name: "buyer"}, {Name: "seller"}},
			Messages:    []*ImportedMessage{{Key: 1, Sender: 1, TimeMs: h.nowMS, Text: "answer"}},
			Memberships: []*ImportedMembership{{Role: RoleMember, FirstUnread: 1}},
		}).Room
		h.checkActive(buyer, room)

		h.mustApply(buyer, &MarkRead{Room: room, Seq: 1})
		assert.Equal(h.t, hasLevel, h.newView().member(buyer.Account, room).Archived)
	})
}

// TestClosing_KeepsAcquaintances: those who have seen each other still do after the
// rules have closed their room. Later members see neither them nor each other.
func TestClosing_KeepsAcquaintances(t *testing.T) {
	atLevels(t, 4, func(h *harness, hasLevel bool) {
		buyer, seller, late := h.addUser("buyer"), h.addUser("seller"), h.addUser("late")
		h.addUser("later")
		room := h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"buyer", "seller"}}).Room
		h.mustApply(Actor{}, &PostMessage{Message: &SendMessage{Target: ToRoom(room), Text: "ordered"}})
		h.mustApply(buyer, &MarkRead{Room: room, Seq: 1})
		h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"late"}, Rules: &Rules{Send: RoleOwner + 1}})
		h.mustApply(Actor{}, &EnsureRoom{Key: "k", Members: []string{"later"}, Rules: &Rules{}})

		markers := func(viewer Actor) map[string]uint64 {
			found := map[string]uint64{}
			must.Get(h.newView().Viewer(viewer.Account, SeesNoAudience).Members(room, 0, 0, 10, func(m Member) bool {
				if m.Account != viewer.Account {
					found[m.Name] = m.ReadSeq
				}
				return true
			}))
			return found
		}
		want := map[string]uint64{}
		assert.Equal(h.t, want, markers(late))
		if hasLevel {
			want["buyer"] = 1
		}
		assert.Equal(h.t, want, markers(seller))

		_, seesPresence, err := h.newView().Viewer(seller.Account, SeesNoAudience).Sees(buyer.Account)
		assert.NoError(h.t, err)
		assert.Equal(h.t, hasLevel, seesPresence)
		assert.False(h.t, must.Get(h.newView().Viewer(late.Account, SeesNoAudience).HasMet(buyer.Account)))
	})
}
