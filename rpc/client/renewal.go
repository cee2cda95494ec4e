package client

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/wait"
)

const (
	// tokenTimeout is how long the client waits for the token function.
	tokenTimeout = 10 * time.Second

	// minTokenBackoff is the time between two calls of the token function, so
	// that rejected calls cannot flood the issuer of the tokens. While the
	// function fails, the backoff doubles up to maxTokenBackoff.
	minTokenBackoff = time.Second
	maxTokenBackoff = 8 * time.Second

	// freshTokenTime is how long a token counts as new for the call that has
	// waited for it. The rejection of a new token is final. A later rejection
	// may mean that this token has expired too, for example during an outage.
	freshTokenTime = 5 * time.Second
)

// errLoggedOut reports that the token function has returned "", or that the
// client no longer uses the function.
var errLoggedOut = newLoggedOutError("there is no new token; log in again")

// WithTokenFunc makes the client get its tokens from f. Use it if the
// application manages the users and its tokens expire. A token consists of
// printable ASCII, and all tokens must belong to the same user.
//
// [Dial] calls f for the first token, unless [WithToken] supplies it. When a
// node, an interceptor or a proxy responds with UNAUTHENTICATED, the client
// calls f again, once for all waiting calls and at most once a second. f must
// then return a new token, and not the rejected one from a cache. Calls and
// subscriptions continue with it, and fail only if it is rejected, too. A
// running subscription also outlasts that, unless a node has rejected it. After
// [Client.Logout] or a login, the client no longer calls f.
//
// If the user is no longer logged in to the application, f returns "" and no
// error. Calls and subscriptions then end with [ErrUnauthenticated].
//
// The context of f ends after 10 seconds. If f fails or has not returned by
// then, the waiting calls fail with [ErrNoToken], and later calls try again.
// Running subscriptions report false to [SubscribeOptions.OnLive], keep trying,
// and miss no event.
func WithTokenFunc(f func(ctx context.Context) (string, error)) Option {
	return func(o *options) { o.tokenFunc = f }
}

// renewal is one call of the token function, which all waiting calls share.
type renewal struct {
	done chan struct{} // closed when the fields below are set

	// Until then, the mu of the Client guards these fields.
	err     error
	end     time.Time
	retries int // failures in a row before this one; 0 after a success
}

// needsNewToken reports whether the token function may cure the error of an
// attempt that began at start. renewTime is the last result of renewToken for
// the same call or subscription.
func needsNewToken(token *sessionToken, err error, start, renewTime time.Time) bool {
	return token.renewable && rejectsToken(err) && start.Sub(renewTime) > freshTokenTime
}

// rejectsToken reports whether a node, the application or a proxy has rejected
// the token of a call, and not, for example, a password in the request.
func rejectsToken(err error) bool {
	reason := grpcerr.Reason(err)
	isFromOutside := reason == "" || reason == grpcerr.HostRejected
	return errors.Is(err, chaterr.ErrUnauthenticated) || (isFromOutside && status.Code(err) == codes.Unauthenticated)
}

// renewToken waits until the client has a successor for a rejected token, and
// returns the time at which the token function has supplied it. If the client
// has a successor already, that token may be old too, and the time is zero.
func (c *Client) renewToken(ctx context.Context, rejected *sessionToken) (time.Time, error) {
	r, err := c.startRenewal(rejected)
	if r == nil {
		return time.Time{}, err
	}

	select {
	case <-r.done:
		if r.err != nil {
			return time.Time{}, r.err
		}
		return r.end, nil
	case <-ctx.Done():
		if c.ctx.Err() != nil {
			return time.Time{}, chaterr.ErrClosed
		}
		return time.Time{}, newTokenError(fmt.Errorf("no response yet: %w", chaterr.FromContext(ctx)))
	}
}

// startRenewal returns the renewal in progress, or starts one. It returns nil
// and no error if the rejected token has a successor already.
func (c *Client) startRenewal(rejected *sessionToken) (*renewal, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.closed:
		return nil, chaterr.ErrClosed
	case !c.login.token.renewable:
		return nil, errLoggedOut
	case c.login.token != rejected:
		return nil, nil
	}

	previous := c.renewal
	inProgress := previous != nil && previous.end.IsZero()
	if !inProgress {
		r := &renewal{done: make(chan struct{})}
		c.renewal = r
		c.goroutines.Go(func() { c.runRenewal(r, previous) })
	}
	return c.renewal, nil
}

// runRenewal waits for the backoff after the previous renewal, which may be
// nil, calls the token function, and gives the result to the client.
func (c *Client) runRenewal(r, previous *renewal) {
	if previous != nil {
		pause := wait.Backoff(previous.retries, minTokenBackoff, maxTokenBackoff)
		sleepContext(c.ctx, pause-time.Since(previous.end))
	}
	token, err := c.callTokenFunc()

	c.mu.Lock()
	defer c.mu.Unlock()
	r.err = err
	r.end = time.Now()
	if err == nil && c.login.token.renewable {
		c.login.token = &sessionToken{value: token, renewable: true, login: c.login}
	} else if previous != nil && previous.err != nil {
		r.retries = previous.retries + 1
	}
	close(r.done)
}

// callTokenFunc returns a valid token. The token function may ignore its
// context, so it runs in a goroutine for which not even Close waits.
func (c *Client) callTokenFunc() (string, error) {
	if c.ctx.Err() != nil {
		return "", chaterr.ErrClosed
	}

	ctx, cancel := context.WithTimeout(c.ctx, tokenTimeout)
	defer cancel()
	var token string
	result := make(chan error, 1)
	go func() {
		var err error
		token, err = c.options.tokenFunc(ctx)
		result <- err
	}()

	var err error
	select {
	case err = <-result:
	case <-ctx.Done():
		err = fmt.Errorf("no response within %v", tokenTimeout)
	}

	switch {
	case c.ctx.Err() != nil:
		return "", chaterr.ErrClosed
	case err != nil:
		return "", newTokenError(err)
	case token == "":
		return "", errLoggedOut
	}
	if err := checkToken(token); err != nil {
		return "", newTokenError(err)
	}
	return token, nil
}

func newTokenError(cause error) error {
	return fmt.Errorf("%w: %w; try again when the function works", chaterr.ErrNoToken, cause)
}

// checkToken rejects a token that cannot be sent. gRPC would reject it with an
// error that looks like the error of a proxy, and the client would retry each
// call in vain.
func checkToken(token string) error {
	if strings.ContainsFunc(token, func(r rune) bool { return r < ' ' || r > '~' }) {
		return grpcerr.Invalid("token", "contains a line break or another character that is not printable ASCII")
	}
	return nil
}
