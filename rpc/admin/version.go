package admin

import (
	"context"
	"time"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// Version is the content that an edit or a deletion has replaced.
type Version struct {
	// These fields are those of [client.Message]. [Client.Download] reads the
	// files of the attachments.
	Text             string
	Mentions         []string
	MentionsEveryone bool
	Attachments      []client.Attachment
	Data, Type       string
	Choices          []string
	ReplyTo          uint64

	// Time is when the message was sent, or got this content by an edit.
	Time time.Time

	// ReplaceTime is when the message was edited or deleted.
	ReplaceTime time.Time

	// Editor is the user who edited or deleted the message. It is empty if that
	// caller had no account, or if the account was deleted.
	Editor string

	// ByApplication reports that the application made the change, perhaps in the
	// name of Editor.
	ByApplication bool

	// Deleted reports that the change was a deletion.
	Deleted bool
}

// Versions returns the earlier versions of a message in any room or thread,
// oldest first. [Client.History] returns its present content. A message has
// versions only from the time when its room kept them; see [Room.KeepVersions]
// and SetRecordKeeping.
//
// Errors: [client.ErrNoSuchRoom], and [client.ErrNoSuchMessage] also for an
// expired message.
func (c *Client) Versions(ctx context.Context, roomID string, seq uint64) ([]Version, error) {
	resp, err := c.host.ReadVersions(ctx, &adminpb.ReadVersionsRequest{RoomId: roomID, Seq: seq})
	if err != nil {
		return nil, describe("read versions", err)
	}

	var versions []Version
	for _, v := range resp.Versions {
		var attachments []client.Attachment
		for _, a := range v.Attachments {
			attachments = append(attachments, client.AttachmentFromProto(a))
		}

		versions = append(versions, Version{
			Text:             v.Text,
			Mentions:         v.Mentions,
			MentionsEveryone: v.MentionsEveryone,
			Attachments:      attachments,
			Data:             v.Data,
			Type:             v.Type,
			Choices:          v.Choices,
			ReplyTo:          v.ReplyTo,
			Time:             v.CreateTime.AsTime(),
			ReplaceTime:      v.ReplaceTime.AsTime(),
			Editor:           v.Editor,
			ByApplication:    v.ByApplication,
			Deleted:          v.Deleted,
		})
	}
	return versions, nil
}
