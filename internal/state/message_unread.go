package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

const (
	// MaxUnread is the number at which the counts of unread messages and of
	// unread mentions stop.
	MaxUnread = 100

	// maxCountCost limits the work for one count. An entry of a list costs 1,
	// and a message 1 for each started KiB. What a count has not examined does
	// not count, so a count is never too high.
	maxCountCost = 10_000
	// maxPageCountCost is the cost of all counts at which a page of rooms ends.
	maxPageCountCost = 5 * maxCountCost
)

// countUnread returns the number of unread messages of a member, and how many
// of them mention the account or everyone. Both stop at MaxUnread.
//
// A message is unread if it comes after the read marker, or if an edit has
// added the first mention of the account since the account has read the room.
// It counts only if the account can read it and has not sent it, and if it is
// neither silent nor deleted.
func (v *View) countUnread(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) (unread, mentions uint64) {
	if hasReadAll(rec, m) {
		return 0, 0
	}

	c := v.newUnreadCounter(room, rec, account, m)
	messages := c.count(c.newMessages)
	mentions = c.count(c.newMentions)
	edits := c.count(c.addedMentions)
	// A mention is also found behind more messages than newMessages examines.
	return min(max(messages, mentions)+edits, MaxUnread), min(mentions+edits, MaxUnread)
}

func hasReadAll(rec *fsmpb.Room, m *fsmpb.Member) bool {
	return readSeq(rec, m) == rec.LastSeq && m.ReadEdit == rec.LastEdit
}

// countNotifying is countUnread for the messages that the notification settings of
// a member select at a time, up to limit. Its callers visit all rooms of an
// account, so it reads only the lists that can change the result.
func (v *View) countNotifying(a *access, nowMS int64, limit uint64) (unread uint64) {
	if hasReadAll(a.rec, a.member) || a.isMuted(nowMS) {
		return 0
	}

	c := v.newUnreadCounter(a.room, a.rec, a.account, a.member)
	c.limit = limit
	countsAll := a.notificationLevel() != NotifyMentions
	if countsAll {
		unread = c.count(c.newMessages)
	}
	if !countsAll || c.cost >= maxCountCost {
		unread = max(unread, c.count(c.newMentions))
	}
	return min(unread+c.count(c.addedMentions), limit)
}

// unreadCounter counts the unread messages of one member in one room.
type unreadCounter struct {
	view          *View
	room, account uint64
	rec           *fsmpb.Room
	member        *fsmpb.Member
	blocks        Blocks
	limit         uint64 // of each count

	found uint64 // by the current count
	cost  int    // of the current count
}

func (v *View) newUnreadCounter(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) *unreadCounter {
	return &unreadCounter{
		view:    v,
		room:    room,
		rec:     rec,
		account: account,
		member:  m,
		blocks:  v.cachedBlocks(account),
		limit:   MaxUnread,
	}
}

// count calls a method that increments c.found, and returns that number.
func (c *unreadCounter) count(find func()) uint64 {
	c.found = 0
	c.cost = 0
	find()
	c.view.countCost += c.cost
	return c.found
}

// more reports whether the current count continues.
func (c *unreadCounter) more() bool {
	return c.found < c.limit && c.cost < maxCountCost && c.view.err == nil
}

// firstNew returns the first readable message after the read marker.
func (c *unreadCounter) firstNew() uint64 {
	return max(readSeq(c.rec, c.member)+1, firstReadable(c.rec, c.member))
}

// newMessages finds the messages after the read marker, newest first. Only the
// Message records name the senders, so it reads them if a sender can matter.
// Otherwise the lists suffice.
func (c *unreadCounter) newMessages() {
	v := c.view
	first := c.firstNew()
	last := c.rec.LastSeq

	uncounted := v.newSeqIterator(uncountedPrefix(c.room), first, last, true)
	defer uncounted.close()
	hidden := &seqIterator{} // finds nothing
	if v.hasHidden(c.account) {
		hidden = v.newSeqIterator(hideRoomPrefix(c.account, c.room), first, last, true)
		defer hidden.close()
	}
	var messages *seqIterator
	if c.needsSenders() {
		messages = v.newSeqIterator(messagePrefix(c.room), first, last, true)
		defer messages.close()
	}

	var m fsmpb.Message
	for seq := last; seq >= first && c.more(); seq-- {
		_, isUncounted := uncounted.seek(seq)
		_, isHidden := hidden.seek(seq)
		counts := !isUncounted && !isHidden
		if messages != nil {
			value, ok := messages.seek(seq)
			c.cost += 1 + len(value)>>10
			counts = counts && ok && v.decode(v.lookupMessageKey(c.room, seq), value, &m) && c.countsSender(m.Sender)
		} else if !counts {
			c.cost++
		}
		if counts {
			c.found++
		}
	}
}

// needsSenders reports whether a message after the marker may come from the
// account itself, or from one that it blocks.
func (c *unreadCounter) needsSenders() bool {
	return len(c.blocks) > 0 || c.member.OwnSeq > c.member.ReadSeq
}

func (c *unreadCounter) countsSender(sender uint64) bool {
	return sender != c.account && !c.blocks.Has(sender)
}

// newMentions finds the mentions after the read marker.
func (c *unreadCounter) newMentions() {
	if c.member.ReadSeq == c.rec.LastSeq {
		return
	}
	c.scanMentions(c.firstNew(), func(seq uint64) bool {
		return !c.needsSenders() || c.countsSender(c.message(seq).GetSender())
	})
}

// addedMentions finds the mentions that edits have added to the messages up to
// the read marker.
func (c *unreadCounter) addedMentions() {
	read := c.member.ReadEdit
	if read == c.rec.LastEdit {
		return
	}

	c.scanAddedMentions(read+1, func(seq uint64) bool {
		if seq < firstReadable(c.rec, c.member) || seq > readSeq(c.rec, c.member) {
			return false
		}
		m := c.message(seq)
		// The message may have mentioned the account in the other way before.
		wasMentioned := slices.ContainsFunc(m.GetMentionHistory(), func(first *fsmpb.FirstMention) bool {
			return (first.Account == c.account || first.Account == everyone) && first.Edit <= read
		})
		return !wasMentioned && c.countsSender(m.GetSender())
	})
}

// findBlocked returns the sorted numbers of the unread mentions that come from
// blocked accounts. If all is true, it also examines the newest MaxUnread
// messages.
func (c *unreadCounter) findBlocked(all bool) (seqs []uint64) {
	examine := func(seq uint64) (isBlocked bool) {
		isBlocked = c.blocks.Has(c.message(seq).GetSender())
		if isBlocked {
			seqs = append(seqs, seq)
		}
		return isBlocked
	}

	c.count(func() { c.scanMentions(c.firstNew(), examine) })
	c.count(func() { c.scanAddedMentions(c.member.ReadEdit+1, examine) })
	c.count(func() {
		for seq := c.rec.LastSeq; all && seq >= c.firstNew() && c.more(); seq-- {
			examine(seq)
			c.found++
		}
	})

	slices.Sort(seqs)
	return slices.Compact(seqs)
}

// scanMentions is scanLists for the mentions in the messages from firstSeq on.
func (c *unreadCounter) scanMentions(firstSeq uint64, counts func(seq uint64) bool) {
	c.scanLists(mentionPrefix(c.account, c.room), everyonePrefix(c.room), firstSeq, counts)
}

// scanAddedMentions is scanLists for the mentions that the edits from firstEdit
// on have added.
func (c *unreadCounter) scanAddedMentions(firstEdit uint64, counts func(seq uint64) bool) {
	c.scanLists(addedMentionPrefix(c.account, c.room), addedEveryonePrefix(c.room), firstEdit, counts)
}

// scanLists finds the messages in a list of the account and in a list of the
// room that are not hidden, and for which counts returns true. It begins with
// the entries that have the number from after their prefix.
func (c *unreadCounter) scanLists(ownPrefix, roomPrefix []byte, from uint64, counts func(seq uint64) bool) {
	seen := map[uint64]bool{} // a message can be in both lists
	for _, prefix := range [][]byte{ownPrefix, roomPrefix} {
		upper := prefixEnd(prefix)
		c.view.scan(appendNumbers(prefix, from), upper, func(k, _ []byte) bool {
			if !c.more() {
				return false
			}
			c.cost++
			seq := parseMentionKey(k)
			if !seen[seq] && !c.view.isHidden(c.account, c.room, seq) && counts(seq) {
				c.found++
			}
			seen[seq] = true
			return true
		})
	}
}

// message reads a message and adds its cost.
func (c *unreadCounter) message(seq uint64) *fsmpb.Message {
	m := c.view.message(c.room, seq)
	c.cost += 1 + m.SizeVT()>>10
	return m
}

// limitCounts returns a function that calls f for the rooms of one page. It
// ends the page when the counts of its rooms have cost maxPageCountCost.
func (v *View) limitCounts(f func(Room) bool) func(Room) bool {
	limit := v.countCost + maxPageCountCost
	return func(r Room) bool { return f(r) && v.countCost < limit }
}

// setMarker moves a read marker to message seq, but never back. The mentions
// that edits have added so far then count as read.
func setMarker(m *fsmpb.Member, rec *fsmpb.Room, seq uint64) {
	m.ReadSeq = max(readSeq(rec, m), seq)
	m.ReadEdit = rec.LastEdit
	if m.OwnSeq <= m.ReadSeq {
		m.OwnSeq = 0
	}
}

// readSeq returns the last message that a member has read. Imported messages
// count as read, so that an import need not write a marker for each member,
// unless it has brought one.
func readSeq(rec *fsmpb.Room, m *fsmpb.Member) uint64 {
	if m.GetExactMarker() {
		return m.ReadSeq
	}
	return max(m.GetReadSeq(), rec.GetImportedSeq())
}

// markThreadsRead moves the markers of an account to the end of the threads
// that it follows in a room. An account follows at most 2*MaxFollowed threads.
func (t *tx) markThreadsRead(account, room uint64) {
	for _, thread := range t.followedThreads(account) {
		rec := t.room(thread)
		if rec.GetParent() != room {
			continue
		}
		if m := t.follower(account, thread); m.ReadSeq != rec.LastSeq || m.ReadEdit != rec.LastEdit {
			setMarker(m, rec, rec.LastSeq)
			t.put(followerKey(account, thread), m)
		}
	}
}

// everyone stands for the mention of everyone in a list of accounts.
const everyone = 0

// maxMentionHistory is the number of entries in the MentionHistory of a
// message. Further mentions count only for those who have not read the message.
const maxMentionHistory = 4 * MaxMentions

// mentionsOf returns the accounts that a message mentions, which may include
// everyone.
func mentionsOf(m *fsmpb.Message) []uint64 {
	if m.MentionsEveryone {
		return append(slices.Clip(m.Mentions), everyone)
	}
	return m.Mentions
}

// recordMentions updates the history of the mentions of an edited message.
// before is the result of mentionsOf before the edit. If the edit has mentioned
// somebody for the first time, it gets the next number of the room. The caller
// writes the message and the room.
func (m *openedMessage) recordMentions(before []uint64) {
	after := mentionsOf(m.Message)
	if slices.Equal(before, after) {
		return
	}

	add := func(accounts []uint64, edit uint64) {
		for _, account := range accounts {
			isAccount := func(first *fsmpb.FirstMention) bool { return first.Account == account }
			if len(m.MentionHistory) < maxMentionHistory && !slices.ContainsFunc(m.MentionHistory, isAccount) {
				m.MentionHistory = append(m.MentionHistory, &fsmpb.FirstMention{Account: account, Edit: edit})
				m.rec.LastEdit = cmp.Or(edit, m.rec.LastEdit)
			}
		}
	}
	add(before, 0)
	add(after, m.rec.LastEdit+1)
}
