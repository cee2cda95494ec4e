package handler

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"runtime"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/cases"
	"golang.org/x/text/unicode/norm"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/auth"
)

const (
	// minPasswordLength is the smallest number of characters of a new password.
	// A character is a code point of the composed form (NIST SP 800-63B).
	minPasswordLength = 8
	maxPasswordBytes  = 1024
)

// checkPassword validates a new password for the account with a canonical name.
// Attackers try other cases and widths of a guess, too, so the comparisons
// ignore both. The hash still depends on case and width.
func checkPassword(field, password, name string) error {
	if err := checkSize(field, password, maxPasswordBytes); err != nil {
		return err
	}
	if !utf8.ValidString(password) {
		return grpcerr.Invalid(field, "is not UTF-8")
	}
	if utf8.RuneCountInString(auth.NormalizePassword(password)) < minPasswordLength {
		return grpcerr.Invalid(field, "is shorter than %d characters; choose a longer one", minPasswordLength)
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
// of memory, and raft needs CPU time too. Therefore hashes run on at most half
// of the cores, and client addresses are served round-robin.
type passwords struct {
	queue           *limit.FairQueue[netip.Prefix]
	failures        *limit.Rates[netip.Prefix]
	nameFailures    *limit.Backoff[loginTarget]
	accountFailures *limit.Rates[guessers]
	registrations   *limit.Rates[netip.Prefix]
	takenNames      *limit.Rates[netip.Prefix]               // see requireFreeName
	verify          func(password, phc string) (bool, error) // auth.VerifyPassword, except in tests
}

// loginTarget is the key for the backoff after a wrong password: the name of an
// account, and the client address that has tried it.
type loginTarget struct {
	name   string
	client netip.Prefix
}

// guessers is the key for the rate limit of wrong passwords for one account.
// With a single rate limit, an attacker could lock the owner out. So each
// network from which the account has logged in has a rate limit of its own, and
// so has each session. All other callers share the key that has only the name.
type guessers struct {
	name    string
	network uint32 // see networkTag
	session uint64
}

// networkTag returns the number under which an account remembers that it has
// logged in from the network of a client, or 0 without an IP address. The tag
// has only 20 bits, so that thousands of addresses have the same tag, and the
// state does not reveal where a user is.
func networkTag(a state.Account, client clientAddress) uint32 {
	if !client.network.IsValid() {
		return 0
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%d %d %s", a.ID, a.CreateTimeMS, client.network))
	return 1 + binary.BigEndian.Uint32(sum[:])>>12
}

func newPasswords(o Policy) *passwords {
	cores := max(1, runtime.GOMAXPROCS(0)/2)
	return &passwords{
		queue:        limit.NewFairQueue[netip.Prefix](cores, cores, maxWaitingPasswords),
		failures:     limit.NewRates[netip.Prefix](o.FailedLoginsPerMinute, time.Minute, 3*time.Minute),
		nameFailures: limit.NewBackoff[loginTarget](),
		accountFailures: limit.NewRates[guessers](
			min(o.FailedLoginsPerMinute, 1), accountFailureInterval, accountFailureBurst),
		takenNames:    limit.NewRates[netip.Prefix](min(o.RegistrationsPerHour, 1), time.Second, takenNameBurst),
		registrations: limit.NewRates[netip.Prefix](o.RegistrationsPerHour, time.Hour, time.Hour),
		verify:        auth.VerifyPassword,
	}
}

// hashPassword returns the hash of a new password, as a PHC string.
func (s *Service) hashPassword(ctx context.Context, password string) (phc string, err error) {
	err = s.passwords.queue.Do(ctx, s.clientAddressOf(ctx).network, func() error {
		phc = auth.HashPassword(auth.NormalizePassword(password), s.options.CheapHashes)
		return nil
	})
	return phc, err
}

// verifyPassword returns ErrBadCredentials if password is not the password of
// the account. For an account that does not exist, pass an Account with only a
// name. The check then takes the same time, so that callers cannot find out
// which names exist.
func (s *Service) verifyPassword(ctx context.Context, a state.Account, password string) error {
	client := s.clientAddressOf(ctx)
	who := guessers{name: a.Name, session: s.presentedSession(ctx, a.ID)}
	err := s.withView(func(v *state.View) error {
		tag := networkTag(a, client)
		isKnown, err := v.HasLoggedInFrom(a.ID, tag)
		// An attacker may be behind the same proxy, but has no session.
		if isKnown && (!client.isShared || who.session == 0) {
			who = guessers{name: a.Name, network: tag}
		}
		return err
	})

	switch {
	case err != nil:
	case client.isUnverified:
		err = rejectUnverified("failed_logins")
	case len(password) > maxPasswordBytes:
		err = chaterr.ErrBadCredentials
	default:
		err = s.passwords.queue.Do(ctx, client.network, func() error {
			if client.isShared {
				return s.passwords.check(a, password, who)
			}
			return s.passwords.checkLimited(a, password, client.network, who)
		})
	}

	if a.ID == 0 { // a name without an account may be a password in the wrong field
		a.Name = ""
	}
	if errors.Is(err, chaterr.ErrBadCredentials) {
		s.logSecurity(ctx, wrongPassword, a.Name)
	} else if errors.Is(err, chaterr.ErrRateLimited) {
		s.logSecurity(ctx, guessesLimited, a.Name)
	}
	return err
}

// check verifies a password, and limits the failures of who. It counts each
// check as a failure until the check has succeeded. This does not hinder
// correct logins, because only a few checks run at a time.
func (p *passwords) check(a state.Account, password string, who guessers) error {
	if wait := p.accountFailures.Take(who); wait > 0 {
		return &chaterr.RateError{Limit: "failed_logins", Scope: "account", Delay: wait}
	}

	ok, err := p.verify(password, a.PasswordHash)
	if err == nil && !ok {
		return chaterr.ErrBadCredentials
	}
	p.accountFailures.Return(who)
	return err
}

// checkLimited is like check, but also limits the failures of a client address,
// for each account and in total.
func (p *passwords) checkLimited(a state.Account, password string, client netip.Prefix, who guessers) error {
	target := loginTarget{a.Name, client}
	if wait := p.nameFailures.Wait(target); wait > 0 {
		return &chaterr.RateError{Limit: "failed_logins", Scope: "account", Delay: wait}
	}
	if wait := p.failures.Take(client); wait > 0 {
		return &chaterr.RateError{Limit: "failed_logins", Scope: "address", Delay: wait}
	}

	err := p.check(a, password, who)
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

// takeRegistration counts a new account against the rate limit of the client's
// address, or returns a [chaterr.RateError]. The caller must call undo if it
// then creates no account.
func (s *Service) takeRegistration(ctx context.Context) (undo func(), err error) {
	client := s.clientAddressOf(ctx)
	s.lastLogins.addRelay(client)
	if client.isShared {
		return func() {}, nil
	}

	if wait := s.passwords.registrations.Take(client.network); wait > 0 {
		return nil, s.rejectRegistration(ctx, wait)
	}
	return func() { s.passwords.registrations.Return(client.network) }, nil
}

// rejectRegistration logs that an address registers too often, and returns the
// error for the caller.
func (s *Service) rejectRegistration(ctx context.Context, wait time.Duration) error {
	s.logSecurity(ctx, registrationsLimited, "")
	return &chaterr.RateError{Limit: "registrations", Scope: "address", Delay: wait}
}
