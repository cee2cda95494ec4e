package fanout

import (
	"sync"

	"example.com/chat/fsm/state"
)

// Batch holds consecutive events for the same subscriptions, in the order of
// the log. The subscriptions share one Batch. It must not be changed.
type Batch struct {
	Events []state.Event

	textBytes int // total length of the texts
	once      sync.Once
	result    any
}

// Once returns the result of convert for the events. Only the first call runs
// convert; all other calls return the result of the first.
func (b *Batch) Once(convert func([]state.Event) any) any {
	b.once.Do(func() { b.result = convert(b.Events) })
	return b.result
}
