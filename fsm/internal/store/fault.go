package store

import (
	"fmt"
	"sync"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

// firstFault stores the first fault of a state.
type firstFault struct {
	occurred chan struct{} // closed at the first fault
	once     sync.Once
	cause    error // may be read only after occurred is closed
}

func newFirstFault() *firstFault { return &firstFault{occurred: make(chan struct{})} }

func (f *firstFault) set(err error) {
	f.once.Do(func() {
		f.cause = fmt.Errorf("%w: %w", chaterr.ErrFault, err)
		close(f.occurred)
	})
}

func (f *firstFault) err() error {
	if wait.IsClosed(f.occurred) {
		return f.cause
	}
	return nil
}
