package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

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
	if !changesAccount && !changesQuota {
		return config.UsageErrorf("no flag specifies a change")
	}
	password, err := readPassword(ctx, c)
	if err != nil {
		return err
	}

	resp, err := c.cluster.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{
		User:           c.arguments[0],
		Kind:           c.kind,
		Password:       password,
		Operator:       c.operator,
		Disabled:       c.disabled,
		EndSessions:    c.endSessions,
		QuotaBytes:     c.settings.QuotaBytes,
		FileQuotaBytes: c.settings.FileQuotaBytes,
	})
	if err == nil {
		printAccounts(c, resp.Account)
	}
	return err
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
	messages := "keep its messages"
	if c.erase {
		messages = "all its messages and reactions"
	}
	if err := c.confirm(fmt.Sprintf("delete the account %s, and %s", c.arguments[0], messages)); err != nil {
		return err
	}
	req := &adminpb.DeleteAccountRequest{User: c.arguments[0], Erase: c.erase}
	return c.printDone(c.cluster.DeleteAccount(ctx, req))
}

func releaseName(ctx context.Context, c *call) error {
	err := c.printDone(c.cluster.ReleaseName(ctx, &adminpb.ReleaseNameRequest{Name: c.arguments[0]}))
	if errors.Is(err, client.ErrNoSuchUser) {
		// The usual advice would be to list the accounts, which shows no
		// deleted one.
		return errors.New("no deleted account or room holds this name; check its spelling")
	}
	return err
}
