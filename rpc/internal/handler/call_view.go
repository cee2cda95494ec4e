package handler

import (
	"context"
	"errors"
	"runtime"

	"example.com/chat/internal/state"
)

// withView calls read with a view of the current state.
func (s *Service) withView(read func(*state.View) error) error {
	v, err := s.options.Replica.View()
	if err != nil {
		return err
	}
	return errors.Join(read(v), v.Close())
}

// withCancelableView is withView for calls that read the data of users. It
// fails if the caller has lost access while the call waited, and the reads of
// the view fail when ctx ends.
//
// Long reads on all CPUs could delay the heartbeats of a leader until it loses
// its leadership. Therefore the goroutine yields the CPU after every hundred
// reads.
func (s *Service) withCancelableView(ctx context.Context, read func(*state.View) error) error {
	return s.withView(func(v *state.View) error {
		if err := s.requireAccess(ctx, v); err != nil {
			return err
		}

		reads := 0
		v.StopWhen(func() error {
			reads++
			if reads%100 == 0 {
				runtime.Gosched()
			}
			return context.Cause(ctx)
		})

		if err := read(v); err != nil {
			return err
		}
		return v.Err() // otherwise the result would silently lack a part
	})
}

// withQueuedView is withCancelableView for lists and searches. Accounts are
// served round-robin, so that one account cannot occupy all CPUs. read must not
// call functions of the application, because a slow function would block the
// queue.
func (s *Service) withQueuedView(ctx context.Context, read func(*state.View) error) error {
	return s.reads.Do(ctx, queueKey(ctx), func() error { return s.withCancelableView(ctx, read) })
}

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
