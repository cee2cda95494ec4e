package client

import (
	"context"
	"iter"

	"example.com/chat/rpc/chatpb"
)

// Threads lists the threads of a room, in the order of their root messages. An
// error ends the sequence.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember].
func (c *Client) Threads(ctx context.Context, roomID string) iter.Seq2[Room, error] {
	return c.listThreads(ctx, roomID, false)
}

// FollowedThreads lists the threads that this user follows in all rooms, with
// their unread counts, oldest first. An error ends the sequence.
func (c *Client) FollowedThreads(ctx context.Context) iter.Seq2[Room, error] {
	return c.listThreads(ctx, "", true)
}

func (c *Client) listThreads(ctx context.Context, roomID string, onlyFollowed bool) iter.Seq2[Room, error] {
	ctx = c.bindLogin(ctx)
	return listPages(ctx, func(token string) ([]*chatpb.Room, string, error) {
		resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.ListThreads,
			&chatpb.ListThreadsRequest{RoomId: roomID, OnlyFollowed: onlyFollowed, PageToken: token})
		return resp.GetThreads(), resp.GetNextPageToken(), err
	}, RoomFromProto)
}

// Follow makes this user receive the events of a thread. threadID is the
// [Message.ThreadID] of the root message. Follow sets the user's notification
// settings for the thread to their defaults.
//
// The number of followed threads is limited: the user stops following a thread
// after beginning to follow 1,000 newer threads.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember].
func (c *Client) Follow(ctx context.Context, threadID string) error {
	return c.UpdateNotificationSettings(ctx, threadID, NotificationSettings{})
}

// Unfollow makes this user stop following a thread, until the user replies or
// is mentioned there.
//
// Errors: as for [Client.Follow].
func (c *Client) Unfollow(ctx context.Context, threadID string) error {
	return c.UpdateNotificationSettings(ctx, threadID, NotificationSettings{Level: NotifyNone})
}
