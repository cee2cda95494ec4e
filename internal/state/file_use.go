package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// A file is used at most once: by one message of its uploader, or as one
// avatar. So its record can name the one place whose readers may download it,
// and the end of that place is the end of the file. Only reports and the
// versions of its message keep it longer.

// attachFiles replaces the attachments of the message seq of a room. It returns
// a rejection if the sender may not use one of the stored files.
func (t *tx) attachFiles(room, seq uint64, m *fsmpb.Message, attachments []*Attachment) *Result {
	files := filesOf(attachments)
	use := fileUse{status: fileInMessage, account: m.Sender, requester: t.payerOfFiles(m, files), room: room, seq: seq}
	if r := t.replaceFiles(filesOf(m.Attachments), files, use); r != nil {
		return r
	}

	for _, a := range attachments {
		if id, ok := FileID(a.ThumbnailUri); ok && !isSmallImage(t.file(id)) {
			return newRejection(fsmpb.Reason_REASON_BAD_AVATAR)
		}
		if id, ok := FileID(a.Uri); ok {
			f := t.file(id)
			a.Name = f.GetName()
			a.MediaType = f.GetMediaType()
			a.SizeBytes = f.GetSizeBytes()
			a.Sha256 = f.GetSha256()

			// Clients decide by the size whether to load an image. The sender
			// may only swap the sides, for a photo that EXIF data rotates.
			if w, h := f.GetWidth(), f.GetHeight(); w != 0 && (a.Width != h || a.Height != w) {
				a.Width = w
				a.Height = h
			}
		}
	}

	m.Attachments = attachments
	return nil
}

// detachFiles ends the use of the files of a message that is deleted or
// removed.
func (t *tx) detachFiles(m *fsmpb.Message) {
	for _, id := range filesOf(m.Attachments) {
		t.releaseFile(id)
	}
}

// trackFiles compares the profiles, room details and reports that a command has
// written or removed with their earlier versions, and updates the records of
// their files. So no command needs code for avatars or evidence. It returns a
// rejection if a file cannot be an avatar.
//
// Messages call attachFiles and detachFiles instead, because they are written
// without a read and are removed as ranges.
func (t *tx) trackFiles() *Result {
	for i := range t.changes { // without the changes that the loop adds
		c := &t.changes[i]
		letter := c.key[0]
		mayHaveFiles := letter == keyProfile || letter == keyDetails || letter == keyReport
		if !mayHaveFiles || t.findChange(c.key) != c { // only the last write counts
			continue
		}

		var earlier []byte
		t.readEarlierValue(c.key, func(v []byte) error {
			earlier = slices.Clone(v)
			return nil
		})
		before := t.filesInRecord(c.key, earlier)
		after := t.filesInRecord(c.key, c.value)

		var rejection *Result
		id := parseIDKey(c.key)
		switch letter {
		case keyProfile:
			rejection = t.replaceFiles(before, after, fileUse{status: fileAccountAvatar, account: id})
		case keyDetails:
			rejection = t.replaceFiles(before, after, fileUse{status: fileRoomAvatar, account: t.uploader(), room: id})
		case keyReport:
			t.countReports(decodeAs[fsmpb.Report](&t.reader, c.key, c.value).Reporter, after, 1)
			t.countReports(decodeAs[fsmpb.Report](&t.reader, c.key, earlier).Reporter, before, -1)
		}
		if rejection != nil {
			return rejection
		}
	}
	return nil
}

// filesInRecord returns the IDs of the stored files to which a Profile,
// RoomDetails or Report refers. v is nil for a removed record.
func (r *reader) filesInRecord(k, v []byte) (ids []string) {
	switch k[0] {
	case keyProfile:
		return appendFileID(nil, decodeAs[fsmpb.Profile](r, k, v).AvatarUri)
	case keyDetails:
		return appendFileID(nil, decodeAs[fsmpb.RoomDetails](r, k, v).AvatarUri)
	default:
		for _, c := range decodeAs[fsmpb.Report](r, k, v).Copies {
			attachments := c.Message.GetAttachments()
			for _, version := range c.Versions {
				attachments = append(attachments, version.Attachments...)
			}
			ids = append(ids, filesOf(attachments)...)
		}
		return ids
	}
}

// filesOf returns the IDs of the stored files in attachments, each of them
// once.
func filesOf(attachments []*Attachment) (ids []string) {
	for _, a := range attachments {
		ids = appendFileID(ids, a.Uri)
		ids = appendFileID(ids, a.ThumbnailUri)
	}
	return ids
}

func appendFileID(ids []string, uri string) []string {
	if id, ok := FileID(uri); ok && !slices.Contains(ids, id) {
		return append(ids, id)
	}
	return ids
}

// fileUse is a place that refers to files, and the account whose uploads it may
// take.
type fileUse struct {
	status             fsmpb.FileStatus
	account, room, seq uint64
	requester          uint64 // who pays for the files of a message, or 0
}

// replaceFiles changes the files of a place. It keeps those that are in both
// lists, whoever has uploaded them.
func (t *tx) replaceFiles(before, after []string, use fileUse) (rejection *Result) {
	for _, id := range after {
		if !slices.Contains(before, id) {
			if r := t.useFile(id, use); r != nil {
				return r
			}
		}
	}
	for _, id := range before {
		if !slices.Contains(after, id) {
			t.releaseFile(id)
		}
	}
	return nil
}

// avatarTypes are the raster images that all browsers show, and whose headers
// limit their pixels.
var avatarTypes = []string{"image/png", "image/jpeg", "image/gif", "image/webp"}

// isSmallImage reports whether a file may be an avatar or a thumbnail. Clients
// load these files without asking their users.
func isSmallImage(f *fsmpb.File) bool {
	return f.GetSizeBytes() <= MaxAvatarBytes && slices.Contains(avatarTypes, f.GetMediaType()) &&
		uint64(f.GetWidth())*uint64(f.GetHeight()) <= MaxAvatarSide*MaxAvatarSide
}

// useFile gives an upload its place. The file of another account is rejected
// like one that does not exist, and so is one that a report keeps.
func (t *tx) useFile(id string, use fileUse) (rejection *Result) {
	f := t.file(id)
	switch {
	case !isCharged(f) || f.Account != use.account || f.Status == fileReserved:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_FILE)
	case f.Status != fileUnused:
		return newRejection(fsmpb.Reason_REASON_FILE_IN_USE)
	case use.status != fileInMessage && !isSmallImage(f):
		return newRejection(fsmpb.Reason_REASON_BAD_AVATAR)
	}
	if r := t.takeOverFile(f, use.requester); r != nil {
		return r
	}

	f.Status = use.status
	f.Room = use.room
	f.Seq = use.seq
	t.putFile(id, f)
	return nil
}

// releaseFile ends the use of a file, unless a version has it.
func (t *tx) releaseFile(id string) {
	if f := t.file(id); f != nil && !f.InVersion {
		f.Status = fileEvidence
		t.keepOrQueue(id, f)
	}
}

// countReports adds n, which is 1 or -1, to the number of reports that have
// each of some files, and to the usage of the reporter.
func (t *tx) countReports(reporter uint64, ids []string, n int64) {
	for _, id := range ids {
		if f := t.file(id); f != nil {
			t.addFileUsage(reporter, f, n, 0)
			f.Reports += uint64(n)
			t.keepOrQueue(id, f)
		}
	}
}

// keepOrQueue writes the record of a file, or queues the file if nothing refers
// to it any more.
func (t *tx) keepOrQueue(id string, f *fsmpb.File) {
	if f.Status == fileEvidence && f.Reports == 0 {
		t.queueFile(id, t.batch.meta.TimeMs)
	} else {
		t.putFile(id, f)
	}
}
