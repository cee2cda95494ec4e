package handler

import (
	"cmp"
	"context"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
)

// addAccount adds the account of a user to the command, or else a note.
func (c *importCall) addAccount(ctx context.Context, index int, u *adminpb.ImportedUser) error {
	out, err := c.convertAccount(u)
	if err != nil {
		c.reject(index, err)
		return nil
	}

	if err := c.makeSpace(ctx, state.AccountCost(out)); err != nil {
		return err
	}
	if out.User, err = c.appendUser("user", u.Name, u.DisplayName, u.SourceId); err != nil {
		c.reject(index, err)
		return nil
	}

	c.command.Accounts = append(c.command.Accounts, out)
	c.sources = append(c.sources, importSource{index: index})
	c.cost += state.AccountCost(out)
	c.bytes += proto.Size(out)
	return nil
}

// convertAccount validates a user, and converts all but its names.
func (c *importCall) convertAccount(u *adminpb.ImportedUser) (*state.ImportedAccount, error) {
	out := &state.ImportedAccount{
		Deleted:             u.Deleted,
		Kind:                state.AccountKind(u.Kind),
		HostBot:             u.HostBot,
		Disabled:            u.Disabled,
		DisplayNameFromHost: u.DisplayNameFromHost,
		AvatarUri:           u.AvatarUri,
		AvatarFromHost:      u.AvatarFromHost,
		Data:                u.Data,
		HidePresence:        u.Privacy.GetHidePresence(),
		HideReadMarkers:     u.Privacy.GetHideReadMarkers(),
		RejectNewContacts:   u.Privacy.GetRejectNewContacts(),
		CreateTimeMs:        u.CreateTime.AsTime().UnixMilli(),
		LoginTimeMs:         u.LoginTime.AsTime().UnixMilli(),
		StorageKey:          u.StorageKey,
	}
	if kind := cmp.Or(out.Kind, state.Person); kind != state.Person && kind != state.Guest && kind != state.Bot {
		return nil, grpcerr.Invalid("kind", "is not PERSON, GUEST or BOT")
	}
	if u.Ban != nil && !u.Disabled {
		return nil, grpcerr.Invalid("ban", "needs disabled")
	}
	if n := len(u.StorageKey); n != 0 && n != state.StorageKeySize {
		return nil, grpcerr.Invalid("storage_key", "has %d bytes; it needs %d, or none", n, state.StorageKeySize)
	}

	for _, user := range u.Blocked {
		if name, err := c.accountName("blocked", user); err == nil { // no account has another name
			out.Blocked = append(out.Blocked, name)
		}
	}

	var muteErr, banErr error
	out.Mute, muteErr = toImportedRestriction("mute", u.Mute)
	out.Ban, banErr = toImportedRestriction("ban", u.Ban)
	return out, cmp.Or(
		muteErr,
		banErr,
		checkImportCount("blocked", len(u.Blocked)),
		checkSize("avatar_uri", u.AvatarUri, state.MaxTopic),
		checkSize("data", u.Data, state.MaxData),
	)
}
