package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// RoomKind is the kind of a room.
type RoomKind = fsmpb.RoomKind

// The kinds of rooms.
const (
	DirectRoom  = fsmpb.RoomKind_ROOM_KIND_DIRECT
	PublicRoom  = fsmpb.RoomKind_ROOM_KIND_PUBLIC
	PrivateRoom = fsmpb.RoomKind_ROOM_KIND_PRIVATE
	Thread      = fsmpb.RoomKind_ROOM_KIND_THREAD
)

// openDirectRoom returns the direct room of the actor and another account. It
// creates the room if there is none, and makes it active for the actor.
func (t *tx) openDirectRoom(c *OpenDirectRoom) *Result {
	id, r := t.findOrCreateDirectRoom(c.Name)
	if r != nil {
		return r
	}

	rec := t.room(id)
	m := t.member(t.account, id)
	t.acceptDirectRoom(id, rec, t.account, m)
	if t.batch.meta.Level >= 4 && rec.GetCreator() != t.account && m != nil && !m.Opened {
		m.Opened = true
		t.put(memberKey(t.account, id), m)
	}
	return t.archiveRoom(&ArchiveRoom{Room: id, Restore: true})
}

// findOrCreateDirectRoom returns the direct room of the actor and the account
// with a name, or a rejection.
func (t *tx) findOrCreateDirectRoom(name string) (room uint64, rejection *Result) {
	peer := t.accountID(name)
	if peer == 0 {
		return 0, newRejection(fsmpb.Reason_REASON_NO_SUCH_USER)
	}
	if id := t.readID(directKey(t.account, peer)); id != 0 {
		return id, nil
	}

	if t.isGuest(t.account) {
		return 0, notAllowed("guests cannot create direct rooms; register an account")
	}
	if !t.acceptsContact(peer) {
		return 0, newRejection(fsmpb.Reason_REASON_NOT_ACCEPTED)
	}
	return t.createDirectRoom(peer), nil
}

// createDirectRoom creates the direct room of the actor and another account.
func (t *tx) createDirectRoom(peer uint64) uint64 {
	id := t.newID()
	t.setID(directKey(t.account, peer), id)
	rec := &fsmpb.Room{
		Kind:         DirectRoom,
		Creator:      t.account,
		CreateTimeMs: t.batch.meta.TimeMs,
		Pair:         []uint64{t.account},
	}
	if peer != t.account {
		rec.Pair = append(rec.Pair, peer)
	}
	for _, a := range rec.Pair {
		t.addMember(id, rec, a, nil)
	}
	return id
}

// createRoom creates a public or private room with the actor as its owner.
func (t *tx) createRoom(c *CreateRoom) *Result {
	details := &fsmpb.RoomDetails{DisplayName: c.DisplayName, Topic: c.Topic, AvatarUri: c.AvatarUri, Data: c.Data}
	kind := cmp.Or(c.Kind, PublicRoom)
	public := kind == PublicRoom
	if r := cmp.Or(checkRoomName(c.Name), checkDetails(details), checkRules(c.Rules)); r != nil {
		return r
	}
	switch {
	case !public && kind != PrivateRoom:
		return invalid("a new room cannot have this kind; use PUBLIC or PRIVATE")
	case t.isGuest(t.account):
		return notAllowed("guests cannot create rooms; register an account")
	}

	id := t.newID()
	if public {
		if !t.takeRoomName(id, t.account, details, c.Name, c.Skeleton) {
			return newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
		}
	}
	if !proto.Equal(details, &fsmpb.RoomDetails{}) {
		details.Payer = t.payer()
		t.put(detailsKey(id), details)
	}

	rec := &fsmpb.Room{Kind: kind, Name: c.Name, Creator: t.account, CreateTimeMs: t.batch.meta.TimeMs}
	t.setRules(id, rec, c.Rules)
	t.addMember(id, rec, t.account, nil)
	return &Result{Room: id}
}

// updateRoom changes the name, the details and the rules of a room.
func (t *tx) updateRoom(c *UpdateRoom) *Result {
	rec, m, r := t.actorMembership(c.Room)
	if r != nil {
		return r
	}

	role := roleOf(rec, t.account, m)
	if t.batch.meta.Level >= 4 && rec.Kind != DirectRoom && role != RoleOwner && changesOnlySlowMode(c) {
		return t.setSlowMode(c, rec, role)
	}

	c = unmaskRules(c, rec.Rules)
	details := t.details(c.Room)
	// A form sends its unchanged fields too, so an equal value does not count
	// as a change.
	changesData := c.Data != nil && *c.Data != details.Data
	changesAvatar := c.AvatarUri != nil && *c.AvatarUri != details.AvatarUri
	switch {
	case t.byApplication:
	case rec.Keyed && changesData:
		return notAllowed("only the application can change the data of this room; omit data")
	case details.AvatarFromHost && changesAvatar:
		return notAllowed("the application supplies the avatar of this room; change it there")
	}

	if changesAvatar {
		details.AvatarFromHost = false
	}
	setIfPresent(&details.DisplayName, c.DisplayName)
	setIfPresent(&details.Topic, c.Topic)
	setIfPresent(&details.AvatarUri, c.AvatarUri)
	setIfPresent(&details.Data, c.Data)
	if hasText(c.GetDisplayName(), c.GetTopic(), c.GetAvatarUri(), c.GetData()) {
		details.Payer = t.payer()
	}
	if r := checkRoomUpdate(c, rec, details, role); r != nil {
		return r
	}
	if r := t.checkRetentionChange(rec, c.Rules); r != nil {
		return r
	}

	if c.Name != nil && *c.Name != rec.Name {
		if rec.Kind == PublicRoom {
			t.holdRoomName(rec, details, t.account) // the new name may look like the old name
			if !t.takeRoomName(c.Room, rec.Owner, details, *c.Name, c.Skeleton) {
				return newRejection(fsmpb.Reason_REASON_NAME_TAKEN)
			}
		}
		rec.Name = *c.Name
		t.batch.dropRoomNames(c.Room)
	}
	if c.Rules != nil {
		t.voidInvitationsByRule(c.Room, details, rec.Rules, c.Rules)
		t.setRules(c.Room, rec, c.Rules)
	}

	t.recordRoom(c.Room, rec, details)
	return &Result{Room: c.Room}
}

// checkRoomUpdate returns a rejection if a member with a role may not make an
// update. details are those after the update.
func checkRoomUpdate(c *UpdateRoom, rec *fsmpb.Room, details *fsmpb.RoomDetails, role Role) *Result {
	switch {
	case rec.Kind == DirectRoom:
		return newRejection(fsmpb.Reason_REASON_DIRECT_ROOM)
	case c.Name != nil && !validName(*c.Name):
		return invalidSize("name", MaxName)
	}
	if r := cmp.Or(checkDetails(details), checkRules(c.Rules)); r != nil {
		return r
	}

	// No rule binds the owner, who could otherwise never change it again.
	roleToUpdate := min(cmp.Or(rec.Rules.GetUpdate(), RoleModerator), RoleOwner)
	switch {
	case c.Rules != nil && rec.Keyed && role != RoleOwner:
		return notAllowed("the application sets the rules of this room; omit rules")
	case c.Rules != nil && role != RoleOwner:
		return notAllowed("only the owner can change the rules of a room; omit rules, or ask the owner")
	case role < roleToUpdate && roleToUpdate == RoleOwner && rec.Keyed: // such a room has no owner
		return notAllowed("only the application can change this room; change it there")
	case role < roleToUpdate:
		return needsRole(roleToUpdate, "change the name or the details")
	case rec.Keyed && c.Name != nil && *c.Name != rec.Name:
		return notAllowed("the name of this room is its key in the application; change the display name instead")
	}
	return nil
}

// CheckRoomTexts returns an error if an update would show a room a new text of
// an account that may not send messages there. The owner is exempt, because the
// owner could change the rules. The command does not check this itself.
func (v *View) CheckRoomTexts(account uint64, c *UpdateRoom) error {
	rec, m, rejection := v.membership(account, c.Room)
	if rejection != nil {
		return cmp.Or(v.err, Err(rejection))
	}

	details := v.details(c.Room)
	addsText := isNewText(c.GetName(), rec.Name) || isNewText(c.GetDisplayName(), details.DisplayName) ||
		isNewText(c.GetTopic(), details.Topic) || isNewText(c.GetAvatarUri(), details.AvatarUri) ||
		isNewText(c.GetData(), details.Data)

	a := access{rec: rec, parent: rec, role: roleOf(rec, account, m)}
	if !addsText || a.maySend() || a.role == RoleOwner {
		return v.err
	}

	rejection = cmp.Or(
		checkRoomUpdate(c, rec, details, a.role),
		needsRole(a.roleToSend(), "send messages, or write the name or the details"),
	)
	return cmp.Or(v.err, Err(rejection))
}

// setRules replaces the rules of a room. The caller writes its record.
func (t *tx) setRules(room uint64, rec *fsmpb.Room, rules *Rules) {
	k := retentionKey(room)
	if rules != nil && rules.RetentionMs != nil {
		t.set(k, nil)
		t.noteRetentionChange(room)
	} else if rec.Rules != nil && rec.Rules.RetentionMs != nil {
		t.remove(k)
	}

	if t.batch.meta.Level >= 4 && isReadOnly(rules) && !hasAudience(rec) {
		t.recordAcquaintances(room)
	}

	// The old rules may be from a lower level, which has not recorded them.
	if t.batch.meta.Level >= 3 && (isReadOnly(rec.Rules) || isReadOnly(rules)) {
		rec.HadAudience = true
	}
	rec.Rules = rules
}

func setIfPresent[T any](field, value *T) {
	if value != nil {
		*field = *value
	}
}

// recordRoom writes the records of a changed room and announces the change to
// its members.
func (t *tx) recordRoom(room uint64, rec *fsmpb.Room, details *fsmpb.RoomDetails) {
	e := Event{Kind: RoomChanged, Parent: rec.Parent, Object: newRoom(room, rec, details)}
	e.Restricted = rec.Kind == Thread && t.parentOf(rec).GetRules().GetHideHistory()
	change := &fsmpb.RoomEvent{Change: &fsmpb.RoomEvent_Room{Room: true}}
	p := t.recordChange(room, change, cursor.At(details.ChangeIndex, details.ChangeNumber), e)

	details.ChangeIndex = p.Index
	details.ChangeNumber = p.Number
	details.AnnouncedMembers = rec.Members
	t.put(detailsKey(room), details)
	t.putRoom(room, rec, p)
}

// details returns an empty record if the room has none.
func (r *reader) details(room uint64) *fsmpb.RoomDetails {
	return readOptionalRecord(r, r.lookupDetailsKey(room), allocate[fsmpb.RoomDetails])
}

// joinRoom makes the actor a member of a public room or of one to which it is
// invited. If the actor is already a member, it only makes the room active.
func (t *tx) joinRoom(c *JoinRoom) *Result {
	rec := t.room(c.Room)
	m := t.member(t.account, c.Room)
	switch {
	case !isVisible(rec, m):
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	case m != nil && !m.Left:
		return t.archiveRoom(&ArchiveRoom{Room: c.Room, Restore: true})
	case m.GetRole() == RoleBanned:
		banned := notAllowed("you are banned from this room; ask a moderator to lift the ban")
		return t.withNotice(banned, RestrictionID{c.Room, Ban, t.account})
	case t.needsInvitation(rec) && m.GetRole() != RoleInvited:
		return notAllowed("you need an invitation to this room; ask a moderator")
	case !t.mayJoin(t.account, rec):
		return limitReached("you have %d rooms with more than %d members; leave one of them",
			MaxActiveRooms, MaxArchiveMembers)
	}

	if r := t.checkMutedJoin(c.Room, m); r != nil {
		return r
	}

	t.addMemberAt(c.Room, rec, t.account, m, rec.LastSeq, t.mayClaim(rec))
	return &Result{Room: c.Room}
}

// mayClaim reports whether the actor may become the owner of a room without one
// by joining it. An owner can delete all messages and sees all members, so any
// user but the creator gets only a room that has neither.
func (t *tx) mayClaim(rec *fsmpb.Room) bool {
	isUnused := rec.Members == 0 && rec.LastSeq == 0
	return isUnused || t.account == rec.Creator || t.batch.meta.Level < 3
}

// needsInvitation reports whether the actor can join a room only with an
// invitation.
func (t *tx) needsInvitation(rec *fsmpb.Room) bool {
	return rec.Kind == PrivateRoom || (t.isGuest(t.account) && !rec.Rules.GetGuestsAllowed())
}

// leaveRoom ends the actor's membership, or declines an invitation. A direct
// room always has both its members, so it is archived instead.
func (t *tx) leaveRoom(c *LeaveRoom) *Result {
	if m := t.member(t.account, c.Room); m.GetLeft() && m.Role == RoleInvited && isVisible(t.room(c.Room), m) {
		t.endInvitation(t.account, c.Room)
		return &Result{Room: c.Room}
	}

	rec, m, r := t.actorMembership(c.Room)
	if r != nil {
		return r
	}
	if rec.Kind == DirectRoom {
		return t.archiveRoom(&ArchiveRoom{Room: c.Room})
	}
	t.removeMember(c.Room, rec, t.account, m, RoleNone)
	return &Result{Room: c.Room}
}

// room returns nil if the room does not exist.
func (r *reader) room(id uint64) *fsmpb.Room {
	return readRecord(r, r.lookupRoomKey(id), (*recordMemory).newRoom)
}

func (t *tx) putRoom(id uint64, rec *fsmpb.Room, last Position) {
	rec.LastIndex = last.Index
	rec.LastNumber = last.Number
	t.put(t.newRoomKey(id), rec)
}

// directPeer returns the other account of a direct room, or 0 for a public
// room. A direct room of an account with itself has no other account; there, it
// returns the account.
func directPeer(rec *fsmpb.Room, account uint64) uint64 {
	for _, a := range rec.Pair {
		if a != account || len(rec.Pair) == 1 {
			return a
		}
	}
	return 0
}

// Room is the data of a room that a View returns to an account.
type Room struct {
	ID           uint64
	Kind         RoomKind
	Name         string // empty for a direct room
	Key          string // empty unless the room belongs to the application
	DisplayName  string
	Topic        string
	AvatarURI    string
	Data         string
	Rules        *Rules // nil for the default rules
	CreateTimeMS int64
	DeleteTimeMS int64 // 0 if the room is not deleted
	Members      uint64
	FirstSeq     uint64 // first message, or 0 if no message was removed
	LastSeq      uint64
	Parent       uint64 // room of the message to which a thread belongs
	RootSeq      uint64 // number of this message

	AvatarFromHost bool // the application has supplied AvatarURI
	HidesAudience  bool // from viewers with [SeesNoAudience]
	KeepsVersions  bool
	LegalHold      bool // only set for operators and the application
	HasVersions    bool // although it keeps none; only set in the lists of operators

	DeleteAfterMS int64 // the lifetime of the room, or 0

	// The fields below depend on the account.

	Role    Role
	ReadSeq uint64 // last message that the account has read; 0 if it is not a member
	Unread  uint64 // messages that the account can read and has not read, at most MaxUnread
	// UnreadMentions is the number of unread messages that mention the account
	// or everyone.
	UnreadMentions uint64
	// Peer is the name of the other account in a direct room. It is empty if
	// that account is deleted.
	Peer    string
	Inviter string // name of the account that sent the open invitation
	// OtherMembers has the names of the other members, if the room has a key
	// and at most maxNamedMembers members. It omits the audience, unless
	// [Room.WithSight] has added it.
	OtherMembers    []string
	allOtherMembers []string // with the audience; nil unless the room hides it
	// LastMessage is the newest message that the account can read, or nil.
	LastMessage *Message
	Settings    *NotificationSettings // nil for the default settings
	Archived    bool                  // for a thread, whether its parent is archived
	Restriction Restriction           // for a thread, the one in its parent
}

func newRoom(id uint64, rec *fsmpb.Room, d *fsmpb.RoomDetails) Room {
	return Room{
		ID:           id,
		Kind:         rec.Kind,
		Name:         rec.Name,
		Key:          keyOfRoom(rec),
		DisplayName:  d.DisplayName,
		Topic:        d.Topic,
		AvatarURI:    d.AvatarUri,
		Data:         d.Data,
		Rules:        rec.Rules,
		CreateTimeMS: rec.CreateTimeMs,
		DeleteTimeMS: rec.DeleteTimeMs,
		Members:      rec.Members,
		FirstSeq:     rec.FirstSeq,
		LastSeq:      rec.LastSeq,
		Parent:       rec.Parent,
		RootSeq:      rec.RootSeq,

		AvatarFromHost: d.AvatarFromHost,
		HidesAudience:  hasAudience(rec),
		KeepsVersions:  rec.KeepsVersions,
		DeleteAfterMS:  rec.DeleteAfterMs,
	}
}

// WithSight returns the room as its account sees it with a sight.
func (r Room) WithSight(s Sight) Room {
	if s != SeesNoAudience && r.allOtherMembers != nil {
		r.OtherMembers = r.allOtherMembers
	}
	return r
}

func (v *View) roomView(id uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) Room {
	r := newRoom(id, rec, v.details(id))
	r.Role = roleOf(rec, account, m)
	r.Restriction = v.restrictionOfMember(id, account, m)
	switch {
	case r.Role >= RoleReader:
		v.addMemberFields(&r, rec, account, m)
	case r.Role == RoleInvited:
		r.Inviter = v.accountName(m.Inviter)
	}
	if r.Kind == DirectRoom {
		r.Peer = v.accountName(directPeer(rec, account))
	}
	return r
}

// addMemberFields sets the fields of a room that only members have.
func (v *View) addMemberFields(r *Room, rec *fsmpb.Room, account uint64, m *fsmpb.Member) {
	r.ReadSeq = readSeq(rec, m)
	r.Settings = m.Settings
	r.Archived = m.Archived
	r.Unread, r.UnreadMentions = v.countUnread(r.ID, rec, account, m)
	r.LastMessage = v.lastMessage(r.ID, rec, account, m)
	if r.Key == "" || r.Members > maxNamedMembers {
		return
	}

	r.OtherMembers = v.otherMembers(r.ID, account)
	if !SeesNoAudience.showsEverybody(rec, m) {
		r.allOtherMembers = slices.Clone(r.OtherMembers)
		r.OtherMembers = slices.DeleteFunc(r.OtherMembers, func(name string) bool {
			return !SeesNoAudience.shows(rec, m, cmp.Or(v.member(v.accountID(name), r.ID), noMember))
		})
	}
}

// maxNamedMembers is the size of the largest room with [Room.OtherMembers].
const maxNamedMembers = 5

// otherMembers returns the names of the members of a small room, except for an
// account and for deleted accounts.
func (v *View) otherMembers(room, account uint64) (names []string) {
	_, _ = v.scanIDs(rosterPrefix(room), 0, maxNamedMembers, func(member uint64, _ []byte) bool { // v.err has the error
		if member != account {
			if name := v.accountName(member); name != "" {
				names = append(names, name)
			}
		}
		return true
	})
	return names
}

// Room returns a room that an account can read. For other rooms it returns
// [chaterr.ErrNoSuchRoom] or [chaterr.ErrNotMember].
func (v *View) Room(account, id uint64) (Room, error) {
	r, err := v.VisibleRoom(account, id)
	if err == nil && r.Role < RoleReader {
		return Room{}, chaterr.ErrNotMember
	}
	return r, err
}

// LastSeq returns the number of the last message of a room, without the cost of
// counting its unread messages. The errors are those of [View.Room].
func (v *View) LastSeq(account, room uint64) (uint64, error) {
	a, rejection := v.access(account, room)
	if rejection != nil {
		return 0, cmp.Or(v.err, Err(rejection))
	}
	return a.rec.LastSeq, v.err
}

// VisibleRoom returns a room that an account may know: a public room, one that
// the account is a member of or invited to, or a thread that it can read. For
// other rooms it returns [chaterr.ErrNoSuchRoom] or [chaterr.ErrNotMember].
func (v *View) VisibleRoom(account, id uint64) (Room, error) {
	rec := v.room(id)
	m := v.member(account, id)
	if rec.GetKind() == Thread {
		a, rejection := v.threadAccess(account, id, rec)
		if rejection != nil {
			return Room{}, cmp.Or(v.err, Err(rejection))
		}
		return v.threadView(&a), v.err
	}

	if v.err != nil {
		return Room{}, v.err
	}
	if !isVisible(rec, m) {
		return Room{}, chaterr.ErrNoSuchRoom
	}
	return v.roomView(id, rec, account, m), v.err
}

// DirectRoom returns the direct room of an account and the account with a
// canonical name, or 0 if they have none. It returns [chaterr.ErrNoSuchUser] if
// no account has the name.
func (v *View) DirectRoom(account uint64, name string) (uint64, error) {
	peer := v.accountID(name)
	if peer == 0 && v.err == nil {
		return 0, Err(newRejection(fsmpb.Reason_REASON_NO_SUCH_USER))
	}
	return v.readID(directKey(account, peer)), v.err
}

// RoomNames has the names by which the application knows a room.
type RoomNames struct {
	ID   uint64
	Name string // empty for a direct room
	Key  string // empty unless the room belongs to the application
	Peer string // name of the other account in a direct room
}

// RoomNames returns the names of any room, as an account sees them. For a
// thread, it returns those of the parent. It returns [chaterr.ErrNoSuchRoom] if
// the room has never existed.
func (v *View) RoomNames(account, room uint64) (RoomNames, error) {
	rec := v.room(room)
	if rec.GetParent() != 0 {
		room = rec.Parent
		rec = v.room(room)
	}
	if rec == nil {
		return RoomNames{}, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
	}

	names := RoomNames{ID: room, Name: rec.Name, Key: keyOfRoom(rec)}
	if slices.Contains(rec.Pair, account) {
		names.Peer = v.accountName(directPeer(rec, account))
	}
	return names, v.err
}

// RoomByName returns the public room with a canonical name, or 0.
func (v *View) RoomByName(name string) (uint64, error) {
	return v.readID(publicRoomKey(name)), v.err
}

// MaxRoomOrder is the maximum number of rooms that [View.RoomOrder] returns.
const MaxRoomOrder = MaxInvitations + 3*MaxActiveRooms

// RoomOrder returns the IDs for [View.Rooms]: the rooms to which an account is
// invited, and then its active rooms, with the newest message first. It reads
// all of them, because each message would have to update an index.
func (v *View) RoomOrder(account uint64) ([]uint64, error) {
	return append(v.invitations(account), v.sortByActivity(v.activeRoomIDs(account))...), v.err
}

// UnreadRoomOrder is [View.RoomOrder] for the rooms that have [View.UnreadCounts]
// at the time nowMS, by themselves or by a thread, or are marked as unread.
func (v *View) UnreadRoomOrder(account uint64, nowMS int64) ([]uint64, error) {
	isUnread := map[uint64]bool{}
	v.eachConversation(account, func(a *access) bool {
		if room := cmp.Or(a.rec.Parent, a.room); !isUnread[room] && v.countNotifying(a, nowMS, 1) > 0 {
			isUnread[room] = true
		}
		return true
	})

	ids := slices.DeleteFunc(v.activeRoomIDs(account), func(room uint64) bool {
		return !isUnread[room] && !v.member(account, room).GetSettings().GetMarkedUnread()
	})
	return v.sortByActivity(ids), v.err
}

// sortByActivity returns those of some rooms that exist, with the newest message
// first.
func (v *View) sortByActivity(ids []uint64) []uint64 {
	type activity struct {
		timeMS int64
		last   roomPosition
	}

	rooms := make([]activity, 0, len(ids))
	for _, room := range ids {
		if rec := v.room(room); rec != nil {
			last := roomPosition{cursor.At(rec.LastIndex, rec.LastNumber), room}
			rooms = append(rooms, activity{activityTime(rec), last})
		}
	}
	slices.SortFunc(rooms, func(a, b activity) int {
		return cmp.Or(cmp.Compare(b.timeMS, a.timeMS), compareRoomPositions(b.last, a.last))
	})

	sorted := make([]uint64, len(rooms))
	for i, r := range rooms {
		sorted[i] = r.last.room
	}
	return sorted
}

// Rooms calls f for each of some rooms that is active for an account, or to
// which the account is invited, until f returns false. It examines at most
// limit IDs, and returns the others.
func (v *View) Rooms(account uint64, ids []uint64, limit int, f func(Room) bool) (rest []uint64, err error) {
	f = v.limitCounts(f)
	for more := true; more && limit > 0 && len(ids) > 0; limit-- {
		id := ids[0]
		ids = ids[1:]

		rec := v.room(id)
		m := v.member(account, id)
		if isVisible(rec, m) && roleOf(rec, account, m) >= RoleInvited && !m.Archived {
			more = f(v.roomView(id, rec, account, m))
		}
	}
	return ids, v.err
}

// PublicRooms calls f for each public room that matches and whose name comes
// after afterName, sorted by name, until f returns false. It examines at most
// limit matches. next is the afterName for the following call, and empty at the
// end.
func (v *View) PublicRooms(
	account uint64, afterName string, limit int, q *NameQuery, f func(Room) bool,
) (next string, err error) {
	f = v.limitCounts(f)
	return v.searchRooms(q).scanNames(keyPublic, afterName, limit, func(id uint64) bool {
		rec := v.room(id)
		return rec == nil || f(v.roomView(id, rec, account, v.member(account, id)))
	})
}
