package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
)

func listAccounts(ctx context.Context, a *adminCall) error {
	req := &adminpb.ListAccountsRequest{Pattern: a.pattern()}
	accounts, err := listAll(ctx, a.api.ListAccounts, req, &req.PageToken, (*adminpb.ListAccountsResponse).GetAccounts)
	if err == nil {
		printAccounts(a, accounts...)
	}
	return err
}

func printAccounts(a *adminCall, accounts ...*adminpb.ManagedAccount) {
	a.printRow(nil, "NAME", "KIND", "LAST LOGIN", "DISPLAY NAME")
	for _, m := range accounts {
		kind := formatEnum(m.Account.Kind)
		if m.Account.Operator {
			kind += ", operator"
		}
		if m.Disabled {
			kind += ", disabled"
		}
		a.printRow(m, m.Account.Name, kind, formatTimestamp(m.Account.LoginTime), cmp.Or(m.Account.DisplayName, "-"))
	}
}

func createAccount(ctx context.Context, a *adminCall) error {
	password, err := readPassword(ctx, a)
	if err != nil {
		return err
	}
	resp, err := a.api.CreateAccount(ctx, &adminpb.CreateAccountRequest{Name: a.arguments[0], Kind: a.kind, Password: password, Operator: a.operator != nil && *a.operator})
	if err != nil {
		return err
	}
	printAccounts(a, resp.Account)
	if a.kind == chatpb.AccountKind_ACCOUNT_KIND_BOT {
		a.printRow(nil, "admin create-token prints a token for the bot")
	} else if !a.password {
		a.printRow(nil, "the account has no password; admin update-account --password sets one")
	}
	return nil
}

func updateAccount(ctx context.Context, a *adminCall) error {
	if a.kind == 0 && !a.password && a.operator == nil && a.disabled == nil && !a.endSessions {
		return a.wrapUsage(errors.New("no flag names a change"))
	}
	password, err := readPassword(ctx, a)
	if err != nil {
		return err
	}
	resp, err := a.api.UpdateAccount(ctx, &adminpb.UpdateAccountRequest{
		User: a.arguments[0], Kind: a.kind, Password: password, Operator: a.operator, Disabled: a.disabled, EndSessions: a.endSessions,
	})
	if err == nil {
		printAccounts(a, resp.Account)
	}
	return err
}

// readPassword returns the new password, which is empty only without
// --password.
func readPassword(ctx context.Context, a *adminCall) (string, error) {
	if !a.password {
		return "", nil
	}
	password, err := cli.ReadNewPassword(ctx, a.in, os.Stderr)
	if err == nil && password == "" {
		err = errors.New("the password is empty; choose one with at least 8 bytes")
	}
	return password, err
}

func createToken(ctx context.Context, a *adminCall) error {
	resp, err := a.api.CreateToken(ctx, &adminpb.CreateTokenRequest{User: a.arguments[0], Label: a.label})
	if errors.Is(err, client.ErrAccountDisabled) { // its text says to ask an operator
		return errors.New("the account is disabled; admin update-account --disabled=false enables it")
	}
	if err == nil {
		a.printRow(resp, resp.Token)
	}
	return err
}

func deleteAccount(ctx context.Context, a *adminCall) error {
	messages := "keep its messages"
	if a.erase {
		messages = "all its messages and reactions"
	}
	if err := a.confirm(fmt.Sprintf("delete the account %s, and %s", a.arguments[0], messages)); err != nil {
		return err
	}
	return a.printDone(a.api.DeleteAccount(ctx, &adminpb.DeleteAccountRequest{User: a.arguments[0], Erase: a.erase}))
}
