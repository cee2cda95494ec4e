package rpc

import (
	"context"
	"fmt"
	"net/url"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/chaterr"
)

// expectedUserKey is the key of the optional request metadata with the
// percent-encoded name of the user whom a page shows.
const expectedUserKey = "chat-user"

// checkExpectedUser refuses a call that expects another user than the host
// program has identified. All tabs of a browser share their cookies, so a login
// in one tab changes the caller of the others.
func checkExpectedUser(ctx context.Context, user string) error {
	values := metadata.ValueFromIncomingContext(ctx, expectedUserKey)
	if len(values) == 0 {
		return nil
	}
	expected, _ := url.PathUnescape(values[0]) // empty after an error
	if expected == user {
		return nil // ensureHostSession checks the name
	}
	name, err := canonicalName("user", user)
	if err != nil {
		return err
	}
	if expected != name {
		expected, _ = canonicalName(expectedUserKey, expected) // empty after an error
	}
	if expected != name {
		return fmt.Errorf("%w: the credentials belong to another user than %s names; load the page again",
			chaterr.ErrUnauthenticated, expectedUserKey)
	}
	return nil
}
