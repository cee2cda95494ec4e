package rpc

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/auth"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// accountService implements chat.v1.AccountService.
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
	if err := cmp.Or(checkScripts(name), checkPassword("password", r.Password, name)); err != nil {
		return nil, err
	}
	if err := s.requireOpenRegistration(ctx, r.OperationId); err != nil {
		return nil, err
	}
	undo, err := s.takeRegistration(ctx)
	if err != nil {
		return nil, err
	}
	var result *state.Result
	hash, err := s.hashPassword(ctx, r.Password)
	if err == nil {
		result, err = s.proposeCommand(ctx, r.OperationId, &state.RegisterAccount{
			Name: name, Skeleton: skeleton, PasswordHash: hash,
		})
	}
	// A call that has created no account does not count against the rate.
	if err != nil && !errors.Is(err, chaterr.ErrUnknownOutcome) || result.GetDuplicate() {
		undo()
	}
	if err == nil {
		err = s.checkRetriedPassword(ctx, result, r.Password)
	}
	if err != nil {
		return nil, explainTakenAccountName(err)
	}
	return &chatpb.RegisterResponse{Account: &chatpb.Account{
		Name: name, CreateTime: toTimestamp(result.TimeMs), Kind: chatpb.AccountKind_ACCOUNT_KIND_PERSON,
	}}, nil
}

// requireOpenRegistration returns ErrRegistrationClosed if users may not
// register, unless the call is a retry. The state makes the same check, but
// only after a stranger has caused a password hash and a log entry.
func (s accountService) requireOpenRegistration(ctx context.Context, operationID string) error {
	id, _ := parseOperationID(operationID) // newCommand refuses an invalid one
	check := func(v *state.View) error {
		isRetry, _ := v.HasOperation(0, id) // readSettings returns the error
		settings, err := s.readSettings(v)
		if err == nil && settings.RegistrationClosed && !isRetry {
			err = chaterr.ErrRegistrationClosed
		}
		return err
	}
	if s.withView(check) == nil {
		return nil
	}
	// The state of this node may be old, so refuse only after a check of the
	// newest state.
	return cmp.Or(s.waitLinearizableAnonymous(ctx), s.withView(check))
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
		a, err = s.readAccount(func(v *state.View) (state.Account, bool, error) { return v.AccountByName(name) })
		if err != nil {
			return nil, err
		}
	}
	a.Name = name // the limit of failed logins needs it, even without an account
	if err := s.verifyPassword(ctx, a, r.Password); err != nil {
		return nil, err
	}
	token := auth.NewToken()
	hash, _ := auth.HashToken(token)
	result, err := s.proposeCommand(ctx, "", &state.CreateSession{
		Account: a.ID, TokenHash: hash, PasswordVersion: a.PasswordVersion,
	})
	if errors.Is(err, chaterr.ErrPasswordChanged) || errors.Is(err, chaterr.ErrNoSuchUser) {
		return nil, chaterr.ErrBadCredentials
	}
	if err != nil {
		return nil, err
	}
	s.lastLogins.add(s.clientAddressOf(ctx), a.ID)
	a.LoginTimeMS = result.TimeMs
	return &chatpb.LoginResponse{Token: token, Account: toOwnAccount(a), ServerTime: toTimestamp(result.TimeMs)}, nil
}

func (s accountService) ChangePassword(
	ctx context.Context, r *chatpb.ChangePasswordRequest,
) (*chatpb.ChangePasswordResponse, error) {
	// The host program could not use the account again if the account had a
	// password; see findHostAccount.
	if _, local := localUser(ctx); local {
		return nil, chaterr.ErrHostAccounts
	}
	a, err := s.readAccount(func(v *state.View) (state.Account, bool, error) {
		return v.Account(callerFromContext(ctx).Account)
	})
	if a.Kind == state.Guest {
		err = fmt.Errorf("%w: a guest has no password; register an account", chaterr.ErrNotAllowed)
	}
	if err := cmp.Or(err, checkPassword("new_password", r.NewPassword, a.Name)); err != nil {
		return nil, err
	}
	version, err := s.confirmPassword(ctx, r.OperationId, r.OldPassword)
	if err != nil {
		return nil, err
	}
	hash, err := s.hashPassword(ctx, r.NewPassword)
	if err != nil {
		return nil, err
	}
	result, err := s.proposeCommand(ctx, r.OperationId, &state.ChangePassword{
		PasswordHash: hash, PasswordVersion: version,
	})
	if err == nil {
		err = s.checkRetriedPassword(ctx, result, r.NewPassword)
	}
	return &chatpb.ChangePasswordResponse{}, err
}

func (s accountService) DeleteAccount(
	ctx context.Context, r *chatpb.DeleteAccountRequest,
) (*chatpb.DeleteAccountResponse, error) {
	version, err := s.confirmPassword(ctx, r.OperationId, r.Password)
	if err != nil {
		return nil, err
	}
	_, err = s.proposeCommand(ctx, r.OperationId, &state.DeleteAccount{PasswordVersion: version, Erase: r.Erase})
	return &chatpb.DeleteAccountResponse{}, err
}

func (s accountService) ListAccounts(
	ctx context.Context, r *chatpb.ListAccountsRequest,
) (*chatpb.ListAccountsResponse, error) {
	p, err := parsePageRequest(r.PageSize, r.PageToken)
	if err != nil {
		return nil, err
	}
	pattern, err := parseNamePattern(r.Pattern)
	if err != nil {
		return nil, err
	}
	page, next := matchPage[*chatpb.Account]{size: p.size, visibility: s.newVisibility(ctx)}, ""
	if s.hasDirectory(ctx) {
		err = s.withViewInTurn(ctx, func(v *state.View) (err error) {
			next, err = v.Accounts(p.after, maxExaminedRecords, pattern.Matches, func(a state.Account) bool {
				return page.add(toAccount(viewerOf(ctx, v), a), encodePageToken(a.Name))
			})
			return err
		})
	} else {
		var found []*chatpb.Account
		if found, err = s.findAccount(ctx, r.Pattern); len(found) > 0 {
			page.add(found[0], "")
		}
	}
	if err != nil {
		return nil, err
	}
	resp := &chatpb.ListAccountsResponse{}
	resp.Accounts, resp.NextPageToken, err = page.finish(encodePageToken(next), func(a *chatpb.Account) bool {
		return page.visibility.hidesUser(ctx, chatpb.AccountService_ListAccounts_FullMethodName, a.Name)
	})
	return resp, err
}

// findAccount returns the account or the user of the host program with a whole
// name. The result has at most one element.
func (s accountService) findAccount(ctx context.Context, name string) ([]*chatpb.Account, error) {
	name, _ = canonicalName("pattern", name) // no account has an empty name
	accounts, err := s.readAccounts(ctx, []string{name})
	if err != nil || len(accounts) > 0 || name == "" {
		return accounts, err
	}
	if found, err := s.hostUserExists(ctx, name); !found {
		return nil, err
	}
	return []*chatpb.Account{{Name: name}}, nil
}

func (s accountService) GetOwnAccount(
	ctx context.Context, _ *chatpb.GetOwnAccountRequest,
) (*chatpb.GetOwnAccountResponse, error) {
	a, err := s.readAccount(func(v *state.View) (state.Account, bool, error) {
		return v.Account(callerFromContext(ctx).Account)
	})
	return &chatpb.GetOwnAccountResponse{Account: toOwnAccount(a)}, err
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
// caller may see. It skips names that have no account.
func (s accountService) readAccounts(ctx context.Context, names []string) (accounts []*chatpb.Account, err error) {
	err = s.withViewInTurn(ctx, func(v *state.View) error {
		for _, name := range names {
			name, _ = canonicalName("names", name) // no account has an empty name
			a, found, err := v.AccountByName(name)
			if err != nil {
				return err
			}
			if found {
				accounts = append(accounts, toAccount(viewerOf(ctx, v), a))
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
		DisplayName: r.DisplayName, AvatarUri: r.AvatarUri, Data: r.Data,
		HidePresence: r.HidePresence, HideReadMarkers: r.HideReadMarkers, RefuseNewContacts: r.RefuseNewContacts,
	})
	if err != nil {
		return nil, err
	}
	resp := &chatpb.UpdateAccountResponse{}
	return resp, s.readAfterChange(ctx, func(v *state.View) error {
		a, _, err := v.Account(result.Account)
		resp.Account = toOwnAccount(a)
		return err
	})
}

// confirmPassword verifies the caller's password and returns the version of the
// password. Guests and clients within the process need no password.
//
// A retry of an operation that was already carried out is not verified either:
// the password may have changed since, and the retry must get the result of the
// first attempt.
func (s accountService) confirmPassword(ctx context.Context, operationID, password string) (version uint64, err error) {
	if err := s.requireSecureTransport(ctx); err != nil {
		return 0, err
	}
	if err := s.waitLinearizable(ctx); err != nil {
		return 0, err
	}
	id, err := parseOperationID(operationID)
	if err != nil {
		return 0, err
	}
	var carriedOut bool
	a, err := s.readAccount(func(v *state.View) (a state.Account, ok bool, err error) {
		if carriedOut, err = v.HasOperation(callerFromContext(ctx).Account, id); err != nil {
			return a, false, err
		}
		return v.Account(callerFromContext(ctx).Account)
	})
	if _, local := localUser(ctx); err != nil || carriedOut || local || a.Kind == state.Guest {
		return a.PasswordVersion, err
	}
	if s.options.Authenticator != nil {
		return 0, chaterr.ErrHostAccounts
	}
	return a.PasswordVersion, s.verifyPassword(ctx, a, password)
}

// checkRetriedPassword returns ErrOperationMismatch if a call is a retry, and
// the account has another password than the call. The replicated state cannot
// detect this mismatch, because each attempt hashes the password with a new
// salt.
func (s accountService) checkRetriedPassword(ctx context.Context, result *state.Result, password string) error {
	if !result.Duplicate {
		return nil
	}
	a, err := s.readAccount(func(v *state.View) (state.Account, bool, error) { return v.Account(result.Account) })
	if err == nil {
		err = s.verifyPassword(ctx, a, password)
	}
	if errors.Is(err, chaterr.ErrBadCredentials) {
		err = fmt.Errorf("%w: the account has another password", chaterr.ErrOperationMismatch)
	}
	return err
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
