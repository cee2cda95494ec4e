package state

import (
	"example.com/chat/internal/state/fsmpb"
)

// restriction returns the record of a restriction, which may have ended, or
// nil.
func (r *reader) restriction(id RestrictionID) *fsmpb.Restriction {
	rec := new(fsmpb.Restriction)
	if !r.get(restrictionKey(id), rec) {
		return nil
	}
	return rec
}

// restrictionInForce returns nil if a restriction has no record, or has ended.
func (r *reader) restrictionInForce(id RestrictionID) *fsmpb.Restriction {
	if rec := r.restriction(id); !r.hasEnded(rec) {
		return rec
	}
	return nil
}

// hasEnded reports whether the end of a restriction, which may be nil, has
// come. Log time stands still in an idle cluster, so a view also asks its
// clock.
func (r *reader) hasEnded(rec *fsmpb.Restriction) bool {
	end := rec.GetEndTimeMs()
	return end != 0 && (end <= r.logTimeMS || (r.clock != nil && end <= r.clock.NowMS()))
}

// putRestriction writes or replaces a record, with its entries in the lists.
func (t *tx) putRestriction(id RestrictionID, rec *fsmpb.Restriction) {
	if old := t.restriction(id); old != nil {
		t.unlistRestriction(id, old)
	} else {
		t.countRestriction(id, 1)
	}

	t.put(restrictionKey(id), rec)
	for _, k := range restrictionListKeys(id, rec) {
		t.set(k, nil)
	}
	if rec.EndTimeMs != 0 && (t.restrictionEndMS == 0 || rec.EndTimeMs < t.restrictionEndMS) {
		t.restrictionEndMS = rec.EndTimeMs
	}
}

// removeRestriction removes a record, if it exists. It announces nothing, and
// leaves the role of a ban.
func (t *tx) removeRestriction(id RestrictionID) {
	if rec := t.restriction(id); rec != nil {
		t.unlistRestriction(id, rec)
		t.countRestriction(id, -1)
		t.remove(restrictionKey(id))
	}
}

// removeRestrictions is removeRestriction for both kinds.
func (t *tx) removeRestrictions(room, account uint64) {
	t.removeRestriction(RestrictionID{room, Mute, account})
	t.removeRestriction(RestrictionID{room, Ban, account})
}

func (t *tx) unlistRestriction(id RestrictionID, rec *fsmpb.Restriction) {
	for _, k := range restrictionListKeys(id, rec) {
		t.remove(k)
	}
}

func restrictionListKeys(id RestrictionID, rec *fsmpb.Restriction) (keys [][]byte) {
	if rec.EndTimeMs != 0 {
		keys = append(keys, restrictionEndKey(rec.EndTimeMs, id))
	}
	if rec.Moderator != 0 {
		keys = append(keys, imposedKey(rec.Moderator, id))
	}
	if id.Kind == Mute && id.Room != Everywhere {
		keys = append(keys, mutedKey(id.Account, id.Room))
	}
	return keys
}

// countRestriction adds n, which is 1 or -1, to the counts of the room and the
// account.
func (t *tx) countRestriction(id RestrictionID, n int) {
	if id.Room != Everywhere {
		details := t.details(id.Room)
		details.Restrictions += uint32(n)
		t.put(detailsKey(id.Room), details)
	}
	if a := t.activeAccount(id.Account); a != nil && id.Kind == Mute {
		a.Mutes += uint32(n)
		t.put(accountKey(id.Account), a)
	}
}

// eraseReason removes what an erased moderator has written from a restriction.
func (t *tx) eraseReason(id RestrictionID) {
	if rec := t.restriction(id); rec != nil {
		rec.Reason = ""
		rec.Moderator = 0
		t.putRestriction(id, rec)
	}
}

// maxExpiredRestrictions is the number of restrictions that one command ends.
const maxExpiredRestrictions = 100

// endDueRestrictions runs ExpireRestrictions before the commands of an entry,
// if the time of the entry has reached the end of a restriction. So a ban ends
// by log time, although no other code knows that a role or a disabled account
// can end.
func (b *Batch) endDueRestrictions() error {
	if end := b.meta.RestrictionEndMs; end == 0 || end > b.meta.TimeMs {
		return nil
	}

	const kind = fsmpb.Kind_KIND_EXPIRE_RESTRICTIONS
	_, err := b.applyCommand(0, decodedCommand{&Command{Kind: kind}, commandKinds[kind], &ExpireRestrictions{}})
	return err
}

// expireRestrictions ends the first restrictions whose time has come, and finds
// the next end.
func (t *tx) expireRestrictions(*ExpireRestrictions) *Result {
	var due []RestrictionID
	var nextMS int64
	work := 0
	t.scanPrefix(restrictionEndPrefix(), func(k, _ []byte) bool {
		endMS, id := parseRestrictionEndKey(k)
		if endMS > t.logTimeMS || work >= maxExpiredRestrictions {
			nextMS = endMS
			return false
		}

		due = append(due, id)
		work++
		if id.Kind == Ban && id.Room == Everywhere { // enabling an account reads its rooms
			work += maxExpiredRestrictions / 10
		}
		return true
	})

	for _, id := range due {
		t.endRestriction(id)
	}
	t.restrictionEndMS = nextMS
	return &Result{}
}

// RestrictionEndMS returns a time before which no restriction ends, or 0 if
// none has an end. If that time has come, the leader proposes
// [ExpireRestrictions].
func (v *View) RestrictionEndMS() int64 { return v.meta.RestrictionEndMs }
