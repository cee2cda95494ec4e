package handler

import (
	"cmp"
	"context"
	"math"
	"slices"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// addMembers compares the members of the request with the readers of the room,
// and adds the missing members to the command. If there are too many for one
// command, it proposes further commands first.
func (c *importCall) addMembers(ctx context.Context) error {
	var missing []string
	err := c.withCancelableView(ctx, func(v *state.View) error {
		room, isNew, err := v.ImportRoom(c.command)
		if err != nil {
			return err
		}
		c.describeTarget(room, isNew)
		missing, err = c.compareReaders(v, room)
		return err
	})
	if err != nil {
		return err
	}

	for members := range slices.Chunk(missing, state.MaxNamedMembers) {
		if len(c.command.Members) > 0 {
			if err := c.flushCommand(ctx); err != nil {
				return err
			}
		}
		if c.command.Members, err = c.addUsers("members", members); err != nil {
			return err
		}
	}
	return nil
}

// describeTarget tells a caller that only validates about its room.
func (c *importCall) describeTarget(room state.Room, isNew bool) {
	r := c.request
	if !r.ValidateOnly || len(r.Users) > 0 {
		return
	}

	c.response.NewRoom = isNew
	hasContent := len(r.Messages)+len(r.Members)+len(r.Memberships) > 0 || r.Details != nil
	if room.Kind == state.PrivateRoom && !hasContent {
		c.response.RoomId = formatRoomID(room.ID)
	}
}

// readerRoles select the members and the invited users in [state.View.Members].
var readerRoles = []state.Role{0, state.RoleInvited}

// compareReaders sets readersErr, and returns the members of the request who may
// have to join. A room can have a million readers, so its work depends only on
// the size of the request.
func (c *importCall) compareReaders(v *state.View, room state.Room) (missing []string, err error) {
	r := c.request
	showsHistory := len(r.Members)+len(r.OtherMembers) > 0 && room.LastSeq > 0
	showsMessages := room.ID != 0 && (showsHistory || len(r.Messages) > 0)

	listed := map[string]bool{}
	for _, member := range r.Members {
		name, err := c.accountName("members", member)
		if err != nil {
			return nil, err
		}
		listed[name] = true

		hasJoined := false
		if showsMessages {
			if hasJoined, err = isReader(v, room.ID, name); err != nil {
				return nil, err
			}
		}
		if !hasJoined {
			missing = append(missing, member)
		}
	}

	var unlisted []string
	if showsMessages && r.RoomId == "" && room.Kind == state.PrivateRoom {
		for _, member := range r.OtherMembers {
			if name, err := c.accountName("other_members", member); err == nil { // their own request reports it
				listed[name] = true
			}
		}
		unlisted, err = findUnlisted(v, room.ID, listed)
	}
	c.readersErr = c.checkReaders(room, unlisted)
	return missing, err
}

// isReader reports whether a user is a member of a room, or is invited to it.
func isReader(v *state.View, room uint64, name string) (bool, error) {
	account, err := v.AccountID(name)
	if account == 0 {
		return false, err
	}

	role, err := v.Role(account, room)
	return role >= state.RoleInvited, err
}

// findUnlisted returns some of the readers of a room who are not listed, sorted by
// their names.
func findUnlisted(v *state.View, room uint64, listed map[string]bool) (unlisted []string, err error) {
	add := func(m state.Member) bool {
		isDeleted := m.Name == ""
		if !isDeleted && !listed[m.Name] {
			unlisted = append(unlisted, m.Name)
		}
		return len(unlisted) < maxPageSize
	}

	for _, role := range readerRoles {
		if _, err := v.Members(room, 0, role, math.MaxInt, add); err != nil {
			return nil, err
		}
	}
	slices.Sort(unlisted)
	return unlisted[:min(len(unlisted), maxNamedAccounts)], nil
}

// checkReaders returns an error if the room would show new messages to users
// who could not read them at their source, or its history to the members of
// another source. An earlier import may have come from another source, or a user
// may have lost the access there since.
func (c *importCall) checkReaders(room state.Room, unlisted []string) error {
	id := formatRoomID(room.ID)
	switch {
	case c.request.RoomId != "": // the caller has chosen the readers
		return nil
	case c.request.Public && room.Kind != state.PrivateRoom:
		return nil
	case room.Kind == state.PublicRoom:
		return grpcerr.Invalid("public", "is not set, but an earlier import has made the room %s public; "+
			"set it if everybody may read the new messages too, or choose another name", id)
	case room.Kind == state.PrivateRoom && len(unlisted) > 0:
		return grpcerr.Invalid("members", "lacks %q, who would read the new messages in the room %s; "+
			"remove these users from the room, list them as members, use room_id, or choose another name or key",
			unlisted, id)
	default:
		return nil
	}
}

// addMembership adds a membership to the command, or else a note.
func (c *importCall) addMembership(ctx context.Context, index int, m *adminpb.ImportedMembership) error {
	out, err := c.convertMembership(m)
	if err != nil {
		c.reject(index, err)
		return nil
	}

	// A large room with a hidden history shows a member the users who have
	// appeared in the member's own command or later. The authors of the messages
	// before FirstVisible must not be among them.
	if out.FirstVisible != 0 && len(c.command.Messages) > 0 {
		err = c.flushCommand(ctx)
	} else {
		err = c.makeSpace(ctx, state.MembershipCost(out))
	}
	if err != nil {
		return err
	}
	if out.User, err = c.addUser("member", m.User); err != nil {
		c.reject(index, err)
		return nil
	}

	c.command.Memberships = append(c.command.Memberships, out)
	c.sources = append(c.sources, importSource{index: index, isMembership: true})
	c.cost += state.MembershipCost(out)
	c.bytes += proto.Size(out)
	return nil
}

// convertMembership validates a membership, and converts all but its user.
func (c *importCall) convertMembership(m *adminpb.ImportedMembership) (out *state.ImportedMembership, err error) {
	out = &state.ImportedMembership{
		Role:          state.Role(m.Role),
		RestrictedBy:  state.Role(m.RestrictedBy),
		ThreadRoot:    importKey(m.ThreadRoot),
		FirstVisible:  importKey(m.FirstVisible),
		FirstUnread:   importKey(m.FirstUnread),
		VisibleTimeMs: m.FirstVisibleTime.AsTime().UnixMilli(),
		Archived:      m.Archived,
	}
	for _, id := range m.Hidden {
		out.Hidden = append(out.Hidden, importKey(id))
	}

	isRank := out.RestrictedBy >= state.RoleModerator && m.RestrictedBy <= chatpb.MemberRole_MEMBER_ROLE_NOBODY
	switch {
	case out.Role < 0, out.Role == state.RoleNone, out.Role > state.RoleOwner:
		return nil, grpcerr.Invalid("role", "is not BANNED, INVITED, READER, MEMBER, MODERATOR or OWNER")
	case out.Role == 0 && m.ThreadRoot == "" && len(m.Hidden) == 0 && m.Mute == nil:
		return nil, grpcerr.Invalid("role", "is missing; add it")
	case m.Mute != nil && (out.Role != 0 || m.ThreadRoot != ""):
		return nil, grpcerr.Invalid("mute", "is set together with a role or a thread; give it a membership of its own")
	case m.Ban != nil && out.Role != state.RoleBanned:
		return nil, grpcerr.Invalid("ban", "needs the role BANNED")
	case out.RestrictedBy != 0 && !isRank:
		return nil, grpcerr.Invalid("restricted_by", "is not MODERATOR, OWNER or NOBODY")
	}

	var settingsErr, inviterErr, muteErr, banErr error
	out.Mute, muteErr = toImportedRestriction("mute", m.Mute)
	out.Ban, banErr = toImportedRestriction("ban", m.Ban)
	if m.NotificationSettings != nil {
		out.Settings, settingsErr = parseNotificationSettings(m.NotificationSettings)
	}
	if m.Inviter != "" {
		out.Inviter, inviterErr = c.accountName("inviter", m.Inviter)
	}
	return out, cmp.Or(settingsErr, inviterErr, muteErr, banErr, checkImportCount("hidden", len(m.Hidden)))
}
