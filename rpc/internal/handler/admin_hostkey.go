package handler

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
)

// HostKeys are the hashes of the keys with which the application calls from
// other processes. All hashes have one size, so the time of a comparison does
// not even reveal the length of a key.
type HostKeys [][sha256.Size]byte

// NewHostKeys hashes the keys.
func NewHostKeys(keys []string) (hashes HostKeys) {
	for _, key := range keys {
		hashes = append(hashes, sha256.Sum256([]byte(key)))
	}
	return hashes
}

// Find returns the number of the key in the values of the header Authorization,
// from 1 on, or 0 if they have no key.
func (k HostKeys) Find(authorization []string) (number int) {
	if len(k) == 0 || len(authorization) != 1 {
		return 0
	}
	scheme, token, _ := strings.Cut(authorization[0], " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return 0
	}

	hash := sha256.Sum256([]byte(token))
	for i := range k {
		number = subtle.ConstantTimeSelect(subtle.ConstantTimeCompare(hash[:], k[i][:]), i+1, number)
	}
	return number
}

// hostKeyOf returns the number of the host key that a call has, or 0.
func (s *Service) hostKeyOf(ctx context.Context) int {
	if len(s.options.HostKeys) == 0 {
		return 0
	}
	return s.options.HostKeys.Find(metadata.ValueFromIncomingContext(ctx, authorizationKey))
}

var (
	errNoHostKey = fmt.Errorf("%w: this method needs a host key; send one of the node's host keys as the bearer token",
		chaterr.ErrUnauthenticated)
	errHostKeyIsNoUser = fmt.Errorf("%w: a host key is not a user; call this method with the token of a user",
		chaterr.ErrUnauthenticated)
)

// requireHostKey returns an error unless a call has a host key, and has carried
// it as safely as a password.
func (s *Service) requireHostKey(ctx context.Context) error {
	if err := s.requireSecureTransport(ctx); err != nil {
		return err
	}
	if s.hostKeyOf(ctx) == 0 {
		s.logSecurity(ctx, noHostKey, "")
		return errNoHostKey
	}
	return nil
}

// authorizeHostKey accepts only the application, which calls from another
// process with a key. It waits for the newest state as authorizeOperator does.
func (s *Service) authorizeHostKey(ctx context.Context, method string, _ any) (context.Context, error) {
	err := s.requireHostKey(ctx)
	if err == nil && accessOf(method) != accessRead {
		err = s.waitLinearizable(ctx)
	}
	if err != nil {
		return nil, err
	}

	c := adminCaller{
		name:       fmt.Sprint("host key ", s.hostKeyOf(ctx)),
		address:    s.loggedAddress(ctx),
		started:    time.Now(),
		isTrusted:  true,
		hasHostKey: true,
	}
	return context.WithValue(ctx, adminCallerKey{}, c), nil
}
