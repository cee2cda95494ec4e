package state

import (
	"cmp"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state/fsmpb"
)

// exposure is what other users would see of a command. A mute stops a command
// unless that is nothing.
type exposure uint8

const (
	// exposesUnknown is for a command that exposureOf lacks; see
	// TestMute_AllCommands.
	exposesUnknown exposure = iota
	exposesNothing
	exposesInRoom
	exposesNewRoom
	exposesProfile
)

// exposureOf is the one rule that says what a mute stops. room is the room or
// thread of exposesInRoom.
//
// Others also notice a join, a departure, a read marker and the deletion of the
// user's own message, but these belong to reading or to taking something back.
// An upload is private until a message or an avatar uses it.
func (t *tx) exposureOf(payload proto.Message) (e exposure, room uint64) {
	inRoomIf := func(isSeen bool, room uint64) (exposure, uint64) {
		if isSeen {
			return exposesInRoom, room
		}
		return exposesNothing, 0
	}

	switch c := payload.(type) {
	case *SendMessage:
		return t.exposureOfTarget(c)
	case *UpdateMessage, *StopMessage, *PinMessage, *UpdateRoom, *DeleteRoom, *Restrict:
		return exposesInRoom, payload.(interface{ GetRoom() uint64 }).GetRoom()
	case *AppendMessage: // a muted bot can still end its message
		return inRoomIf(c.Text != "" || len(c.Choices) > 0, c.Room)
	case *React:
		return inRoomIf(!c.Remove || c.Everybody, c.Room)
	case *DeleteMessages:
		return inRoomIf(t.deletesOthers(c), c.Room)
	case *SetRole:
		return inRoomIf(t.accountID(c.Name) != t.account, c.Room)
	case *CreateRoom:
		return exposesNewRoom, 0
	case *OpenDirectRoom:
		if t.directRoomWith(c.Name) == 0 {
			return exposesNewRoom, 0
		}
		return exposesNothing, 0
	case *UpdateAccount:
		if addsToProfile(c, t.profile(t.account)) {
			return exposesProfile, 0
		}
		return exposesNothing, 0
	case *JoinRoom, *LeaveRoom, *ArchiveRoom, *MarkRead, *UpdateNotificationSettings, *SaveMessage, *HideMessages,
		*DeleteAccount, *ReportMessage, *BlockAccount, *ReserveFile, *ConfirmFile, *ChangePassword,
		*UpdateSession, *RenewSession, *RevokeSession, *RecordRejection:
		return exposesNothing, 0
	default:
		return exposesUnknown, 0
	}
}

func (t *tx) exposureOfTarget(c *SendMessage) (e exposure, room uint64) {
	switch to := c.Target.(type) {
	case *fsmpb.SendMessage_Name:
		return exposesInRoom, t.directRoomWith(to.Name)
	case *fsmpb.SendMessage_RoomKey:
		return exposesInRoom, t.roomByKey(t.account, to.RoomKey)
	default:
		return exposesInRoom, c.GetRoom()
	}
}

// deletesOthers reports whether a command names a message that is not the
// actor's own. One that the actor cannot read does not count, because the
// rejection would reveal it.
func (t *tx) deletesOthers(c *DeleteMessages) bool {
	return len(c.Seqs) <= MaxDelete && slices.ContainsFunc(c.Seqs, func(seq uint64) bool {
		m, rejection := t.openMessage(c.Room, seq)
		return rejection == nil && !mayDelete(m.Message, t.account)
	})
}

// directRoomWith returns the actor's direct room with a user, or 0.
func (t *tx) directRoomWith(name string) uint64 {
	return t.readID(directKey(t.account, t.accountID(name)))
}

// addsToProfile reports whether an update has a new text. A form sends its
// unchanged fields too, and a muted user may clear a field.
func addsToProfile(c *UpdateAccount, p *fsmpb.Profile) bool {
	return isNewText(c.GetDisplayName(), p.DisplayName) || isNewText(c.GetAvatarUri(), p.AvatarUri) ||
		isNewText(c.GetData(), p.Data)
}

func isNewText(text, old string) bool { return text != "" && text != old }

// checkMute returns a rejection if a mute stops a command. It applies even if
// the application acts as the user, as the role of a reader does, but not to
// the commands of operators.
func (t *tx) checkMute(d decodedCommand) *Result {
	if t.account == 0 || d.kind.admin || d.kind.noSession || t.actorRecord().GetMutes() == 0 {
		return nil
	}

	e, room := t.exposureOf(d.payload)
	if e == exposesNothing {
		return nil
	}
	if r := t.rejectIfMuted(Everywhere, t.account); r != nil {
		return r
	}

	if e == exposesProfile {
		return t.checkFrozenProfile()
	}
	if a, rejection := t.actorAccess(room); rejection == nil { // otherwise the command fails anyway
		return t.rejectIfMuted(cmp.Or(a.rec.Parent, room), t.account)
	}
	return nil
}

// maxExaminedMutes limits the work of checkFrozenProfile.
const maxExaminedMutes = 1000

// checkFrozenProfile returns a rejection if the actor is muted in a room, whose
// members see the actor's profile beside earlier messages. Anybody can be the
// moderator of a room, so the mute of a moderator counts only until the user
// leaves.
func (t *tx) checkFrozenProfile() *Result {
	for _, room := range t.firstIDs(mutedPrefix(t.account), maxExaminedMutes) {
		mute := t.restrictionInForce(RestrictionID{room, Mute, t.account})
		rec, _, notMember := t.actorMembership(room)
		if mute != nil && isManaged(rec) && (notMember == nil || mute.Rank == roleOperator) {
			return t.rejectIfMuted(room, t.account)
		}
	}
	return nil
}

// noteProfileChange marks the mutes in the rooms that the actor has left, after
// checkFrozenProfile has let the actor add to the profile.
func (t *tx) noteProfileChange() {
	for _, room := range t.firstIDs(mutedPrefix(t.account), maxExaminedMutes) {
		id := RestrictionID{room, Mute, t.account}
		if mute := t.restriction(id); mute != nil && !mute.ProfileChanged {
			mute.ProfileChanged = true
			t.put(restrictionKey(id), mute)
		}
	}
}

// checkMutedJoin returns a rejection if the actor would bring a new profile into
// a room in which the actor is muted. former may be nil.
func (t *tx) checkMutedJoin(room uint64, former *fsmpb.Member) *Result {
	id := RestrictionID{room, Mute, t.account}
	if former.GetRestrictionIndex() == 0 || !t.restrictionInForce(id).GetProfileChanged() {
		return nil
	}

	const detail = "you have changed your profile since you left this room; join it again when the mute has ended"
	return t.withNotice(&Result{Reason: fsmpb.Reason_REASON_MUTED, Detail: detail}, id)
}

// checkMutedSignal is checkMute for a signal of the account with an access.
func (r *reader) checkMutedSignal(a *access) *Result {
	if r.account(a.account).GetMutes() == 0 {
		return nil
	}
	return cmp.Or(r.rejectIfMuted(Everywhere, a.account), r.rejectIfMuted(cmp.Or(a.rec.Parent, a.room), a.account))
}

func (r *reader) rejectIfMuted(room, account uint64) *Result {
	id := RestrictionID{room, Mute, account}
	if r.restrictionInForce(id) == nil {
		return nil
	}
	return r.withNotice(newRejection(fsmpb.Reason_REASON_MUTED), id)
}

// withNotice adds the end and the reason of the caller's restriction to a
// rejection, if that restriction has a record.
func (r *reader) withNotice(rejection *Result, id RestrictionID) *Result {
	if own := r.describeOwn(id); own.Kind != 0 {
		rejection.Restriction = &fsmpb.RestrictionNotice{Room: id.Room, EndTimeMs: own.EndTimeMS, Reason: own.Reason}
	}
	return rejection
}
