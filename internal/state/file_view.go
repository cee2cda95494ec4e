package state

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// File is the data of a stored file that a View returns to an account.
type File struct {
	ID        string
	Name      string
	MediaType string
	Size      int64 // in bytes
	SHA256    []byte
	URLKey    []byte // a secret of the nodes; see [ReserveFile]
	TimeMS    int64  // at which the upload began
	Uploader  uint64 // account, which may be deleted

	// The fields below say why the account may read the file.

	Access FileAccess
	Room   uint64 // for FileOfMessage, where it may be a thread, and FileOfRoom
	Seq    uint64 // for FileOfMessage
}

// FileAccess is the reason why an account may read a file.
type FileAccess uint8

const (
	// FileOfUploader is an unused upload of the account.
	FileOfUploader FileAccess = iota + 1
	// FileOfMessage belongs to a message that the account can read or has sent.
	FileOfMessage
	// FileOfRoom is the avatar of a room that the account can see.
	FileOfRoom
	// FileOfAccount is the avatar of the uploader.
	FileOfAccount
	// FileOfReport is in a report, and the account is an operator.
	FileOfReport
)

// File returns the stored file with an ID if an account, which may be [Host],
// may read it at nowMS. Otherwise it returns [chaterr.ErrNoSuchFile], also for
// a malformed ID. nowMS may be later than log time.
func (v *View) File(account uint64, id string, nowMS int64) (File, error) {
	f := v.file(id)
	access := v.fileAccess(account, id, f, max(nowMS, v.meta.TimeMs))
	if access == 0 || v.err != nil {
		return File{}, cmp.Or(v.err, chaterr.ErrNoSuchFile)
	}

	file := File{
		ID:        id,
		Name:      f.Name,
		MediaType: f.MediaType,
		Size:      int64(f.SizeBytes),
		SHA256:    f.Sha256,
		URLKey:    f.UrlKey,
		TimeMS:    f.TimeMs,
		Uploader:  f.Account,
		Access:    access,
	}
	if access != FileOfReport {
		file.Room = f.Room
		file.Seq = f.Seq
	}
	return file, nil
}

// fileAccess returns 0 if an account may not read a file, which may be nil.
func (v *View) fileAccess(account uint64, id string, f *fsmpb.File, nowMS int64) FileAccess {
	status := f.GetStatus()
	isHost := account == Host
	switch {
	case f.GetReports() > 0 && (isHost || v.activeAccount(account).GetOperator()):
		return FileOfReport
	case status == fileUnused && (isHost || account == f.Account) && v.activeAccount(f.Account) != nil:
		return FileOfUploader
	case status == fileInMessage && v.readsFileOfMessage(account, id, f, nowMS):
		return FileOfMessage
	case status == fileRoomAvatar && v.seesRoom(account, f.Room):
		return FileOfRoom
	case status == fileAccountAvatar && (isHost || account == f.Account || !v.account(f.Account).GetDisabled()):
		return FileOfAccount // also without a shared room
	default:
		return 0
	}
}

// readsFileOfMessage reports whether [View.Messages] returns the message of a
// file to an account. The sender can read it in any case, as in an export. Only
// [Host] reads a file that is left in the versions of the message.
//
// The messages of an erased account and expired messages stay until the cleanup
// reaches them. Their files do not wait for that, except that Host reads those
// of a message which a sink has yet to receive.
func (v *View) readsFileOfMessage(account uint64, id string, f *fsmpb.File, nowMS int64) (ok bool) {
	parent := v.parentOf(v.room(f.Room))
	message := v.messageForSinks(f.Room, f.Seq)
	if message == nil || v.has(erasedAccountKey(f.Account)) ||
		v.has(erasedAccountKey(v.erasedWithFormerBot(parent, message))) {
		return false
	}
	if f.InVersion && account != Host && !slices.Contains(filesOf(message.Attachments), id) {
		return false
	}

	if account == Host && lastSinkEvent(message).After(v.processedPosition(v.meta.Index)) {
		return true
	}

	if account == f.Account {
		account = Host
	}
	retention := expiryMS(parent, v.settings())
	_, err := v.Messages(account, f.Room, f.Seq, f.Seq, AllMessages, false, 1, func(m Message) bool {
		ok = retention == 0 || nowMS-m.TimeMS <= retention
		return true
	})
	return ok && err == nil
}

// seesRoom reports whether [View.VisibleRoom] returns a room that is not a
// thread. Operators list all rooms.
func (v *View) seesRoom(account, room uint64) bool {
	rec := v.room(room)
	if isVisible(rec, v.member(account, room)) {
		return true
	}
	return isManaged(rec) && (account == Host || v.activeAccount(account).GetOperator())
}

// FilePage is a part of a list of files, for one command.
type FilePage struct {
	IDs     []string // at most MaxFileIDs; empty at the end of the list
	lastKey []byte   // in the list
}

// ExpiredUploads returns the next uploads that have expired at nowMS, for
// [AbandonFiles]. nowMS may be later than log time. previous is the result of
// the previous call, and zero at first.
func (v *View) ExpiredUploads(nowMS int64, previous FilePage) (FilePage, error) {
	return v.filesBefore(listUnusedFiles, nowMS-UploadLifetime.Milliseconds(), nowMS, previous), v.err
}

// DeletableFiles returns the next queued files that no state since oldestMS
// needs, for [ForgetFiles]. oldestMS is the earliest time to which a restore
// can go back. Soon after a restore, a file also waits for [RestoreGrace],
// unless it is a failed upload, which no cluster has ever needed. nowMS may be
// later than log time. previous is the result of the previous call, and zero at
// first.
func (v *View) DeletableFiles(oldestMS, nowMS int64, previous FilePage) (FilePage, error) {
	if !isOlder(v.meta.ResetTimeMs, nowMS, RestoreGrace.Milliseconds()) {
		// Each file has its own wait, because a node without a volume restores
		// at each start.
		limitMS := min(oldestMS, nowMS-RestoreGrace.Milliseconds())
		page := FilePage{lastKey: previous.lastKey}
		v.fillPage(&page, listQueuedFiles, 0, max(limitMS, 1))
		return page, v.err
	}
	return v.filesBefore(listQueuedFiles, oldestMS, nowMS, previous), v.err
}

// filesBefore returns the next entries of a list of files whose times are
// before a limit. As for isOlder, a time far after nowMS counts, too.
func (v *View) filesBefore(list uint64, limitMS, nowMS int64, previous FilePage) FilePage {
	futureMS := max(nowMS, v.meta.TimeMs) + 2*RestoreGrace.Milliseconds()
	page := FilePage{lastKey: previous.lastKey}
	v.fillPage(&page, list, 0, limitMS)
	v.fillPage(&page, list, futureMS, math.MaxInt64)
	return page
}

// fillPage adds the entries of a list of files from fromMS up to, but not
// including, endMS. It continues after the page's last key, because a scan from
// the start would pass the deleted keys of all earlier pages.
func (v *View) fillPage(page *FilePage, list uint64, fromMS, endMS int64) {
	lower := fileTimePrefix(list, max(fromMS, 0))
	upper := fileTimePrefix(list, max(endMS, 0))
	if bytes.Compare(page.lastKey, lower) >= 0 {
		lower = keyAfter(page.lastKey)
	}
	if len(page.IDs) == MaxFileIDs || bytes.Compare(lower, upper) >= 0 {
		return
	}

	v.scan(lower, upper, func(k, _ []byte) bool {
		page.IDs = append(page.IDs, parseFileKey(k))
		page.lastKey = bytes.Clone(k)
		return len(page.IDs) < MaxFileIDs
	})
}

// OrphanFiles returns those of some IDs that are valid and have no record.
func (v *View) OrphanFiles(ids []string) ([]string, error) {
	isNoOrphan := func(id string) bool { return !ValidFileID(id) || v.has(fileKey(id)) }
	return slices.DeleteFunc(slices.Clone(ids), isNoOrphan), v.err
}

// FileURLKey returns [File.URLKey] for a caller that is not known yet. It
// returns nil if no file has the ID, which may be malformed.
func (v *View) FileURLKey(id string) ([]byte, error) { return v.file(id).GetUrlKey(), v.err }

// StoredFile is a file whose bytes the state needs.
type StoredFile struct {
	ID   string
	Size int64 // in bytes
}

// StoredFiles returns up to limit files whose IDs are greater than after, in
// ascending order. after may be empty.
func (v *View) StoredFiles(after string, limit int) (files []StoredFile, _ error) {
	v.scan(keyAfter(fileKey(after)), kindEnd(keyFile), func(k, value []byte) bool {
		var f fsmpb.File
		if !v.decode(k, value, &f) {
			return false
		}
		if f.Status != fileReserved && f.Status != fileQueued {
			files = append(files, StoredFile{ID: parseFileKey(k), Size: int64(f.SizeBytes)})
		}
		return len(files) < limit
	})
	return files, v.err
}
