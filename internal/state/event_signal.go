package state

import (
	"cmp"
)

// MaxSignalMembers is the number of members up to which a room has signals,
// such as the news that a member is typing. Signals do not pass through the
// log. The state only decides who may send and receive them.
const MaxSignalMembers = 100

// CheckSignal returns an error if an account may not send signals to a room.
// Otherwise it returns the room whose members may receive the signals: the
// parent of a thread, or else the room itself.
func (v *View) CheckSignal(account, room uint64) (parent uint64, err error) {
	a, rejection := v.access(account, room)
	if rejection == nil {
		rejection = v.checkMutedSignal(&a)
	}

	switch {
	case v.err != nil:
		return 0, v.err
	case rejection != nil:
		return 0, Err(rejection)
	case !a.maySend():
		return 0, Err(needsRole(a.roleToSend(), "send messages or signals"))
	case a.parent.Members > MaxSignalMembers:
		return 0, Err(limitReached("rooms with more than %d members do not support signals; do not send any here",
			MaxSignalMembers))
	}
	return cmp.Or(a.rec.Parent, room), nil
}

// SeesSignal reports whether the viewer may receive a signal of a sender in a
// room, and returns the name of the sender. isMarker is true if the signal is
// the sender's read marker.
func (w *Viewer) SeesSignal(sender, room uint64, isMarker bool) (name string, sees bool, err error) {
	v := w.view
	viewer := w.account
	own, viewerRejection := v.access(viewer, room)
	a, senderRejection := v.access(sender, room)
	from := v.activeAccount(sender)
	to := v.account(viewer)
	switch {
	case viewerRejection != nil || senderRejection != nil || from == nil,
		v.recordBlocks(to, viewer, sender) || v.recordBlocks(from, sender, viewer):
		return "", false, v.err
	case isMarker: // as in the list of members
		sees = w.sight.showsFully(a.parent, own.parentMember, a.parentMember) &&
			!from.HideReadMarkers && !to.GetHideReadMarkers()
	default:
		isMuted := from.Mutes > 0 && v.checkMutedSignal(&a) != nil // the sender's node may lag
		sees = a.maySend() && !isMuted && w.sight.shows(a.parent, own.parentMember, a.parentMember)
	}
	return from.Name, sees, v.err
}
