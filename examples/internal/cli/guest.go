package cli

import (
	"context"

	"example.com/chat/rpc/client"
)

func loginAsGuest(ctx context.Context, s *session, in arguments) error {
	a, err := s.client.LoginAsGuest(ctx, in.arg(0))
	if err == nil {
		err = s.switchUser(ctx, a.Name)
	}
	if err != nil {
		return err
	}
	s.out.print(map[string]any{"user": a.Name, "display_name": a.DisplayName, "kind": accountKind(a)},
		"logged in as %s; try /join ROOM. A guest has no password, and cannot log in again.", a.Name)
	return nil
}

func accountKind(a client.Account) string {
	switch {
	case a.Guest:
		return "guest"
	case a.Bot:
		return "bot"
	default:
		return "person"
	}
}

// markedName returns the name of a user, with a mark for guests and bots. The
// mark comes first, because a user could imitate a mark after the name with a
// display name.
func markedName(a client.Account) string {
	if a.Guest || a.Bot {
		return "[" + accountKind(a) + "] " + a.Name
	}
	return a.Name
}
