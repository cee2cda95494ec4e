package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// deletedUser replaces the name of a user whose account is deleted.
const deletedUser = "(deleted user)"

const (
	roleOfNoAccount = chatpb.MemberRole_MEMBER_ROLE_UNSPECIFIED
	roleBanned      = chatpb.MemberRole_MEMBER_ROLE_BANNED
	roleNone        = chatpb.MemberRole_MEMBER_ROLE_NONE
	roleReader      = chatpb.MemberRole_MEMBER_ROLE_READER // the lowest role of a member
)

func listRoomMembers(ctx context.Context, c *call) error {
	room, err := findRoomID(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	req := &adminpb.ListMembersRequest{RoomId: room, Role: c.role}
	members, err := listAll(ctx, c.cluster.ListMembers, req, &req.PageToken, (*adminpb.ListMembersResponse).GetMembers)
	if err != nil {
		return err
	}

	c.printRow(nil, "NAME", "ROLE")
	for _, m := range members {
		c.printRow(m, cmp.Or(m.Name, deletedUser), formatEnum(m.Role))
	}
	return nil
}

func setRole(ctx context.Context, c *call) error {
	user := c.arguments[1]
	role, err := parseRole(c.arguments[2], roleNone)
	if err != nil {
		return config.UsageErrorf("role %q: %w", c.arguments[2], err)
	}

	if c.hasTerms() && role != roleBanned {
		return config.UsageErrorf("--for and --reason need the role banned; admin mute silences a user for a time")
	}

	room, err := findRoom(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	old, err := findRole(ctx, c, room.Id, user)
	if err != nil {
		return err
	}
	switch {
	case old == roleOfNoAccount && role == roleNone:
		return unknownUsersError([]string{user})
	case c.hasTerms():
		return banWithTerms(ctx, c, room.Id, user, old)
	}

	req := &adminpb.SetRoleRequest{RoomId: room.Id, User: user, Role: role}
	preview, err := previewChange(ctx, c, req)
	if err != nil {
		return err
	}

	deletesRoom := preview.GetExpected().GetConsequences().GetDeletesRoom()
	if preview == nil {
		deletesRoom = room.Members == 1 && old >= roleReader && role < roleReader && endsWithLastMember(room)
	}
	if deletesRoom {
		step := "remove the last member of " + describeRoomAndSize(room) + ", which deletes this private room"
		if err := c.confirm(step); err != nil {
			return err
		}
	}

	req.Expected = c.expectation(preview)
	_, err = c.cluster.SetRole(ctx, req)

	notes := describeSideEffects(preview)
	switch {
	case err != nil:
	case old == roleOfNoAccount && role == roleBanned:
		err = accountSearch{name: user}.lockoutError("banned")
	case old == roleOfNoAccount:
		c.noteNewAccount(user)
	case role == roleNone && old <= roleNone:
		notes = append(notes, describeNonMember(user, old))
	case role == old && role == roleBanned:
		notes = append(notes, user+" already had this role", "the ban lasts until it is lifted")
	case role == old:
		notes = append(notes, user+" already had this role")
	}
	return c.printDone(err, notes...)
}

// banWithTerms needs no confirmation, because the node rejects a ban with an end or
// a reason if it would delete the room, or take the room from its owner.
func banWithTerms(ctx context.Context, c *call, room, user string, old chatpb.MemberRole) error {
	ban, err := restrict(ctx, c, room, user, kindBan)
	if err == nil && old == roleOfNoAccount {
		err = accountSearch{name: user}.lockoutError("banned")
	}
	return c.printDone(err, describeRestriction(ban))
}

// removeMembers needs a confirmation unless the room is named by its key, because
// another private room is deleted with its last member. It removes the known
// users even if it fails for others, so that a lockout does not wait.
func removeMembers(ctx context.Context, c *call) error {
	room, err := findRoom(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}

	var known, unknown, notes []string
	var members uint64
	for _, user := range slices.Compact(slices.Sorted(slices.Values(c.arguments[1:]))) {
		role, err := findRole(ctx, c, room.Id, user)
		switch {
		case err != nil:
			return err
		case role == roleOfNoAccount:
			unknown = append(unknown, user)
			continue
		case role <= roleNone:
			notes = append(notes, describeNonMember(user, role))
		case role >= roleReader:
			members++
		}
		known = append(known, user)
	}

	needsConfirmation := !strings.HasPrefix(c.arguments[0], keyMark)
	isPreview := needsConfirmation && !c.yes
	if len(known) == 0 || (len(unknown) > 0 && isPreview) {
		return fmt.Errorf("nobody was removed: %w", unknownUsersError(unknown))
	}

	if isPreview && len(notes) > 0 {
		c.note("%s", strings.Join(notes, "; "))
	}
	if needsConfirmation {
		step := "remove " + strings.Join(known, ", ") + " from " + describeRoomAndSize(room)
		if members >= room.Members && endsWithLastMember(room) {
			step += ", which deletes this private room"
		}
		if err := c.confirm(step); err != nil {
			return err
		}
	}

	err = c.cluster.RemoveMembers(ctx, room.Id, known...)
	if err == nil && len(unknown) > 0 {
		return fmt.Errorf("done only for %s: %w", strings.Join(known, ", "), unknownUsersError(unknown))
	}
	return c.printDone(err, notes...)
}

// endsWithLastMember reports whether a room is deleted with its last member. A
// node has no preview for RemoveMembers, and an old one has none at all.
func endsWithLastMember(r *chatpb.Room) bool {
	return r.Kind == chatpb.RoomKind_ROOM_KIND_PRIVATE && r.Key == "" && !r.KeepsVersions
}

// describeNonMember says why a removal has had no effect on a user.
func describeNonMember(user string, role chatpb.MemberRole) string {
	if role == roleBanned {
		return user + " is still banned"
	}
	return user + " was not a member"
}

// parseRole accepts the four roles of members, the role banned, and the role
// other, which depends on the command.
func parseRole(word string, other chatpb.MemberRole) (chatpb.MemberRole, error) {
	return parseEnum(word, roleBanned, other, roleReader, chatpb.MemberRole_MEMBER_ROLE_MEMBER,
		chatpb.MemberRole_MEMBER_ROLE_MODERATOR, chatpb.MemberRole_MEMBER_ROLE_OWNER)
}
