package client

import (
	"context"

	"example.com/chat/rpc/chatpb"
)

// Report sends a complaint about a message to the operators and the
// application, with a copy of the message and of the messages around it. Any
// member of the room may report a message, and the sender is not informed.
// reason has at most 1,024 bytes.
//
// In a room with [Room.KeepsVersions], the report also has the earlier versions
// that this user could have read, so this user can report a deleted message.
//
// Errors: [ErrNoSuchRoom], [ErrNotMember], [ErrNoSuchMessage] also for a
// deleted message without such a version, [ErrLimit] after 20 reports on one
// day (UTC).
func (c *Client) Report(ctx context.Context, roomID string, seq uint64, reason string) error {
	_, err := callUnary(ctx, c, chatpb.NewMessageServiceClient, chatpb.MessageServiceClient.ReportMessage,
		&chatpb.ReportMessageRequest{OperationId: c.NewOperationID(), RoomId: roomID, Seq: seq, Reason: reason})
	return err
}

// Report has the details of a [MessageReported] event. The cluster keeps a
// report for 30 days.
//
// An author could otherwise remove the evidence, so a report has copies of the
// messages. The copies remain when the messages are edited, deleted or expire,
// and when their room is deleted.
//
// The erasure of an account removes what that account has written, with one
// exception: an open report keeps the name and the copies of the reported
// message's sender, until the report is resolved or expires.
type Report struct {
	ID     string // identifies the report in the API for operators
	Reason string // as the reporter has written it; at most 1,024 bytes

	// Context has up to five messages before the reported message and five
	// after it, oldest first. Of their content, only the first 1,024 bytes of
	// the text are copied.
	Context []Message

	// Versions has the earlier contents of the message that the reporter could
	// have read, oldest first, if the room keeps versions.
	Versions []Message
}

func toReport(r *chatpb.Report) *Report {
	out := &Report{ID: r.Id, Reason: r.Reason}
	for _, m := range r.Context {
		out.Context = append(out.Context, toMessage(m))
	}
	for _, m := range r.Versions {
		out.Versions = append(out.Versions, toMessage(m))
	}
	return out
}
