package state

import (
	"cmp"
	"maps"
	"slices"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// Parts of an [ImportMessages] command and of its result.
type (
	ImportedMessage    = fsmpb.ImportMessages_Message
	ImportedReaction   = fsmpb.ImportMessages_Reaction
	ImportedUser       = fsmpb.ImportMessages_User
	ImportedAccount    = fsmpb.ImportMessages_Account
	ImportedDetails    = fsmpb.ImportMessages_Details
	ImportedMembership = fsmpb.ImportMessages_Membership
	ImportOutcome      = fsmpb.ImportOutcome
)

// The outcomes of an imported message, membership or account. The first four
// mean that it was added.
const (
	ImportAdded          = fsmpb.ImportOutcome_IMPORT_OUTCOME_UNSPECIFIED
	ImportWithoutReply   = fsmpb.ImportOutcome_IMPORT_OUTCOME_WITHOUT_REPLY
	ImportWithoutThread  = fsmpb.ImportOutcome_IMPORT_OUTCOME_WITHOUT_THREAD
	ImportWithoutPin     = fsmpb.ImportOutcome_IMPORT_OUTCOME_WITHOUT_PIN
	ImportExists         = fsmpb.ImportOutcome_IMPORT_OUTCOME_EXISTS
	ImportOutOfOrder     = fsmpb.ImportOutcome_IMPORT_OUTCOME_OUT_OF_ORDER
	ImportFromFuture     = fsmpb.ImportOutcome_IMPORT_OUTCOME_FROM_FUTURE
	ImportLive           = fsmpb.ImportOutcome_IMPORT_OUTCOME_LIVE
	ImportRoomDeleted    = fsmpb.ImportOutcome_IMPORT_OUTCOME_ROOM_DELETED
	ImportUserDeleted    = fsmpb.ImportOutcome_IMPORT_OUTCOME_USER_DELETED
	ImportNotInRoom      = fsmpb.ImportOutcome_IMPORT_OUTCOME_NOT_IN_ROOM
	ImportSenderReplaced = fsmpb.ImportOutcome_IMPORT_OUTCOME_SENDER_REPLACED
)

// ImportCost returns the work to import a message, in the unit of [Cost].
func ImportCost(m *ImportedMessage) int {
	cost := 1 + len(m.Mentions) + len(filesOf(m.Attachments)) + versionsCost(m.Versions)
	for _, r := range m.Reactions {
		cost += len(r.Users)
	}
	return cost
}

// MembershipCost is [ImportCost] for a membership.
func MembershipCost(m *ImportedMembership) int { return MaxImportCost/MaxNamedMembers + len(m.Hidden) }

// AccountCost is [ImportCost] for an account.
func AccountCost(a *ImportedAccount) int { return MaxImportCost/MaxNamedMembers + len(a.Blocked) }

// importer carries out one ImportMessages.
type importer struct {
	*tx
	importTarget
	command   *ImportMessages
	accounts  []uint64 // of command.Users; 0 until an account is needed
	position  Position // of all new messages
	newKeys   []uint64
	sentSeqs  map[uint64]uint64 // the new Member.SentSeq, by account
	rejection *Result           // of the first file that a message may not use
}

// importMessages adds old messages and memberships to a room, or else accounts to
// the cluster. Subscribers receive one RoomChanged for all messages, and sinks
// receive nothing.
func (t *tx) importMessages(c *ImportMessages) *Result {
	if r := checkImport(c); r != nil {
		return r
	}

	im := importer{tx: t, command: c, accounts: make([]uint64, len(c.Users)), sentSeqs: map[uint64]uint64{}}
	if len(c.Accounts) > 0 {
		return im.importAccounts()
	}
	if r := im.openRoom(); r != nil {
		return r
	}

	im.position = t.nextPosition() // that of the RoomChanged
	filter := &t.batch.state.importFilter
	filter.beginImport(im.room.id, im.room.rec.ImportedSeq == 0, im.nowMS)
	im.loadPlaces(c, filter)
	im.loadUsers(t.batch.meta, c)

	r := &Result{Room: im.room.id}
	for _, m := range c.Messages {
		r.ImportOutcomes = append(r.ImportOutcomes, im.addMessage(m))
	}
	im.writeMessages()

	for _, m := range c.Memberships {
		r.ImportOutcomes = append(r.ImportOutcomes, im.addMembership(m))
	}
	if slices.Contains(r.ImportOutcomes[len(c.Messages):], ImportAdded) { // clients must read their markers
		im.recordImport(im.room.id, im.room.rec)
	}

	im.hideEventsFromSinks()
	return cmp.Or(im.rejection, r)
}

// rejectImport returns the result for a room that was deleted.
func rejectImport(c *ImportMessages) *Result {
	return &Result{ImportOutcomes: slices.Repeat([]ImportOutcome{ImportRoomDeleted}, len(c.Messages)+len(c.Memberships))}
}

// checkImport returns a rejection if an import is outside its limits.
func checkImport(c *ImportMessages) *Result {
	isUnknown := func(user uint32) bool { return user >= uint32(len(c.Users)) }

	cost := 0
	for _, m := range c.Messages {
		if r := checkImportedMessage(m, isUnknown); r != nil {
			return r
		}
		cost += ImportCost(m)
	}
	for _, m := range c.Memberships {
		if r := checkImportedMembership(m, isUnknown); r != nil {
			return r
		}
		cost += MembershipCost(m)
	}
	for _, a := range c.Accounts {
		if r := checkImportedAccount(a, isUnknown); r != nil {
			return r
		}
		cost += AccountCost(a)
	}

	for _, u := range c.Users {
		switch {
		case !validAccountName(u.Name):
			return invalidSize("the name of a user", MaxAccountName)
		case len(u.DisplayName) > MaxDisplayName:
			return tooLong("the display name of a user", MaxDisplayName)
		}
	}

	switch {
	case cost > MaxImportCost:
		return invalid("the import has too many messages and reactions for one command; split it")
	case len(c.Direct) != 0 && len(c.Direct) != 2:
		return invalid("a direct room has two users; name both")
	case len(c.Direct) != 0 && c.Room != 0:
		return invalid("the import names both a room and a direct room; omit one of them")
	case len(c.Members) > MaxNamedMembers:
		return tooMany("members", MaxNamedMembers)
	case slices.ContainsFunc(c.Members, isUnknown), slices.ContainsFunc(c.Direct, isUnknown):
		return malformed("a member is not among the users of the import")
	case len(c.Accounts) > 0 && len(c.Messages)+len(c.Memberships)+len(c.Members) > 0:
		return malformed("the import contains both accounts and the content of a room")
	case c.Details.GetDeleteAfterMs() != 0 && c.RoomKey == "":
		return invalid("only a room with a key can have a lifetime; omit delete_after, or use room_key")
	}
	return cmp.Or(checkRules(c.Details.GetRules()), checkPeriod("delete_after", c.Details.GetDeleteAfterMs()))
}

func checkImportedMessage(m *ImportedMessage, isUnknown func(user uint32) bool) *Result {
	switch {
	case m.Key == 0:
		return malformed("a message has no key")
	case hasSender(m) && isUnknown(m.Sender):
		return malformed("a sender is not among the users of the import")
	case m.Requester != nil && isUnknown(*m.Requester):
		return malformed("a requester is not among the users of the import")
	case m.TimeMs <= 0:
		return invalid("a message has no time after 1970; set its time")
	case m.UpdateTimeMs != 0 && m.UpdateTimeMs < m.TimeMs:
		return invalid("a message was edited before it was sent; correct its times")
	case len(m.Reactions) > MaxReactions:
		return tooMany("reactions", MaxReactions)
	}

	for _, r := range m.Reactions {
		switch {
		case !validReaction(r.Key):
			return invalidSize("a reaction", MaxReactionKey)
		case slices.ContainsFunc(r.Users, isUnknown):
			return malformed("the user of a reaction is not among the users of the import")
		}
	}

	if slices.ContainsFunc(m.Versions, func(v *ImportedVersion) bool { return v.Editor != nil && isUnknown(*v.Editor) }) {
		return malformed("an editor is not among the users of the import")
	}
	if r := checkVersions(m); r != nil || m.Deleted {
		return r
	}
	return cmp.Or(checkContent(m, m.Type), checkChoices(m.Choices))
}

func hasSender(m *ImportedMessage) bool { return !m.System && (!m.Deleted || len(m.Versions) > 0) }

// openRoom finds or creates the room, and adds its members. It returns a result
// if the command ends here.
func (im *importer) openRoom() (r *Result) {
	c := im.command
	members := im.command.Members
	meta := im.batch.meta
	id, isDeleted := im.findImportRoom(meta, c)
	isNew := id == 0

	switch {
	case isDeleted:
		return rejectImport(c)
	case len(im.doubtfulUsers(meta, c)) > 0:
		return newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
	case len(c.Direct) == 2:
		id = im.openDirectRoom(id, c.Direct[0], c.Direct[1])
		im.rememberSource(im.directSourceKey(meta, c), id)
	case !isNew:
	case im.roomByKey(Host, c.RoomKey) != 0:
		return newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
	case c.RoomKey != "":
		if r := im.ensureRoom(&EnsureRoom{Key: c.RoomKey, DisplayName: &c.DisplayName, Topic: &c.Topic}); r.Room == 0 {
			return r
		}
		id = im.roomByKey(Host, c.RoomKey)
	case len(members) == 0 && len(c.Messages)+len(c.Memberships) == 0 && c.Details == nil:
		return &Result{}
	default:
		// Without an owner, the room would need an operator, or go to a non-member.
		hasNoMembers := len(members)+len(c.Memberships) == 0 && c.Details == nil
		if hasNoMembers && c.Public && hasSender(c.Messages[0]) {
			members = []uint32{c.Messages[0].Sender}
		}
		id, r = im.createNamedRoom()
		if r != nil {
			return r
		}
	}

	if !isNew {
		if r := im.adoptRecordKeeping(id); r != nil {
			return r
		}
	}

	rec := im.tx.room(id)
	if !isManaged(rec) {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}
	im.importTarget = newImportTarget(&im.reader, meta.TimeMs, id, rec)
	if isNew && c.Details != nil {
		if r := im.describeRoom(c.Details); r != nil {
			return r
		}
	}
	if rec.Kind == DirectRoom {
		return nil
	}

	if c.Room == 0 {
		im.rememberSource(roomSourceKey(meta, c), id)
	}
	for _, user := range members {
		// A room takes its members in each run until it is live, which must not
		// bring a deleted member back.
		if im.isLive(im.room) || (!isNew && im.findUser(meta, c, user).isDeleted) {
			continue
		}
		if r := im.addListedMember(im.rememberUser(user)); r != nil {
			return r
		}
	}
	return nil
}

// addListedMember makes an account a member who reads all messages, unless it has
// had a role in the room.
func (im *importer) addListedMember(account uint64) (rejection *Result) {
	room := im.room
	former := im.member(account, room.id)
	switch {
	case former != nil && hasTakenPart(former):
	case !im.mayJoin(account, room.rec):
		return tooManyLargeRooms(im.accountName(account))
	default:
		im.addMemberAt(room.id, room.rec, account, former, 0, true)
	}
	return nil
}

// describeRoom completes a room that the import has just created.
func (im *importer) describeRoom(c *ImportedDetails) (rejection *Result) {
	room := im.room
	room.rec.CreateTimeMs = pastTime(c.CreateTimeMs, im.nowMS)
	room.rec.KeepsVersions = c.KeepsVersions || c.LegalHold
	if r := im.setLegalHold(room.id, room.rec, c.LegalHold); r != nil {
		return r
	}

	if room.rec.Kind == DirectRoom {
		im.put(roomKey(room.id), room.rec)
		return nil
	}

	details := im.details(room.id)
	details.AvatarUri = c.AvatarUri
	details.AvatarFromHost = c.AvatarFromHost
	details.Data = c.Data
	room.rec.HadAudience = c.HidesAudience
	room.rec.ArchivedForAll = c.Archived
	im.setLifetime(room.id, room.rec, c.DeleteAfterMs)
	switch {
	case c.Rules == nil:
	case room.rec.Keyed:
		im.setRules(room.id, room.rec, keyedRules(c.Rules))
	default:
		im.setRules(room.id, room.rec, c.Rules)
	}

	im.put(detailsKey(room.id), details)
	im.put(roomKey(room.id), room.rec)
	return checkDetails(details)
}

// openDirectRoom creates a direct room if room is 0. Its users have talked
// before, so neither is a stranger, and their privacy settings do not apply.
func (im *importer) openDirectRoom(room uint64, first, second uint32) uint64 {
	opener := im.rememberUser(first)
	peer := im.rememberUser(second)
	if room == 0 {
		im.account = opener
		room = im.createDirectRoom(peer)
		im.account = 0
	}
	for _, account := range []uint64{opener, peer} {
		im.acceptDirectRoom(room, im.tx.room(room), account, im.member(account, room))
	}
	return room
}

// rememberUser is ensureAccount for a member, whom a later import must not
// bring back after a deletion.
func (im *importer) rememberUser(user uint32) uint64 {
	account := im.ensureAccount(user)
	if im.activeAccount(account) != nil { // and not deleted at the source
		im.rememberSource(userSourceKey(im.batch.meta, im.command.Users[user]), account)
	}
	return account
}

func (im *importer) createNamedRoom() (room uint64, rejection *Result) {
	c := im.command
	details := &fsmpb.RoomDetails{DisplayName: c.DisplayName, Topic: c.Topic}
	if r := cmp.Or(checkRoomName(c.Name), checkDetails(details)); r != nil {
		return 0, r
	}

	room = im.newID()
	kind := PrivateRoom
	if c.Public {
		kind = PublicRoom
		if c.ExportTimeMs != 0 { // a move may have deleted this very room
			im.releaseName(roomSkeletonHash(c.Name, c.Skeleton))
		}
		if !im.takeRoomName(room, 0, details, c.Name, c.Skeleton) {
			return 0, newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
		}
	}

	im.put(detailsKey(room), details)
	im.put(roomKey(room), &fsmpb.Room{Kind: kind, Name: c.Name, CreateTimeMs: im.batch.meta.TimeMs})
	return room, nil
}

// ensureAccount returns the account of a user, and creates a missing one. The
// source has told its users apart, so names that look alike are not an
// obstacle.
func (im *importer) ensureAccount(user uint32) uint64 {
	u := im.command.Users[user]
	if im.accounts[user] != 0 {
		return im.accounts[user]
	}

	im.accounts[user] = im.importedAccount(im.batch.meta, u.Name)
	if im.accounts[user] == 0 {
		// The name is valid and free, so there is no rejection.
		im.accounts[user], _, _ = im.addAccount(newName{u.Name, u.Skeleton, true}, noPassword)
		if u.DisplayName != "" {
			im.put(profileKey(im.accounts[user]), &fsmpb.Profile{DisplayName: u.DisplayName})
		}
	}

	if k := accountSourceKey(im.batch.meta, im.accounts[user]); u.Key != 0 && !im.has(k) {
		im.setID(k, u.Key)
	}
	return im.accounts[user]
}

// addMessage adds a message to the room or to a thread, if its time fits. A
// message that is not added changes nothing, and creates no account.
func (im *importer) addMessage(m *ImportedMessage) ImportOutcome {
	to, outcome := im.checkMessage(m)
	switch {
	case outcome != ImportAdded:
		return outcome
	case max(m.TimeMs, m.UpdateTimeMs) > im.nowMS:
		return ImportFromFuture
	case m.ThreadRoot == 0 || to != im.room:
	case m.ThreadRoot != m.Key && (im.command.ExportTimeMs != 0 || im.mayHaveExpired(to.rec.ImportedTimeMs)):
		// The retention has removed the root during the import, or its sender was
		// deleted. In the room, the reply would put all older messages that follow
		// it out of order.
		im.appendMessage(to, &ImportedMessage{Key: m.ThreadRoot, TimeMs: cmp.Or(to.rec.ImportedTimeMs, to.rec.CreateTimeMs), Deleted: true})
		to = im.openThread(im.places[m.ThreadRoot])
	default:
		outcome = ImportWithoutThread
	}
	return cmp.Or(outcome, im.appendMessage(to, m))
}

// appendMessage adds a message that fits to the end of a room or a thread.
func (im *importer) appendMessage(to *conversation, m *ImportedMessage) (outcome ImportOutcome) {
	msg := &fsmpb.Message{
		Index:        im.position.Index,
		Number:       im.position.Number,
		ImportKey:    m.Key,
		TimeMs:       m.TimeMs,
		UpdateTimeMs: m.UpdateTimeMs,
	}
	if m.UpdateTimeMs != 0 {
		msg.Revision = 1
	}

	var thread uint64
	if to != im.room {
		thread = im.countReply(to, m)
	}
	if quoted := im.places[m.ReplyTo]; quoted != nil && quoted.Thread == thread {
		msg.ReplyTo = quoted.Seq
	} else if m.ReplyTo != 0 && (thread == 0 || m.ReplyTo != m.ThreadRoot) { // a thread shows its root anyway
		outcome = ImportWithoutReply
	}
	if m.Pinned && !m.Deleted {
		if fits := im.countPin(to); fits {
			msg.PinTimeMs = m.TimeMs
		} else {
			outcome = cmp.Or(outcome, ImportWithoutPin)
		}
	}

	seq := to.rec.LastSeq + 1
	to.rec.LastSeq = seq
	to.rec.ImportedSeq = seq
	to.rec.ImportedTimeMs = m.TimeMs
	to.rec.CreateTimeMs = min(to.rec.CreateTimeMs, m.TimeMs)
	to.changed = true

	if m.Deleted {
		im.fillDeleted(to, seq, msg, m)
	} else {
		im.fillMessage(to, seq, msg, m)
	}

	for _, k := range listKeys(to.id, seq, msg) {
		im.set(k, nil)
	}
	im.put(im.newMessageKey(to.id, seq), msg)
	im.places[m.Key] = &fsmpb.Imported{Thread: thread, Seq: seq}
	im.newKeys = append(im.newKeys, m.Key)
	im.charge(messagePayer(msg), messageCharge(msg))
	return outcome
}

// fillMessage gives the new message seq its sender and its content.
func (im *importer) fillMessage(to *conversation, seq uint64, msg *fsmpb.Message, m *ImportedMessage) {
	msg.Text = m.Text
	msg.Type = m.Type
	msg.Data = m.Data
	msg.Silent = m.Silent
	msg.Choices = m.Choices
	msg.MentionsEveryone = m.MentionsEveryone
	if hasSender(m) {
		msg.Sender = im.ensureAccount(m.Sender)
		im.addAuthor(to, msg.Sender)
		im.sentSeqs[msg.Sender] = max(im.sentSeqs[msg.Sender], cmp.Or(to.rec.RootSeq, seq))
	}

	im.addVersions(to.id, seq, msg, m.Versions)
	im.adoptFiles(msg.Sender, filesOf(m.Attachments))
	rejection := im.attachFiles(to.id, seq, msg, m.Attachments)
	im.rejection = cmp.Or(im.rejection, rejection)
	msg.Mentions = im.findMentioned(m.Mentions)

	if requester := im.requesterOf(m); requester != 0 {
		msg.Requester = requester
		msg.ShowsRequester = m.ShowsRequester
		if m.ShowsRequester { // the user can then delete it; see mayDelete
			msg.Payer = requester
		}
		im.recordRequest(requester, to.id, to.rec)
	}

	opened := &openedMessage{access: access{room: to.id, rec: to.rec}, seq: seq, Message: msg}
	im.addReactions(opened, to, m.Reactions)
}

// requesterOf returns the account of the requester of a message, or 0. It creates
// no account.
func (im *importer) requesterOf(m *ImportedMessage) uint64 {
	if m.Requester == nil {
		return 0
	}

	name := im.command.Users[*m.Requester].Name
	if im.batch.meta.Level < 4 {
		return im.accountID(name)
	}
	return im.importedAccount(im.batch.meta, name) // a deleted account can still be erased
}

// countReply counts a further reply in the root of a thread. It returns the ID
// of the thread, which it assigns for the first reply.
func (im *importer) countReply(c *conversation, m *ImportedMessage) (thread uint64) {
	if c.id == 0 {
		c.id = im.newID()
		c.rec.CreateTimeMs = m.TimeMs
		im.set(threadKey(im.room.id, c.rec.RootSeq, c.id), nil)
	}
	if c.root != nil {
		c.root.Thread = c.id
		c.root.ThreadReplyTimeMs = m.TimeMs
		c.root.ThreadReplies += uint64(oneIf(!m.Deleted))
	}
	return c.id
}

// countPin counts a further pin. It returns false if there are too many.
func (im *importer) countPin(c *conversation) bool {
	if c.pins == 0 {
		c.pins = im.countEntries(pinnedPrefix(c.id), MaxPins)
	}
	c.pins++
	return c.pins <= MaxPins
}

// addAuthor gives the account an ended membership if it has no record in a
// conversation, because erasure and export find messages through these records.
func (im *importer) addAuthor(c *conversation, account uint64) {
	if c.authors[account] {
		return
	}
	c.authors[account] = true

	k := memberKey(account, c.id)
	ended := &fsmpb.Member{Left: true}
	if c != im.room {
		im.addAuthor(im.room, account)
		k = followerKey(account, c.id)
		ended = im.follower(account, c.id)
	}
	if !im.has(k) {
		im.putMemberRecord(k, ended)
	}

	if c == im.room {
		a, _ := im.hostAccess(account, c.id) // openRoom has checked the room
		im.recordAppearance(&a)
	}
}

// addReactions adds reactions to a new message. It omits those of banned
// accounts, and those above the limit of an account.
func (im *importer) addReactions(m *openedMessage, to *conversation, reactions []*ImportedReaction) {
	if len(reactions) == 0 {
		return
	}

	var reactors []uint64
	own := map[uint64][]string{}
	for _, r := range reactions {
		for _, user := range r.Users {
			if im.isDeletedUser(user) {
				continue
			}
			account := im.ensureAccount(user)
			keys := own[account]
			if len(keys) == MaxOwnReactions || slices.Contains(keys, r.Key) ||
				im.member(account, im.room.id).GetRole() == RoleBanned {
				continue
			}
			own[account] = append(keys, r.Key)
			if len(keys) == 0 {
				reactors = append(reactors, account)
			}
			m.countReaction(r.Key, 1)
		}
	}

	m.Reactors = reactors[:min(len(reactors), maxReactors)]
	for _, account := range reactors {
		im.addAuthor(to, account)
		im.putReactions(m, account, own[account])
	}
}

// writeMessages writes the senders, the new places, the changed threads and the
// room.
func (im *importer) writeMessages() {
	for _, account := range slices.Sorted(maps.Keys(im.sentSeqs)) {
		a, _ := im.hostAccess(account, im.room.id) // openRoom has checked the room
		if a.raiseSentSeq(im.sentSeqs[account]) {
			im.putMember(&a)
		}
	}

	slices.Sort(im.newKeys)
	for _, k := range im.newKeys {
		im.put(im.newImportedKey(im.room.id, k), im.places[k])
		im.batch.state.importFilter.add(im.room.id, k)
	}

	for _, c := range im.threads {
		if !c.changed {
			continue
		}
		im.putRoom(c.id, c.rec, im.position)
		if c.root != nil {
			im.put(messageKey(im.room.id, c.rec.RootSeq), c.root)
		}
		im.room.changed = true
	}
	if im.room.changed {
		im.restartLifetime(im.room.rec)
		im.recordImport(im.room.id, im.room.rec)
		im.noteRetentionChange(im.room.id)
	}
}

func (im *importer) hideEventsFromSinks() {
	for i := im.eventsBefore; i < len(im.batch.events); i++ {
		im.batch.events[i].subscribersOnly = true
	}
}

// recordImport is recordRoom for an import. The import has its own entry in the
// index of changes, because only this change makes clients read the messages
// again.
func (t *tx) recordImport(room uint64, rec *fsmpb.Room) {
	details := t.details(room)
	e := Event{Kind: RoomChanged, Imported: true, Object: newRoom(room, rec, details)}
	change := &fsmpb.RoomEvent{Change: &fsmpb.RoomEvent_Imported{Imported: true}}
	p := t.recordChange(room, change, cursor.At(details.ImportIndex, details.ImportNumber), e)

	details.ImportIndex = p.Index
	details.ImportNumber = p.Number
	t.put(detailsKey(room), details)
	t.putRoom(room, rec, p)
}
