package importer

import (
	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
)

// parseVersions converts the versions of a message, and adds their files to the
// record.
func (r *record) parseVersions(p *fieldParser, versions []migration.Version) (out []*adminpb.MessageVersion) {
	for _, v := range versions {
		out = append(out, &adminpb.MessageVersion{
			Text:             v.Text,
			Mentions:         v.Mentions,
			MentionsEveryone: v.MentionsEveryone,
			Attachments:      r.parseAttachments(p, v.Attachments),
			Data:             v.Data,
			Type:             v.Type,
			Choices:          v.Choices,
			CreateTime:       p.optionalTime("the time of a version", v.Time),
			ReplaceTime:      p.time("replace_time", v.ReplaceTime),
			Editor:           v.Editor,
			ByApplication:    v.ByApplication,
			Deleted:          v.Deleted,
		})
	}
	return out
}
