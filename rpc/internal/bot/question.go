package bot

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oklog/ulid/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/handler"
)

const (
	// maxAttempts limits the answers to one question: the first one, and those
	// of Resume.
	maxAttempts = 3

	// maxExamined is the number of messages among which the last answer of a
	// bot is looked for.
	maxExamined = 200

	// changeTimeout limits a change that no function of the bot waits for.
	changeTimeout = 30 * time.Second
)

// question is a message for which a function of the bot must be called.
type question struct {
	message state.Message
	room    state.Room
	asker   uint64 // account of the sender
	// attempt is the number of answers that the message has. If there is one,
	// unfinished is the message in which the last answer has broken off.
	attempt    int
	unfinished *state.Message
}

// acceptInvitation accepts the invitation of the bot to a room. It returns the
// range of the messages that were sent since the invitation and before the bot
// has joined, or zeros.
func (t *term) acceptInvitation(room uint64, invitation state.Position) (first, last uint64, err error) {
	ctx, cancel := context.WithTimeout(t.ctx, changeTimeout)
	defer cancel()
	if _, err := t.client.AcceptInvitation(ctx, handler.FormatRoomID(room)); err != nil && t.ctx.Err() == nil {
		t.warn("a bot cannot accept an invitation", zap.Uint64("room", room), zap.Error(err))
	}

	err = t.withView(func(v *state.View) error {
		// A rejection finds nothing, and withView returns the other errors.
		r, _ := v.Room(t.account.ID, room)
		_, _ = v.Messages(t.account.ID, room, 1, r.LastSeq, state.AllMessages, true, maxExamined,
			func(m state.Message) bool {
				if m.After(invitation) && !t.isAfterJoin(v, &m) {
					first = m.Seq
					last = max(last, m.Seq)
				}
				return m.After(invitation)
			})
		return nil
	})
	return first, last, err
}

// isAfterJoin reports whether a message was sent after the bot has joined its
// room. The view keeps its errors.
func (t *term) isAfterJoin(v *state.View, m *state.Message) bool {
	return m.After(v.JoinedAt(t.account.ID, m.Room))
}

// answerNext lets the bot answer the next message of w, if that is a question
// without an answer. It returns the position of the message, or zero if the bot
// must not answer it. A failure of the bot's function is not returned.
func (t *term) answerNext(c *conversation, w work) (position state.Position, err error) {
	for {
		var q *question
		err := t.withView(func(v *state.View) error {
			m := t.readMessage(v, c.id, w.next)
			if m != nil && (m.Seq <= w.invitedUpTo || t.isAfterJoin(v, m)) {
				position = m.Position
				q = t.readQuestion(v, m)
			}
			return nil
		})
		if err != nil || q == nil {
			return position, err
		}

		f := t.Answer
		if q.unfinished != nil {
			if q.unfinished.StreamState == state.StreamOpen {
				if err := t.interrupt(q.unfinished); err != nil {
					return position, err
				}
				continue // for its final text
			}
			f = t.Resume
			if f == nil || q.attempt == maxAttempts {
				return position, nil
			}
		}

		// After a mismatch, the answer of the former leader has arrived late.
		if err := t.answer(c, q, f); !errors.Is(err, client.ErrOperationMismatch) {
			return position, nil
		}
	}
}

// readMessage returns nil if the bot cannot read the message.
func (t *term) readMessage(v *state.View, room, seq uint64) (found *state.Message) {
	// A rejection finds nothing, and withView returns the other errors.
	_, _ = v.Messages(t.account.ID, room, seq, seq, state.AllMessages, false, 1, func(m state.Message) bool {
		found = &m
		return true
	})
	return found
}

// readQuestion returns nil if a message is not a question, is answered, or must
// get no response. The view keeps its errors.
func (t *term) readQuestion(v *state.View, m *state.Message) *question {
	if self, _, _ := v.Account(t.account.ID); self.Disabled || !t.isQuestion(v, m) {
		return nil
	}
	if v.TimeMS()-m.TimeMS > maxAge.Milliseconds() {
		t.warn("a bot has skipped messages", zap.Time("since", time.UnixMilli(m.TimeMS)))
		return nil
	}

	// A user can send many questions before the first answer is stored.
	asker, _, _ := v.AccountByName(m.Sender)
	if asker.Disabled || v.IsAboveQuota(asker.ID) {
		return nil
	}

	room, err := v.Room(t.account.ID, m.Room)
	if err != nil {
		return nil
	}
	if room.Parent != 0 {
		// A thread has no members and no key, so a function would take a thread
		// of a large room for a private conversation.
		parent, _ := v.Room(t.account.ID, room.Parent) // readable, as its thread is
		room.Members = parent.Members
		room.Key = parent.Key
	}

	q := &question{message: *m, room: room, asker: asker.ID}
	for q.attempt < maxAttempts && t.hasAnswer(v, m.Room, m.Seq, q.attempt) {
		q.attempt++
	}

	answered, unfinished := t.readLastAnswer(v, room, m.Seq)
	if answered == m.Seq {
		q.unfinished = unfinished
	}

	// Questions are handled in order. So if a later one has an answer, the
	// function has already chosen to be silent about this one.
	isPassedOver := answered > m.Seq
	isAnswered := q.attempt > 0 && q.unfinished == nil
	if isPassedOver || isAnswered {
		return nil
	}
	return q
}

// isQuestion reports whether a user has written a message, and no program. The
// view keeps its errors.
func (t *term) isQuestion(v *state.View, m *state.Message) bool {
	sender, exists, _ := v.AccountByName(m.Sender)
	byUser := exists && sender.Kind != state.Bot && !t.runner.options.Accounts.IsReservedName(m.Sender)
	return byUser && m.Type == "" && m.StreamState == 0 && m.DeleteTimeMS == 0
}

// readLastAnswer returns the last question from first on that has an answer, or
// 0. If the last answer is open or interrupted, it also returns that message.
func (t *term) readLastAnswer(
	v *state.View, room state.Room, first uint64,
) (answered uint64, unfinished *state.Message) {
	// The view keeps the error.
	_, _ = v.Messages(t.account.ID, room.ID, first+1, room.LastSeq, state.AllMessages, true, maxExamined,
		func(m state.Message) bool {
			if m.Sender != t.account.Name {
				return true
			}
			isUnfinished := m.StreamState == state.StreamOpen || m.StreamState == state.StreamInterrupted
			if unfinished == nil && isUnfinished {
				unfinished = &m
			}
			if m.ReplyTo >= first && t.hasAnswer(v, room.ID, m.ReplyTo, 0) {
				answered = m.ReplyTo
			}
			return answered == 0
		})
	return answered, unfinished
}

func (t *term) hasAnswer(v *state.View, room, seq uint64, attempt int) bool {
	_, timeMS := v.SentAt(room, seq)
	id := ulid.MustParse(operationID(room, seq, timeMS, attempt))
	has, _ := v.HasOperation(t.account.ID, id[:]) // the view keeps the error
	return has
}

// operationID returns the ID of an answer to a message, which is the same on
// each node. It does not depend on the cursor, which a restore changes. Two
// bots can share an ID, because the state keeps the IDs of each account apart.
func operationID(room, seq uint64, timeMS int64, attempt int) string {
	return client.DeriveOperationID(time.UnixMilli(timeMS), fmt.Sprint("answer", room, seq, attempt))
}

// interrupt marks the open answer of a former leader as interrupted, unless the
// answer has grown in the meantime.
func (t *term) interrupt(m *state.Message) error {
	if err := t.checkLeading(); err != nil {
		return err
	}

	seen := &state.SilentMessage{Room: m.Room, Seq: m.Seq, TextBytes: uint32(len(m.Text))}
	interrupt := &state.InterruptMessages{Messages: []*state.SilentMessage{seen}}
	ctx, cancel := context.WithTimeout(t.ctx, changeTimeout)
	defer cancel()
	if _, err := t.runner.options.Replica.ProposeInternal(ctx, interrupt); err != nil {
		return err
	}

	t.log.Info("a former leader has left an answer unfinished", zap.Uint64("room", m.Room), zap.Uint64("seq", m.Seq))
	return nil
}

// export returns the question as the application sees it.
func (t *term) export(q *question) Question {
	convert := func(m state.Message) client.Event {
		return client.EventFromProto(handler.ToSinkEvent(&state.SinkEvent{
			Event:       state.Event{Kind: state.MessageSent, Room: m.Room, Seq: m.Seq, Object: m},
			CurrentRoom: &q.room,
		}))
	}

	e := convert(q.message)
	out := Question{
		Message:   e.Message,
		Room:      e.Room,
		Mentioned: t.isMentioned(q),
		Client:    t.client,
	}
	if q.unfinished != nil {
		out.Interrupted = new(convert(*q.unfinished).Message)
	}
	return out
}
