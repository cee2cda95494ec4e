package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
	"example.com/chat/rpc/internal/text"
)

// Identity is a user of the application. chat.Identity describes the fields.
type Identity struct {
	ID, DisplayName, AvatarURI string
	Guest                      bool
}

// A host user is a user whom the application authenticates, either with
// [Options.Authenticator] or by creating a client within the process. Such a
// user has an ordinary account, which the user's first call creates, and acts
// in the [state.Account.HostSession]. So the user can continue on any node
// without a command in the log, and read there without a leader.

// identify returns the host user who makes a call. hasIdentity is false if the
// application does not authenticate the call, so that the caller needs a token.
func (s *Service) identify(ctx context.Context) (user Identity, hasIdentity bool, err error) {
	if id, ok := localUser(ctx); ok {
		return Identity{ID: id}, true, nil
	}
	if s.hostKeyOf(ctx) != 0 { // the Authenticator may log a token, or pass it on
		return Identity{}, true, errHostKeyIsNoUser
	}
	if s.options.Authenticator == nil {
		return Identity{}, false, nil
	}

	ctx, span := tracing.StartStep(ctx, "Authenticator")
	defer span.End(nil)
	err = s.runHook(ctx, "Authenticator", Action{}, func(ctx context.Context) (err error) {
		user, err = s.options.Authenticator(ctx)
		if err == nil && user.ID == "" {
			return chaterr.ErrUnauthenticated
		}
		return err
	})

	rejection, ok := errors.AsType[*chaterr.HookError](err)
	switch {
	case !ok:
		return user, true, err
	case errors.Is(rejection.Err, chaterr.ErrUnauthenticated):
		return user, true, rejection.Err
	default:
		return user, true, fmt.Errorf("%w: %w", chaterr.ErrUnauthenticated, rejection.Err)
	}
}

// hasIdentity reports whether the application authenticates a call.
func (s *Service) hasIdentity(ctx context.Context) bool {
	return byApplication(ctx) || s.options.Authenticator != nil
}

// withHostUser authenticates a host user, and adds that caller to a context.
func (s *Service) withHostUser(ctx context.Context, user Identity, access access) (context.Context, error) {
	a, err := s.authenticateHostUser(ctx, user, access)
	if err != nil {
		return nil, err
	}
	if a.Kind != state.Guest && !user.Guest { // withCaller would find nothing to add
		return context.WithValue(ctx, callerKey{}, hostActor(a)), nil
	}

	ctx, err = s.withCaller(ctx, hostActor(a))
	if err != nil {
		return nil, err
	}

	// The steps above read the state several times. A guest who was promoted
	// between two reads must not act as the full user.
	if user.Guest && !isHostGuest(ctx) {
		return nil, errNoGuest
	}
	return ctx, nil
}

// authenticateHostUser returns the account of a host user. If necessary, it
// creates the account.
func (s *Service) authenticateHostUser(ctx context.Context, user Identity, access access) (state.Account, error) {
	isApplication := byApplication(ctx)
	name, err := s.checkHostName(user.ID, isApplication)
	if err != nil {
		return state.Account{}, err
	}
	user.ID = name

	var a state.Account
	hasKind := true
	if err := s.withView(func(v *state.View) (err error) {
		a, _, err = v.AccountByName(name)
		if err != nil || a.ID == 0 || a.Disabled || isApplication {
			return err
		}

		hasKind, err = hasKindOf(v, a, user)
		if hasKind {
			s.renewSession(v, hostActor(a))
		}
		return err
	}); err != nil {
		return state.Account{}, err
	}

	// The application itself can read as a disabled user.
	mayBeDisabled := isApplication && access == accessRead
	if a.ID == 0 || !hasKind || s.isRegistered(a) || (a.Disabled && !mayBeDisabled) {
		if user.Guest {
			if err := s.takeGuestAttempt(ctx); err != nil {
				return state.Account{}, err
			}
		}

		// The first calls of a user run one at a time, or each would add a
		// command to the log.
		if err := s.firstCalls.Do(ctx, name, func() (err error) {
			a, err = s.ensureEnabledAccount(ctx, user, !isApplication)
			if err == nil && !isApplication {
				a, err = s.ensureKind(ctx, a, user)
			}
			return err
		}); err != nil {
			return state.Account{}, err
		}
	}

	s.storeHostProfile(&a, user)
	return a, nil
}

func hostActor(a state.Account) state.Actor {
	return state.Actor{Account: a.ID, Session: a.HostSession}
}

// ensureEnabledAccount is like ensureHostAccount, but rejects an account that
// is disabled in the newest state.
func (s *Service) ensureEnabledAccount(ctx context.Context, user Identity, authenticated bool) (state.Account, error) {
	a, err := s.ensureHostAccount(ctx, user, authenticated)
	if err == nil && a.Disabled {
		if err = s.waitLinearizable(ctx); err == nil {
			a, err = s.ensureHostAccount(ctx, user, authenticated)
		}
		if a.Disabled {
			err = s.disabledError(a, user)
		}
	}
	return a, err
}

// checkHostName returns the name of the account of a host user. The
// Authenticator must not return a reserved name.
func (s *Service) checkHostName(id string, isApplication bool) (string, error) {
	name, err := s.accountName("user", id)
	if err == nil && !isApplication && s.IsReservedName(name) {
		return "", fmt.Errorf("%w: the application has reserved the name %q for itself; use another account",
			chaterr.ErrNotAllowed, name)
	}
	return name, err
}

// checkHostUser asks the Authenticator again who the caller is. It returns an
// error if the Authenticator rejects the caller, or if it names a user who does
// not own this account. It does not store the profile: the credentials of a
// stream are old, and would undo each change once a minute.
func (s *Service) checkHostUser(ctx context.Context, account uint64) error {
	if byApplication(ctx) {
		return nil
	}

	user, _, err := s.identify(ctx)
	if err != nil {
		return err
	}
	a, err := s.findHostAccount(user.ID)
	if err == nil && a.ID != account {
		err = chaterr.ErrUnauthenticated
	}
	return err
}

// streamExpiry is the time after which a stream of a host user ends with its
// next check. The zero value never expires.
//
// The Authenticator checks a stream with the context of its first request. If
// it only reads the user that a middleware has put there, it never notices a
// revoked session. A new stream passes that middleware again.
type streamExpiry time.Time

// newStreamExpiry chooses a random time, so that the clients of a restarted
// node do not all return together.
func (s *Service) newStreamExpiry(ctx context.Context) streamExpiry {
	if s.options.Authenticator == nil || byApplication(ctx) {
		return streamExpiry{}
	}
	return streamExpiry(time.Now().Add(10*time.Minute + rand.N(3*time.Minute)))
}

func (e streamExpiry) check() error {
	if t := time.Time(e); !t.IsZero() && time.Now().After(t) {
		return chaterr.ErrStreamExpired
	}
	return nil
}

// errAuthenticateAgain makes clients retry a call, or resume a subscription.
var errAuthenticateAgain = gstatus.Error(codes.Unavailable,
	"the caller must be authenticated again; retry the call, or subscribe with the last cursor")

// retryIfHostUser returns the error that the client receives for a call or a
// stream that has ended with err.
//
// All clients of a host user share one session. When that session ends, only
// the Authenticator knows which client has logged out. So these clients get
// errAuthenticateAgain, and the Authenticator decides about each new call. The
// clients of a disabled or deleted account do not retry.
func (s *Service) retryIfHostUser(ctx context.Context, err error) error {
	if !errors.Is(err, chaterr.ErrUnauthenticated) || !s.hasIdentity(ctx) {
		return err
	}

	caller := callerFromContext(ctx)
	a, readErr := s.accountByID(caller.Account)
	// If the session is still active, the application itself has rejected.
	if readErr != nil || a.Name == "" || a.Disabled || a.HostSession == caller.Session {
		return err
	}
	return errAuthenticateAgain
}

// isRegistered reports whether an account belongs to a user who has registered
// it with a password. The application must not act as that user.
func (s *Service) isRegistered(a state.Account) bool {
	return a.ID != 0 && s.options.Authenticator == nil && a.PasswordHash != auth.NoPassword
}

// findHostAccount returns the account of a host user, or the zero Account if
// there is none. It returns ErrNameTaken for an account that isRegistered.
func (s *Service) findHostAccount(name string) (state.Account, error) {
	a, err := s.accountByName(name)
	if err == nil && s.isRegistered(a) {
		return state.Account{}, fmt.Errorf(
			"%w: %q was registered with a password, so the application needs another name", chaterr.ErrNameTaken, name)
	}
	return a, err
}

// ensureHostAccount returns the account of a host user, and creates the account
// if necessary. Before it creates or rejects an account, it checks the newest
// state.
//
// authenticated is true if the Authenticator has returned the user, which
// proves that the user exists. Otherwise ensureHostAccount asks
// [Options.LookupUser], if that is set, and returns ErrNoSuchUser for an
// unknown user. It does not recreate the account of a deleted user.
func (s *Service) ensureHostAccount(ctx context.Context, user Identity, authenticated bool) (state.Account, error) {
	name := user.ID
	a, err := s.findHostAccount(name)
	if a.ID != 0 || (err != nil && !errors.Is(err, chaterr.ErrNameTaken)) {
		return a, err
	}

	if err := s.waitLinearizable(ctx); err != nil {
		return a, err
	}
	if a, err = s.findHostAccount(name); err != nil || a.ID != 0 {
		return a, err
	}

	// The state checks this too, but each call would add a command to the log.
	if isDeleted, err := s.isDeletedHostUser(name); isDeleted || err != nil {
		return a, cmp.Or(err, deletedUserError(name, authenticated))
	}
	if !authenticated {
		if user, err = s.requireHostUser(ctx, name); err != nil {
			return a, err
		}
	}

	change := newRegistration(user)
	change.LogsIn = authenticated
	change.Recreates = !s.hasHostUsers() // the account is the application's own
	if authenticated && user.Guest {
		change.Network = poolTag(s.clientAddressOf(ctx))
		_, err = s.proposeGuest(ctx, name, change)
	} else {
		_, err = s.proposeCommand(ctx, "", change)
	}

	if errors.Is(err, chaterr.ErrNoSuchUser) {
		return a, deletedUserError(name, authenticated)
	}
	// Another node or a user may have registered the name in the meantime.
	if errors.Is(err, chaterr.ErrNameTaken) {
		err = s.waitLinearizable(ctx)
	}
	if err != nil {
		return a, err
	}

	if a, err = s.findHostAccount(name); err == nil && a.ID == 0 {
		err = deletedUserError(name, authenticated)
	}
	return a, err
}

// newRegistration returns the command that creates the account of a host user.
func newRegistration(user Identity) *state.RegisterAccount {
	c := &state.RegisterAccount{Name: user.ID, Skeleton: text.Skeleton(user.ID), PasswordHash: auth.NoPassword}
	c.DisplayName, c.AvatarUri = user.profile()
	c.Guest = user.Guest
	return c
}

// hasHostUsers reports whether the application has users of its own.
func (s *Service) hasHostUsers() bool {
	return s.options.Authenticator != nil || s.options.LookupUser != nil
}

// isDeletedHostUser reports whether a user of the application must stay without
// an account.
func (s *Service) isDeletedHostUser(name string) (bool, error) {
	if !s.hasHostUsers() {
		return false, nil
	}
	return s.isDeletedName(name)
}

// isDeletedName reports whether a deleted account holds a name.
func (s *Service) isDeletedName(name string) (isDeleted bool, err error) {
	err = s.withView(func(v *state.View) (err error) {
		isDeleted, err = v.IsDeletedName(name)
		return err
	})
	return isDeleted, err
}

// deletedUserError returns the error for the deleted user who makes a call, or
// for the application. Other users must not learn of the deletion.
func deletedUserError(name string, isCaller bool) error {
	if isCaller {
		return fmt.Errorf("%w: the account was deleted; only the application can let the user return, with ReleaseName",
			chaterr.ErrUnauthenticated)
	}
	return fmt.Errorf("%w: %q was deleted; call ReleaseName to let the user return", chaterr.ErrNoSuchUser, name)
}

// requireHostUser returns the user of the application with an ID, or
// ErrNoSuchUser. Without [Options.LookupUser], each ID is that of a user.
func (s *Service) requireHostUser(ctx context.Context, id string) (Identity, error) {
	if s.options.LookupUser == nil {
		return Identity{ID: id}, nil
	}

	user, err := s.callLookupUser(ctx, id)
	if err == nil && user.ID == "" {
		err = fmt.Errorf("%w: %q", chaterr.ErrNoSuchUser, id)
	}
	return user, err
}

// lookUpHostUser returns the user of the application with an ID. It returns the
// zero Identity if there is none, if the account was deleted, or if
// [Options.LookupUser] is nil.
func (s *Service) lookUpHostUser(ctx context.Context, id string) (Identity, error) {
	if s.options.LookupUser == nil {
		return Identity{}, nil
	}
	if isDeleted, err := s.isDeletedHostUser(id); isDeleted || err != nil {
		return Identity{}, err
	}
	return s.callLookupUser(ctx, id)
}

// callLookupUser calls [Options.LookupUser], which must be set. It returns the
// zero Identity for an unknown user, and for a guest who is hidden from the
// caller.
func (s *Service) callLookupUser(ctx context.Context, id string) (user Identity, err error) {
	if err = s.callHook(ctx, "LookupUser", Action{}, func(ctx context.Context) (err error) {
		user, err = s.options.LookupUser(ctx, id)
		return err
	}); err != nil {
		return Identity{}, err
	}

	// Many databases ignore case. Another spelling of an ID must not get an
	// account, because nobody would ever read its messages.
	if user.ID != id {
		return Identity{}, nil
	}
	if user.Guest && s.hidesGuests(ctx) { // without an account, nobody has met the guest
		return Identity{}, nil
	}
	return user, nil
}

// ensureTargetAccount creates the account of the host user whom a change names,
// so that others can send messages to a user who has never made a call.
//
// An unknown user is not an error here. The state rejects such a change itself,
// unless the change is a retry, which must get its first result.
func (s *Service) ensureTargetAccount(ctx context.Context, req any) error {
	if _, isChange := req.(interface{ GetOperationId() string }); !isChange || s.options.LookupUser == nil {
		return nil
	}
	if s.callerReach(ctx) != reachEverybody { // each user whom the caller sees has an account
		return nil
	}
	// DeleteAccount must be able to tell that the user had no account.
	if _, isDeletion := req.(*adminpb.DeleteAccountRequest); isDeletion {
		return nil
	}

	name := s.targetName(req)
	if name == "" {
		return nil
	}
	_, err := s.ensureHostAccount(ctx, Identity{ID: name}, false)
	if errors.Is(err, chaterr.ErrNoSuchUser) {
		return nil
	}
	return err
}

// targetName returns the canonical name of the other user whom a request names.
// It is empty if there is none, or if the handler will reject the name.
func (s *Service) targetName(req any) (name string) {
	switch r := req.(type) {
	case interface{ GetTarget() *chatpb.Target }:
		name = r.GetTarget().GetUser()
	case interface{ GetUser() string }:
		name = r.GetUser()
	case *chatpb.OpenDirectRoomRequest:
		name = r.Name
	}
	if name != "" { // most requests name nobody, and an error is slow to create
		name, _ = s.accountName("user", name)
	}
	return name
}
