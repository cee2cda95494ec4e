package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// ImportedRestriction is a mute, or the end and the reason of a ban, in an
// import.
type ImportedRestriction = fsmpb.Restriction

// ValidateImportedRestriction returns an error if a restriction, which may be
// nil, is outside its limits.
func ValidateImportedRestriction(c *ImportedRestriction) error {
	return Err(checkImportedRestriction(c))
}

func checkImportedRestriction(c *ImportedRestriction) *Result {
	switch rank := c.GetRank(); {
	case len(c.GetReason()) > MaxRestrictionReason:
		return tooLong("the reason of a restriction", MaxRestrictionReason)
	case len(c.GetModeratorName()) > MaxAccountName:
		return tooLong("the moderator of a restriction", MaxAccountName)
	case c.GetEndTimeMs() < 0:
		return invalid("the end of a restriction is before 1970; correct it")
	case rank != 0 && (rank < RoleModerator || rank > roleOperator):
		return invalid("restricted_by is not a rank; use MODERATOR, OWNER or NOBODY")
	}
	return nil
}

// restrictImported writes the record of a restriction, unless it is nil or has
// ended.
func (im *importer) restrictImported(id RestrictionID, c *ImportedRestriction) {
	if c == nil || im.hasEnded(c) {
		return
	}

	rec := &fsmpb.Restriction{
		EndTimeMs:    c.EndTimeMs,
		Reason:       c.Reason,
		CreateTimeMs: pastTime(c.CreateTimeMs, im.logTimeMS),
		Rank:         cmp.Or(c.Rank, roleOperator),
		Moderator:    im.accountID(c.ModeratorName),
	}
	if rec.Moderator == 0 && c.ModeratorName != "" && im.isDeletedName(c.ModeratorName) {
		rec.Reason = "" // an erasure may have passed
	}

	im.putRestriction(id, rec)
	im.announceRestriction(id)
}

// muteImported mutes an account in the room, unless a command has already
// decided about that. So a second import brings no lifted mute back.
func (im *importer) muteImported(account uint64, m *fsmpb.Member, c *ImportedRestriction) ImportOutcome {
	switch {
	case im.activeAccount(account) == nil, m.MuteTimeMs != 0:
		return ImportExists
	case im.room.rec.Kind == DirectRoom && m.Left:
		return ImportNotInRoom
	}

	m.MuteTimeMs = im.logTimeMS
	im.putMemberRecord(memberKey(account, im.room.id), m)
	im.restrictImported(RestrictionID{im.room.id, Mute, account}, c)
	return ImportAdded
}

// muteImportedEverywhere is muteImported for a whole account. c may be nil.
func (im *importer) muteImportedEverywhere(account uint64, c *ImportedRestriction) {
	if profile := im.profile(account); c != nil && profile.MuteTimeMs == 0 && im.activeAccount(account) != nil {
		profile.MuteTimeMs = im.logTimeMS
		im.put(profileKey(account), profile)
		im.restrictImported(RestrictionID{Everywhere, Mute, account}, c)
	}
}

// banImported bans an account from the room, unless that ban has ended since
// the export.
func (im *importer) banImported(account uint64, m *fsmpb.Member, c *ImportedMembership) {
	if !im.hasEnded(c.Ban) {
		im.changeRole(im.room.id, im.room.rec, account, m, RoleBanned, cmp.Or(c.RestrictedBy, roleOperator))
		im.restrictImported(RestrictionID{im.room.id, Ban, account}, c.Ban)
	}
}

// exportedRestriction returns the record of a restriction for an export, even
// if it has just ended. The import must then skip the ban, too.
//
// The reason of a moderator moves only together with the name, because a block
// and an erasure must still find it. That of an operator stands for the
// application.
func (v *View) exportedRestriction(id RestrictionID) Restriction {
	rec := v.restriction(id)
	if rec == nil {
		return Restriction{}
	}

	out := v.restrictionView(id, rec)
	switch {
	case rec.Rank == roleOperator:
		out.Moderator = ""
	case rec.Moderator != 0 && out.Moderator == "": // the account is deleted
		out.Reason = ""
	}
	return out
}

// addRestrictions adds the bans of the room, from the account First on, and
// then its mutes, for which Second is 1.
func (e *roomExport) addRestrictions() (isDone bool) {
	if e.at.Second == 0 {
		if !e.addRoles(rolePrefix(e.id, RoleBanned)) {
			return false
		}
		e.at.First = 0
		e.at.Second = 1
	}

	return e.scanAccounts(restrictionPrefix(e.id, Mute), &e.at.First, func(account uint64) bool {
		out := ExportedMembership{User: e.name(account), Mute: e.exportedRestriction(RestrictionID{e.id, Mute, account})}
		e.add(out, len(out.User)+len(out.Mute.Reason))
		return true
	})
}
