package main

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"maps"

	"example.com/chat"
	"example.com/chat/rpc/client"
)

// feed receives everything that happens in the chat. Where a real shop would
// call its mail server or its support desk, feed writes to a log.
type feed struct {
	node  *chat.Node
	index searchIndex
	log   *slog.Logger
}

// deliver is the sink of the shop: it indexes and moderates messages, and
// notifies users. After an error or a change of the leader, deliver receives
// some events again, so each step must tolerate a repetition.
func (f *feed) deliver(ctx context.Context, events []chat.Event) (err error) {
	for _, e := range events {
		switch e.Kind {
		case client.MessageSent, client.MessageChanged:
			f.index.put(e.Message)
			if isFraud(e.Message) {
				err = errors.Join(err, deleteMessage(ctx, f.node, e.Message))
			} else {
				err = errors.Join(err, f.notify(ctx, e))
			}
		case client.MemberChanged:
			err = errors.Join(err, f.notify(ctx, e))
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

// notify sends a mail to each user who is not online and must be told of a
// message, a mention or an invitation. The recipient and the cursor identify
// the mail, so that a mail server can drop a repetition.
func (f *feed) notify(ctx context.Context, e chat.Event) error {
	for r, err := range f.node.Recipients(ctx, e) {
		if err != nil {
			return err
		}
		if r.Action == chat.ShowNotification { // a mail cannot be updated
			f.log.Info("mail", "to", r.User, "from", cmp.Or(r.Inviter, e.Message.Sender), "id", e.Cursor)
		}
	}
	return nil
}

// searchIndex has the texts of messages by room and number. Only the leader
// runs the sink, and the leader changes, so a real shop needs a search engine
// that all nodes share.
//
// The index does not know who may read a message. So load the results of a
// search with [client.Client.Messages] of the searching user, which checks the
// permissions.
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
