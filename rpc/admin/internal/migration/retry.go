package migration

import (
	"context"
	"errors"
	"slices"
	"time"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/retry"
)

// retryTime is how long a call is retried. The client gives up after some
// seconds, which a busy cluster can exceed once in a long import or export.
const retryTime = 2 * time.Minute

// Retry repeats an idempotent call while it fails because of a failover, a busy
// cluster or an unreachable bucket, or with one of the errors in also.
func Retry[T any](ctx context.Context, call func() (T, error), also ...error) (T, error) {
	temporary := append(also,
		client.ErrNoLeader, client.ErrUnknownOutcome, client.ErrOverloaded, client.ErrBucketUnavailable)

	var deadline time.Time
	var policy retry.Policy
	for {
		start := time.Now()
		result, err := call()
		isTemporary := grpcerr.RetryDelay(err) > 0 ||
			slices.ContainsFunc(temporary, func(target error) bool { return errors.Is(err, target) })
		if deadline.IsZero() {
			deadline = time.Now().Add(retryTime)
		}
		if !isTemporary || ctx.Err() != nil || time.Now().After(deadline) {
			return result, err
		}
		wait.Sleep(ctx, max(policy.RecordFailure(start, true), retry.AddJitter(grpcerr.RetryDelay(err))))
	}
}
