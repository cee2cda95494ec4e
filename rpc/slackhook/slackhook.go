// Package slackhook accepts incoming webhooks in the format of Slack
// (https://api.slack.com/messaging/webhooks), so that monitoring and CI tools
// can send to a room without a change. The program examples/slackhook runs it
// beside any cluster. An application mounts it with a client of its own:
//
//	alerts, err := node.Client(ctx, "alerts") // a member of the room
//	hook := slackhook.Hook{Name: "ops", Token: token, To: client.ToKey("ops")}
//	handler, err := slackhook.NewHandler(alerts, logger, hook)
//	mux.Handle("/hooks/", handler) // the URL for the tool is /hooks/TOKEN
//
// A request is JSON, or a form with that JSON in the field payload, and has at
// most 1 MiB. Its text, attachments and blocks become one message in Markdown,
// which is cut at 16 KiB. Images and buttons become links. A request cannot
// choose its room or its sender, and it mentions nobody: <!channel> is only
// shown as text.
//
// Shell scripts often escape nothing. So a JSON string may contain raw line
// breaks, and a form may contain JSON that is not URL-encoded, as in
// curl -d 'payload={"text": "95% full; R&D"}'.
//
// A hook has the rate limits and the quota of an ordinary user, even if its
// account is a bot. Above a rate limit, the status is 429 with Retry-After. At
// the quota, it is 403 until an operator raises the quota, or messages are
// deleted or expire. The hooks of one account share these limits, and erasing
// the account deletes their messages.
//
// The application's Authorizer and BeforeCommit see each message, as one of that
// account. If they reject it, the status is 403, or 429 if they name a delay.
//
// The format has no ID for a request. If a tool retries a request whose
// response was lost or had the status 503, the message can therefore appear
// twice.
package slackhook

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"path"
	"regexp"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/client"
)

const (
	maxBodyBytes = 1 << 20

	// minRetryDelay is the shortest wait that a response asks for.
	minRetryDelay = 30 * time.Second

	// maxRequests is the number of bodies that one hook keeps in memory.
	// Further requests wait.
	maxRequests = 8

	// timeout is long enough for the election of a leader.
	timeout = 15 * time.Second
)

// Hook allows those who know a token to send to one conversation.
type Hook struct {
	// Name stands for the hook in logs and errors, which never have the token.
	Name string

	// Token is the last part of the URL: at least 26 random letters, digits,
	// hyphens or underscores, such as a result of [crypto/rand.Text]. URLs end
	// up in many places, so this must not be the token of an account. The
	// cluster never learns it, and so nobody can read with it.
	Token string

	// To is the conversation. The user of the client must be able to send
	// there.
	To client.Target
}

var validToken = regexp.MustCompile(`^[\w-]{26,}$`)

type handler struct {
	client *client.Client
	logger *zap.Logger // may be nil

	// hooks has the hashes of the tokens as keys, so that the duration of a
	// lookup tells nothing about a token.
	hooks map[[sha256.Size]byte]route
}

type route struct {
	Hook
	requests chan struct{} // has an element for each running request
}

// NewHandler returns a handler that sends each request as a message of the user
// of c. It responds as Slack does: "ok" after the message is committed, and
// otherwise a status with a word such as "invalid_payload". It logs the reason
// if a request with a valid token fails: to logger, or to [slog.Default] if
// logger is nil. NewHandler fails if a token is invalid or is used twice.
func NewHandler(c *client.Client, logger *zap.Logger, hooks ...Hook) (http.Handler, error) {
	h := &handler{client: c, logger: logger, hooks: map[[sha256.Size]byte]route{}}
	for _, hook := range hooks {
		key := sha256.Sum256([]byte(hook.Token))
		if _, isUsed := h.hooks[key]; isUsed || hook.Token == c.Token() || !validToken.MatchString(hook.Token) {
			return nil, fmt.Errorf("hook %q needs a token of its own, with at least 26 random letters and digits; "+
				`"openssl rand -hex 16" prints one`, hook.Name)
		}
		h.hooks[key] = route{hook, make(chan struct{}, maxRequests)}
	}
	return h, nil
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	token := path.Base(r.URL.Path)
	hook, isKnown := h.hooks[sha256.Sum256([]byte(token))]

	status := http.StatusOK
	word := "ok"
	if !isKnown {
		status = http.StatusForbidden
		word = "invalid_token"
	} else if r.Method != http.MethodPost {
		w.Header().Set("Allow", http.MethodPost)
		status = http.StatusMethodNotAllowed
		word = "invalid_method"
	} else if err := h.send(r.Context(), hook, http.MaxBytesReader(w, r.Body, maxBodyBytes)); err != nil {
		status, word = answerFor(err)
		h.logFailure(hook.Name, err)
		if status == http.StatusTooManyRequests {
			delay := max(client.DetailsOf(err).RetryDelay, minRetryDelay)
			w.Header().Set("Retry-After", fmt.Sprint(int64(math.Ceil(delay.Seconds()))))
		}
	}

	w.WriteHeader(status)
	// Tools compare the whole body, so it has no line break.
	_, _ = io.WriteString(w, word) // fails only if the tool has gone
}

// logFailure does not use package zaplog, which would link raft into a client.
func (h *handler) logFailure(hookName string, err error) {
	const message = "webhook has failed"
	if h.logger == nil {
		slog.Warn(message, "hook", hookName, "error", err)
		return
	}
	h.logger.Warn(message, zap.String("hook", hookName), zap.Error(err))
}

func (h *handler) send(ctx context.Context, hook route, body io.Reader) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	select {
	case hook.requests <- struct{}{}:
		defer func() { <-hook.requests }()
	case <-ctx.Done():
		return fmt.Errorf("wait for earlier requests: %w", ctx.Err())
	}

	data, err := io.ReadAll(body)
	if err != nil {
		return fmt.Errorf("read the body: %w", err)
	}
	text, err := convertPayload(data)
	if err != nil {
		return err
	}

	_, err = h.client.Send(client.WithUserLimits(ctx), hook.To, client.Draft{Text: text})
	return err
}

// answerFor returns the response to a request that has failed. Tools retry a
// request after a status of 500 or more.
func answerFor(err error) (status int, word string) {
	is := func(target error) bool { return errors.Is(err, target) }
	isDenied := is(client.ErrNotAllowed) || client.Reason(err) == grpcerr.HostRejected
	mustWait := isDenied && client.DetailsOf(err).RetryDelay > 0

	switch {
	case is(client.ErrUnknownOutcome): // can wrap one of the other errors
	case errors.As(err, new(*http.MaxBytesError)):
		return http.StatusRequestEntityTooLarge, "payload_too_large"
	case is(errNoText):
		return http.StatusBadRequest, "no_text"
	case is(errPayload), is(client.ErrInvalid):
		return http.StatusBadRequest, "invalid_payload"
	case is(client.ErrNoSuchRoom), is(client.ErrNoSuchUser), is(client.ErrNoSuchMessage):
		return http.StatusNotFound, "channel_not_found"
	case is(client.ErrRateLimited), is(client.ErrSlowDown), mustWait:
		return http.StatusTooManyRequests, "rate_limited"
	case isDenied, is(client.ErrNotMember), is(client.ErrNotAccepted), is(client.ErrQuotaExceeded),
		is(client.ErrUnauthenticated), is(client.ErrAccountDisabled), is(client.ErrMuted):
		return http.StatusForbidden, "action_prohibited"
	}
	return http.StatusServiceUnavailable, "service_unavailable"
}
