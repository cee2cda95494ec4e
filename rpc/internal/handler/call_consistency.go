package handler

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/tracing"
)

// catchUpTimeout is the longest time that a call waits for the state that it
// asks for.
const catchUpTimeout = 10 * time.Second

// requiredState returns a function that waits for the state that a call asks
// for in its metadata: a consistency level, or the newest log index that the
// caller has seen. It returns nil if the call need not wait.
func (s *Service) requiredState(ctx context.Context) (wait func(context.Context) error, err error) {
	switch level := firstValue(ctx, consistencyKey); level {
	case "local":
		return nil, nil
	case "linearizable":
		return s.waitLinearizable, nil
	case "":
	default:
		return nil, grpcerr.Invalid(consistencyKey, "is neither linearizable nor local")
	}

	text := firstValue(ctx, indexKey)
	if text == "" {
		return nil, nil
	}
	index, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		return nil, grpcerr.Invalid(indexKey, "is not a number")
	}
	if index <= s.options.Replica.Applied() {
		return nil, nil
	}

	// The index may be from before a restore, so that this log never reaches
	// it. The newest state has all that the caller has seen in this cluster.
	return func(ctx context.Context) error { return s.waitInShare(ctx, s.userWaits, s.waitLinearizable) }, nil
}

// waitApplied waits until this node has applied the log entry with this index,
// at most for catchUpTimeout.
func (s *Service) waitApplied(ctx context.Context, index uint64) error {
	wait := func(ctx context.Context) error {
		return withCatchUpTimeout(ctx, func(ctx context.Context) error {
			return s.options.Replica.WaitApplied(ctx, index)
		})
	}

	if index <= s.options.Replica.Applied() {
		return wait(ctx)
	}
	if err := s.checkStall(ctx); err != nil {
		return err
	}
	if s.electing.Load() && !byApplication(ctx) { // another node may have the entry
		return errStalled
	}
	return s.waitInShare(ctx, s.userWaits, wait)
}

// waitLinearizable waits until this node has applied all commands that were
// acknowledged before the call, at most for catchUpTimeout.
func (s *Service) waitLinearizable(ctx context.Context) error {
	if err := s.checkStall(ctx); err != nil {
		return err
	}
	return withCatchUpTimeout(ctx, s.options.Replica.Linearizable)
}

// waitLinearizableAnonymous is waitLinearizable for callers that are not
// authenticated. Such callers could exhaust the memory of a node that lags
// behind, so at most maxAnonymousWaits calls wait. Above this limit, the newest
// call of the address with the most calls fails with ErrNoLeader, which makes
// clients try another node.
func (s *Service) waitLinearizableAnonymous(ctx context.Context) error {
	return s.waitInShare(ctx, s.anonymousWaits, s.waitLinearizable)
}

var errTooManyWaits = fmt.Errorf("%w: this node lags behind, and too many callers are waiting for it", chaterr.ErrNoLeader)

// waitInShare calls wait, and counts the call in the share that the client's
// address has in waits. It returns errTooManyWaits if there is no room for the
// call, or if another call takes its place. In the second case, the context of
// wait ends.
func (s *Service) waitInShare(
	ctx context.Context, waits *limit.Shares[netip.Prefix], wait func(context.Context) error,
) error {
	waitCtx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	remove, ok := waits.Add(s.clientAddressOf(ctx).network, func() { cancel(errTooManyWaits) })
	if !ok {
		return errTooManyWaits
	}
	defer remove()

	err := wait(waitCtx)
	if err != nil && errors.Is(context.Cause(waitCtx), errTooManyWaits) {
		err = errTooManyWaits
	}
	return err
}

// withCatchUpTimeout calls wait with a timeout of catchUpTimeout. After the
// timeout it returns ErrNoLeader, so that clients try another node, even if
// their calls have no deadline.
func withCatchUpTimeout(ctx context.Context, wait func(context.Context) error) error {
	_, span := tracing.StartStep(ctx, "catchup")
	defer span.End(nil)
	limited, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()

	err := wait(limited)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return fmt.Errorf("%w: this node lags behind", chaterr.ErrNoLeader)
	}
	return err
}

// firstValue returns a value of the metadata of a call, without the cost of
// copying all of it.
func firstValue(ctx context.Context, key string) string {
	if v := metadata.ValueFromIncomingContext(ctx, key); len(v) > 0 {
		return v[0]
	}
	return ""
}
