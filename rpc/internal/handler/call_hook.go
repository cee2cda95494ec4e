package handler

import (
	"cmp"
	"context"
	"errors"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/tracing"
)

// hangingHookTime is how long a hook must have run to count as failed if its
// caller gives up. Clients wait at least twice as long.
const hangingHookTime = time.Second

// callHook is runHook for a call of an authenticated user. One account could
// flood the application's database with thousands of calls, so each call first
// waits in the fair queue. If that wait fails, callHook returns a temporary
// error. The span of the call has the name of the hook, and includes the wait.
func (s *Service) callHook(ctx context.Context, hook string, a Action, f func(context.Context) error) (err error) {
	ctx, span := tracing.StartStep(ctx, hook)
	defer span.End(nil) // a rejection is not a failure of the hook

	account := callerFromContext(ctx).Account
	if isPrivileged(ctx) || account == 0 {
		return s.runHook(ctx, hook, a, f)
	}

	queueErr := s.hookCalls.Do(ctx, queueKey(ctx), func() error {
		err = s.runHook(ctx, hook, a, f)
		return nil
	})
	if queueErr != nil {
		return cmp.Or(ctx.Err(), grpcerr.ToStatus(chaterr.ErrOverloaded))
	}
	return err
}

// runHook calls f, a hook of the application, and returns the error for the
// caller. Every call of a hook passes through here, so that one rule says what
// its error means. a tells the log what the hook was asked, and may be zero.
//
// A rejection is explicit: an error of package chaterr, or a gRPC status, that
// a retry would not change. Any other error is a failure, such as that of a
// database. It decides nothing, so the client gets UNAVAILABLE and retries. Its
// text may name hosts and passwords, and goes only to the log.
func (s *Service) runHook(ctx context.Context, hook string, a Action, f func(context.Context) error) error {
	start := time.Now()
	err := f(ctx)
	switch {
	case err == nil:
		return nil
	case isRejection(ctx, err):
		return toRejection(err)
	case ctx.Err() != nil: // which may have caused the error
		if time.Since(start) >= hangingHookTime {
			s.recordHookFailure(hook, a, err)
		}
		return context.Cause(ctx)
	}

	if pending, ok := errors.AsType[grpcerr.PendingError](err); ok {
		return pending
	}
	s.recordHookFailure(hook, a, err)
	return gstatus.Errorf(codes.Unavailable, "the application's %s has failed; retry the call", hook)
}

// isRejection reports whether an error is a decision. Only a decision may hide
// a result, end a login or be recorded under an operation ID.
func isRejection(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !grpcerr.IsTemporary(gstatus.Code(grpcerr.ToStatus(err)))
}

// toRejection returns a status unchanged, and else a [chaterr.HookError].
func toRejection(err error) error {
	if rejection, ok := errors.AsType[*chaterr.HookError](err); ok {
		return rejection // without the texts around it, which are not for users
	}
	if _, hasStatus := gstatus.FromError(err); hasStatus {
		return err
	}
	return &chaterr.HookError{Err: err}
}

func (s *Service) recordHookFailure(hook string, a Action, err error) {
	if isDue := s.hookFailures.record(hook); !isDue {
		return
	}
	s.log.Warn("a hook has failed, so clients retry; to reject a call instead, return chat.Reject(text)",
		zap.String("hook", hook), zap.String("method", a.Method), zap.String("room", a.RoomID), zap.Error(err))
}
