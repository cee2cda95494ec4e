package bot

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"go.uber.org/zap"

	"example.com/chat/rpc/client"
)

// stopSignal is the signal with which a member stops a bot that is typing.
// Before the first word, there is no message that the member could stop.
const stopSignal = "stop"

// errStoppedEarly ends a call that a member has stopped before its first word.
var errStoppedEarly = fmt.Errorf("the answer was stopped before it began: %w", client.ErrStreamEnded)

// stopListener receives stopSignal for the calls of a term. It subscribes when a
// call first needs it, so a bot that answers quickly pays nothing.
type stopListener struct {
	mu          sync.Mutex                         // guards the fields below
	calls       map[string]context.CancelCauseFunc // by the ID of the conversation
	isListening bool
}

// listenForStop lets stopSignal cancel the call in a conversation, until end is
// called.
func (t *term) listenForStop(roomID string, stop context.CancelCauseFunc) (end func()) {
	l := &t.stops
	l.mu.Lock()
	defer l.mu.Unlock()
	l.calls[roomID] = stop
	if !l.isListening {
		l.isListening = true
		t.runner.goroutines.Go(t.receiveStops)
	}

	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.calls, roomID)
	}
}

// receiveStops runs until the term ends. After a failure, the next call of
// listenForStop starts it again.
func (t *term) receiveStops() {
	l := &t.stops
	err := t.forEachStop(func(roomID string) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if stop := l.calls[roomID]; stop != nil {
			stop(errStoppedEarly)
		}
	})
	if t.ctx.Err() == nil && !errors.Is(err, client.ErrClosed) {
		t.warn("a bot cannot receive signals", zap.Error(err))
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.isListening = false
}

func (t *term) forEachStop(f func(roomID string)) error {
	subscription, err := t.client.Subscribe(t.ctx, client.SubscribeOptions{RoomSignals: true})
	if err != nil {
		return err
	}
	defer func() { _ = subscription.Close() }() // only read

	for {
		e, err := subscription.Next(t.ctx)
		if err != nil {
			return err
		}
		if e.Kind == client.SignalSent && e.Signal.Name == stopSignal {
			f(e.RoomID)
		}
	}
}
