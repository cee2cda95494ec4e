package main

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/golang-jwt/jwt/v5"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// user is a user of the shop. The ID never changes.
type user struct{ ID, Name string }

// The users of the shop, with IDs as an identity provider assigns them.
var (
	alice  = user{"auth0|65f1aB", "Alice"}
	bob    = user{"auth0|65f1Ab", "Bob"}
	seller = user{"google-oauth2|1044", "Sam's Books"}
	users  = []user{alice, bob, seller}
)

const (
	// tokenCookie is the name of the cookie with the token of a browser.
	tokenCookie = "token"
	// tokenLifetime is the time after which a user must log in again. Apps
	// renew their tokens with client.WithTokenFunc.
	tokenLifetime = time.Hour
	// tokenAudience keeps the shop from accepting tokens for other services.
	tokenAudience = "shop"
)

// claims are the content of a token. The subject is the ID of the user.
type claims struct {
	jwt.RegisteredClaims
	Name string `json:"name"`
}

// newToken returns a JWT for a user. In a real shop, the identity provider does
// this after it has checked the password.
func (s *shop) newToken(u user) (string, error) {
	return jwt.NewWithClaims(jwt.SigningMethodHS256, claims{jwt.RegisteredClaims{
		Subject:   u.ID,
		Audience:  jwt.ClaimStrings{tokenAudience},
		ExpiresAt: jwt.NewNumericDate(time.Now().Add(tokenLifetime)),
	}, u.Name}).SignedString(s.tokenKey)
}

// currentUser returns the user who makes a gRPC call or an HTTP request. It
// checks the token each time, so that a stream does not outlive its token.
func (s *shop) currentUser(ctx context.Context) (user, error) {
	token, hasCookie := ctx.Value(cookieKey{}).(string)
	if !hasCookie {
		token = strings.TrimPrefix(strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ""), "Bearer ")
	}
	var c claims
	_, err := jwt.ParseWithClaims(token, &c, func(*jwt.Token) (any, error) { return s.tokenKey, nil },
		jwt.WithValidMethods([]string{"HS256"}), jwt.WithAudience(tokenAudience), jwt.WithExpirationRequired())
	if err != nil {
		return user{}, status.Errorf(codes.Unauthenticated, "log in to the shop: %v", err)
	}
	return user{c.Subject, c.Name}, nil
}

// cookieKey is the context key of the token from the cookie.
type cookieKey struct{}

// withCookie puts the token of a browser into the context of its requests.
func withCookie(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie(tokenCookie); err == nil {
			r = r.WithContext(context.WithValue(r.Context(), cookieKey{}, cookie.Value))
		}
		next.ServeHTTP(w, r)
	})
}
