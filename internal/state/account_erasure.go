package state

import (
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// The methods in this file find the messages and reactions of erased accounts,
// for the leader's EraseMessages commands. The state lists the reactions of an
// account, but not its messages, so the leader must read its rooms.

// ErasedAccounts returns deleted accounts that still have messages or other
// data that must be erased, in ascending order.
func (v *View) ErasedAccounts() ([]uint64, error) { return v.lastNumbers(erasedAccountPrefix()), v.err }

// IsBeingErased reports whether [View.ErasedAccounts] contains an account.
func (v *View) IsBeingErased(account uint64) (bool, error) {
	return v.has(erasedAccountKey(account)), v.err
}

// FormerRooms returns all rooms that an account is or was a member of, the
// threads in which it may have replied or reacted, and the rooms and threads
// with messages on its behalf, in ascending order.
func (v *View) FormerRooms(account uint64) (rooms []uint64, err error) {
	rooms = slices.Concat(
		v.lastNumbers(memberPrefix(account)),
		v.lastNumbers(followerPrefix(account)),
		v.lastNumbers(requestedPrefix(account)),
	)
	slices.Sort(rooms)
	return slices.Compact(rooms), v.err
}

// ErasureRange is the part of a room or a thread that can have messages of an
// erased account. These messages have numbers from First to Last, and times
// from OldestMS to NewestMS.
type ErasureRange struct {
	Room               uint64
	First, Last        uint64
	OldestMS, NewestMS int64
}

// ErasureRange returns the part of a room that the erasure of an account must
// read. ok is false if there is none, as for a member who has never written.
func (v *View) ErasureRange(account, room uint64) (r ErasureRange, ok bool, err error) {
	rec := v.room(room)
	if rec == nil {
		return r, false, v.err
	}

	r = ErasureRange{
		Room:     room,
		First:    v.firstStoredSeq(room, rec),
		Last:     rec.LastSeq,
		NewestMS: max(rec.MessageTimeMs, rec.ImportedTimeMs),
	}
	if r.First > rec.ImportedSeq { // only an imported message can be older than its sender
		r.OldestMS = v.account(account).GetCreateTimeMs()
	}

	// A membership has the number of the last message that the member has sent,
	// but not that of the last answer of a bot.
	hasSentSeq := rec.Kind != DirectRoom && rec.Kind != Thread
	if hasSentSeq && !v.has(requestedKey(account, room)) {
		r.Last = v.storedMember(account, room).GetSentSeq()
	}
	return r, r.First <= r.Last, v.err
}

// MessagesToErase reads the messages of a room from number first to last. It
// returns the commands that delete those which erased accounts have sent or
// requested. firstMS is the time of the first message that it has read, or 0.
func (v *View) MessagesToErase(
	room, first, last uint64, isErased func(account uint64) bool,
) (commands []*EraseMessages, firstMS int64, err error) {
	latest := map[uint64]*EraseMessages{}   // by account
	versions := map[*EraseMessages]uint32{} // that each command removes
	add := func(account, seq uint64, m *fsmpb.Message) {
		c := latest[account]
		if c == nil || len(c.Seqs) == MaxDelete || versions[c] >= maxCleanup {
			c = &EraseMessages{Account: account, Room: room}
			latest[account] = c
			commands = append(commands, c)
		}
		c.Seqs = append(c.Seqs, seq)
		versions[c] += m.Versions
	}

	rec := v.room(room)
	parent := v.parentOf(rec)
	var m fsmpb.Message
	visit := func(k, value []byte) bool {
		if !v.decode(k, value, &m) {
			return false
		}
		if firstMS == 0 {
			firstMS = m.TimeMs
		}

		_, seq := parseMessageKey(k)
		switch requester := v.erasedWith(parent, &m); {
		case m.DeleteTimeMs != 0 && m.Versions == 0:
		case isErased(m.Sender):
			add(m.Sender, seq, &m)
		case isErased(requester):
			add(requester, seq, &m)
		case requester == 0 && isErased(v.erasedWithFormerBot(parent, &m)):
			add(m.Sender, seq, &m) // the command does not know that the sender was a bot
		}
		return true
	}

	if first < rec.GetFirstSeq() {
		v.scan(keptMessageKey(room, first), keptMessageKey(room, last+1), visit)
	}
	v.scan(messageKey(room, first), messageKey(room, last+1), visit)
	return commands, firstMS, v.err
}

// erasedWithFormerBot is erasedWith that also tries to recognize a bot which has
// lost its kind, because it was deleted below level 4.
func (v *View) erasedWithFormerBot(parent *fsmpb.Room, m *fsmpb.Message) uint64 {
	user := v.erasedWith(parent, m)
	if user == 0 && slices.Contains(parent.GetPair(), m.Sender) && v.wasBot(m.Sender) {
		return directPeer(parent, m.Sender)
	}
	return user
}

// maxExaminedMemberships limits the work of wasBot.
const maxExaminedMemberships = 1000

// wasBot reports whether a deleted account has joined one of its first rooms as a
// bot. Nothing else tells such an account from that of a person.
func (v *View) wasBot(account uint64) bool {
	found, isKnown := v.formerBots[account]
	if isKnown || !v.account(account).GetDeleted() {
		return found
	}

	prefix := memberPrefix(account)
	v.scanLimited(prefix, prefixEnd(prefix), maxExaminedMemberships, func(k, value []byte) bool {
		found = decodeAs[fsmpb.Member](&v.reader, k, value).AppearedIndex == appearedAlways
		return !found
	})

	if v.formerBots == nil {
		v.formerBots = map[uint64]bool{}
	}
	v.formerBots[account] = found
	return found
}

// ReactionsToErase returns a command that removes some reactions of an erased
// account, or nil if none are left. after is nil at first, and then the value
// of next from the previous call.
func (v *View) ReactionsToErase(account uint64, after []byte) (c *EraseMessages, next []byte, err error) {
	prefix := allReactedPrefix(account)
	next = after
	if next == nil {
		next = prefix
	}

	v.scan(keyAfter(next), prefixEnd(prefix), func(k, _ []byte) bool {
		room, seq := parseReactedKey(k)
		if c == nil {
			c = &EraseMessages{Account: account, Room: room}
		}
		if room != c.Room {
			return false
		}

		c.Seqs = append(c.Seqs, seq)
		next = slices.Clone(k)
		return len(c.Seqs) < MaxDelete
	})
	return c, next, v.err
}
