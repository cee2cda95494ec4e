package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/client"
)

// roomMark precedes the names of rooms, to distinguish them from users.
const roomMark = "#"

// placeName returns the name with which the user refers to a conversation:
// #support for a room, bob for the direct room with bob, and #support:5 for a
// thread.
func placeName(r client.Room) string {
	switch {
	case r.Kind == client.Thread:
		return r.Name // see nameThread
	case r.Kind != client.DirectRoom:
		return escapeName(roomMark+r.Name, r)
	case r.Peer == "":
		return r.ID // the account was deleted
	case strings.HasPrefix(r.Peer, roomMark):
		return labelRoom(r.Peer, r) // or the user could pose as a room
	default:
		return escapeName(r.Peer, r)
	}
}

// nameWithID matches the names by which commands find a room through its ID:
// r7, #r7, and #Ada_Byron@r7.
var nameWithID = regexp.MustCompile(`^(?:#?|#.*@)(r[1-9]\d*)$`)

// labelRoom returns a name such as #Ada_Byron@r7.
func labelRoom(label string, r client.Room) string {
	return roomMark + strings.TrimPrefix(label, roomMark) + "@" + r.ID
}

// cutLabel turns #Ada_Byron@r7 into #r7, and returns other names unchanged.
func cutLabel(name string) string {
	if !strings.HasPrefix(name, roomMark) {
		return name
	}
	return nameWithID.ReplaceAllString(name, roomMark+"$1")
}

// escapeName adds the ID of a room to a name that would lead to another room.
// Anybody can call a room r7 or party@r7.
func escapeName(name string, r client.Room) string {
	if nameWithID.MatchString(name) {
		return labelRoom(name, r)
	}
	return name
}

// escapedName matches the names that escapeName has changed, without roomMark.
var escapedName = regexp.MustCompile(`^((?:.*@)?r[1-9]\d*)@r[1-9]\d*$`)

// unescapeName returns the name of a room as the cluster knows it: lobby for
// #lobby, and r2 for #r2@r9.
func unescapeName(name string) string {
	return escapedName.ReplaceAllString(strings.TrimPrefix(name, roomMark), "$1")
}

// endsWithNumber matches the ID of a message, which is also the name of its
// thread.
var endsWithNumber = regexp.MustCompile(`.:[1-9]\d*$`)

// findConversation returns the conversation of this user that has the given
// name or ID. It accepts all forms of placeName, and the name of a room without
// roomMark if no direct room has that name.
func (s *session) findConversation(ctx context.Context, name string) (client.Room, error) {
	name = cutLabel(name)
	found, err := s.findInList(s.listCandidates(ctx, name), name)
	switch {
	case err != nil:
		return found, err
	case endsWithNumber.MatchString(name):
		return s.findThreadOrRoom(ctx, name, found)
	case found.ID != "":
		return found, nil
	}

	// The list of rooms has no threads, so the name may be the ID of a thread.
	if r, err := s.client.Room(ctx, strings.TrimPrefix(name, roomMark)); err == nil {
		return s.nameThread(ctx, r), nil
	}
	if found, err = s.findInList(s.client.ArchivedRooms(ctx), name); err != nil || found.ID != "" {
		return found, err
	}

	if strings.HasPrefix(name, roomMark) {
		return found, client.ErrNotMember
	}
	if r, err := s.findConversation(ctx, roomMark+name); err == nil {
		return r, nil // the user has omitted the mark
	}
	return found, client.ErrNoSuchRoom
}

// findThreadOrRoom resolves a name such as #staff:5, which can mean a thread,
// but also a room, a user or a key. room is the listed room with that name, or
// the zero Room.
func (s *session) findThreadOrRoom(ctx context.Context, name string, room client.Room) (client.Room, error) {
	// The keys and user IDs of the application come first, because users cannot
	// choose them.
	if room.Key != "" || (room.Peer == name && s.out.directory != nil) {
		return room, nil
	}
	if archived, err := s.client.RoomByKey(ctx, strings.TrimPrefix(name, roomMark)); err == nil {
		return archived, nil
	}

	thread, err := s.findThread(ctx, name)
	switch {
	case room.ID == "":
		return thread, err
	case err == nil:
		return client.Room{}, usagef("a thread and a room have the name %s; use %s for the thread, or %s for the room",
			name, roomMark+thread.ID, roomMark+room.ID)
	case errors.Is(err, client.ErrNotMember), errors.Is(err, client.ErrNoSuchRoom), errors.As(err, new(config.UsageError)):
		return room, nil // there is no such thread
	default:
		return client.Room{}, err
	}
}

// listCandidates lists the rooms that a name may mean. Two users can have the
// same display name, so an archived room can make such a name ambiguous.
func (s *session) listCandidates(ctx context.Context, name string) iter.Seq2[client.Room, error] {
	if s.out.directory == nil || strings.HasPrefix(name, roomMark) || nameWithID.MatchString(name) {
		return s.client.Rooms(ctx)
	}
	return concatRooms(s.client.Rooms(ctx), s.client.ArchivedRooms(ctx))
}

// concatRooms lists the rooms of one list after the other, until an error.
func concatRooms(lists ...iter.Seq2[client.Room, error]) iter.Seq2[client.Room, error] {
	return func(yield func(client.Room, error) bool) {
		for _, list := range lists {
			for r, err := range list {
				if !yield(r, err) || err != nil {
					return
				}
			}
		}
	}
}

// maxSearchedRooms is the number of rooms among which findInList looks for a
// name. An archive can be much larger, and its older rooms need their IDs.
const maxSearchedRooms = 5000

// findInList returns the room of a list with a name or an ID, or the zero Room.
// Case counts only in the IDs and the keys of the application.
func (s *session) findInList(rooms iter.Seq2[client.Room, error], name string) (client.Room, error) {
	bare, isRoom := strings.CutPrefix(name, roomMark)
	var list []client.Room
	for r, err := range rooms {
		if err != nil || r.ID == bare || (r.Peer == name && !isRoom) {
			return r, err
		}
		list = append(list, r)
		if len(list) == maxSearchedRooms {
			break
		}
	}

	directory := s.out.directory
	if directory != nil && !isRoom {
		var peers []string
		for _, r := range list {
			peers = append(peers, r.Peer)
		}
		directory.load(peers...)
	}

	list = slices.DeleteFunc(list, func(r client.Room) bool {
		switch {
		case r.Key != "":
			return placeName(r) != name
		case r.Peer != "" && directory != nil:
			return isRoom || directory.placeName(r) != name
		default:
			return !client.SameName(placeName(r), name)
		}
	})

	switch len(list) {
	case 0:
		return client.Room{}, nil
	case 1:
		return list[0], nil
	default:
		return client.Room{}, usagef("two rooms have the name %s; use their IDs %s and %s",
			name, cmp.Or(list[0].Peer, roomMark+list[0].ID), cmp.Or(list[1].Peer, roomMark+list[1].ID))
	}
}

// findRoom returns the room of this user with a name. The name may lack
// roomMark.
func (s *session) findRoom(ctx context.Context, name string) (client.Room, error) {
	r, err := s.findConversation(ctx, roomMark+strings.TrimPrefix(name, roomMark))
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
	r, err := s.findRoom(ctx, in.args[0])
	switch {
	case err != nil && !errors.Is(err, client.ErrNotMember):
		return err
	case err != nil:
		r, err = s.client.JoinRoom(ctx, unescapeName(in.args[0]))
	case r.Role == client.RoleInvited:
		r, err = s.client.AcceptInvitation(ctx, r.ID)
	case r.Archived:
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
	s.out.print(map[string]any{"room": r.Name, "id": r.ID, "members": r.Members}, "you are in %s (%s)%s",
		s.out.placeName(r), plural(r.Members, "member"), strings.TrimSuffix("; topic: "+r.Topic, "; topic: "))
	if !s.interactive {
		return nil
	}
	return s.openConversation(ctx, r)
}

func plural(n uint64, noun string) string {
	if n != 1 {
		noun += "s"
	}
	return fmt.Sprint(n, " ", noun)
}

func leaveRoom(ctx context.Context, s *session, in arguments) error {
	open := s.open.Load()
	if len(in.args) == 0 {
		if open == nil {
			return usagef("no conversation is open; /leave ROOM ends your membership in a room")
		}
		s.open.Store(nil)
		if open.room.Kind == client.Thread {
			s.out.hint("you still follow the thread; /notify none %s ends that", s.out.placeName(open.room))
		} else if open.room.Kind != client.DirectRoom {
			s.out.hint("you are still a member; /leave %s ends that", s.out.placeName(open.room))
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

	if open != nil && open.room.ID == r.ID {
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
		return usagef("this deletes %s with all messages for everybody, and cannot be undone; "+
			"add --yes to confirm it", s.out.placeName(r))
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
func listRooms(ctx context.Context, s *session, in arguments) error {
	all := s.client.Rooms(ctx)
	if len(in.args) == 1 {
		all = s.client.SearchRooms(ctx, in.args[0])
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

		details := []string{plural(r.Members, "member")}
		if r.Unread > 0 {
			details = append(details, formatUnread(r.Unread)+" unread")
		}
		if r.Kind == client.PrivateRoom {
			details = append(details, "private")
		}
		object := map[string]any{
			"room":    r.Name,
			"id":      r.ID,
			"members": r.Members,
			"unread":  r.Unread,
			"private": r.Kind == client.PrivateRoom,
			"topic":   r.Topic,
		}
		s.out.print(object, "%-12s %s  %s", s.out.placeName(r), strings.Join(details, ", "), r.Topic)
	}

	if shown == 0 {
		s.out.hint("no rooms; /rooms NAME finds a public one, /create ROOM creates one")
	}
	return nil
}

// printInvitation prints how to accept or to decline an invitation.
func (p printer) printInvitation(r client.Room) {
	place := p.placeName(r)
	p.print(map[string]any{"room": r.Name, "id": r.ID, "inviter": r.Inviter},
		"%s invites you to %s; /accept %s or /decline %s",
		cmp.Or(p.userName(r.Inviter), "somebody"), place, place, place)
}

func listUnread(ctx context.Context, s *session, _ arguments) error {
	shown := 0
	for r, err := range s.conversations(ctx) {
		if err != nil {
			return err
		}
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
			s.out.print(map[string]any{"room": r.Name, "user": m.Name, "role": m.Role.String(), "read": m.ReadSeq},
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
	s.confirm(r.ID, map[string]any{"room": r.Name, "topic": r.Topic}, "the topic of %s is: %s", s.out.placeName(r), r.Topic)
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
		s.confirm(r.ID, map[string]any{"room": r.Name, "user": in.args[1], "role": role.String()},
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
	object := map[string]any{"room": r.Name, "user": user, "role": client.RoleNone.String()}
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
		namesAreIDs := s.out.directory != nil
		if m.Name == user || (!namesAreIDs && client.SameName(m.Name, user)) {
			return r, true, nil
		}
	}
	return r, false, nil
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
	}
}

// changeRule changes one rule, such as send=moderator.
func changeRule(r *client.Rules, text string) (err error) {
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
		if err := changeRule(&rules, text); err != nil {
			return err
		}
	}
	if len(in.args) > 1 {
		if _, err := s.client.UpdateRoom(ctx, r.ID, client.RoomUpdate{Rules: &rules}); err != nil {
			return err
		}
	}

	object := map[string]any{
		"room":           r.Name,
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
