package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
)

// accountService implements raftchat.v1.AccountService.
type accountService struct {
	chatpb.UnsafeAccountServiceServer
	*Service
}

var _ chatpb.AccountServiceServer = accountService{}

func (s accountService) Register(ctx context.Context, r *chatpb.RegisterRequest) (*chatpb.RegisterResponse, error) {
	if err := s.requireSecureTransport(ctx); err != nil {
		return nil, err
	}
	name, skeleton, err := s.canonicalAccountName(r.Name)
	if err != nil {
		return nil, err
	}
	if err := checkPassword("password", r.Password, name); err != nil {
		return nil, err
	}

	if err := s.requireOpenRegistration(ctx, r.OperationId); err != nil {
		return nil, err
	}
	if err := s.requireVerifiedAddress(ctx); err != nil {
		return nil, err
	}
	if err := s.requireFreeName(ctx, r.OperationId, name, skeleton); err != nil {
		return nil, explainTakenAccountName(err)
	}
	undo, err := s.takeRegistration(ctx)
	if err != nil {
		return nil, err
	}

	var result *state.Result
	hash, err := s.hashPassword(ctx, r.Password)
	if err == nil {
		change := &state.RegisterAccount{Name: name, Skeleton: skeleton, PasswordHash: hash}
		if client := s.clientAddressOf(ctx); !client.isShared {
			change.Network = poolTag(client)
		}
		result, err = s.proposeCommand(ctx, r.OperationId, change)
	}

	// A call that has created no account does not count against the rate limit.
	hasFailed := err != nil && !errors.Is(err, chaterr.ErrUnknownOutcome)
	if hasFailed || result.GetDuplicate() {
		undo()
	}
	if errors.Is(err, chaterr.ErrNameTaken) { // a concurrent call was faster
		s.passwords.takenNames.Count(s.clientAddressOf(ctx).network)
	}

	if err == nil {
		err = s.checkRetriedPassword(ctx, result, r.Password)
	}
	if err != nil {
		return nil, explainTakenAccountName(err)
	}

	s.logSecurity(ctx, registered, name)
	return &chatpb.RegisterResponse{Account: &chatpb.Account{
		Name:       name,
		CreateTime: toTimestamp(result.TimeMs),
		Kind:       chatpb.AccountKind_ACCOUNT_KIND_PERSON,
	}}, nil
}

// withNewestView is withView on the newest state, for a caller that is not
// authenticated.
func (s accountService) withNewestView(ctx context.Context, read func(*state.View) error) error {
	if err := s.waitLinearizableAnonymous(ctx); err != nil {
		return err
	}
	return s.withView(read)
}

// requireFreeName returns ErrNameTaken if no new account can have a name,
// unless the call is a retry. The state makes the same check, but only after an
// untrusted client has caused a password hash and a log entry. The state of this
// node must be up to date.
//
// Taken names and retries create no account, so they have a rate limit of their
// own. Above that limit, free names are rejected too, because the response
// would otherwise still show which names exist. A shared address is the
// exception, so that one client of a proxy cannot stop the registrations of all
// others.
func (s accountService) requireFreeName(ctx context.Context, operationID, name, skeleton string) error {
	id, _ := parseOperationID(operationID) // newCommand rejects an invalid one
	var isRetry, isTaken bool
	err := s.withView(func(v *state.View) (err error) {
		isRetry, _ = v.HasOperation(0, id) // the next read returns the error
		isTaken, err = v.IsNameTaken(name, skeleton)
		return err
	})

	client := s.clientAddressOf(ctx)
	isFree := !isTaken && !isRetry
	if err != nil || (isFree && client.isShared) {
		return err
	}

	switch wait := s.passwords.takenNames.Take(client.network); {
	case wait > 0:
		return s.rejectRegistration(ctx, wait)
	case isFree:
		s.passwords.takenNames.Return(client.network)
	case !isRetry:
		return chaterr.ErrNameTaken
	}
	return nil
}

func (s accountService) Login(ctx context.Context, r *chatpb.LoginRequest) (*chatpb.LoginResponse, error) {
	if err := s.requireSecureTransport(ctx); err != nil {
		return nil, err
	}
	if err := s.waitLinearizableAnonymous(ctx); err != nil {
		return nil, err
	}

	var a state.Account
	name, err := canonicalName("name", r.Name)
	if err == nil { // there is no account with an invalid name
		a, err = s.accountByName(name)
		if err != nil {
			return nil, err
		}
	}
	a.Name = name // the limit of failed logins needs it, even without an account
	if err := s.verifyPassword(ctx, a, r.Password); err != nil {
		return nil, err
	}

	token := auth.NewToken()
	client := s.clientAddressOf(ctx)
	replaced := s.presentedSession(ctx, a.ID)
	hash, _ := auth.HashToken(token)
	result, err := s.proposeCommand(ctx, "", &state.CreateSession{
		Account:         a.ID,
		TokenHash:       hash,
		PasswordVersion: a.PasswordVersion,
		Replaces:        replaced,
		Network:         networkTag(a, client),
	})
	if errors.Is(err, chaterr.ErrPasswordChanged) || errors.Is(err, chaterr.ErrNoSuchUser) {
		return nil, chaterr.ErrBadCredentials
	}
	if errors.Is(err, chaterr.ErrAccountDisabled) {
		s.logSecurity(ctx, disabledLogin, name)
	}
	if err != nil {
		return nil, err
	}

	s.lastLogins.add(client, a.ID)
	if a.Operator {
		s.logSecurity(ctx, operatorLoggedIn, name)
	} else {
		s.logSecurity(ctx, loggedIn, name)
	}

	a.LoginTimeMS = result.TimeMs
	return &chatpb.LoginResponse{
		Token:           token,
		Account:         toOwnAccount(a),
		ServerTime:      toTimestamp(result.TimeMs),
		ReplacedSession: replaced != 0,
	}, nil
}

// presentedSession returns the session whose token a call has, if that session
// belongs to this account. Otherwise it returns 0.
func (s *Service) presentedSession(ctx context.Context, account uint64) uint64 {
	_, hash, err := bearerToken(ctx)
	if err != nil {
		return 0
	}
	if session, _, err := s.readSession(hash); err == nil && session.Account == account {
		return session.Session
	}
	return 0
}

func (s accountService) ChangePassword(
	ctx context.Context, r *chatpb.ChangePasswordRequest,
) (*chatpb.ChangePasswordResponse, error) {
	token, err := s.changePassword(ctx, r)
	if errors.Is(err, chaterr.ErrUnauthenticated) { // an earlier attempt may have ended the session
		token, err = s.findNextToken(ctx, r)
	}
	return &chatpb.ChangePasswordResponse{Token: token}, err
}

// changePassword changes the password of the caller, and returns the token that
// the caller must use afterwards.
func (s accountService) changePassword(ctx context.Context, r *chatpb.ChangePasswordRequest) (string, error) {
	// The application could not use the account again if the account had a
	// password; see findHostAccount.
	if s.hasIdentity(ctx) {
		return "", chaterr.ErrHostAccounts
	}

	a, err := s.accountByID(callerFromContext(ctx).Account)
	switch {
	case err == nil && a.ID == 0: // see accessRotate
		err = chaterr.ErrUnauthenticated
	case a.Kind == state.Guest:
		err = fmt.Errorf("%w: a guest has no password; register an account", chaterr.ErrNotAllowed)
	}
	if err := cmp.Or(err, checkPassword("new_password", r.NewPassword, a.Name)); err != nil {
		return "", err
	}
	if a, err = s.confirmPassword(ctx, r.OperationId, r.OldPassword); err != nil {
		return "", err
	}

	phc, err := s.hashPassword(ctx, r.NewPassword)
	if err != nil {
		return "", err
	}
	token, _, _ := bearerToken(ctx) // it has authenticated the caller
	next := auth.NextToken(token, phc)
	hash, _ := auth.HashToken(next)
	result, err := s.proposeCommand(ctx, r.OperationId, &state.ChangePassword{
		PasswordHash:    phc,
		PasswordVersion: a.PasswordVersion,
		TokenHash:       hash,
		Network:         networkTag(a, s.clientAddressOf(ctx)),
	})
	if err != nil {
		return "", err
	}

	if result.Duplicate { // the caller has a token from after the change already
		return token, s.checkRetriedPassword(ctx, result, r.NewPassword)
	}
	s.logSecurity(ctx, passwordChanged, a.Name)
	return next, nil
}

// maxOperationOwners limits the search of findNextToken. Only an attacker who
// knows an operation ID gives it to a second account.
const maxOperationOwners = 16

// findNextToken returns the token that an earlier attempt of a call has
// created. The caller must have the old token, the operation ID and the new
// password. Without the first two, the error is ErrUnauthenticated.
func (s accountService) findNextToken(ctx context.Context, r *chatpb.ChangePasswordRequest) (next string, err error) {
	token, _, err := bearerToken(ctx)
	if err != nil {
		return "", err
	}

	id, _ := parseOperationID(r.OperationId) // an invalid ID has no accounts
	a, err := s.readAccount(func(v *state.View) (state.Account, bool, error) {
		accounts, err := v.AccountsWithOperation(id, maxOperationOwners)
		for _, account := range accounts {
			a, _, _ := v.Account(account) // Session returns the error
			next = auth.NextToken(token, a.PasswordHash)
			hash, _ := auth.HashToken(next)
			if _, ok, err := v.Session(hash); ok || err != nil {
				return a, ok, err
			}
		}
		return state.Account{}, false, cmp.Or(err, chaterr.ErrUnauthenticated)
	})

	if err == nil {
		err = s.requireSecureTransport(ctx)
	}
	if err != nil {
		return "", err
	}
	return next, s.checkRetriedPassword(ctx, &state.Result{Account: a.ID, Duplicate: true}, r.NewPassword)
}

func (s accountService) DeleteAccount(
	ctx context.Context, r *chatpb.DeleteAccountRequest,
) (*chatpb.DeleteAccountResponse, error) {
	a, err := s.confirmPassword(ctx, r.OperationId, r.Password)
	if err != nil {
		return nil, err
	}

	_, err = s.proposeCommand(ctx, r.OperationId, &state.DeleteAccount{
		PasswordVersion: a.PasswordVersion,
		Erase:           r.Erase,
	})
	if err == nil {
		s.logSecurity(ctx, accountDeleted, a.Name)
	}
	return &chatpb.DeleteAccountResponse{}, err
}

// findAccount returns the account or the user of the application with a whole
// name, unless the account is disabled. The result has at most one element.
func (s accountService) findAccount(ctx context.Context, name string) ([]*chatpb.Account, error) {
	name, _ = s.accountName("pattern", name) // no account has an empty name
	if a, err := s.accountByName(name); a.Disabled || err != nil {
		return nil, err
	}

	accounts, err := s.readAccounts(ctx, []string{name})
	if err != nil || len(accounts) > 0 || name == "" || s.callerReach(ctx) != reachEverybody {
		return accounts, err
	}

	user, err := s.lookUpHostUser(ctx, name)
	if user.ID == "" {
		return nil, err
	}
	a := &chatpb.Account{Name: name}
	a.DisplayName, a.AvatarUri = user.profile()
	return []*chatpb.Account{s.markID(a)}, nil
}

func (s accountService) GetOwnAccount(
	ctx context.Context, _ *chatpb.GetOwnAccountRequest,
) (*chatpb.GetOwnAccountResponse, error) {
	id := callerFromContext(ctx).Account
	resp := &chatpb.GetOwnAccountResponse{}
	return resp, s.withView(func(v *state.View) error {
		a, _, err := v.Account(id)
		if err != nil {
			return err
		}
		resp.Account = s.markID(toOwnAccount(a))
		resp.StorageKey, err = v.StorageKey(id)
		return err
	})
}

// maxBatchAccounts is the largest number of names in a call of
// BatchGetAccounts.
const maxBatchAccounts = 100

func (s accountService) BatchGetAccounts(
	ctx context.Context, r *chatpb.BatchGetAccountsRequest,
) (*chatpb.BatchGetAccountsResponse, error) {
	if n := len(r.Names); n == 0 || n > maxBatchAccounts {
		return nil, grpcerr.Invalid("names", "has %d names, 1 to %d are allowed", n, maxBatchAccounts)
	}
	accounts, err := s.readAccounts(ctx, r.Names)
	return &chatpb.BatchGetAccountsResponse{Accounts: accounts}, err
}

// readAccounts returns the accounts with these names, with the fields that the
// caller may see. It skips names that have no account, and hidden users.
func (s accountService) readAccounts(ctx context.Context, names []string) (accounts []*chatpb.Account, err error) {
	err = s.withQueuedView(ctx, func(v *state.View) error {
		viewer := s.viewerOf(ctx, v)
		for _, name := range names {
			name, _ = s.accountName("names", name) // no account has an empty name
			a, found, err := v.AccountByName(name)
			if found {
				found, err = s.seesUser(ctx, viewer, a.ID)
			}
			if err != nil {
				return err
			}
			if found {
				accounts = append(accounts, s.markID(toAccount(viewer, a)))
			}
		}
		return nil
	})
	return accounts, err
}

func (s accountService) UpdateAccount(
	ctx context.Context, r *chatpb.UpdateAccountRequest,
) (*chatpb.UpdateAccountResponse, error) {
	if err := cmp.Or(
		checkSize("display_name", r.GetDisplayName(), state.MaxDisplayName),
		checkSize("avatar_uri", r.GetAvatarUri(), state.MaxTopic),
		checkSize("data", r.GetData(), state.MaxData),
	); err != nil {
		return nil, err
	}

	result, err := s.proposeCommand(ctx, r.OperationId, &state.UpdateAccount{
		DisplayName:       r.DisplayName,
		AvatarUri:         r.AvatarUri,
		Data:              r.Data,
		ByApplication:     isPrivileged(ctx),
		HostUser:          s.options.Authenticator != nil,
		HidePresence:      r.HidePresence,
		HideReadMarkers:   r.HideReadMarkers,
		RejectNewContacts: r.RejectNewContacts,
	})
	if err != nil {
		return nil, err
	}

	resp := &chatpb.UpdateAccountResponse{}
	return resp, s.readAfterChange(ctx, func(v *state.View) error {
		a, _, err := v.Account(result.Account)
		resp.Account = s.markID(toOwnAccount(a))
		return err
	})
}

// confirmPassword verifies the caller's password and returns the account.
// Clients within the process need no password, nor do the guests of CreateGuest.
// The users and guests of an Authenticator get ErrHostAccounts.
//
// A retry of an operation that was already carried out is not verified either:
// the password may have changed since, and the retry must get the result of the
// first attempt.
func (s accountService) confirmPassword(
	ctx context.Context, operationID, password string,
) (a state.Account, err error) {
	if err := s.requireSecureTransport(ctx); err != nil {
		return a, err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return a, err
	}
	id, err := parseOperationID(operationID)
	if err != nil {
		return a, err
	}

	var carriedOut bool
	a, err = s.readAccount(func(v *state.View) (a state.Account, ok bool, err error) {
		if carriedOut, err = v.HasOperation(callerFromContext(ctx).Account, id); err != nil {
			return a, false, err
		}
		return v.Account(callerFromContext(ctx).Account)
	})

	switch {
	case err != nil, carriedOut, byApplication(ctx):
		return a, err
	case s.options.Authenticator != nil:
		return a, chaterr.ErrHostAccounts
	case a.Kind == state.Guest:
		return a, nil
	default:
		return a, s.verifyPassword(ctx, a, password)
	}
}

// checkRetriedPassword returns ErrOperationMismatch if a call is a retry, and
// the account has another password than the call. The replicated state cannot
// detect this mismatch, because each attempt hashes the password with a new
// salt.
func (s accountService) checkRetriedPassword(ctx context.Context, result *state.Result, password string) error {
	if !result.Duplicate {
		return nil
	}

	a, err := s.accountByID(result.Account)
	if err == nil {
		err = s.verifyPassword(ctx, a, password)
	}
	if errors.Is(err, chaterr.ErrBadCredentials) {
		err = fmt.Errorf("%w: the account has another password", chaterr.ErrOperationMismatch)
	}
	return err
}

func (s *Service) accountByID(id uint64) (state.Account, error) {
	return s.readAccount(func(v *state.View) (state.Account, bool, error) { return v.Account(id) })
}

func (s *Service) accountByName(name string) (state.Account, error) {
	return s.readAccount(func(v *state.View) (state.Account, bool, error) { return v.AccountByName(name) })
}

// readAccount returns the account that find returns, or the zero Account if
// there is none.
func (s *Service) readAccount(find func(*state.View) (state.Account, bool, error)) (a state.Account, err error) {
	err = s.withView(func(v *state.View) (err error) {
		a, _, err = find(v)
		return err
	})
	return a, err
}
