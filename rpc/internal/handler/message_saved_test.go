package handler

import (
	"context"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// TestSaveMessage_FullList: a lost message frees its place, and a message that
// the user can get back keeps its place.
func TestSaveMessage_FullList(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	eve := h.newUser("eve")
	ctx := alice.withToken(t.Context())
	messages := chatpb.NewMessageServiceClient(h.conn)

	// newSaved returns a new room with saved messages.
	newSaved := func(name string, kind state.RoomKind, sender testUser, count int) uint64 {
		room := h.mustPropose(sender.Actor, &state.CreateRoom{Name: name, Kind: kind}).Room
		h.mustPropose(sender.Actor, &state.SetRole{Room: room, Name: "alice", Role: state.RoleInvited})
		h.mustPropose(alice.Actor, &state.JoinRoom{Room: room})
		for i := range count {
			h.sendMessage(sender, room, name)
			h.mustPropose(alice.Actor, &state.SaveMessage{Room: room, Seq: uint64(i + 1)})
		}
		return room
	}
	listFirstPage := func() (texts []string) {
		page := must.Get(messages.ListSavedMessages(ctx, &chatpb.ListSavedMessagesRequest{}))
		for _, m := range page.Messages {
			texts = append(texts, m.Text)
		}
		return texts
	}

	private := newSaved("private", state.PrivateRoom, bob, 1)
	newSaved("blocked", state.PublicRoom, eve, 1)
	left := newSaved("left", state.PublicRoom, bob, state.MaxSaved-7)
	banned := newSaved("banned", state.PublicRoom, bob, 1)
	deleted := newSaved("deleted", state.PublicRoom, bob, 1)
	old := newSaved("old", state.PublicRoom, bob, 3)
	fresh := newSaved("fresh", state.PublicRoom, bob, 0)

	h.mustPropose(alice.Actor, &state.LeaveRoom{Room: private})
	h.mustPropose(alice.Actor, &state.BlockAccount{Name: "eve"})
	h.mustPropose(alice.Actor, &state.LeaveRoom{Room: left})
	h.mustPropose(bob.Actor, &state.SetRole{Room: banned, Name: "alice", Role: state.RoleBanned})
	h.mustPropose(bob.Actor, &state.DeleteRoom{Room: deleted})
	h.mustPropose(state.Actor{}, &state.TrimRoom{Room: old, FirstSeq: 2})
	h.mustPropose(bob.Actor, &state.DeleteMessages{Room: old, Seqs: []uint64{2}})
	h.mustPropose(alice.Actor, &state.HideMessages{Room: old, Seqs: []uint64{3}})

	page := must.Get(messages.ListSavedMessages(ctx, &chatpb.ListSavedMessagesRequest{}))
	assert.Zero(t, page.Messages)
	assert.Zero(t, page.NextPageToken)

	saveNext := func() error {
		seq := h.mustPropose(bob.Actor, &state.SendMessage{Target: state.ToRoom(fresh), Text: "fresh"}).Seq
		request := &chatpb.SaveMessageRequest{OperationId: newOperationID(), RoomId: formatRoomID(fresh), Seq: seq}
		_, err := messages.SaveMessage(ctx, request)
		return err
	}
	for range 4 {
		wantStatus(t, "in place of a message that is gone", saveNext(), codes.OK, "")
	}

	h.mustPropose(bob.Actor, &state.SetRole{Room: private, Name: "alice", Role: state.RoleInvited})
	wantStatus(t, "in place of the message behind a ban", saveNext(), codes.OK, "")

	h.Service.options.Authorizer = func(_ context.Context, a Action) error {
		if a.RoomName == "fresh" {
			return nil
		}
		return gstatus.Error(codes.Unavailable, "the database is down")
	}
	wantStatus(t, "without a lost message", saveNext(), codes.ResourceExhausted, "LIMIT")
	h.Service.options.Authorizer = nil

	h.mustPropose(alice.Actor, &state.JoinRoom{Room: private})
	h.mustPropose(alice.Actor, &state.BlockAccount{Name: "eve", Remove: true})
	assert.Equal(t, []string{"private", "blocked", "fresh", "fresh", "fresh", "fresh", "fresh"}, listFirstPage())

	h.mustPropose(alice.Actor, &state.JoinRoom{Room: left})
	count := 0
	for request := (&chatpb.ListSavedMessagesRequest{}); count == 0 || request.PageToken != ""; {
		page := must.Get(messages.ListSavedMessages(ctx, request))
		count += len(page.Messages)
		request.PageToken = page.NextPageToken
	}
	assert.Equal(t, state.MaxSaved, count)
}
