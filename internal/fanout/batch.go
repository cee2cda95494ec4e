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

	textBytes int // approximate size of the events
	once      sync.Once
	result    any
}

// Once lets the subscriptions share the work of converting a batch. The first
// call runs convert with the events. All calls return the result of that first
// call.
func (b *Batch) Once(convert func([]state.Event) any) any {
	b.once.Do(func() { b.result = convert(b.Events) })
	return b.result
}
