package state

import (
	"cmp"

	"example.com/chat/internal/state/fsmpb"
)

// Viewer decides what one account may know about other accounts. Anybody can
// create an account and guess names, so users who share no room learn only what
// they need to recognize a user. A Viewer is valid as long as its View.
type Viewer struct {
	view    *View
	account uint64
	sight   Sight
}

// Viewer returns the Viewer for an account.
func (v *View) Viewer(account uint64, sight Sight) *Viewer {
	return &Viewer{view: v, account: account, sight: sight}
}

// Account returns the account of the viewer.
func (w *Viewer) Account() uint64 { return w.account }

// Sees reports whether the viewer may know the custom data of an account, and
// whether it may know when the account is or was online.
func (w *Viewer) Sees(account uint64) (data, presence bool, err error) {
	v := w.view
	if account == w.account {
		return true, true, v.err
	}

	data = w.sight == SeesEverybody || w.sharesDirectRoom(account) || w.sharesNamedRoom(account)
	presence = data && !v.account(w.account).GetHidePresence() && !v.account(account).GetHidePresence() &&
		!v.blocks(account, w.account)
	return data && v.err == nil, presence && v.err == nil, v.err
}

// sharesDirectRoom reports whether an account takes part in its direct room
// with the viewer. Anybody can open such a room, so the room counts only if the
// account has opened it, or has read or sent a message in it.
func (w *Viewer) sharesDirectRoom(account uint64) bool {
	v := w.view
	room := v.readID(directKey(w.account, account))
	if room == 0 {
		return false
	}
	m := v.member(account, room)
	return m.GetOpened() || m.GetReadSeq() > 0 || m.GetOwnSeq() > 0 || v.room(room).GetCreator() == account
}

// sharesNamedRoom reports whether the viewer and an account are members of the
// same public or private room, which shows the account fully to the viewer.
func (w *Viewer) sharesNamedRoom(account uint64) bool {
	for room := range w.sharedRooms(joinedRooms, account) {
		if w.seesFully(room, account) && w.view.has(joinedRoomKey(account, room)) {
			return true
		}
	}
	return false
}

// seesFully is [Sight.showsFully] for a room of the viewer.
func (w *Viewer) seesFully(room, account uint64) bool {
	rec, own, rejection := w.view.membership(w.account, room)
	if rejection != nil {
		return false
	}

	other := silentMember
	if own.Acquainted {
		other = cmp.Or(w.view.member(account, room), noMember)
	}
	return w.sight.showsFully(rec, own, other)
}

// HasMet reports whether the viewer and an account share a room, or have shared
// one. A former member counts, because its messages remain in the room. The
// audience that a room hides does not count.
func (w *Viewer) HasMet(account uint64) (bool, error) {
	v := w.view
	if w.sight == SeesEverybody || account == w.account || v.readID(directKey(w.account, account)) != 0 {
		return true, v.err
	}
	if v.blocks(w.account, account) { // the block can outlast their room
		return true, v.err
	}

	for room := range w.sharedRooms(knownRooms, account) {
		if w.hasMetIn(room, account) {
			return true, v.err
		}
	}
	return false, v.err
}

// hasMetIn reports whether a room shows an account to the viewer, or has done so
// before the viewer has left.
func (w *Viewer) hasMetIn(room, account uint64) bool {
	other := w.view.member(account, room)
	if other == nil {
		return false
	}

	rec := w.view.room(room)
	switch own := w.view.member(w.account, room); {
	case rec == nil: // a forgotten room no longer says whether it had an audience
		return false
	case own == nil, !w.sight.shows(rec, own, other):
		return false
	case isOutsider(other): // only for those who can end its ban
		role := roleOf(rec, w.account, own)
		return other.Role == RoleBanned && role >= max(other.RestrictedBy, RoleModerator)
	case !own.Left, own.Role == RoleInvited:
		return true
	default: // Index is the departure, or 0 if the viewer was never a member
		return !hasOnlyRole(other) && other.FirstIndex < own.Index
	}
}

// isOutsider reports whether a Member record stands only for a ban, or for an
// invitation that has ended.
func isOutsider(m *fsmpb.Member) bool { return hasOnlyRole(m) && m.Role != RoleInvited }

// hasOnlyRole reports whether an account has been banned, muted or invited, but
// has neither been a member nor sent a message. The record of an imported
// author has no change.
func hasOnlyRole(m *fsmpb.Member) bool {
	hasChange := m.ChangeIndex != 0 || m.MuteTimeMs != 0 || m.BanTimeMs != 0
	return m.Index == 0 && m.PostedIndex == 0 && m.SentSeq == 0 && hasChange
}
