package client_test

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/client"
)

// A call that a node may have executed does not fail as "not done".
func TestOutcome_ResponsesLost(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx := t.Context()
		n.setFault(func(_ context.Context, method string, handle func() error) error {
			if strings.HasSuffix(method, "/UploadFile") {
				_ = handle()
			}
			return errLost
		})

		for name, err := range map[string]error{
			"Login":        errorOf(n.ann.Login(ctx, "ann", password)),
			"LoginAsGuest": errorOf(n.ann.LoginAsGuest(ctx, "")),
			"Stop":         n.ann.Stop(ctx, n.room, 1),
			"Upload":       errorOf(n.ann.Upload(ctx, strings.NewReader("a"), client.UploadOptions{})),
		} {
			assert.IsError(t, err, client.ErrUnknownOutcome, "%s", name)
		}
		assert.IsError(t, errorOf(n.ann.OwnAccount(ctx)), client.ErrNoLeader)
	})
}

// The first response is lost, and the retry is rejected.
func TestOutcome_RetryRejected(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx := client.WithUserLimits(t.Context()) // so that sends are unary calls
		to := client.ToRoom(n.room)
		backend := n.backend(t)
		calls := map[string]func() error{
			"Send":         func() error { return errorOf(n.ann.Send(ctx, to, hello)) },
			"Stream":       func() error { return n.ann.Stream(ctx, to, hello).Close() },
			"Post":         func() error { return errorOf(backend.Post(ctx, to, hello)) },
			"EraseAccount": func() error { return n.ann.EraseAccount(ctx, password) },
		}

		for rejection, isUnknown := range map[error]bool{
			client.ErrAccountDisabled: true,
			client.ErrUnauthenticated: true,
			client.ErrTLSRequired:     true,
			client.ErrNotMember:       false,
		} {
			for name, call := range calls {
				var attempts atomic.Int64
				n.setFault(func(context.Context, string, func() error) error {
					if attempts.Add(1) == 1 {
						return errLost
					}
					return grpcerr.ToStatus(rejection)
				})

				if err := call(); errors.Is(err, client.ErrUnknownOutcome) != isUnknown {
					t.Errorf("%s after %q: got %v", name, rejection, err)
				}
			}
		}
	})
}

// An errgroup cancels its context with the error of another call, which says
// nothing about this call.
func TestOutcome_CauseOfContext(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx, cancel := context.WithCancelCause(t.Context())
		n.setFault(func(ctx context.Context, _ string, _ func() error) error {
			cancel(client.ErrNoLeader)
			<-ctx.Done()
			return errLost
		})

		assert.IsError(t, n.ann.DeleteRoom(ctx, n.room), client.ErrUnknownOutcome)
	})
}

// The context of a writer ends while the response to its first call is missing.
// The message exists, but the writer has no receipt.
func TestOutcome_WriterCanceled(t *testing.T) {
	runWithNode(t, func(t *testing.T, n *realNode) {
		ctx, cancel := context.WithCancel(client.WithUserLimits(t.Context()))
		defer cancel()
		n.setFault(func(_ context.Context, _ string, handle func() error) error {
			_ = handle()
			cancel()
			return errLost
		})

		writer := n.ann.Stream(ctx, client.ToRoom(n.room), client.Draft{})
		assert.IsError(t, errorOf(writer.Write([]byte("hello"))), context.Canceled)

		err := writer.Close()
		assert.IsError(t, err, context.Canceled)
		assert.IsError(t, err, client.ErrUnknownOutcome)
	})
}
