package main

import (
	"context"
	"errors"
	"strings"

	"example.com/chat"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// isFraud stands for a classifier that is too slow to run before each message
// is stored, in [chat.Options.BeforeCommit]. The sink calls it afterwards
// instead.
func isFraud(m client.Message) bool { return strings.Contains(strings.ToLower(m.Text), "gift card") }

// deleteMessage deletes any message for everybody, for example after a
// complaint. If the message no longer exists, it returns nil, because a sink
// would otherwise repeat the call and receive no later event.
func deleteMessage(ctx context.Context, node *chat.Node, m client.Message) error {
	_, err := node.Admin().DeleteMessages(ctx, &adminpb.DeleteMessagesRequest{RoomId: m.RoomID, Seqs: []uint64{m.Seq}})
	if errors.Is(err, client.ErrNoSuchMessage) {
		return nil
	}
	return err
}
