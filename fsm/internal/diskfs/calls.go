package diskfs

import (
	"fmt"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

// Calls records the disk operations that are in progress, so that a [Watchdog]
// can find an operation that hangs. The zero value is ready to use. Calls is
// safe for concurrent use.
type Calls struct {
	spaceWaiters atomic.Int32 // operations that wait for free space

	mu         sync.Mutex // guards the field below
	inProgress map[*Call]bool
}

// Call is a disk operation in progress.
type Call struct {
	op, file string
	start    time.Time
}

// Begin records the start of the operation op on a file, whose name may be
// empty. The caller must pass the result to [Calls.End].
func (c *Calls) Begin(op, file string) *Call {
	call := &Call{op, file, time.Now()}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.inProgress == nil {
		c.inProgress = map[*Call]bool{}
	}
	c.inProgress[call] = true
	return call
}

// End records the end of an operation.
func (c *Calls) End(call *Call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.inProgress, call)
}

// oldest returns the operation that started first, or nil if none is in
// progress.
func (c *Calls) oldest() (oldest *Call) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for call := range c.inProgress {
		if oldest == nil || call.start.Before(oldest.start) {
			oldest = call
		}
	}
	return oldest
}

// Watchdog finds an operation of Calls that takes longer than Limit. It is not
// safe for concurrent use.
type Watchdog struct {
	Calls *Calls
	Limit time.Duration

	previous *Call
	checks   int // at which previous was the oldest operation
}

// Interval returns the time between two calls of [Watchdog.Check].
func (w *Watchdog) Interval() time.Duration {
	return min(max(w.Limit/8, time.Millisecond), 2*time.Second)
}

// Check returns an error that names the overdue operation, or nil. The error
// wraps [syscall.ENOSPC] while an operation waits for free space.
func (w *Watchdog) Check() error {
	oldest := w.Calls.oldest()
	if oldest != w.previous {
		w.previous = oldest
		w.checks = 0
	}
	w.checks++

	// After a pause of the whole process, every operation looks old, although
	// the disk is fine. So the operation must also be the oldest at three
	// checks, which include a whole interval in which it could have ended.
	if oldest == nil || w.checks < 3 || time.Since(oldest.start) < w.Limit {
		return nil
	}

	err := fmt.Errorf("%s has waited for the disk for %v", oldest, time.Since(oldest.start).Round(time.Millisecond))
	if w.Calls.spaceWaiters.Load() > 0 {
		return fmt.Errorf("%w: %w", err, syscall.ENOSPC)
	}
	return err
}

// String returns the operation and the file.
func (c *Call) String() string {
	if c.file == "" {
		return c.op
	}
	return c.op + " " + c.file
}
