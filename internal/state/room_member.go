package state

import (
	"cmp"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/state/fsmpb"
)

// addMember makes an account a member of a room. former is the previous Member
// record of the account, or nil. The caller checks mayJoin first.
//
// All earlier messages count as read, also in threads. The room is usually
// active, so another room may be archived. An account that may inherit a room
// becomes the owner of a room without one, unless that room is direct, has a key,
// or has a hidden history.
func (t *tx) addMember(room uint64, rec *fsmpb.Room, account uint64, former *fsmpb.Member) {
	t.addMemberAt(room, rec, account, former, rec.LastSeq, true)
}

// addMemberAt is addMember for an account that joins as if message seq were the
// last one. A former marker stays if it is later, because the account's own
// messages must not count as unread. Without mayOwn, the account does not become
// the owner.
func (t *tx) addMemberAt(room uint64, rec *fsmpb.Room, account uint64, former *fsmpb.Member, seq uint64, mayOwn bool) {
	m := &fsmpb.Member{JoinedSeq: seq, Direct: rec.Kind == DirectRoom}
	setMarker(m, rec, max(seq, former.GetReadSeq()))
	m.ByStranger = m.Direct && account != rec.Creator
	rec.Members++
	rec.WasLarge = rec.WasLarge || rec.Members > MaxVisibleMembers
	isArchived := t.joinsArchived(rec, account)
	if !isArchived {
		t.listActive(room, rec, account, m)
	}

	if former != nil {
		t.markThreadsRead(account, room)
		m.Role = former.Role
		m.RestrictedBy = former.RestrictedBy
		m.SentTimeMs = former.SentTimeMs
		m.Inviter = former.Inviter
		m.InviterOffset = former.InviterOffset
		m.Payer = former.Payer
		m.FirstIndex = t.firstIndexOf(former)
		m.AppearedIndex = former.AppearedIndex
		m.SentSeq = former.SentSeq
		m.OwnSeq = former.OwnSeq
		m.Acquainted = former.Acquainted
		m.InvitationTimeMs = former.InvitationTimeMs
		m.Settings = former.Settings
		m.SettingsIndex = former.SettingsIndex
		m.SettingsNumber = former.SettingsNumber
		m.RestrictionIndex = former.RestrictionIndex
		m.RestrictionNumber = former.RestrictionNumber
		m.MuteTimeMs = former.MuteTimeMs
		m.BanTimeMs = former.BanTimeMs
		changed := lastChange(former)
		m.ChangeIndex = changed.Index
		m.ChangeNumber = changed.Number
	}

	if !m.Direct && kindOf(t.reader.account(account)) == Bot {
		m.AppearedIndex = appearedAlways
	}

	switch {
	case rec.Kind == DirectRoom:
	case mayOwn && rec.Owner == 0 && !rec.Keyed && t.mayInherit(account, m) && !hasHiddenHistory(rec):
		rec.Owner = account
		t.storeRole(room, account, m, RoleModerator)
	case m.Role != RoleReader: // a silenced account stays silenced if it leaves and returns
		t.storeRole(room, account, m, RoleMember)
	}

	p := t.recordMember(room, rec, account, m)
	m.Index = p.Index
	m.Number = p.Number
	m.ChangeIndex = 0
	m.ChangeNumber = 0
	m.ReadIndex = p.Index
	m.ReadNumber = p.Number

	t.putMemberRecord(memberKey(account, room), m)
	t.set(rosterKey(room, account), nil)
	if !m.Direct {
		t.set(seniorityKey(room, cursor.At(m.Index, m.Number), account), nil)
		t.set(joinedRoomKey(account, room), nil)
		t.noteMembership(account, room)
	}
	if mayBeShown(m) {
		t.set(appearedKey(room, account), nil)
	}
	if isArchived {
		t.setArchived(room, rec, account, m, true)
	}
	t.putRoom(room, rec, p)
}

// firstIndexOf returns the FirstIndex for an account that joins a room or writes
// there. Members who have left before that index have not met the account, even
// if it was already banned or invited.
func (t *tx) firstIndexOf(m *fsmpb.Member) uint64 {
	if t.batch.meta.Level >= 3 && hasOnlyRole(m) {
		return t.batch.meta.Index
	}
	return m.FirstIndex
}

// hasHiddenHistory reports whether a room hides messages from a new member. As
// the owner, the member could change that rule.
func hasHiddenHistory(rec *fsmpb.Room) bool {
	return rec.Rules.GetHideHistory() && rec.LastSeq > 0
}

// removeMember ends the membership of an account in a room. r is its new role. A
// private room is deleted with its last member.
func (t *tx) removeMember(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member, r Role) {
	p := t.endMembership(room, rec, account, m, r)
	if isAbandoned(rec) {
		t.deleteAbandoned(room, rec)
	}
	t.putRoom(room, rec, p)
}

// endMembership is removeMember without the deletion of the room. The caller
// writes the record of the room with the returned position.
func (t *tx) endMembership(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member, r Role) Position {
	t.forgetArchiveState(room, rec, account, m)
	t.remove(seniorityKey(room, cursor.At(m.Index, m.Number), account))
	t.remove(joinedRoomKey(account, room))
	m.Left = true
	rec.Members--
	if m.Role != RoleReader || r != RoleNone {
		t.storeRole(room, account, m, r)
	}

	p := t.recordMember(room, rec, account, m)
	m.Index = p.Index
	m.Number = p.Number
	m.ChangeIndex = 0
	m.ChangeNumber = 0
	t.putMemberRecord(memberKey(account, room), m)
	t.remove(rosterKey(room, account))
	if mayBeShown(m) {
		t.remove(appearedKey(room, account))
	}

	if account == rec.Owner {
		rec.Owner = 0
		next := t.nextOwner(room, account)
		if m := t.member(next, room); m != nil {
			p = t.makeOwner(room, rec, next, m)
		}
	}
	return p
}

// updateMember writes a Member record with another role and announces the
// change. The caller writes the record of the room with the returned position.
func (t *tx) updateMember(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) Position {
	p := t.recordMember(room, rec, account, m)
	m.ChangeIndex = p.Index
	m.ChangeNumber = p.Number
	t.putMemberRecord(memberKey(account, room), m)
	return p
}

// putMemberRecord writes a Member or Follower record. The actor pays for a new
// record, even for that of another account. Invitations and mentions could
// otherwise use up the quota of their victim.
func (t *tx) putMemberRecord(k []byte, m *fsmpb.Member) {
	if m.Payer == 0 && !t.has(k) {
		m.Payer = t.payer()
		m.FirstIndex = t.batch.meta.Index
		if k[0] == keyMember {
			t.noteMembership(parseIDKey(k), parseMemberKey(k))
		}
	}
	if m.Left && t.batch.meta.Level >= 4 { // the others are in the lists of members and followers
		room := lastNumber(k)
		t.noteRemnant(room, t.room(room), memberKey(parseIDKey(k), room))
	}
	t.put(k, m)
}

// recordMember announces that a membership has changed. m is the new state,
// which still has the position of the previous change. Each change of a role
// passes here, so this is where the invitations of the account end with its
// right. rec has the new number of members. The caller writes m afterwards.
func (t *tx) recordMember(room uint64, rec *fsmpb.Room, account uint64, m *fsmpb.Member) Position {
	member := t.memberView(rec, account, m)
	t.updateInviter(room, rec, m, member.Role)
	t.noteLargeRoom(room, rec, account, m)

	e := Event{Kind: MemberChanged, Room: room, Account: account, Name: member.Name, Object: member}
	e.AccountOnly = hidesMemberEvents(rec.Members)
	var p Position
	old := lastChange(m)
	if e.AccountOnly {
		p = t.emit(e)
		// Each scan of the index would have to skip a needless deletion.
		if k := roomEventKey(room, old); old != (Position{}) && t.has(k) {
			t.remove(k)
		}
	} else {
		p = t.recordChange(room, newMemberChange(account), old, e)
	}
	t.addMemberEffect(room, account, member.Role)

	// A subscription reads only the indexes of active rooms, so it needs an
	// entry of the account to find any other change.
	if old != (Position{}) {
		t.remove(accountEventKey(account, old))
	}
	if m.Left || (e.AccountOnly && !m.Archived) {
		t.put(accountEventKey(account, p), &fsmpb.AccountEvent{
			Change: &fsmpb.AccountEvent_Membership{Membership: room},
			TimeMs: t.batch.meta.TimeMs,
		})
	}
	return p
}

func newMemberChange(account uint64) *fsmpb.RoomEvent {
	return &fsmpb.RoomEvent{Change: &fsmpb.RoomEvent_Member{Member: account}}
}

// lastChange returns the position at which a membership changed last.
func lastChange(m *fsmpb.Member) Position {
	if m.ChangeIndex != 0 {
		return cursor.At(m.ChangeIndex, m.ChangeNumber)
	}
	return cursor.At(m.Index, m.Number)
}

// member returns nil if the account never had a role in the room. Invited and
// banned accounts have a record, too. A suspended invitation gives no role, nor
// does a void one that has not been removed yet.
func (r *reader) member(account, room uint64) *fsmpb.Member {
	m := r.storedMember(account, room)
	if m.GetRole() == RoleInvited && (r.isVoid(room, m) || r.hasDisabledInviter(m)) {
		m = proto.CloneOf(m) // see readRecord
		m.Role = 0
	}
	return m
}

func (r *reader) storedMember(account, room uint64) *fsmpb.Member {
	return readRecord(r, r.lookupMemberKey(account, room), (*recordMemory).newMember)
}

func (t *tx) actorMembership(room uint64) (*fsmpb.Room, *fsmpb.Member, *Result) {
	return t.membership(t.account, room)
}

// membership returns a room and the membership of an account, or a rejection if
// the account is not a member. A room that the account may not see is rejected
// in the same way as a room that does not exist.
func (r *reader) membership(account, room uint64) (*fsmpb.Room, *fsmpb.Member, *Result) {
	rec := r.room(room)
	m := r.member(account, room)
	return rec, m, checkMember(rec, m)
}

// checkMember returns a rejection if m, which may be nil, is not the record of
// a current member of a room.
func checkMember(rec *fsmpb.Room, m *fsmpb.Member) *Result {
	switch {
	case !isVisible(rec, m):
		return newRejection(fsmpb.Reason_REASON_NO_SUCH_ROOM)
	case m == nil || m.Left: // also if the account is banned or invited
		return newRejection(fsmpb.Reason_REASON_NOT_MEMBER)
	default:
		return nil
	}
}

// isVisible reports whether an account may know that a room exists. m is its
// Member record, or nil.
func isVisible(rec *fsmpb.Room, m *fsmpb.Member) bool {
	switch {
	case rec == nil || rec.DeleteTimeMs != 0:
		return false
	case rec.Kind == PublicRoom:
		return true
	default:
		return m != nil && (!m.Left || m.Role == RoleInvited)
	}
}

// RoomsOf returns the IDs of the active rooms of an account, and of the threads
// that it follows.
func (v *View) RoomsOf(account uint64) ([]uint64, error) {
	return append(v.activeRoomIDs(account), v.followedThreads(account)...), v.err
}

// KnowsRoom reports whether an account is or was a member of a room, or was
// invited to it or restricted in it.
func (v *View) KnowsRoom(account, room uint64) (bool, error) {
	m := v.member(account, room)
	return m != nil && !hasOnlyLift(m), v.err
}

// hasOnlyLift reports whether a Member record only has the time of a command that
// found no restriction to lift. Its account was not told of that command.
func hasOnlyLift(m *fsmpb.Member) bool {
	return hasOnlyRole(m) && m.ChangeIndex == 0 && m.RestrictionIndex == 0
}

// Member is the data of a member that a View returns.
type Member struct {
	Account uint64
	Name    string // empty if the account is deleted
	ReadSeq uint64 // 0 if the account hides its read markers, or is deleted
	Role    Role
	// Archived is true if the account has the room in its archive. Other
	// accounts must not learn that.
	Archived bool
}

func (r *reader) memberView(rec *fsmpb.Room, account uint64, m *fsmpb.Member) Member {
	a := r.account(account)
	member := Member{Account: account, Name: a.GetName(), Role: roleOf(rec, account, m), Archived: m.GetArchived()}
	if !a.GetHideReadMarkers() && !a.GetDeleted() {
		member.ReadSeq = m.GetReadSeq()
	}
	return member
}

// JoinedAt returns the position at which a member has joined a room, or the
// parent of a thread. For a former member, it is the position of the departure.
func (v *View) JoinedAt(account, room uint64) Position {
	if parent := v.room(room).GetParent(); parent != 0 {
		room = parent
	}
	m := v.member(account, room)
	return cursor.At(m.GetIndex(), m.GetNumber())
}

// Members calls f for each member of a room whose account ID is greater than
// above, sorted by ID, until f returns false. With a role, it calls f only for
// the accounts with this role, which may also be invited or banned. It examines
// at most limit members. next is the value of above for the following call, and
// 0 at the end.
func (v *View) Members(room, above uint64, role Role, limit int, f func(Member) bool) (next uint64, err error) {
	return v.Viewer(Host, SeesEverybody).Members(room, above, role, limit, f)
}

// Members is [View.Members] without the accounts that the room hides from the
// viewer. It does not check whether the viewer may list the room at all.
func (w *Viewer) Members(room, above uint64, role Role, limit int, f func(Member) bool) (next uint64, err error) {
	return w.SearchMembers(room, above, role, limit, nil, f)
}

// SearchMembers is [Viewer.Members] for the members who match. limit counts only
// these.
func (w *Viewer) SearchMembers(
	room, above uint64, role Role, limit int, q *NameQuery, f func(Member) bool,
) (next uint64, err error) {
	v := w.view
	rec := v.room(room)
	if rec == nil {
		return 0, v.err
	}
	own := cmp.Or(v.member(w.account, room), noMember)
	hidesAudience := !w.sight.shows(rec, own, silentMember)

	prefix := rosterPrefix(room)
	switch stored := min(role, RoleModerator); { // the owner is in the list of the moderators
	case hidesAudience && (role == RoleInvited || role == RoleBanned): // such a room lists only present members
		return 0, v.err
	case hidesAudience: // neither the work nor next may depend on the audience
		prefix = appearedPrefix(room)
	case isListed(stored):
		prefix = rolePrefix(room, stored)
	}

	return v.searchAccounts(q).scanIDs(prefix, above, limit, func(account uint64) bool {
		m := v.member(account, room)
		if m == nil || (role != 0 && roleOf(rec, account, m) != role) || !w.sight.shows(rec, own, m) {
			return true
		}

		member := v.memberView(rec, account, m)
		if m.Left && member.Name == "" { // the ban or the invitation of a deleted account
			return true
		}
		if account != w.account && !w.sight.showsFully(rec, own, m) { // the marker would show when the member is reading
			member.ReadSeq = 0
		}
		return f(member)
	})
}
