package state

import (
	"cmp"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// The commands in this file ignore the roles and the rules of rooms. tx.run has
// checked that they come from the application.

// Host stands for the application where a View needs the account that reads
// messages. It can read every room. It is stored only as the uploader of the
// files for an import.
const Host = math.MaxUint64

// ensureRoom creates or updates the room with a key, and adds or replaces its
// members. If everything is as the command says, it causes no event.
func (t *tx) ensureRoom(c *EnsureRoom) *Result {
	if r := checkEnsureRoom(c); r != nil {
		return r
	}
	room := t.roomByKey(Host, c.Key)
	if room == 0 && c.MustExist {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}
	members, r := t.findMembers(c)
	if r != nil {
		return r
	}

	rec := t.room(room)
	if rec == nil {
		room = t.newID()
		rec = &fsmpb.Room{
			Kind:         PrivateRoom,
			Name:         c.Key,
			Keyed:        true,
			Creator:      t.payer(),
			CreateTimeMs: t.batch.meta.TimeMs,
		}
		t.setID(keyedRoomKey(c.Key), room)
	}

	// The others leave first, so that they learn neither the new details nor
	// who follows them.
	if c.RemoveOthers {
		if r := t.removeOthers(room, rec, members); r != nil {
			return r
		}
	}

	// An archived room has no events, so the members learn the details first.
	t.updateKeyedRoom(room, rec, c)
	if c.Archived != nil && checkArchivable(rec, c) == nil {
		t.archiveForAll(room, rec, *c.Archived)
	}
	for _, account := range members {
		if r := t.ensureMember(room, rec, account, c.Unread); r != nil {
			return r
		}
	}
	if r := checkArchivable(rec, c); r != nil {
		return r
	}

	// An application may repeat an unchanged call with each request, which must
	// not keep the room alive.
	if c.GetDeleteAfterMs() != 0 && len(t.changes) > 0 {
		t.restartLifetime(rec)
		t.put(roomKey(room), rec)
	}

	if r := t.orderEnsureRoom(room, c); r != nil {
		return r
	}
	return &Result{Room: room}
}

func checkEnsureRoom(c *EnsureRoom) *Result {
	switch {
	case c.Key == "" || len(c.Key) > MaxRoomKey:
		return invalidSize("key", MaxRoomKey)
	case len(c.Members) > MaxNamedMembers:
		return tooMany("members", MaxNamedMembers)
	case c.RemoveOthers && len(c.Members) == 0:
		return invalid("members is empty, so remove_others would remove everybody; " +
			"list who stays, or call RemoveMembers or DeleteRoom")
	}

	details := &fsmpb.RoomDetails{
		DisplayName: c.GetDisplayName(),
		Topic:       c.GetTopic(),
		AvatarUri:   c.GetAvatarUri(),
		Data:        c.GetData(),
	}
	return cmp.Or(checkDetails(details), checkRules(c.Rules), checkPeriod("delete_after", c.GetDeleteAfterMs()))
}

func checkArchivable(rec *fsmpb.Room, c *EnsureRoom) (rejection *Result) {
	if c.GetArchived() && rec.Members > MaxArchiveMembers {
		return limitReached("a room with more than %d members cannot be archived; omit archived, or remove members",
			MaxArchiveMembers)
	}
	return nil
}

// findMembers returns the accounts of the members.
func (t *tx) findMembers(c *EnsureRoom) (accounts []uint64, rejection *Result) {
	for _, name := range c.Members {
		account, _, r := t.findAccount(name)
		switch {
		case r == nil:
			accounts = append(accounts, account)
		case !t.skipsMember(c, name):
			return nil, r
		}
	}
	return accounts, nil
}

// SkipsMember reports whether a command continues without a member who has no
// account.
func (v *View) SkipsMember(c *EnsureRoom, name string) (bool, error) {
	return v.skipsMember(c, name), v.err
}

// skipsMember is true for a deleted account, because the application's database
// may still have it. No missing account may prevent a removal either. But an
// invented ID must not create a room.
func (r *reader) skipsMember(c *EnsureRoom, name string) bool {
	return r.isDeletedName(name) || (c.RemoveOthers && r.roomByKey(Host, c.Key) != 0)
}

// removeOthers ends all memberships in a room but those of some accounts, and
// all invitations.
func (t *tx) removeOthers(room uint64, rec *fsmpb.Room, staying []uint64) (rejection *Result) {
	if rec.Members > MaxNamedMembers {
		return limitReached("remove_others needs a room with at most %d members, and this one has %d; "+
			"omit remove_others, and call RemoveMembers", MaxNamedMembers, rec.Members)
	}

	for _, account := range t.lastNumbers(rosterPrefix(room)) {
		if !slices.Contains(staying, account) {
			t.dismiss(room, rec, account)
		}
	}
	t.voidAllInvitations(room)
	return nil
}

// updateKeyedRoom writes and announces a room if the command changes it. A new
// room always changes, because it has no rules yet.
func (t *tx) updateKeyedRoom(room uint64, rec *fsmpb.Room, c *EnsureRoom) {
	rules := cmp.Or(c.Rules, rec.Rules, &Rules{})
	if c.RulesMask != 0 {
		rules = MergeFields(rec.Rules, c.Rules, c.RulesMask)
	}
	rules = keyedRules(rules)

	former := t.details(room)
	details := proto.CloneOf(former)
	setIfPresent(&details.DisplayName, c.DisplayName)
	setIfPresent(&details.Topic, c.Topic)
	setIfPresent(&details.Data, c.Data)
	if c.AvatarUri != nil {
		details.AvatarUri = *c.AvatarUri
		details.AvatarFromHost = *c.AvatarUri != ""
	}

	beginsRecord := c.KeepVersions && !rec.KeepsVersions
	changesLifetime := c.DeleteAfterMs != nil && *c.DeleteAfterMs != rec.DeleteAfterMs
	if !proto.Equal(details, former) {
		details.Payer = t.payer()
	} else if proto.Equal(rules, rec.Rules) && !beginsRecord && !changesLifetime {
		return
	}

	if changesLifetime {
		t.setLifetime(room, rec, *c.DeleteAfterMs)
	}
	if beginsRecord {
		rec.KeepsVersions = true
		details.RecordKeepingTimeMs = t.newestTime(details.RecordKeepingTimeMs)
	}
	if rec.Rules != nil {
		t.voidInvitationsByRule(room, details, rec.Rules, rules)
	}
	t.setRules(room, rec, rules)
	t.recordRoom(room, rec, details)
}

// keyedRules returns a copy of rules, with the default of a room with a key: only
// the application adds members.
func keyedRules(rules *Rules) *Rules {
	rules = proto.CloneOf(rules)
	rules.Invite = cmp.Or(rules.Invite, fsmpb.Role_ROLE_NOBODY)
	return rules
}

// ensureMember adds an account to a room, unless it is a member or banned. Up
// to unread of the last messages are then unread.
func (t *tx) ensureMember(room uint64, rec *fsmpb.Room, account, unread uint64) (rejection *Result) {
	former := t.member(account, room)
	if role := roleOf(rec, account, former); role == RoleBanned || role >= RoleReader {
		return nil
	}
	if t.undoesRemoval(room, former) {
		return overtaken("room")
	}
	if !t.mayJoin(account, rec) {
		return tooManyLargeRooms(t.accountName(account))
	}
	t.addMemberAt(room, rec, account, former, rec.LastSeq-min(unread, rec.LastSeq), true)
	return nil
}

// removeMembers ends memberships and invitations, but no bans.
func (t *tx) removeMembers(c *RemoveMembers) *Result {
	if len(c.Members) > MaxNamedMembers {
		return tooMany("members", MaxNamedMembers)
	}
	rec, r := t.findNamedRoom(c.Room)
	if r != nil {
		return r
	}

	for _, name := range c.Members {
		account := t.accountID(name)
		t.dismiss(c.Room, rec, account)
		t.recordRemoval(c.Room, account)
	}
	return &Result{Room: c.Room}
}

// dismiss ends the membership or the invitation of an account, if it has one.
func (t *tx) dismiss(room uint64, rec *fsmpb.Room, account uint64) {
	if m := t.member(account, room); roleOf(rec, account, m) >= RoleInvited || t.isSuspended(room, m) {
		t.changeRole(room, rec, account, m, RoleNone, roleOperator)
	}
}

// postMessage adds a message to any room, with or without a sender.
func (t *tx) postMessage(c *PostMessage) *Result {
	send := c.Message
	if r := checkContent(send, send.GetType()); r != nil {
		return r
	}

	sender := t.accountID(c.Sender)
	if sender == 0 && c.Sender != "" {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}
	t.account = sender
	defer func() { t.account = 0 }()

	room := cmp.Or(send.GetRoom(), t.roomByKey(Host, send.GetRoomKey()))
	if send.ThreadRoot != 0 {
		thread, r := t.findOrCreateAnyThread(room, send.ThreadRoot)
		if r != nil {
			return r
		}
		room = thread
	}
	a, r := t.hostAccess(sender, room)
	if r != nil {
		return r
	}

	// The erasure of the user may have passed the room.
	if t.batch.meta.Level >= 3 && t.postsForDeletedUser(a.parent, sender, t.requester) {
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}

	if sender != 0 && a.parentMember.Left {
		t.recordAuthor(&a)
	}
	return t.addMessage(&a, send)
}

// findOrCreateAnyThread is findOrCreateThread for the application.
func (t *tx) findOrCreateAnyThread(room, seq uint64) (thread uint64, rejection *Result) {
	root, rejection := t.openAnyMessage(room, seq)
	if rejection != nil {
		return t.threadOf(Host, room, seq) // the root may have expired
	}
	return t.ensureThread(root)
}

// updatePost replaces the content of any message, as its sender would.
func (t *tx) updatePost(c *UpdatePost) *Result {
	m, r := t.openAnyMessage(c.Update.GetRoom(), c.Update.GetSeq())
	switch {
	case r != nil:
		return r
	case m.DeleteTimeMs != 0:
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	if r := checkContent(c.Update, m.Type); r != nil {
		return r
	}

	t.account = m.Sender
	defer func() { t.account = 0 }()
	return t.editMessage(m, c.Update, 0)
}

// appendPost appends to any open message, as its sender would.
func (t *tx) appendPost(c *AppendPost) *Result {
	m, r := t.openAnyMessage(c.Append.GetRoom(), c.Append.GetSeq())
	if r != nil {
		return r
	}
	return t.appendText(m, c.Append)
}

// openAnyMessage is openMessage for the application. The result has the access
// of the sender.
func (t *tx) openAnyMessage(room, seq uint64) (*openedMessage, *Result) {
	m := t.loadMessage(room, seq)
	var sender uint64
	if m != nil {
		sender = m.Sender
	}

	a, r := t.hostAccess(sender, room)
	switch {
	case r != nil:
		return nil, r
	case m == nil:
		return nil, newRejection(fsmpb.Reason_REASON_NO_SUCH_MESSAGE)
	}
	m.access = a
	return m, nil
}

// hostAccess returns the access to any room that is not deleted. It has the
// records of an account, which need not be a member and may be 0.
func (r *reader) hostAccess(account, room uint64) (access, *Result) {
	rec := r.room(room)
	parent := r.parentOf(rec)
	if !isManaged(parent) || rec.DeleteTimeMs != 0 {
		return access{}, newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	}

	m := cmp.Or(r.storedMember(account, cmp.Or(rec.Parent, room)), &fsmpb.Member{Left: true})
	a := access{account, room, rec, m, parent, m, RoleOwner}
	if a.isThread() {
		a.member = r.follower(account, room)
	}
	return a, nil
}

// recordAuthor stores that an account which is not a member has a message or a
// reaction in a room. Export and erasure find rooms through memberships, so the
// account gets an ended one, of which nobody is told. In a thread, the caller
// must also call putMember.
func (t *tx) recordAuthor(a *access) {
	a.parentMember.FirstIndex = t.firstIndexOf(a.parentMember)
	a.parentMember.PostedIndex = t.batch.meta.Index
	t.putMemberRecord(memberKey(a.account, cmp.Or(a.rec.Parent, a.room)), a.parentMember)
}

// keyOfRoom returns the key of a room, which may be nil, or "" if it has none.
func keyOfRoom(rec *fsmpb.Room) string {
	if rec.GetKeyed() {
		return rec.Name
	}
	return ""
}

// roomByKey returns the room with a key, or 0 if there is none or the account
// cannot read it. Keys are easy to guess, so both cases must look the same.
func (r *reader) roomByKey(account uint64, key string) uint64 {
	room := r.readID(keyedRoomKey(key))
	if _, rejection := r.access(account, room); rejection != nil {
		return 0
	}
	return room
}

// RoomByKey returns the room with a key. It returns [chaterr.ErrNoSuchRoom]
// unless the account is a member, or is [Host].
func (v *View) RoomByKey(account uint64, key string) (uint64, error) {
	if room := v.roomByKey(account, key); room != 0 {
		return room, v.err
	}
	return 0, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
}

// HostRoom returns any room, also a deleted one, without the fields that depend
// on an account.
func (v *View) HostRoom(room uint64) (Room, error) {
	rec := v.room(room)
	if rec == nil {
		return Room{}, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
	}
	r := newManagedRoom(room, rec, v.details(room))
	r.Archived = rec.ArchivedForAll
	return r, v.err
}
