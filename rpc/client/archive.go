package client

import (
	"context"
	"iter"

	"example.com/chat/rpc/chatpb"
)

// Archive takes a room out of [Client.Rooms] until its next message. This user
// can still read and search the room, and send to it, but receives no events of
// it. Other members notice nothing.
//
// A user can have any number of rooms, of which 1,000 are active. For each
// further room, the cluster archives a quiet one. RoomService.ArchiveRoom in
// the schema has the details.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], and [ErrLimit] for a room with more
// than 100 members.
func (c *Client) Archive(ctx context.Context, roomID string) error {
	return c.archive(ctx, roomID, false)
}

// Unarchive makes an archived room active. It has no effect on an active room.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember].
func (c *Client) Unarchive(ctx context.Context, roomID string) error {
	return c.archive(ctx, roomID, true)
}

func (c *Client) archive(ctx context.Context, roomID string, restore bool) error {
	_, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.ArchiveRoom,
		&chatpb.ArchiveRoomRequest{OperationId: c.NewOperationID(), RoomId: roomID, Restore: restore})
	return err
}

// ArchivedRooms lists the archived rooms of this user, newest room first. An
// error ends the sequence.
func (c *Client) ArchivedRooms(ctx context.Context) iter.Seq2[Room, error] {
	return c.listRooms(ctx, true)
}

// UnreadCount returns the number for a badge: the unread messages in the active
// rooms of this user and in their followed threads. Only the messages that the
// [NotificationSettings] select count. The count stops at 100.
func (c *Client) UnreadCount(ctx context.Context) (int, error) {
	resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.GetUnreadCount,
		&chatpb.GetUnreadCountRequest{})
	return int(resp.GetUnread()), err
}
