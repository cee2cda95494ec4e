package handler

import (
	"cmp"
	"context"
	"maps"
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
	room, readers, err := c.findReaders(ctx)
	if err != nil {
		return err
	}

	var missing []string
	unlisted := maps.Clone(readers)
	for _, member := range c.request.Members {
		name, err := c.accountName("members", member)
		if err != nil {
			return err
		}
		delete(unlisted, name)
		if !readers[name] {
			missing = append(missing, member)
		}
	}
	for _, member := range c.request.OtherMembers {
		if name, err := c.accountName("other_members", member); err == nil { // their own request reports it
			delete(unlisted, name)
		}
	}
	c.readersErr = c.checkReaders(room, slices.Sorted(maps.Keys(unlisted)))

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

// findReaders returns the room of the request, and the names of its members and
// invited users. A room can have a million of them, so it omits the names unless
// the request needs them.
func (c *importCall) findReaders(ctx context.Context) (room state.Room, readers map[string]bool, err error) {
	readers = map[string]bool{}
	add := func(m state.Member) bool {
		if m.Name != "" { // not deleted
			readers[m.Name] = true
		}
		return true
	}

	err = c.withCancelableView(ctx, func(v *state.View) (err error) {
		var isNew bool
		room, isNew, err = v.ImportRoom(c.command)
		c.response.NewRoom = isNew && c.request.ValidateOnly && len(c.request.Users) == 0
		if err != nil || !c.needsReaders(room) {
			return err
		}
		if _, err = v.Members(room.ID, 0, 0, math.MaxInt, add); err == nil {
			_, err = v.Members(room.ID, 0, state.RoleInvited, math.MaxInt, add)
		}
		return err
	})
	return room, readers, err
}

func (c *importCall) needsReaders(room state.Room) bool {
	r := c.request
	showsHistory := len(r.Members)+len(r.OtherMembers) > 0 && room.LastSeq > 0
	switch {
	case len(r.Messages) == 0 && !showsHistory: // nobody gets to see a message
		return false
	case len(r.Members) > 0: // only the missing ones are proposed
		return true
	default: // for checkReaders
		return r.RoomId == "" && room.Kind == state.PrivateRoom
	}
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
			unlisted[:min(len(unlisted), maxNamedAccounts)], id)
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
	case out.Role == 0 && m.ThreadRoot == "" && len(m.Hidden) == 0:
		return nil, grpcerr.Invalid("role", "is missing; add it")
	case out.RestrictedBy != 0 && !isRank:
		return nil, grpcerr.Invalid("restricted_by", "is not MODERATOR, OWNER or NOBODY")
	}

	var settingsErr, inviterErr error
	if m.NotificationSettings != nil {
		out.Settings, settingsErr = parseNotificationSettings(m.NotificationSettings)
	}
	if m.Inviter != "" {
		out.Inviter, inviterErr = c.accountName("inviter", m.Inviter)
	}
	return out, cmp.Or(settingsErr, inviterErr, checkImportCount("hidden", len(m.Hidden)))
}
