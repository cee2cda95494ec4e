package client

import (
	"context"
	"errors"
	"fmt"

	"example.com/chat/internal/base/chaterr"
)

// sessionToken is the token of one session.
//
// ChangePassword replaces the session, and so does a second login to the same
// account. A node then rejects the calls and streams with the old token,
// perhaps before the new token has arrived. These calls and streams wait for
// the new token, and continue with it.
type sessionToken struct {
	value     string // empty without a session
	renewable bool   // the function of WithTokenFunc supplies the next token
	login     *login // shared with the tokens that replace or renew this one

	// The mu of the Client guards the fields below.
	successor *sessionToken // nil unless the session was replaced
	replacing int           // calls in progress that may replace the session
	settled   chan struct{} // closed when replacing returns to 0
}

// login lasts until this client logs out. The application may accept a token
// even after that, so no node would end the subscriptions for good. The client
// therefore ends them itself.
type login struct {
	ctx context.Context // canceled by end
	end context.CancelFunc

	// account is empty if the token came from an option. The mu of the Client
	// guards it.
	account string
}

// errLoginEnded ends the subscriptions of a client that has logged out.
var errLoginEnded = fmt.Errorf("%w: this client has logged out", chaterr.ErrUnauthenticated)

// newSessionToken returns the first token of a login.
func newSessionToken(value string, renewable bool) *sessionToken {
	ctx, cancel := context.WithCancel(context.Background())
	return &sessionToken{value: value, renewable: renewable, login: &login{ctx: ctx, end: cancel}}
}

func (c *Client) currentToken() *sessionToken {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.token
}

// replaceToken runs a call that may replace the session. call gets the account
// of that session, if it is known. It returns the new token, or "" if the session
// was not replaced.
func (c *Client) replaceToken(call func(account string) string) {
	c.mu.Lock()
	old := c.token
	account := old.login.account
	old.replacing++
	if old.replacing == 1 {
		old.settled = make(chan struct{})
	}
	c.mu.Unlock()

	value := call(account)

	c.mu.Lock()
	defer c.mu.Unlock()
	if value != "" {
		old.successor = &sessionToken{value: value, login: old.login}
		if c.token == old {
			c.token = old.successor
		}
	}
	old.replacing--
	if old.replacing == 0 {
		close(old.settled)
	}
}

// waitForSuccessor returns the token with which to retry a call that has failed
// with err and the token old. It returns nil if err has another cause than the
// replacement of the session, or if ctx ends.
func (c *Client) waitForSuccessor(ctx context.Context, old *sessionToken, err error) *sessionToken {
	if !errors.Is(err, chaterr.ErrUnauthenticated) {
		return nil
	}

	c.mu.Lock()
	settled := old.settled
	c.mu.Unlock()
	if settled == nil {
		return nil
	}

	select {
	case <-settled:
	case <-ctx.Done():
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return old.successor
}
