package ctl

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

func setRecordKeeping(ctx context.Context, c *call) error {
	if c.keepVersions == nil && c.legalHold == nil {
		return config.UsageErrorf("nothing to change; add --keep-versions or --legal-hold")
	}

	old, err := findRoom(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}

	req := &adminpb.SetRecordKeepingRequest{RoomId: old.Id, KeepVersions: c.keepVersions, LegalHold: c.legalHold}
	preview, err := previewChange(ctx, c, req)
	if err != nil {
		return err
	}

	switch endsHold := c.legalHold != nil && !*c.legalHold; {
	case endsHold && old.LegalHold:
		if err := c.confirm("end the legal hold of " + describeRoomAndSize(old) + describeEndOfHold(old, preview)); err != nil {
			return err
		}
	case endsHold && !c.yes:
		req.LegalHold = nil // a hold that begins right now must not end without a confirmation
	}

	resp, err := c.cluster.SetRecordKeeping(ctx, req)
	if err != nil {
		return err
	}

	r := resp.Room
	if r.KeepsVersions == old.KeepsVersions && r.LegalHold == old.LegalHold {
		c.note(noChange)
	}
	c.printRow(nil, "ID", "KEEPS VERSIONS", "LEGAL HOLD")
	c.printRow(r, r.Id, fmt.Sprint(r.KeepsVersions), fmt.Sprint(r.LegalHold))
	return nil
}

// describeEndOfHold returns the end of a sentence about what the hold has kept.
func describeEndOfHold(room *chatpb.Room, preview *adminpb.PreviewChangeResponse) (text string) {
	switch retention := preview.GetExpected().GetConsequences().GetRetention(); {
	case preview == nil:
		text = ", and remove its expired messages"
	case retention != nil:
		text = ", and remove its messages older than " + formatTimeLimit(retention) + " with their versions"
	}

	if room.DeleteAfter != nil {
		text += ", and delete the room once it has had no message for " + formatTimeLimit(room.DeleteAfter)
	}
	return text
}

func readVersions(ctx context.Context, c *call) error {
	m, err := findMessage(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	versions, err := c.cluster.Versions(ctx, m.RoomID, m.Seq)
	if err != nil {
		return err
	}

	if len(versions) == 0 {
		c.note("the message has not changed while its room kept versions")
	}
	c.printRow(nil, "TIME", "CHANGE", "BY", "FILES", "FORMER TEXT")
	for _, v := range versions {
		change := "edit"
		if v.Deleted {
			change = "deletion"
		}
		editor := cmp.Or(v.Editor, deletedUser)
		if v.ByApplication {
			editor = strings.TrimSpace(v.Editor + " (application)")
		}
		files := []string{}
		for _, a := range v.Attachments {
			files = append(files, a.URI)
		}

		object := map[string]any{
			"create_time":    v.Time,
			"replace_time":   v.ReplaceTime,
			"editor":         v.Editor,
			"by_application": v.ByApplication,
			"deleted":        v.Deleted,
			"text":           v.Text,
			"data":           v.Data,
			"files":          files,
			"attachments":    attachmentObjects(v.Attachments),
		}
		c.printRow(object, v.ReplaceTime.Local().Format(time.DateTime), change, editor, fmt.Sprint(len(files)),
			describeContent(v.Text, v.Attachments))
	}
	return nil
}

// downloadFiles saves the present and the former files of a message.
func downloadFiles(ctx context.Context, c *call) error {
	m, err := findMessage(ctx, c, c.arguments[0])
	if err != nil {
		return err
	}
	versions, err := c.cluster.Versions(ctx, m.RoomID, m.Seq)
	if err != nil {
		return err
	}

	attachments := m.Attachments
	for _, v := range versions {
		attachments = append(attachments, v.Attachments...)
	}
	return saveFiles(ctx, c, "the message", attachments)
}
