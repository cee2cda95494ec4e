package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

func listRooms(ctx context.Context, c *call) error {
	pattern := strings.TrimPrefix(strings.TrimPrefix(c.pattern(), "#"), keyMark)
	req := &adminpb.ListRoomsRequest{Pattern: pattern, User: c.user, LegalHold: c.onHold}
	rooms, err := requestRooms(ctx, c, req)
	if err != nil {
		return err
	}
	// A node of an earlier version ignores the filter for holds.
	rooms = slices.DeleteFunc(rooms, func(r *chatpb.Room) bool {
		return (c.onHold && !r.LegalHold) || (c.withRecord && !hasRecord(r))
	})

	c.noteIfNone(len(rooms), "room")
	c.printRow(nil, "ID", "KIND", "MEMBERS", "MESSAGES", "ROLE", "NAME")
	for _, r := range rooms {
		name := describeRoom(r)
		if details := append(describeRecord(r), describeTimes(client.RoomFromProto(r))...); len(details) > 0 {
			name += " (" + strings.Join(details, ", ") + ")"
		}
		c.printRow(r, r.Id, formatEnum(r.Kind), fmt.Sprint(r.Members), fmt.Sprint(r.LastSeq), formatEnum(r.Role), name)
	}
	return nil
}

func hasRecord(r *chatpb.Room) bool { return r.KeepsVersions || r.HasVersions }

func describeRecord(r *chatpb.Room) []string {
	switch {
	case r.LegalHold:
		return []string{"legal hold"}
	case r.KeepsVersions:
		return []string{"keeps versions"}
	case r.HasVersions:
		return []string{"still has versions"}
	default:
		return nil
	}
}

// describeTimes describes the slow mode, the retention and the lifetime of a room.
func describeTimes(r client.Room) (details []string) {
	add := func(format string, d time.Duration) {
		if d > 0 {
			details = append(details, fmt.Sprintf(format, formatTimeLimit(durationpb.New(d))))
		}
	}
	add("slow mode %s", r.Rules.SlowMode)
	add("retention %s", r.Rules.Retention)
	add("deleted %s after its last message", r.DeleteAfter)
	return details
}

func describeRoom(r *chatpb.Room) string {
	if r.Kind == chatpb.RoomKind_ROOM_KIND_DIRECT {
		return cmp.Or(r.Peer, strings.Join(r.OtherMembers, ", "), "a direct room")
	}
	if r.Key != "" {
		return keyMark + r.Key
	}
	if r.Name == "" { // a deleted room
		return r.Id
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

func deleteRoom(ctx context.Context, c *call) error {
	room, err := findRoom(ctx, c, c.arguments[0])
	if errors.Is(err, client.ErrNoSuchRoom) {
		return explainMissingRoom(ctx, c, err)
	}
	if err != nil {
		return err
	}

	req := &adminpb.DeleteRoomRequest{RoomId: room.Id}
	preview, err := previewChange(ctx, c, req)
	if errors.Is(err, client.ErrLegalHold) || (preview == nil && room.LegalHold) {
		return fmt.Errorf("%w: the room %s is on hold; admin set-record-keeping --legal-hold=false ends the hold",
			client.ErrLegalHold, describeRoomAndSize(room))
	}
	if err != nil {
		return err
	}

	step := "delete the room " + describeRoomAndSize(room) + " with its messages and threads"
	if hasRecord(room) {
		step += ", and its record of earlier versions"
	}
	if err := c.confirm(step); err != nil {
		return err
	}
	_, err = c.cluster.DeleteRoom(ctx, req)
	return c.printDone(err)
}

// explainMissingRoom lets a repeated deletion succeed. The cluster forgets the key
// of a deleted room, so the output must do for a misspelled key, too.
func explainMissingRoom(ctx context.Context, c *call, notFound error) error {
	argument := c.arguments[0]
	switch isKey := strings.HasPrefix(argument, keyMark); {
	case isKey && c.yes:
		return c.printDone(nil, "there is no room "+argument+": it was already deleted, or its key is misspelled")
	case isKey:
		return notFound
	}

	resp, err := c.cluster.ListRooms(ctx, &adminpb.ListRoomsRequest{Pattern: strings.TrimPrefix(argument, "#"), PageSize: 1})
	if !resp.GetDeleted() {
		return cmp.Or(err, notFound)
	}
	return c.printDone(nil, "the room "+argument+" was already deleted")
}
