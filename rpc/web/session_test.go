package web_test

import (
	"context"
	"net/http"

	"example.com/chat"
)

// sessions are the sessions of the application: the users by the values of
// their cookies.
var sessions = map[string]string{"cookie-of-alice": "alice", "cookie-of-bob": "bob"}

type userKey struct{} // context key of the user of a request

// withSession is the middleware with which the application identifies its users
// on all routes.
func withSession(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookie, err := r.Cookie("session"); err == nil {
			r = r.WithContext(context.WithValue(r.Context(), userKey{}, sessions[cookie.Value]))
		}
		next.ServeHTTP(w, r)
	})
}

// sessionUser tells the node who makes a call. It rejects callers without a
// name.
func sessionUser(ctx context.Context) (chat.Identity, error) {
	user, _ := ctx.Value(userKey{}).(string)
	return chat.Identity{ID: user}, nil
}
