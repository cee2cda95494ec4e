package state

import (
	"cmp"
	"crypto/sha256"
	"slices"
	"strings"

	"example.com/chat/fsm/fsmpb"
	"example.com/chat/internal/cursor"
)

// Parts of an [ImportMessages] command and of its result.
type (
	ImportedMessage  = fsmpb.ImportMessages_Message
	ImportedReaction = fsmpb.ImportMessages_Reaction
	ImportedUser     = fsmpb.ImportMessages_User
	ImportOutcome    = fsmpb.ImportOutcome
)

// The outcomes of an imported message. The first three mean that it was added.
const (
	ImportAdded         = fsmpb.ImportOutcome_IMPORT_OUTCOME_UNSPECIFIED
	ImportWithoutReply  = fsmpb.ImportOutcome_IMPORT_OUTCOME_WITHOUT_REPLY
	ImportWithoutThread = fsmpb.ImportOutcome_IMPORT_OUTCOME_WITHOUT_THREAD
	ImportExists        = fsmpb.ImportOutcome_IMPORT_OUTCOME_EXISTS
	ImportOutOfOrder    = fsmpb.ImportOutcome_IMPORT_OUTCOME_OUT_OF_ORDER
	ImportFromFuture    = fsmpb.ImportOutcome_IMPORT_OUTCOME_FROM_FUTURE
	ImportLive          = fsmpb.ImportOutcome_IMPORT_OUTCOME_LIVE
	ImportRoomDeleted   = fsmpb.ImportOutcome_IMPORT_OUTCOME_ROOM_DELETED
)

// ImportCost returns the work to import a message, in the unit of [Cost].
func ImportCost(m *ImportedMessage) int {
	cost := 1 + len(m.Mentions)
	for _, r := range m.Reactions {
		cost += len(r.Users)
	}
	return cost
}

// importer carries out one ImportMessages.
type importer struct {
	*tx
	command  *ImportMessages
	accounts []uint64 // of command.Users; 0 until an account is needed
	position Position // of all new messages

	// Import keys are random. The store is faster if they are read and written
	// in order, so places has them all during the command.
	places  map[uint64]*fsmpb.Imported
	newKeys []uint64

	room *conversation
	// The records of threads and their roots are written once, at the end.
	threads      []*conversation
	threadByRoot map[uint64]*conversation
}

// conversation is a room or a thread that receives imported messages.
type conversation struct {
	id      uint64 // 0 for a new thread without a reply
	rec     *fsmpb.Room
	root    *fsmpb.Message  // of a thread; nil if it has expired
	authors map[uint64]bool // accounts that have a record in the conversation
	changed bool
}

// importMessages adds old messages to a room. Subscribers receive one
// RoomChanged for all of them, and sinks receive nothing.
func (t *tx) importMessages(c *ImportMessages) *Result {
	if !validImport(c) {
		return newRefusal(fsmpb.Reason_REASON_INVALID)
	}
	im := importer{tx: t, command: c, accounts: make([]uint64, len(c.Users)), threadByRoot: map[uint64]*conversation{}}
	if r := im.openRoom(); r != nil {
		return r
	}
	// This is the position of the next event, which is the RoomChanged.
	im.position = cursor.At(t.batch.meta.Index, t.batch.nextEventNumber+uint32(len(t.batch.events)-t.eventsBefore))
	im.loadPlaces()
	r := &Result{Room: im.room.id}
	for _, m := range c.Messages {
		r.ImportOutcomes = append(r.ImportOutcomes, im.addMessage(m))
	}
	im.finish()
	return r
}

func validImport(c *ImportMessages) bool {
	isUnknown := func(user uint32) bool { return user >= uint32(len(c.Users)) }
	cost := 0
	for _, m := range c.Messages {
		cost += ImportCost(m)
		if m.Key == 0 || isUnknown(m.Sender) || m.TimeMs <= 0 || m.UpdateTimeMs != 0 && m.UpdateTimeMs < m.TimeMs ||
			!validMessage(m, m.Type) || len(m.Reactions) > MaxReactions {
			return false
		}
		for _, r := range m.Reactions {
			if !validReaction(r.Key) || slices.ContainsFunc(r.Users, isUnknown) {
				return false
			}
		}
	}
	for _, u := range c.Users {
		if !validAccountName(u.Name) || len(u.DisplayName) > MaxDisplayName {
			return false
		}
	}
	return cost <= MaxImportCost && len(c.Members) <= MaxNamedMembers &&
		!slices.ContainsFunc(c.Members, isUnknown) && !slices.ContainsFunc(c.Direct, isUnknown)
}

// openRoom finds or creates the room, and adds its members. It returns a result
// if the command ends here.
func (im *importer) openRoom() *Result {
	c, members := im.command, im.command.Members
	id, r, source := c.Room, (*Result)(nil), roomSourceKey(c)
	if id == 0 {
		if id = im.readID(source); id != 0 && im.isDeleted(id) {
			return &Result{ImportOutcomes: slices.Repeat([]ImportOutcome{ImportRoomDeleted}, len(c.Messages))}
		}
	}
	isKnown := id != 0
	switch {
	case isKnown:
	case c.RoomKey != "":
		id, r = im.openKeyedRoom()
	case len(c.Direct) == 2:
		id, r = im.openDirectRoom(c.Direct[0], c.Direct[1])
	default:
		if id = im.readID(nameKey(keyPublic, c.Name)); id != 0 {
			break
		}
		// Without an owner, the room would belong to the first user who joins.
		if len(members) == 0 && len(c.Messages) == 0 {
			return &Result{}
		} else if len(members) == 0 {
			members = []uint32{c.Messages[0].Sender}
		}
		id, r = im.createPublicRoom()
	}
	if r != nil {
		return r
	}
	rec := im.tx.room(id)
	if !isManaged(rec) {
		return newRefusal(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}
	if !isKnown {
		im.setID(source, id)
	}
	im.room = &conversation{id: id, rec: rec, authors: map[uint64]bool{}}
	if rec.LastSeq > 0 || rec.Kind == DirectRoom {
		return nil
	}
	for _, user := range members {
		// A room without messages takes its members in each run, which must
		// not create the account of a deleted member again.
		name := c.Users[user].Name
		if k := sourceKey("member", name); !im.has(k) {
			im.setID(k, im.ensureAccount(user))
		} else if isKnown && im.accountID(name) == 0 {
			continue
		}
		if account := im.ensureAccount(user); r == nil && im.member(account, id) == nil {
			r = im.ensureMember(id, rec, account, 0)
		}
	}
	return r
}

// sourceKey returns the key of an ImportSource record. The record outlasts an
// erasure, so it has only a hash of the names.
func sourceKey(parts ...string) []byte {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return append([]byte{keyImportSource}, sum[:]...)
}

// roomSourceKey returns the sourceKey of a room that is not given by its ID.
func roomSourceKey(c *ImportMessages) []byte {
	switch {
	case c.RoomKey != "":
		return sourceKey("key", c.RoomKey)
	case len(c.Direct) == 2:
		a, b := c.Users[c.Direct[0]].Name, c.Users[c.Direct[1]].Name
		return sourceKey("direct", min(a, b), max(a, b))
	default:
		return sourceKey("name", c.Name)
	}
}

// isDeleted reports whether a room was deleted, or a user of a direct room.
func (im *importer) isDeleted(room uint64) bool {
	rec := im.tx.room(room)
	return rec == nil || rec.DeleteTimeMs != 0 ||
		slices.ContainsFunc(rec.Pair, func(account uint64) bool { return im.activeAccount(account) == nil })
}

// openKeyedRoom creates a missing room, and leaves an existing one as it is.
func (im *importer) openKeyedRoom() (room uint64, refusal *Result) {
	if room = im.roomByKey(Host, im.command.RoomKey); room != 0 {
		return room, nil
	}
	r := im.ensureRoom(&EnsureRoom{Key: im.command.RoomKey, DisplayName: im.command.DisplayName})
	if r.Room == 0 {
		return 0, r
	}
	return r.Room, nil
}

// openDirectRoom opens a direct room as the first of its users would. The two
// have talked before, so neither is a stranger to the other.
func (im *importer) openDirectRoom(first, second uint32) (room uint64, refusal *Result) {
	opener := im.ensureAccount(first)
	peer := im.ensureAccount(second)
	im.account = opener
	room, refusal = im.findOrCreateDirectRoom(im.command.Users[second].Name)
	im.account = 0
	for _, account := range []uint64{opener, peer} {
		im.acceptDirectRoom(room, im.tx.room(room), account, im.member(account, room))
	}
	return room, refusal
}

func (im *importer) createPublicRoom() (room uint64, refusal *Result) {
	c := im.command
	details := &fsmpb.RoomDetails{DisplayName: c.DisplayName, Topic: c.Topic}
	if !validName(c.Name) || !validDetails(details) {
		return 0, newRefusal(fsmpb.Reason_REASON_INVALID)
	}
	room = im.newID()
	if !im.takeRoomName(room, 0, details, c.Name, c.Skeleton) {
		return 0, newRefusal(fsmpb.Reason_REASON_NAME_TAKEN)
	}
	im.put(key(keyDetails, room), details)
	im.put(key(keyRoom, room), &fsmpb.Room{Kind: PublicRoom, Name: c.Name, CreateTimeMs: im.batch.meta.TimeMs})
	return room, nil
}

// ensureAccount returns the account of a user, and creates a missing one. The
// source has told its users apart, so names that look alike are no obstacle.
func (im *importer) ensureAccount(user uint32) uint64 {
	u := im.command.Users[user]
	if im.accounts[user] == 0 {
		im.accounts[user] = im.accountID(u.Name)
	}
	if im.accounts[user] == 0 {
		// The name is valid and free, so there is no refusal.
		im.accounts[user], _, _ = im.addAccount(newName{u.Name, u.Skeleton, true}, noPassword)
		if u.DisplayName != "" {
			im.put(key(keyProfile, im.accounts[user]), &fsmpb.Profile{DisplayName: u.DisplayName})
		}
	}
	return im.accounts[user]
}

// addMessage adds a message to the room or to a thread, if its time fits. A
// message that is not added changes nothing, and creates no account.
func (im *importer) addMessage(m *ImportedMessage) ImportOutcome {
	if im.places[m.Key] != nil {
		return ImportExists
	}
	to, outcome := im.room, ImportAdded
	if root := im.places[m.ThreadRoot]; root != nil {
		to = im.openThread(root)
	} else if m.ThreadRoot != 0 {
		outcome = ImportWithoutThread
	}
	switch {
	case im.mayHaveExpired(m):
		return ImportExists
	case im.room.rec.LastSeq > im.room.rec.ImportedSeq || to.rec.LastSeq > to.rec.ImportedSeq:
		return ImportLive
	case max(m.TimeMs, m.UpdateTimeMs) > im.batch.meta.TimeMs:
		return ImportFromFuture
	case m.TimeMs < to.rec.ImportedTimeMs:
		return ImportOutOfOrder
	}
	msg := &fsmpb.Message{
		Index: im.position.Index, Number: im.position.Number, ImportKey: m.Key,
		TimeMs: m.TimeMs, UpdateTimeMs: m.UpdateTimeMs, Type: m.Type,
	}
	if m.UpdateTimeMs != 0 {
		msg.Revision = 1
	}
	var thread uint64
	if to != im.room {
		thread = im.countReply(to, m.TimeMs)
	}
	if quoted := im.places[m.ReplyTo]; quoted != nil && quoted.Thread == thread {
		msg.ReplyTo = quoted.Seq
	} else if m.ReplyTo != 0 && (thread == 0 || m.ReplyTo != m.ThreadRoot) { // a thread shows its root anyway
		outcome = cmp.Or(outcome, ImportWithoutReply)
	}
	seq := to.rec.LastSeq + 1
	to.rec.LastSeq, to.rec.ImportedSeq, to.rec.ImportedTimeMs, to.changed = seq, seq, m.TimeMs, true
	msg.Sender = im.ensureAccount(m.Sender)
	im.addAuthor(to, msg.Sender)
	im.setContent(im.room.id, msg, m)
	im.addReactions(&openedMessage{access: access{room: to.id, rec: to.rec}, seq: seq, Message: msg}, to, m.Reactions)
	for _, k := range listKeys(to.id, seq, msg) {
		im.set(k, nil)
	}
	im.put(im.newKey(keyMessage, to.id, seq), msg)
	im.places[m.Key], im.newKeys = &fsmpb.Imported{Thread: thread, Seq: seq}, append(im.newKeys, m.Key)
	im.charge(msg.Sender, messageCharge(msg))
	return outcome
}

// loadPlaces finds the imported messages whose keys occur in the command.
func (im *importer) loadPlaces() {
	var keys []uint64
	for _, m := range im.command.Messages {
		keys = append(keys, m.Key, m.ReplyTo, m.ThreadRoot)
	}
	slices.Sort(keys)
	im.places = make(map[uint64]*fsmpb.Imported, len(im.command.Messages))
	place := &fsmpb.Imported{}
	for _, k := range slices.Compact(keys) {
		if k != 0 && im.get(im.lookupKey(keyImported, im.room.id, k), place) {
			im.places[k], place = place, &fsmpb.Imported{}
		}
	}
}

// openThread returns the thread of a message, which may be new. For a reply, it
// returns the thread that contains the reply.
func (im *importer) openThread(of *fsmpb.Imported) *conversation {
	rootSeq := of.Seq
	if of.Thread != 0 {
		if i := slices.IndexFunc(im.threads, func(c *conversation) bool { return c.id == of.Thread }); i >= 0 {
			return im.threads[i]
		}
		rootSeq = im.tx.room(of.Thread).GetRootSeq()
	}
	if c := im.threadByRoot[rootSeq]; c != nil {
		return c
	}
	c := &conversation{authors: map[uint64]bool{}}
	if rootSeq >= firstSeq(im.room.rec) { // a removed message may still be in the store
		c.root = im.message(im.room.id, rootSeq)
	}
	c.id = cmp.Or(of.Thread, c.root.GetThread())
	if c.rec = im.tx.room(c.id); c.rec == nil {
		c.rec = &fsmpb.Room{Kind: Thread, Parent: im.room.id, RootSeq: rootSeq, ImportedTimeMs: c.root.GetTimeMs()}
	}
	im.threads, im.threadByRoot[rootSeq] = append(im.threads, c), c
	return c
}

// mayHaveExpired reports whether the retention may have removed a message of an
// earlier import. Its key is gone then, so a second import would bring it back,
// even if it was deleted or erased.
func (im *importer) mayHaveExpired(m *ImportedMessage) bool {
	rec := im.room.rec
	if rec.ImportedSeq == 0 || firstSeq(rec) == 1 {
		return false
	}
	retention := retentionMS(rec.Rules, im.settings())
	return retention != 0 && im.batch.meta.TimeMs-m.TimeMs > retention
}

// countReply counts a further reply in the root of a thread. It returns the ID
// of the thread, which it assigns for the first reply.
func (im *importer) countReply(c *conversation, timeMS int64) (thread uint64) {
	if c.id == 0 {
		c.id, c.rec.CreateTimeMs = im.newID(), timeMS
		im.set(key(keyList, im.room.id, listThreads, c.rec.RootSeq, c.id), nil)
	}
	if c.root != nil {
		c.root.Thread, c.root.ThreadReplyTimeMs = c.id, timeMS
		c.root.ThreadReplies++
	}
	return c.id
}

// addAuthor gives the account an ended membership if it has no record in a
// conversation, because erasure and export find messages through these records.
func (im *importer) addAuthor(c *conversation, account uint64) {
	if c.authors[account] {
		return
	}
	c.authors[account] = true
	k, ended := key(keyMember, account, c.id), &fsmpb.Member{Left: true}
	if c != im.room {
		im.addAuthor(im.room, account)
		k, ended = key(keyFollower, account, c.id), im.follower(account, c.id)
	}
	if !im.has(k) {
		im.putMemberRecord(k, ended)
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
			account := im.ensureAccount(user)
			keys := own[account]
			if len(keys) == MaxOwnReactions || slices.Contains(keys, r.Key) ||
				im.member(account, im.room.id).GetRole() == RoleBanned {
				continue
			}
			if own[account] = append(keys, r.Key); len(keys) == 0 {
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

// finish writes the new places, the changed threads and the room, and keeps
// the events of the command from the sinks.
func (im *importer) finish() {
	slices.Sort(im.newKeys)
	for _, k := range im.newKeys {
		im.put(im.newKey(keyImported, im.room.id, k), im.places[k])
	}
	for _, c := range im.threads {
		if !c.changed {
			continue
		}
		if im.putRoom(c.id, c.rec, im.position); c.root != nil {
			im.put(key(keyMessage, im.room.id, c.rec.RootSeq), c.root)
		}
		im.room.changed = true
	}
	if im.room.changed {
		im.recordImport(im.room.id, im.room.rec)
	}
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
	details.ImportIndex, details.ImportNumber = p.Index, p.Number
	t.put(key(keyDetails, room), details)
	t.putRoom(room, rec, p)
}
