package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

const (
	kindMute = chatpb.RestrictionKind_RESTRICTION_KIND_MUTE
	kindBan  = chatpb.RestrictionKind_RESTRICTION_KIND_BAN
)

// everywhere is the argument ROOM that stands for all rooms. Its ID is empty.
const everywhere = "everywhere"

// findPlace is findRoomID for an argument that can be everywhere.
func findPlace(ctx context.Context, c *call, argument string) (string, error) {
	if argument == everywhere {
		return "", nil
	}
	room, err := findRoom(ctx, c, argument)
	return room.GetId(), err
}

func mute(ctx context.Context, c *call) error {
	user := c.arguments[1]
	room, err := findPlace(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	found, err := searchAccount(ctx, c, user, false)
	if err != nil {
		return err
	}

	r, err := restrict(ctx, c, room, user, kindMute)
	switch {
	case err != nil:
		return err
	case found.account == nil:
		return found.lockoutError("muted")
	}

	notes := []string{describeRestriction(r)}
	if room != "" {
		if role, err := findRole(ctx, c, room, user); err == nil && role < roleReader {
			notes = append(notes, user+" is not a member of this room")
		}
	}
	return c.printDone(nil, notes...)
}

// hasTerms reports whether the flags give a ban an end or a reason. Another ban
// does not use Restrict, which would raise the feature level.
func (c *call) hasTerms() bool { return c.duration != nil || c.reason != "" }

// restrict mutes or bans a user as the flags say.
func restrict(ctx context.Context, c *call, room, user string, kind chatpb.RestrictionKind) (*chatpb.Restriction, error) {
	old, err := findRestriction(ctx, c, room, user, kind)
	if err != nil {
		return nil, err
	}

	resp, err := c.cluster.Restrict(ctx, &adminpb.RestrictRequest{
		RoomId:     room,
		Everywhere: room == "",
		User:       user,
		Kind:       kind,
		Duration:   c.duration,
		Reason:     c.reason,
	})
	if err == nil && old != nil {
		c.note("this replaces the %s %s", formatEnum(kind), describeEnd(old))
	}
	return resp.GetRestriction(), err
}

func endMute(ctx context.Context, c *call) error { return lift(ctx, c, kindMute, "muted") }

func endBan(ctx context.Context, c *call) error { return lift(ctx, c, kindBan, "banned") }

// lift ends a restriction. adjective describes a user who has one of this kind.
func lift(ctx context.Context, c *call, kind chatpb.RestrictionKind, adjective string) error {
	user := c.arguments[1]
	room, err := findPlace(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	if err := checkAccount(ctx, c, user); err != nil {
		return err
	}
	all, err := requestRestrictions(ctx, c, "", user)
	if isOldNode(err) && kind == kindBan && room != "" {
		return c.printDone(endPlainBan(ctx, c, room, user))
	}
	if err != nil {
		return err
	}

	var notes []string
	var old *chatpb.Restriction
	for _, r := range all {
		switch {
		case r.Kind != kind:
		case r.RoomId == room:
			old = r
		case r.RoomId == "" || room == "":
			notes = append(notes, user+" is still "+adjective+" "+describePlace(r.RoomId))
		}
	}

	switch isPlainBan := kind == kindBan && old.GetCreateTime() == nil; {
	case old == nil:
		notes = slices.Insert(notes, 0, user+" was not "+adjective+" "+describePlace(room))
	case isPlainBan && room == "":
		_, err = c.cluster.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{User: user, Disabled: new(false)})
	case isPlainBan:
		err = endPlainBan(ctx, c, room, user)
	default:
		req := &adminpb.RestrictRequest{RoomId: room, Everywhere: room == "", User: user, Kind: kind, Lift: true}
		_, err = c.cluster.Restrict(ctx, req)
	}
	return c.printDone(err, notes...)
}

func endPlainBan(ctx context.Context, c *call, room, user string) error {
	_, err := c.cluster.SetRole(ctx, &adminpb.SetRoleRequest{RoomId: room, User: user, Role: roleNone, EndBan: true})
	return err
}

func listRestrictions(ctx context.Context, c *call) error {
	argument := cmp.Or(c.pattern(), everywhere)
	room, err := findPlace(ctx, c, argument)
	if err != nil {
		return err
	}

	names := map[string]string{"": everywhere}
	list := func(
		ctx context.Context, req *adminpb.ListRestrictionsRequest, _ ...grpc.CallOption,
	) (*adminpb.ListRestrictionsResponse, error) {
		page, err := c.cluster.ListRestrictions(ctx, req)
		for _, r := range page.GetRooms() {
			names[r.Id] = describeRoom(r)
			if r.Kind != chatpb.RoomKind_ROOM_KIND_PUBLIC && r.Key == "" { // only the ID identifies such a room
				names[r.Id] += " (" + r.Id + ")"
			}
		}
		return page, err
	}
	req := &adminpb.ListRestrictionsRequest{RoomId: room, User: c.user, PageSize: maxPageSize}
	restrictions, err := listAll(ctx, list, req, &req.PageToken, (*adminpb.ListRestrictionsResponse).GetRestrictions)
	if err != nil {
		return err
	}

	if room == "" && c.user == "" {
		c.note("a ban with neither an end nor a reason is listed only with its ROOM or with --user")
	}
	c.printRow(nil, "NAME", "KIND", "ROOM", "END", "BY", "REASON")
	for _, r := range restrictions {
		c.printRow(r, r.User, formatEnum(r.Kind), names[r.RoomId], formatTimestamp(r.EndTime),
			cmp.Or(r.Moderator, "-"), cmp.Or(describeContent(r.Reason, nil), "-"))
	}
	return nil
}

func requestRestrictions(ctx context.Context, c *call, room, user string) ([]*chatpb.Restriction, error) {
	req := &adminpb.ListRestrictionsRequest{RoomId: room, User: user}
	return listAll(ctx, c.cluster.ListRestrictions, req, &req.PageToken, (*adminpb.ListRestrictionsResponse).GetRestrictions)
}

// findRestriction returns nil if the user has no such restriction, or no account.
func findRestriction(ctx context.Context, c *call, room, user string, kind chatpb.RestrictionKind) (*chatpb.Restriction, error) {
	// The restrictions that apply everywhere come first.
	page, err := c.cluster.ListRestrictions(ctx, &adminpb.ListRestrictionsRequest{RoomId: room, User: user, PageSize: 2})
	if client.Reason(err) == "NO_SUCH_USER" {
		return nil, nil
	}

	for _, r := range page.GetRestrictions() {
		if r.RoomId == room && r.Kind == kind {
			return r, nil
		}
	}
	return nil, err
}

// describeRestriction shows the end, so that an operator notices a wrong unit.
func describeRestriction(r *chatpb.Restriction) string {
	if r == nil {
		return "it is no longer in force"
	}
	return fmt.Sprintf("the %s of %s lasts %s", formatEnum(r.Kind), r.User, describeEnd(r))
}

func describeEnd(r *chatpb.Restriction) string {
	if r.EndTime == nil {
		return "until it is lifted"
	}
	return "until " + formatTimestamp(r.EndTime)
}

func describePlace(room string) string {
	if room == "" {
		return everywhere
	}
	return "in " + room
}
