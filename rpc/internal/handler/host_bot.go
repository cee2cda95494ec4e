package handler

import (
	"context"
	"errors"
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/internal/auth"
	"example.com/chat/rpc/internal/text"
)

// EnsureBot creates the account of a bot of the application, or makes an
// existing account that bot, and returns the account. The name must be one of
// [Options.ReservedNames]. An empty displayName keeps that of the account.
//
// It returns [chaterr.ErrNameTaken] if a user has registered the account or has
// logged in to it, because the bot would read the rooms of that user.
func (s *Service) EnsureBot(ctx context.Context, name, displayName string) (a state.Account, err error) {
	if name, err = s.accountName("name", name); err != nil {
		return a, err
	}
	if a, err = s.accountByName(name); err != nil {
		return a, err
	}
	wasUsed := a.PasswordHash != auth.NoPassword || a.LoginTimeMS != 0
	if a.ID != 0 && a.Kind != state.Bot && wasUsed {
		return a, fmt.Errorf("%w: %q is the account of a user; give the bot another name, "+
			"or delete that account", chaterr.ErrNameTaken, name)
	}

	if !a.HostBot {
		_, err = s.proposeCommand(ctx, "", &state.AdminUpdateAccount{
			Name:     name,
			Skeleton: text.Skeleton(name),
			HostUser: true,
			Create:   a.ID == 0,
			Kind:     state.Bot,
		})
		if errors.Is(err, chaterr.ErrNameTaken) { // another node was faster
			if err = s.waitLinearizable(ctx); err == nil {
				return s.EnsureBot(ctx, name, displayName)
			}
		}
		if err != nil {
			return a, err
		}
		if a, err = s.accountByName(name); err != nil {
			return a, err
		}
	}

	displayName, _ = Identity{DisplayName: displayName}.profile()
	change := &state.SetHostProfile{Account: a.ID, DisplayName: displayName}
	if a.NeedsHostProfile(change) {
		_, err = s.proposeCommand(ctx, "", change)
	}
	return a, err
}

// FormatRoomID returns the ID by which clients know a room of the state.
func FormatRoomID(room uint64) string { return formatRoomID(room) }
