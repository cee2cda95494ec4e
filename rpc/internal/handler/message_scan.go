package handler

import (
	"context"
	"encoding/binary"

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

// decodeCursor decodes a page token of encodeCursor. C is a struct of numbers,
// and is zero for the first page. Do not trust the numbers, because a caller
// can forge them.
func decodeCursor[C comparable](p pageRequest) (cursor C, err error) {
	if p.after == "" {
		return cursor, nil
	}
	if n, err := binary.Decode([]byte(p.after), binary.BigEndian, &cursor); err != nil || n != len(p.after) {
		return cursor, errPageToken
	}
	return cursor, nil
}

// encodeCursor returns the page token for a struct of numbers. The zero value
// means the end, which has no token.
func encodeCursor[C comparable](cursor C) string {
	if cursor == *new(C) {
		return ""
	}
	// Append fails only for types without a fixed size.
	data, _ := binary.Append(nil, binary.BigEndian, cursor)
	return encodePageToken(string(data))
}
