package handler

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// TestListMembers_Thread: the markers are those in the thread, and are as
// private as those in the room.
func TestListMembers_Thread(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	room := h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToUser("bob"), Text: "root"}).Room
	var thread uint64
	for range 3 {
		thread = h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: 1, Text: "x"}).Room
	}
	h.mustPropose(bob.Actor, &state.MarkRead{Room: room, Seq: 1})

	markerOfBob := func() uint64 {
		request := &chatpb.ListMembersRequest{RoomId: formatRoomID(thread)}
		members := must.Get(chatpb.NewRoomServiceClient(h.conn).ListMembers(alice.withToken(t.Context()), request)).Members
		assert.Equal(t, "bob", members[1].Name)
		return members[1].ReadSeq
	}
	assert.Equal(t, 0, markerOfBob())

	h.mustPropose(bob.Actor, &state.MarkRead{Room: thread, Seq: 2})
	assert.Equal(t, 2, markerOfBob())

	h.mustPropose(bob.Actor, &state.BlockAccount{Name: "alice"})
	assert.Equal(t, 0, markerOfBob())
	h.mustPropose(bob.Actor, &state.BlockAccount{Name: "alice", Remove: true})

	hides := true
	h.mustPropose(bob.Actor, &state.UpdateAccount{HideReadMarkers: &hides})
	assert.Equal(t, 0, markerOfBob())
}
