package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// access is the access of an account to the messages of a room, which may be a
// thread. Everything that reads or changes messages begins with it. Commands
// that change rooms and roles begin with a membership instead, so that threads
// do not exist for them.
type access struct {
	account, room uint64
	rec           *fsmpb.Room
	// member has the read marker. In a thread, member.Left means that the
	// account does not follow the thread.
	member *fsmpb.Member

	// The fields below determine the permissions. For a thread, they belong to
	// its parent, and otherwise to the room itself.

	parent       *fsmpb.Room
	parentMember *fsmpb.Member
	role         Role
}

// access returns a rejection if an account may not read a room.
func (r *reader) access(account, room uint64) (access, *Result) {
	if account == Host {
		return r.hostAccess(0, room)
	}

	rec := r.room(room)
	if rec.GetKind() == Thread {
		return r.threadAccess(account, room, rec)
	}

	m := r.member(account, room)
	if rejection := checkMember(rec, m); rejection != nil {
		return access{}, rejection
	}
	return access{account, room, rec, m, rec, m, roleOf(rec, account, m)}, nil
}

func (r *reader) threadAccess(account, thread uint64, rec *fsmpb.Room) (access, *Result) {
	parent, m, rejection := r.membership(account, rec.Parent)
	switch {
	case rejection != nil:
		return access{}, rejection
	case rec.DeleteTimeMs != 0 || hidesThread(parent, m, rec):
		return access{}, newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}
	return access{account, thread, rec, r.follower(account, thread), parent, m, roleOf(parent, account, m)}, nil
}

// hidesThread reports whether a room hides a thread from a member, because it
// hides the root message.
func hidesThread(parent *fsmpb.Room, m *fsmpb.Member, thread *fsmpb.Room) bool {
	return parent.Rules.GetHideHistory() && thread.RootSeq <= m.JoinedSeq
}

func (t *tx) actorAccess(room uint64) (access, *Result) { return t.access(t.account, room) }

func (a *access) isThread() bool { return a.rec.Kind == Thread }

// maySend reports whether the rules allow the account to send messages.
func (a *access) maySend() bool { return a.role >= a.roleToSend() }

// roleToSend returns the lowest role that may send messages.
func (a *access) roleToSend() Role {
	rules := a.parent.Rules
	if a.isThread() {
		return cmp.Or(rules.GetThreadReply(), rules.GetSend(), RoleMember)
	}
	return cmp.Or(rules.GetSend(), RoleMember)
}

func (a *access) roleToMentionEveryone() Role {
	return cmp.Or(a.parent.Rules.GetMentionEveryone(), RoleModerator)
}

func (a *access) roleToReact() Role { return cmp.Or(a.parent.Rules.GetReact(), RoleReader) }

func (a *access) roleToPin() Role { return cmp.Or(a.parent.Rules.GetPin(), RoleModerator) }

// firstReadable returns the number of the first message that the account may
// read.
func (a *access) firstReadable() uint64 { return firstReadable(a.rec, a.member) }

// putMember writes the record with the read marker and the settings of the
// account.
func (t *tx) putMember(a *access) {
	if a.isThread() {
		t.putMemberRecord(t.newFollowerKey(a.account, a.room), a.member)
	} else {
		t.putMemberRecord(t.newMemberKey(a.account, a.room), a.member)
	}
	t.releaseRead(a)
}

// parentOf returns the room whose rules apply to a room: the parent of a
// thread, and otherwise the room itself.
func (r *reader) parentOf(rec *fsmpb.Room) *fsmpb.Room {
	if rec.GetKind() == Thread {
		return r.room(rec.Parent)
	}
	return rec
}

// CanRead reports whether an account may read the room or the message of an
// event.
func (v *View) CanRead(account uint64, e *Event) (bool, error) {
	if e.Parent != 0 {
		parent, m, rejection := v.membership(account, e.Parent)
		thread := v.room(e.Room)
		return rejection == nil && thread != nil && !hidesThread(parent, m, thread), v.err
	}

	a, rejection := v.access(account, e.Room)
	return rejection == nil && e.Seq >= a.firstReadable(), v.err
}
