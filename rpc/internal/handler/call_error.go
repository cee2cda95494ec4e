package handler

import (
	"cmp"
	"context"
	"errors"
	"math/rand/v2"
	"time"

	"go.uber.org/zap"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
)

// errPanic is the error of a call whose handler has panicked. The panic is
// already logged.
var errPanic = errors.New("panic")

// runWithRecover calls run. If run panics, it logs the panic and returns
// errPanic.
func (s *Service) runWithRecover(method string, run func() error) (err error) {
	defer func() {
		if p := recover(); p != nil {
			s.log.Error("handler panicked", zap.String("method", method), zap.Any("panic", p), zap.Stack("stack"))
			err = errPanic
		}
	}()
	return run()
}

// toStatus converts an error to a gRPC status, and logs it if it is unexpected.
func (s *Service) toStatus(method string, err error) error {
	statusErr := grpcerr.NameHostRejection(grpcerr.ToStatus(publicError(err)))
	s.options.CountError(cmp.Or(grpcerr.Reason(statusErr), gstatus.Code(statusErr).String()))
	if grpcerr.Reason(statusErr) == grpcerr.Internal && !errors.Is(err, errPanic) {
		s.log.Error("call failed with an unexpected error", zap.String("method", method), zap.Error(err))
	}
	return statusErr
}

// publicError removes the cause of a node's failure from an error, because the
// cause may contain file names. The operator finds it in the log.
func publicError(err error) error {
	for _, sentinel := range []error{chaterr.ErrUnknownOutcome, chaterr.ErrFault} {
		if errors.Is(err, chaterr.ErrFault) && errors.Is(err, sentinel) {
			return sentinel
		}
	}
	return err
}

// pauseFailedCall delays the error of a call if too many calls of the account
// or its pool have failed. A caller who retries rejected calls immediately
// could otherwise occupy all CPUs. With a fixed pause, more concurrent calls
// would get more attempts, so the errors wait in one queue. Calls that succeed
// do not pause here.
func (s *Service) pauseFailedCall(ctx context.Context, err error) {
	caller := rateKey(ctx)
	if caller.Account == 0 {
		return
	}

	cost := unaryFailureCost
	if errors.Is(err, chaterr.ErrRateLimited) {
		cost = rateFailureCost
	}
	if rateErr := s.failedCalls.Take(caller, cost); rateErr == nil {
		return
	}

	// The limit is random, so that the calls do not all end at the same time.
	ctx, cancel := context.WithTimeout(ctx, maxFailurePause+rand.N(maxFailurePause/2))
	defer cancel()
	// An error only means that the pause has ended early.
	_ = s.waitInShare(ctx, s.userWaits, func(ctx context.Context) error {
		return s.failurePauses.Do(ctx, queueKey(ctx), func() error {
			time.Sleep(failurePause)
			return nil
		})
	})
}
