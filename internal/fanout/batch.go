package fanout

import (
	"sync"

	"example.com/chat/internal/state"
)

// Batch holds consecutive events that go to the same subscriptions, in the
// order of the log. These subscriptions share one Batch, so nobody may modify
// it.
type Batch struct {
	Events []state.Event

	// IsCrowded is true if the batch goes to at least [MinCrowd] subscriptions.
	IsCrowded bool

	hub       *Hub
	textBytes int // approximate size of the events

	mu         sync.Mutex // guards the field below
	conversion *conversion
}

// conversion is one run of the function that [Batch.Convert] receives.
type conversion struct {
	endedSessions uint64         // of the hub, before the run
	running       sync.WaitGroup // guards the fields below
	result        any
	err           error
}

// Convert lets the subscriptions share the work of converting a batch. The first
// call runs convert with the events, and later calls return the same results.
//
// A result may have the profile of an account that is deleted or disabled before
// the last subscriber has taken the batch. Both changes end a session, so
// convert runs again after any session has ended.
func (b *Batch) Convert(convert func([]state.Event) (any, error)) (any, error) {
	c, isNew := b.currentConversion()
	if isNew {
		defer c.running.Done()
		c.result, c.err = convert(b.Events)
	} else {
		c.running.Wait()
	}
	return c.result, c.err
}

// currentConversion returns a conversion, which the caller must run if it is new.
func (b *Batch) currentConversion() (c *conversion, isNew bool) {
	b.mu.Lock()
	defer b.mu.Unlock()

	endedSessions := b.hub.endedSessions.Load()
	if b.conversion != nil && b.conversion.endedSessions == endedSessions {
		return b.conversion, false
	}

	b.conversion = &conversion{endedSessions: endedSessions}
	b.conversion.running.Add(1)
	return b.conversion, true
}
