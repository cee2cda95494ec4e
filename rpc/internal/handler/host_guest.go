package handler

import (
	"context"
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// A host guest is a host user with [Identity.Guest]. The rules for all guests
// apply, and the reach is always reachOwnRooms.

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
	var hasKind bool
	err := s.withView(func(v *state.View) (err error) {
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
	case a.MayBeGuest():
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
