package files

import (
	"fmt"
	"sync"
	"time"
)

// Calls contains the disk operations that are in progress. The zero value is
// empty and ready to use. It is safe for concurrent use.
type Calls struct {
	mu         sync.Mutex // guards the field below
	inProgress map[*Call]bool
}

// Call is a disk operation.
type Call struct {
	op, file string
	start    time.Time
}

// Begin records the start of an operation. file may be empty.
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

// Watch waits until an operation has been in progress for as long as limit, and
// returns an error that names it. It returns nil when stop is closed.
func (c *Calls) Watch(limit time.Duration, stop <-chan struct{}) error {
	tick := time.NewTicker(max(limit/8, time.Millisecond))
	defer tick.Stop()
	var previous *Call
	ticks := 0 // at which previous was the oldest operation
	for {
		select {
		case <-tick.C:
			o := c.oldest()
			if o != previous {
				previous, ticks = o, 0
			}
			// After a pause of the process, each operation is old. Three ticks
			// include a whole interval in which it could end.
			if ticks++; o != nil && ticks >= 3 && time.Since(o.start) >= limit {
				return fmt.Errorf("%s has waited for the disk for %v", o, time.Since(o.start).Round(time.Millisecond))
			}
		case <-stop:
			return nil
		}
	}
}

// String returns the operation and the file.
func (c *Call) String() string {
	if c.file == "" {
		return c.op
	}
	return c.op + " " + c.file
}
