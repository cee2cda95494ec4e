package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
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

// login lasts until this client logs out. Each call belongs to the login with
// which it began, and uses only the tokens of that login.
//
// The application may accept a token even after the logout, so no node would
// end the calls and subscriptions for good. The client therefore ends them
// itself.
type login struct {
	ctx context.Context // canceled by end
	end context.CancelFunc

	// The mu of the Client guards the fields below.
	account string        // empty if unknown; see learnAccount
	logouts int           // calls in progress that end this login
	token   *sessionToken // the newest one; never nil
}

// errLoginEnded ends the calls and subscriptions of a login after its logout.
var errLoginEnded = newLoggedOutError("this client has logged out")

// newLoggedOutError returns an ErrUnauthenticated with a status, like that of a
// node. Without one, a hook that passes the error on would reject its user.
func newLoggedOutError(text string) error {
	return grpcerr.FromStatus(grpcerr.ToStatus(fmt.Errorf("%w: %s", chaterr.ErrUnauthenticated, text)))
}

// newLogin returns a login with its first token.
func newLogin(token string, renewable bool) *login {
	l := &login{}
	l.ctx, l.end = context.WithCancel(context.Background())
	l.token = &sessionToken{value: token, renewable: renewable, login: l}
	return l
}

// loginKey is the context key of the *login that bindLogin has stored.
type loginKey struct{ client *Client }

// bindLogin returns a context whose calls all belong to the same login. Each
// method that makes several calls, or that makes its call later, begins with
// bindLogin, because the client may log in as another user in between.
func (c *Client) bindLogin(ctx context.Context) context.Context {
	return context.WithValue(ctx, loginKey{c}, c.tokenFor(ctx).login)
}

// tokenFor returns the token with which a call begins.
func (c *Client) tokenFor(ctx context.Context) *sessionToken {
	if l, ok := ctx.Value(loginKey{c}).(*login); ok {
		return c.newestToken(l)
	}
	return c.currentToken()
}

func (c *Client) newestToken(l *login) *sessionToken {
	c.mu.Lock()
	defer c.mu.Unlock()
	return l.token
}

func (c *Client) currentToken() *sessionToken {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.login.token
}

// beginLogout notes that a call is ending the login of ctx, until done is called.
func (c *Client) beginLogout(ctx context.Context) (done func()) {
	l := c.tokenFor(ctx).login
	c.mu.Lock()
	defer c.mu.Unlock()
	l.logouts++

	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		l.logouts--
	}
}

func (c *Client) isLoggingOut(ctx context.Context) bool {
	l := c.tokenFor(ctx).login
	c.mu.Lock()
	defer c.mu.Unlock()
	return l.logouts > 0
}

// learnAccount asks whose token the client has got from WithToken. A retried Login
// needs that name, and cannot ask later, because its first attempt ends the session.
// After a failure, the name stays unknown.
func (c *Client) learnAccount(ctx context.Context) {
	ctx = c.bindLogin(ctx)
	token := c.tokenFor(ctx)

	c.mu.Lock()
	isKnown := token.login.account != ""
	c.mu.Unlock()
	if isKnown || token.value == "" || token.renewable {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	if account, err := c.OwnAccount(ctx); err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		token.login.account = account.Name
	}
}

// replaceToken runs a call that may replace the session. call gets the account
// of that session, if it is known. It returns the new token, or "" if the session
// was not replaced.
func (c *Client) replaceToken(ctx context.Context, call func(ctx context.Context, account string) string) {
	ctx = c.bindLogin(ctx)
	old := c.tokenFor(ctx)

	c.mu.Lock()
	account := old.login.account
	old.replacing++
	if old.replacing == 1 {
		old.settled = make(chan struct{})
	}
	c.mu.Unlock()

	value := call(ctx, account)

	c.mu.Lock()
	defer c.mu.Unlock()
	if value != "" {
		old.successor = &sessionToken{value: value, login: old.login}
		if old.login.token == old {
			old.login.token = old.successor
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
