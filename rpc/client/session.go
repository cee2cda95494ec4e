package client

import (
	"context"
	"time"

	"example.com/chat/internal/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Session is a login of this user on one device.
type Session struct {
	ID         string // opaque, and not secret
	CreateTime time.Time
	Label      string
	Current    bool // it is the session of this client
}

// Sessions returns the sessions of this user, oldest first. Errors:
// ErrHostAccounts.
func (c *Client) Sessions(ctx context.Context) (sessions []Session, err error) {
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ListSessions, &chatpb.ListSessionsRequest{})
	for _, s := range resp.GetSessions() {
		sessions = append(sessions, Session{s.Id, toTime(s.CreateTime), s.Label, s.Current})
	}
	return sessions, err
}

// SessionUpdate contains the new values of a session's fields. Fields that are
// nil do not change.
type SessionUpdate struct {
	// Label describes the device, such as "Firefox on Linux", in at most 256
	// bytes.
	Label *string
	// PushToken is the address of the device for push notifications, in the
	// form that the host program expects. It has at most 2,048 bytes, and is
	// deleted when the session ends.
	PushToken *string
}

// UpdateSession changes the session of this client. Errors: ErrInvalid,
// ErrHostAccounts.
func (c *Client) UpdateSession(ctx context.Context, u SessionUpdate) error {
	_, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.UpdateSession,
		&chatpb.UpdateSessionRequest{OperationId: c.NewOperationID(), Label: u.Label, PushToken: u.PushToken})
	return err
}

// EndSession logs out another device of this user. It succeeds if that session
// has already ended. Errors: ErrInvalid.
func (c *Client) EndSession(ctx context.Context, id string) error {
	if id == "" { // the request would end the session of this client
		return grpcerr.Invalid("the session ID", "is empty")
	}
	_, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.Logout,
		&chatpb.LogoutRequest{OperationId: c.NewOperationID(), SessionId: id})
	return err
}
