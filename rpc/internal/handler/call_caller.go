package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/auth"
	"example.com/chat/rpc/internal/httpcall"
)

// maxLeaderless is how long a node without a leader continues to accept session
// tokens. The time is limited because such a node does not learn that a session
// has ended.
const maxLeaderless = time.Hour

// callerKey is the context key of the caller's state.Actor.
type callerKey struct{}

// callerFromContext returns the caller's account and session, or the zero Actor
// if the method needs no authentication.
func callerFromContext(ctx context.Context) state.Actor {
	a, _ := ctx.Value(callerKey{}).(state.Actor)
	return a
}

// withCaller adds an authenticated caller to a context, and the pool of the
// account if it has one.
func (s *Service) withCaller(ctx context.Context, caller state.Actor) (context.Context, error) {
	ctx = context.WithValue(ctx, callerKey{}, caller)
	if byApplication(ctx) {
		return ctx, nil
	}

	err := s.withView(func(v *state.View) error {
		if s.options.Authenticator != nil { // then only guests have pools
			if isGuest, err := v.IsGuest(caller.Account); !isGuest {
				return err
			}
			ctx = context.WithValue(ctx, hostGuestKey{}, true)
		}

		u, err := v.Usage(caller.Account)
		if u.Pool != 0 {
			ctx = context.WithValue(ctx, poolKey{}, u.Pool)
		}
		return err
	})
	return ctx, err
}

// isFullUserCall reports whether the caller of a status method is an
// authenticated user and no guest. It returns false if an error or a panic
// prevents the check, because a failed node must still report its status.
func (s *Service) isFullUserCall(ctx context.Context, method string) (isFullUser bool) {
	err := s.runWithRecover(method, func() error {
		user, hasIdentity, err := s.identify(ctx)
		if hasIdentity || err != nil {
			isFullUser = !user.Guest
			return err
		}

		_, hash, err := bearerToken(ctx)
		if err != nil || s.options.Freshness() == Replaying {
			return err
		}

		// An idle client asks every ten seconds, which does not count as using
		// its session. A renewal could also bring the time of a wrong clock
		// into the log.
		var session state.Actor
		err = s.withView(func(v *state.View) (err error) {
			session, _, err = v.Session(hash)
			return err
		})
		isFullUser = session.Session != 0 && !s.isGuest(session.Account)
		return err
	})
	return isFullUser && err == nil
}

// authenticateCall authenticates the caller of a method, and waits until this
// node has the state that the call asks for. It returns a context for
// callerFromContext.
func (s *Service) authenticateCall(ctx context.Context, method string) (context.Context, error) {
	access := accessOf(method)
	switch access {
	case accessStatus:
		return ctx, nil
	case accessPublic:
		// If these methods need the newest state, they wait for it themselves.
		if s.hasIdentity(ctx) {
			return nil, chaterr.ErrHostAccounts
		}
		return ctx, nil
	}

	if err := s.awaitFreshState(ctx, method); err != nil {
		return nil, err
	}

	if call, ok := httpcall.From[httpcall.DownloadCall](ctx); ok {
		if uri, token, isSigned := call.SignedURL(); isSigned {
			return s.authenticateFileURL(ctx, uri, token)
		}
	}

	callerCtx, err := s.authenticateCaller(ctx, access)
	if access == accessRotate && errors.Is(err, chaterr.ErrUnauthenticated) && !s.hasIdentity(ctx) {
		return ctx, nil
	}
	return callerCtx, err
}

// bearerToken returns the session token in the metadata of a call, and its
// hash.
func bearerToken(ctx context.Context) (token string, hash []byte, err error) {
	values := metadata.ValueFromIncomingContext(ctx, authorizationKey)
	if len(values) == 0 {
		return "", nil, chaterr.ErrUnauthenticated
	}

	scheme, token, _ := strings.Cut(values[0], " ")
	hash, ok := auth.HashToken(token)
	if len(values) > 1 || !ok || !strings.EqualFold(scheme, "Bearer") {
		return "", nil, fmt.Errorf("%w: malformed token", chaterr.ErrUnauthenticated)
	}
	return token, hash, nil
}

// authenticateCaller returns a context for callerFromContext, after this node
// has reached the state that the call asks for. So that unauthenticated clients
// cannot make calls wait, the wait begins only after the caller is
// authenticated.
func (s *Service) authenticateCaller(ctx context.Context, access access) (context.Context, error) {
	wait, err := s.requiredState(ctx)
	if err != nil {
		return nil, err
	}

	user, hasIdentity, err := s.identify(ctx)
	if err != nil {
		return nil, err
	}
	if hasIdentity {
		if err := s.checkExpectedUser(ctx, user.ID); err != nil {
			return nil, err
		}
		if wait != nil {
			if err := wait(ctx); err != nil {
				return nil, err
			}
		}
		return s.withHostUser(ctx, user, access)
	}

	_, hash, err := bearerToken(ctx)
	if err != nil {
		return nil, err
	}
	caller, err := s.findSession(ctx, hash)
	if err != nil {
		return nil, err
	}

	if wait != nil {
		if err := wait(ctx); err != nil {
			return nil, err
		}
		// The session may have ended in the newer state.
		if caller, err = s.findSession(ctx, hash); err != nil {
			return nil, err
		}
	}
	return s.withCaller(ctx, caller)
}

// findSession returns the session of a token. A session that is missing on this
// node may be newer than the node's state. Therefore findSession checks the
// newest state before it rejects a token.
func (s *Service) findSession(ctx context.Context, tokenHash []byte) (state.Actor, error) {
	if err := s.checkNotCutOff(); err != nil {
		return state.Actor{}, err
	}

	session, overdue, err := s.readSession(tokenHash)
	if err == nil && session.Session == 0 {
		if err = s.waitLinearizableAnonymous(ctx); err == nil {
			session, overdue, err = s.readSession(tokenHash)
		}
	}

	switch {
	case err == nil && session.Session == 0:
		s.logSecurity(ctx, unknownToken, "")
		err = chaterr.ErrUnauthenticated
	case err == nil && overdue: // the clock of the cluster decides
		_, err = s.propose(background.Mark(ctx), newOwnCommand(session, &state.RenewSession{}))
	}
	return session, err
}

// checkNotCutOff returns an error if this node has had no leader for
// maxLeaderless, so that it may not know which sessions have ended.
func (s *Service) checkNotCutOff() error {
	if s.options.Replica.LeaderlessFor() < maxLeaderless {
		return nil
	}
	return fmt.Errorf("%w: this node has been cut off from the others for an hour, "+
		"and does not know which sessions have ended", chaterr.ErrNoLeader)
}

// checkSession returns an error if the session of a caller has ended, or if
// this node cannot know whether it has. For a host user, it asks the
// Authenticator again, so ctx must be the context of the call or stream.
func (s *Service) checkSession(ctx context.Context, caller state.Actor) error {
	err := s.checkNotCutOff()
	if s.hasIdentity(ctx) {
		err = s.checkHostUser(ctx, caller.Account)
	}
	if err != nil {
		return err
	}

	return s.withView(func(v *state.View) error {
		if !byApplication(ctx) { // the application is not the user
			s.renewSession(v, caller)
		}
		return requireSession(v, caller)
	})
}

// requireAccess checks the caller of a call again, in the view that the call
// reads. A caller can make a call wait between its authentication and its read,
// and would otherwise receive messages that were sent after the logout.
func (s *Service) requireAccess(ctx context.Context, v *state.View) error {
	caller := callerFromContext(ctx)
	if byApplication(ctx) || caller.Account == 0 {
		return nil
	}

	if s.options.Authenticator != nil { // a logout may concern another client
		a, exists, err := v.Account(caller.Account)
		wasPromoted := isHostGuest(ctx) && a.Kind != state.Guest
		if !exists || a.Disabled || wasPromoted {
			return cmp.Or(err, chaterr.ErrUnauthenticated)
		}
	} else if caller.Session != 0 {
		if err := requireSession(v, caller); err != nil {
			return err
		}
	}

	if _, isAdminCall := ctx.Value(adminCallerKey{}).(adminCaller); isAdminCall {
		if a, _, err := v.Account(caller.Account); !a.Operator {
			return cmp.Or(err, errNoOperator)
		}
	}
	return nil
}

// readSession looks up the session of a token in the state of this node. It
// returns the zero Actor if there is none. overdue is as for renewSession.
func (s *Service) readSession(tokenHash []byte) (session state.Actor, overdue bool, err error) {
	err = s.withView(func(v *state.View) (err error) {
		var ok bool
		if session, ok, err = v.Session(tokenHash); ok {
			overdue = s.renewSession(v, session)
		}
		return err
	})
	return session, overdue, err
}

// renewSession records the use of a session, if that is due. If the renewal
// fails, a later call tries again. overdue is true if the session has expired
// by the time that this node knows.
func (s *Service) renewSession(v *state.View, caller state.Actor) (overdue bool) {
	due, overdue := v.NeedsRenewal(caller, s.nowMS())
	if !due {
		return overdue
	}

	if wait := s.renewals.Take(caller); wait == 0 {
		s.submitInBackground("use of a session", caller.Account, newOwnCommand(caller, &state.RenewSession{}))
	}
	return overdue
}

// newOwnCommand returns a command that no caller has asked for. The strings of
// its payload must be valid UTF-8.
func newOwnCommand(actor state.Actor, payload proto.Message) *state.Command {
	c, _ := state.NewCommand(actor, nil, payload) // fails only for invalid UTF-8
	return c
}

// submitInBackground proposes a command that stores something about an account.
// It does not wait for the result, so that reads need no leader.
func (s *Service) submitInBackground(what string, account uint64, c *state.Command) {
	ctx := background.Mark(context.Background())
	s.options.Replica.Submit(ctx, []*state.Command{c}, func(_ int, r *state.Result, err error) {
		if err == nil {
			err = state.Err(r)
		}
		if err != nil {
			s.logUnstored(what, account, err)
		}
	})
}

// logUnstored reports a failure of which no caller learns, at most once a
// minute. The line has the number of the account, and no personal data.
func (s *Service) logUnstored(what string, account uint64, err error) {
	s.unstoredLog.Do(func() {
		s.log.Info("data of a user was not stored", zap.String("data", what), zap.Uint64("account", account),
			zap.Error(err))
	})
}
