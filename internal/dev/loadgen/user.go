//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"

	"example.com/chat/rpc/client"
)

const (
	// hostAccounts are created by a user's first call. The nodes take the name
	// from the token, as with a host program.
	hostAccounts = "host"
	// passwordAccounts are created by Register, which hashes a password.
	passwordAccounts = "passwords"
	// setupConcurrency is the number of concurrent calls that create accounts
	// and rooms.
	setupConcurrency = 64
)

// tokenPrefix begins the tokens that authenticateByName accepts.
const tokenPrefix = "token of "

// authenticateByName is an Authenticator that trusts the name in the token.
// Nodes check sessions and permissions as with passwords, but no password has
// to be hashed.
func authenticateByName(ctx context.Context) (string, error) {
	md, _ := metadata.FromIncomingContext(ctx)
	name, ok := strings.CutPrefix(strings.Join(md.Get("authorization"), ""), "Bearer "+tokenPrefix)
	if !ok {
		return "", errors.New("the request has no token of loadgen")
	}
	return name, nil
}

// user is a client with its own account.
type user struct {
	*client.Client
	name  string
	rooms []string // rooms without other members
}

// createUsers creates p.Clients users and distributes p.Rooms rooms among them.
func (c *cluster) createUsers(ctx context.Context, p params) (users []*user, err error) {
	for i := range p.Clients {
		addr, err := c.addrFor(ctx, p.At, i)
		if err != nil {
			return users, err
		}
		u, err := c.createUser(ctx, addr)
		if err != nil {
			return users, err
		}
		users = append(users, u)
		u.rooms = make([]string, (p.Rooms-i+p.Clients-1)/p.Clients)
	}
	return users, runConcurrently(ctx, p.Rooms, func(ctx context.Context, i int) error {
		u := users[i%len(users)]
		r, err := u.CreateRoom(ctx, fmt.Sprintf("%s-room-%d", u.name, i/len(users)))
		u.rooms[i/len(users)] = r.ID
		return err
	})
}

// runConcurrently calls f with 0 to n-1 and returns the first error.
func runConcurrently(ctx context.Context, n int, f func(ctx context.Context, i int) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var goroutines sync.WaitGroup
	for first := range min(setupConcurrency, n) {
		goroutines.Go(func() {
			for i := first; i < n && ctx.Err() == nil; i += setupConcurrency {
				if err := f(ctx, i); err != nil {
					cancel(err)
				}
			}
		})
	}
	goroutines.Wait()
	return context.Cause(ctx)
}

// createUser creates a user whose client prefers the node at addr.
func (c *cluster) createUser(ctx context.Context, addr string) (*user, error) {
	c.createdUsers++
	return c.createNamedUser(ctx, fmt.Sprintf("%s-user-%d", c.namePrefix, c.createdUsers), addr)
}

// createNamedUser is createUser with a given name.
func (c *cluster) createNamedUser(ctx context.Context, name, addr string) (*user, error) {
	addrs := append([]string{addr}, c.addrs...)
	if c.accounts == hostAccounts {
		cl, err := client.Dial(ctx, addrs, client.WithToken(tokenPrefix+name))
		if err != nil {
			return nil, err
		}
		return &user{Client: cl, name: name}, cl.Prefer(addr)
	}
	cl, err := client.Dial(ctx, addrs)
	if err != nil {
		return nil, err
	}
	_, err = cl.Register(ctx, name, "correct horse")
	if err == nil {
		_, err = cl.Login(ctx, name, "correct horse")
	}
	if err == nil {
		err = cl.Prefer(addr)
	}
	if err != nil {
		return nil, errors.Join(err, cl.Close())
	}
	return &user{Client: cl, name: name}, nil
}

func closeAll(users []*user) (err error) {
	for _, u := range users {
		err = errors.Join(err, u.Close())
	}
	return err
}

// dialAsAnyUser returns a client whose unary calls act for the user in their
// context. Thousands of users share its connection.
func (c *cluster) dialAsAnyUser(ctx context.Context, addr string) (*client.Client, error) {
	return client.Dial(ctx, []string{addr}, client.WithPerRPCCredentials(contextUserCredentials{}))
}

type userKey struct{}

// withUser returns a context for calls of dialAsAnyUser's client.
func withUser(ctx context.Context, user string) context.Context {
	return context.WithValue(ctx, userKey{}, user)
}

type contextUserCredentials struct{}

var _ credentials.PerRPCCredentials = contextUserCredentials{}

func (contextUserCredentials) GetRequestMetadata(ctx context.Context, _ ...string) (map[string]string, error) {
	name, ok := ctx.Value(userKey{}).(string)
	if !ok {
		return nil, nil
	}
	return map[string]string{"authorization": "Bearer " + tokenPrefix + name}, nil
}

func (contextUserCredentials) RequireTransportSecurity() bool { return false }
