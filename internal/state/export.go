package state

import (
	"cmp"
	"encoding/hex"
	"math"
	"slices"
	"strconv"
	"sync/atomic"

	"example.com/chat/internal/state/fsmpb"
)

// An export reads rooms in the form in which an import takes them. It is not a
// snapshot: each page has a view of its own. account_export.go has the export
// of one user's data, which has another purpose and another format.

const (
	// maxExportCost is the number of records that a page of an export examines,
	// and maxExportBytes the size of the content at which it ends.
	maxExportCost, maxExportBytes = 2000, 512 << 10

	// MaxExportReactors is the number of reactions of all users that one message
	// keeps. The message must fit into one ImportMessages.
	MaxExportReactors = MaxImportCost / 2

	// maxExportHidden is the number of hidden messages in one
	// [ExportedMembership].
	maxExportHidden = 500
)

// testExportCost replaces maxExportCost unless it is 0.
var testExportCost atomic.Int32

// SetTestExportCost makes the pages of exports small, in the way of
// [SetTestRoomLimit].
func SetTestExportCost(n int) { testExportCost.Store(int32(n)) }

// MessagePlace identifies a message among those of a room and its threads. The
// zero value stands for no message.
type MessagePlace struct {
	Seq   uint64 // in the room; for a reply, that of the root of its thread
	Reply uint64 // number in the thread, or 0
}

// ExportedRoom begins the records of a room.
type ExportedRoom struct {
	Room
	SourceID string   // stays the same for good, and differs between clusters
	Direct   []string // the users of a direct room; the first has opened it
}

// ExportedMessage is a message, or the place of a root whose thread has outlived
// it. Such a root has only Place, TimeMS and IsGone.
type ExportedMessage struct {
	Message
	Place          MessagePlace
	IsGone         bool
	ShowsRequester bool                // Message.Requester is set in either case
	Reactors       map[string][]string // by the key of the reaction
	Versions       []Version
}

// ExportedMembership is the role of a user in the room, the user's mute or
// hidden messages there, or the user's state in a thread.
type ExportedMembership struct {
	User         string
	Role         Role // 0 for a mute, for hidden messages and for a thread
	RestrictedBy Role
	Inviter      string
	ThreadRoot   uint64

	// FirstVisible is the first message since the user has joined, unless the
	// user has been there from the start. FirstUnread is the first one after the
	// read marker, if there is one. FirstVisible may name a message that does
	// not exist yet.
	FirstVisible, FirstUnread MessagePlace
	VisibleTimeMS             int64 // of FirstVisible, if that exists

	Settings *NotificationSettings
	Archived bool
	Hidden   []MessagePlace

	Mute, Ban Restriction
}

// RoomExportCursor is the place at which the export of some rooms continues. The
// zero value is its start.
type RoomExportCursor struct {
	Room  uint32 // index in the list of rooms
	Phase uint8  // index in roomExportPhases

	// Each phase says what these fields mean. They are 0 at its start.
	First, Second, Third uint64
}

// roomExportPhases has the parts of a room, in the order that an import needs.
// Each returns false if the page has become full before its end.
var roomExportPhases = []func(*roomExport) (isDone bool){
	(*roomExport).addRoom,
	(*roomExport).addRestrictions,
	(*roomExport).addMessages,
	(*roomExport).addHidden,
	func(e *roomExport) bool { return e.addRoles(rosterPrefix(e.id)) },
	func(e *roomExport) bool { return e.addRoles(rolePrefix(e.id, RoleInvited)) },
	(*roomExport).addFollowers,
}

// roomExport collects one page of [View.ExportRooms].
type roomExport struct {
	*View
	nowMS     int64
	start, at RoomExportCursor

	records     []any
	cost, bytes int
	names       map[uint64]string // by account
	erased      map[uint64]bool   // by account

	// The fields below belong to the current room.
	id       uint64
	rec      *fsmpb.Room
	cutoffMS int64 // older messages have expired
}

// ExportRooms returns a page of the records of some rooms. Each room has an
// [ExportedRoom], its restrictions, each [ExportedMessage] with the replies
// after their root, and then each other [ExportedMembership]. next is the zero
// value after the last page. It skips deleted rooms, deleted messages without
// versions, and all that is erased or expired at nowMS, even if the cleanup has
// not reached it.
func (v *View) ExportRooms(
	rooms []uint64, from RoomExportCursor, nowMS int64,
) (records []any, next RoomExportCursor, err error) {
	e := &roomExport{
		View:   v,
		nowMS:  max(nowMS, v.meta.TimeMs),
		start:  from,
		at:     from,
		names:  map[uint64]string{},
		erased: map[uint64]bool{},
	}
	for int(e.at.Room) < len(rooms) {
		if isDone := e.exportRoom(rooms[e.at.Room]); !isDone {
			return e.records, e.at, v.err
		}
		e.at = RoomExportCursor{Room: e.at.Room + 1}
	}
	return e.records, RoomExportCursor{}, v.err
}

func (e *roomExport) exportRoom(room uint64) (isDone bool) {
	e.id = room
	e.rec = e.room(room)
	if !isManaged(e.rec) {
		return true
	}

	e.cutoffMS = 0
	if retention := expiryMS(e.rec, e.settings()); retention != 0 {
		e.cutoffMS = e.nowMS - retention
	}

	for int(e.at.Phase) < len(roomExportPhases) {
		if e.isFull() || !roomExportPhases[e.at.Phase](e) {
			return false
		}
		e.at = RoomExportCursor{Room: e.at.Room, Phase: e.at.Phase + 1}
	}
	return true
}

// isFull reports whether the page ends at the cursor. Each page moves the cursor,
// however much its first record costs.
func (e *roomExport) isFull() bool {
	isAtLimit := e.cost >= cmp.Or(int(testExportCost.Load()), maxExportCost) || e.bytes >= maxExportBytes
	return (isAtLimit && e.at != e.start) || e.err != nil
}

func (e *roomExport) add(record any, bytes int) {
	e.records = append(e.records, record)
	e.bytes += bytes
}

func (e *roomExport) addRoom() (isDone bool) {
	r := ExportedRoom{Room: newManagedRoom(e.id, e.rec, e.details(e.id)), SourceID: e.exportID(e.id)}
	r.Archived = e.rec.ArchivedForAll
	if e.rec.Kind == DirectRoom {
		opener := e.rec.Pair[0]
		r.Direct = []string{e.name(opener), e.name(directPeer(e.rec, opener))}
	}

	e.cost++
	e.add(r, len(r.Name)+len(r.DisplayName)+len(r.Topic)+len(r.AvatarURI)+len(r.Data))
	return true
}

// addMessages continues with the message First. If Second is not 0, it continues
// with that reply in the thread of First.
func (e *roomExport) addMessages() (isDone bool) {
	if e.at.Second != 0 && !e.addReplies() {
		return false
	}

	return e.scanRoots(e.at.First, func(seq uint64, m *fsmpb.Message, isGone bool) bool {
		e.at.First = seq
		if e.isFull() {
			return false
		}

		e.cost++
		switch {
		case m == nil:
			return true
		case isGone:
			e.add(ExportedMessage{Message: Message{TimeMS: m.TimeMs}, Place: MessagePlace{Seq: seq}, IsGone: true}, 0)
		default:
			e.addMessage(e.id, m, MessagePlace{Seq: seq})
		}

		e.at.Second = 1
		return (m.Thread == 0 && e.endThread()) || e.addReplies()
	})
}

// addReplies adds the thread of the message First, from the reply Second on.
func (e *roomExport) addReplies() (isDone bool) {
	for _, thread := range e.lastNumbers(threadRootPrefix(e.id, e.at.First)) { // at most one
		isDone = e.scanMessages(thread, e.room(thread), e.at.Second, func(seq uint64, m *fsmpb.Message) bool {
			e.at.Second = seq
			if e.isFull() {
				return false
			}

			e.cost++
			if e.isPresent(m) {
				e.addMessage(thread, m, MessagePlace{e.at.First, seq})
			}
			return true
		})
		if !isDone {
			return false
		}
	}
	return e.endThread()
}

// endThread moves the cursor to the next message of the room, and returns true.
func (e *roomExport) endThread() bool {
	e.at.First++
	e.at.Second = 0
	return true
}

// scanRoots calls f for the places of the room from first on, until f returns
// false. m is nil if the export omits a place. If a message is gone but its
// thread remains, m has only a time and the thread.
func (e *roomExport) scanRoots(first uint64, f func(seq uint64, m *fsmpb.Message, isGone bool) bool) (isDone bool) {
	visitGone := func(seq, thread uint64, timeMS int64) bool {
		if !e.hasReplies(thread) {
			return f(seq, nil, true)
		}
		// The time of an expired root is no longer known, or must not be.
		return f(seq, &fsmpb.Message{TimeMs: min(max(timeMS, e.cutoffMS), e.nowMS), Thread: thread}, true)
	}

	isDone = true
	if first < firstSeq(e.rec) {
		e.scan(threadRootPrefix(e.id, first), threadRootPrefix(e.id, firstSeq(e.rec)), func(k, _ []byte) bool {
			seq, thread := parseThreadKey(k)
			isDone = visitGone(seq, thread, e.rec.CreateTimeMs)
			return isDone
		})
	}

	return isDone && e.scanMessages(e.id, e.rec, first, func(seq uint64, m *fsmpb.Message) bool {
		if e.isPresent(m) {
			return f(seq, m, false)
		}
		return visitGone(seq, m.Thread, m.TimeMs)
	})
}

// scanMessages calls f for the stored messages of a room or thread from first
// on, until f returns false. rec may be nil.
func (e *roomExport) scanMessages(
	room uint64, rec *fsmpb.Room, first uint64, f func(seq uint64, m *fsmpb.Message) bool,
) (isDone bool) {
	if rec == nil {
		return true
	}

	messages := e.newSeqIterator(messagePrefix(room), max(first, firstSeq(rec)), rec.LastSeq, false)
	defer messages.close()
	for ; messages.value != nil; messages.move(messages.iter.Next) {
		m := new(fsmpb.Message)
		if !e.decode(messages.iter.Key(), messages.value, m) || !f(messages.seq, m) {
			return false
		}
	}
	return true
}

// isPresent reports whether a message has content that users may still read, or
// versions that the application may read.
func (e *roomExport) isPresent(m *fsmpb.Message) bool {
	hasContent := m.GetText() != "" || m.GetData() != "" || len(m.GetAttachments()) > 0
	return (hasContent || m.GetVersions() > 0) && m.TimeMs >= e.cutoffMS &&
		!e.isErased(m.Sender) && !e.isErased(e.erasedWithFormerBot(e.rec, m))
}

// hasReplies reports whether a thread, which may be 0, has a reply that is not
// gone. It gives up after a page of them, and then assumes that there is one.
func (e *roomExport) hasReplies(thread uint64) bool {
	if thread == 0 {
		return false
	}

	rec := e.room(thread)
	for n := range min(rec.GetLastSeq(), maxExportCost) {
		seq := rec.LastSeq - n
		if seq < firstSeq(rec) {
			return false
		}
		e.cost++
		if e.isPresent(e.message(thread, seq)) {
			return true
		}
	}
	return rec.GetLastSeq() > maxExportCost
}

func (e *roomExport) addMessage(room uint64, m *fsmpb.Message, place MessagePlace) {
	seq := cmp.Or(place.Reply, place.Seq)
	out := ExportedMessage{Message: newMessage(room, seq, m, e.name), Place: place, ShowsRequester: m.ShowsRequester}
	out.TimeMS = min(out.TimeMS, e.nowMS) // a restore may have set the clock back
	out.UpdateTimeMS = min(out.UpdateTimeMS, e.nowMS)
	out.Requester = e.name(m.Requester)
	if m.Sender != 0 && e.activeAccount(m.Sender) == nil { // an export does not say that it was a bot
		out.Requester = e.name(e.erasedWithFormerBot(e.rec, m))
	}

	// A reader sees no mention of a deleted account, and no quote of a message
	// that is gone.
	out.Mentions = nil
	for _, account := range m.Mentions {
		if name := e.accountName(account); name != "" {
			out.Mentions = append(out.Mentions, name)
		}
	}
	out.Versions = e.versions(room, seq, m, e.name)
	if len(out.Versions) > 0 { // a deleted message has its quote only there
		out.ReplyTo = out.Versions[0].Content.ReplyTo
	}
	if out.ReplyTo != 0 && (out.ReplyTo < firstSeq(e.room(room)) || !e.isPresent(e.message(room, out.ReplyTo))) {
		out.ReplyTo = 0
	}

	if len(m.Reactions) > 0 {
		out.Reactors = e.readReactors(room, seq, m)
	}
	e.cost += len(out.Versions)
	e.add(out, out.Bytes()+int(m.VersionBytes))
}

// readReactors omits the reactions that an erasure or a ban is about to remove.
func (e *roomExport) readReactors(room, seq uint64, m *fsmpb.Message) map[string][]string {
	reactors := map[string][]string{}
	total := 0
	e.scanPrefix(reactionsPrefix(room, seq), func(k, value []byte) bool {
		e.cost++
		account := parseReactionsKey(k)
		var own fsmpb.Reactions
		if e.isErased(account) || e.member(account, e.id).GetRole() == RoleBanned || !e.decode(k, value, &own) {
			return true
		}

		keys := currentReactions(m, &own)
		total += len(keys)
		if total > MaxExportReactors {
			return false
		}
		for _, key := range keys {
			reactors[key] = append(reactors[key], e.name(account))
			e.bytes += len(e.name(account))
		}
		return true
	})
	return reactors
}

// addHidden adds the messages that members have hidden. It continues with the
// account First, at the message Third of the room or thread Second.
func (e *roomExport) addHidden() (isDone bool) {
	// A thread is younger than its room, and so has a higher ID.
	last := e.id
	if e.countEntries(threadPrefix(e.id), 1) > 0 {
		last = math.MaxUint64
	}

	resumed := e.at
	e.at.Second, e.at.Third = 0, 0 // the account First may have left, and they are not those of the next one

	return e.scanAccounts(rosterPrefix(e.id), &e.at.First, func(account uint64) bool {
		room, seq := e.id, uint64(0)
		if account == resumed.First {
			room, seq = max(room, resumed.Second), resumed.Third
		}

		for room != 0 && e.hasHidden(account) {
			e.at.Second, e.at.Third = room, seq
			if e.isFull() {
				return false
			}
			room, seq = e.addHiddenFrom(account, room, seq, last)
		}

		e.at.Second, e.at.Third = 0, 0
		return true
	})
}

// addHiddenFrom finds the first room or thread from room to last in which an
// account has hidden messages, and adds some of them if it belongs to the
// current room. It returns where to continue, or 0 at the end.
func (e *roomExport) addHiddenFrom(account, room, seq, last uint64) (nextRoom, nextSeq uint64) {
	var seqs []uint64
	e.scan(hideKey(account, room, seq), prefixEnd(hideRoomPrefix(account, last)), func(k, _ []byte) bool {
		in, seq := parseHiddenMessageKey(k)
		if len(seqs) > 0 && in != room {
			return false
		}
		room = in
		seqs = append(seqs, seq)
		return len(seqs) < maxExportHidden && e.isPartOfRoom(room)
	})

	e.cost += 1 + len(seqs)
	switch {
	case len(seqs) == 0:
		return 0, 0
	case !e.isPartOfRoom(room):
		return room + 1, 0
	}

	out := ExportedMembership{User: e.name(account)}
	root := e.room(room).GetRootSeq()
	for _, seq := range seqs {
		if room == e.id {
			out.Hidden = append(out.Hidden, MessagePlace{Seq: seq})
		} else {
			out.Hidden = append(out.Hidden, MessagePlace{root, seq})
		}
	}
	e.add(out, 16*len(seqs))
	return room, seqs[len(seqs)-1] + 1
}

// isPartOfRoom reports whether a room is the current one, or one of its threads.
func (e *roomExport) isPartOfRoom(room uint64) bool {
	return room == e.id || e.room(room).GetParent() == e.id
}

// addRoles adds the accounts of a list of the room, from the account First on.
func (e *roomExport) addRoles(prefix []byte) (isDone bool) {
	return e.scanAccounts(prefix, &e.at.First, func(account uint64) bool {
		m := e.member(account, e.id)
		out := ExportedMembership{User: e.name(account), Role: roleOf(e.rec, account, m)}
		if m.GetInviter() != 0 && !e.isVoid(e.id, m) { // also while it is suspended
			out.Role = RoleInvited
		}
		if isRestriction(out.Role) { // users can restrict themselves, and a moderator can end that
			out.RestrictedBy = max(m.RestrictedBy, RoleModerator)
		}

		switch out.Role {
		case RoleNone: // a void invitation
			return true
		case RoleBanned:
			out.Ban = e.exportedRestriction(RestrictionID{e.id, Ban, account})
		case RoleInvited:
			out.Inviter = e.name(m.Inviter)
		default:
			out.Settings = m.Settings
			out.Archived = m.Archived
			if seq := readSeq(e.rec, m); seq < e.rec.LastSeq {
				out.FirstUnread.Seq, _ = e.firstRootAfter(seq)
			}
			if m.JoinedSeq > 0 {
				out.FirstVisible.Seq, out.VisibleTimeMS = e.firstRootAfter(m.JoinedSeq)
			}
		}

		e.add(out, len(out.User)+len(out.Ban.Reason))
		return true
	})
}

// firstRootAfter returns the first place after seq that the export has, and its
// time. Without one, it returns the number of the next message.
//
// It looks forward, so that a message which is deleted during the export cannot
// make the import show more of the history.
func (e *roomExport) firstRootAfter(seq uint64) (first uint64, timeMS int64) {
	first = e.rec.LastSeq + 1
	e.scanRoots(seq+1, func(seq uint64, m *fsmpb.Message, _ bool) bool {
		e.cost++
		if m != nil {
			first = seq
			timeMS = m.TimeMs
		}
		return m == nil
	})
	return first, timeMS
}

// addFollowers adds the members who follow threads. It continues with the thread
// of the message First, at the account Second.
func (e *roomExport) addFollowers() (isDone bool) {
	isDone = true
	e.scan(threadRootPrefix(e.id, e.at.First), prefixEnd(threadPrefix(e.id)), func(k, _ []byte) bool {
		root, thread := parseThreadKey(k)
		if root != e.at.First {
			e.at.First = root
			e.at.Second = 0
		}

		isDone = !e.isFull()
		if isDone && e.hasReplies(thread) {
			isDone = e.scanAccounts(threadFollowerPrefix(thread), &e.at.Second, func(account uint64) bool {
				e.addFollower(thread, account)
				return true
			})
		}
		e.cost++
		return isDone
	})
	return isDone
}

func (e *roomExport) addFollower(thread, account uint64) {
	a, rejection := e.access(account, thread)
	if rejection != nil {
		return
	}

	out := ExportedMembership{User: e.name(account), ThreadRoot: a.rec.RootSeq, Settings: a.member.Settings}
	e.scanMessages(thread, a.rec, readSeq(a.rec, a.member)+1, func(seq uint64, m *fsmpb.Message) bool {
		e.cost++
		isPresent := e.isPresent(m)
		if isPresent {
			out.FirstUnread = MessagePlace{a.rec.RootSeq, seq}
		}
		return !isPresent
	})
	e.add(out, len(out.User))
}

// scanAccounts calls f for the accounts of a list that are not deleted, from the
// account *at on, and keeps *at current. It stops if the page is full, or if f
// returns false.
func (e *roomExport) scanAccounts(prefix []byte, at *uint64, f func(account uint64) bool) (isDone bool) {
	isDone = true
	e.scan(appendNumbers(slices.Clone(prefix), *at), prefixEnd(prefix), func(k, _ []byte) bool {
		*at = lastNumber(k)
		isDone = !e.isFull() && (e.activeAccount(*at) == nil || f(*at))
		e.cost++
		return isDone
	})
	return isDone
}

// name returns the name that an account has in an export, or "" for 0.
func (e *roomExport) name(account uint64) string {
	name, isKnown := e.names[account]
	if !isKnown && account != 0 {
		name = e.exportName(account)
		e.names[account] = name
	}
	return name
}

func (e *roomExport) isErased(account uint64) bool {
	isErased, isKnown := e.erased[account]
	if !isKnown && account != 0 {
		isErased = e.has(erasedAccountKey(account))
		e.erased[account] = isErased
	}
	return isErased
}

// exportName returns the name of an account. The messages of a deleted account
// stay together under a name that says nothing about its user.
func (v *View) exportName(account uint64) string {
	if name := v.accountName(account); name != "" {
		return name
	}

	// Any user can compute the name. Whoever has registered it must not get the
	// direct rooms of the deleted account.
	name := "deleted-" + v.exportID(account)
	for n := 2; v.accountID(name) != 0; n++ {
		name = "deleted-" + v.exportID(account) + "-" + strconv.Itoa(n)
	}
	return name
}

// exportID returns what identifies an account or a room among those of all
// clusters.
func (v *View) exportID(id uint64) string {
	hash := sourceHash(v.meta, "export", strconv.FormatUint(id, 10))
	return hex.EncodeToString(hash[:8])
}

// ExportedAccount is an account with all that an export keeps of it. It has its
// whole profile even while it is disabled.
type ExportedAccount struct {
	Account
	SourceID string // as in [ExportedRoom]
	Blocked  []string

	StorageKey []byte // see [View.StorageKey]

	Mute, Ban Restriction // that apply everywhere
}

// ExportAccountByName returns the account with a canonical name. ok is false if
// there is none.
func (v *View) ExportAccountByName(name string) (a ExportedAccount, ok bool, err error) {
	a.Account, ok, _ = v.AccountByName(name) // v.err has the error
	if !ok {
		return a, false, v.err
	}

	if rec := v.account(a.ID); mayBeGuest(rec) { // 0 if its first call may still make it a guest
		a.Kind = rec.Kind
	}

	profile := v.profile(a.ID)
	a.DisplayName = profile.DisplayName
	a.AvatarURI = profile.AvatarUri
	a.AvatarFromHost = profile.AvatarFromHost
	a.Data = profile.Data
	a.SourceID = v.exportID(a.ID)
	a.Mute = v.exportedRestriction(RestrictionID{Everywhere, Mute, a.ID})
	a.Ban = v.exportedRestriction(RestrictionID{Everywhere, Ban, a.ID})
	a.StorageKey, _ = v.StorageKey(a.ID) // v.err has the error
	for _, account := range v.blockedAccounts(a.ID) {
		a.Blocked = append(a.Blocked, v.exportName(account))
	}
	return a, true, v.err
}
