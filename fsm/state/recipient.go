package state

import (
	"encoding/binary"
	"slices"

	"example.com/chat/fsm/fsmpb"
)

const (
	// maxMembersDefaultAll is the size of the largest room in which NotifyAll
	// is the default, and maxMembersAll that of the largest room in which it
	// has an effect.
	maxMembersDefaultAll, maxMembersAll = 100, 1000
	// maxBadge is the number at which Badge stops counting. After maxBadgeReads
	// records, it examines no further room.
	maxBadge, maxBadgeReads = 100, 3 * maxCountCost
)

// Recipient is an account to notify of a message.
type Recipient struct {
	User       string   // name of the account
	Mentioned  bool     // the message mentions the account or everyone
	PushTokens []string // of its sessions, without duplicates
}

// Recipients returns one page of the accounts to notify of message seq in a
// room. It omits the accounts for which online returns true.
//
// The page has only accounts whose IDs are greater than above. next is the
// value of above for the following call, and 0 at the end. Recipients examines
// at most limit members. In a room with more than 1,000 members, it examines
// only the mentioned accounts, unless the message mentions everyone.
func (v *View) Recipients(
	room, seq, above uint64, limit int, online func(account uint64) bool,
) (recipients []Recipient, next uint64, err error) {
	rec, m := v.room(room), v.message(room, seq)
	if rec == nil || m == nil || m.Silent || m.DeleteTimeMs != 0 {
		return nil, 0, v.err
	}
	candidates := m.Mentions
	if rec.Members <= maxMembersAll || m.MentionsEveryone {
		candidates, next = v.audience(room, rec, above, limit)
	}
	for _, account := range candidates {
		if account <= above || account == m.Sender || online(account) {
			continue
		}
		mentioned := m.MentionsEveryone || slices.Contains(m.Mentions, account)
		a, refusal := v.access(account, room)
		if refusal != nil || !a.selects(m, mentioned) || seq <= a.member.ReadSeq || v.account(account).GetDisabled() {
			continue
		}
		name := v.accountName(account)
		if name != "" && !v.blocks(account, m.Sender) && !v.has(key(keyHide, account, room, seq)) {
			recipients = append(recipients, Recipient{name, mentioned, v.pushTokens(account)})
		}
	}
	return recipients, next, v.err
}

// audience returns a page of the members of a room, or of the followers of a
// thread.
func (v *View) audience(room uint64, rec *fsmpb.Room, above uint64, limit int) (accounts []uint64, next uint64) {
	prefix := key(keyRoster, room)
	if rec.Kind == Thread {
		prefix = key(keyList, room, listFollowers)
	}
	lower, upper := binary.BigEndian.AppendUint64(prefix, above+1), prefixEnd(prefix)
	more := v.scanLimited(lower, upper, limit, func(k, _ []byte) bool {
		next = lastNumber(k)
		accounts = append(accounts, next)
		return true
	})
	if !more {
		next = 0
	}
	return accounts, next
}

// selects reports whether the notification settings of the account select a
// message.
func (a *access) selects(m *fsmpb.Message, mentioned bool) bool {
	level := a.notificationLevel()
	return (level == NotifyAll || level == NotifyMentions && mentioned) &&
		m.TimeMs >= a.member.Settings.GetMuteEndTimeMs()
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

func (v *View) pushTokens(account uint64) (tokens []string) {
	sessions, _ := v.Sessions(account) // v.err has the error
	for _, s := range sessions {
		if s.PushToken != "" && !slices.Contains(tokens, s.PushToken) {
			tokens = append(tokens, s.PushToken)
		}
	}
	return tokens
}

// Badge returns the number of unread messages that should notify an account,
// according to its notification level in each room. It stops counting at 100.
// It also limits the records that it reads, so it can miss rooms of an account
// that has very many rooms. Badge replaces the function that [View.StopWhen]
// has set.
func (v *View) Badge(account uint64) (int, error) {
	badge, reads := uint64(0), 0
	v.StopWhen(func() error { reads++; return nil })
	addRoom := func(room uint64) (more bool) {
		if badge >= maxBadge || reads >= maxBadgeReads {
			return false
		}
		if a, refusal := v.access(account, room); refusal == nil && a.notificationLevel() != NotifyNone {
			unread, mentions := v.countUnread(room, a.rec, account, a.member)
			if a.notificationLevel() == NotifyMentions {
				unread = mentions
			}
			badge += unread
		}
		return true
	}
	v.scanPrefix(key(keyMember, account), func(k, _ []byte) bool { return addRoom(lastNumber(k)) })
	v.scanPrefix(key(keyFollowed, account), func(_, thread []byte) bool {
		return addRoom(binary.BigEndian.Uint64(thread))
	})
	return int(min(badge, maxBadge)), v.err
}
