package rpc

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	gstatus "google.golang.org/grpc/status"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/auth"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/text"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// Identity is a user of the host program. chat.Identity describes the fields.
type Identity struct{ ID, DisplayName, AvatarURI string }

// maxHostUsers is the number of host users whose sessions a node caches. When
// the cache is full, a new user evicts an arbitrary other user.
const maxHostUsers = 100_000

// hostUserCache holds the sessions of host users.
//
// A host user is a user whom the host program authenticates, either with
// [Options.Authenticator] or by creating a client within the process. Such a
// user has an ordinary account, which the user's first call creates, and one
// session on each node. Nobody knows the token of that session.
type hostUserCache struct {
	mu    sync.Mutex // guards users
	users map[string]*hostUser
}

type hostUser struct {
	createSlot chan struct{}               // one slot; held while a session is created
	session    atomic.Pointer[hostSession] // nil before the first session
}

type hostSession struct {
	caller state.Actor

	// renewTime is when a new session replaces this session, long before this
	// session expires.
	renewTime time.Time
}

func (c *hostUserCache) getOrAdd(name string) *hostUser {
	c.mu.Lock()
	defer c.mu.Unlock()
	u := c.users[name]
	if u == nil {
		for other := range c.users {
			if len(c.users) < maxHostUsers {
				break
			}
			delete(c.users, other)
		}
		u = &hostUser{createSlot: make(chan struct{}, 1)}
		c.users[name] = u
	}
	return u
}

// identifyByHost returns the host user who makes a call. byHost is false if the
// host program does not authenticate the call, so that the caller needs a
// token.
func (s *Service) identifyByHost(ctx context.Context) (user Identity, byHost bool, err error) {
	if id, ok := localUser(ctx); ok {
		return Identity{ID: id}, true, nil
	}
	if s.options.Authenticator == nil {
		return Identity{}, false, nil
	}
	user, err = s.options.Authenticator(ctx)
	if err == nil && user.ID == "" {
		err = chaterr.ErrUnauthenticated
	}
	if _, hasStatus := gstatus.FromError(err); err != nil && !hasStatus && ctx.Err() == nil {
		err = fmt.Errorf("%w: %w", chaterr.ErrUnauthenticated, err)
	}
	return user, true, err
}

// isIdentifiedByHost reports whether the host program authenticates a call.
func (s *Service) isIdentifiedByHost(ctx context.Context) bool {
	_, local := localUser(ctx)
	return local || s.options.Authenticator != nil
}

// ensureHostSession returns the session of a host user. If necessary, it
// creates the session and the account.
//
// Creating a session needs a leader, and reads must work without a leader. So
// for a method with accessRead, a user who has an account but no session gets
// an Actor without a session.
func (s *Service) ensureHostSession(ctx context.Context, user Identity, access access) (state.Actor, error) {
	_, local := localUser(ctx)
	name, err := s.checkHostName(user.ID, local)
	if err != nil {
		return state.Actor{}, err
	}
	user.ID = name
	u := s.hostUsers.getOrAdd(name)
	if caller, err := s.findHostSession(u); err != nil || caller != (state.Actor{}) {
		return caller, err
	}
	if access == accessRead {
		if a, err := s.findHostAccount(name); err == nil && a.ID != 0 && (!a.Disabled || local) {
			return state.Actor{Account: a.ID}, nil
		}
	}
	select {
	case u.createSlot <- struct{}{}:
		defer func() { <-u.createSlot }()
	case <-ctx.Done():
		return state.Actor{}, context.Cause(ctx)
	}
	// Another call may have created the session while this call waited.
	if caller, err := s.findHostSession(u); err != nil || caller != (state.Actor{}) {
		return caller, err
	}
	account, err := s.ensureHostAccount(ctx, user, !local)
	// The state would refuse CreateSession for a disabled account, but each
	// call would still add the command to the log. So refuse here, after a
	// check of the newest state.
	if err == nil && account.Disabled {
		if err = s.waitLinearizable(ctx); err == nil {
			account, err = s.ensureHostAccount(ctx, user, !local)
		}
		if account.Disabled {
			err = chaterr.ErrAccountDisabled
		}
	}
	if err != nil {
		return state.Actor{}, err
	}
	hash, _ := auth.HashToken(auth.NewToken())
	result, err := s.proposeCommand(ctx, "", &state.CreateSession{
		Account: account.ID, TokenHash: hash, PasswordVersion: account.PasswordVersion, ByHost: true,
	})
	if err != nil {
		return state.Actor{}, err
	}
	caller := state.Actor{Account: account.ID, Session: result.Session}
	u.session.Store(&hostSession{caller, time.Now().Add(state.SessionLifetime / 2)})
	return caller, nil
}

// checkHostName returns the name of the account of a host user. The
// Authenticator must not return a reserved name.
func (s *Service) checkHostName(id string, local bool) (string, error) {
	name, err := s.accountName("user", id)
	if err == nil && !local && s.isReservedName(name) {
		return "", fmt.Errorf("%w: the host program has reserved the name %q for itself; use another account",
			chaterr.ErrNotAllowed, name)
	}
	return name, err
}

// checkHostUser asks the Authenticator again who the caller is. It returns an
// error if the Authenticator refuses the caller, or if it names a user who does
// not own this account.
func (s *Service) checkHostUser(ctx context.Context, account uint64) error {
	if _, local := localUser(ctx); local {
		return nil
	}
	user, _, err := s.identifyByHost(ctx)
	if err != nil {
		return err
	}
	a, err := s.findHostAccount(user.ID)
	if err == nil && a.ID != account {
		err = chaterr.ErrUnauthenticated
	}
	if err != nil {
		return err
	}
	return s.storeHostProfile(account, user)
}

// findHostSession returns the cached session of a user. It returns the zero
// Actor if the user has no session, or if the session has ended or must be
// renewed.
func (s *Service) findHostSession(u *hostUser) (caller state.Actor, err error) {
	session := u.session.Load()
	if session == nil || time.Now().After(session.renewTime) {
		return caller, nil
	}
	err = s.withView(func(v *state.View) error {
		ok, err := v.SessionActive(session.caller)
		if ok {
			caller = session.caller
		}
		return err
	})
	return caller, err
}

// findHostAccount returns the account of a host user, or the zero Account if
// there is none. Without an Authenticator, an account with a password belongs
// to the user who has registered it. The host program must not act as that
// user, so findHostAccount returns ErrNameTaken for such an account.
func (s *Service) findHostAccount(name string) (state.Account, error) {
	a, err := s.readAccount(func(v *state.View) (state.Account, bool, error) { return v.AccountByName(name) })
	if err == nil && a.ID != 0 && s.options.Authenticator == nil && a.PasswordHash != auth.NoPassword {
		return state.Account{}, fmt.Errorf(
			"%w: %q was registered with a password, so the host program needs another name", chaterr.ErrNameTaken, name)
	}
	return a, err
}

// ensureHostAccount returns the account of a host user, and creates the account
// if necessary. Before it creates or refuses an account, it checks the newest
// state.
//
// authenticated is true if the Authenticator has returned the user, which
// proves that the user exists. Otherwise ensureHostAccount asks
// [Options.LookupUser], if that is set, and returns ErrNoSuchUser for an
// unknown user.
func (s *Service) ensureHostAccount(ctx context.Context, user Identity, authenticated bool) (state.Account, error) {
	name := user.ID
	a, err := s.findHostAccount(name)
	if a.ID != 0 || err != nil && !errors.Is(err, chaterr.ErrNameTaken) {
		return a, err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return a, err
	}
	if a, err = s.findHostAccount(name); err != nil || a.ID != 0 {
		return a, err
	}
	if !authenticated && s.options.LookupUser != nil {
		if user, err = s.lookUpHostUser(ctx, name); err != nil {
			return a, err
		} else if user.ID == "" {
			return a, fmt.Errorf("%w: %q", chaterr.ErrNoSuchUser, name)
		}
	}
	change := &state.RegisterAccount{Name: name, Skeleton: text.Skeleton(name), PasswordHash: auth.NoPassword}
	change.DisplayName, change.AvatarUri = user.profile()
	_, err = s.proposeCommand(ctx, "", change)
	// Another node or a user may have registered the name in the meantime.
	if errors.Is(err, chaterr.ErrNameTaken) {
		err = s.waitLinearizable(ctx)
	}
	if err != nil {
		return a, err
	}
	if a, err = s.findHostAccount(name); err == nil && a.ID == 0 {
		err = chaterr.ErrUnauthenticated // the account was deleted at once
	}
	return a, err
}

// lookUpHostUser returns the user of the host program with an ID. It returns
// the zero Identity if there is none, or if [Options.LookupUser] is nil.
func (s *Service) lookUpHostUser(ctx context.Context, id string) (user Identity, err error) {
	if s.options.LookupUser == nil {
		return Identity{}, nil
	}
	if err = s.callHost(ctx, func() (err error) {
		user, err = s.options.LookupUser(ctx, id)
		return err
	}); err != nil {
		return Identity{}, fmt.Errorf("LookupUser for %q: %w", id, err)
	}
	// Many databases ignore case. Another spelling of an ID must not get an
	// account, because nobody would ever read its messages.
	if user.ID != id {
		return Identity{}, nil
	}
	return user, nil
}

// ensureTargetAccount creates the account of the host user whom a change names,
// so that others can send messages to a user who has never made a call.
//
// An unknown user is no error here. The state refuses such a change itself,
// unless the change is a retry, which must get its first result.
func (s *Service) ensureTargetAccount(ctx context.Context, req any) error {
	if _, isChange := req.(interface{ GetOperationId() string }); !isChange || s.options.LookupUser == nil {
		return nil
	}
	// Do not create an account only to delete it: its erasure would erase
	// nothing.
	if _, isDeletion := req.(*adminpb.DeleteAccountRequest); isDeletion {
		return nil
	}
	name, err := s.accountName("user", targetUser(req))
	if err != nil { // the request names no user, or its handler refuses the name
		return nil
	}
	if _, err = s.ensureHostAccount(ctx, Identity{ID: name}, false); errors.Is(err, chaterr.ErrNoSuchUser) {
		return nil
	}
	return err
}

// targetUser returns the other user whom a request names, or an empty name.
func targetUser(req any) string {
	switch r := req.(type) {
	case interface{ GetTarget() *chatpb.Target }:
		return r.GetTarget().GetUser()
	case interface{ GetUser() string }:
		return r.GetUser()
	case *chatpb.OpenDirectRoomRequest:
		return r.Name
	default:
		return ""
	}
}
