package e2e

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestSeen: the calls of a page work before and at the level of their checks, raise
// no level, and pass an Authorizer that lists only the methods of earlier releases.
func TestSeen(t *testing.T) {
	denyNewMethods := func(_ context.Context, a chat.Action) error {
		switch a.Method {
		case chatpb.RoomService_PreviewChange_FullMethodName, chatpb.AccountService_GetOperation_FullMethodName,
			chatpb.AccountService_CancelOperation_FullMethodName:
			return chat.Reject("unknown method")
		}
		return nil
	}

	for _, level := range []uint32{state.SeenLevel - 1, state.SeenLevel} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
					o.Test.Level = level
					o.Authorizer = denyNewMethods
				}))
				ann, bob := c.Client("ann"), c.Client("bob")
				room := must.Get(ann.CreateRoom(t.Context(), "plans")).ID
				must.Get(bob.JoinRoom(t.Context(), "plans"))

				checkWaitingMessages(t, ann, bob, room, level == state.SeenLevel)
				checkDeparture(t, ann, room)
				assert.Equal(t, level, must.Get(c.Nodes[0].Admin().Status(t.Context())).Level)
			})
		})
	}
}

func checkWaitingMessages(t *testing.T, ann, bob *client.Client, room string, hasLevel bool) {
	ctx := t.Context()
	send := func(id string) error {
		target := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
		r := &chatpb.SendRequest{OperationId: id, Target: target, Text: "written offline", SeenSeq: new(uint64(0))}
		return ann.Invoke(ctx, chatpb.MessageService_Send_FullMethodName, r, &chatpb.SendResponse{})
	}
	cancel := func(id string) *chatpb.CancelOperationResponse {
		resp := &chatpb.CancelOperationResponse{}
		must.Do(ann.Invoke(ctx, chatpb.AccountService_CancelOperation_FullMethodName, &chatpb.CancelOperationRequest{Id: id}, resp))
		return resp
	}

	must.Get(bob.Send(ctx, client.ToRoom(room), client.Draft{Text: "meanwhile"}))
	sent, canceled := ann.NewOperationID(), ann.NewOperationID()
	must.Do(send(sent))
	assert.Equal(t, hasLevel, must.Get(ann.Room(ctx, room)).Unread == 1)
	assert.Equal(t, hasLevel, must.Get(bob.Messages(ctx, room, 2))[0].KeepsReadMarker)

	found := &chatpb.GetOperationResponse{}
	must.Do(ann.Invoke(ctx, chatpb.AccountService_GetOperation_FullMethodName, &chatpb.GetOperationRequest{Id: canceled}, found))
	assert.Equal(t, chatpb.OperationOutcome_OPERATION_OUTCOME_OPEN, found.Outcome)
	for range 2 {
		assert.Equal(t, 2, cancel(sent).Receipt.GetSeq())
		assert.Equal(t, chatpb.OperationOutcome_OPERATION_OUTCOME_CANCELED, cancel(canceled).Outcome)
	}
	assert.IsError(t, send(canceled), client.ErrOperationMismatch)
}

func checkDeparture(t *testing.T, owner *client.Client, room string) {
	request := &chatpb.LeaveRoomRequest{OperationId: owner.NewOperationID(), RoomId: room, Expected: &chatpb.Expectation{}}
	leave := func() error {
		return owner.Invoke(t.Context(), chatpb.RoomService_LeaveRoom_FullMethodName, request, &chatpb.LeaveRoomResponse{})
	}
	assert.IsError(t, leave(), client.ErrChangedElsewhere)

	preview := &chatpb.PreviewChangeResponse{}
	change := &chatpb.PreviewChangeRequest{Change: &chatpb.PreviewChangeRequest_LeaveRoom{LeaveRoom: request}}
	must.Do(owner.Invoke(t.Context(), chatpb.RoomService_PreviewChange_FullMethodName, change, preview))
	assert.Equal(t, "bob", preview.Expected.Consequences.GetNewOwner())

	request.Expected = preview.Expected
	assert.NoError(t, leave())
	assert.NoError(t, leave(), "a retry")
}
