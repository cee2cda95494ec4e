package webhook

import (
	"cmp"
	"context"
	"time"
)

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
		n := 1
		size := len(bodyStart) + queue[0].size() + len(bodyEnd)
		for ; n < len(queue) && size+queue[n].size() <= maxBodyBytes; n++ {
			size += queue[n].size()
		}

		err = b.send(ctx, queue, n)
		queue = queue[n:]
	}

	skipErr := b.skipSuspects(ctx) // also after an error, to keep the progress
	return cmp.Or(err, skipErr)
}

// send sends the first n elements of a queue in one request. If one of them may
// be the cause of a failure, it divides them until it has found that element.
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
		case !b.mayBePoison(queue[0], err):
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

	// A call must make progress before its deadline, and skipSuspects can take
	// as long as the pending elements have taken, plus its probes.
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < 2*time.Since(b.pendingSince) {
		return b.skipSuspects(ctx)
	}
	return nil
}

// keepsFailing sends an element alone, up to n times. It reports whether each
// attempt has failed as poison does. e.err has the last result.
func (b *batch) keepsFailing(ctx context.Context, e *element, n int) bool {
	for range n {
		if e.err = b.post(ctx, e); e.err == nil {
			b.recordSuccess(e)
			return false
		}

		e.failures++
		if !b.mayBePoison(e, e.err) {
			return false
		}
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
