package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestMask_KeepsOtherFields: a change keeps what another session has changed
// since its read.
func TestMask_KeepsOtherFields(t *testing.T) {
	withRoomOwner(t, func(t *testing.T, ann *client.Client, room string) {
		ctx := t.Context()
		got := must.Get(ann.ChangeNotificationSettings(ctx, room, func(s *client.NotificationSettings) {
			must.Do(ann.UpdateNotificationSettings(ctx, room, client.NotificationSettings{Favorite: true}))
			s.Level = client.NotifyMentions
		}))
		assert.Equal(t, client.NotificationSettings{Level: client.NotifyMentions, Favorite: true}, got.Notifications)

		must.Get(ann.ChangeRules(ctx, room, func(r *client.Rules) { r.Retention = client.KeepForever }))
		got = must.Get(ann.ChangeRules(ctx, room, func(r *client.Rules) {
			assert.Equal(t, client.KeepForever, r.Retention)
			must.Get(ann.ChangeRules(ctx, room, func(r *client.Rules) { r.HideHistory = true }))
			r.SlowMode = time.Minute
			r.Retention = 0
		}))
		assert.Equal(t, client.Rules{HideHistory: true, SlowMode: time.Minute}, got.Rules)
	})
}

// TestMask_Retry: a retry neither fails nor takes effect again after other
// changes. A rejected request changes nothing.
func TestMask_Retry(t *testing.T) {
	withRoomOwner(t, func(t *testing.T, ann *client.Client, room string) {
		ctx := t.Context()
		update := func(id string, paths ...string) error {
			request := &chatpb.UpdateNotificationSettingsRequest{
				OperationId:          id,
				RoomId:               room,
				NotificationSettings: &chatpb.NotificationSettings{Favorite: true, MarkedUnread: true},
				UpdateMask:           &fieldmaskpb.FieldMask{Paths: paths},
			}
			return ann.Invoke(ctx, chatpb.RoomService_UpdateNotificationSettings_FullMethodName, request,
				&chatpb.UpdateNotificationSettingsResponse{})
		}
		settings := func() client.NotificationSettings { return must.Get(ann.Room(ctx, room)).Notifications }

		id := ann.NewOperationID()
		assert.NoError(t, update(id, "favorite"))
		assert.Equal(t, client.NotificationSettings{Favorite: true}, settings())

		muted := client.NotificationSettings{Level: client.NotifyNone}
		must.Do(ann.UpdateNotificationSettings(ctx, room, muted))
		assert.NoError(t, update(id, "favorite"))
		assert.IsError(t, update(ann.NewOperationID()), client.ErrInvalid)
		assert.IsError(t, update(ann.NewOperationID(), "favorite", "color"), client.ErrInvalid)
		assert.Equal(t, muted, settings())

		must.Do(ann.LeaveRoom(ctx, room))
		assert.NoError(t, update(id, "favorite"))
		assert.IsError(t, update(ann.NewOperationID(), "favorite"), client.ErrNotMember)
	})
}

// withRoomOwner runs a test in fake time, with a user who owns a public room.
func withRoomOwner(t *testing.T, test func(t *testing.T, ann *client.Client, room string)) {
	synctest.Test(t, func(t *testing.T) {
		ann := chattest.New(t, 1).Client("ann")
		test(t, ann, must.Get(ann.CreateRoom(t.Context(), "team")).ID)
	})
}
