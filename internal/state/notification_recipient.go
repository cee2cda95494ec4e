package state

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

const (
	// maxMembersDefaultAll is the size of the largest room in which NotifyAll
	// is the default, and maxMembersAll that of the largest room in which it
	// has an effect.
	maxMembersDefaultAll, maxMembersAll = 100, 1000
	// maxBadgeReads is the number of records or KiB after which UnreadCounts
	// examines no further room.
	maxBadgeReads = 3 * maxCountCost
)

// NotificationAction is what the devices of a [Recipient] must do.
type NotificationAction int

// The actions for notifications. Package chat describes them.
const (
	ShowNotification NotificationAction = iota + 1
	UpdateNotification
	CloseNotification
)

// Recipient is an account whose notifications an event affects.
type Recipient struct {
	User   string // name of the account
	Action NotificationAction
	Room   uint64
	// FirstSeq and LastSeq are the range of the affected messages. 0 stands for
	// the invitation to Room. A range from 0 also has all threads of Room.
	FirstSeq, LastSeq uint64
	SinceMS           int64    // no affected notification is older
	Mentioned         bool     // the message mentions the account or everyone
	Inviter           string   // only for an invitation
	From              string   // name of the sender; the caller sets it
	PushTokens        []string // of its sessions, without duplicates
}

// Recipients returns one page of the accounts whose notifications an event
// affects. An account for which online returns true gets no new notification.
// The state does not know what devices show, so the accounts that must update
// or close a notification are all that may have it.
//
// The page has only accounts whose IDs are greater than above. next is the
// value of above for the following call, and 0 at the end. Recipients examines
// at most limit members. In a room with more than 1,000 members, it examines
// only the mentioned accounts, unless the message mentions everyone.
func (v *View) Recipients(
	e *SinkEvent, above uint64, limit int, online func(account uint64) bool,
) (recipients []Recipient, next uint64, err error) {
	s := recipientSearch{View: v, event: e, above: above, limit: limit, online: online}
	switch {
	case e.Kind == MessagesHidden:
		s.findForHidden()
	case e.Kind != MessageSent && e.effect == nil:
	case e.Kind == MessageSent, e.Kind == MessageChanged:
		s.findForMessage()
	case e.Kind == MarkerMoved:
		s.add(e.Account, s.closing(1, e.Seq, s.since()))
	case e.Kind == RoomChanged:
		s.findForExpiry()
	case e.Kind == BlocksChanged:
		s.findForBlock()
	case e.effect.Invites:
		s.findForInvitation()
	default: // a membership or an invitation has ended, or the settings have changed
		s.add(e.Account, s.closing(0, math.MaxUint64, v.room(e.Room).GetCreateTimeMs()))
	}
	return s.found, s.next, v.err
}

// recipientSearch is one call of [View.Recipients].
type recipientSearch struct {
	*View
	event  *SinkEvent
	above  uint64
	limit  int
	online func(account uint64) bool

	found []Recipient
	next  uint64
}

// add completes a recipient and adds it to the page, unless its account is
// deleted or disabled.
func (s *recipientSearch) add(account uint64, r Recipient) {
	r.User = s.accountName(account)
	if r.User != "" && !s.account(account).GetDisabled() {
		r.PushTokens = s.pushTokens(account)
		s.found = append(s.found, r)
	}
}

// closing returns a recipient that closes notifications in the event's room.
func (s *recipientSearch) closing(first, last uint64, sinceMS int64) Recipient {
	return Recipient{Action: CloseNotification, Room: s.event.Room, FirstSeq: first, LastSeq: last, SinceMS: sinceMS}
}

// since returns the time of the oldest notification that a moved read marker
// can affect.
func (s *recipientSearch) since() int64 {
	e := s.event
	if e.effect.FirstSeq > e.Seq { // only mentions that edits have added were read
		return e.effect.TimeMs
	}
	timeMS := s.message(e.Room, e.effect.FirstSeq).GetTimeMs() // 0 if it has expired
	return min(timeMS, cmp.Or(e.effect.TimeMs, timeMS))
}

// findForMessage finds the recipients of a message that was sent, edited or
// deleted.
func (s *recipientSearch) findForMessage() {
	e := s.event
	rec := s.room(e.Room)
	m := s.message(e.Room, e.Seq)
	// Only the event of the deletion handles a message that is deleted by now.
	if rec == nil || m == nil || m.Silent || (m.DeleteTimeMs != 0) != e.effect.GetDeletes() {
		return
	}

	mentions := e.effect.GetMentions()
	if m.DeleteTimeMs == 0 {
		mentions = everMentioned(m)
	}
	for _, account := range s.candidates(rec, mentions) {
		if account <= s.above || account == m.Sender || (e.Kind == MessageSent && s.online(account)) {
			continue
		}
		a, rejection := s.access(account, e.Room)
		if rejection != nil || !a.selects(e.TimeMS, isAmong(account, mentions)) {
			continue
		}

		r := s.closing(e.Seq, e.Seq, m.TimeMs)
		r.Mentioned = m.MentionsEveryone || slices.Contains(m.Mentions, account)
		r.Action = s.actionFor(&a, m, r.Mentioned)
		if r.Action != 0 {
			s.add(account, r)
		}
	}
}

// candidates returns a page of the accounts that messages with these mentions
// can notify.
func (s *recipientSearch) candidates(rec *fsmpb.Room, mentions []uint64) (accounts []uint64) {
	if rec.Members > maxMembersAll && !slices.Contains(mentions, everyone) {
		return mentions
	}
	accounts, s.next = s.audience(s.event.Room, rec, s.above, s.limit)
	return accounts
}

// actionFor returns the action for a message that the settings of an account
// select or have selected, or 0 if there is none. mentioned is true if the
// message mentions the account now.
func (s *recipientSearch) actionFor(a *access, m *fsmpb.Message, mentioned bool) NotificationAction {
	e := s.event
	edit := firstMentionEdit(m, a.account)
	if e.effect.GetDeletes() && isAmong(a.account, e.effect.Mentions) {
		edit = e.effect.Edit
	}
	isRead := e.Seq <= a.member.ReadSeq && edit <= a.member.ReadEdit
	if e.Seq < a.firstReadable() || isRead {
		return 0
	}

	isWanted := m.DeleteTimeMs == 0 && a.selects(e.TimeMS, mentioned) &&
		!s.blocks(a.account, m.Sender) && !s.has(hideKey(a.account, e.Room, e.Seq))
	switch {
	case e.Kind == MessageSent && isWanted && (edit == 0 || (!mentioned && e.Seq > a.member.ReadSeq)):
		return ShowNotification
	case e.Kind == MessageSent: // the event of an edit tells of the mention that it has added
		return 0
	case !isWanted:
		return CloseNotification
	case mentioned && edit != 0 && edit == e.effect.Edit && !s.online(a.account):
		return ShowNotification
	case mentioned || e.Seq > a.member.ReadSeq:
		return UpdateNotification
	default: // the account had read the message, and its mention is removed
		return CloseNotification
	}
}

// findForInvitation finds the invited account, if its invitation is still open.
func (s *recipientSearch) findForInvitation() {
	e := s.event
	m := s.member(e.Account, e.Room)
	isOpen := m.GetRole() == RoleInvited && isVisible(s.room(e.Room), m)
	if isOpen && !s.online(e.Account) && !s.blocks(e.Account, m.Inviter) {
		s.add(e.Account, Recipient{
			Action:  ShowNotification,
			Room:    e.Room,
			SinceMS: e.TimeMS,
			Inviter: s.accountName(m.Inviter),
		})
	}
}

// findForHidden adds the account once for each hidden message that may be
// unread.
func (s *recipientSearch) findForHidden() {
	e := s.event
	a, rejection := s.access(e.Account, e.Room)
	if rejection != nil {
		return
	}
	for _, seq := range e.Seqs {
		m := s.message(e.Room, seq)
		if m != nil && (seq > a.member.ReadSeq || firstMentionEdit(m, e.Account) > a.member.ReadEdit) {
			s.add(e.Account, s.closing(seq, seq, m.TimeMs))
		}
	}
}

// findForExpiry finds the members who may have a notification of the messages
// that have expired.
func (s *recipientSearch) findForExpiry() {
	e := s.event
	rec := s.room(e.Room)
	if rec == nil {
		return
	}

	last := firstSeq(rec) - 1
	for _, account := range s.candidates(rec, e.effect.Mentions) {
		// reader.access would reject a thread whose last message has expired.
		a := access{rec: rec, parentMember: s.member(account, cmp.Or(rec.Parent, e.Room))}
		a.member = a.parentMember
		if a.isThread() {
			a.member = s.follower(account, e.Room)
		}
		if a.parentMember == nil || a.parentMember.Left {
			continue
		}

		mentioned := isAmong(account, e.effect.Mentions)
		isUnread := a.member.ReadSeq < last || (mentioned && a.member.ReadEdit != rec.LastEdit)
		if isUnread && a.selects(e.TimeMS, mentioned) {
			s.add(account, s.closing(e.effect.FirstSeq, last, e.effect.TimeMs))
		}
	}
}

// findForBlock adds the account once for each run of unread messages that come
// from blocked accounts.
func (s *recipientSearch) findForBlock() {
	account := s.event.Account
	s.eachConversation(account, func(a *access) bool {
		if a.isMuted(s.event.TimeMS) {
			return true
		}

		counter := s.newUnreadCounter(a.room, a.rec, account, a.member)
		seqs := counter.findBlocked(a.notificationLevel() == NotifyAll)
		for len(seqs) > 0 {
			n := 1
			for n < len(seqs) && seqs[n] == seqs[n-1]+1 {
				n++
			}
			r := s.closing(seqs[0], seqs[n-1], s.message(a.room, seqs[0]).GetTimeMs())
			r.Room = a.room
			seqs = seqs[n:]
			s.add(account, r)
		}
		return len(s.found) < s.limit
	})
}

// everMentioned returns the accounts that a message mentions or has mentioned,
// which may include everyone.
func everMentioned(m *fsmpb.Message) []uint64 {
	accounts := slices.Clip(mentionsOf(m))
	for _, first := range m.MentionHistory {
		if !slices.Contains(accounts, first.Account) {
			accounts = append(accounts, first.Account)
		}
	}
	return accounts
}

func isAmong(account uint64, mentions []uint64) bool {
	return slices.Contains(mentions, account) || slices.Contains(mentions, everyone)
}

// firstMentionEdit returns the number of the edit that has first mentioned an
// account or everyone. It returns 0 if the message was sent with this mention,
// or never had it.
func firstMentionEdit(m *fsmpb.Message, account uint64) uint64 {
	for _, first := range m.MentionHistory { // oldest first
		if first.Account == account || first.Account == everyone {
			return first.Edit
		}
	}
	return 0
}

// audience returns a page of the members of a room, or of the followers of a
// thread.
func (v *View) audience(room uint64, rec *fsmpb.Room, above uint64, limit int) (accounts []uint64, next uint64) {
	prefix := rosterPrefix(room)
	if rec.Kind == Thread {
		prefix = threadFollowerPrefix(room)
	}
	next, _ = v.scanIDs(prefix, above, limit, func(account uint64, _ []byte) bool { // v.err has the error
		accounts = append(accounts, account)
		return true
	})
	return accounts, next
}

// selects reports whether the notification settings of the account select a
// message at a time.
func (a *access) selects(timeMS int64, mentioned bool) bool {
	return !a.isMuted(timeMS) && (mentioned || a.notificationLevel() == NotifyAll)
}

// isMuted reports whether no message notifies the account at a time. The mute
// of a room covers its threads.
func (a *access) isMuted(timeMS int64) bool {
	mutes := func(s *NotificationSettings) bool { return s.GetLevel() == NotifyNone || timeMS < s.GetMuteEndTimeMs() }
	return mutes(a.member.Settings) || mutes(a.parentMember.Settings)
}

// notificationLevel returns the level that is in effect. A thread has no
// members of its own, so it counts as a small room.
func (a *access) notificationLevel() NotificationLevel {
	switch level := a.member.Settings.GetLevel(); {
	case level == 0 && a.rec.Members > maxMembersDefaultAll, level == NotifyAll && a.rec.Members > maxMembersAll:
		return NotifyMentions
	case level == 0:
		return NotifyAll
	default:
		return level
	}
}

// PushTokens returns the push tokens of an account's sessions, oldest first.
func (v *View) PushTokens(account uint64) ([]string, error) { return v.pushTokens(account), v.err }

func (v *View) pushTokens(account uint64) (tokens []string) {
	sessions, _ := v.Sessions(account) // v.err has the error
	for _, s := range sessions {
		if s.PushToken != "" {
			tokens = append(tokens, s.PushToken)
		}
	}
	return tokens
}

// UnreadCount is what a room or a thread adds to a badge.
type UnreadCount struct {
	Room     uint64
	Messages int // 1 or more
}

// UnreadCounts returns the numbers of unread messages that the notification
// settings of an account select at the time nowMS. It stops when their sum has
// reached limit, and omits archived rooms. It can miss rooms if very many
// messages do not count, and replaces the function that [View.StopWhen] has
// set.
func (v *View) UnreadCounts(account uint64, nowMS int64, limit int) (counts []UnreadCount, err error) {
	v.eachConversation(account, func(a *access) bool {
		if unread := v.countNotifying(a, nowMS, MaxUnread); unread > 0 {
			counts = append(counts, UnreadCount{a.room, int(unread)})
			limit -= int(unread)
		}
		return limit > 0
	})
	return counts, v.err
}

// eachConversation calls f for the active rooms of an account and for the
// threads that it follows in them, until f returns false or maxBadgeReads
// records or KiB are read.
func (v *View) eachConversation(account uint64, f func(*access) (more bool)) {
	reads := 0
	costBefore := v.countCost
	v.StopWhen(func() error {
		reads++
		return nil
	})

	more := true
	visit := func(room uint64) bool {
		more = more && max(reads, v.countCost-costBefore) < maxBadgeReads
		if more {
			a, rejection := v.access(account, room)
			more = rejection != nil || a.parentMember.Archived || f(&a)
		}
		return more
	}

	for _, room := range slices.Backward(v.activeRoomIDs(account)) {
		visit(room)
	}
	v.scanPrefix(followedPrefix(account), func(_, thread []byte) bool {
		return visit(binary.BigEndian.Uint64(thread))
	})
}
