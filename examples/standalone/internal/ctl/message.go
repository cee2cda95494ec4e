package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

func post(ctx context.Context, c *call) error {
	room, err := findConversationToChange(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	var newUsers []string
	if c.sender != "" {
		if newUsers, err = findUsersWithoutAccount(ctx, c, c.sender); err != nil {
			return err
		}
	}

	draft := client.Draft{Text: c.arguments[1], Type: c.messageType, Data: c.data}
	r, err := c.cluster.PostAs(ctx, c.sender, client.ToRoom(room), draft)
	if err != nil {
		return err
	}

	if len(newUsers) > 0 {
		c.noteNewAccount(c.sender)
	}
	c.printRow(map[string]any{"room_id": r.RoomID, "seq": r.Seq}, fmt.Sprintf("%s:%d", r.RoomID, r.Seq))
	return nil
}

func readMessages(ctx context.Context, c *call) error {
	room, _, err := findConversationID(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}

	// One further message shows that the list is incomplete.
	limit := int(min(cmp.Or(c.limit, math.MaxUint), math.MaxInt32-1))
	messages, err := requestMessages(ctx, c, client.ToRoom(room), client.Query{Limit: limit + 1})
	if err != nil {
		return err
	}
	if len(messages) > limit {
		messages = messages[:limit]
		c.note("there are earlier messages; --limit 0 shows all")
	}

	c.printRow(nil, "ID", "TIME", "SENDER", "TYPE", "TEXT")
	for _, m := range slices.Backward(messages) {
		object := map[string]any{
			"room_id":        m.RoomID,
			"seq":            m.Seq,
			"create_time":    m.Time,
			"sender":         m.Sender,
			"system":         m.System,
			"type":           m.Type,
			"text":           m.Text,
			"data":           m.Data,
			"attachments":    attachmentObjects(m.Attachments),
			"revision":       m.Revision,
			"deleted":        isDeleted(m),
			"thread_id":      m.ThreadID,
			"thread_replies": m.ThreadReplies,
		}
		c.printRow(object, fmt.Sprintf("%s:%d", m.RoomID, m.Seq), m.Time.Local().Format(time.DateTime),
			describeSender(m), cmp.Or(m.Type, "-"), describeMessage(m))
	}
	return nil
}

func describeSender(m client.Message) string {
	if m.System {
		return "(system)"
	}
	return cmp.Or(m.Sender, deletedUser)
}

// describeMessage returns the content of a message, and says where its record
// continues: in versions, or in a thread.
func describeMessage(m client.Message) string {
	text := describeContent(m.Text, m.Attachments)
	if isDeleted(m) {
		text = "(deleted)"
	} else if m.Revision > 0 {
		text += " [edited]"
	}

	if m.ThreadID != "" {
		text += " [thread " + m.ThreadID + ", " + formatCount(m.ThreadReplies, "reply", "replies") + "]"
	}
	return text
}

func isDeleted(m client.Message) bool { return !m.DeleteTime.IsZero() }

func deleteMessages(ctx context.Context, c *call) error {
	if c.set.Changed("sender") || c.maxAge != nil {
		return deleteRecent(ctx, c)
	}

	place, seqs, err := parseMessageIDs(c.arguments)
	if err != nil {
		return err
	}
	room, err := findConversationToChange(ctx, c, place)
	if err != nil {
		return err
	}

	var messages []client.Message
	var notes, unreadable []string
	for i, seq := range seqs {
		m, err := requestMessage(ctx, c, room, seq, c.arguments[i])
		switch isMissing := errors.Is(err, client.ErrNoSuchMessage) || errors.Is(err, client.ErrNoSuchRoom); {
		case isMissing && c.yes:
			// The cluster also deletes a message that it stores only for sinks.
			unreadable = append(unreadable, c.arguments[i])
			continue
		case isMissing:
			return fmt.Errorf("%w; if a sink fails at this message, add --yes all the same", err)
		case err != nil:
			return err
		}
		messages = append(messages, m)

		if isDeleted(m) {
			notes = append(notes, c.arguments[i]+" was already deleted")
		}
		if note := m.Sender + " still has an account, and is not erased"; c.erase && m.Sender != "" && !slices.Contains(notes, note) {
			notes = append(notes, note)
		}
	}

	// With --yes, the texts stay out of the output, which may end up in a log.
	if !c.yes {
		if err := previewMessages(ctx, c, messages); err != nil {
			return err
		}
	}

	step := "delete " + strings.Join(c.arguments, " ") + " for everybody"
	if c.erase {
		step += ", and all messages and reactions of senders whose accounts are deleted"
	}
	if err := c.confirm(step); err != nil {
		return err
	}

	_, err = c.cluster.DeleteMessages(ctx, &adminpb.DeleteMessagesRequest{RoomId: room, Seqs: seqs, EraseDeletedSenders: c.erase})
	if errors.Is(err, client.ErrNoSuchMessage) {
		return fmt.Errorf("nothing was deleted: %w: %s", client.ErrNoSuchMessage, strings.Join(unreadable, " "))
	}
	return c.printDone(err, notes...)
}

// parseMessageIDs splits the arguments MESSAGE. One call deletes all its messages
// or none, but only in one room.
func parseMessageIDs(ids []string) (place string, seqs []uint64, err error) {
	for _, id := range ids {
		room, seq, err := parseMessageID(id)
		if err != nil {
			return "", nil, err
		}
		if place != "" && place != room {
			return "", nil, config.UsageErrorf("the messages name several rooms; run the command once for each room")
		}
		place = room
		seqs = append(seqs, seq)
	}
	return place, seqs, nil
}

// previewMessages shows the messages that a deletion names, and their room.
func previewMessages(ctx context.Context, c *call, messages []client.Message) error {
	room, err := requestParent(ctx, c, messages[0].RoomID)
	if err != nil {
		return err
	}

	if room != nil {
		c.printDetail("in " + describeRoomAndSize(room) + ":")
	}
	for _, m := range messages {
		c.printDetail(fmt.Sprintf("  %s:%d %s: %s", m.RoomID, m.Seq, describeSender(m), describeMessage(m)))
	}

	isOfDeletedUser := func(m client.Message) bool { return m.Sender == "" && !m.System }
	if room.GetLegalHold() && c.erase && slices.ContainsFunc(messages, isOfDeletedUser) {
		return fmt.Errorf("%w: the room is on hold; omit --erase, or end the hold", client.ErrLegalHold)
	}
	switch {
	case room.GetLegalHold():
		c.printDetail("the room is on a legal hold, and keeps the text and the files of a deleted message in its record")
	case room.GetKeepsVersions():
		c.printDetail("the room keeps the text and the files of a deleted message in its record")
	}
	return nil
}
