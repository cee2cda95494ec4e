package main

import (
	"context"
	"errors"
	"log/slog"
	"maps"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// feed receives everything that happens in the chat. Its log stands for the
// mail server and the support desk of the shop.
type feed struct {
	node  *chat.Node
	index searchIndex
	log   *slog.Logger
}

// deliver is the sink of the shop: it indexes, moderates and notifies. After an
// error or a change of the leader, it receives events again, so each step must
// tolerate a repetition.
func (f *feed) deliver(ctx context.Context, events []chat.Event) (err error) {
	for _, e := range events {
		switch e.Kind {
		case client.MessageSent, client.MessageChanged:
			f.index.put(e.Message)
			if isFraud(e.Message) {
				err = errors.Join(err, deleteMessage(ctx, f.node, e.Message))
			} else if e.Kind == client.MessageSent {
				err = errors.Join(err, f.notify(ctx, e))
			}
		case client.RoomChanged:
			f.index.trim(e.Room)
		case client.MessageReported:
			f.log.Info("support ticket", "id", e.Report.ID, "about", e.Message.Sender, "reason", e.Report.Reason)
		case client.EventsSkipped:
			f.log.Warn("the search index is incomplete", "since", e.Time)
		}
	}
	return err
}

// notify writes to the users who are not online. A mail server recognizes a
// repetition by the recipient and the cursor.
func (f *feed) notify(ctx context.Context, e chat.Event) error {
	for r, err := range f.node.Recipients(ctx, e.Message) {
		if err != nil {
			return err
		}
		f.log.Info("mail", "to", r.User, "from", e.Message.Sender, "id", e.Cursor)
	}
	return nil
}

// searchIndex has the texts of messages by room and number. It stands for a
// search engine that all nodes share, because the sink moves with the
// leadership. Load the results of a search with Client.Messages of the user,
// which checks the permissions.
type searchIndex map[string]map[uint64]string

// put adds or replaces a message. A deleted message has no text.
func (x searchIndex) put(m client.Message) {
	if x[m.RoomID] == nil {
		x[m.RoomID] = map[uint64]string{}
	}
	x[m.RoomID][m.Seq] = m.Text
}

// trim removes the messages that have expired, or whose room is deleted.
func (x searchIndex) trim(r client.Room) {
	maps.DeleteFunc(x[r.ID], func(seq uint64, _ string) bool { return seq < r.FirstSeq || !r.DeleteTime.IsZero() })
}
