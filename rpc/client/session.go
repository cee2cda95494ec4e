package client

import (
	"context"
	"errors"
	"time"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Session is one login of this user.
type Session struct {
	// ID identifies the session for [Client.EndSession]. It is not secret.
	ID string

	// CreateTime is the time of the login.
	CreateTime time.Time

	// Label is the description from [Client.UpdateSession].
	Label string

	// Current reports that this is the session of this client.
	Current bool
}

// Sessions returns the sessions of this user, oldest first.
//
// Errors: [ErrHostAccounts].
func (c *Client) Sessions(ctx context.Context) (sessions []Session, err error) {
	resp, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.ListSessions,
		&chatpb.ListSessionsRequest{})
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
	// form that the application expects. It has at most 2,048 bytes. The
	// cluster deletes it when the session ends, and an empty token deletes it
	// now.
	//
	// A token belongs to the session that has set it last, so a device does not
	// notify its previous user. An app with several accounts must make their
	// tokens distinct, for example with a prefix.
	//
	// If the application manages the users, the token itself identifies the
	// device. So set it at each start of the program: that postpones its
	// expiry, and tells [Client.Logout] which token to delete.
	PushToken *string
}

// UpdateSession changes the label and the push token of this client's session.
//
// Errors: [ErrHostAccounts] if the application manages the users, and PushToken
// is nil.
func (c *Client) UpdateSession(ctx context.Context, u SessionUpdate) error {
	_, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.UpdateSession,
		&chatpb.UpdateSessionRequest{
			OperationId:  c.NewOperationID(),
			Label:        u.Label,
			PushToken:    u.PushToken,
			OldPushToken: c.lastPushToken(),
		})
	if u.PushToken == nil {
		return err
	}

	mayBeStored := err == nil || (errors.Is(err, ErrUnknownOutcome) && *u.PushToken != "")
	if mayBeStored {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.pushToken = *u.PushToken
	}
	return err
}

func (c *Client) lastPushToken() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pushToken
}

// EndSession ends another session of this user, for example on a lost phone. id
// is a [Session.ID] from [Client.Sessions]. EndSession also succeeds if that
// session has already ended.
func (c *Client) EndSession(ctx context.Context, id string) error {
	if id == "" { // the request would end the session of this client
		return grpcerr.Invalid("the session ID", "is empty")
	}
	_, err := callUnary(ctx, c, chatpb.NewAccountServiceClient, chatpb.AccountServiceClient.Logout,
		&chatpb.LogoutRequest{OperationId: c.NewOperationID(), SessionId: id})
	return err
}
