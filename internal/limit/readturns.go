package limit

import (
	"context"
	"math"
	"net/netip"
	"runtime"
	"sync"
	"time"
)

const (
	// maxSchedulerDelay is the time that a goroutine may wait for a processor.
	// A heartbeat of raft passes about ten goroutines.
	maxSchedulerDelay = 25 * time.Millisecond
	// probeInterval is the minimum time between two measurements of this delay.
	probeInterval = 5 * time.Millisecond
	// overloadTime is the time for which connections take turns after a longer
	// delay.
	overloadTime = 2 * time.Second
)

// readTurns keeps the run queue of the process short. Go has no priorities, and
// runs the goroutine of a connection that always has data for 10 ms at a time.
// Behind 30 of them, a leader loses its leadership. While the processors are
// overloaded, only a few connections therefore receive data in each round of
// the scheduler. It is safe for concurrent use.
type readTurns struct {
	turns *Turns[netip.Prefix]
	yield func() // waits for one round of the scheduler

	mu              sync.Mutex // guards the fields below
	probing         bool       // a goroutine has been waiting for a processor since probeTime
	probeTime       time.Time
	overloadedUntil time.Time
}

func newReadTurns() *readTurns {
	slots := 2 * runtime.GOMAXPROCS(0)
	return &readTurns{turns: NewTurns[netip.Prefix](slots, slots, math.MaxInt), yield: runtime.Gosched}
}

// wait returns when a connection may pass its data on.
func (t *readTurns) wait(from netip.Prefix) {
	if t.isOverloaded() {
		_ = t.turns.Do(context.Background(), from, func() error { // cannot fail
			t.yield()
			return nil
		})
	}
}

func (t *readTurns) isOverloaded() bool {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch age := now.Sub(t.probeTime); {
	case t.probing && age > maxSchedulerDelay:
		t.overloadedUntil = now.Add(overloadTime)
	case !t.probing && age > probeInterval:
		t.probing, t.probeTime = true, now
		go t.probeScheduler()
	}
	return now.Before(t.overloadedUntil)
}

func (t *readTurns) probeScheduler() {
	t.yield() // a new goroutine runs ahead of the others
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probing = false
}
