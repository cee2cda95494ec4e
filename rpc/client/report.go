package client

import (
	"context"

	"example.com/chat/rpc/chatpb"
)

// Report sends a complaint about a message to the host program, with a copy of
// the message and of those around it. The reason has at most 1,024 bytes.
// Errors: ErrNoSuchRoom, ErrNotMember, ErrNoSuchMessage also for a deleted
// message, ErrInvalid, ErrLimit after 20 reports on one day (UTC).
func (c *Client) Report(ctx context.Context, roomID string, seq uint64, reason string) error {
	_, err := callUnary(ctx, c, chatpb.NewMessageServiceClient, chatpb.MessageServiceClient.ReportMessage,
		&chatpb.ReportMessageRequest{OperationId: c.NewOperationID(), RoomId: roomID, Seq: seq, Reason: reason})
	return err
}

// Report has the details of a MessageReported event. The cluster keeps a report
// for 30 days. Its copies of messages remain when the messages are edited,
// deleted or expire. The erasure of an account removes the text of this
// account.
type Report struct {
	ID     string
	Reason string
	// Context has up to five messages before the reported one and five after
	// it, oldest first. Their content is only the first 1,024 bytes of the
	// text.
	Context []Message
}

func toReport(r *chatpb.Report) *Report {
	out := &Report{ID: r.Id, Reason: r.Reason}
	for _, m := range r.Context {
		out.Context = append(out.Context, toMessage(m))
	}
	return out
}
