package ctl

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// maxPreviewedMessages is the number of a room's last messages among which a
// preview looks for those of a sender.
const maxPreviewedMessages = 100

// deleteRecent is delete-messages with --sender.
func deleteRecent(ctx context.Context, c *call) error {
	maxAge := c.maxAge.AsDuration()
	switch {
	case c.sender == "" || maxAge <= 0:
		return config.UsageErrorf("name both the user and the time, such as --sender bob --max-age 1h")
	case len(c.arguments) > 1 || c.erase:
		return config.UsageErrorf("with --sender, name one ROOM or everywhere, and omit --erase")
	}
	if err := checkAccount(ctx, c, c.sender); err != nil {
		return err
	}

	rooms, place, err := findRoomsOfSender(ctx, c)
	if err != nil {
		return err
	}
	since := time.Now().Add(-maxAge)
	if !c.yes && c.arguments[0] != everywhere {
		if err := previewRecent(ctx, c, rooms[0].Id, since); err != nil {
			return err
		}
	}
	step := fmt.Sprintf("delete all messages and replies that %s has sent since %s in %s",
		c.sender, since.Format(time.DateTime), place)
	if err := c.confirm(step); err != nil {
		return err
	}

	var deleted uint64
	for _, room := range rooms {
		n, err := c.cluster.DeleteRecent(ctx, room.Id, c.sender, maxAge)
		if err != nil && !errors.Is(err, client.ErrNoSuchRoom) {
			return fmt.Errorf("some messages may remain, so repeat the command: %w", err)
		}
		deleted += uint64(n)
	}
	if deleted == 0 {
		return c.printDone(nil, c.sender+" has no messages from this time there, or they were already deleted")
	}
	return c.printDone(nil, "deleted "+formatCount(deleted, "message", "messages"))
}

// findRoomsOfSender returns the rooms for the argument ROOM, and their description.
func findRoomsOfSender(ctx context.Context, c *call) (rooms []*chatpb.Room, place string, err error) {
	if c.arguments[0] == everywhere {
		rooms, err = requestRooms(ctx, c, &adminpb.ListRoomsRequest{User: c.sender})
		return rooms, formatCount(uint64(len(rooms)), "room", "rooms"), err
	}

	room, err := findRoom(ctx, c, c.arguments[0])
	if err != nil {
		return nil, "", err
	}
	return []*chatpb.Room{room}, describeRoomAndSize(room), nil
}

// previewRecent shows the sender's last messages, so that a wrong name is noticed.
func previewRecent(ctx context.Context, c *call, room string, since time.Time) error {
	messages, err := requestMessages(ctx, c, client.ToRoom(room), client.Query{Limit: maxPreviewedMessages})
	if err != nil {
		return err
	}

	const maxShown = 5
	var shown []client.Message
	for _, m := range messages {
		if client.SameName(m.Sender, c.sender) && m.Time.After(since) && !isDeleted(m) && len(shown) < maxShown {
			shown = append(shown, m)
		}
	}
	if len(shown) == 0 {
		return nil
	}
	return previewMessages(ctx, c, shown)
}
