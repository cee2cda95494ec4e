package e2e

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// sendOnEachPath sends a message of ann on each path of the Go client.
func sendOnEachPath(t *testing.T, c *chattest.Cluster) map[string]error {
	t.Helper()
	ctx := t.Context()
	ann := c.Client("ann")
	to := client.ToUser("ann")
	draft := client.Draft{Text: "hi"}
	return map[string]error{
		"Connect stream": errorOf(ann.Send(ctx, to, draft)),
		"unary call":     ann.Invoke(ctx, chatpb.MessageService_Send_FullMethodName, draft.Proto(to), &chatpb.SendResponse{}),
		"Node.Client":    errorOf(newRelay(t, c).Send(client.WithUserLimits(ctx), to, draft)),
	}
}

// TestErrorDetails_ReachClient: the details of a rejection reach the Go client
// on each path, at once and without a retry, even if they imitate chat's own.
func TestErrorDetails_ReachClient(t *testing.T) {
	details := client.ErrorDetails{
		Reason:     "SLOW_DOWN",
		Metadata:   map[string]string{"until": "12:00", "source": "middleware"},
		RetryDelay: 3 * time.Second,
	}
	ownStatus := must.Get(status.New(codes.PermissionDenied, "wait").WithDetails(
		&errdetails.ErrorInfo{Domain: "game", Reason: details.Reason, Metadata: details.Metadata},
		&errdetails.RetryInfo{RetryDelay: durationpb.New(details.RetryDelay)},
	))
	assert.Equal(t, details, client.DetailsOf(chat.RejectWith("wait", details)))

	for _, tt := range []struct {
		rejection    error
		text, reason string
		metadata     map[string]string
	}{
		{chat.RejectWith("wait", details), "not allowed: wait", "NOT_ALLOWED", map[string]string{"source": "application"}},
		{fmt.Errorf("check: %w", chat.RejectWith("wait", details)), "not allowed: wait", "NOT_ALLOWED", map[string]string{"source": "application"}},
		{ownStatus.Err(), "wait", "HOST_REJECTED", nil},
	} {
		for _, hook := range []string{"Authorizer", "BeforeCommit"} {
			synctest.Test(t, func(t *testing.T) {
				var calls atomic.Int64
				c := newHostCluster(t, 1, withHooks(false, func(name string, a chat.Action) error {
					if name != hook || a.Method != chatpb.MessageService_Send_FullMethodName {
						return nil
					}
					calls.Add(1)
					return tt.rejection
				}))

				start := time.Now()
				errs := sendOnEachPath(t, c)
				assert.True(t, time.Since(start) < time.Second, "the sends have taken %v", time.Since(start))
				assert.Equal(t, len(errs), int(calls.Load()))
				for path, err := range errs {
					assert.Equal(t, details, client.DetailsOf(err), "%s", path)
					assert.Equal(t, tt.text, status.Convert(err).Message(), "%s", path)
					assert.Equal(t, tt.reason, client.Reason(err), "%s", path)
					assert.Equal(t, tt.metadata, grpcerr.Metadata(err), "%s", path)
					assert.NotIsError(t, err, client.ErrSlowDown, "%s", path)
				}
			})
		}
	}
}

// TestErrorDetails_Login: the details also reach a user whom the Authenticator
// rejects, and a subscription that the Authorizer rejects.
func TestErrorDetails_Login(t *testing.T) {
	details := client.ErrorDetails{Reason: "BANNED", Metadata: map[string]string{"until": "Monday"}}
	for hook, want := range map[string]error{"Authenticator": client.ErrUnauthenticated, "Authorizer": client.ErrNotAllowed} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, 1, chattest.WithLogin(withHostToken), withHooks(false, func(name string, _ chat.Action) error {
				if name != hook {
					return nil
				}
				return chat.RejectWith("you are banned", details)
			}))

			for _, err := range []error{
				firstError(c.Client("ann").Rooms(t.Context())),
				errorOf(c.Client("ann").Subscribe(t.Context(), client.SubscribeOptions{})),
			} {
				expectError(t, err, want)
				assert.Equal(t, details, client.DetailsOf(err), "%s", hook)
			}
		})
	}
}

// TestErrorDetails_BadInput: a rejection remains one, and fits into a response,
// whatever its text and its details contain.
func TestErrorDetails_BadInput(t *testing.T) {
	long := strings.Repeat("ü", 100_000)
	longStatus := must.Get(status.New(codes.PermissionDenied, long).WithDetails(
		&errdetails.DebugInfo{Detail: long},
		&errdetails.ErrorInfo{Domain: "game", Reason: "MUTED"},
	))
	foreignStatus := must.Get(status.New(codes.NotFound, "no row").WithDetails(&errdetails.ErrorInfo{Domain: "db", Reason: "SECRET"}))

	for name, tt := range map[string]struct {
		rejection error
		want      client.ErrorDetails
		warnings  int
	}{
		"long text": {chat.Reject(long), client.ErrorDetails{}, 0},
		"long text with details": {
			chat.RejectWith(long, client.ErrorDetails{Reason: "MUTED"}), client.ErrorDetails{Reason: "MUTED"}, 0,
		},
		"long metadata": {
			chat.RejectWith("no", client.ErrorDetails{Metadata: map[string]string{"word": long}, RetryDelay: time.Minute}),
			client.ErrorDetails{RetryDelay: time.Minute}, 1,
		},
		"long status": {longStatus.Err(), client.ErrorDetails{Reason: "MUTED"}, 1},
		"no UTF-8": {
			chat.RejectWith("\xff", client.ErrorDetails{Reason: "\xff", Metadata: map[string]string{"\xff": "\xff"}}),
			client.ErrorDetails{Reason: "\ufffd", Metadata: map[string]string{"\ufffd": "\ufffd"}}, 0,
		},
		"negative delay":             {chat.RejectWith("no", client.ErrorDetails{RetryDelay: -time.Second}), client.ErrorDetails{}, 0},
		"details of another service": {errors.Join(client.ErrNotAllowed, foreignStatus.Err()), client.ErrorDetails{}, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			core, logs := observer.New(zap.WarnLevel)
			c := newHostCluster(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) {
				o.Logger = zap.New(core)
				o.BeforeCommit = func(context.Context, chat.Action, *client.Draft) error { return tt.rejection }
			}))

			for path, err := range sendOnEachPath(t, c) {
				s := status.Convert(err)
				assert.Equal(t, codes.PermissionDenied, s.Code(), "%s, %s", name, path)
				assert.True(t, proto.Size(s.Proto()) < 2048, "%s, %s: %d bytes", name, path, proto.Size(s.Proto()))
				assert.Equal(t, tt.want, client.DetailsOf(err), "%s, %s", name, path)
			}
			assert.Equal(t, tt.warnings, logs.FilterMessageSnippet("exceed 2 KiB").Len(), "%s", name)
		})
	}
}
