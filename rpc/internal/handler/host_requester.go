package handler

import (
	"context"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/requester"
)

// setRequester writes into a command on whose behalf the application makes the
// call. Only commands that add data have a requester, so that no quota prevents
// a ban or a deletion.
func (s *Service) setRequester(ctx context.Context, c *state.Command) error {
	user, hasUser := requester.FromCall(ctx)
	hasLimits := c.Account != 0 && requester.CallHasUserLimits(ctx)
	if (!hasUser && !hasLimits) || !state.AddsData(c) {
		return nil
	}

	if hasLimits { // anybody may give up privileges
		c.Requester = new(c.Account)
		c.Privileged = false
		c.RateRoom = 0
	}
	if !byApplication(ctx) || (hasLimits && user.Name == "") {
		return nil
	}

	account, err := s.findRequester(ctx, user)
	c.Requester = &account
	return err
}

// findRequester returns the account of a user, or 0 for nobody.
func (s *Service) findRequester(ctx context.Context, user requester.User) (uint64, error) {
	if user.Name == "" {
		return 0, nil
	}
	name, err := s.accountName("the user of OnBehalfOf", user.Name)
	if err != nil {
		return 0, err
	}

	a, err := s.accountByName(name)
	if err == nil && a.ID == 0 { // the account may be newer than this node's state
		if err = s.waitLinearizable(ctx); err == nil {
			a, err = s.accountByName(name)
		}
	}

	isOtherAccount := user.Account != 0 && user.Account != a.ID
	if a.ID == 0 || isOtherAccount {
		return state.UnknownRequester, err
	}
	return a.ID, err
}
