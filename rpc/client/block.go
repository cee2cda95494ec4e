package client

import (
	"context"

	"example.com/chat/rpc/chatpb"
)

// Block keeps another user from writing to this user, from inviting or
// mentioning this user, and from seeing when this user is online. This user no
// longer receives or lists the messages of the other one in any room, but they
// still count as unread, and as mentions if they mention everyone. Errors:
// ErrNoSuchUser, ErrInvalid for the own name, ErrLimit for more than 1,000
// users.
func (c *Client) Block(ctx context.Context, user string) error { return c.setBlocked(ctx, user, true) }

// Unblock ends a block. Errors: ErrNoSuchUser.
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
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ListBlockedAccounts, &chatpb.ListBlockedAccountsRequest{})
	return resp.GetUsers(), err
}
