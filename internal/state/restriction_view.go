package state

import (
	"cmp"
	"iter"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state/fsmpb"
)

// Clock tells the time of the cluster, in milliseconds since 1970.
type Clock interface{ NowMS() int64 }

// SetClock lets the view omit the restrictions that have ended since the last
// log entry.
func (v *View) SetClock(c Clock) { v.clock = c }

// Restriction is a mute or a ban that is in force. The zero value stands for
// none.
type Restriction struct {
	RestrictionID
	User         string
	EndTimeMS    int64 // 0 without an end
	Reason       string
	CreateTimeMS int64 // 0 for a ban without a record

	// The restricted user does not learn the fields below.

	Moderator string // empty for the application, and if the account is deleted
	Rank      Role   // the lowest role that can lift the restriction
}

// ownRestriction returns what an account learns about its ban, or else its
// mute, in a room or everywhere. It omits a ban without a record.
func (r *reader) ownRestriction(room, account uint64) Restriction {
	return cmp.Or(r.describeOwn(RestrictionID{room, Ban, account}), r.describeOwn(RestrictionID{room, Mute, account}))
}

// restrictionOfMember is ownRestriction, without a read if the account has
// never been restricted in the room. m may be nil.
func (r *reader) restrictionOfMember(room, account uint64, m *fsmpb.Member) Restriction {
	if m.GetRestrictionIndex() == 0 {
		return Restriction{}
	}
	return r.ownRestriction(room, account)
}

// describeOwn returns a restriction as its user sees it. A moderator whom the
// user blocks must not reach that user with a reason.
func (r *reader) describeOwn(id RestrictionID) Restriction {
	rec := r.restrictionInForce(id)
	if rec == nil {
		return Restriction{}
	}

	own := r.restrictionView(id, rec)
	own.Moderator = ""
	own.Rank = 0
	if rec.Rank != roleOperator && r.blocks(id.Account, rec.Moderator) {
		own.Reason = ""
	}
	return own
}

func (r *reader) restrictionView(id RestrictionID, rec *fsmpb.Restriction) Restriction {
	return Restriction{
		RestrictionID: id,
		User:          r.accountName(id.Account),
		EndTimeMS:     rec.GetEndTimeMs(),
		Reason:        rec.GetReason(),
		CreateTimeMS:  rec.GetCreateTimeMs(),
		Moderator:     r.accountName(rec.GetModerator()),
		Rank:          rec.GetRank(),
	}
}

// Restriction returns a restriction as a caller with a rank sees it, who is a
// moderator of its room or an operator. The view keeps its errors.
func (v *View) Restriction(id RestrictionID, rank Role) Restriction {
	rec := v.restriction(id)
	out := v.restrictionView(id, rec)
	switch {
	case id.Kind == Mute:
	case id.Room != Everywhere:
		out.Rank = rankOfBan(v.member(id.Account, id.Room))
	case v.account(id.Account).GetDisabled():
		out.Rank = roleOperator
	}

	hasPlace := id.Room == Everywhere || isManaged(v.room(id.Room))
	if out.Rank == 0 || out.User == "" || !hasPlace || v.hasEnded(rec) {
		return Restriction{}
	}
	if rec.GetRank() == roleOperator && rank < roleOperator {
		out.Reason = ""
		out.Moderator = ""
	}
	return out
}

// RankOfOperator is the rank of operators and of the application.
const RankOfOperator = roleOperator

// ModeratorRank returns the role of an account in a room or thread, or an error
// if it is not a moderator there. action completes the sentence "only
// moderators can".
func (v *View) ModeratorRank(account, room uint64, action string) (Role, error) {
	a, rejection := v.access(account, room)
	if rejection == nil && a.role < RoleModerator {
		rejection = needsRole(RoleModerator, action)
	}
	return a.role, cmp.Or(v.err, Err(rejection))
}

// RestrictionQuery selects the restrictions of [View.Restrictions]. Without a
// room and an account, it selects all that have a record.
type RestrictionQuery struct {
	Room, Account uint64 // 0 for all
	Rank          Role   // as for [View.Restriction]
}

// Restrictions calls f for each restriction in force that comes after an ID,
// until f returns false. It examines at most limit IDs. next is the value of
// after for the following call. The zero value stands for both the beginning
// and the end.
func (v *View) Restrictions(
	q RestrictionQuery, after RestrictionID, limit int, f func(Restriction) bool,
) (next RestrictionID, err error) {
	if q.Room != 0 && !isManaged(v.room(q.Room)) {
		return next, cmp.Or(v.err, chaterr.ErrNoSuchRoom)
	}

	for id := range v.restrictionCandidates(q, after) {
		if compareRestrictionIDs(id, after) <= 0 {
			continue
		}
		if limit <= 0 {
			return next, v.err
		}

		next = id
		limit--
		if r := v.Restriction(id, q.Rank); r.Kind != 0 && !f(r) {
			limit = 0
		}
	}
	return RestrictionID{}, v.err
}

func compareRestrictionIDs(a, b RestrictionID) int {
	return cmp.Or(cmp.Compare(a.Room, b.Room), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Account, b.Account))
}

// restrictionCandidates yields IDs in order, among which are those of all
// selected restrictions from an ID on.
func (v *View) restrictionCandidates(q RestrictionQuery, from RestrictionID) iter.Seq[RestrictionID] {
	return func(yield func(RestrictionID) bool) {
		scan := func(lower, prefix []byte, visit func(k []byte) bool) (more bool) {
			more = true
			v.scan(lower, prefixEnd(prefix), func(k, _ []byte) bool {
				more = visit(k)
				return more
			})
			return more
		}
		yieldRecord := func(k []byte) bool { return yield(parseRestrictionKey(k)) }
		yieldBan := func(k []byte) bool { return yield(RestrictionID{q.Room, Ban, parseRoleKey(k)}) }
		yieldKinds := func(room uint64) bool {
			return yield(RestrictionID{room, Mute, q.Account}) && yield(RestrictionID{room, Ban, q.Account})
		}

		switch {
		case q.Room != 0 && q.Account != 0:
			yieldKinds(q.Room)
		case q.Account != 0:
			if yieldKinds(Everywhere) {
				yieldRoom := func(k []byte) bool { return yieldKinds(parseMemberKey(k)) }
				scan(memberKey(q.Account, from.Room), memberPrefix(q.Account), yieldRoom)
			}
		case q.Room == 0:
			scan(restrictionKey(from), kindPrefix(keyRestriction), yieldRecord)
		case from.Kind == Ban: // the list of the role also has the bans without a record
			scan(roleKey(q.Room, RoleBanned, from.Account), rolePrefix(q.Room, RoleBanned), yieldBan)
		default:
			first := restrictionKey(RestrictionID{q.Room, Mute, from.Account})
			if scan(first, restrictionPrefix(q.Room, Mute), yieldRecord) {
				scan(rolePrefix(q.Room, RoleBanned), rolePrefix(q.Room, RoleBanned), yieldBan)
			}
		}
	}
}

// DisabledError returns the error for the calls of a disabled account.
func (a Account) DisabledError() error {
	rejection := newRejection(fsmpb.Reason_REASON_ACCOUNT_DISABLED)
	if r := a.Restriction; r.Kind == Ban {
		rejection.Restriction = &fsmpb.RestrictionNotice{EndTimeMs: r.EndTimeMS, Reason: r.Reason}
	}
	return Err(rejection)
}

// ExplainBan adds an account's ban to an error that denies it a room, which is
// named by its ID or its key. A private room stays hidden unless the ban has a
// record, whose event has already told the account.
func (v *View) ExplainBan(err error, account, room uint64, key string) error {
	if key != "" {
		room = v.readID(keyedRoomKey(key))
	}
	rec := v.room(room)
	if !isManaged(rec) || v.member(account, room).GetRole() != RoleBanned {
		return err
	}

	own := v.describeOwn(RestrictionID{room, Ban, account})
	if own.Kind == 0 && rec.Kind != PublicRoom {
		return err
	}
	return newRestrictionError(err, &fsmpb.RestrictionNotice{Room: room, EndTimeMs: own.EndTimeMS, Reason: own.Reason})
}
