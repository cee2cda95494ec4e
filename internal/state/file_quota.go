package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// Files have a quota of their own, because a byte in the bucket costs far less
// than one on every node.

// dailyUploadFactor is the number of quotas that an account or a pool may
// upload on one day. The bytes of a deleted file can stay for two backup
// windows, so uploads and deletions in turn would otherwise fill the bucket.
const dailyUploadFactor = 2

// checkFileLimits returns a rejection if the actor may not reserve a file.
func (t *tx) checkFileLimits(f *fsmpb.File) *Result {
	s := t.settings()
	u := t.fileUsage(t.payer())
	size := int64(f.SizeBytes)
	a := t.activeAccount(t.payer())
	quota, grants := t.fileQuota(s, a, u)
	_, today := t.uploadsToday(t.payer())

	switch {
	case a == nil && f.Account != Host:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	case f.SizeBytes > uint64(s.GetMaxFileBytes()):
		return newRejection(fsmpb.Reason_REASON_FILE_TOO_LARGE)
	case quota == 0, f.Account == Host:
		return nil
	case (u.Bytes+size)/grants > quota || u.Files >= MaxFiles*t.quotaYears(a):
		return newRejection(fsmpb.Reason_REASON_FILE_QUOTA_EXCEEDED)
	case u.Unused >= MaxUnusedFiles:
		return newRejection(fsmpb.Reason_REASON_TOO_MANY_UNUSED_FILES)
	case (today.DayBytes+size)/dailyUploadFactor > quota || today.DayFiles >= MaxDailyUploads:
		return newRejection(fsmpb.Reason_REASON_DAILY_UPLOADS_EXCEEDED)
	default:
		return nil
	}
}

// takeOverFile makes the requester of a message pay for one of its files, which
// a bot may have uploaded at its own cost. The caller writes the record.
func (t *tx) takeOverFile(f *fsmpb.File, requester uint64) (rejection *Result) {
	if requester != 0 && requester != f.Requester {
		u := t.fileUsage(requester)
		quota, grants := t.fileQuota(t.settings(), t.reader.account(requester), u)
		bytes := u.Bytes
		if requester != filePayer(f) {
			bytes += int64(f.SizeBytes)
		}
		if quota != 0 && bytes/grants > quota {
			return newRejection(fsmpb.Reason_REASON_FILE_QUOTA_EXCEEDED)
		}
	}
	f.Requester = requester
	return nil
}

// affordableEvidence returns the attachments that a report of the actor keeps.
// It omits the stored files if they exceed the actor's quota.
//
// The reporter pays from the start. If the charge began with the deletion of
// the message, any number of reports could pass this check before it.
func (t *tx) affordableEvidence(attachments []*Attachment) []*Attachment {
	u := t.fileUsage(t.account)
	bytes := u.Bytes
	for _, id := range filesOf(attachments) {
		bytes += int64(t.file(id).GetSizeBytes())
	}

	quota, grants := t.fileQuota(t.settings(), t.activeAccount(t.account), u)
	if quota == 0 || bytes/grants <= quota {
		return attachments
	}
	hasFile := func(a *Attachment) bool { return len(filesOf([]*Attachment{a})) > 0 }
	return slices.DeleteFunc(slices.Clone(attachments), hasFile)
}

// fileQuota returns the quota of the payer, whose records a and u are, and how
// often it was granted. 0 means no limit. The rules are those of exceedsQuota.
func (t *tx) fileQuota(s *Settings, a *fsmpb.Account, u *fsmpb.FileUsage) (bytes, grants int64) {
	switch {
	case u.QuotaBytes != nil:
		return *u.QuotaBytes, 1
	case t.requester == 0 && (t.byApplication || kindOf(a) == Bot):
		return 0, 1
	case kindOf(a) == Guest:
		return s.GetGuestFileQuotaBytes(), t.quotaYears(a)
	default:
		return s.GetFileQuotaBytes(), t.quotaYears(a)
	}
}

// setFileQuota is setQuota for files.
func (t *tx) setFileQuota(account uint64, bytes int64) {
	u := t.fileUsage(account)
	u.QuotaBytes = &bytes
	if bytes < 0 {
		u.QuotaBytes = nil
	}
	t.put(fileUsageKey(account), u)
}

// uploadsToday returns the record that counts today's uploads of an account.
// Guests and new accounts cost nothing, so it is that of their pool.
func (t *tx) uploadsToday(account uint64) (id uint64, u *fsmpb.FileUsage) {
	now := t.batch.meta.TimeMs
	id = cmp.Or(currentPool(t.usage(account), now), account)
	u = t.fileUsage(id)
	if u.Day != operationDay(now) {
		u.Day = operationDay(now)
		u.DayBytes = 0
		u.DayFiles = 0
	}
	return id, u
}

// countUpload adds the size of a file n times to today's uploads. n is 1 or -1.
// The number of uploads never falls, because a failed upload also leaves a
// record, and costs the leader a deletion.
func (t *tx) countUpload(f *fsmpb.File, n int64) {
	id, u := t.uploadsToday(filePayer(f))
	u.DayBytes = max(0, u.DayBytes+n*int64(f.SizeBytes))
	u.DayFiles += max(0, n)
	t.put(fileUsageKey(id), u)
}

// countFile updates the usage of the payer and that of the cluster for a
// change of a file. Both versions may be nil.
func (t *tx) countFile(before, after *fsmpb.File) {
	if isCharged(before) && isCharged(after) && filePayer(before) != filePayer(after) {
		t.countFile(before, nil)
		before = nil
	}

	f := cmp.Or(before, after)
	unused := oneIf(isUnused(after)) - oneIf(isUnused(before))
	t.addFileUsage(filePayer(f), f, oneIf(isCharged(after))-oneIf(isCharged(before)), unused)
	t.addFileUsage(0, f, oneIf(isKept(after))-oneIf(isKept(before)), unused)
}

// addFileUsage adds a file n times to the usage of an account or the cluster,
// and changes its number of unused files.
func (t *tx) addFileUsage(owner uint64, f *fsmpb.File, n, unused int64) {
	if n == 0 && unused == 0 {
		return
	}

	u := t.fileUsage(owner)
	u.Files += n
	u.Bytes += n * int64(f.SizeBytes)
	u.Unused += unused
	t.put(fileUsageKey(owner), u)
}

// isCharged reports whether a file, which may be nil, counts for its payer.
// Evidence counts only for its reporters, because the usage of the payer would
// reveal the report.
func isCharged(f *fsmpb.File) bool { return f != nil && f.Status < fileEvidence }

// isKept reports whether a file, which may be nil, counts for the cluster.
func isKept(f *fsmpb.File) bool { return f != nil && f.Status < fileQueued }

func oneIf(condition bool) int64 {
	if condition {
		return 1
	}
	return 0
}

// fileUsage returns an empty record if an account or a pool has none. The
// cluster has the ID 0.
func (r *reader) fileUsage(id uint64) *fsmpb.FileUsage {
	u := new(fsmpb.FileUsage)
	r.get(fileUsageKey(id), u)
	return u
}

// FileUsage counts files. Running uploads count, and deleted files do not. The
// files of a report also count for the reporter, and once for the cluster.
type FileUsage struct {
	Files, Bytes int64
	Quota        *int64 // in bytes; nil without a quota of its own, and 0 for no limit
}

// FileUsage returns the usage of an account, or that of all accounts for 0.
func (v *View) FileUsage(account uint64) (FileUsage, error) {
	u := v.fileUsage(account)
	return FileUsage{u.Files, u.Bytes, u.QuotaBytes}, v.err
}
