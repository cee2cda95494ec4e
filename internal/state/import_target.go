package state

import (
	"cmp"
	"slices"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// importTarget is the room of an import, with its threads. It only reads.
type importTarget struct {
	source *reader
	nowMS  int64

	// Import keys are random. The store is faster if they are read and written
	// in order, so places has them all during the command.
	places map[uint64]*fsmpb.Imported

	// users is nil unless the command comes from an export.
	users []exportedUser

	room *conversation
	// The records of threads and their roots are written once, at the end.
	threads      []*conversation
	threadByRoot map[uint64]*conversation
}

// exportedUser is what the state knows about a user of an export.
type exportedUser struct {
	account   uint64 // 0 if there is none yet
	isDeleted bool   // since an import of this export, or of a newer one
}

// conversation is a room or a thread that receives imported messages.
type conversation struct {
	id      uint64 // 0 for a new thread without a reply
	rec     *fsmpb.Room
	root    *fsmpb.Message  // of a thread; nil if it has expired
	authors map[uint64]bool // accounts that have a record in the conversation
	pins    int             // 0 until they are counted
	changed bool
}

func newImportTarget(r *reader, nowMS int64, room uint64, rec *fsmpb.Room) importTarget {
	return importTarget{
		source:       r,
		nowMS:        nowMS,
		threadByRoot: map[uint64]*conversation{},
		room:         &conversation{id: room, rec: rec, authors: map[uint64]bool{}},
	}
}

// checkMessage returns the room or thread of a message and ImportAdded, or else
// the reason why the message does not fit to the earlier ones.
func (im *importTarget) checkMessage(m *ImportedMessage) (to *conversation, outcome ImportOutcome) {
	switch place := im.places[m.Key]; {
	case im.mayHaveExpired(m.TimeMs):
		return nil, ImportExists
	case place != nil && im.hasFormerOwner(m, place):
		return nil, ImportSenderReplaced
	case place != nil:
		return nil, ImportExists
	case hasSender(m) && im.isDeletedUser(m.Sender), m.Requester != nil && im.isDeletedUser(*m.Requester):
		return nil, ImportUserDeleted
	}

	to = im.room
	if root := im.places[m.ThreadRoot]; root != nil {
		to = im.openThread(root)
	}
	switch {
	case im.isLive(to):
		return nil, ImportLive
	case m.TimeMs < to.rec.ImportedTimeMs:
		return nil, ImportOutOfOrder
	}
	return to, ImportAdded
}

// hasFormerOwner reports whether the room has a message of an export whose sender
// or requester is a deleted account, and whether the export brings that user back.
// The message may be erased, and so must not count as arrived.
func (im *importTarget) hasFormerOwner(m *ImportedMessage, place *fsmpb.Imported) bool {
	if im.users == nil {
		return false
	}

	stored := im.source.message(cmp.Or(place.Thread, im.room.id), place.Seq)
	isFormer := func(account uint64, user uint32) bool {
		isSame := account != 0 && account == im.users[user].account
		return !isSame && !im.isDeletedUser(user) && im.source.activeAccount(account) == nil
	}
	return (hasSender(m) && isFormer(stored.GetSender(), m.Sender)) ||
		(m.Requester != nil && stored.GetRequester() != 0 && isFormer(stored.Requester, *m.Requester))
}

func (im *importTarget) isDeletedUser(user uint32) bool {
	return im.users != nil && im.users[user].isDeleted
}

// loadUsers looks the users of an export up.
func (im *importTarget) loadUsers(meta *fsmpb.Meta, c *ImportMessages) {
	if c.ExportTimeMs == 0 {
		return
	}
	for i, u := range c.Users {
		isDeleted := im.source.findUser(meta, c, uint32(i)).isDeleted
		im.users = append(im.users, exportedUser{im.source.importedAccount(meta, u.Name), isDeleted})
	}
}

// isLive reports whether the room, or a conversation in it, has a message that
// was not imported.
func (im *importTarget) isLive(c *conversation) bool {
	return im.room.rec.LastSeq > im.room.rec.ImportedSeq || c.rec.LastSeq > c.rec.ImportedSeq
}

// loadPlaces finds the imported messages whose keys occur in a command.
func (im *importTarget) loadPlaces(c *ImportMessages, filter *importFilter) {
	var keys []uint64
	add := func(some ...uint64) {
		for _, k := range some {
			if k != 0 && !filter.isNew(im.room.id, k) {
				keys = append(keys, k)
			}
		}
	}
	for _, m := range c.Messages {
		add(m.Key, m.ReplyTo, m.ThreadRoot)
	}
	for _, m := range c.Memberships {
		add(m.ThreadRoot, m.FirstVisible, m.FirstUnread)
		add(m.Hidden...)
	}
	slices.Sort(keys)

	im.places = make(map[uint64]*fsmpb.Imported, len(c.Messages))
	place := &fsmpb.Imported{}
	for _, k := range slices.Compact(keys) {
		if im.source.get(im.source.lookupImportedKey(im.room.id, k), place) {
			im.places[k] = place
			place = &fsmpb.Imported{}
		}
	}
}

// openThread returns the thread of a message, which may be new. For a reply, it
// returns the thread that contains the reply.
func (im *importTarget) openThread(of *fsmpb.Imported) *conversation {
	rootSeq := of.Seq
	if of.Thread != 0 {
		if i := slices.IndexFunc(im.threads, func(c *conversation) bool { return c.id == of.Thread }); i >= 0 {
			return im.threads[i]
		}
		rootSeq = im.source.room(of.Thread).GetRootSeq()
	}
	if c := im.threadByRoot[rootSeq]; c != nil {
		return c
	}

	c := &conversation{authors: map[uint64]bool{}}
	if rootSeq >= firstSeq(im.room.rec) { // a removed message may still be in the store
		c.root = im.source.message(im.room.id, rootSeq)
	}
	c.id = cmp.Or(of.Thread, c.root.GetThread())
	c.rec = im.source.room(c.id)
	if c.rec == nil {
		c.rec = &fsmpb.Room{Kind: Thread, Parent: im.room.id, RootSeq: rootSeq, ImportedTimeMs: c.root.GetTimeMs()}
	}

	im.threads = append(im.threads, c)
	im.threadByRoot[rootSeq] = c
	return c
}

// mayHaveExpired reports whether the retention may have removed an imported
// message with this time. Its key is gone then, so a second import would bring
// it back, even if it was deleted or erased.
func (im *importTarget) mayHaveExpired(timeMS int64) bool {
	rec := im.room.rec
	if rec.ImportedSeq == 0 || firstSeq(rec) == 1 {
		return false
	}
	retention := retentionMS(rec.Rules, im.source.settings())
	return retention != 0 && im.nowMS-timeMS > retention
}

// CheckImport returns the outcomes that the messages or the accounts of a valid
// command would have, if each were the only one. It does not tell what an added
// message would lose, and returns no outcomes for memberships unless the room is
// deleted. Its errors are [chaterr.ErrNoSuchRoom] and [chaterr.ErrNameTaken].
//
// Unlike the command, it does not report [ImportExists] for a message of which the
// room has only a placeholder, because the content can never arrive.
func (v *View) CheckImport(c *ImportMessages) ([]ImportOutcome, error) {
	outcomes := make([]ImportOutcome, len(c.Messages))
	room, isDeleted := v.findImportRoom(v.meta, c)
	rec := v.room(room)
	for _, a := range c.Accounts {
		outcomes = append(outcomes, v.accountOutcome(v.meta, c, a.User))
	}

	switch {
	case isDeleted:
		return rejectImport(c).ImportOutcomes, v.err
	case len(v.doubtfulUsers(v.meta, c)) > 0,
		room == 0 && v.roomByKey(Host, c.RoomKey) != 0,
		room == 0 && c.Public && v.isNameTakenForImport(c):
		return nil, chaterr.ErrNameTaken
	case len(c.Accounts) > 0:
		return outcomes, v.err
	case room == 0:
		rec = &fsmpb.Room{}
	case !isManaged(rec):
		return nil, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
	}

	target := newImportTarget(&v.reader, v.meta.TimeMs, room, rec)
	target.loadUsers(v.meta, c)
	if room != 0 {
		target.loadPlaces(c, &importFilter{})
	}
	for i, m := range c.Messages {
		_, outcomes[i] = target.checkMessage(m)
		if outcomes[i] == ImportExists && target.hasOnlyPlaceholder(m) {
			outcomes[i] = ImportOutOfOrder
		}
	}
	return outcomes, v.err
}

// hasOnlyPlaceholder reports whether an earlier import has skipped a message, and
// has stored a deleted one with its key as the root of a thread. For an export,
// hasFormerOwner finds that.
func (im *importTarget) hasOnlyPlaceholder(m *ImportedMessage) bool {
	place := im.places[m.Key]
	if place == nil || m.Deleted || im.users != nil || im.mayHaveExpired(m.TimeMs) {
		return false
	}

	stored := im.source.message(cmp.Or(place.Thread, im.room.id), place.Seq)
	return stored != nil && stored.Sender == 0 && stored.DeleteTimeMs == stored.TimeMs
}

// isNameTakenForImport reports whether a command cannot create its public room.
// Only an export may take a name that is held.
func (r *reader) isNameTakenForImport(c *ImportMessages) bool {
	rec := r.skeleton(roomSkeletonHash(c.Name, c.Skeleton))
	return rec.Names > 0 || (rec.DeleteTimeMs != nil && c.ExportTimeMs == 0)
}

// ImportAddsMembers reports whether a command would give a new member to a room
// that has messages. withMemberships says whether the memberships of the command
// count, including its invitations.
func (v *View) ImportAddsMembers(c *ImportMessages, withMemberships bool) bool {
	room, _ := v.findImportRoom(v.meta, c)
	rec := v.room(room)
	if rec.GetLastSeq() == 0 || rec.LastSeq > rec.ImportedSeq {
		return false
	}

	users := slices.Clone(c.Members)
	for _, m := range c.Memberships {
		joins := m.Role > RoleInvited || (m.Role == RoleInvited && v.mayInviteByName(m.Inviter, room, rec))
		if withMemberships && m.ThreadRoot == 0 && joins {
			users = append(users, m.User)
		}
	}
	return slices.ContainsFunc(users, func(user uint32) bool {
		former := v.member(v.accountID(c.Users[user].Name), room)
		return (former == nil || !hasTakenPart(former)) && !v.findUser(v.meta, c, user).isDeleted
	})
}
