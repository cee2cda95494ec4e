package rpc

import (
	"context"
	"errors"
	"net/netip"
	"runtime"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/auth"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/grpcerr"
	"example.com/chat/internal/limit"
)

const (
	// minPasswordLength is the smallest number of characters of a new password.
	// A character is a code point of the composed form (NIST SP 800-63B).
	minPasswordLength = 8
	maxPasswordBytes  = 1024

	// maxWaitingPasswords is the number of calls that may wait for their turn
	// to hash or verify a password.
	maxWaitingPasswords = 64
)

// checkPassword validates a new password for the account with a canonical name.
// Attackers try other cases and widths of a guess, too, so the comparisons
// ignore both. The hash is still that of the exact password.
func checkPassword(field, password, name string) error {
	if err := checkSize(field, password, maxPasswordBytes); err != nil {
		return err
	}
	if !utf8.ValidString(password) {
		return grpcerr.Invalid(field, "is not UTF-8")
	}
	if utf8.RuneCountInString(norm.NFC.String(password)) < minPasswordLength {
		return grpcerr.Invalid(field, "has fewer than %d characters; choose a longer one", minPasswordLength)
	}
	fold := func(s string) string { return cases.Fold().String(norm.NFKC.String(strings.TrimSpace(s))) }
	switch folded := fold(password); {
	case folded == fold(name):
		return grpcerr.Invalid(field, "is the name of the account; choose another one, such as several unrelated words")
	case auth.IsCommonPassword(folded):
		return grpcerr.Invalid(field, "is too common; choose another one, such as several unrelated words")
	}
	return nil
}

// passwords hashes and verifies passwords. Each hash occupies a core and 19 MiB
// of memory, and raft needs processor time too. Therefore hashes run on at most
// half of the cores, and client addresses take turns.
type passwords struct {
	turns         *limit.Turns[netip.Prefix]
	failures      *limit.Rates[netip.Prefix]
	nameFailures  *limit.Backoff[loginTarget]
	registrations *limit.Rates[netip.Prefix]
	verify        func(password, phc string) (bool, error) // auth.VerifyPassword, except in tests
}

// loginTarget is the key for the backoff after a wrong password: the name of an
// account, and the client address that has tried it.
type loginTarget struct {
	name   string
	client netip.Prefix
}

func newPasswords(o Options) *passwords {
	cores := max(1, runtime.GOMAXPROCS(0)/2)
	return &passwords{
		turns:         limit.NewTurns[netip.Prefix](cores, cores, maxWaitingPasswords),
		failures:      limit.NewRates[netip.Prefix](o.FailedLoginsPerMinute, time.Minute, 3*time.Minute),
		nameFailures:  limit.NewBackoff[loginTarget](),
		registrations: limit.NewRates[netip.Prefix](o.RegistrationsPerHour, time.Hour, time.Hour),
		verify:        auth.VerifyPassword,
	}
}

// hashPassword returns the hash of a new password, as a PHC string.
func (s *Service) hashPassword(ctx context.Context, password string) (phc string, err error) {
	err = s.passwords.turns.Do(ctx, s.clientAddressOf(ctx).network, func() error {
		phc, err = auth.HashPassword(password)
		return err
	})
	return phc, err
}

// verifyPassword returns ErrBadCredentials if password is not the password of
// the account. For an account that does not exist, pass an Account with only a
// name. The check then takes the same time, so that callers cannot find out
// which names exist.
func (s *Service) verifyPassword(ctx context.Context, a state.Account, password string) error {
	if len(password) > maxPasswordBytes {
		return chaterr.ErrBadCredentials
	}
	client := s.clientAddressOf(ctx)
	return s.passwords.turns.Do(ctx, client.network, func() error {
		if client.isShared {
			return s.passwords.check(a, password)
		}
		return s.passwords.checkLimited(a, password, client.network)
	})
}

func (p *passwords) check(a state.Account, password string) error {
	ok, err := p.verify(password, a.PasswordHash)
	if err == nil && !ok {
		err = chaterr.ErrBadCredentials
	}
	return err
}

// checkLimited is like check, but limits the failures of a client address, for
// each account and in total. It counts each check as a failure until the check
// has succeeded. This does not hinder correct logins, because only a few checks
// run at a time.
func (p *passwords) checkLimited(a state.Account, password string, client netip.Prefix) error {
	target := loginTarget{a.Name, client}
	if wait := p.nameFailures.Wait(target); wait > 0 {
		return &chaterr.RateError{Limit: "failed_logins", Scope: "account", Delay: wait}
	}
	if wait := p.failures.Take(client); wait > 0 {
		return &chaterr.RateError{Limit: "failed_logins", Scope: "address", Delay: wait}
	}
	err := p.check(a, password)
	if errors.Is(err, chaterr.ErrBadCredentials) {
		p.nameFailures.Fail(target)
		return err
	}
	p.failures.Return(client)
	if err == nil {
		p.nameFailures.Reset(target)
	}
	return err
}

// takeRegistration counts a new account against the rate of the client's
// address, or returns a [chaterr.RateError]. The caller must call undo if it
// then creates no account.
func (s *Service) takeRegistration(ctx context.Context) (undo func(), err error) {
	client := s.clientAddressOf(ctx)
	if client.isShared {
		return func() {}, nil
	}
	if wait := s.passwords.registrations.Take(client.network); wait > 0 {
		return nil, &chaterr.RateError{Limit: "registrations", Scope: "address", Delay: wait}
	}
	return func() { s.passwords.registrations.Return(client.network) }, nil
}
