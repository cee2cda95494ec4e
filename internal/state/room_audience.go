package state

import (
	"cmp"
	"math"

	"example.com/chat/internal/state/fsmpb"
)

// An application puts all its customers into a room for announcements, or lets
// any visitor watch a live event. The list of members would then be the list of
// customers. So such a room hides its audience: the members who have not
// appeared in it. A member appears by sending a message, by reacting, or by
// being mentioned.

// hasAudience reports whether a room, which may be nil, has ever had more than
// MaxVisibleMembers members, or rules under which ordinary members only read.
// It stays true, because the end of a live event, or an hour for questions,
// must not introduce everybody who has been watching.
func hasAudience(rec *fsmpb.Room) bool {
	return rec.GetWasLarge() || rec.GetHadAudience() || isReadOnly(rec.GetRules())
}

// isReadOnly reports whether rules keep ordinary members from sending.
func isReadOnly(rules *Rules) bool { return rules.GetSend() > RoleMember }

// Sight says how much an account learns about the other members of its rooms.
// It depends on the options of a node, so the handler chooses it for each call.
type Sight uint8

const (
	// SeesNoAudience sees all members of most rooms. In a room with an audience,
	// it sees only those who have appeared, unless the account is a moderator.
	SeesNoAudience Sight = iota

	// SeesMembers sees all members of the account's rooms.
	SeesMembers

	// SeesEverybody is the sight of the application, for which nobody is a
	// stranger.
	SeesEverybody
)

// shows reports whether a room shows an account to a viewer who has a role
// there. own and other are their Member records. Each method and each event that
// names members of a room asks here.
func (s Sight) shows(rec *fsmpb.Room, own, other *fsmpb.Member) bool {
	switch {
	case s.showsFully(rec, own, other):
		return true
	case own.Left, rec.DeleteTimeMs != 0: // the viewer cannot read the room
		return false
	case rec.Rules.GetHideHistory():
		return other.AppearedIndex >= own.Index || other.SentSeq > own.JoinedSeq
	default:
		return other.AppearedIndex != 0
	}
}

// showsFully reports whether a room shows an account as a room without an audience
// does: with its presence and its read marker, and even if it has not appeared.
func (s Sight) showsFully(rec *fsmpb.Room, own, other *fsmpb.Member) bool {
	return s.showsEverybody(rec, own) || (own.Acquainted && other.Acquainted && !own.Left && rec.DeleteTimeMs == 0)
}

// showsEverybody reports whether a room has no audience that it hides from a
// viewer.
func (s Sight) showsEverybody(rec *fsmpb.Room, own *fsmpb.Member) bool {
	isModerator := !own.Left && own.Role == RoleModerator // the owner is stored as one
	return s != SeesNoAudience || !hasAudience(rec) || isModerator
}

// MayHideMembers reports whether a room hides any member from any viewer. If
// not, no call of [Viewer.HidesMember] is needed for its events.
func (v *View) MayHideMembers(room uint64) bool { return hasAudience(v.room(room)) }

// HidesMember reports whether the room of a MemberChanged hides its account from
// the viewer. The view keeps any error.
func (w *Viewer) HidesMember(e *Event) bool {
	v := w.view
	own := cmp.Or(v.member(w.account, e.Room), noMember)
	other := cmp.Or(v.member(e.Account, e.Room), noMember)
	return e.Account != w.account && !w.sight.shows(v.room(e.Room), own, other)
}

// These records are never changed.
var (
	// silentMember is a present member who has not appeared. A room that shows
	// such a member shows all its present members.
	silentMember = &fsmpb.Member{}

	// noMember stands for a missing record.
	noMember = &fsmpb.Member{Left: true}
)

// appearedAlways is the AppearedIndex of a bot. A bot is not a customer, and
// users must be able to mention it before it has said anything.
const appearedAlways = math.MaxUint64

// mayBeShown reports whether a present member is in the list at appearedPrefix.
func mayBeShown(m *fsmpb.Member) bool { return m.AppearedIndex != 0 || m.Acquainted }

// recordAcquaintances stores that the members of a room have seen each other,
// before its rules give it an audience. Closing a conversation then takes nobody
// out of it. The room has at most MaxVisibleMembers members.
func (t *tx) recordAcquaintances(room uint64) {
	for _, account := range t.lastNumbers(rosterPrefix(room)) {
		if m := t.member(account, room); m != nil && !m.Left {
			m.Acquainted = true
			t.put(memberKey(account, room), m)
			t.set(appearedKey(room, account), nil)
		}
	}
}

// recordAppearance stores that a message or a reaction names the account of an
// access. Only a room with a hidden history needs more than the first
// appearance, because a later member cannot read the earlier ones.
func (t *tx) recordAppearance(a *access) {
	m := a.parentMember
	isKnown := m.AppearedIndex != 0 && !a.parent.Rules.GetHideHistory()
	if a.account == 0 || a.parent.Kind == DirectRoom || isKnown || m.AppearedIndex >= t.batch.meta.Index {
		return
	}

	room := cmp.Or(a.rec.Parent, a.room)
	if m.AppearedIndex == 0 && !m.Left {
		t.set(appearedKey(room, a.account), nil)
	}
	m.AppearedIndex = t.batch.meta.Index
	t.putMemberRecord(memberKey(a.account, room), m)
}

// recordSender is recordAppearance for the next message of a room or a thread.
// Whoever can read that message sees its sender, and can block it. An erasure
// reads a room only up to the last message that is recorded like this. The
// caller must call putMember.
func (t *tx) recordSender(a *access) {
	isRaised := a.raiseSentSeq(cmp.Or(a.rec.RootSeq, a.rec.LastSeq+1))
	if isRaised && a.isThread() {
		t.putMemberRecord(memberKey(a.account, a.rec.Parent), a.parentMember)
	}
	t.recordAppearance(a)
}

// raiseSentSeq reports whether it has changed the Member record of the room.
func (a *access) raiseSentSeq(seq uint64) bool {
	if a.account == 0 || a.parent.Kind == DirectRoom || seq <= a.parentMember.SentSeq {
		return false
	}
	a.parentMember.SentSeq = seq
	return true
}

// sightOf returns the sight of the actor of a command with hide_audience.
func sightOf(hideAudience bool) Sight {
	if hideAudience {
		return SeesNoAudience
	}
	return SeesMembers
}

// hidesFromActor reports whether a room hides the account of an access from the
// actor.
func (t *tx) hidesFromActor(a *access, sight Sight) bool {
	if sight != SeesNoAudience {
		return false
	}

	own := cmp.Or(t.member(t.account, cmp.Or(a.rec.Parent, a.room)), noMember)

	// Below level 3, a room hides a present member only while it is large.
	hasShrunk := a.parent.Members <= MaxVisibleMembers && !own.Left
	if t.batch.meta.Level < 3 && (!a.parent.WasLarge || hasShrunk) {
		return false
	}
	return a.account != t.account && !sight.shows(a.parent, own, a.parentMember)
}
