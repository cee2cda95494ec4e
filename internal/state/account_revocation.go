package state

import "example.com/chat/internal/state/fsmpb"

// revocation is the cleanup after a user has lost a right. Its fields say what
// it cleans up:
//
//   - room and account: the reactions of the banned account;
//   - only room: the void, suspended and resumed invitations;
//   - only account: the rooms of the disabled, enabled or deleted account that
//     revokeInRooms has not reached.
//
// This work has no limit. So the command that ends the right does the first
// step, which is nearly always all, and the leader continues with
// CleanRevocation.
type revocation struct{ room, account uint64 }

// maxRevoked is the number of invitations, and that of messages, which one
// command examines for its revocations. Each can cause an event.
const maxRevoked = 100

// revoke adds a revocation that begins after the other writes of the command.
// The caller may therefore keep its copies of records.
func (t *tx) revoke(r revocation) {
	if n := len(t.revocations); n == 0 || t.revocations[n-1] != r {
		t.revocations = append(t.revocations, r)
	}
}

// startRevocations carries out the first step of the command's revocations.
func (t *tx) startRevocations() {
	invitations := maxRevoked
	messages := maxRevoked
	for _, r := range t.revocations {
		if r.account == 0 {
			invitations -= t.advanceRevocation(r, 0, invitations)
		} else {
			messages -= t.advanceRevocation(r, 0, messages)
		}
	}
}

// cleanRevocation carries out the next step of a revocation. It has no effect
// if the revocation is finished.
func (t *tx) cleanRevocation(c *CleanRevocation) *Result {
	switch r := (revocation{c.Room, c.Account}); {
	case !t.has(revocationKey(r.room, r.account)):
	case r.room != 0:
		t.advanceRevocation(r, t.details(c.Room).NextInvited, maxRevoked)
	default:
		if a := t.reader.account(r.account); a != nil {
			a.NextRevokedRoom = t.revokeInRooms(r.account, a.NextRevokedRoom, a.Deleted)
			t.put(accountKey(r.account), a)
		}
	}
	return &Result{}
}

// maxRevokedRooms is the number of rooms that one call of revokeInRooms
// examines.
const maxRevokedRooms = 1000

// revokeInRooms takes a deleted account out of its rooms, or else revises the
// invitations of an account that is disabled or enabled. It begins with the room
// first. If rooms are left, it lists a revocation and returns the next room,
// which the caller stores in the record of the account.
func (t *tx) revokeInRooms(account, first uint64, isDeleted bool) (next uint64) {
	prefix := joinedRoomPrefix(account)
	if isDeleted {
		prefix = memberPrefix(account) // which also has the direct rooms
	}

	var rooms []uint64
	t.scan(appendNumbers(prefix, first), prefixEnd(prefix), func(k, _ []byte) bool {
		room := lastNumber(k)
		if len(rooms) == maxRevokedRooms {
			next = room
			return false
		}
		rooms = append(rooms, room)
		return true
	})

	for _, room := range rooms {
		rec := t.room(room)
		m := t.member(account, room)
		if isDeleted && m.GetRestrictionIndex() != 0 {
			t.removeRestrictions(room, account)
		}

		switch {
		case rec == nil || m == nil: // t.err has the reason
		case isDeleted && rec.Kind != DirectRoom && t.batch.meta.Level >= 3:
			t.leaveAsDeleted(room, rec, account, m)
		case m.Left:
		case rec.Kind == DirectRoom:
			t.abandonDirectRoom(room, rec, account)
		case isDeleted:
			t.removeMember(room, rec, account, m, RoleNone)
		case m.InviterRole == 0: // it has sent no invitations
		case t.batch.meta.Level >= 3:
			t.revoke(revocation{room: room})
		default:
			t.voidInvitations(room, m)
			t.putMemberRecord(memberKey(account, room), m)
		}
	}

	t.listRevocation(revocation{account: account}, next != 0)
	return next
}

// abandonDirectRoom deletes a direct room that ends with a deleted account.
func (t *tx) abandonDirectRoom(room uint64, rec *fsmpb.Room, account uint64) {
	if t.endsWith(rec, account) {
		t.removeRoom(room, rec)
	}
}

// endsWith reports whether the deletion of an account deletes its direct room: the
// other account cannot read the room, and the room keeps no record.
func (r *reader) endsWith(rec *fsmpb.Room, account uint64) bool {
	peer := directPeer(rec, account)
	hasReader := peer != account && r.activeAccount(peer) != nil
	return !hasReader && !rec.KeepsVersions && rec.DeleteTimeMs == 0
}

// advanceRevocation examines up to limit messages, or invitations from the
// account firstInvited on. It lists the revocation if more are left.
func (t *tx) advanceRevocation(r revocation, firstInvited uint64, limit int) (examined int) {
	var more bool
	if r.account == 0 {
		examined, more = t.reviseInvitations(r.room, firstInvited, limit)
	} else {
		examined, more = t.removeBannedReactions(r.room, r.account, limit)
	}
	t.listRevocation(r, more)
	return examined
}

// listRevocation records whether the leader must continue a revocation.
func (t *tx) listRevocation(r revocation, isUnfinished bool) {
	k := revocationKey(r.room, r.account)
	if isUnfinished {
		t.set(k, nil)
	} else if t.has(k) {
		t.remove(k)
	}
}

// Revocations returns the next command for each unfinished revocation: rooms
// that still have void invitations, or reactions of a banned account, and
// disabled or deleted accounts with many rooms.
func (v *View) Revocations() (commands []*CleanRevocation, err error) {
	v.scanPrefix(revocationPrefix(), func(k, _ []byte) bool {
		room, account := parseRevocationKey(k)
		commands = append(commands, &CleanRevocation{Room: room, Account: account})
		return true
	})
	return commands, v.err
}

// UnfinishedRevocations returns those of some commands that [View.Revocations]
// still contains.
func (v *View) UnfinishedRevocations(commands []*CleanRevocation) (unfinished []*CleanRevocation, err error) {
	for _, c := range commands {
		if v.has(revocationKey(c.Room, c.Account)) {
			unfinished = append(unfinished, c)
		}
	}
	return unfinished, v.err
}
