package cli

import (
	"cmp"
	"context"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/client"
)

// withoutEnd is the argument TIME of a restriction that lasts until it is lifted.
const withoutEnd = "forever"

func muteUser(ctx context.Context, s *session, in arguments) error {
	return s.restrict(ctx, in, s.client.Mute)
}

// banUser needs no new feature level for a ban without an end and a reason.
func banUser(ctx context.Context, s *session, in arguments) error {
	if len(in.args) == 2 {
		return roleSetter(client.RoleBanned)(ctx, s, in)
	}
	return s.restrict(ctx, in, s.client.BanFor)
}

// restrict runs a command with the parameters #ROOM NAME [TIME] [TEXT].
func (s *session) restrict(
	ctx context.Context, in arguments,
	impose func(ctx context.Context, roomID, user string, d time.Duration, reason string) (client.Restriction, error),
) error {
	var d time.Duration
	if length := cmp.Or(in.arg(2), withoutEnd); length != withoutEnd {
		var err error
		if d, err = config.ParseDuration(length); err != nil || d <= 0 {
			return usagef("%q is not a time; write one such as 10m, 7d or %s before the reason", length, withoutEnd)
		}
	}

	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}
	restriction, err := impose(ctx, r.ID, in.args[1], d, in.arg(3))
	if err != nil {
		return err
	}
	s.out.printRestriction(r, restriction)
	return nil
}

func unmuteUser(ctx context.Context, s *session, in arguments) error {
	user := in.args[1]
	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}

	for restriction, err := range s.client.Restrictions(ctx, r.ID) {
		if err != nil {
			return err
		}
		if restriction.Kind != client.Muted || !s.isSameUser(restriction.User, user) {
			continue
		}

		if err := s.client.Unmute(ctx, r.ID, user); err != nil {
			return err
		}
		object := map[string]any{"room": roomField(r), "user": user, "restriction": nil}
		s.out.print(object, "%s is no longer muted in %s", s.out.userName(user), s.out.placeName(r))
		return nil
	}
	return usagef("%s is not muted in %s; /restrictions shows the mutes", user, s.out.placeName(r))
}

func listRestrictions(ctx context.Context, s *session, in arguments) error {
	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}

	isEmpty := true
	for restriction, err := range s.client.Restrictions(ctx, r.ID) {
		if err != nil {
			return err
		}
		isEmpty = false
		s.out.printRestriction(r, restriction)
	}
	if isEmpty {
		s.out.hint("nobody is muted or banned in %s", s.out.placeName(r))
	}
	return nil
}

func (p printer) printRestriction(room client.Room, r client.Restriction) {
	object := map[string]any{"room": roomField(room), "user": r.User, "restriction": restrictionObject(r)}
	p.print(object, "%s is %s", p.userNameWithID(r.User), describeRestriction(r, p.placeName(room)))
}

// restrictionObject returns nil for the zero Restriction.
func restrictionObject(r client.Restriction) map[string]any {
	if r.Kind == 0 {
		return nil
	}

	object := map[string]any{"kind": r.Kind.String(), "reason": r.Reason}
	if !r.EndTime.IsZero() {
		object["end_time"] = r.EndTime
	}
	return object
}

// describeRestriction returns the end of a sentence about a restricted user, such
// as "muted in #lobby until 15:04 (reason: spam)".
func describeRestriction(r client.Restriction, place string) string {
	text := "muted"
	preposition := " in "
	if r.Kind == client.Banned {
		text = "banned"
		preposition = " from "
	}

	if r.RoomID == "" {
		text += " everywhere"
	} else {
		text += preposition + place
	}
	if !r.EndTime.IsZero() {
		text += " until " + formatTime(r.EndTime)
	}
	if r.Reason != "" {
		text += " (reason: " + r.Reason + ")"
	}
	return text
}

// describeOwnRestriction returns a sentence if an event has changed a restriction
// of this user.
func (l *listener) describeOwnRestriction(e client.Event, room client.Room) string {
	r := e.Room.Restriction
	switch {
	case e.Kind == client.AccountChanged && e.Account.Restriction != l.muteEverywhere:
		r = e.Account.Restriction
		l.muteEverywhere = r
		if r.Kind == 0 {
			return "you are no longer muted everywhere"
		}
	case e.Kind != client.RestrictionChanged:
		return ""
	case r.Kind == 0:
		return "you are no longer muted or banned in " + l.out.placeName(room)
	}
	return "you are " + describeRestriction(r, l.out.placeName(room))
}
