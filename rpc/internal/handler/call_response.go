package handler

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/internal/guard"
)

// countResponse applies the limits for large responses to the response of a
// unary call. It returns an error if unread responses use too much memory, and
// waits if the account exceeds responseBytesPerSecond.
func (s *Service) countResponse(ctx context.Context, method string, m proto.Message) error {
	size := proto.Size(m)
	if size <= guard.SmallMessageBytes {
		return nil
	}

	err := s.responses.Count(ctx, callerFromContext(ctx).Account, m, size)
	if err != nil && accessOf(method) != accessRead {
		// ErrOverloaded would tell the client that its change was not made.
		return fmt.Errorf("%w: %s", chaterr.ErrUnknownOutcome, err.Error())
	}
	if err != nil {
		return err
	}
	return s.delayResponse(ctx, size)
}

// delayResponse waits while the large responses of a user exceed their rate
// limit. Responses are encoded and compressed outside of the fair queue for
// reads, so this work could otherwise occupy all CPUs.
func (s *Service) delayResponse(ctx context.Context, size int) error {
	caller := rateKey(ctx)
	if byApplication(ctx) || caller.Account == 0 {
		return nil
	}

	s.responseBytes.CountN(caller, size)
	if wait := s.responseBytes.Wait(caller); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}
