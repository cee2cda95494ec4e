package exporter

import (
	"context"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
)

// saveVersions converts the versions of a message, and saves their files.
func (e *exporter) saveVersions(
	ctx context.Context, versions []*adminpb.MessageVersion,
) (saved []migration.Version, err error) {
	for _, v := range versions {
		attachments, err := e.saveAttachments(ctx, v.Attachments)
		if err != nil {
			return nil, err
		}

		saved = append(saved, migration.Version{
			Time:             formatTime(v.CreateTime),
			Text:             v.Text,
			Mentions:         v.Mentions,
			MentionsEveryone: v.MentionsEveryone,
			Type:             v.Type,
			Data:             v.Data,
			Choices:          v.Choices,
			Attachments:      attachments,
			ReplaceTime:      formatTime(v.ReplaceTime),
			Editor:           v.Editor,
			ByApplication:    v.ByApplication,
			Deleted:          v.Deleted,
		})
	}
	return saved, nil
}

// findVersionUsers returns the users whom only versions may name. Unlike those of
// findUsers, they do not make a room shared, because an editor is often an
// operator.
func findVersionUsers(records []*adminpb.ExportedRecord) (names []string) {
	for _, r := range records {
		for _, v := range r.GetMessage().GetVersions() {
			names = append(names, v.Mentions...)
			if v.Editor != "" {
				names = append(names, v.Editor)
			}
		}
	}
	return names
}
