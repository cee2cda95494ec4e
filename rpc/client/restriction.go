package client

import (
	"context"
	"errors"
	"iter"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Restriction is a mute or a ban of a user, in a room or everywhere. It ends by
// the clock of the cluster. The zero value stands for no restriction.
type Restriction struct {
	// Kind says what the user cannot do.
	Kind RestrictionKind

	// User is the name of the restricted user.
	User string

	// RoomID is empty if the restriction applies everywhere.
	RoomID string

	// EndTime is zero if the restriction lasts until it is lifted.
	EndTime time.Time

	// Reason is plain text, and may be empty. Only the user, the room's
	// moderators, operators and the application learn it.
	Reason string

	// CreateTime is zero for a ban by [Client.Ban].
	CreateTime time.Time

	// Moderator is the user who has imposed the restriction. It is empty for
	// the application. The restricted user learns neither this field nor the
	// next one.
	Moderator string

	// RestrictedBy is the lowest role that may lift the restriction, or
	// [RoleNobody] if only an operator may.
	RestrictedBy Role
}

// RestrictionKind is the kind of a [Restriction].
type RestrictionKind int

const (
	// Muted is a user who keeps the role, but whose calls fail with [ErrMuted]
	// if other users would see them: messages, edits, reactions, pins, signals,
	// invitations, changes of rooms and roles, and a new profile. The user can
	// still read, join, leave, report and block, and can delete the user's own
	// messages and reactions.
	Muted RestrictionKind = iota + 1

	// Banned is a user with [RoleBanned] in a room, or with a disabled account.
	Banned
)

// String returns "mute" or "ban".
func (k RestrictionKind) String() string {
	return strings.ToLower(strings.TrimPrefix(chatpb.RestrictionKind(k).String(), "RESTRICTION_KIND_"))
}

// Mute keeps a user from doing anything that the other members of a room would
// see; see [Muted]. The mute lasts for d, which is at least a second, or with 0
// until [Client.Unmute]. It replaces an earlier mute, and outlasts leaving the
// room. The user sees the reason, which has at most 1,024 bytes.
//
//	_, err := c.Mute(ctx, roomID, "eve", 10*time.Minute, "No advertising")
//
// This user must be a moderator with a higher role than the other user, and
// cannot replace or lift the mute of a higher rank.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], [ErrNotAllowed], [ErrNoSuchUser],
// [ErrDirectRoom], and [ErrLimit] if the room has 10,000 restrictions.
func (c *Client) Mute(ctx context.Context, roomID, user string, d time.Duration, reason string) (Restriction, error) {
	return c.restrict(ctx, Muted, &chatpb.RestrictRequest{
		RoomId:   roomID,
		User:     user,
		Duration: durationpb.New(d),
		Reason:   reason,
	})
}

// Unmute ends the mute of a user in a room, if there is one.
//
// Errors: as for [Client.Mute].
func (c *Client) Unmute(ctx context.Context, roomID, user string) error {
	_, err := c.restrict(ctx, Muted, &chatpb.RestrictRequest{RoomId: roomID, User: user, Lift: true})
	return err
}

// BanFor is [Client.Ban] with an end and a reason, as for [Client.Mute]. The
// user can join again after d or after [Client.Unban], but is not added.
//
// Errors: as for [Client.Mute], and [ErrNotAccepted] as for [Client.SetRole].
func (c *Client) BanFor(ctx context.Context, roomID, user string, d time.Duration, reason string) (Restriction, error) {
	return c.restrict(ctx, Banned, &chatpb.RestrictRequest{
		RoomId:   roomID,
		User:     user,
		Duration: durationpb.New(d),
		Reason:   reason,
	})
}

func (c *Client) restrict(ctx context.Context, kind RestrictionKind, req *chatpb.RestrictRequest) (Restriction, error) {
	req.OperationId = c.NewOperationID()
	req.Kind = chatpb.RestrictionKind(kind)
	resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.Restrict, req)
	return RestrictionFromProto(resp.GetRestriction()), err
}

// Restrictions lists the mutes and then the bans that are in force in a room.
// This user must be a moderator there. An error ends the sequence.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], [ErrNotAllowed].
func (c *Client) Restrictions(ctx context.Context, roomID string) iter.Seq2[Restriction, error] {
	ctx = c.bindLogin(ctx)
	return listPages(ctx, func(token string) ([]*chatpb.Restriction, string, error) {
		resp, err := callUnary(ctx, c, chatpb.NewRoomServiceClient, chatpb.RoomServiceClient.ListRestrictions,
			&chatpb.ListRestrictionsRequest{RoomId: roomID, PageToken: token})
		return resp.GetRestrictions(), resp.GetNextPageToken(), err
	}, RestrictionFromProto)
}

// DeleteRecent deletes the messages that a user has sent to a room and its
// threads within maxAge, and returns their number. It examines up to 100,000
// messages, newest first. This user must be a moderator. Mute or ban the user
// first, so that no new messages follow.
//
// After an error, some of the messages may be deleted. Call it again for the
// rest.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], [ErrNotAllowed], [ErrNoSuchUser].
func (c *Client) DeleteRecent(ctx context.Context, roomID, user string, maxAge time.Duration) (int, error) {
	req := &chatpb.DeleteMessagesRequest{
		OperationId: c.NewOperationID(),
		RoomId:      roomID,
		User:        user,
		MaxAge:      durationpb.New(maxAge),
	}
	resp, err := callUnary(ctx, c, chatpb.NewMessageServiceClient, chatpb.MessageServiceClient.DeleteMessages, req)
	return int(resp.GetDeleted()), err
}

// RestrictionOf returns the Kind, RoomID, EndTime and Reason of the restriction
// that has caused an error: a mute for [ErrMuted], a ban from a room for the
// [ErrNotAllowed] of a join, and a ban everywhere for [ErrAccountDisabled]. ok
// is false for other errors, and for a ban that has neither an end nor a reason
// to report.
func RestrictionOf(err error) (r Restriction, ok bool) {
	e := grpcerr.RestrictionOf(err)
	if e == nil {
		return r, false
	}

	r = Restriction{Kind: Banned, RoomID: e.RoomID, EndTime: e.EndTime, Reason: e.Reason}
	if errors.Is(err, ErrMuted) {
		r.Kind = Muted
	}
	return r, true
}

// RestrictionFromProto converts a restriction of the schema raftchat.v1. nil
// gives the zero Restriction.
func RestrictionFromProto(r *chatpb.Restriction) Restriction {
	return Restriction{
		Kind:         RestrictionKind(r.GetKind()),
		User:         r.GetUser(),
		RoomID:       r.GetRoomId(),
		EndTime:      toTime(r.GetEndTime()),
		Reason:       r.GetReason(),
		CreateTime:   toTime(r.GetCreateTime()),
		Moderator:    r.GetModerator(),
		RestrictedBy: Role(r.GetRestrictedBy()),
	}
}
