package handler

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// TestProfiles: each way to read a message has the current profiles of its users.
func TestProfiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.watch(h.newUser("bob"), "")
		start := bob.cursor
		room := h.createLobby(bob.testUser, alice)
		h.mustPropose(alice.Actor, &state.UpdateAccount{DisplayName: new("Alice"), AvatarUri: new("https://a")})
		h.mustPropose(bob.Actor, &state.UpdateAccount{DisplayName: new("Bob"), AvatarUri: new("https://b")})
		h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: "hi", Mentions: []string{"bob"}})
		h.mustPropose(bob.Actor, &state.SaveMessage{Room: room, Seq: 1})
		h.mustPropose(bob.Actor, &state.PinMessage{Room: room, Seq: 1})
		synctest.Wait()

		const person = chatpb.AccountKind_ACCOUNT_KIND_PERSON
		check := func(sender *chatpb.Profile, copies map[string]*chatpb.Message) {
			t.Helper()
			mentioned := &chatpb.Profile{Name: "bob", DisplayName: "Bob", Kind: person}
			for way, m := range copies {
				assert.Equal(t, sender.String(), m.SenderProfile.String(), way)
				assert.Equal(t, mentioned.String(), m.MentionProfiles[0].String(), way)
			}
		}

		sender := &chatpb.Profile{Name: "alice", DisplayName: "Alice", AvatarUri: "https://a", Kind: person}
		check(sender, map[string]*chatpb.Message{
			"new":     bob.find("hi").GetMessage(),
			"changed": bob.events[len(bob.events)-1].GetMessageChanged().Message,
		})

		sender.DisplayName = "Renamed"
		h.mustPropose(alice.Actor, &state.UpdateAccount{DisplayName: &sender.DisplayName})
		check(sender, h.readInAllWays(bob.testUser, room, start))

		h.mustPropose(state.Actor{}, &state.AdminUpdateAccount{Name: "alice", Disabled: new(true)})
		check(&chatpb.Profile{Name: "alice", Kind: person}, h.readInAllWays(bob.testUser, room, start))

		h.mustPropose(state.Actor{}, &state.AdminDeleteAccount{Name: "alice"})
		check(nil, h.readInAllWays(bob.testUser, room, start))
	})
}

// TestProfiles_FailedRead: a missing profile means a deleted account, so a call
// must fail if it cannot read one.
func TestProfiles_FailedRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		ctx, cancel := context.WithCancel(t.Context())
		cancel()

		err := h.withCancelableView(ctx, func(v *state.View) error {
			h.newProfileReader(v).read(alice.Account)
			return nil
		})
		assert.IsError(t, err, context.Canceled)
	})
}

// readInAllWays returns copies of the only message in a room, which says "hi".
func (h *testHost) readInAllWays(u testUser, room uint64, cursor string) map[string]*chatpb.Message {
	ctx := u.withToken(h.t.Context())
	id := formatRoomID(room)
	target := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: id}}
	messages := chatpb.NewMessageServiceClient(h.conn)
	rooms := chatpb.NewRoomServiceClient(h.conn)

	first := &chatpb.BatchGetMessagesRequest{RoomId: id, Seqs: []uint64{1}}
	return map[string]*chatpb.Message{
		"resumed": h.watch(u, cursor).find("hi").GetMessage(),
		"page":    must.Get(messages.ListMessages(ctx, &chatpb.ListMessagesRequest{Target: target})).Messages[0],
		"batch":   must.Get(messages.BatchGetMessages(ctx, first)).Messages[0],
		"search":  must.Get(messages.SearchMessages(ctx, &chatpb.SearchMessagesRequest{Words: "hi"})).Messages[0],
		"saved":   must.Get(messages.ListSavedMessages(ctx, &chatpb.ListSavedMessagesRequest{})).Messages[0],
		"room":    must.Get(rooms.GetRoom(ctx, &chatpb.GetRoomRequest{RoomId: id})).Room.LastMessage,
		"inbox":   must.Get(rooms.ListRooms(ctx, &chatpb.ListRoomsRequest{})).Rooms[0].LastMessage,
	}
}
