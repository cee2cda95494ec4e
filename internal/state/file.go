package state

import (
	"cmp"
	"crypto/sha256"
	"strings"

	"example.com/chat/internal/state/fsmpb"
)

// The bytes of a file are in the bucket, which this package never calls. The
// state has a record for each object, from before its upload until after its
// deletion. This file has the commands for both ends, and file_use.go has what
// happens between them.

// The stages of a file; see [fsmpb.FileStatus].
const (
	fileReserved      = fsmpb.FileStatus_FILE_STATUS_RESERVED
	fileUnused        = fsmpb.FileStatus_FILE_STATUS_UNUSED
	fileInMessage     = fsmpb.FileStatus_FILE_STATUS_IN_MESSAGE
	fileRoomAvatar    = fsmpb.FileStatus_FILE_STATUS_ROOM_AVATAR
	fileAccountAvatar = fsmpb.FileStatus_FILE_STATUS_ACCOUNT_AVATAR
	fileEvidence      = fsmpb.FileStatus_FILE_STATUS_EVIDENCE
	fileQueued        = fsmpb.FileStatus_FILE_STATUS_QUEUED
)

const (
	// FileScheme and the ID of a stored file form its URI.
	FileScheme = "chat-file:"
	// FileKeyPrefix and the ID of a stored file form its key in the bucket.
	FileKeyPrefix = "files/"

	fileIDSize     = 26
	fileIDAlphabet = "abcdefghijklmnopqrstuvwxyz234567"
)

// FileID returns the ID in the URI of a stored file. ok is false for other
// URIs. The ID may be malformed, and then no file has it.
func FileID(uri string) (id string, ok bool) { return strings.CutPrefix(uri, FileScheme) }

// ValidFileID reports whether an ID has 26 characters of lower-case base32, as
// strings.ToLower(rand.Text()) has.
func ValidFileID(id string) bool {
	return len(id) == fileIDSize && strings.Trim(id, fileIDAlphabet) == ""
}

// uploader returns the account whose upload a command begins or ends. Without an
// actor, the application uploads a file for an import; see adoptFiles.
func (t *tx) uploader() uint64 { return cmp.Or(t.account, Host) }

// reserveFile begins an upload of the actor.
func (t *tx) reserveFile(c *ReserveFile) *Result {
	switch f := t.file(c.Id); {
	case f.GetStatus() == fileReserved && f.Account == t.uploader(): // a retry
		return &Result{}
	case f != nil:
		return invalid("the file ID is in use; upload the file again")
	case !ValidFileID(c.Id):
		return malformed("id is not a file ID")
	case len(c.Name) > MaxDisplayName:
		return tooLong("name", MaxDisplayName)
	case len(c.UrlKey) > sha256.Size:
		return tooLong("url_key", sha256.Size)
	}

	f := &fsmpb.File{
		Status:    fileReserved,
		Account:   t.uploader(),
		Requester: t.requester,
		TimeMs:    t.batch.meta.TimeMs,
		Name:      c.Name,
		SizeBytes: c.SizeBytes,
		UrlKey:    c.UrlKey,
	}
	if r := t.checkFileLimits(f); r != nil {
		return r
	}

	t.countUpload(f, 1)
	t.putFile(c.Id, f)
	return &Result{}
}

// confirmFile ends an upload of the actor.
func (t *tx) confirmFile(c *ConfirmFile) *Result {
	switch f := t.file(c.Id); {
	case len(c.Sha256) != sha256.Size:
		return malformed("sha256 is not a SHA-256 hash")
	case len(c.MediaType) > MaxDisplayName:
		return tooLong("media_type", MaxDisplayName)
	case !isCharged(f) || f.Account != t.uploader():
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_FILE)
	case f.Status == fileReserved:
		f.Status = fileUnused
		f.Sha256 = c.Sha256
		f.MediaType = c.MediaType
		f.Width = c.Width
		f.Height = c.Height
		t.putFile(c.Id, f)
	}
	return &Result{}
}

// abandonFiles queues uploads for deletion, unless they are or were used.
func (t *tx) abandonFiles(c *AbandonFiles) *Result {
	now := t.batch.meta.TimeMs
	return t.changeFiles(c.Ids, func(id string, f *fsmpb.File) {
		switch {
		case f.GetStatus() == fileReserved && operationDay(f.TimeMs) == operationDay(now):
			// No state has ever needed the bytes, so they need not wait for
			// a backup to expire, and need not count.
			t.countUpload(f, -1)
			t.queueFile(id, 0)
		case isUnused(f):
			t.queueFile(id, now)
		}
	})
}

// queueOrphanFiles queues objects without a record. A bucket does not tell the
// age of an object, so the grace begins now.
func (t *tx) queueOrphanFiles(c *QueueOrphanFiles) *Result {
	return t.changeFiles(c.Ids, func(id string, f *fsmpb.File) {
		if f == nil {
			t.queueFile(id, t.batch.meta.TimeMs+RestoreGrace.Milliseconds())
		}
	})
}

// forgetFiles removes the records of queued files.
func (t *tx) forgetFiles(c *ForgetFiles) *Result {
	return t.changeFiles(c.Ids, func(id string, f *fsmpb.File) {
		if f.GetStatus() == fileQueued {
			t.putFile(id, nil)
		}
	})
}

// changeFiles calls change with each ID and its record, which may be nil.
func (t *tx) changeFiles(ids []string, change func(id string, f *fsmpb.File)) *Result {
	if len(ids) > MaxFileIDs {
		return tooMany("ids", MaxFileIDs)
	}
	for _, id := range ids {
		if !ValidFileID(id) {
			return malformed("one of the IDs is not a file ID")
		}
		change(id, t.file(id))
	}
	return &Result{}
}

// queueFile replaces the record of a file by one without personal data. No
// state from timeMS on needs the bytes.
func (t *tx) queueFile(id string, timeMS int64) {
	t.putFile(id, &fsmpb.File{Status: fileQueued, TimeMs: timeMS})
}

// putFile writes the record of a file, or removes it if f is nil. Each change
// of a file passes here, so the lists and the counts follow from the records.
func (t *tx) putFile(id string, f *fsmpb.File) {
	old := t.file(id)
	if k := fileListKey(id, old); k != nil {
		t.remove(k)
	}
	if k := fileListKey(id, f); k != nil {
		t.set(k, nil)
	}
	t.countFile(old, f)

	if f == nil {
		t.remove(fileKey(id))
	} else {
		t.put(fileKey(id), f)
	}
}

// fileListKey returns the entry of a file in a list, or nil if it has none. f
// may be nil.
func fileListKey(id string, f *fsmpb.File) []byte {
	switch {
	case isUnused(f):
		return unusedFileKey(f.TimeMs, id)
	case f.GetStatus() == fileQueued:
		return queuedFileKey(f.TimeMs, id)
	default:
		return nil
	}
}

// isUnused reports whether a file, which may be nil, expires.
func isUnused(f *fsmpb.File) bool {
	return f.GetStatus() == fileReserved || f.GetStatus() == fileUnused
}

// file returns nil if no file has the ID, which may be malformed.
func (r *reader) file(id string) *fsmpb.File {
	f := new(fsmpb.File)
	if !ValidFileID(id) || !r.get(fileKey(id), f) {
		return nil
	}
	return f
}
