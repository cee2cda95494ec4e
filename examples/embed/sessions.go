package main

import (
	"context"
	"crypto/rand"
	"net/http"
	"strings"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat"
)

// sessionCookie is the name of the cookie that contains the token of a browser.
const sessionCookie = "session"

// sessionStore contains the sessions of the shop. gRPC clients send the token
// of their session as a bearer token, and browsers send it as a cookie. In both
// cases, the store puts the user into the context of the call. A real shop
// keeps the sessions in its database, which all nodes share.
type sessionStore struct {
	mu     sync.Mutex        // guards the maps
	users  map[string]bool   // everybody who has logged in
	tokens map[string]string // the user of each token
}

func newSessionStore() *sessionStore {
	return &sessionStore{users: map[string]bool{}, tokens: map[string]string{}}
}

// signIn returns the token of a new session. A real shop checks the password
// first.
func (s *sessionStore) signIn(user string) (token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	token = rand.Text()
	s.users[user], s.tokens[token] = true, user
	return token
}

func (s *sessionStore) signOut(token string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.tokens, token)
}

// userKey is the context key of a function that returns the name of the user,
// or "" if the caller is not logged in.
type userKey struct{}

// withUser returns a context with the user of a token. It accepts any token,
// and leaves the refusal to userFromContext. A stream must not outlive its
// session, so the context holds a function that looks the token up again for
// each call of userFromContext.
func (s *sessionStore) withUser(ctx context.Context, token string) context.Context {
	return context.WithValue(ctx, userKey{}, func() string {
		s.mu.Lock()
		defer s.mu.Unlock()
		return s.tokens[token]
	})
}

// userFromContext returns the user who makes a call. The services and pages of
// the shop use it, and so does chat, through authenticate. Chat creates an
// account when a user calls for the first time.
//
// The result is the name of the chat account. If names in your shop can change,
// or can pass to another customer, return a permanent ID instead.
func userFromContext(ctx context.Context) (string, error) {
	if lookUp, ok := ctx.Value(userKey{}).(func() string); ok {
		if user := lookUp(); user != "" {
			return user, nil
		}
	}
	return "", status.Error(codes.Unauthenticated, "you are not logged in to the shop")
}

// authenticate is the [chat.Options.Authenticator] of the shop.
func authenticate(ctx context.Context) (chat.Identity, error) {
	user, err := userFromContext(ctx)
	return chat.Identity{ID: user, DisplayName: user}, err
}

// lookUpUser is the [chat.Options.LookupUser] of the shop. A real shop asks its
// database. The user "orders" is the shop itself.
func (s *sessionStore) lookUpUser(_ context.Context, user string) (chat.Identity, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if user != "orders" && !s.users[user] {
		return chat.Identity{}, nil
	}
	return chat.Identity{ID: user, DisplayName: user}, nil
}

// middleware puts the user of an HTTP request into its context.
func (s *sessionStore) middleware(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(sessionCookie); err == nil {
			r = r.WithContext(s.withUser(r.Context(), cookie.Value))
		}
		next.ServeHTTP(w, r)
	})
}

// unaryInterceptor puts the user of a gRPC call into its context.
func (s *sessionStore) unaryInterceptor(ctx context.Context, req any, _ *grpc.UnaryServerInfo,
	handler grpc.UnaryHandler) (any, error) {
	return handler(s.withUser(ctx, bearerToken(ctx)), req)
}

// streamInterceptor puts the user of a gRPC stream into its context.
func (s *sessionStore) streamInterceptor(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo,
	handler grpc.StreamHandler) error {
	if chat.IsPeerMethod(info.FullMethod) { // chat authenticates other nodes itself
		return handler(srv, stream)
	}
	return handler(srv, userStream{stream, s.withUser(stream.Context(), bearerToken(stream.Context()))})
}

// bearerToken returns the token in the metadata of a gRPC call.
func bearerToken(ctx context.Context) string {
	md, _ := metadata.FromIncomingContext(ctx)
	return strings.TrimPrefix(strings.Join(md.Get("authorization"), ""), "Bearer ")
}

// userStream is a server stream whose context contains the user.
type userStream struct {
	grpc.ServerStream
	ctx context.Context
}

func (s userStream) Context() context.Context { return s.ctx }
