// Package requester says on whose behalf the application makes a call, and
// carries that from a client to the handler.
//
// A context holds a value of this package, and no gRPC metadata, because the
// application also uses the context to call other services.
package requester

import (
	"context"
	"strconv"

	"google.golang.org/grpc/metadata"
)

const (
	nameKey    = "chat-requester-bin" // a name need not be ASCII
	accountKey = "chat-requester-account"
	callerKey  = "chat-user-limits"
)

// User is the user on whose behalf calls are made. The zero value is nobody.
type User struct {
	Name string

	// Account is the ID of the user's account, or 0 if it is not known. It
	// tells a deleted account from a new account with the same name.
	Account uint64

	// IsCaller replaces the other fields: the calls are on behalf of the
	// account that makes them, with the limits of an ordinary user.
	IsCaller bool
}

type contextKey struct{}

// NewContext returns a context whose calls are on behalf of a user.
func NewContext(ctx context.Context, u User) context.Context {
	return context.WithValue(ctx, contextKey{}, u)
}

// IsCaller reports whether ctx is from [NewContext] with [User.IsCaller].
func IsCaller(ctx context.Context) bool {
	u, _ := ctx.Value(contextKey{}).(User)
	return u.IsCaller
}

// Metadata returns the keys and values that a client adds to a call, or nil if
// ctx is not from [NewContext].
func Metadata(ctx context.Context) []string {
	u, ok := ctx.Value(contextKey{}).(User)
	if !ok {
		return nil
	}
	if u.IsCaller {
		return []string{callerKey, "true"}
	}
	return []string{nameKey, u.Name, accountKey, strconv.FormatUint(u.Account, 10)}
}

// FromCall returns the user in the metadata of an incoming call. Trust a name
// only for a call within the process.
func FromCall(ctx context.Context) (u User, ok bool) {
	if len(metadata.ValueFromIncomingContext(ctx, callerKey)) > 0 {
		return User{IsCaller: true}, true
	}
	names := metadata.ValueFromIncomingContext(ctx, nameKey)
	accounts := metadata.ValueFromIncomingContext(ctx, accountKey)
	if len(names) == 0 || len(accounts) == 0 {
		return u, false
	}
	account, err := strconv.ParseUint(accounts[0], 10, 64)
	return User{Name: names[0], Account: account}, err == nil
}
