package state

import "example.com/chat/internal/state/fsmpb"

// An operation ID keeps a call from taking effect twice. But the first attempt
// can arrive late too, for example from a node that was frozen, and would bring
// back a member whom a newer call has removed, or enable an account that a newer
// call has disabled. So the times in the IDs order such calls.
//
// A command that has arrived within lateAfter is concurrent with the newer one,
// and may win. A later command gets an error instead of being ignored, because
// it may be a new call from a machine whose clock is behind.

func (t *tx) isLate() bool {
	return t.operationTimeMS != 0 && t.batch.meta.TimeMs-t.operationTimeMS >= lateAfter.Milliseconds()
}

// isOvertaken reports whether the command is late, and older than an operation
// with the time newestMS.
func (t *tx) isOvertaken(newestMS int64) bool { return t.isLate() && t.operationTimeMS < newestMS }

// overtaken returns the rejection of a command that isOvertaken. object is what
// the two calls concern.
func overtaken(object string) *Result {
	return &Result{
		Reason: fsmpb.Reason_REASON_OPERATION_TOO_OLD,
		Detail: "this call would undo a newer call for the " + object + "; read your data again, and make a new call; " +
			"if that fails too, correct the clock of your machine",
	}
}

// newestTime returns the later one of a stored time and the time of the command,
// which is log time if the command has no operation ID. A time in the future
// would make the next calls look older than they are.
func (t *tx) newestTime(storedMS int64) int64 {
	now := t.batch.meta.TimeMs
	if t.operationTimeMS == 0 {
		return now
	}
	return min(max(storedMS, t.operationTimeMS), now)
}

// orderEnsureRoom rejects a late command that would undo a newer one, and
// otherwise records the time of the command. It runs after all other writes.
//
// Two calls need an order only if one of them has RemoveOthers, or if both have
// Archived or a lifetime. Other calls only add members, which works in any
// order, and the last one to arrive sets the details.
func (t *tx) orderEnsureRoom(room uint64, c *EnsureRoom) (rejection *Result) {
	if t.operationTimeMS == 0 {
		return nil
	}

	details := t.details(room)
	newest := details.RemoveOthersTimeMs
	if c.RemoveOthers {
		newest = details.EnsureTimeMs
	}
	if c.Archived != nil {
		newest = max(newest, details.ArchiveTimeMs)
	}
	if c.DeleteAfterMs != nil {
		newest = max(newest, details.LifetimeTimeMs)
	}
	if t.isOvertaken(newest) && len(t.changes) > 0 {
		return overtaken("room")
	}

	details.EnsureTimeMs = t.newestTime(details.EnsureTimeMs)
	if c.RemoveOthers {
		details.RemoveOthersTimeMs = t.newestTime(details.RemoveOthersTimeMs)
	}
	if c.Archived != nil {
		details.ArchiveTimeMs = t.newestTime(details.ArchiveTimeMs)
	}
	if c.DeleteAfterMs != nil {
		details.LifetimeTimeMs = t.newestTime(details.LifetimeTimeMs)
	}
	t.put(detailsKey(room), details)
	return nil
}

// recordRemoval stores the time of a command with which the application or an
// operator has removed or banned an account, which may be 0.
//
// A removal that finds no member counts too, because the call that adds the user
// may still be on its way. Such a user may have no record, so the room has one
// time for all of them.
func (t *tx) recordRemoval(room, account uint64) {
	if t.batch.meta.Level < 3 {
		return
	}

	if m := t.storedMember(account, room); m.GetIndex() != 0 {
		m.RemovalTimeMs = t.newestTime(m.RemovalTimeMs)
		t.putMemberRecord(memberKey(account, room), m)
		return
	}

	details := t.details(room)
	details.RemovalTimeMs = t.newestTime(details.RemovalTimeMs)
	t.put(detailsKey(room), details)
}

// undoesRemoval reports whether the command is too late to add a member or to end
// a ban, because a newer one may have removed or banned that user. former is the
// user's record, or nil.
func (t *tx) undoesRemoval(room uint64, former *fsmpb.Member) bool {
	if t.batch.meta.Level < 3 || !t.isLate() {
		return false
	}

	details := t.details(room)
	removedMS := former.GetRemovalTimeMs()
	if former.GetIndex() == 0 {
		removedMS = details.RemovalTimeMs
	}
	return t.isOvertaken(max(removedMS, details.RemoveOthersTimeMs))
}

// orderDisabling rejects a late command that would enable an account again, and
// records the time of one that disables it. The caller writes the profile.
func (t *tx) orderDisabling(c *AdminUpdateAccount, a *fsmpb.Account, profile *fsmpb.Profile) (rejection *Result) {
	switch {
	case t.batch.meta.Level < 3, c.Disabled == nil:
	case *c.Disabled:
		profile.DisableTimeMs = t.newestTime(profile.DisableTimeMs)
	case a.Disabled && t.isOvertaken(profile.DisableTimeMs):
		return overtaken("account")
	}
	return nil
}
