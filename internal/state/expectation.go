package state

import (
	"cmp"
	"fmt"
	"slices"

	"example.com/chat/internal/state/fsmpb"
)

// A user decides from a list that may be old. So a command can say what its user
// has seen, and which consequences the user has accepted. No rule is written twice
// for that: the state runs the command, and compares the room before and after.

// SeenLevel is the feature level from which a command may say what its user has
// seen, in Command.SeenSeq and Command.Expected.
const SeenLevel = 4

// Parts of a command with an expectation.
type (
	Expectation  = fsmpb.Expectation
	Consequences = fsmpb.Consequences
)

const (
	// maxExaminedInvitations limits the count of the invitations that end.
	maxExaminedInvitations = 1000

	// maxPreviewNames is the number of users or rooms that a preview names.
	maxPreviewNames = 5
)

// Preview is what a command would do.
type Preview struct {
	// Expected has the present state, and the consequences of the command.
	Expected *Expectation

	// Invited has the names of some accounts whose invitations end.
	Invited []string
}

// Preview returns what a command would do at the time nowMS, or the error with
// which the state would reject it. It ignores the consequences that the command
// expects, and changes nothing.
func (v *View) Preview(c *Command, nowMS int64) (Preview, error) {
	t := v.newDryRun(max(v.meta.Level, RequiredLevel(c, v.meta.Level)), nowMS)
	t.preview = &Preview{}
	err := t.dryRun(c)
	return *t.preview, err
}

// applyWithExpectation carries out a command, and rejects it if it does not meet
// its expectation. The command's own rejection comes first, so an expectation
// reveals nothing to an actor who may not make the change.
func (t *tx) applyWithExpectation(d decodedCommand) *Result {
	expected := cmp.Or(d.command.Expected, &Expectation{})
	if c, ok := d.payload.(*AdminResolveReport); ok && t.isResolved(c.Report) {
		return changedElsewhere("the report is already resolved")
	}

	room := RoomOf(d.payload)
	before := t.room(room)
	found := t.observe(d, before)
	r := d.kind.apply(t, d.payload)
	if r.Reason != fsmpb.Reason_REASON_UNSPECIFIED || before == nil {
		return r
	}

	var invited []string
	found.Consequences, invited = t.findConsequences(room, before)
	if t.preview != nil {
		*t.preview = Preview{found, invited}
		return cmp.Or(checkSeen(expected, found), r)
	}
	return cmp.Or(checkSeen(expected, found), checkConsequences(expected.Consequences, found.Consequences), r)
}

// RoomOf returns the room that a payload names by its ID, or 0.
func RoomOf(payload any) uint64 {
	if named, ok := payload.(interface{ GetRoom() uint64 }); ok {
		return named.GetRoom()
	}
	return 0
}

func (t *tx) isResolved(report uint64) bool {
	var rec fsmpb.Report
	return t.get(reportKey(report), &rec) && rec.ResolveTimeMs != 0
}

// observe returns the state of the room of a command. It omits what the actor
// may not know, which an expectation thus cannot test either.
func (t *tx) observe(d decodedCommand, rec *fsmpb.Room) *Expectation {
	if rec == nil {
		return nil
	}

	room := RoomOf(d.payload)
	found := &Expectation{KeepsVersions: new(rec.KeepsVersions)}
	if d.kind.admin {
		found.LegalHold = new(rec.LegalHold)
	}

	var subject uint64
	switch c := d.payload.(type) {
	case *LeaveRoom:
		subject = t.account
	case *SetRole:
		subject = t.accountID(c.Name)
	case *AdminSetRole:
		subject = t.accountID(c.Name)
	default:
		return found
	}

	own := cmp.Or(t.member(t.account, room), noMember)
	if d.kind.admin || subject == t.account || SeesNoAudience.showsEverybody(rec, own) {
		found.Role = roleOf(rec, subject, t.member(subject, room))
	}
	return found
}

// findConsequences compares a room with its record before the command. invited
// has the names for a [Preview].
func (t *tx) findConsequences(room uint64, before *fsmpb.Room) (c *Consequences, invited []string) {
	after := t.room(room)
	if after.GetDeleteTimeMs() != before.DeleteTimeMs || (before.LegalHold && t.isOverdue(after)) {
		return &Consequences{DeletesRoom: true, DeletesRecord: before.KeepsVersions}, nil
	}

	c = &Consequences{RetentionMs: t.findShorterRetention(room, before, after)}
	if after.GetOwner() != before.Owner {
		c.NewOwner = new(t.accountName(after.GetOwner()))
	}

	for _, account := range t.findEndedInvitations(room) {
		c.EndedInvitations++
		if len(invited) < maxPreviewNames {
			invited = append(invited, t.accountName(account))
		}
	}
	return c, invited
}

// findShorterRetention returns the new retention of a room if that removes
// messages which the old one has kept, and otherwise 0.
func (t *tx) findShorterRetention(room uint64, before, after *fsmpb.Room) int64 {
	oldMS := expiryMS(before, t.settings())
	newMS := expiryMS(after, t.settings())
	if newMS == 0 || (oldMS != 0 && newMS >= oldMS) || before.LastSeq == 0 {
		return 0
	}

	// The thread of an expired message can have replies of any age.
	oldestMS := min(before.CreateTimeMs, cmp.Or(before.ImportedTimeMs, before.CreateTimeMs))
	if firstSeq(before) == 1 {
		oldestMS = t.message(room, 1).GetTimeMs()
	}
	if !isOlder(oldestMS, t.batch.meta.TimeMs, newMS) {
		return 0
	}
	return newMS
}

// findEndedInvitations returns the accounts whose invitations to a room the
// command has made void. Call it before startRevocations removes them.
func (t *tx) findEndedInvitations(room uint64) []uint64 {
	if !slices.Contains(t.revocations, revocation{room: room}) {
		return nil
	}

	invited := t.firstIDs(rolePrefix(room, RoleInvited), maxExaminedInvitations)
	return slices.DeleteFunc(invited, func(account uint64) bool {
		m := t.storedMember(account, room)
		return m.GetRole() != RoleInvited || !t.isVoid(room, m)
	})
}

// checkSeen returns a rejection if a room is not as its user has seen it.
func checkSeen(expected, found *Expectation) *Result {
	differs := func(a, b *bool) bool { return a != nil && b != nil && *a != *b }
	switch {
	case expected.Role != 0 && found.Role != 0 && expected.Role != found.Role:
		return changedElsewhere("the user has another role")
	case differs(expected.LegalHold, found.LegalHold):
		return changedElsewhere("the hold of the room has begun or ended")
	case differs(expected.KeepsVersions, found.KeepsVersions):
		return changedElsewhere("the room has begun or stopped keeping a record")
	}
	return nil
}

// checkConsequences returns a rejection if a command has a consequence that its
// user has not accepted. accepted may be nil.
func checkConsequences(accepted, found *Consequences) *Result {
	accepted = cmp.Or(accepted, &Consequences{})
	isOtherOwner := accepted.NewOwner == nil || accepted.GetNewOwner() != found.GetNewOwner()
	isShorter := accepted.RetentionMs == 0 || found.RetentionMs < accepted.RetentionMs
	switch {
	case found.DeletesRoom && !accepted.DeletesRoom:
		return changedElsewhere("the room would be deleted")
	case found.DeletesRecord && !accepted.DeletesRecord:
		return changedElsewhere("the record of the room would be deleted")
	case found.NewOwner != nil && isOtherOwner:
		return changedElsewhere("the room would get an owner that the request does not name, or none")
	case found.EndedInvitations > accepted.EndedInvitations:
		return changedElsewhere(fmt.Sprintf("%d invitations would end", found.EndedInvitations))
	case found.RetentionMs != 0 && isShorter:
		return changedElsewhere("old messages would expire")
	}
	return nil
}

func changedElsewhere(difference string) *Result {
	return &Result{
		Reason: fsmpb.Reason_REASON_CHANGED_ELSEWHERE,
		Detail: difference + "; read the state again, or call PreviewChange",
	}
}
