package state

import (
	"cmp"
	"slices"
	"time"
	"unicode/utf8"

	"example.com/chat/internal/state/fsmpb"
)

const (
	// reportContext is the number of messages that a report copies on each side
	// of the reported one, and maxContextText the number of bytes that it
	// copies of each.
	reportContext, maxContextText = 5, 1 << 10
	// maxReportsPerStep is the number of reports that a step of a cleanup
	// changes. A report can have 70 KiB, and MaxVersionBytes more with
	// versions.
	maxReportsPerStep = 20
	reportLifetime    = 30 * 24 * time.Hour
)

// reportMessage stores a report. It copies the messages, because their authors
// could otherwise remove the evidence.
func (t *tx) reportMessage(c *ReportMessage) *Result {
	m, r := t.openMessage(c.Room, c.Seq)
	if r != nil {
		return r
	}

	evidence := t.copyEvidence(m)
	switch {
	case evidence == nil:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	case len(c.Reason) > MaxReportReason:
		return tooLong("reason", MaxReportReason)
	}
	if !t.incrementReportCount() {
		return limitReached("you can report at most %d messages a day; try again after midnight (UTC)", MaxReportsPerDay)
	}

	rec := &fsmpb.Report{
		TimeMs:     t.batch.meta.TimeMs,
		Reporter:   t.account,
		Reason:     c.Reason,
		Room:       c.Room,
		Seq:        c.Seq,
		SenderName: t.accountName(m.Sender),
	}

	first := max(m.firstReadable(), c.Seq-min(c.Seq, reportContext))
	last := min(m.rec.LastSeq, c.Seq+reportContext)
	for seq := first; seq <= last; seq++ {
		if seq == c.Seq {
			rec.Copies = append(rec.Copies, evidence)
			continue
		}
		original := t.message(c.Room, seq)
		if original == nil || original.DeleteTimeMs != 0 {
			continue
		}

		copied := t.copyWithoutContent(m.parent, original)
		copied.Text = truncateText(original.Text, maxContextText)
		rec.Copies = append(rec.Copies, &fsmpb.Report_Copy{Seq: seq, Message: copied})
	}

	id := t.newID()
	t.put(reportKey(id), rec)
	for _, k := range t.reportListKeys(id, rec) {
		t.set(k, nil)
	}
	t.emitToSinks(Event{Kind: MessageReported, Room: c.Room, Seq: id})
	return &Result{Room: c.Room, Seq: c.Seq}
}

func (t *tx) copyWithoutContent(parent *fsmpb.Room, m *fsmpb.Message) *fsmpb.Message {
	return &fsmpb.Message{TimeMs: m.TimeMs, Sender: m.Sender, Revision: m.Revision, Requester: t.erasedWith(parent, m)}
}

// copyEvidence returns the copy of a reported message, with all its contents
// that the actor could have read. It returns nil if there are none.
func (t *tx) copyEvidence(m *openedMessage) *fsmpb.Report_Copy {
	contents := t.readableVersions(t.batch.meta, &m.access, m.seq, m.Message)
	if m.DeleteTimeMs == 0 {
		contents = append(contents, m.Message)
	}
	if len(contents) == 0 {
		return nil
	}

	var attachments []*Attachment
	for _, content := range contents {
		attachments = append(attachments, content.Attachments...)
	}
	affordable := t.affordableEvidence(attachments)

	copies := make([]*fsmpb.Message, len(contents))
	for i, content := range contents {
		copies[i] = t.copyWithoutContent(m.parent, m.Message)
		copies[i].Text = content.Text
		copies[i].Data = content.Data
		copies[i].Type = content.Type
		copies[i].Choices = content.Choices
		copies[i].Attachments = slices.DeleteFunc(slices.Clone(content.Attachments), func(a *Attachment) bool {
			return !slices.Contains(affordable, a)
		})
	}

	last := len(copies) - 1
	for i, version := range copies[:last] {
		version.TimeMs = contents[i].TimeMs
		version.Revision = 0
	}
	return &fsmpb.Report_Copy{Seq: m.seq, Message: copies[last], Versions: copies[:last]}
}

// incrementReportCount adds 1 to the actor's number of reports on this day. It
// returns false if that number is at its limit.
func (t *tx) incrementReportCount() bool {
	profile := t.profile(t.account)
	if day := t.batch.meta.TimeMs / (24 * time.Hour).Milliseconds(); day != profile.ReportDay {
		profile.ReportDay = day
		profile.Reports = 0
	}
	profile.Reports++
	t.put(profileKey(t.account), profile)
	return profile.Reports <= MaxReportsPerDay
}

// truncateText returns the complete characters in the first maxBytes of a text.
func truncateText(text string, maxBytes int) string {
	if len(text) <= maxBytes {
		return text
	}
	for !utf8.RuneStart(text[maxBytes]) {
		maxBytes--
	}
	return text[:maxBytes]
}

// reportListKeys returns the entries of a report in listReports. Some may be
// equal.
func (r *reader) reportListKeys(id uint64, rec *fsmpb.Report) [][]byte {
	keys := [][]byte{accountReportKey(rec.Reporter, id), roomReportKey(r.reportedRoom(rec), id)}
	for _, c := range rec.Copies {
		keys = append(keys, accountReportKey(c.Message.Sender, id))
		if c.Message.Requester != 0 {
			keys = append(keys, accountReportKey(c.Message.Requester, id))
		}
	}
	if rec.Resolver != 0 {
		keys = append(keys, accountReportKey(rec.Resolver, id))
	}
	return keys
}

// reportedRoom returns the room of the reported message, or of its thread.
func (r *reader) reportedRoom(rec *fsmpb.Report) uint64 {
	return cmp.Or(r.room(rec.Room).GetParent(), rec.Room)
}

// cleanReport gives a report the names that its deleted room is about to lose.
// Below level 4, it removes the copies of a resolved report instead.
func (t *tx) cleanReport(room, id uint64) {
	t.remove(roomReportKey(room, id))

	var rec fsmpb.Report
	switch {
	case !t.get(reportKey(id), &rec):
	case t.batch.meta.Level >= 4:
		rec.RoomName = t.room(room).GetName()
		rec.RoomDisplayName = t.details(room).DisplayName
		t.put(reportKey(id), &rec)
	case rec.ResolveTimeMs != 0:
		t.releaseEvidence(&rec)
		t.put(reportKey(id), &rec)
	}
}

// eraseFromReport removes everything that an account has written or requested
// from a report. The sender or requester of the reported message could thus
// remove the evidence, so their copies stay while the report is open.
func (t *tx) eraseFromReport(id, account uint64) {
	var rec fsmpb.Report
	if !t.get(reportKey(id), &rec) {
		return
	}

	if rec.Reporter == account {
		rec.Reason = ""
	}
	if rec.Resolver == account {
		rec.Resolution = ""
	}
	if rec.ResolveTimeMs == 0 && belongsTo(reportedMessage(&rec), account) {
		rec.ErasedAccounts = append(rec.ErasedAccounts, account)
	} else {
		t.eraseCopies(&rec, account)
	}
	t.put(reportKey(id), &rec)
}

// releaseEvidence removes what only an open report may keep of a deleted
// sender, or below level 4 of a deleted room. The caller writes the record.
func (t *tx) releaseEvidence(rec *fsmpb.Report) {
	if t.batch.meta.Level < 4 && !isManaged(t.room(t.reportedRoom(rec))) {
		for _, c := range rec.Copies {
			t.eraseCopy(c)
		}
	}

	for _, account := range rec.ErasedAccounts {
		t.eraseCopies(rec, account)
	}
	rec.SenderName = ""
	rec.ErasedAccounts = nil
}

// eraseCopies removes the content of an account's messages from a report. The
// caller writes the record.
func (t *tx) eraseCopies(rec *fsmpb.Report, account uint64) {
	for _, c := range rec.Copies {
		if belongsTo(c.Message, account) {
			t.eraseCopy(c)
		}
	}
}

func (t *tx) eraseCopy(c *fsmpb.Report_Copy) {
	c.Versions = nil
	c.Message = &fsmpb.Message{
		TimeMs:       c.Message.TimeMs,
		Sender:       c.Message.Sender,
		Requester:    c.Message.Requester,
		DeleteTimeMs: t.batch.meta.TimeMs,
	}
}

// reportedMessage returns the copy of the message that a report is about.
func reportedMessage(rec *fsmpb.Report) *fsmpb.Message {
	for _, c := range rec.Copies {
		if c.Seq == rec.Seq {
			return c.Message
		}
	}
	return nil
}

// deleteReports deletes reports. It ignores those that do not exist.
func (t *tx) deleteReports(c *DeleteReports) *Result {
	if len(c.Reports) > maxReportsPerStep {
		return tooMany("reports", maxReportsPerStep)
	}
	for _, id := range c.Reports {
		var rec fsmpb.Report
		if t.get(reportKey(id), &rec) {
			for _, k := range append(t.reportListKeys(id, &rec), reportKey(id)) {
				t.remove(k)
			}
		}
	}
	return &Result{}
}

// ExpiredReports returns the IDs of reports that have expired at nowMS, as many
// as one [DeleteReports] command should contain. Only IDs greater than above
// count. nowMS may be later than log time.
func (v *View) ExpiredReports(nowMS int64, above uint64) (reports []uint64, err error) {
	v.scan(keyAfter(reportKey(above)), kindEnd(keyReport), func(k, value []byte) bool {
		var rec fsmpb.Report
		if !v.decode(k, value, &rec) || !isOlder(rec.TimeMs, nowMS, reportLifetime.Milliseconds()) {
			return false
		}
		reports = append(reports, parseIDKey(k))
		return len(reports) < maxReportsPerStep
	})
	return reports, v.err
}

// isOlder reports whether a record has more than a certain age. A time far in
// the future, which ResetForNewCluster can leave, counts as old, because the
// record would otherwise prevent the removal of all later ones.
func isOlder(timeMS, nowMS, ageMS int64) bool {
	return nowMS-timeMS > ageMS || timeMS-nowMS > ageMS+OperationSkew.Milliseconds()
}

// Report is the data of a report that a View returns.
type Report struct {
	ID       uint64
	Reporter string // empty if the account is deleted
	Reason   string
	Message  Message
	Context  []Message
	Versions []Message // earlier contents of Message
}

func (v *View) report(id uint64) (r Report, ok bool) {
	var rec fsmpb.Report
	if !v.get(reportKey(id), &rec) {
		return r, false
	}
	return v.reportView(id, &rec), true
}

func (v *View) reportView(id uint64, rec *fsmpb.Report) Report {
	r := Report{ID: id, Reporter: v.accountName(rec.Reporter), Reason: rec.Reason}
	name := func(account uint64) string {
		if account == reportedMessage(rec).GetSender() && rec.SenderName != "" {
			return rec.SenderName
		}
		return v.accountName(account)
	}

	for _, c := range rec.Copies {
		m := newMessage(rec.Room, c.Seq, c.Message, name)
		if c.Seq == rec.Seq {
			r.Message = m
		} else {
			r.Context = append(r.Context, m)
		}
		for _, version := range c.Versions {
			r.Versions = append(r.Versions, newMessage(rec.Room, c.Seq, version, name))
		}
	}
	return r
}
