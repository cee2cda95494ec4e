package handler

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// TestJoinRoom_LaggingNode: a user can join a room by its name on a node that
// does not have the room yet.
func TestJoinRoom_LaggingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		h.Service.options.Replica = laggingReplica{h.fakeReplica, sync.OnceFunc(func() { h.createLobby(bob) })}

		join := &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}}
		if _, err := chatpb.NewRoomServiceClient(h.conn).JoinRoom(alice.withToken(t.Context()), join); err != nil {
			t.Error(err)
		}
	})
}

// TestListRooms_Order: the room with the newest message is first. A message
// between two pages does not make them skip its room.
func TestListRooms_Order(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	lobby := h.createLobby(bob)
	den := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "den"}).Room
	h.mustPropose(alice.Actor, &state.OpenDirectRoom{Name: "bob"})
	h.mustPropose(alice.Actor, &state.JoinRoom{Room: lobby})
	h.sendMessage(bob, lobby, "x")

	var got []string
	for request := (&chatpb.ListRoomsRequest{PageSize: 1}); len(got) == 0 || request.PageToken != ""; {
		page, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(alice.withToken(t.Context()), request)
		assert.NoError(t, err)
		for _, r := range page.Rooms {
			got = append(got, r.Name+r.Peer)
		}
		request.PageToken = page.NextPageToken
		h.sendMessage(alice, den, "x")
	}
	if want := []string{"lobby", "bob", "den"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// TestPublicDirectory_Off: without a public directory, users find accounts and
// public rooms only by their exact names. They can join a public room by its
// name, and by its ID only if they have been a member or are invited.
func TestPublicDirectory_Off(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	h.Service.options.PublicDirectory = false
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	lobby := h.createLobby(bob)
	ctx := alice.withToken(t.Context())
	rooms := chatpb.NewRoomServiceClient(h.conn)

	for pattern, want := range map[string][2]int{"": {}, "*": {}, "bo": {}, "b*b": {}, "Bob": {1, 0}, "lobby": {0, 1}, " ": {}} {
		accounts, err := chatpb.NewAccountServiceClient(h.conn).ListAccounts(ctx, &chatpb.ListAccountsRequest{Pattern: pattern})
		assert.NoError(t, err)
		found, err := rooms.SearchRooms(ctx, &chatpb.SearchRoomsRequest{Pattern: pattern})
		assert.NoError(t, err)
		if got := [2]int{len(accounts.Accounts), len(found.Rooms)}; got != want {
			t.Errorf("%q finds %d accounts and rooms, want %d", pattern, got, want)
		}
	}

	joinByID := func() error {
		_, err := rooms.JoinRoom(ctx, &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_RoomId{RoomId: formatRoomID(lobby)}})
		return err
	}
	wantStatus(t, "join by a guessed ID", joinByID(), codes.NotFound, "NO_SUCH_ROOM")
	h.mustPropose(bob.Actor, &state.SetRole{Room: lobby, Name: "alice", Role: state.RoleInvited})
	wantStatus(t, "join after an invitation", joinByID(), codes.OK, "")
	h.mustPropose(alice.Actor, &state.LeaveRoom{Room: lobby})
	wantStatus(t, "return to the room", joinByID(), codes.OK, "")

	h.mustPropose(alice.Actor, &state.LeaveRoom{Room: lobby})
	_, err := rooms.JoinRoom(ctx, &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}})
	wantStatus(t, "join by name", err, codes.OK, "")
}

// TestRoom_TinyRetention: a lifetime below a millisecond does not become 0,
// which means forever.
func TestRoom_TinyRetention(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	request := &chatpb.CreateRoomRequest{Name: "plans", Rules: &chatpb.Rules{Retention: durationpb.New(1)}}
	_, err := chatpb.NewRoomServiceClient(h.conn).CreateRoom(h.newUser("eve").withToken(t.Context()), request)
	wantStatus(t, "CreateRoom", err, codes.InvalidArgument, "INVALID")
}

// TestRoom_RemovedInviter: a banned member cannot watch a private room through
// the invitation of a second account.
func TestRoom_RemovedInviter(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	eve := h.newUser("eve")
	second := h.newUser("second")
	room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "plans", Kind: state.PrivateRoom, Topic: "secret", DisplayName: "secret"}).Room
	h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "eve", Role: state.RoleInvited})
	h.mustPropose(eve.Actor, &state.JoinRoom{Room: room})
	h.mustPropose(eve.Actor, &state.SetRole{Room: room, Name: "second", Role: state.RoleInvited})
	h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "eve", Role: state.RoleBanned})

	ctx := second.withToken(t.Context())
	rooms := chatpb.NewRoomServiceClient(h.conn)
	if resp, err := rooms.ListRooms(ctx, &chatpb.ListRoomsRequest{}); err != nil || len(resp.Rooms) != 0 {
		t.Errorf("got %v, %v, want no invitation", resp, err)
	}
	if resp, err := chatpb.NewAccountServiceClient(h.conn).ExportAccount(ctx, &chatpb.ExportAccountRequest{}); err != nil || hasSecret(resp) {
		t.Errorf("got %v, %v, want an export without the display name", resp, err)
	}

	owner := &chatpb.ListMembersRequest{RoomId: formatRoomID(room), Role: chatpb.MemberRole_MEMBER_ROLE_OWNER}
	_, err := rooms.ListMembers(ctx, owner)
	wantStatus(t, "ListMembers", err, codes.NotFound, "NO_SUCH_ROOM")
}

// TestListMembers_Invited: an invited user sees the owner of a room, but the
// read marker only after joining.
func TestListMembers_Invited(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	room := h.mustPropose(alice.Actor, &state.CreateRoom{Name: "plans", Kind: state.PrivateRoom}).Room
	h.sendMessage(alice, room, "hello")
	h.mustPropose(alice.Actor, &state.MarkRead{Room: room, Seq: 1})
	h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "bob", Role: state.RoleInvited})

	owner := &chatpb.ListMembersRequest{RoomId: formatRoomID(room), Role: chatpb.MemberRole_MEMBER_ROLE_OWNER}
	for _, want := range []uint64{0, 1} {
		resp, err := chatpb.NewRoomServiceClient(h.conn).ListMembers(bob.withToken(t.Context()), owner)
		if err != nil || len(resp.Members) != 1 || resp.Members[0].ReadSeq != want {
			t.Errorf("got %v, %v, want the owner with the read marker %d", resp, err, want)
		}
		h.mustPropose(bob.Actor, &state.JoinRoom{Room: room})
	}
}

// TestListMembers_DeletedAccount: the ban or the invitation of a deleted account
// is not listed, because nobody could end it.
func TestListMembers_DeletedAccount(t *testing.T) {
	for _, role := range []state.Role{state.RoleBanned, state.RoleInvited} {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)
		for _, name := range []string{"gone", "eve"} {
			h.newUser(name)
			h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: name, Role: role})
		}
		h.mustPropose(state.Actor{}, &state.AdminDeleteAccount{Name: "gone"})

		request := &chatpb.ListMembersRequest{RoomId: formatRoomID(room), Role: chatpb.MemberRole(role), PageSize: 1}
		resp, err := chatpb.NewRoomServiceClient(h.conn).ListMembers(alice.withToken(t.Context()), request)
		if err != nil || len(resp.Members) != 1 || resp.Members[0].Name != "eve" {
			t.Errorf("%v: got %v, %v, want eve", role, resp, err)
		}
	}
}

// TestUpdateRoom_MayNotSend: a member who may change a room but may not send can
// keep and remove its texts. The owner and the application can write new ones.
func TestUpdateRoom_MayNotSend(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	room := h.createLobby(alice, bob)
	rules := &state.Rules{Update: state.RoleMember, Send: state.Role(chatpb.MemberRole_MEMBER_ROLE_NOBODY)}
	h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Rules: rules})
	setTopic := func(u testUser, topic string) error {
		request := &chatpb.UpdateRoomRequest{RoomId: formatRoomID(room), Name: new("lobby"), Topic: &topic}
		_, err := chatpb.NewRoomServiceClient(h.conn).UpdateRoom(u.withToken(t.Context()), request)
		return err
	}

	wantStatus(t, "the owner", setTopic(alice, "closed"), codes.OK, "")
	wantStatus(t, "a new topic", setTopic(bob, "open"), codes.PermissionDenied, "NOT_ALLOWED")
	wantStatus(t, "the same topic", setTopic(bob, "closed"), codes.OK, "")
	wantStatus(t, "no topic", setTopic(bob, ""), codes.OK, "")

	application := chatpb.NewRoomServiceClient(h.joinAsApplication(room))
	_, err := application.UpdateRoom(t.Context(), &chatpb.UpdateRoomRequest{RoomId: formatRoomID(room), Topic: new("open")})
	wantStatus(t, "the application", err, codes.OK, "")
}
