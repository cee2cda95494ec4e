package exporter

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"example.com/chat/rpc/admin/internal/migration"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

// A move ends with deleteTenant of the guide for users. That deletes the rooms
// with the tenant's prefix, and the personal and extra rooms of its users. It also
// erases the users, and so their messages in the rooms that they share with
// outsiders. The export of a part has the former rooms, and names the latter.

// part is the state of the export of a part.
type part struct {
	*exporter
	isListed map[string]bool // the users of Options.Users, by their canonical names
	isActive map[string]bool // has the results of isActivePerson

	isExported  map[string]bool // the personal rooms, by ID
	otherRooms  []string        // the IDs of the rooms that are neither personal nor have the prefix
	hasMember   map[string]bool // for each of otherRooms, whether a listed user is a member
	hasOtherKey map[string]bool // for each of otherRooms, whether the application gave it a key without the prefix
}

func (e *exporter) exportPart(ctx context.Context) error {
	if err := e.exportListedUsers(ctx); err != nil || e.KeyPrefix == "" {
		return err
	}
	return e.exportRoomsOf(ctx, "", e.hasPrefix)
}

// exportListedUsers exports Options.Users, and their rooms without the prefix.
func (e *exporter) exportListedUsers(ctx context.Context) error {
	if err := e.exportUsers(ctx, e.Users, false); err != nil {
		return err
	}

	p := &part{
		exporter:    e,
		isListed:    maps.Clone(e.users),
		isActive:    map[string]bool{},
		isExported:  map[string]bool{},
		hasMember:   map[string]bool{},
		hasOtherKey: map[string]bool{},
	}
	for _, user := range e.Users {
		if user == "" { // it would list the rooms of everybody
			continue
		}
		if err := e.exportRoomsOf(ctx, user, p.selectPersonal); err != nil && !errors.Is(err, client.ErrNoSuchUser) {
			return err
		}
	}

	return p.exportOtherRooms(ctx)
}

func (e *exporter) hasPrefix(r *chatpb.Room) bool {
	return e.KeyPrefix != "" && strings.HasPrefix(r.Key, e.KeyPrefix)
}

// isMember reports whether the user whose list has a room is its member, and not
// just invited, banned or a former member.
func isMember(r *chatpb.Room) bool { return r.Role >= chatpb.MemberRole_MEMBER_ROLE_READER }

// selectPersonal reports whether a room of a listed user is personal, and not
// exported yet. It keeps the other rooms for exportOtherRooms.
func (p *part) selectPersonal(r *chatpb.Room) bool {
	if p.isExported[r.Id] || p.hasPrefix(r) {
		return false
	}
	if isMember(r) && r.Key == "" && r.Kind != chatpb.RoomKind_ROOM_KIND_PUBLIC {
		p.isExported[r.Id] = true
		return true
	}

	hasMember, isKnown := p.hasMember[r.Id]
	if !isKnown {
		p.otherRooms = append(p.otherRooms, r.Id)
	}
	p.hasMember[r.Id] = hasMember || isMember(r)
	p.hasOtherKey[r.Id] = p.KeyPrefix != "" && r.Key != "" && !strings.HasPrefix(r.Key, migration.SlackKeyPrefix)
	return false
}

// exportOtherRooms exports or names each room in which a listed user is a member
// or has written.
func (p *part) exportOtherRooms(ctx context.Context) error {
	s := &p.summary
	for _, id := range p.otherRooms {
		if p.isExported[id] { // as the personal room of a later user
			continue
		}

		// A closed order of another tenant may have only cards and answers of bots.
		// A listed member is evidence enough for an export, but not for a deletion
		// without a copy.
		mayBeForeign := p.hasOtherKey[id] && (!p.hasMember[id] || p.out == nil)

		isOwn, outsiders, err := p.examineRoom(ctx, id)
		switch {
		case err != nil:
			return err
		case !isOwn:
		case len(outsiders) > 0, mayBeForeign:
			s.SharedRooms = append(s.SharedRooms, id)
			s.Outsiders = append(s.Outsiders, outsiders...)
		default:
			s.ExtraRooms = append(s.ExtraRooms, id)
			if err := p.exportRooms(ctx, []string{id}); err != nil {
				return err
			}
		}
	}

	slices.Sort(s.Outsiders)
	s.Outsiders = slices.Compact(s.Outsiders)
	return nil
}

// examineRoom reads a room until it knows that the room is shared. isOwn is true
// if a listed user is a member or has written there.
func (p *part) examineRoom(ctx context.Context, id string) (isOwn bool, outsiders []string, err error) {
	isOwn = p.hasMember[id]
	hasRole := map[string]bool{} // for each user who occurs in the room, and is not checked yet

	for records, err := range p.readRooms(ctx, []string{id}) {
		if err != nil {
			return false, nil, err
		}

		for _, user := range findUsers(records) {
			hasRole[user] = hasRole[user] || hasRoleIn(records, user)
		}
		isOwn = isOwn || slices.ContainsFunc(records, p.isByListedUser)
		if !isOwn {
			continue
		}

		if outsiders, err = p.findOutsiders(ctx, hasRole); err != nil || len(outsiders) > 0 {
			return true, outsiders, err
		}
		clear(hasRole)
	}
	return isOwn, nil, p.endPage()
}

func hasRoleIn(records []*adminpb.ExportedRecord, user string) bool {
	return slices.ContainsFunc(records, func(r *adminpb.ExportedRecord) bool { return r.GetMembership().GetUser() == user })
}

func (p *part) isByListedUser(r *adminpb.ExportedRecord) bool {
	return slices.ContainsFunc(findAuthors(r.GetMessage()), func(user string) bool { return p.isListed[user] })
}

// findOutsiders returns those users of a room who may belong to another tenant:
// the unlisted users who have a role there, or who are active elsewhere.
func (p *part) findOutsiders(ctx context.Context, hasRole map[string]bool) (outsiders []string, err error) {
	for user, hasRole := range hasRole {
		if p.isListed[user] {
			continue
		}

		isActive, isKnown := p.isActive[user]
		if !isKnown && !hasRole {
			if isActive, err = p.isActivePerson(ctx, user); err != nil {
				return nil, err
			}
			p.isActive[user] = isActive
		}
		if hasRole || isActive {
			outsiders = append(outsiders, user)
		}
	}
	return outsiders, nil
}

// isActivePerson reports whether a user has logged in or is a member of any room.
// It is false for a bot, for a deleted account, and for a name that only imported
// messages have. No list of a tenant's users has these.
func (p *part) isActivePerson(ctx context.Context, user string) (bool, error) {
	page, err := migration.Retry(ctx, func() (*adminpb.ExportUsersResponse, error) {
		return p.cluster.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{user}})
	})
	if err != nil {
		return false, err
	}

	switch u := page.Users[0]; {
	case u.Deleted, u.Kind == chatpb.AccountKind_ACCOUNT_KIND_BOT:
		return false, nil
	case u.LoginTime != nil:
		return true, nil
	}

	for rooms, err := range p.listRooms(ctx, user) {
		if err != nil || slices.ContainsFunc(rooms, isMember) {
			return true, err
		}
	}
	return false, nil
}
