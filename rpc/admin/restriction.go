package admin

import (
	"context"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// Everywhere takes the place of a room ID to restrict a user in all rooms. An
// empty ID is an error, so that a missing room cannot lock a user out.
const Everywhere = "*"

// Mute keeps a user from doing anything that others would see, in a room or
// [Everywhere]; see [client.Muted]. The mute lasts for d, which is at least a
// second, or with 0 until [Client.Unmute]. It replaces an earlier mute in that
// place, and no moderator can lift it. The user sees the reason, which has at
// most 1,024 bytes.
//
//	_, err := app.Mute(ctx, admin.Everywhere, "u17", 10*time.Minute, "No advertising")
//
// The mute also applies to a client from chat.Node.Client, but not to
// [Client.PostAs]. ListRestrictions lists what is in force.
//
// Errors: [client.ErrNoSuchRoom], [client.ErrNoSuchUser]. If the application
// authenticates the users, the user needs no account yet.
func (c *Client) Mute(ctx context.Context, roomID, user string, d time.Duration, reason string) (client.Restriction, error) {
	req := &adminpb.RestrictRequest{User: user, Duration: durationpb.New(d), Reason: reason}
	return c.restrict(ctx, roomID, client.Muted, req)
}

// Unmute ends the mute of a user in a room or [Everywhere], if there is one.
// The mutes in other places stay.
//
// Errors: as for [Client.Mute].
func (c *Client) Unmute(ctx context.Context, roomID, user string) error {
	_, err := c.restrict(ctx, roomID, client.Muted, &adminpb.RestrictRequest{User: user, Lift: true})
	return err
}

// Ban is like [Client.Mute], but removes the user from the room, and prevents
// the return. The end of the ban adds nobody. A ban [Everywhere] disables the
// account, as UpdateAccount does, and ends its sessions.
//
// Errors: as for [Client.Mute], [client.ErrDirectRoom], and
// [client.ErrNotAllowed] for the room's owner, and for the last member of a
// private room that the ban would delete. Mute such a user instead.
func (c *Client) Ban(ctx context.Context, roomID, user string, d time.Duration, reason string) (client.Restriction, error) {
	req := &adminpb.RestrictRequest{User: user, Duration: durationpb.New(d), Reason: reason}
	return c.restrict(ctx, roomID, client.Banned, req)
}

// Unban ends the ban of a user from a room, or with [Everywhere] enables the
// account.
//
// Errors: as for [Client.Ban].
func (c *Client) Unban(ctx context.Context, roomID, user string) error {
	_, err := c.restrict(ctx, roomID, client.Banned, &adminpb.RestrictRequest{User: user, Lift: true})
	return err
}

func (c *Client) restrict(
	ctx context.Context, roomID string, kind client.RestrictionKind, req *adminpb.RestrictRequest,
) (client.Restriction, error) {
	req.Kind = chatpb.RestrictionKind(kind)
	if roomID == Everywhere {
		req.Everywhere = true
	} else {
		req.RoomId = roomID
	}

	resp, err := c.Restrict(ctx, req)
	return client.RestrictionFromProto(resp.GetRestriction()), err
}

// DeleteRecent is [client.Client.DeleteRecent] for any room.
func (c *Client) DeleteRecent(ctx context.Context, roomID, user string, maxAge time.Duration) (int, error) {
	req := &adminpb.DeleteMessagesRequest{RoomId: roomID, User: user, MaxAge: durationpb.New(maxAge)}
	resp, err := c.DeleteMessages(ctx, req)
	return int(resp.GetDeleted()), err
}
