package handler

import (
	"context"
	"fmt"
	"net/url"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
)

// expectedUserKey is the key of optional request metadata. Its value is the
// percent-encoded name of the user whom a web page shows as logged in.
const expectedUserKey = "chat-user"

// checkExpectedUser rejects a call whose metadata names another user than the
// application has identified. All tabs of a browser share their cookies, so
// after a login in one tab, the other tabs would act as the new user without
// showing it.
func (s *Service) checkExpectedUser(ctx context.Context, user string) error {
	values := metadata.ValueFromIncomingContext(ctx, expectedUserKey)
	if len(values) == 0 {
		return nil
	}
	expected, _ := url.PathUnescape(values[0]) // empty after an error
	if expected == user {
		return nil // authenticateHostUser checks the name
	}

	name, err := s.accountName("user", user)
	if err != nil {
		return err
	}
	if expected != name {
		expected, _ = s.accountName(expectedUserKey, expected) // empty after an error
	}
	if expected != name {
		return fmt.Errorf("%w: the credentials belong to a different user than %s names; reload the page",
			chaterr.ErrUnauthenticated, expectedUserKey)
	}
	return nil
}
