package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

func listAccounts(ctx context.Context, c *call) error {
	req := &adminpb.ListAccountsRequest{Pattern: c.pattern()}
	accounts, err := listAll(ctx, c.cluster.ListAccounts, req, &req.PageToken,
		(*adminpb.ListAccountsResponse).GetAccounts)
	if err == nil {
		c.noteIfNone(len(accounts), "account")
		printAccounts(c, accounts...)
	}
	return err
}

func listLargestAccounts(ctx context.Context, c *call) error {
	resp, err := c.cluster.ListLargestAccounts(ctx, &adminpb.ListLargestAccountsRequest{})
	if err == nil {
		printAccounts(c, resp.Accounts...)
	}
	return err
}

func printAccounts(c *call, accounts ...*adminpb.ManagedAccount) {
	c.printRow(nil, "NAME", "KIND", "LAST LOGIN", "STORED", "FILES", "DISPLAY NAME")
	for _, m := range accounts {
		kind := formatEnum(m.Account.Kind)
		if m.Account.Operator {
			kind += ", operator"
		}
		if m.Disabled {
			kind += ", disabled"
		}
		if r := m.Account.Restriction; r.GetKind() == kindMute {
			kind += ", muted"
		}
		if end := m.Account.Restriction.GetEndTime(); end != nil {
			kind += " until " + formatTimestamp(end)
		}
		c.printRow(m, m.Account.Name, kind, formatTimestamp(m.Account.LoginTime),
			formatUsage(m.StoredBytes, m.QuotaBytes), formatUsage(m.FileBytes, m.FileQuotaBytes),
			cmp.Or(m.Account.DisplayName, "-"))
	}
}

// formatUsage adds the quota to a size, if the account has one of its own.
func formatUsage(bytes int64, quota *int64) string {
	if quota == nil {
		return cli.FormatSize(bytes)
	}
	return cli.FormatSize(bytes) + ", quota " + formatQuota(*quota)
}

func createAccount(ctx context.Context, c *call) error {
	password, err := readPassword(ctx, c)
	if err != nil {
		return err
	}

	resp, err := c.cluster.CreateAccount(ctx, &adminpb.CreateAccountRequest{
		Name:     c.arguments[0],
		Kind:     c.kind,
		Password: password,
		Operator: c.operator != nil && *c.operator,
	})
	if err != nil {
		return err
	}

	printAccounts(c, resp.Account)
	if c.kind == chatpb.AccountKind_ACCOUNT_KIND_BOT {
		c.printRow(nil, "admin create-token prints a token for the bot")
	} else if !c.password {
		c.printRow(nil, "the account has no password; admin update-account --password sets one")
	}
	return nil
}

func updateAccount(ctx context.Context, c *call) error {
	changesAccount := c.kind != 0 || c.password || c.operator != nil || c.disabled != nil || c.endSessions
	changesQuota := c.settings.QuotaBytes != nil || c.settings.FileQuotaBytes != nil
	switch {
	case c.hasTerms() && (c.disabled == nil || !*c.disabled):
		return config.UsageErrorf("--for and --reason need --disabled; admin mute everywhere mutes a user")
	case !changesAccount && !changesQuota:
		return config.UsageErrorf("no flag specifies a change")
	}
	password, err := readPassword(ctx, c)
	if err != nil {
		return err
	}
	old, err := searchAccount(ctx, c, c.arguments[0], false)
	if err != nil {
		return err
	}

	disabled := c.disabled
	if c.hasTerms() {
		if _, err := restrict(ctx, c, "", c.arguments[0], kindBan); err != nil {
			return err
		}
		disabled = nil // it would take the end from the ban
	}

	resp, err := c.cluster.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{
		User:           c.arguments[0],
		Kind:           c.kind,
		Password:       password,
		Operator:       c.operator,
		Disabled:       disabled,
		EndSessions:    c.endSessions,
		QuotaBytes:     c.settings.QuotaBytes,
		FileQuotaBytes: c.settings.FileQuotaBytes,
	})
	if err != nil {
		return err
	}

	printAccounts(c, resp.Account)
	if resp.Created || (c.hasTerms() && old.account == nil) {
		return old.lockoutError("disabled")
	}
	if !c.password && !c.endSessions {
		c.noteIfEqual(old.account, resp.Account)
	}
	return nil
}

// readPassword reads the new password from the terminal or the input. Without
// --password, it reads nothing, and returns an empty password.
func readPassword(ctx context.Context, c *call) (string, error) {
	if !c.password {
		return "", nil
	}
	password, err := cli.ReadNewPassword(ctx, c.in, os.Stderr)
	if err == nil && password == "" {
		err = errors.New("the password is empty; choose one with at least 8 characters")
	}
	return password, err
}

func createToken(ctx context.Context, c *call) error {
	resp, err := c.cluster.CreateToken(ctx, &adminpb.CreateTokenRequest{User: c.arguments[0], Label: c.label})
	if errors.Is(err, client.ErrAccountDisabled) {
		// The text of this error would tell the operator to ask an operator.
		return errors.New("the account is disabled; admin update-account --disabled=false enables it")
	}
	if err == nil {
		c.printRow(resp, resp.Token)
	}
	return err
}

func deleteAccount(ctx context.Context, c *call) error {
	found, err := searchAccount(ctx, c, c.arguments[0], true)
	if err != nil {
		return err
	}

	heldRoom := found.preview.GetHeldRoomId()
	if c.erase {
		heldRoom = found.preview.GetErasureHeldRoomId()
	}
	if heldRoom != "" {
		return explainHeldAccount(ctx, c, heldRoom)
	}

	if !c.yes {
		previewRoomsOfAccount(c, found.preview)
	}

	isErasable := found.preview.GetErasable()
	isDeleted := isErasable || found.preview.GetDeleted()
	switch {
	case found.account != nil && c.erase:
		err = c.confirm("delete the account " + describeAccount(found.account) + ", and all its messages and reactions")
	case found.account != nil:
		err = c.confirm("delete the account " + describeAccount(found.account) + ", and keep its messages")
	case isErasable && c.erase:
		err = c.confirm("erase all messages and reactions of the deleted account " + found.name)
	case isDeleted && !c.erase:
		return c.printDone(nil, found.name+" was already deleted")
	case isDeleted:
		// An account that was deleted below feature level 3 looks like an erased one.
		return c.printDone(nil, found.name+" was already deleted, and has nothing left to erase",
			"if you still see messages after some minutes, erase them with admin delete-messages --erase")
	case !c.yes: // with --yes, the cluster locks a user of the application out all the same
		return fmt.Errorf("%w: %q%s", client.ErrNoSuchUser, found.name, found.suggestion())
	}
	if err != nil {
		return err
	}

	_, err = c.cluster.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: found.name, Erase: c.erase})
	return c.printDone(err)
}

// previewRoomsOfAccount says what the deletion of an account does to its rooms.
func previewRoomsOfAccount(c *call, p *adminpb.DeletionPreview) {
	if rooms := p.GetOwnedRooms(); rooms.GetCount() > 0 {
		c.printDetail("these rooms get another owner or none: " + formatSample(rooms.Names, rooms.Count))
	}
	if rooms := p.GetAbandonedRooms(); rooms.GetCount() > 0 {
		c.printDetail("these private rooms lose their last member, and are deleted with their last author: " +
			formatSample(rooms.Names, rooms.Count))
	}
	if count := p.GetDeletedDirectRooms(); count > 0 {
		c.printDetail("this deletes " + formatCount(uint64(count), "direct room", "direct rooms") + " without another user")
	}
}

func explainHeldAccount(ctx context.Context, c *call, roomID string) error {
	room, err := findRoom(ctx, c, roomID)
	if err != nil {
		return err
	}
	return fmt.Errorf("%w: %q is in the record of %s; disable the account with admin update-account --disabled, "+
		"or end the hold with admin set-record-keeping", client.ErrLegalHold, c.arguments[0], describeRoomAndSize(room))
}

// describeAccount returns what tells an account from one with a similar name.
func describeAccount(m *adminpb.ManagedAccount) string {
	details := []string{formatEnum(m.Account.Kind)}
	if m.Account.DisplayName != "" {
		details = append(details, strconv.Quote(m.Account.DisplayName))
	}
	details = append(details, cli.FormatSize(m.StoredBytes+m.FileBytes)+" stored",
		"last login "+formatTimestamp(m.Account.LoginTime))
	return m.Account.Name + " (" + strings.Join(details, ", ") + ")"
}

func releaseName(ctx context.Context, c *call) error {
	name := strings.TrimPrefix(c.arguments[0], "#")
	_, err := c.cluster.ReleaseName(ctx, &adminpb.ReleaseNameRequest{Name: c.arguments[0]})
	isUnknown := errors.Is(err, client.ErrNoSuchUser) || errors.Is(err, client.ErrInvalid)
	if isUnknown && name != c.arguments[0] { // an ID of the application can really begin with #
		_, err = c.cluster.ReleaseName(ctx, &adminpb.ReleaseNameRequest{Name: name})
	}
	if !errors.Is(err, client.ErrNoSuchUser) {
		return c.printDone(err)
	}

	isInUse, err := isNameInUse(ctx, c, name)
	if isInUse {
		return fmt.Errorf("an account or a public room has the name %q; only a deletion or a new name frees it", name)
	}
	// A release leaves no trace, so the cluster cannot tell these cases apart.
	return c.printDone(err, fmt.Sprintf("nothing holds the name %q: it was already released, or is misspelled", name))
}

func isNameInUse(ctx context.Context, c *call, name string) (bool, error) {
	found, err := searchAccount(ctx, c, name, false)
	if err != nil || found.account != nil {
		return found.account != nil, err
	}

	rooms, err := requestRooms(ctx, c, &adminpb.ListRoomsRequest{Pattern: name})
	return slices.ContainsFunc(rooms, func(r *chatpb.Room) bool {
		return r.Kind == chatpb.RoomKind_ROOM_KIND_PUBLIC && client.SameName(r.Name, name)
	}), err
}
