package exporter

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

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
	isListed map[string]bool    // the users of Options.Users, by their canonical names
	persons  map[string]*person // has the results of findPerson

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
		persons:     map[string]*person{},
		isExported:  map[string]bool{},
		hasMember:   map[string]bool{},
		hasOtherKey: map[string]bool{},
	}
	for _, user := range e.Users {
		if user == "" { // it would list the rooms of everybody
			continue
		}
		switch err := e.exportRoomsOf(ctx, user, p.selectPersonal); {
		case errors.Is(err, client.ErrNoSuchUser):
			e.summary.UnknownUsers = append(e.summary.UnknownUsers, user)
		case err != nil:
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
	unchecked := occurrences{}

	for records, err := range p.readRooms(ctx, []string{id}) {
		if err != nil {
			return false, nil, err
		}

		for _, record := range records {
			unchecked.add(record)
		}
		isOwn = isOwn || slices.ContainsFunc(records, p.isByListedUser)
		if !isOwn {
			continue
		}

		if outsiders, err = p.findOutsiders(ctx, unchecked); err != nil || len(outsiders) > 0 {
			return true, outsiders, err
		}
		clear(unchecked)
	}
	return isOwn, nil, p.endPage()
}

// occurrences says for each user how the records of a room name that user.
type occurrences map[string]occurrence

type occurrence struct {
	hasRole     bool
	lastMessage time.Time // zero if no message names the user
}

func (all occurrences) add(r *adminpb.ExportedRecord) {
	for _, user := range findUsers([]*adminpb.ExportedRecord{r}) {
		o := all[user]
		o.hasRole = o.hasRole || r.GetMembership().GetUser() == user
		if m := r.GetMessage(); m != nil && m.CreateTime.AsTime().After(o.lastMessage) {
			o.lastMessage = m.CreateTime.AsTime()
		}
		all[user] = o
	}
}

func (p *part) isByListedUser(r *adminpb.ExportedRecord) bool {
	return slices.ContainsFunc(findAuthors(r.GetMessage()), func(user string) bool { return p.isListed[user] })
}

// findOutsiders returns those users of a room who may belong to another tenant.
func (p *part) findOutsiders(ctx context.Context, all occurrences) (outsiders []string, err error) {
	for user, o := range all {
		if p.isListed[user] {
			continue
		}

		person, isKnown := p.persons[user]
		if !isKnown && !o.hasRole {
			if person, err = p.findPerson(ctx, user); err != nil {
				return nil, err
			}
			p.persons[user] = person
		}

		// No list of a tenant's users has bots, deleted accounts or mere names.
		if o.hasRole || (person != nil && !person.isMereName(o)) {
			outsiders = append(outsiders, user)
		}
	}
	return outsiders, nil
}

// person is an account that is neither a bot nor deleted.
type person struct {
	createTime time.Time
	isActive   bool // has logged in, or is a member of any room
}

// isMereName reports whether an account seems to exist only because imported
// messages name it. Such an account is newer than these messages. The lack of a
// login is not enough, because the application can act for a user without one.
func (p *person) isMereName(o occurrence) bool {
	return !p.isActive && p.createTime.After(o.lastMessage)
}

// findPerson returns nil for a bot and for a deleted account.
func (p *part) findPerson(ctx context.Context, user string) (*person, error) {
	page, err := migration.Retry(ctx, func() (*adminpb.ExportUsersResponse, error) {
		return p.cluster.ExportUsers(ctx, &adminpb.ExportUsersRequest{Names: []string{user}})
	})
	if err != nil {
		return nil, err
	}

	u := page.Users[0]
	if u.Deleted || u.Kind == chatpb.AccountKind_ACCOUNT_KIND_BOT {
		return nil, nil
	}

	found := &person{createTime: u.CreateTime.AsTime(), isActive: u.LoginTime != nil}
	if !found.isActive {
		found.isActive, err = p.hasRooms(ctx, user)
	}
	return found, err
}

// hasRooms reports whether a user is a member of any room.
func (p *part) hasRooms(ctx context.Context, user string) (bool, error) {
	for rooms, err := range p.listRooms(ctx, user) {
		if err != nil || slices.ContainsFunc(rooms, isMember) {
			return true, err
		}
	}
	return false, nil
}
