package ctl

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

func listRooms(ctx context.Context, c *call) error {
	req := &adminpb.ListRoomsRequest{Pattern: strings.TrimPrefix(c.pattern(), "#"), User: c.user, LegalHold: c.onHold}
	rooms, err := requestRooms(ctx, c, req)
	if err != nil {
		return err
	}
	// A node of an earlier version ignores the filter.
	rooms = slices.DeleteFunc(rooms, func(r *chatpb.Room) bool { return c.onHold && !r.LegalHold })

	c.noteIfNone(len(rooms), "room")
	c.printRow(nil, "ID", "KIND", "MEMBERS", "MESSAGES", "ROLE", "NAME")
	for _, r := range rooms {
		name := describeRoom(r)
		if r.LegalHold {
			name += " (legal hold)"
		}
		c.printRow(r, r.Id, formatEnum(r.Kind), fmt.Sprint(r.Members), fmt.Sprint(r.LastSeq), formatEnum(r.Role), name)
	}
	return nil
}

func describeRoom(r *chatpb.Room) string {
	if r.Kind == chatpb.RoomKind_ROOM_KIND_DIRECT {
		return cmp.Or(r.Peer, strings.Join(r.OtherMembers, ", "), "a direct room")
	}
	if r.Key != "" {
		return keyMark + r.Key
	}
	return "#" + r.Name
}

// describeRoomAndSize returns what tells a room from one with a similar ID.
func describeRoomAndSize(r *chatpb.Room) string {
	name := describeRoom(r)
	if r.DisplayName != "" {
		name += fmt.Sprintf(" %q", r.DisplayName)
	}
	messages := r.LastSeq + 1 - max(r.FirstSeq, 1)
	return fmt.Sprintf("%s (%s, %s, %s)",
		name, r.Id, formatCount(r.Members, "member", "members"), formatCount(messages, "message", "messages"))
}

func ensureRoom(ctx context.Context, c *call) error {
	users := c.arguments[1:]
	newUsers, err := findUsersWithoutAccount(ctx, c, users...)
	if err != nil {
		return err
	}

	r, err := c.cluster.EnsureRoom(ctx, admin.Room{
		Key:         c.arguments[0],
		Members:     users,
		DisplayName: c.displayName,
		Data:        c.data,
		Unread:      c.unread,
	})
	if err != nil {
		return err
	}

	c.printRow(nil, "ID", "MEMBERS", "KEY", "DISPLAY NAME")
	c.printRow(map[string]any{"id": r.ID, "members": r.Members, "key": r.Key, "display_name": r.DisplayName},
		r.ID, fmt.Sprint(r.Members), r.Key, r.DisplayName)

	// The call skips banned and deleted users.
	var deleted []string
	for _, user := range users {
		switch role, err := findRole(ctx, c, r.ID, user); {
		case err != nil:
			return err
		case role == roleOfNoAccount:
			deleted = append(deleted, user)
		case role == roleBanned:
			c.note("%s is banned, and was not added; admin end-ban ends the ban", user)
		case slices.Contains(newUsers, user):
			c.noteNewAccount(user)
		}
	}
	if len(deleted) > 0 {
		return fmt.Errorf("deleted users were not added: %w", unknownUsersError(deleted))
	}
	return nil
}

func deleteRoom(ctx context.Context, c *call) error {
	room, err := findRoom(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	if room.LegalHold {
		return fmt.Errorf("%w: the room %s is on hold; admin set-record-keeping --legal-hold=false ends the hold",
			client.ErrLegalHold, describeRoomAndSize(room))
	}

	if err := c.confirm("delete the room " + describeRoomAndSize(room) + " with its messages and threads"); err != nil {
		return err
	}
	_, err = c.cluster.DeleteRoom(ctx, &adminpb.DeleteRoomRequest{RoomId: room.Id})
	return c.printDone(err)
}
