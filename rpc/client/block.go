package client

import (
	"context"

	"example.com/chat/rpc/chatpb"
)

// Block keeps another user from sending direct messages to this user, from
// inviting or mentioning this user, from reacting to this user's messages, and
// from seeing when this user is online.
//
// This user neither receives nor lists the messages of the blocked user in any
// room. These messages do not count as unread.
//
// Errors: [ErrNoSuchUser], [ErrInvalid] for the name of this user, [ErrLimit]
// if this user already blocks 1,000 users.
func (c *Client) Block(ctx context.Context, user string) error { return c.setBlocked(ctx, user, true) }

// Unblock undoes [Client.Block]. It has no effect if the user is not blocked.
//
// Errors: [ErrNoSuchUser].
func (c *Client) Unblock(ctx context.Context, user string) error {
	return c.setBlocked(ctx, user, false)
}

func (c *Client) setBlocked(ctx context.Context, user string, blocked bool) error {
	_, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.BlockAccount,
		&chatpb.BlockAccountRequest{OperationId: c.NewOperationID(), User: user, Remove: !blocked})
	return err
}

// BlockedUsers returns the names of the users whom this user blocks, sorted.
func (c *Client) BlockedUsers(ctx context.Context) ([]string, error) {
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ListBlockedAccounts,
		&chatpb.ListBlockedAccountsRequest{})
	return resp.GetUsers(), err
}
