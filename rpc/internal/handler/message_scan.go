package handler

import (
	"context"

	"example.com/chat/internal/state"
)

// withScanView is like withQueuedView, but for calls that read thousands of
// messages or names. These calls have a separate fair queue on half of the CPUs,
// so that lists never wait behind them.
func (s *Service) withScanView(ctx context.Context, read func(*state.View) error) error {
	return s.scans.Do(ctx, queueKey(ctx), func() error { return s.withCancelableView(ctx, read) })
}

// withReplayView is withCancelableView for reading the stored events of a
// stream. The streams of one account read one after the other. Different
// accounts do not wait for each other, because all clients of a failed node
// subscribe at the same time.
func (s *Service) withReplayView(ctx context.Context, read func(*state.View) error) error {
	return s.replays.Do(ctx, callerFromContext(ctx).Account, func() error { return s.withCancelableView(ctx, read) })
}
