package handler

import (
	"context"
	"crypto/rand"
	"errors"
	"strings"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
	"example.com/chat/rpc/internal/text"
)

func (s accountService) CreateGuest(
	ctx context.Context, r *chatpb.CreateGuestRequest,
) (*chatpb.CreateGuestResponse, error) {
	if err := s.requireSecureTransport(ctx); err != nil {
		return nil, err
	}
	if err := checkSize("display_name", r.DisplayName, state.MaxDisplayName); err != nil {
		return nil, err
	}

	if err := s.takeGuestAttempt(ctx); err != nil {
		return nil, err
	}
	if err := s.requireGuestsAllowed(ctx); err != nil {
		return nil, err
	}

	name := guestPrefix + strings.ToLower(rand.Text()[:10])
	token := auth.NewToken()
	hash, _ := auth.HashToken(token)
	result, err := s.proposeGuest(ctx, name, &state.CreateGuest{
		Name:        name,
		Skeleton:    text.Skeleton(name),
		DisplayName: r.DisplayName,
		TokenHash:   hash,
		Network:     poolTag(s.clientAddressOf(ctx)), // also behind an unknown proxy, like guestsPerSecond
	})
	if err != nil {
		return nil, err
	}

	a := state.Account{
		Name:         name,
		DisplayName:  r.DisplayName,
		Kind:         state.Guest,
		CreateTimeMS: result.TimeMs,
		LoginTimeMS:  result.TimeMs,
	}
	return &chatpb.CreateGuestResponse{
		Token:      token,
		Account:    toOwnAccount(a),
		ServerTime: toTimestamp(result.TimeMs),
	}, nil
}

// takeGuestAttempt counts an attempt to become a guest against guestsPerSecond.
func (s *Service) takeGuestAttempt(ctx context.Context) error {
	if err := s.requireVerifiedAddress(ctx); err != nil {
		return err
	}
	if wait := s.newGuests.Take(s.clientAddressOf(ctx).network); wait > 0 {
		return s.rejectRegistration(ctx, wait)
	}
	return nil
}

// proposeGuest proposes a command that makes the caller a guest. It counts as a
// registration of the caller's address.
func (s *Service) proposeGuest(ctx context.Context, name string, payload proto.Message) (*state.Result, error) {
	undo, err := s.takeRegistration(ctx)
	if err != nil {
		return nil, err
	}

	result, err := s.proposeCommand(ctx, "", payload)
	if err == nil {
		s.lastLogins.add(s.clientAddressOf(ctx), result.Account)
		s.logSecurity(ctx, guestCreated, name)
	} else if !errors.Is(err, chaterr.ErrUnknownOutcome) {
		undo()
	}
	return result, err
}

// requireGuestsAllowed returns ErrRegistrationClosed if the settings allow no
// guests. The state makes the same check, but only after an untrusted client
// has added a command to the log.
func (s *Service) requireGuestsAllowed(ctx context.Context) error {
	if err := s.waitLinearizableAnonymous(ctx); err != nil {
		return err
	}
	return s.withView(func(v *state.View) error {
		settings, err := v.Settings()
		if err == nil && !settings.GetGuestsAllowed() {
			err = chaterr.ErrRegistrationClosed
		}
		return err
	})
}

// isGuest reports whether an account is that of a guest. If the state cannot be
// read, it returns true, because guests have fewer rights.
func (s *Service) isGuest(account uint64) (isGuest bool) {
	err := s.withView(func(v *state.View) (err error) {
		isGuest, err = v.IsGuest(account)
		return err
	})
	return isGuest || err != nil
}

// hasDirectory reports whether the caller may list all accounts and public
// rooms.
func (s *Service) hasDirectory(ctx context.Context) bool {
	return s.options.PublicDirectory && !s.isGuest(callerFromContext(ctx).Account)
}
