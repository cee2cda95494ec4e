package bot

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/tracing"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/requester"
)

// returnTimeout is how long a function may take to return after its context has
// ended. Then its conversation continues without it.
const returnTimeout = time.Second

// errInterrupted ends a call whose answer another leader has interrupted.
var errInterrupted = fmt.Errorf("the answer was interrupted: %w", client.ErrStreamEnded)

// Answer is the reply to one question. The type Answer of package chat
// describes its methods.
type Answer struct {
	term   *term
	writer *client.MessageWriter
	ctx    context.Context // of the function
	stop   context.CancelCauseFunc

	stopTyping func() // may be called many times
}

// Write adds text. An error also ends the context of the function.
func (a *Answer) Write(p []byte) (n int, err error) {
	if len(p) > 0 {
		a.stopTyping()
	}

	// A former leader could write through the new leader, into the message that
	// the new leader is writing.
	err = a.term.checkLeading()
	if err == nil {
		err = context.Cause(a.ctx)
	}
	if err == nil {
		n, err = a.writer.Write(p)
	}
	if err != nil {
		a.stop(err)
	}
	return n, err
}

// SetChoices sets the choices of the finished answer.
func (a *Answer) SetChoices(labels ...string) { a.writer.SetChoices(labels...) }

// answer calls a function of the bot, and ends the message that the function
// has written. It logs failures, and returns the error of the message.
func (t *term) answer(c *conversation, q *question, f Func) error {
	exported := t.export(q)
	m := q.message
	ctx, span := tracing.StartCall(t.ctx, "Bot")
	ctx = requester.NewContext(ctx, requester.User{Name: m.Sender, Account: q.asker})

	// The writer outlives the function, because it has to end the message.
	writing, stopWriting := context.WithTimeout(ctx, t.Timeout+changeTimeout)
	defer stopWriting()
	limited, cancel := context.WithTimeoutCause(ctx, t.Timeout,
		fmt.Errorf("the Timeout of %v has passed: %w", t.Timeout, context.DeadlineExceeded))
	defer cancel()

	room := client.ToRoom(exported.Room.ID)
	draft := client.Draft{ReplyTo: m.Seq, OperationID: operationID(m.Room, m.Seq, m.TimeMS, q.attempt)}
	a := &Answer{term: t, writer: t.client.Stream(writing, room, draft), stopTyping: func() {}}
	a.ctx, a.stop = context.WithCancelCause(limited)
	defer a.stop(nil)
	t.setStop(c, a.stop, q.room.LastSeq)
	defer t.setStop(c, nil, 0)

	if t.isAddressed(q) {
		a.stopTyping = t.startTyping(a, exported.Room.ID)
	}
	failure := t.call(f, exported, a)
	a.stopTyping()

	termErr := t.checkLeading()
	failure = cmp.Or(termErr, context.Cause(a.ctx), failure)

	err := a.writer.CloseWithError(failure)
	if errors.Is(context.Cause(a.ctx), client.ErrOperationMismatch) {
		err = client.ErrOperationMismatch
	}
	failure = cmp.Or(failure, err)

	// The function may have streamed with its Client, until a member stopped it.
	isStoppedEarly := errors.Is(failure, errStoppedEarly)
	hasMessage := a.writer.Receipt().Seq != 0 || (errors.Is(failure, client.ErrStreamEnded) && !isStoppedEarly)

	// After the end of the term, the next leader calls the function again.
	isUnanswered := failure != nil && termErr == nil && !hasMessage
	if isUnanswered && t.isAddressed(q) && !errors.Is(err, client.ErrOperationMismatch) {
		err = t.showFailure(writing, room, draft, isStoppedEarly)
	}

	span.End(failure)
	if failure != nil && t.ctx.Err() == nil && !isExpected(failure) {
		t.warn("a bot has failed to answer",
			zap.String("room", exported.Room.ID), zap.Uint64("seq", m.Seq), zap.Error(failure))
	}
	return err
}

// isExpected reports whether a user or another leader has ended an answer.
func isExpected(err error) bool {
	return (errors.Is(err, client.ErrStreamEnded) && !errors.Is(err, errInterrupted)) ||
		errors.Is(err, client.ErrNoSuchMessage) || errors.Is(err, client.ErrOperationMismatch)
}

// call runs f on another goroutine, so that the conversation continues even if
// f hangs. It turns a panic into an error.
func (t *term) call(f Func, q Question, a *Answer) error {
	returned := make(chan error, 1)
	t.calls.Add(1)
	go func() {
		err := errors.New("the bot called runtime.Goexit")
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("the bot panicked: %v", p)
				t.panics.Do(func() { t.log.Error("a bot panicked", zap.Error(err), zap.Stack("stack")) })
			}
			t.calls.Add(-1)
			returned <- err
		}()
		err = f(a.ctx, q, a)
	}()

	select {
	case err := <-returned:
		return err
	case <-a.ctx.Done():
	}

	select {
	case err := <-returned:
		return err
	case <-time.After(returnTimeout):
		t.warn("a bot has not returned, although its context is done", zap.String("room", q.Room.ID))
		return context.Cause(a.ctx)
	}
}
