package state

import (
	"math"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

const (
	// exportBudget is the number of stored bytes that one page of an export
	// reads.
	exportBudget = 4 << 20
	// exportScanCost is the number of bytes that each record of a scan counts
	// in addition, and exportLookupCost the number for a record that is found
	// by its key.
	exportScanCost, exportLookupCost = 128, 2 << 10
	// exportHiddenCost replaces the size of a message that the account cannot
	// read.
	exportHiddenCost = 4 << 10
)

// ExportCursor is the start of a page of [View.Export]. The zero value is the
// start of the first page. A client may forge a cursor, because no cursor gives
// access to the data of other accounts.
type ExportCursor struct {
	// Index is the log index at the first page. Later messages are omitted, so
	// that the export ends.
	Index uint64

	Section uint8  // the kind of data that comes next
	ID, Seq uint64 // of the next record in the section
}

// BlockedName is the name of an account that the exported account blocks.
type BlockedName string

// HiddenMessage is the room and the number of a message that an account has
// hidden.
type HiddenMessage struct{ Room, Seq uint64 }

// OwnReactions contains the reactions of the exported account to a message.
type OwnReactions struct {
	Room, Seq uint64
	Keys      []string
}

// OwnReport is a report by the exported account, without the copies of
// messages.
type OwnReport struct {
	Room, Seq uint64
	TimeMS    int64
	Reason    string
}

// exportPage is the state of one call of [View.Export].
type exportPage struct {
	*View
	owner  uint64
	at     ExportCursor
	budget int
	yield  func(any) bool
}

// Export calls yield for the data of an account, except its profile and
// sessions, until the work for one page is done. The page also ends at most one
// item after yield has returned false. An item is a Room, Restriction,
// Message, OwnReactions, SavedMessage, HiddenMessage, BlockedName or OwnReport.
// next is the start of the following page, and zero at the end.
func (v *View) Export(account uint64, from ExportCursor, yield func(item any) bool) (next ExportCursor, err error) {
	e := &exportPage{v, account, from, exportBudget, yield}
	sections := []exportSection{ // cursors contain the indexes, so new sections must be last
		{memberPrefix(account), false, e.addRoom},
		{followerPrefix(account), false, e.addRoom},
		{savedPrefix(account), true, func() bool { return e.add(SavedMessage{e.at.ID, e.at.Seq}) }},
		{hidePrefix(account), true, func() bool { return e.add(HiddenMessage{e.at.ID, e.at.Seq}) }},
		{blockedPrefix(account), false, e.addBlock},
		// listReports also has the reports about the account, which a cursor
		// must not reveal. So the export reads all reports.
		{kindPrefix(keyReport), false, e.addReport},
	}

	for int(e.at.Section) < len(sections) {
		if !e.addSection(sections[e.at.Section]) {
			return e.at, v.err
		}
		e.at = ExportCursor{Index: from.Index, Section: e.at.Section + 1}
	}
	return ExportCursor{}, v.err
}

// ExportAccount is [View.Account] for an export, which also has the profile of
// a disabled account.
func (v *View) ExportAccount(id uint64) (a Account, ok bool, err error) {
	a, ok, _ = v.Account(id) // the view keeps the error
	p := v.profile(id)
	a.DisplayName = p.DisplayName
	a.AvatarURI = p.AvatarUri
	a.Data = p.Data
	return a, ok, v.err
}

// exportSection describes records of an account whose keys consist of a prefix
// and an ID.
type exportSection struct {
	prefix []byte
	hasSeq bool               // the number of a message follows the ID
	add    func() (done bool) // exports the record at the cursor
}

// addSection exports records from the cursor on. It returns false if the page
// ends before the section.
func (e *exportPage) addSection(s exportSection) (done bool) {
	start := appendNumbers(slices.Clone(s.prefix), e.at.ID)
	if s.hasSeq {
		start = appendNumbers(start, e.at.Seq)
	}

	done = true
	e.scan(start, prefixEnd(s.prefix), func(k, value []byte) bool {
		if id := numberAfter(s.prefix, k); id != e.at.ID {
			e.at.ID = id
			e.at.Seq = 0
		}
		if s.hasSeq {
			e.at.Seq = lastNumber(k)
		}
		done = e.budget > 0 && s.add()
		e.budget -= exportLookupCost + len(value)
		return done
	})
	return done
}

// addRoom exports a membership, which has the number 0 in the cursor, and then
// the messages and reactions in its room.
func (e *exportPage) addRoom() (done bool) {
	e.budget -= 8 * exportLookupCost
	rec := e.room(e.at.ID)
	if rec == nil {
		return true
	}

	m := e.memberOrFollower(e.owner, e.at.ID)
	parent := rec
	parentMember := m
	if rec.Kind == Thread {
		parent = e.room(rec.Parent)
		parentMember = e.member(e.owner, rec.Parent)
	}
	if parent == nil || parentMember == nil || parent.DeleteTimeMs != 0 || rec.DeleteTimeMs != 0 {
		return true
	}

	if e.at.Seq == 0 {
		r := Room{
			ID:       e.at.ID,
			Kind:     rec.Kind,
			Parent:   rec.Parent,
			RootSeq:  rec.RootSeq,
			Role:     roleOf(parent, e.owner, parentMember),
			ReadSeq:  m.ReadSeq,
			Settings: m.Settings,
			Archived: parentMember.Archived,
		}
		if slices.Contains(rec.Pair, e.owner) {
			r.Peer = e.accountName(directPeer(rec, e.owner))
		} else if isVisible(parent, parentMember) {
			r.Name = rec.Name
			r.Key = keyOfRoom(rec)
			r.DisplayName = e.details(r.ID).DisplayName
		}
		e.add(r)
		e.addRestrictions(r.ID, m)
	}

	lastIndex := e.at.Index
	if parentMember.Left { // cursors must not reveal how many messages the room has received since
		lastIndex = min(lastIndex, max(parentMember.Index, parentMember.PostedIndex))
	}
	lastHidden := uint64(0)
	if parentMember.Left || (rec.Kind == Thread && hidesThread(parent, parentMember, rec)) {
		lastHidden = math.MaxUint64
	} else if rec.Rules.GetHideHistory() {
		lastHidden = parentMember.JoinedSeq
	}
	return e.addMessages(lastIndex, lastHidden)
}

func (e *exportPage) addRestrictions(room uint64, m *fsmpb.Member) {
	if m.RestrictionIndex == 0 {
		return
	}
	for _, kind := range []RestrictionKind{Mute, Ban} {
		if own := e.describeOwn(RestrictionID{room, kind, e.owner}); own.Kind != 0 {
			e.add(own)
		}
	}
}

// addMessages reads all messages of a room up to a log index, because there is
// no index by sender. The account cannot read the messages up to the number
// lastHidden, so cursors must not depend on their sizes. It reads all imported
// messages, because an import does not move the end of a membership.
func (e *exportPage) addMessages(lastIndex, lastHidden uint64) (done bool) {
	room := e.at.ID
	done = true
	var m fsmpb.Message
	e.scan(messageKey(room, e.at.Seq), prefixEnd(messagePrefix(room)), func(k, value []byte) bool {
		m.Reset()
		if !e.decode(k, value, &m) || (m.Index > lastIndex && m.ImportKey == 0) {
			return false
		}

		_, e.at.Seq = parseMessageKey(k)
		if e.budget <= 0 {
			done = false
			return false
		}

		size := len(value)
		if e.at.Seq <= lastHidden && m.Sender != e.owner {
			size = exportHiddenCost
		}
		e.budget -= exportScanCost + size
		e.addMessage(room, e.at.Seq, &m, e.at.Seq > lastHidden)
		return true
	})
	return done
}

// addMessage exports a requested message only if the account can read it,
// because a bot may have written it for others.
func (e *exportPage) addMessage(room, seq uint64, m *fsmpb.Message, isReadable bool) {
	if m.Sender == e.owner || (m.Requester == e.owner && isReadable) {
		e.budget -= (1 + len(m.Mentions)) * exportLookupCost
		own := newMessage(room, seq, m, e.accountName)
		// Reactions, pins and replies are the data of other accounts.
		own.Reactions = nil
		own.PinTimeMS = 0
		own.Thread = 0
		own.ThreadReplies = 0
		own.ThreadReplyTimeMS = 0
		e.add(own)
	}

	if len(m.Reactors) >= maxReactors || slices.Contains(m.Reactors, e.owner) {
		e.budget -= exportLookupCost
		if keys := e.ownReactions(e.owner, room, seq, m); len(keys) > 0 {
			e.add(OwnReactions{room, seq, keys})
		}
	}
}

func (e *exportPage) addBlock() (done bool) {
	name := e.accountName(e.at.ID)
	return name == "" || e.add(BlockedName(name))
}

func (e *exportPage) addReport() (done bool) {
	var rec fsmpb.Report
	if !e.has(accountReportKey(e.owner, e.at.ID)) ||
		!e.get(reportKey(e.at.ID), &rec) || rec.Reporter != e.owner {
		return true
	}
	return e.add(OwnReport{rec.Room, rec.Seq, rec.TimeMs, rec.Reason})
}

// add exports an item, and always returns true.
func (e *exportPage) add(item any) (done bool) {
	if !e.yield(item) {
		e.budget = 0
	}
	return true
}
