package state

import (
	"cmp"
	"encoding/binary"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// findOrCreateThread returns the thread of a message in a room of the actor, or
// a rejection. The author of the message follows a new thread, unless it blocks
// the actor. The caller must send a message to the thread, which announces the
// thread.
func (t *tx) findOrCreateThread(room, seq uint64) (thread uint64, rejection *Result) {
	root, rejection := t.openMessage(room, seq)
	if rejection != nil {
		return t.threadOf(t.account, room, seq) // the root may have expired
	}
	return t.ensureThread(root)
}

// ensureThread is findOrCreateThread for a message that the actor can read.
func (t *tx) ensureThread(root *openedMessage) (thread uint64, rejection *Result) {
	switch {
	case root.isThread():
		return 0, invalid("a reply has no thread of its own; name the root of its thread")
	case root.Thread != 0:
		return root.Thread, nil
	case root.DeleteTimeMs != 0:
		return 0, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}

	thread = t.newID()
	t.put(roomKey(thread), &fsmpb.Room{
		Kind:         Thread,
		Parent:       root.room,
		RootSeq:      root.seq,
		Creator:      t.payer(),
		CreateTimeMs: t.batch.meta.TimeMs,
	})
	t.set(threadKey(root.room, root.seq, thread), nil)
	if !t.blocks(root.Sender, t.account) {
		t.addFollowers(thread, 0, root.Sender)
	}
	return thread, nil
}

// countReplies adds n to the number of replies in the root message of a thread,
// and ignores other rooms. A command calls it only once, because each call
// sends the whole root message to all members.
func (t *tx) countReplies(thread uint64, rec *fsmpb.Room, n int) {
	if n == 0 || rec.GetKind() != Thread {
		return
	}
	root := t.loadMessage(rec.Parent, rec.RootSeq)
	if root == nil { // it has expired
		return
	}

	root.Thread = thread
	root.ThreadReplies += uint64(n)
	if n > 0 {
		root.ThreadReplyTimeMs = t.batch.meta.TimeMs
	}
	t.recordMessage(root, nil)
}

// addFollowers makes accounts follow a thread if they can read it. The messages
// up to readSeq count as read for new followers.
func (t *tx) addFollowers(thread, readSeq uint64, accounts ...uint64) {
	for _, account := range accounts {
		if a, rejection := t.access(account, thread); rejection == nil && a.member.Left {
			t.followThread(&a, readSeq, nil)
		}
	}
}

// addDirectFollowers makes both users of a direct room follow a thread that
// gets a reply, because each reply is meant for the other user. A user who has
// stopped following the thread is left alone.
func (t *tx) addDirectFollowers(thread *access) {
	if t.batch.meta.Level < 3 || thread.parent.Kind != DirectRoom {
		return
	}

	for _, account := range thread.parent.Pair {
		hasFollowed := t.follower(account, thread.room).Index != 0
		if !hasFollowed && !t.blocks(account, t.account) {
			t.addFollowers(thread.room, thread.rec.LastSeq, account)
		}
	}
}

// followThread makes an account follow a thread that it does not follow yet.
func (t *tx) followThread(a *access, readSeq uint64, settings *NotificationSettings) {
	if !t.takeFollowSlot(a) {
		return
	}
	t.set(threadFollowerKey(a.room, a.account), nil)

	m := a.member
	m.Left = false
	m.Settings = settings
	setMarker(m, a.rec, readSeq)

	p := t.recordSettings(a)
	m.Index = p.Index
	m.Number = p.Number
	m.ReadIndex = p.Index
	m.ReadNumber = p.Number
	t.putMember(a)
}

// takeFollowSlot stores a thread in a ring of MaxFollowed slots, so that the
// oldest one is found without a scan. A second ring has the threads that other
// accounts have chosen, which therefore cannot displace those of the account.
// It returns false if the account is deleted. The caller calls putMember.
func (t *tx) takeFollowSlot(a *access) bool {
	rec := t.activeAccount(a.account)
	if rec == nil {
		return false
	}

	first := uint64(0)
	count := &rec.Follows
	if a.account != t.account {
		first = MaxFollowed
		count = &rec.FollowsByOthers
	}
	slot := first + *count%MaxFollowed
	*count++
	t.put(accountKey(a.account), rec)

	if oldest := t.readID(followedKey(a.account, slot)); oldest != 0 {
		t.unfollowThread(&access{
			account: a.account,
			room:    oldest,
			rec:     t.room(oldest),
			member:  t.follower(a.account, oldest),
		})
	}
	t.setID(followedKey(a.account, slot), a.room)
	a.member.FollowSlot = slot
	return true
}

// confirmFollow moves a thread from the second ring of the actor to the first.
// It ignores other rooms.
func (t *tx) confirmFollow(a *access) {
	slot := a.member.FollowSlot
	if slot < MaxFollowed {
		return
	}
	if t.takeFollowSlot(a) {
		t.remove(followedKey(a.account, slot))
		t.putMember(a)
	}
}

// unfollowThread makes an account stop following a thread that it follows.
func (t *tx) unfollowThread(a *access) {
	t.remove(followedKey(a.account, a.member.FollowSlot))
	t.remove(threadFollowerKey(a.room, a.account))
	a.member.Left = true
	a.member.FollowSlot = 0
	a.member.Settings = &NotificationSettings{Level: NotifyNone}
	t.recordSettings(a)
	t.putMember(a)
}

// follower returns the record of an account in a thread, also if the account
// has never followed it.
func (r *reader) follower(account, thread uint64) *fsmpb.Member {
	m := readRecord(r, r.lookupFollowerKey(account, thread), (*recordMemory).newMember)
	if m == nil {
		return &fsmpb.Member{Left: true, Settings: &NotificationSettings{Level: NotifyNone}}
	}
	return m
}

// followedThreads returns the threads that an account follows, sorted by ID.
// The account may have left their parents.
func (r *reader) followedThreads(account uint64) (threads []uint64) {
	r.scanPrefix(followedPrefix(account), func(_, v []byte) bool {
		threads = append(threads, binary.BigEndian.Uint64(v))
		return true
	})
	slices.Sort(threads)
	return threads
}

// threadOf returns the thread of a message, or 0 if it has none. It returns a
// rejection if the account can read neither the message nor a thread of it. A
// thread outlives its root, so threadOf finds it in the list of threads.
func (r *reader) threadOf(account, room, seq uint64) (thread uint64, rejection *Result) {
	a, rejection := r.access(account, room)
	if rejection != nil {
		return 0, rejection
	}

	for _, thread := range r.lastNumbers(threadRootPrefix(room, seq)) { // at most one
		if _, rejection := r.access(account, thread); rejection == nil {
			return thread, nil
		}
	}

	if seq < a.firstReadable() || seq > a.rec.LastSeq {
		return 0, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	return 0, nil
}

// ThreadOf returns the thread of a message, also if the message has expired. It
// returns 0 for a message that the account can read and that has no thread.
func (v *View) ThreadOf(account, room, seq uint64) (uint64, error) {
	thread, rejection := v.threadOf(account, room, seq)
	if rejection != nil {
		return 0, cmp.Or(v.err, Err(rejection))
	}
	return thread, v.err
}

// ThreadReply returns the new reply that has caused the MessageChanged of a root
// message, if there is one. Whoever may read the root may read its thread, but
// the caller must omit the reply for a receiver who blocks its sender.
func (v *View) ThreadReply(e *Event) (reply Message, ok bool, err error) {
	root, _ := e.Object.(ChangedMessage)
	if root.Thread == 0 || root.ThreadReplyTimeMS != e.TimeMS {
		return reply, false, v.err
	}

	thread := v.room(root.Thread)
	if thread == nil || thread.DeleteTimeMs != 0 {
		return reply, false, v.err
	}

	seq := v.firstMessageAfter(root.Thread, firstSeq(thread), thread.LastSeq, e.Position) - 1
	if seq < firstSeq(thread) { // expired
		return reply, false, v.err
	}

	m := v.message(root.Thread, seq)
	switch {
	case m == nil, m.Index != e.Index:
		return reply, false, v.err
	case m.ChangeIndex != 0: // a receiver may have been removed before that change
		return reply, false, v.err
	}
	return newMessage(root.Thread, seq, m, v.accountName), true, v.err
}

// ThreadMarker returns the read marker of an account in a thread. It returns 0
// if the account has never followed the thread, or if the viewer may not see
// the marker.
func (w *Viewer) ThreadMarker(account, thread uint64) (uint64, error) {
	if _, sees, err := w.SeesSignal(account, thread, true); !sees {
		return 0, err
	}
	return w.view.follower(account, thread).ReadSeq, w.view.err
}

// Parent returns the room whose members and rules apply to a room: the parent
// of a thread, and otherwise the room itself. It returns 0 if the room has
// never existed.
func (v *View) Parent(room uint64) (uint64, error) {
	rec := v.room(room)
	if rec == nil {
		return 0, v.err
	}
	return cmp.Or(rec.Parent, room), v.err
}

// Threads calls f for each thread of a room that an account can read and whose
// root message has a number greater than above, sorted by this number, until f
// returns false. It examines at most limit threads. next is the value of above
// for the following call, and 0 at the end.
func (v *View) Threads(account, room, above uint64, limit int, f func(Room) bool) (next uint64, err error) {
	own, rejection := v.access(account, room)
	if rejection != nil {
		return 0, cmp.Or(v.err, Err(rejection))
	}
	if own.parent.Rules.GetHideHistory() { // see hidesThread
		above = max(above, own.parentMember.JoinedSeq)
	}

	f = v.limitCounts(f)
	lower := prefixEnd(threadRootPrefix(room, above))
	upper := prefixEnd(threadPrefix(room))
	more := v.scanLimited(lower, upper, limit, func(k, _ []byte) bool {
		rootSeq, thread := parseThreadKey(k)
		next = rootSeq
		a, rejection := v.access(account, thread)
		return rejection != nil || f(v.threadView(&a))
	})
	if !more {
		next = 0
	}
	return next, v.err
}

// FollowedThreads is like [View.Threads], but only for the threads that an
// account follows in a room, or in all active rooms if room is 0. The threads
// are sorted by their IDs, and above and next are such IDs.
func (v *View) FollowedThreads(account, room, above uint64, limit int, f func(Room) bool) (next uint64, err error) {
	f = v.limitCounts(f)
	for _, thread := range v.followedThreads(account) {
		if thread <= above {
			continue
		}
		a, rejection := v.access(account, thread)
		matches := rejection == nil && ((room == 0 && !a.parentMember.Archived) || room == a.rec.Parent)
		if matches && !f(v.threadView(&a)) {
			return thread, v.err
		}

		limit--
		if limit == 0 {
			return thread, v.err
		}
	}
	return 0, v.err
}

func (v *View) threadView(a *access) Room {
	r := newRoom(a.room, a.rec, &fsmpb.RoomDetails{})
	r.Role = a.role
	r.Restriction = v.restrictionOfMember(a.rec.Parent, a.account, a.parentMember)
	m := a.member
	if m.Left {
		m = proto.CloneOf(m)               // see readRecord
		setMarker(m, a.rec, a.rec.LastSeq) // only followers have unread messages
	}
	v.addMemberFields(&r, a.rec, a.account, m)
	r.Archived = a.parentMember.Archived
	return r
}
