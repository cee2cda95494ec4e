package state

import (
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/state/fsmpb"
)

// TestRoomsWithRetention: the result has the rooms with a new retention or an
// import, or all rooms if the node has forgotten the changes.
func TestRoomsWithRetention(t *testing.T) {
	h := newHarness(t)
	alice := h.addUser("alice")
	rules := &Rules{RetentionMs: new(MinRetention.Milliseconds())}
	expect := func(after uint64, want ...uint64) {
		t.Helper()
		got, err := h.newView().RoomsWithRetention(after)
		assert.NoError(t, err)
		assert.Equal(t, want, got)
	}

	created := h.mustApply(alice, &CreateRoom{Name: "room", Rules: rules})
	history := &ImportMessages{
		RoomKey: "order",
		Details: &fsmpb.ImportMessages_Details{Rules: rules},
		Users:   []*ImportedUser{{Name: "bob"}},
	}
	imported := h.mustApply(Actor{}, history)
	expect(0, created.Room, imported.Room)
	expect(created.Index, imported.Room)
	expect(imported.Index)

	history.Messages = []*ImportedMessage{{Key: 1, TimeMs: h.nowMS - 1, Text: "x"}}
	h.mustApply(Actor{}, history)
	expect(imported.Index, imported.Room)

	h.state.retentionLog.current.Store(&loggedChanges{changes: make([]loggedChange, maxLoggedChanges)})
	overflow := h.mustApply(alice, &UpdateRoom{Room: created.Room, Rules: rules})
	expect(overflow.Index-1, created.Room, imported.Room)
	expect(overflow.Index)

	var err error
	h.state, err = Open(h.db, CurrentLevel) // as after a snapshot
	assert.NoError(t, err)
	expect(overflow.Index-1, created.Room, imported.Room)
}
