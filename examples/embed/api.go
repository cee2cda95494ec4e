package main

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
)

// rejection is an error that a retry cannot cure. The page shows its text.
type rejection struct {
	status int
	text   string
}

func (r rejection) Error() string { return r.text }

var (
	errLoggedOut   = rejection{http.StatusUnauthorized, "Your login has expired. Log in again, and then retry."}
	errNoSuchOrder = rejection{http.StatusNotFound, "You have no such order. This demo forgets its orders when it restarts."}
)

// api serves a request of the page's script. It never redirects to the login,
// because fetch would follow the redirect, and take that page for a success.
func (s *shop) api(serve func(http.ResponseWriter, *http.Request, user) error) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		u, err := s.currentUser(r.Context())
		if status.Code(err) == codes.Unauthenticated {
			err = errLoggedOut
		}
		if err == nil {
			err = serve(w, r, u)
		}

		if rejected, ok := errors.AsType[rejection](err); ok {
			http.Error(w, rejected.text, rejected.status)
		} else if err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
		}
	}
}

// orderAPI serves a request that changes the order in its path. What the change
// stores in the chat counts towards the user's quota.
func (s *shop) orderAPI(change func(context.Context, *http.Request, user, *order) error) http.HandlerFunc {
	return s.api(func(_ http.ResponseWriter, r *http.Request, u user) error {
		// A slow client must not hold the lock of the order.
		if err := r.ParseForm(); err != nil {
			return rejection{http.StatusBadRequest, err.Error()}
		}
		return s.orders.update(r.Context(), u, r.PathValue("id"), func(ctx context.Context, o *order) error {
			if !o.isPlaced() {
				return errNoSuchOrder
			}
			return change(chat.OnBehalfOf(ctx, u.ID), r, u, o)
		})
	})
}
