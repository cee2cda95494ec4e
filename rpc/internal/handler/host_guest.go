package handler

import (
	"cmp"
	"context"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/namecache"
	"example.com/chat/rpc/chatpb"
)

// A host guest is a host user with [Identity.Guest]. The rules for all guests
// apply, and the reach is always reachOwnRooms. Only the application names,
// promotes and deletes such a guest, and gives the guest rooms.

// hostGuestKey is the context key that marks the caller as a host guest.
type hostGuestKey struct{}

func isHostGuest(ctx context.Context) bool { return ctx.Value(hostGuestKey{}) != nil }

var errNoGuest = fmt.Errorf("%w: the ID of this guest belongs to a full user; log in as that user, or use a new ID",
	chaterr.ErrUnauthenticated)

// hasKindOf reports whether an account has the kind that the Authenticator has
// returned. The account of a guest also needs its pool.
func hasKindOf(v *state.View, a state.Account, user Identity) (bool, error) {
	isGuest := a.Kind == state.Guest
	if !isGuest || !user.Guest {
		return isGuest == user.Guest, nil
	}

	usage, err := v.Usage(a.ID)
	return usage.Pool != 0, err
}

// ensureKind gives an account the kind that the Authenticator has returned, and
// returns the account afterwards. The kind differs if a guest has signed up, or
// if the application has named a guest before the guest's first call.
func (s *Service) ensureKind(ctx context.Context, a state.Account, user Identity) (state.Account, error) {
	var hasKind, mayBeGuest bool
	err := s.withView(func(v *state.View) (err error) {
		if mayBeGuest, err = v.MayBeGuest(a.ID); err != nil {
			return err
		}
		hasKind, err = hasKindOf(v, a, user)
		return err
	})
	if hasKind || err != nil {
		return a, err
	}

	change := &state.SetHostProfile{Account: a.ID}
	change.DisplayName, change.AvatarUri = user.profile()
	switch {
	case !user.Guest:
		change.Kind = state.Person
		_, err = s.proposeCommand(ctx, "", change)
	case mayBeGuest:
		change.Kind = state.Guest
		change.Network = poolTag(s.clientAddressOf(ctx))
		_, err = s.proposeGuest(ctx, a.Name, change)
	default:
		err = errNoGuest
	}
	if err != nil {
		return a, err
	}

	a, err = s.accountByID(a.ID)
	if err == nil && a.ID == 0 {
		err = deletedUserError(user.ID, true)
	}
	return a, err
}

// disabledError returns the error for a call as the user of a disabled account.
// The credentials of a guest who has signed up do not reveal that user's ban.
func (s *Service) disabledError(a state.Account, user Identity) error {
	return s.withView(func(v *state.View) error {
		mayBeGuest, err := v.MayBeGuest(a.ID)
		if user.Guest && !mayBeGuest {
			return cmp.Or(err, errNoGuest)
		}
		return a.DisabledError()
	})
}

// hidesGuests reports whether a call is that of a user of the application. No
// option lets these users search for guests, or start a conversation with one.
func (s *Service) hidesGuests(ctx context.Context) bool {
	_, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller)
	isUser := callerFromContext(ctx).Account != 0 && !isAdminCall && !byApplication(ctx)
	return isUser && s.options.Authenticator != nil
}

// unsearchable returns the flags of the accounts that the caller's search for
// users must not find.
func (s *Service) unsearchable(ctx context.Context) namecache.Flags {
	if s.hidesGuests(ctx) {
		return namecache.Disabled | namecache.Guest
	}
	return namecache.Disabled
}

// seesInDirectory is seesUser for a caller with reachEverybody. A guest is not
// in the directory, so only those who have met the guest see the account.
func (s *Service) seesInDirectory(ctx context.Context, viewer *state.Viewer, account uint64) (bool, error) {
	if !s.hidesGuests(ctx) {
		return true, nil
	}
	if isGuest, err := viewer.IsGuest(account); !isGuest {
		return err == nil, err
	}
	return viewer.HasMet(account)
}

var errContactsGuest = fmt.Errorf("%w: only the application can add a guest to a room; use a room that it has created",
	chaterr.ErrNotAllowed)

// checkGuestTarget rejects a request that would give a room to a guest, or that
// names a guest whom the caller does not see. It runs after checkReach, which
// is enough for a caller who starts no conversations.
func (s *Service) checkGuestTarget(ctx context.Context, req any) error {
	if s.callerReach(ctx) == reachOwnRooms || !s.hidesGuests(ctx) {
		return nil
	}
	name := s.targetName(req)
	if name == "" {
		return nil
	}

	// The state checks a room first, so its error would tell a missing user from a
	// hidden guest.
	if _, namesRoom := req.(interface{ GetRoomId() string }); namesRoom {
		if err := s.requireExistingUser(ctx, req, name); err != nil {
			return err
		}
	}

	return s.checkInState(ctx, req, func(v *state.View) error {
		account, _ := v.AccountID(name) // IsGuest returns the error
		if isGuest, err := v.IsGuest(account); !isGuest {
			return err
		}
		if sees, err := s.seesUser(ctx, s.viewerOf(ctx, v), account); !sees {
			return cmp.Or(err, chaterr.ErrNoSuchUser)
		}

		roleChange, _ := req.(*chatpb.SetRoleRequest)
		if roleChange.GetRole() == chatpb.MemberRole_MEMBER_ROLE_INVITED {
			return errContactsGuest
		}
		if !namesDirectRoom(req.(proto.Message)) {
			return nil
		}

		room, err := v.DirectRoom(callerFromContext(ctx).Account, name)
		if room == 0 {
			return cmp.Or(err, errContactsGuest)
		}
		return err
	})
}

// requireExistingUser returns ErrNoSuchUser unless a user has an account, or the
// application knows the user.
func (s *Service) requireExistingUser(ctx context.Context, req any, name string) error {
	requireAccount := func(v *state.View) error {
		if account, err := v.AccountID(name); account == 0 {
			return cmp.Or(err, chaterr.ErrNoSuchUser)
		}
		return nil
	}
	if s.withView(requireAccount) == nil {
		return nil
	}

	if user, err := s.lookUpHostUser(ctx, name); user.ID != "" || err != nil {
		return err
	}
	return s.checkInState(ctx, req, requireAccount)
}
