package handler

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"go.uber.org/zap"
	"google.golang.org/grpc/codes"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// roomCall is a call that concerns a room.
type roomCall struct {
	lowest state.Role // the lowest role that may make the call
	call   func(ctx context.Context, h *testHost, room string) error
}

// roomCalls has the calls of all methods that concern a room. A method may have
// several, named "Method, detail".
var roomCalls = map[string]roomCall{
	"GetRoom": {state.RoleInvited, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).GetRoom(ctx, &chatpb.GetRoomRequest{RoomId: room})
		return err
	}},
	"UpdateRoom": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		topic := "topic"
		_, err := chatpb.NewRoomServiceClient(h.conn).UpdateRoom(ctx, &chatpb.UpdateRoomRequest{RoomId: room, Topic: &topic})
		return err
	}},
	"UpdateRoom, rules": {state.RoleOwner, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).UpdateRoom(ctx, &chatpb.UpdateRoomRequest{RoomId: room, Rules: &chatpb.Rules{}})
		return err
	}},
	"DeleteRoom": {state.RoleOwner, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).DeleteRoom(ctx, &chatpb.DeleteRoomRequest{RoomId: room})
		return err
	}},
	"PreviewChange": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		ban := &chatpb.SetRoleRequest{RoomId: room, User: "member", Role: chatpb.MemberRole_MEMBER_ROLE_BANNED}
		_, err := chatpb.NewRoomServiceClient(h.conn).PreviewChange(ctx, &chatpb.PreviewChangeRequest{Change: &chatpb.PreviewChangeRequest_SetRole{SetRole: ban}})
		return err
	}},
	"SetRole, invite":   {state.RoleMember, setRoleCall("guest", chatpb.MemberRole_MEMBER_ROLE_INVITED)},
	"SetRole, ban":      {state.RoleModerator, setRoleCall("member", chatpb.MemberRole_MEMBER_ROLE_BANNED)},
	"SetRole, promote":  {state.RoleOwner, setRoleCall("member", chatpb.MemberRole_MEMBER_ROLE_MODERATOR)},
	"SetRole, transfer": {state.RoleOwner, setRoleCall("member", chatpb.MemberRole_MEMBER_ROLE_OWNER)},
	"Restrict": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		req := &chatpb.RestrictRequest{RoomId: room, User: "member", Kind: chatpb.RestrictionKind_RESTRICTION_KIND_MUTE}
		_, err := chatpb.NewRoomServiceClient(h.conn).Restrict(ctx, req)
		return err
	}},
	"ListRestrictions": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).ListRestrictions(ctx, &chatpb.ListRestrictionsRequest{RoomId: room})
		return err
	}},
	"JoinRoom": {state.RoleNone, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).JoinRoom(ctx, &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_RoomId{RoomId: room}})
		return err
	}},
	"LeaveRoom": {state.RoleInvited, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).LeaveRoom(ctx, &chatpb.LeaveRoomRequest{RoomId: room})
		return err
	}},
	"ListMembers": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).ListMembers(ctx, &chatpb.ListMembersRequest{RoomId: room})
		return err
	}},
	"ListMembers, moderators": {state.RoleInvited, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).ListMembers(ctx, &chatpb.ListMembersRequest{RoomId: room, Role: chatpb.MemberRole_MEMBER_ROLE_MODERATOR})
		return err
	}},
	"Send": {state.RoleMember, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).Send(ctx, &chatpb.SendRequest{Target: roomTarget(room), Text: "x"})
		return err
	}},
	"ListMessages": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).ListMessages(ctx, &chatpb.ListMessagesRequest{Target: roomTarget(room)})
		return err
	}},
	"SearchMessages": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).SearchMessages(ctx, &chatpb.SearchMessagesRequest{Target: roomTarget(room), Words: "x"})
		return err
	}},
	"Send, mention everyone": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).Send(ctx, &chatpb.SendRequest{Target: roomTarget(room), Text: "x", MentionsEveryone: true})
		return err
	}},
	"BatchGetMessages": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).BatchGetMessages(ctx, &chatpb.BatchGetMessagesRequest{RoomId: room, Seqs: []uint64{1}})
		return err
	}},
	"UpdateMessage, of the owner": {state.RoleOwner + 1, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).UpdateMessage(ctx, &chatpb.UpdateMessageRequest{RoomId: room, Seq: 1, Text: "y"})
		return err
	}},
	"AppendMessage, of the owner": {state.RoleOwner + 1, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).AppendMessage(ctx, &chatpb.AppendMessageRequest{RoomId: room, Seq: 1, Text: "x"})
		return err
	}},
	"StopMessage": {state.RoleMember, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).StopMessage(ctx, &chatpb.StopMessageRequest{RoomId: room, Seq: 1})
		return err
	}},
	"DeleteMessages, of the owner": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).DeleteMessages(ctx, &chatpb.DeleteMessagesRequest{RoomId: room, Seqs: []uint64{1}})
		return err
	}},
	"React": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).React(ctx, &chatpb.ReactRequest{RoomId: room, Seq: 1, Key: "👍"})
		return err
	}},
	"ListReactions": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).ListReactions(ctx, &chatpb.ListReactionsRequest{RoomId: room, Seq: 1})
		return err
	}},
	"PinMessage": {state.RoleModerator, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).PinMessage(ctx, &chatpb.PinMessageRequest{RoomId: room, Seq: 1})
		return err
	}},
	"SaveMessage": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).SaveMessage(ctx, &chatpb.SaveMessageRequest{RoomId: room, Seq: 1})
		return err
	}},
	"ReportMessage": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).ReportMessage(ctx, &chatpb.ReportMessageRequest{RoomId: room, Seq: 1})
		return err
	}},
	"HideMessages": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).HideMessages(ctx, &chatpb.HideMessagesRequest{RoomId: room, Seqs: []uint64{1}})
		return err
	}},
	"ListThreads": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).ListThreads(ctx, &chatpb.ListThreadsRequest{RoomId: room})
		return err
	}},
	"UpdateNotificationSettings": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).UpdateNotificationSettings(ctx, &chatpb.UpdateNotificationSettingsRequest{RoomId: room})
		return err
	}},
	"ArchiveRoom": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).ArchiveRoom(ctx, &chatpb.ArchiveRoomRequest{RoomId: room})
		return err
	}},
	"MarkRead": {state.RoleReader, func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewMessageServiceClient(h.conn).MarkRead(ctx, &chatpb.MarkReadRequest{RoomId: room, Seq: 1})
		return err
	}},
}

func roomTarget(room string) *chatpb.Target {
	return &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
}

func setRoleCall(user string, role chatpb.MemberRole) func(context.Context, *testHost, string) error {
	return func(ctx context.Context, h *testHost, room string) error {
		_, err := chatpb.NewRoomServiceClient(h.conn).SetRole(ctx, &chatpb.SetRoleRequest{RoomId: room, User: user, Role: role})
		return err
	}
}

// wantRejection returns the status for a caller whose role does not allow a
// call, or OK.
func (c roomCall) wantRejection(name string, kind state.RoomKind, role state.Role) (codes.Code, string) {
	switch {
	case kind == state.PrivateRoom && role < state.RoleInvited:
		return codes.NotFound, "NO_SUCH_ROOM"
	case role >= c.lowest:
		return codes.OK, ""
	case role >= state.RoleReader || name == "JoinRoom":
		return codes.PermissionDenied, "NOT_ALLOWED"
	default:
		return codes.PermissionDenied, "NOT_MEMBER"
	}
}

// wantThreadRejection is wantRejection for a thread in a room of this kind.
func (c roomCall) wantThreadRejection(name string, kind state.RoomKind, role state.Role) (codes.Code, string) {
	switch method, _, _ := strings.Cut(name, ","); method {
	case "UpdateRoom", "DeleteRoom", "SetRole", "JoinRoom", "LeaveRoom", "ArchiveRoom", "PreviewChange", "Restrict":
		return codes.NotFound, "NO_SUCH_ROOM"
	case "ListRestrictions":
		if role >= c.lowest {
			return codes.NotFound, "NO_SUCH_ROOM"
		}
	}
	c.lowest = max(c.lowest, state.RoleReader)
	return c.wantRejection(name, kind, role)
}

// TestRoles makes every call with every role in public and private rooms, and
// in their threads. A method that concerns a room and is not in roomCalls fails
// the test.
func TestRoles(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	owner := h.newUser("owner")
	member := h.newUser("member")
	caller := h.newUser("caller")
	h.newUser("guest")

	rooms := 0
	// newRoom creates a room in which the caller has a role, and a thread in
	// it.
	newRoom := func(kind state.RoomKind, role state.Role) (roomID, threadID string) {
		rooms++
		room := h.mustPropose(owner.Actor, &state.CreateRoom{Name: fmt.Sprint("room", rooms), Kind: kind}).Room
		h.mustPropose(owner.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: "x"})
		thread := h.mustPropose(owner.Actor, &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: 1, Text: "x"}).Room
		for _, u := range []struct {
			name string
			testUser
		}{{"member", member}, {"caller", caller}} {
			if u.testUser == member || role >= state.RoleInvited {
				h.mustPropose(owner.Actor, &state.SetRole{Room: room, Name: u.name, Role: state.RoleInvited})
			}
			if u.testUser == member || role >= state.RoleReader {
				h.mustPropose(u.Actor, &state.JoinRoom{Room: room})
			}
		}
		h.mustPropose(owner.Actor, &state.SetRole{Room: room, Name: "caller", Role: role})
		return formatRoomID(room), formatRoomID(thread)
	}

	// These methods need no room.
	covered := map[string]bool{
		"OpenDirectRoom":    true,
		"CreateRoom":        true,
		"ListRooms":         true,
		"GetUnreadCount":    true,
		"SearchRooms":       true,
		"ListSavedMessages": true,
	}
	for name, c := range roomCalls {
		method, _, _ := strings.Cut(name, ",")
		covered[method] = true
		for _, kind := range []state.RoomKind{state.PublicRoom, state.PrivateRoom} {
			for role := state.RoleBanned; role <= state.RoleOwner; role++ {
				room, thread := newRoom(kind, role)
				err := c.call(caller.withToken(t.Context()), h, thread)
				code, reason := c.wantThreadRejection(name, kind, role)
				wantStatus(t, fmt.Sprint(name, " with ", role, " in a thread of ", kind), err, code, reason)

				err = c.call(caller.withToken(t.Context()), h, room)
				code, reason = c.wantRejection(name, kind, role)
				wantStatus(t, fmt.Sprint(name, " with ", role, " in ", kind), err, code, reason)
			}
		}
	}

	for name := range schemaMethods(t) {
		service, method, _ := strings.Cut(strings.TrimPrefix(name, "/raftchat.v1."), "/")
		if (service == "RoomService" || service == "MessageService") && !covered[method] {
			t.Errorf("roomCalls has no %s", method)
		}
	}
}
