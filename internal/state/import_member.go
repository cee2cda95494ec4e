package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// An export has the memberships of a room after its messages. So an import that
// stops halfway shows a hidden history to nobody, and each membership can name
// the messages at which its user's history and unread messages begin.

// checkImportedMembership returns a rejection if a membership is malformed.
func checkImportedMembership(c *ImportedMembership, isUnknown func(user uint32) bool) *Result {
	level := c.Settings.GetLevel()
	switch {
	case isUnknown(c.User):
		return malformed("the user of a membership is not among the users of the import")
	case c.Role < 0 || c.Role > RoleOwner || c.Role == RoleNone:
		return invalid("no membership can have this role; use BANNED, or one from INVITED to OWNER")
	case c.RestrictedBy < 0 || c.RestrictedBy > roleOperator:
		return invalid("restricted_by is not a role; use MODERATOR, OWNER or NOBODY")
	case level < 0 || level > NotifyNone:
		return invalid("the notification level is unknown; use ALL, MENTIONS or NONE")
	case c.Mute != nil && (c.Role != 0 || c.ThreadRoot != 0), c.Ban != nil && c.Role != RoleBanned:
		return malformed("a restriction does not fit the role of its membership")
	}
	return cmp.Or(checkImportedRestriction(c.Mute), checkImportedRestriction(c.Ban))
}

// addMembership gives a user a role, or lets the user follow a thread. It does
// so only once, so that a second import undoes nothing that has happened since.
func (im *importer) addMembership(c *ImportedMembership) ImportOutcome {
	to := im.room
	if root := im.places[c.ThreadRoot]; root != nil {
		to = im.openThread(root)
	}
	isThread := c.ThreadRoot != 0
	lacksThread := isThread && (to == im.room || to.id == 0)
	if lacksThread || im.findUser(im.batch.meta, im.command, c.User).isDeleted {
		return ImportExists
	}

	account := im.rememberUser(c.User)
	im.hideImported(account, c.Hidden)

	m := cmp.Or(im.storedMember(account, im.room.id), &fsmpb.Member{Left: true})
	if isThread {
		m = im.follower(account, to.id)
	}
	switch {
	case c.Mute != nil:
		return im.muteImported(account, m, c.Mute)
	case c.Role == 0 && !isThread, im.activeAccount(account) == nil, hasTakenPart(m):
		return ImportExists
	case im.isLive(to):
		return ImportLive
	case isThread:
		im.followImported(to, account, m, c)
	case im.room.rec.Kind == DirectRoom && m.Left:
		return ImportNotInRoom
	case im.room.rec.Kind == DirectRoom:
		im.restoreMarker(to, account, m, c)
	case c.Role == RoleBanned:
		im.banImported(account, m, c)
	case c.Role == RoleInvited:
		im.inviteImported(account, m, c.Inviter)
	case !im.mayJoin(account, to.rec):
		im.rejection = cmp.Or(im.rejection, tooManyLargeRooms(im.accountName(account)))
	default:
		im.joinImported(account, m, c)
	}
	return ImportAdded
}

// hasTakenPart reports whether the record of a member or a follower stands for
// more than the authorship of imported messages. A direct room has its members
// from the start, so there it is the marker that tells.
func hasTakenPart(m *fsmpb.Member) bool {
	if m.Direct {
		return m.ExactMarker
	}
	return m.Index != 0 || m.ChangeIndex != 0
}

// hideImported hides messages of the room or its threads from an account. No
// command reveals a message again, so a second import can repeat this.
func (im *importer) hideImported(account uint64, keys []uint64) {
	for _, key := range keys {
		if place := im.places[key]; place != nil {
			im.set(hideKey(account, cmp.Or(place.Thread, im.room.id), place.Seq), nil)
		}
	}
}

// joinImported makes an account a member. Only the import names the owner.
func (im *importer) joinImported(account uint64, former *fsmpb.Member, c *ImportedMembership) {
	room := im.room
	im.addMemberAt(room.id, room.rec, account, former, im.joinedSeq(c), false)

	role := c.Role
	if room.rec.Keyed { // such a room has no owner
		role = min(role, RoleModerator)
	}
	if role != RoleMember {
		im.changeRole(room.id, room.rec, account, im.member(account, room.id), role, cmp.Or(c.RestrictedBy, roleOperator))
	}

	im.restoreMarker(room, account, im.member(account, room.id), c)
}

// joinedSeq returns the number of the last message before a member has joined.
func (im *importer) joinedSeq(c *ImportedMembership) uint64 {
	// The first message of a member may have expired since its import.
	first := firstSeq(im.room.rec)
	hasExpired := first > 1 && c.VisibleTimeMs != 0 && c.VisibleTimeMs < im.message(im.room.id, first).GetTimeMs()
	switch {
	case c.FirstVisible == 0:
		return 0
	case hasExpired && im.places[c.FirstVisible] == nil:
		return first - 1
	default:
		return im.seqBefore(im.room, c.FirstVisible)
	}
}

// restoreMarker gives a member of the room its read marker and its settings, and
// archives the room for it if the source has done so.
func (im *importer) restoreMarker(room *conversation, account uint64, m *fsmpb.Member, c *ImportedMembership) {
	m.ExactMarker = true
	m.ReadSeq = im.seqBefore(room, c.FirstUnread)
	m.Settings = c.Settings
	im.putMemberRecord(memberKey(account, room.id), m)

	switch {
	case c.Archived && !m.Archived && room.rec.Members <= MaxArchiveMembers:
		im.unlistActive(account, room.id)
		im.setArchived(room.id, room.rec, account, m, true)
		im.put(roomKey(room.id), room.rec)
	case !c.Archived && m.Archived && room.rec.ArchivedForAll:
		im.restore(room.id, room.rec, account, m)
		im.put(roomKey(room.id), room.rec)

		own := &access{account: account, room: room.id, rec: room.rec, member: m}
		if im.batch.meta.Level >= 4 && im.hasUnread(own) { // see archiveForAll
			m.ArchivesWhenRead = true
			im.put(memberKey(account, room.id), m)
		}
	}
}

func (im *importer) followImported(thread *conversation, account uint64, m *fsmpb.Member, c *ImportedMembership) {
	if c.Settings.GetLevel() == NotifyNone { // that is how a user does not follow
		return
	}

	m.ExactMarker = true
	follower := &access{account: account, room: thread.id, rec: thread.rec, member: m}
	im.followThread(follower, im.seqBefore(thread, c.FirstUnread), c.Settings)
}

// inviteImported repeats an invitation, if its inviter may still invite.
func (im *importer) inviteImported(account uint64, m *fsmpb.Member, inviterName string) {
	room := im.room
	if !im.mayInviteByName(inviterName, room.id, room.rec) {
		return
	}

	im.account = im.accountID(inviterName)
	im.invite(room.id, room.rec, im.member(im.account, room.id), account, m)
	im.account = 0
	if im.batch.meta.Level >= 3 {
		im.reviseInvitation(account, room.id) // the inviter may be disabled
	}
}

func (r *reader) mayInviteByName(name string, room uint64, rec *fsmpb.Room) bool {
	inviter := r.accountID(name)
	return mayInvite(rec.Rules, roleOf(rec, inviter, r.member(inviter, room)))
}

// seqBefore returns the number of the message before the one with a key. If the
// room or thread has no such message, it returns that of the last one: the user
// then sees less than at the source, and never more.
func (im *importer) seqBefore(c *conversation, key uint64) uint64 {
	place := im.places[key]
	if place == nil || cmp.Or(place.Thread, im.room.id) != c.id {
		return c.rec.LastSeq
	}
	return place.Seq - 1
}
