package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// ImportedVersion is a part of an [ImportedMessage].
type ImportedVersion = fsmpb.ImportMessages_Version

// maxVersionFilesCost keeps a message with all its versions within one command.
const maxVersionFilesCost = MaxImportCost / 4

// MaxVersionsCost is the most that versions add to the [ImportCost] of a message.
const MaxVersionsCost = MaxVersions + 1 + maxVersionFilesCost

func versionsCost(versions []*ImportedVersion) int {
	files := 0
	for _, v := range versions {
		files += len(filesOf(v.Attachments))
	}
	return len(versions) + min(files, maxVersionFilesCost)
}

// ValidateVersions returns an error if the versions of an imported message are
// outside their limits, or nil.
func ValidateVersions(m *ImportedMessage) error { return Err(checkVersions(m)) }

func checkVersions(m *ImportedMessage) *Result {
	var edits, bytes int64
	for i, v := range m.Versions {
		switch {
		case v.ReplaceTimeMs <= 0:
			return invalid("a version has no replace_time after 1970; set it")
		case v.Deleted && (!m.Deleted || i < len(m.Versions)-1):
			return invalid("only the last version of a deleted message can be a deletion; correct deleted")
		case !v.Deleted:
			edits++
			bytes += versionCharge(importedContent(v))
		}

		// A streamed message can end without content.
		sample := proto.CloneOf(v)
		sample.Text = cmp.Or(v.Text, " ")
		if r := cmp.Or(checkContent(sample, v.Type), checkChoices(v.Choices)); r != nil {
			return r
		}
	}

	if edits > MaxVersions || bytes > MaxVersionBytes {
		return invalid("a message has more than %d versions, or more than %d KiB of them; omit some",
			MaxVersions, MaxVersionBytes>>10)
	}
	return nil
}

// importedContent returns the content of a version, without its mentions.
func importedContent(v *ImportedVersion) *fsmpb.Message {
	return &fsmpb.Message{
		Text:             v.Text,
		MentionsEveryone: v.MentionsEveryone,
		Attachments:      v.Attachments,
		Data:             v.Data,
		Type:             v.Type,
		Choices:          v.Choices,
	}
}

// addVersions gives the new message seq its versions. It attaches their files in
// turn as the edits did, so the message is left with those of the last version.
func (im *importer) addVersions(room, seq uint64, msg *fsmpb.Message, versions []*ImportedVersion) {
	for _, v := range versions {
		im.adoptFiles(msg.Sender, filesOf(v.Attachments))
		if r := im.attachFiles(room, seq, msg, v.Attachments); r != nil {
			im.rejection = cmp.Or(im.rejection, r)
			return
		}

		content := importedContent(v)
		content.TimeMs = min(max(v.TimeMs, msg.TimeMs), im.nowMS)
		content.ReplyTo = msg.ReplyTo
		content.Mentions = im.findMentioned(v.Mentions)
		version := &fsmpb.Version{
			Content:       content,
			ReplaceTimeMs: min(max(v.ReplaceTimeMs, content.TimeMs), im.nowMS),
			ByApplication: v.ByApplication,
			Deleted:       v.Deleted,
		}
		if v.Editor != nil && !im.isDeletedUser(*v.Editor) {
			version.Editor = im.ensureAccount(*v.Editor)
		}
		im.addVersion(room, seq, msg, version)
		im.recordEditor(im.room.id, msg, version)
	}
}

// findMentioned returns the accounts of mentions. The source has decided who may
// be mentioned. Its user may have left the room since, or may join it later.
func (im *importer) findMentioned(names []string) (accounts []uint64) {
	for _, name := range names {
		if account := im.accountID(name); account != 0 && !slices.Contains(accounts, account) {
			accounts = append(accounts, account)
		}
	}
	return accounts
}

// fillDeleted is fillMessage for a deleted message. With versions, it keeps its
// sender and its requester, whose erasure removes them.
func (im *importer) fillDeleted(to *conversation, seq uint64, msg *fsmpb.Message, m *ImportedMessage) {
	msg.DeleteTimeMs = m.TimeMs
	if len(m.Versions) == 0 {
		return
	}

	im.fillMessage(to, seq, msg, &ImportedMessage{
		Sender:    m.Sender,
		System:    m.System,
		Requester: m.Requester,
		Versions:  m.Versions,
	})
	msg.ReplyTo = 0
	msg.DeleteTimeMs = min(max(m.Versions[len(m.Versions)-1].ReplaceTimeMs, m.TimeMs), im.nowMS)
}

// adoptRecordKeeping gives the rule and the hold of an export to a room that
// exists already, such as a direct room that its users have opened. Otherwise
// the messages would arrive without their protection. An import ends neither of
// them, and does not undo a later decision in this cluster.
func (im *importer) adoptRecordKeeping(room uint64) (rejection *Result) {
	c := im.command
	rec := im.tx.room(room)
	beginsRecord := c.Details.GetKeepsVersions() && !rec.GetKeepsVersions()
	beginsHold := c.Details.GetLegalHold() && !rec.GetLegalHold()
	if (!beginsRecord && !beginsHold) || int64(c.ExportTimeMs) < im.details(room).RecordKeepingTimeMs {
		return nil
	}

	change := &AdminSetRecordKeeping{Room: room, KeepVersions: new(true), LegalHold: new(beginsHold || rec.GetLegalHold())}
	if r := im.adminSetRecordKeeping(change); r.Room == 0 {
		return r
	}
	return nil
}
