package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/chat/rpc/client"
)

// findRoom is findConversation for commands that take neither users nor threads.
func (s *session) findRoom(ctx context.Context, name string, others ...client.Room) (client.Room, error) {
	r, err := s.findConversation(ctx, roomMark+strings.TrimPrefix(name, roomMark), others...)
	if r.Kind == client.Thread {
		err = usagef("%s is a thread; name its room %s", r.Name, s.out.placeName(s.room(ctx, r.ParentID)))
	}
	return r, err
}

func createRoom(ctx context.Context, s *session, in arguments) error {
	create := s.client.CreateRoom
	if in.flag {
		create = func(ctx context.Context, name string) (client.Room, error) {
			return s.client.CreatePrivateRoom(ctx, name)
		}
	}
	r, err := create(ctx, strings.TrimPrefix(in.args[0], roomMark))
	if err != nil {
		return err
	}
	return s.enterRoom(ctx, r)
}

func joinRoom(ctx context.Context, s *session, in arguments) error {
	name := strings.TrimPrefix(in.args[0], roomMark)
	id := idPattern.FindStringSubmatch(name)
	if id != nil {
		name = id[1] // without a public directory, only its name finds a room
	}

	// The search only helps to tell rooms apart, so it may fail.
	var public []client.Room
	for r, err := range s.client.SearchRooms(ctx, cmp.Or(name, in.args[0])) {
		if err == nil && r.Role < client.RoleInvited && client.SameName(r.Name, name) && (id == nil || id[2] == r.ID) {
			public = append(public, r)
		}
	}

	r, err := s.findRoom(ctx, in.args[0], public...)
	isUnknown := errors.Is(err, client.ErrNotMember) || errors.Is(err, client.ErrNoSuchRoom)
	switch {
	case isUnknown && id != nil && public == nil:
		r, err = s.client.AcceptInvitation(ctx, id[2]) // also joins a public room
	case isUnknown, err == nil && r.Role < client.RoleInvited:
		r, err = s.client.JoinRoom(ctx, name)
	case err == nil && r.Role == client.RoleInvited:
		r, err = s.client.AcceptInvitation(ctx, r.ID)
	case err == nil && r.Archived:
		err = s.client.Unarchive(ctx, r.ID)
	}
	if err != nil {
		return err
	}
	return s.enterRoom(ctx, r)
}

// enterRoom tells the user about a room that the user has joined or created,
// and opens the room if the client is interactive.
func (s *session) enterRoom(ctx context.Context, r client.Room) error {
	s.out.print(map[string]any{"room": roomField(r), "id": r.ID, "members": r.Members}, "you are in %s (%s)%s",
		s.out.placeName(r), describeSize(r), strings.TrimSuffix("; topic: "+r.Topic, "; topic: "))
	if !s.interactive {
		return nil
	}
	return s.openConversation(ctx, r)
}

// describeSize returns a text such as "private, 2 members".
func describeSize(r client.Room) string {
	if r.Kind == client.PrivateRoom {
		return "private, " + plural(r.Members, "member")
	}
	return plural(r.Members, "member")
}

func plural(n uint64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

func leaveRoom(ctx context.Context, s *session, in arguments) error {
	if len(in.args) == 0 {
		name := s.openPlace(ctx, s.out)
		switch open := s.open.Swap(nil); {
		case open == nil:
			return usagef("no conversation is open; /leave ROOM ends your membership in a room")
		case open.room.Kind == client.Thread:
			s.out.hint("you still follow the thread; /notify none %s ends that", name)
		case open.room.Kind != client.DirectRoom:
			s.out.hint("you are still a member; /leave %s ends that", name)
		}
		return nil
	}

	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}
	if err := s.client.LeaveRoom(ctx, r.ID); err != nil {
		return err
	}

	if s.openName() == r.ID {
		s.open.Store(nil)
	}
	s.out.print(map[string]any{"left": r.Name, "id": r.ID}, "you have left %s", s.out.placeName(r))
	return nil
}

func deleteRoom(ctx context.Context, s *session, in arguments) error {
	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}
	if !in.flag {
		return fmt.Errorf("this deletes %s with all messages for everybody, and cannot be undone; %w",
			s.out.placeName(r), ErrNotConfirmed)
	}

	if err := s.client.DeleteRoom(ctx, r.ID); err != nil {
		return err
	}
	if s.openName() == r.ID {
		s.open.Store(nil)
	}
	s.out.print(map[string]any{"deleted": r.Name, "id": r.ID}, "deleted the room %s", s.out.placeName(r))
	return nil
}

// listRooms lists the rooms of the user, or the public rooms that match a
// pattern.
func listRooms(ctx context.Context, s *session, in arguments) (err error) {
	all := s.client.Rooms(ctx)
	var own []client.Room // only for a search
	if len(in.args) == 1 {
		all = s.client.SearchRooms(ctx, in.args[0])
		if own, err = s.collectRooms(ctx, s.client.Rooms(ctx), s.client.ArchivedRooms(ctx)); err != nil {
			return err
		}
	}

	shown := 0
	for r, err := range all {
		if err != nil {
			return err
		}
		if r.Kind == client.DirectRoom {
			continue
		}

		shown++
		if r.Role == client.RoleInvited {
			s.out.printInvitation(r)
			continue
		}

		// The name of a room of others may lead to a room or a thread of this user.
		name := s.out.placeName(r)
		isTaken := slices.ContainsFunc(own, func(o client.Room) bool { return client.SameName(o.Name, r.Name) })
		if r.Role < client.RoleInvited && (isTaken || threadPattern.MatchString(name)) {
			name = labelRoom(r.Name, r)
		}

		details := describeSize(r)
		if r.Unread > 0 {
			details += ", " + formatUnread(r.Unread) + " unread"
		}
		object := map[string]any{
			"room":    strings.TrimPrefix(name, roomMark),
			"id":      r.ID,
			"members": r.Members,
			"unread":  r.Unread,
			"private": r.Kind == client.PrivateRoom,
			"topic":   r.Topic,
		}
		s.out.print(object, "%-12s %s  %s", name, details, r.Topic)
	}

	if shown == 0 {
		s.out.hint("no rooms; /rooms NAME finds a public one, /create ROOM creates one")
	}
	return nil
}

// printInvitation prints how to accept or to decline an invitation.
func (p printer) printInvitation(r client.Room) {
	place := p.placeName(r)
	p.print(map[string]any{"room": roomField(r), "id": r.ID, "inviter": r.Inviter},
		"%s invites you to %s; /accept %s or /decline %s",
		cmp.Or(p.userName(r.Inviter), "somebody"), place, place, place)
}

func listUnread(ctx context.Context, s *session, _ arguments) error {
	rooms, err := s.conversations(ctx)
	if err != nil {
		return err
	}

	shown := 0
	for _, r := range rooms {
		if r.Unread == 0 || r.Role == client.RoleInvited {
			continue
		}

		shown++
		mentions := ""
		if r.UnreadMentions > 0 {
			mentions = fmt.Sprintf(", %s for you", formatUnread(r.UnreadMentions))
		}
		object := map[string]any{
			"conversation":    placeName(r),
			"id":              r.ID,
			"unread":          r.Unread,
			"unread_mentions": r.UnreadMentions,
		}
		s.out.print(object, "%-12s %s unread%s", s.out.placeName(r), formatUnread(r.Unread), mentions)
	}

	if shown == 0 {
		s.out.hint("no unread messages")
	}
	return nil
}

func listMembers(ctx context.Context, s *session, in arguments) error {
	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}

	// The role 0 selects all members. Invited and banned users have lists of
	// their own.
	for _, role := range []client.Role{0, client.RoleInvited, client.RoleBanned} {
		for m, err := range s.client.MembersWithRole(ctx, r.ID, role) {
			if role != 0 && client.Reason(err) == "NOT_ALLOWED" {
				break // only some members see banned users
			}
			if err != nil {
				return err
			}

			read := ""
			if role == 0 && m.ReadSeq > 0 {
				read = fmt.Sprint("has read up to ", m.ReadSeq)
			}
			s.out.print(map[string]any{"room": roomField(r), "user": m.Name, "role": m.Role.String(), "read": m.ReadSeq},
				"%-12s %-10s %s", cmp.Or(s.out.userNameWithID(m.Name), "(deleted)"), m.Role.String(), read)
		}
	}
	return nil
}

func setTopic(ctx context.Context, s *session, in arguments) error {
	r, err := s.findRoom(ctx, in.args[0])
	if err == nil {
		r, err = s.client.UpdateRoom(ctx, r.ID, client.RoomUpdate{Topic: &in.args[1]})
	}
	if err != nil {
		return err
	}
	s.confirm(r.ID, map[string]any{"room": roomField(r), "topic": r.Topic}, "the topic of %s is: %s", s.out.placeName(r), r.Topic)
	return nil
}

// roleSetter returns a command that gives a user a role.
func roleSetter(role client.Role) func(context.Context, *session, arguments) error {
	return func(ctx context.Context, s *session, in arguments) error {
		r, err := s.findRoom(ctx, in.args[0])
		if err != nil {
			return err
		}
		if err := s.client.SetRole(ctx, r.ID, in.args[1], role); err != nil {
			return err
		}
		s.confirm(r.ID, map[string]any{"room": roomField(r), "user": in.args[1], "role": role.String()},
			"%s %s", s.out.userName(in.args[1]), describeRole(role, s.out.placeName(r)))
		return nil
	}
}

func removeMember(ctx context.Context, s *session, in arguments) error {
	r, banned, err := s.findBan(ctx, in.args[0], in.args[1])
	if err != nil {
		return err
	}
	if banned {
		return usagef("%s is already banned from %s; /unban ends the ban", in.args[1], s.out.placeName(r))
	}
	return roleSetter(client.RoleNone)(ctx, s, in)
}

func endBan(ctx context.Context, s *session, in arguments) error {
	user := in.args[1]
	r, banned, err := s.findBan(ctx, in.args[0], user)
	if err != nil {
		return err
	}
	if !banned {
		return usagef("%s is not banned from %s; /members shows the bans", user, s.out.placeName(r))
	}

	if err := s.client.Unban(ctx, r.ID, user); err != nil {
		return err
	}
	object := map[string]any{"room": roomField(r), "user": user, "role": client.RoleNone.String()}
	s.out.print(object, "%s is no longer banned from %s", s.out.userName(user), s.out.placeName(r))
	return nil
}

// findBan returns a room, and whether a user is banned from it. A removal of a
// banned user and the end of a missing ban succeed without an effect, so
// commands check first.
func (s *session) findBan(ctx context.Context, room, user string) (r client.Room, banned bool, err error) {
	if r, err = s.findRoom(ctx, room); err != nil {
		return r, false, err
	}
	for m, err := range s.client.MembersWithRole(ctx, r.ID, client.RoleBanned) {
		if err != nil {
			return r, false, err
		}
		if s.isSameUser(m.Name, user) {
			return r, true, nil
		}
	}
	return r, false, nil
}

func (s *session) isSameUser(a, b string) bool {
	namesAreIDs := s.out.directory != nil
	return a == b || (!namesAreIDs && client.SameName(a, b))
}

// describeRole returns the end of a sentence about a user who has got a role.
func describeRole(role client.Role, place string) string {
	switch role {
	case client.RoleBanned:
		return "is banned from " + place
	case client.RoleNone:
		return "is not in " + place + " any more"
	case client.RoleInvited:
		return "is invited to " + place
	case client.RoleOwner:
		return "is now the owner of " + place
	default:
		return fmt.Sprintf("is now a %s of %s", role, place)
	}
}

func setRole(ctx context.Context, s *session, in arguments) error {
	role, err := parseRole(in.args[2])
	if err != nil {
		return err
	}
	return roleSetter(role)(ctx, s, in)
}

func parseRole(name string) (client.Role, error) {
	var names []string
	for r := client.RoleBanned; r <= client.RoleNobody; r++ {
		if r.String() == strings.ToLower(name) {
			return r, nil
		}
		names = append(names, r.String())
	}
	return 0, usagef("%q is not a role; the roles are %s", name, strings.Join(names, ", "))
}

// roleRule is a rule that names the lowest role for an action.
type roleRule struct {
	name     string
	role     *client.Role
	standard client.Role // the default, which applies if *role is 0
}

func roleRules(r *client.Rules) []roleRule {
	return []roleRule{
		{"send", &r.Send, client.RoleMember},
		{"invite", &r.Invite, client.RoleMember},
		{"update", &r.Update, client.RoleModerator},
		{"react", &r.React, client.RoleReader},
		{"pin", &r.Pin, client.RoleModerator},
		{"mention_everyone", &r.MentionEveryone, client.RoleModerator},
		{"thread_reply", &r.ThreadReply, cmp.Or(r.Send, client.RoleMember)},
		{"set_slow_mode", &r.SetSlowMode, client.RoleModerator},
	}
}

// ChangeRule changes one rule, such as send=moderator.
func ChangeRule(r *client.Rules, text string) (err error) {
	key, value, _ := strings.Cut(text, "=")
	switch key {
	case "slow_mode":
		r.SlowMode, err = time.ParseDuration(value)
	case "hide_history":
		r.HideHistory, err = strconv.ParseBool(value)
	case "guests_allowed":
		r.GuestsAllowed, err = strconv.ParseBool(value)
	default:
		for _, rule := range roleRules(r) {
			if rule.name == key {
				*rule.role, err = parseRole(value)
				return err
			}
		}
		err = usagef("there is no such rule")
	}

	if err != nil {
		return usagef("%q is not a rule; examples are send=moderator, slow_mode=30s and hide_history=true", text)
	}
	return nil
}

// showRules changes the rules that the arguments name, and then shows all rules
// of the room.
func showRules(ctx context.Context, s *session, in arguments) error {
	r, err := s.findRoom(ctx, in.args[0])
	if err != nil {
		return err
	}

	rules := r.Rules
	for _, text := range in.args[1:] {
		if err := ChangeRule(&rules, text); err != nil {
			return err
		}
	}
	if len(in.args) > 1 {
		changed, err := s.client.ChangeRules(ctx, r.ID, func(current *client.Rules) {
			for _, text := range in.args[1:] {
				_ = ChangeRule(current, text) // the loop above has checked it
			}
		})
		if err != nil {
			return err
		}
		rules = changed.Rules
	}

	if r.Key != "" {
		rules.SetSlowMode = cmp.Or(rules.SetSlowMode, client.RoleNobody)
	}
	object := map[string]any{
		"room":           roomField(r),
		"slow_mode":      rules.SlowMode.String(),
		"hide_history":   rules.HideHistory,
		"guests_allowed": rules.GuestsAllowed,
	}
	text := ""
	for _, rule := range roleRules(&rules) {
		role := cmp.Or(*rule.role, rule.standard).String()
		object[rule.name] = role
		text += rule.name + "=" + role + " "
	}
	s.out.print(object, "%sslow_mode=%v hide_history=%v guests_allowed=%v",
		text, rules.SlowMode, rules.HideHistory, rules.GuestsAllowed)
	return nil
}
