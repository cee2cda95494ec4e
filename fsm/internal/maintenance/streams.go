package maintenance

import (
	"cmp"
	"context"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// maxSilence is the time without new text after which an open message is
	// interrupted.
	maxSilence = time.Minute

	// streamsInterval is the time between two searches for such messages.
	streamsInterval = 3 * time.Second
)

// Streams interrupts the streamed messages that have not grown for a minute,
// because their writers have crashed or have lost the right to send. It is not
// a part of [Cleanup], whose passes can take minutes.
type Streams struct {
	cleanup  *Cleanup
	isExempt func(state.OpenStream) bool // may be nil

	// firstSeen has the time at which this node first saw each open message in
	// its current state. The time in the message is not sufficient, because it
	// is in the future if an earlier leader had a wrong clock.
	firstSeen map[state.OpenStream]time.Time
}

// Exempt keeps the messages open whose writers are known to be alive, because
// they run on this node. Call it before Run.
func (s *Streams) Exempt(isAlive func(state.OpenStream) bool) { s.isExempt = isAlive }

// Run makes a pass every three seconds while this node leads, until ctx ends.
func (s *Streams) Run(ctx context.Context) {
	for range wait.Ticks(ctx, streamsInterval) {
		if !s.cleanup.replica.Leading() || s.cleanup.replica.Err() != nil {
			s.firstSeen = nil
			continue
		}
		if err := s.runPass(ctx); err != nil && ctx.Err() == nil {
			s.cleanup.log.Info("cannot interrupt stalled streamed messages; trying again", zap.Error(err))
		}
	}
}

// runPass needs no linearizable read, because the command ignores a message
// that has grown since the read.
func (s *Streams) runPass(ctx context.Context) error {
	open, err := s.readOpenStreams()
	if err != nil || len(open) == 0 {
		s.firstSeen = nil
		return err
	}
	now, err := s.cleanup.replica.ExpiryTime(ctx)
	if err != nil {
		return err
	}

	var silent []state.OpenStream
	seen := make(map[state.OpenStream]time.Time, len(open))
	for _, m := range open {
		seen[m] = cmp.Or(s.firstSeen[m], time.Now())
		silence := max(now.Sub(time.UnixMilli(m.AppendTimeMS)), time.Since(seen[m]))
		isExempt := s.isExempt != nil && s.isExempt(m)
		if silence >= maxSilence && !isExempt {
			silent = append(silent, m)
		}
	}
	s.firstSeen = seen

	for part := range slices.Chunk(silent, state.MaxInterrupt) {
		if err := s.interrupt(ctx, part); err != nil {
			return err
		}
	}
	return nil
}

func (s *Streams) readOpenStreams() (open []state.OpenStream, err error) {
	for next, more := (state.OpenStream{}), true; more; more = next != (state.OpenStream{}) {
		page, err := readState(s.cleanup, func(v *state.View) (page []state.OpenStream, err error) {
			page, next, err = v.OpenStreams(next, pageSize)
			return page, err
		})
		if err != nil {
			return nil, err
		}
		open = append(open, page...)
	}
	return open, nil
}

// interrupt proposes the end of messages, and logs their senders.
func (s *Streams) interrupt(ctx context.Context, silent []state.OpenStream) error {
	command := new(state.InterruptMessages)
	for _, m := range silent {
		seen := &state.SilentMessage{Room: m.Room, Seq: m.Seq, TextBytes: m.TextBytes}
		command.Messages = append(command.Messages, seen)
	}
	if err := s.cleanup.propose(ctx, command); err != nil {
		return err
	}

	for _, m := range silent {
		s.cleanup.log.Info("a streamed message has stalled for a minute, and is interrupted",
			zap.String("sender", m.SenderName), zap.Uint64("room", m.Room), zap.Uint64("seq", m.Seq))
	}
	return nil
}
