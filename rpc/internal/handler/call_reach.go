package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// reach says whom a caller sees, and which conversations the caller starts. The
// users of an application are often customers who must not learn of each other.
// So by default, they reach only those who are in a room with them.
type reach uint8

const (
	// reachOwnRooms sees the users who share or have shared a room with the
	// caller, except for the audience of a room, and starts nothing.
	reachOwnRooms reach = iota

	// reachKnownUsers also sees that audience, and starts private rooms, direct
	// rooms and invitations with the users whom it sees.
	reachKnownUsers

	// reachEverybody sees all users and public rooms, and starts everything.
	reachEverybody
)

var (
	errMayNotStart = fmt.Errorf("%w: only the application can start conversations; use a room that it has created, "+
		"or set Options.UsersStartConversations (--users-start-conversations)", chaterr.ErrNotAllowed)

	errNoPublicRooms = fmt.Errorf("%w: users cannot create public rooms; create a private room, "+
		"or set Options.PublicDirectory (--public-directory)", chaterr.ErrNotAllowed)

	errPublicName = fmt.Errorf("%w: users cannot rename public rooms; change the display name, "+
		"or set Options.PublicDirectory (--public-directory)", chaterr.ErrNotAllowed)

	// errUnknownUser is the error for both hidden and missing users.
	errUnknownUser = fmt.Errorf("%w: users see only those who have shared a room with them; put both into a room, "+
		"or set Options.PublicDirectory (--public-directory)", chaterr.ErrNoSuchUser)

	// errUnknownRoom is the error of JoinRoom for both hidden and missing rooms.
	errUnknownRoom = fmt.Errorf("%w: users join only the rooms to which they are invited; ask for an invitation, "+
		"or set Options.PublicDirectory (--public-directory)", chaterr.ErrNoSuchRoom)
)

// userReach returns the reach of ordinary users.
func (s *Service) userReach() reach {
	switch {
	case s.options.Authenticator == nil, s.options.PublicDirectory:
		return reachEverybody
	case s.options.UsersStartConversations:
		return reachKnownUsers
	default:
		return reachOwnRooms
	}
}

// callerReach returns the reach of a call. The application and the API for
// operators reach everybody. Anybody can become a guest of the application, so
// no option widens the reach of such a guest.
func (s *Service) callerReach(ctx context.Context) reach {
	_, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller)
	switch {
	case isAdminCall, byApplication(ctx):
		return reachEverybody
	case isHostGuest(ctx):
		return reachOwnRooms
	default:
		return s.userReach()
	}
}

// callerSight returns how much a caller learns about the members of its rooms.
// Whoever starts no conversations needs no directory, so a large or read-only
// room hides its audience from such a caller. A call that the application relays
// sees what an ordinary user sees.
func (s *Service) callerSight(ctx context.Context) state.Sight {
	r := s.callerReach(ctx)
	if byApplication(ctx) {
		r = s.userReach()
	}

	switch {
	case isPrivileged(ctx):
		return state.SeesEverybody
	case r == reachOwnRooms:
		return state.SeesNoAudience
	default:
		return state.SeesMembers
	}
}

// viewerOf returns what the caller may know about other accounts.
func (s *Service) viewerOf(ctx context.Context, v *state.View) *state.Viewer {
	return v.Viewer(callerFromContext(ctx).Account, s.callerSight(ctx))
}

// seesUser decides whether the caller may know that an account exists. A bot is
// a user like any other. Mentions, presence and the sender of a search have a
// stricter rule, because they match only within the caller's present rooms.
func (s *Service) seesUser(ctx context.Context, viewer *state.Viewer, account uint64) (bool, error) {
	switch {
	case account == 0:
		return false, nil
	case s.callerReach(ctx) == reachEverybody:
		return s.seesInDirectory(ctx, viewer, account)
	default:
		return viewer.HasMet(account)
	}
}

// hidesPublicRoom reports whether a room is public, but beyond the caller's
// reach. Whoever joins a room meets its members, so without reachEverybody, a
// public room needs an invitation like a private room.
func (s *Service) hidesPublicRoom(ctx context.Context, v *state.View, id uint64) (bool, error) {
	if s.callerReach(ctx) == reachEverybody {
		return false, nil
	}

	room, err := v.VisibleRoom(callerFromContext(ctx).Account, id)
	if errors.Is(err, chaterr.ErrNoSuchRoom) { // the state hides it already
		return false, nil
	}
	return room.Role < state.RoleInvited, err
}

// hideNotMember returns the error that a caller receives in place of err.
// ErrNotMember would tell a caller who sees no public rooms that one exists.
func (s *Service) hideNotMember(ctx context.Context, err error) error {
	if errors.Is(err, chaterr.ErrNotMember) && s.callerReach(ctx) != reachEverybody {
		return chaterr.ErrNoSuchRoom
	}
	return err
}

// requireKnownRoom returns ErrNoSuchRoom for a room that is hidden from the
// caller, or missing. It runs before the hooks, because their errors could
// reveal the room, or repeat its key. A former member knows the room, and a
// retry of such a member must get its first result.
func (s *Service) requireKnownRoom(ctx context.Context, roomID string) error {
	id, _ := parseRoomID(roomID) // the handler returns the error
	_, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller)
	if id == 0 || isAdminCall {
		return nil
	}

	account := callerFromContext(ctx).Account
	return s.withViewOfRooms(ctx, func(v *state.View) error {
		room, _ := v.Parent(id) // the view keeps the error
		if knows, err := v.KnowsRoom(account, room); knows || err != nil {
			return err
		}
		if s.callerReach(ctx) != reachEverybody {
			return chaterr.ErrNoSuchRoom
		}

		_, err := v.VisibleRoom(account, room)
		return err
	})
}

// checkReach rejects a request that starts a conversation, or names a user,
// beyond the caller's reach. It runs before the hooks, so that their responses
// cannot reveal a hidden user either.
func (s *Service) checkReach(ctx context.Context, req any) error {
	reach := s.callerReach(ctx)
	if reach == reachEverybody {
		return nil
	}

	creation, createsRoom := req.(*chatpb.CreateRoomRequest)
	update, isUpdate := req.(*chatpb.UpdateRoomRequest)
	roleChange, _ := req.(*chatpb.SetRoleRequest)
	invites := roleChange.GetRole() == chatpb.MemberRole_MEMBER_ROLE_INVITED
	name := s.targetName(req)
	switch {
	case reach == reachOwnRooms && (createsRoom || invites):
		return errMayNotStart
	case creation.GetKind() == chatpb.RoomKind_ROOM_KIND_PUBLIC:
		return errNoPublicRooms
	case isUpdate && update.Name != nil:
		return s.checkInState(ctx, req, func(v *state.View) error { return checkRenaming(ctx, v, update) })
	case name == "":
		return nil
	case reach == reachOwnRooms && namesDirectRoom(req.(proto.Message)):
		return s.checkInState(ctx, req, func(v *state.View) error { return requireDirectRoom(ctx, v, name) })
	default:
		return s.checkInState(ctx, req, func(v *state.View) error { return s.requireSeesUser(ctx, v, name) })
	}
}

// checkInState runs a check of a request. It returns the check's error only if
// the newest state confirms it, and if the request is not a retry.
func (s *Service) checkInState(ctx context.Context, req any, check func(*state.View) error) error {
	if s.withView(check) == nil {
		return nil
	}

	// The application may have started the conversation through another node.
	if err := s.waitLinearizable(ctx); err != nil {
		return err
	}
	return s.withQueuedView(ctx, func(v *state.View) error {
		// A retry gets its first result, even if the user was deleted since.
		if isRetry, err := wasCarriedOut(ctx, v, req); isRetry || err != nil {
			return err
		}
		return check(v)
	})
}

// checkRenaming rejects a new name for a public room. These names are unique, so
// ErrNameTaken would reveal a hidden room.
func checkRenaming(ctx context.Context, v *state.View, r *chatpb.UpdateRoomRequest) error {
	id, err := parseRoomID(r.RoomId)
	if err != nil {
		return err
	}

	switch room, err := v.VisibleRoom(callerFromContext(ctx).Account, id); {
	case err != nil:
		return err
	case room.Role < state.RoleInvited:
		return chaterr.ErrNoSuchRoom
	case room.Kind == state.PublicRoom && room.Name != r.GetName():
		return errPublicName
	default:
		return nil
	}
}

// requireDirectRoom returns errMayNotStart unless the caller has a direct room
// with a user.
func requireDirectRoom(ctx context.Context, v *state.View, name string) error {
	room, err := v.DirectRoom(callerFromContext(ctx).Account, name)
	if (err == nil && room == 0) || errors.Is(err, chaterr.ErrNoSuchUser) {
		return errMayNotStart
	}
	return err
}

// requireSeesUser returns errUnknownUser unless the caller sees a user.
func (s *Service) requireSeesUser(ctx context.Context, v *state.View, name string) error {
	account, err := v.AccountID(name)
	if err != nil {
		return err
	}

	sees, err := s.seesUser(ctx, s.viewerOf(ctx, v), account)
	if !sees {
		return cmp.Or(err, errUnknownUser)
	}
	return err
}

// wasCarriedOut reports whether the state has a result for the operation ID of
// a request. Such a request changes nothing.
func wasCarriedOut(ctx context.Context, v *state.View, req any) (bool, error) {
	change, isChange := req.(interface{ GetOperationId() string })
	if !isChange {
		return false, nil
	}

	id, _ := parseOperationID(change.GetOperationId()) // an invalid ID has no result
	return v.HasOperation(callerFromContext(ctx).Account, id)
}
