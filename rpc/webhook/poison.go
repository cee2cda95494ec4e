package webhook

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/client"
)

// Users choose the content of events, so a poison event, which the receiver
// always rejects, must not block the others. But after a wrong deployment, it
// rejects all events with the same status, and they must wait. Only a probe
// tells the two cases apart: a later, comparable event that the receiver
// accepts meanwhile. See graceperiod.go for the case that there is none.
//
// One user can send thousands of poison events, so all events of a batch share
// the probes. An event that fails after a probe has succeeded is a suspect, and
// the delivery continues. In the end, all suspects are sent once more, between
// two rounds of probes.

const (
	// confirmations is the number of failures in a row that the sender
	// believes. During a deployment, only some instances behind a load balancer
	// may work.
	confirmations = 12

	// floodConfirmations replaces confirmations for the further suspects of a
	// flood, unless the receiver has contradicted itself within flakyPeriod.
	floodConfirmations = 2
	flakyPeriod        = 10 * time.Minute

	// probesPerRound is how often in a row the receiver must accept a probe.
	probesPerRound = 4

	// maxFailedProbes is how many elements one search for a probe tries, apart
	// from the stub. A receiver that rejects everything would otherwise get a
	// request for each waiting event. The next search continues with others.
	maxFailedProbes = 3

	// shortFault is how long a suspect gets before its last attempt. Quick
	// retries would not even outlast the lag of the receiver's database.
	shortFault = 5 * time.Second
)

// sendOrSuspect sends one element. It returns nil if the receiver accepts the
// element, or if the element is a suspect, which keeps its e.err.
func (b *batch) sendOrSuspect(ctx context.Context, e *element, later []*element) error {
	if !b.keepsFailing(ctx, e, 1) {
		return e.err
	}

	attempts := confirmations - 1
	switch {
	case !b.hasProbe(e):
		if !b.rejectsAll {
			// The second half covers a receiver that recovers just before the probe.
			attempts = confirmations / 2
			if !b.keepsFailing(ctx, e, attempts) {
				return e.err
			}
		}
		if !b.addProbe(ctx, e, later) {
			b.rejectsAll = true
			b.search.recordFailure(e)
			return e.err
		}
	case b.floods[floodOf(e)] && !b.isFlaky():
		attempts = floodConfirmations - e.failures
	}
	if !b.keepsFailing(ctx, e, attempts) {
		return e.err
	}

	b.floods[floodOf(e)] = true
	return nil
}

// skipSuspects marks the pending elements as done, if the suspects among them
// keep failing while the probes keep succeeding.
func (b *batch) skipSuspects(ctx context.Context) error {
	pending := b.pending
	b.pending = nil
	if len(pending) == 0 {
		return nil
	}

	suspects := slices.DeleteFunc(slices.Clone(pending), func(e *element) bool { return e.err == nil })
	wait.Sleep(ctx, min(shortFault, pendingLimit(ctx))-time.Since(b.pendingSince))
	if err := b.sendProbes(ctx); err != nil {
		return err
	}
	for _, e := range suspects {
		attempts := 1
		if b.isFlaky() {
			attempts = max(1, confirmations-e.failures)
		}
		if !b.keepsFailing(ctx, e, attempts) {
			return cmp.Or(e.err, errFlaky)
		}
	}
	if err := b.sendProbes(ctx); err != nil {
		return err
	}

	for _, e := range suspects {
		b.options.Logger.Warn("skipped an event that the webhook receiver rejects; check its size limit and its validation",
			zap.String("cursor", e.Cursor), zap.Stringer("kind", e.Kind), zap.String("user", e.User),
			zap.String("room", e.RoomID), zap.Uint64("seq", e.Message.Seq), zap.Error(e.err))
	}
	b.markDone(pending...)
	return nil
}

// sendProbes sends one round of probes, and returns the first error.
func (b *batch) sendProbes(ctx context.Context) error {
	for _, probe := range slices.Repeat(b.probes, probesPerRound) {
		err := b.post(ctx, probe)
		if errors.Is(err, errRejected) {
			b.lastContradiction = time.Now()
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *sender) isFlaky() bool { return time.Since(s.lastContradiction) < flakyPeriod }

// addProbe looks for a probe for an element that has failed, and reports
// whether the receiver has accepted one.
func (b *batch) addProbe(ctx context.Context, e *element, later []*element) bool {
	for _, probe := range b.chooseProbes(e, later) {
		part := probe.split(b.users.Limit())[0]
		switch err := b.post(ctx, part); {
		case err == nil:
			b.probes = append(b.probes, part)
			return true
		case !errors.Is(err, errRejected):
			return false
		}
		probe.failures++

		p := b.progress[probe.Cursor]
		p.failedProbes++
		b.progress[probe.Cursor] = p
	}
	return false
}

// chooseProbes returns the elements that one search for a probe tries. It
// prefers the events that were tried least, so that each gets its turn, and then
// those of other users, because poison comes in floods.
func (b *batch) chooseProbes(e *element, later []*element) []*element {
	probes := slices.DeleteFunc(slices.Clone(later), func(probe *element) bool {
		return probe.failures > 0 || !b.isProbeFor(probe, e)
	})
	rank := func(probe *element) int {
		if probe.User == e.User {
			return b.progress[probe.Cursor].failedProbes + 1
		}
		return b.progress[probe.Cursor].failedProbes
	}
	slices.SortStableFunc(probes, func(x, y *element) int { return cmp.Compare(rank(x), rank(y)) })

	probes = probes[:min(len(probes), maxFailedProbes)]
	if b.mayUseStub(e) {
		probes = append(probes, b.newStub(e))
	}
	return probes
}

func (b *batch) hasProbe(e *element) bool {
	return slices.ContainsFunc(b.probes, func(probe *element) bool { return b.isProbeFor(probe, e) })
}

// isProbeFor reports whether the success of a probe says something about the
// failure of e. A broken receiver may still accept what it ignores: other kinds
// of events, a message without text or without users to notify, or a duplicate.
func (b *batch) isProbeFor(probe, e *element) bool {
	if probe.isStub {
		return b.mayUseStub(e)
	}

	isComparable := probe.Kind == e.Kind || probe.Kind == client.MessageSent
	lacksText := probe.Message.Text == "" && e.Message.Text != ""
	isDeleted := !probe.Message.DeleteTime.IsZero() && e.Message.DeleteTime.IsZero()
	lacksUsers := len(probe.notify) == 0 && len(e.notify) > 0
	isOutdated := probe.Time.Before(e.Time) && !b.floods[floodOf(e)]
	return isComparable && !lacksText && !isDeleted && !lacksUsers && !isOutdated
}
