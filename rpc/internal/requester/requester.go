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
}

type (
	contextKey struct{}
	limitsKey  struct{}
)

// NewContext returns a context whose calls are on behalf of a user.
func NewContext(ctx context.Context, u User) context.Context {
	return context.WithValue(ctx, contextKey{}, u)
}

// WithUserLimits returns a context whose calls have the limits of an ordinary
// user. It is independent of [NewContext].
func WithUserLimits(ctx context.Context) context.Context {
	return context.WithValue(ctx, limitsKey{}, true)
}

// HasUserLimits reports whether ctx is from [WithUserLimits].
func HasUserLimits(ctx context.Context) bool { return ctx.Value(limitsKey{}) != nil }

// Metadata returns the keys and values that a client adds to a call, or nil if
// ctx has no value of this package.
func Metadata(ctx context.Context) (kv []string) {
	if u, ok := ctx.Value(contextKey{}).(User); ok {
		kv = append(kv, nameKey, u.Name, accountKey, strconv.FormatUint(u.Account, 10))
	}
	if HasUserLimits(ctx) {
		kv = append(kv, callerKey, "true")
	}
	return kv
}

// DropIdentity returns a context whose outgoing metadata has no token, and no
// key of this package. A service often passes the metadata of its own caller on to
// other services, and a client must not act as that caller.
func DropIdentity(ctx context.Context) context.Context {
	md, ok := metadata.FromOutgoingContext(ctx) // a copy
	if !ok {
		return ctx
	}

	md.Delete("authorization")
	md.Delete(nameKey)
	md.Delete(accountKey)
	md.Delete(callerKey)
	return metadata.NewOutgoingContext(ctx, md)
}

// CallHasUserLimits is [HasUserLimits] for an incoming call.
func CallHasUserLimits(ctx context.Context) bool {
	return len(metadata.ValueFromIncomingContext(ctx, callerKey)) > 0
}

// FromCall returns the user in the metadata of an incoming call. Trust a name
// only for a call within the process.
func FromCall(ctx context.Context) (u User, ok bool) {
	names := metadata.ValueFromIncomingContext(ctx, nameKey)
	accounts := metadata.ValueFromIncomingContext(ctx, accountKey)
	if len(names) == 0 || len(accounts) == 0 {
		return u, false
	}
	account, err := strconv.ParseUint(accounts[0], 10, 64)
	return User{Name: names[0], Account: account}, err == nil
}
