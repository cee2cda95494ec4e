package webhook

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"example.com/chat"
	"example.com/chat/rpc/internal/sink"
)

// maxPendingTime limits the work that a failure undoes.
const maxPendingTime = 20 * time.Second

// batch is the delivery of one queue of elements.
type batch struct {
	*sender

	// pending has the first suspect, and all elements that were sent after it.
	// They are not done before skipSuspects succeeds, so that the next call can
	// send them again in order.
	pending      []*element
	pendingSince time.Time

	probes []*element
	floods map[flood]bool // those that have a suspect
}

// flood stands for the events of one user that fail in the same way. A broken
// instance rarely responds with the same status as a firewall or a validation.
type flood struct{ user, failure string }

// floodOf returns the flood of an element that has failed.
func floodOf(e *element) flood { return flood{e.User, e.err.Error()} }

// sendAll sends a queue in as few requests as possible.
func (s *sender) sendAll(ctx context.Context, queue []*element) (err error) {
	b := &batch{sender: s, floods: map[flood]bool{}}
	for len(queue) > 0 && err == nil {
		if s.progress[queue[0].Cursor].isDone { // the rest of a poison event
			queue = queue[1:]
			continue
		}

		if s.sendTime >= maxSendTime {
			return cmp.Or(b.skipSuspects(ctx), sink.ErrReadAgain)
		}

		queue = slices.Replace(queue, 0, 1, queue[0].split(s.users.Limit())...)
		n := 1
		if !s.rejectsAll {
			n = s.countFitting(queue)
		}
		err = b.send(ctx, queue, n)
		queue = queue[n:]
	}

	skipErr := b.skipSuspects(ctx) // also after an error, to keep the progress
	return cmp.Or(err, skipErr)
}

// countFitting returns how many elements of a queue fit into one request; at least
// one.
func (s *sender) countFitting(queue []*element) int {
	size := len(bodyStart) + len(bodyEnd)
	users := 0
	for i, e := range queue {
		size += e.size()
		users += len(e.notify)
		if i > 0 && (size > maxBodyBytes || users > s.users.Limit() || i == s.elements.Limit()) {
			return i
		}
	}
	return len(queue)
}

// send sends the first n elements of a queue in one request. After a
// rejection, it divides them until it has found the rejected element.
func (b *batch) send(ctx context.Context, queue []*element, n int) error {
	if n == 1 {
		if err := b.sendOrSuspect(ctx, queue[0], queue[1:]); err != nil {
			return err
		}
		return b.advance(ctx, queue[:1])
	}

	// In a flood of poison, each request with several elements would be wasted.
	followsSuspect := len(b.pending) > 0 && b.pending[len(b.pending)-1].err != nil
	if !followsSuspect {
		switch err := b.post(ctx, queue[:n]...); {
		case err == nil:
			b.recordSuccess(queue[:n]...)
			return b.advance(ctx, queue[:n])
		case !errors.Is(err, errRejected):
			return err
		}
	}

	if err := b.send(ctx, queue, n/2); err != nil {
		return err
	}
	return b.send(ctx, queue[n/2:], n-n/2)
}

// advance records elements that were accepted, or one suspect.
func (b *batch) advance(ctx context.Context, elements []*element) error {
	if len(b.pending) == 0 && elements[0].err == nil {
		b.markDone(elements...)
		return nil
	}

	if len(b.pending) == 0 {
		b.pendingSince = time.Now()
	}
	b.pending = append(b.pending, elements...)

	if time.Since(b.pendingSince) > pendingLimit(ctx) {
		return b.skipSuspects(ctx)
	}
	return nil
}

// pendingLimit returns how long elements may be pending. If the application has
// set a deadline, a call must make progress before it. skipSuspects can take as
// long as the pending elements, plus its probes.
func pendingLimit(ctx context.Context) time.Duration {
	if deadline, ok := ctx.Deadline(); ok {
		return time.Until(deadline) / 2
	}
	return maxPendingTime
}

// keepsFailing sends an element alone, up to n times. It reports whether each
// attempt was rejected. e.err has the last result.
func (b *batch) keepsFailing(ctx context.Context, e *element, n int) bool {
	for range n {
		if e.err = b.post(ctx, e); e.err == nil {
			b.recordSuccess(e)
			return false
		}

		e.failures++
		if !errors.Is(e.err, errRejected) {
			return false
		}
		chat.ReportProgress(ctx) // towards the decision to skip the element
	}
	return true
}

func (b *batch) recordSuccess(elements ...*element) {
	for _, e := range elements {
		e.err = nil
		if e.failures > 0 {
			b.lastContradiction = time.Now()
		}
	}
}
