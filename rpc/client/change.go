package client

import (
	"context"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/fieldmaskpb"

	"example.com/chat/rpc/chatpb"
)

// ChangeNotificationSettings changes some settings of this user for a room, in
// all sessions, and returns the changed room. It calls change once with the
// current settings. The settings that change leaves alone keep their values,
// even if another session changes them meanwhile.
//
//	room, err := c.ChangeNotificationSettings(ctx, roomID, func(s *client.NotificationSettings) {
//		s.Favorite = true
//	})
//
// Errors: [ErrNoSuchRoom], [ErrNotMember].
func (c *Client) ChangeNotificationSettings(
	ctx context.Context, roomID string, change func(*NotificationSettings),
) (Room, error) {
	room, err := c.currentRoom(ctx, roomID)
	if err != nil {
		return Room{}, err
	}

	settings := room.Notifications
	change(&settings)
	mask := changedFields(room.Notifications.proto(), settings.proto())
	if mask == nil {
		return room, nil
	}

	resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.UpdateNotificationSettings,
		&chatpb.UpdateNotificationSettingsRequest{
			OperationId:          c.NewOperationID(),
			RoomId:               roomID,
			NotificationSettings: settings.proto(),
			UpdateMask:           mask,
		})
	return RoomFromProto(resp.GetRoom()), err
}

// ChangeRules changes some rules of a room, and returns the changed room. It
// calls change as [Client.ChangeNotificationSettings] does. Only the owner may
// change rules, except that moderators may usually change the slow mode; see
// [Rules.SetSlowMode].
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], [ErrNotAllowed], [ErrDirectRoom].
func (c *Client) ChangeRules(ctx context.Context, roomID string, change func(*Rules)) (Room, error) {
	room, err := c.currentRoom(ctx, roomID)
	if err != nil {
		return Room{}, err
	}

	rules := room.Rules
	change(&rules)
	mask := changedFields(room.Rules.Proto(), rules.Proto())
	if mask == nil {
		return room, nil
	}

	resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.UpdateRoom,
		&chatpb.UpdateRoomRequest{OperationId: c.NewOperationID(), RoomId: roomID, Rules: rules.Proto(), RulesMask: mask})
	return RoomFromProto(resp.GetRoom()), err
}

// currentRoom reads a room with the changes of all sessions.
func (c *Client) currentRoom(ctx context.Context, roomID string) (Room, error) {
	room, err := c.Room(WithConsistency(ctx, Linearizable), roomID)
	if err == nil && room.Role < RoleReader {
		return Room{}, ErrNotMember
	}
	return room, err
}

// changedFields returns the fields in which two messages differ, or nil.
func changedFields(before, after proto.Message) *fieldmaskpb.FieldMask {
	var paths []string
	a, b := before.ProtoReflect(), after.ProtoReflect()
	fields := a.Descriptor().Fields()
	for i := range fields.Len() {
		if f := fields.Get(i); a.Has(f) != b.Has(f) || (a.Has(f) && !a.Get(f).Equal(b.Get(f))) {
			paths = append(paths, string(f.Name()))
		}
	}

	if paths == nil {
		return nil
	}
	return &fieldmaskpb.FieldMask{Paths: paths}
}
