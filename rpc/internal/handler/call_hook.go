package handler

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime/debug"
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
// A rejection is explicit; see findRejection. Any other error, or a panic, is a
// failure, such as that of a database. It decides nothing, so the client gets
// UNAVAILABLE and retries. Its text may name hosts and passwords, and goes only
// to the log.
func (s *Service) runHook(ctx context.Context, hook string, a Action, f func(context.Context) error) error {
	start := time.Now()
	isRejected, err := tryHook(ctx, hook, f)
	switch {
	case err == nil:
		return nil
	case ctx.Err() != nil: // which may have caused the error
		if time.Since(start) >= hangingHookTime {
			s.recordHookFailure(hook, a, err)
		}
		return context.Cause(ctx)
	case isRejected:
		return s.limitRejection(hook, err)
	}

	if pending, ok := errors.AsType[grpcerr.PendingError](err); ok {
		return pending
	}
	s.recordHookFailure(hook, a, err)
	return gstatus.Errorf(codes.Unavailable, "the application's %s has failed; retry the call", hook)
}

// tryHook calls f, and returns its rejection or its failure. A panic becomes a
// failure with the stack in its text.
func tryHook(ctx context.Context, hook string, f func(context.Context) error) (isRejected bool, err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("panic: %v\n%s", p, debug.Stack())
		}
	}()

	if err = f(ctx); err == nil {
		return false, nil
	}
	if rejection := findRejection(hook, err); rejection != nil {
		return true, rejection
	}
	return false, err
}

// findRejection returns the rejection that the error of a hook contains, as a
// [chaterr.HookError] or a status, or nil.
//
// Hooks pass on the errors of the services that they call, and such an error
// says nothing about the user. So only an error that the hook has evidently
// made itself is a rejection.
func findRejection(hook string, err error) error {
	if rejection, ok := errors.AsType[*chaterr.HookError](err); ok {
		return rejection // without the texts around it, which are not for users
	}

	isFromChat := grpcerr.Reason(err) != "" || errors.Is(err, chaterr.ErrNoToken)
	switch {
	case isFromChat: // the hook's own call has failed
		return nil
	case errors.Is(err, chaterr.ErrNotAllowed), errors.Is(err, chaterr.ErrUnauthenticated):
		return &chaterr.HookError{Err: err}
	case isStatusAboutUser(hook, err):
		return err
	default:
		return nil
	}
}

// isStatusAboutUser reports whether err is a bare gRPC status whose code answers
// the question that a hook is asked.
func isStatusAboutUser(hook string, err error) bool {
	bare, isStatus := err.(interface{ GRPCStatus() *gstatus.Status })
	if !isStatus || errors.Unwrap(err) != nil {
		return false
	}

	switch bare.GRPCStatus().Code() {
	case codes.PermissionDenied:
		return true
	case codes.Unauthenticated:
		return hook == "Authenticator"
	case codes.InvalidArgument:
		return hook == "BeforeCommit"
	default:
		return false
	}
}

// limitRejection returns the error for the caller. Details can quote a user's
// text, so a call remains rejected if they are too large.
func (s *Service) limitRejection(hook string, rejection error) error {
	isComplete, limited := grpcerr.LimitRejection(rejection)
	if !isComplete && s.hookFailures.recordOmission() {
		s.log.Warn("the details of a rejection exceed 2 KiB, so clients do not receive all of them; shorten them",
			zap.String("hook", hook))
	}
	return limited
}

// isRejection reports whether an error of runHook, or of the state, is a
// decision. Only a decision may hide a result, end a login or be recorded under
// an operation ID.
func isRejection(ctx context.Context, err error) bool {
	return err != nil && ctx.Err() == nil && !grpcerr.IsTemporary(gstatus.Code(grpcerr.ToStatus(err)))
}

func (s *Service) recordHookFailure(hook string, a Action, err error) {
	if isDue := s.hookFailures.record(hook); !isDue {
		return
	}
	s.log.Warn("a hook has failed, so clients retry; to reject a call instead, return chat.Reject or chat.RejectWith",
		zap.String("hook", hook), zap.String("method", a.Method), zap.String("room", a.RoomID), zap.Error(err))
}
