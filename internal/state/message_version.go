package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// In a room that keeps versions, each edit and each deletion stores the content
// that it replaces. The message counts its versions and their bytes. So commands
// find them without a scan, and the payer of the message pays for them.

// contentOf returns what a version keeps of a message.
func contentOf(m *fsmpb.Message) *fsmpb.Message {
	return &fsmpb.Message{
		TimeMs:           cmp.Or(m.UpdateTimeMs, m.TimeMs),
		Text:             m.Text,
		Mentions:         m.Mentions,
		MentionsEveryone: m.MentionsEveryone,
		Attachments:      m.Attachments,
		Data:             m.Data,
		Type:             m.Type,
		Choices:          m.Choices,
		ReplyTo:          m.ReplyTo,
	}
}

// versionCharge returns the bytes that a version with this content adds to the
// charge of its message. A deletion then adds nothing, so no quota rejects it.
func versionCharge(content *fsmpb.Message) int64 { return messageCharge(content) - deletedBytes }

// beginEdit returns the content that an edit is about to replace, or nil if the
// room keeps no versions. It protects the files that the edit removes.
func (t *tx) beginEdit(m *openedMessage, c *UpdateMessage) (replaced *fsmpb.Message) {
	if !m.parent.KeepsVersions {
		return nil
	}

	staying := filesOf(c.Attachments)
	t.keepFiles(slices.DeleteFunc(filesOf(m.Attachments), func(id string) bool { return slices.Contains(staying, id) }))
	return contentOf(m.Message)
}

// repeats reports whether an edit has left the result of beginEdit as it was. It
// may be a retry with a new operation ID, so it has no version. Nor does it change
// the time of the content, which a later version gets.
func repeats(m *openedMessage, replaced *fsmpb.Message) bool {
	return replaced != nil && proto.Equal(replaced, contentOf(m.Message))
}

// keepEdited stores the result of beginEdit as a version.
func (t *tx) keepEdited(m *openedMessage, replaced *fsmpb.Message, editor uint64) (rejection *Result) {
	switch {
	case replaced == nil, repeats(m, replaced):
		return nil
	case m.Versions >= MaxVersions || m.VersionBytes+versionCharge(replaced) > MaxVersionBytes:
		return limitReached("this room keeps at most %d versions of a message, with %d KiB; send a new message",
			MaxVersions, MaxVersionBytes>>10)
	}

	t.addVersion(m.room, m.seq, m.Message, t.newVersion(replaced, editor))
	return nil
}

// keepDeleted stores the content of a message that the actor is about to delete,
// if the room keeps versions. No limit applies, because a message is deleted only
// once, and moderators must always be able to remove it.
func (t *tx) keepDeleted(m *openedMessage) {
	if m.parent.KeepsVersions {
		version := t.newVersion(contentOf(m.Message), t.account)
		version.Deleted = true
		t.addVersion(m.room, m.seq, m.Message, version)
		t.recordEditor(cmp.Or(m.rec.Parent, m.room), m.Message, version)
	}
}

func (t *tx) newVersion(content *fsmpb.Message, editor uint64) *fsmpb.Version {
	version := &fsmpb.Version{
		Content:       content,
		ReplaceTimeMs: t.batch.meta.TimeMs,
		Editor:        editor,
		ByApplication: editor == 0 || t.byApplication,
	}
	if t.batch.meta.Level >= 4 {
		version.ReplaceIndex = t.batch.meta.Index
	}
	return version
}

// addVersion writes the next version of a message. The caller writes the message.
func (t *tx) addVersion(room, seq uint64, m *fsmpb.Message, version *fsmpb.Version) {
	m.Versions++
	m.VersionBytes += versionCharge(version.Content)
	t.put(versionKey(room, seq, m.Versions), version)
	t.keepFiles(filesOf(version.Content.Attachments))
}

// recordEditor stores that a version in a room or in one of its threads names
// somebody other than the sender, so that a legal hold preserves that account too.
func (t *tx) recordEditor(room uint64, m *fsmpb.Message, version *fsmpb.Version) {
	if version.Editor != 0 && version.Editor != m.Sender {
		t.set(editedKey(version.Editor, room), nil)
	}
}

// keepFiles makes files outlast the edits and the deletion of their message.
func (t *tx) keepFiles(ids []string) {
	for _, id := range ids {
		if f := t.file(id); f != nil && !f.InVersion {
			f.InVersion = true
			t.putFile(id, f)
		}
	}
}

// removeVersions removes the versions of a message, and ends the use of their
// files. The message may share these files, so the caller must remove its content
// too.
func (t *tx) removeVersions(room, seq uint64, m *fsmpb.Message) {
	for n := uint32(1); n <= m.Versions; n++ {
		for _, id := range filesOf(t.version(room, seq, n).Content.GetAttachments()) {
			if f := t.file(id); f.GetInVersion() {
				f.InVersion = false
				f.Status = fileEvidence
				t.keepOrQueue(id, f)
			}
		}
		t.remove(versionKey(room, seq, n))
	}

	m.Versions = 0
	m.VersionBytes = 0
}

// version returns an empty record if a message has no version with this number.
func (r *reader) version(room, seq uint64, number uint32) *fsmpb.Version {
	version := new(fsmpb.Version)
	r.get(versionKey(room, seq, number), version)
	return version
}

// readableVersions returns the earlier contents of a message that a member
// could have read, because they were replaced after the member had joined.
// Without the index of its replacement, a version counts if the message is
// newer than the join.
func (r *reader) readableVersions(meta *fsmpb.Meta, a *access, seq uint64, m *fsmpb.Message) (contents []*fsmpb.Message) {
	if meta.Level < 4 {
		return nil
	}

	joined := a.parentMember.Index
	isNewer := m.ImportKey == 0 && cursor.At(m.Index, m.Number).After(cursor.At(joined, a.parentMember.Number))
	for n := uint32(1); n <= m.Versions; n++ {
		if version := r.version(a.room, seq, n); version.Content != nil && (isNewer || version.ReplaceIndex > joined) {
			contents = append(contents, version.Content)
		}
	}
	return contents
}

// Version is the content that an edit or a deletion has replaced.
type Version struct {
	// Content has only the content, and as TimeMS the time at which it was written.
	Content       Message
	ReplaceTimeMS int64
	Editor        string // empty for the application, and if the account is deleted
	ByApplication bool   // the application has made the change, perhaps as Editor
	Deleted       bool   // the change was a deletion
}

// Versions returns the versions of any message, oldest first. They are only for
// the application. Its errors are [chaterr.ErrNoSuchRoom] and
// [chaterr.ErrNoSuchMessage].
func (v *View) Versions(room, seq uint64) ([]Version, error) {
	a, rejection := v.access(Host, room)
	if rejection != nil {
		return nil, cmp.Or(v.err, Err(rejection))
	}
	m := v.message(room, seq)
	if m == nil || seq < firstSeq(a.rec) {
		return nil, cmp.Or(v.err, chaterr.ErrNoSuchMessage)
	}
	return v.versions(room, seq, m, v.accountName), v.err
}

// versions converts the versions of a message. editorName returns the name of an
// account.
func (v *View) versions(room, seq uint64, m *fsmpb.Message, editorName func(uint64) string) (all []Version) {
	for n := uint32(1); n <= m.Versions; n++ {
		rec := v.version(room, seq, n)
		all = append(all, Version{
			Content:       newMessage(room, seq, cmp.Or(rec.Content, &fsmpb.Message{}), v.accountName),
			ReplaceTimeMS: rec.ReplaceTimeMs,
			Editor:        editorName(rec.Editor),
			ByApplication: rec.ByApplication,
			Deleted:       rec.Deleted,
		})
	}
	return all
}
