package rpc

import (
	"context"
	"encoding/binary"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/grpcerr"
)

// withScanView is withViewInTurn for calls that read thousands of messages.
// They have turns of their own on half of the processors, so that lists never
// wait for them.
func (s *Service) withScanView(ctx context.Context, read func(*state.View) error) error {
	return s.scans.Do(ctx, callerFromContext(ctx).Account, func() error { return s.withCancelableView(ctx, read) })
}

// withReplayView is withCancelableView for the stored events of a stream. The
// streams of one account read one after the other. Accounts do not wait for
// each other, because all clients of a failed node subscribe at once.
func (s *Service) withReplayView(ctx context.Context, read func(*state.View) error) error {
	return s.replays.Do(ctx, callerFromContext(ctx).Account, func() error { return s.withCancelableView(ctx, read) })
}

// decodeCursor returns the struct of numbers in a page token, which is zero for
// the first page. A caller can forge all numbers.
func decodeCursor[C comparable](p pageRequest) (cursor C, err error) {
	if p.after == "" {
		return cursor, nil
	}
	if n, err := binary.Decode([]byte(p.after), binary.BigEndian, &cursor); err != nil || n != len(p.after) {
		return cursor, grpcerr.Invalid("page_token", "is not a token of this method; start again without one")
	}
	return cursor, nil
}

// encodeCursor returns the page token for a struct of numbers. The zero value
// means the end, which has no token.
func encodeCursor[C comparable](cursor C) string {
	if cursor == *new(C) {
		return ""
	}
	// fails only for types without a fixed size
	data, _ := binary.Append(nil, binary.BigEndian, cursor)
	return encodePageToken(string(data))
}
