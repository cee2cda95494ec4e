package connlimit

import (
	"context"
	"math"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"example.com/chat/internal/base/limit"
)

const (
	// maxSchedulerDelay is the longest time that a goroutine may wait for a CPU
	// before the process counts as overloaded. It is short, because a heartbeat
	// of raft passes through about ten goroutines.
	maxSchedulerDelay = 25 * time.Millisecond

	// probeInterval is the shortest time between two measurements of the
	// scheduler's delay.
	probeInterval = 5 * time.Millisecond

	// overloadTime is how long connections are served round-robin after a
	// measurement has exceeded maxSchedulerDelay.
	overloadTime = 2 * time.Second
)

// readQueue keeps a flood of requests from delaying the heartbeats of raft. Go
// has no priorities, and lets the goroutine of a connection that always has
// data run for 10 ms at a time. If its heartbeats wait behind 30 such
// goroutines, a leader loses its leadership. So while the CPUs are overloaded,
// only a few connections receive data in each round of the scheduler, and the
// networks of the peers are served round-robin. readQueue is safe for
// concurrent use.
type readQueue struct {
	turns *limit.FairQueue[netip.Prefix]
	yield func() // waits for one round of the scheduler

	mu              sync.Mutex // guards the fields below
	probing         bool       // a goroutine has been waiting for a CPU since probeTime
	probeTime       time.Time
	overloadedUntil time.Time
}

func newReadQueue() *readQueue {
	slots := 2 * runtime.GOMAXPROCS(0)
	return &readQueue{turns: limit.NewFairQueue[netip.Prefix](slots, slots, math.MaxInt), yield: runtime.Gosched}
}

// wait returns when a connection may pass its data on, or when ctx ends.
func (t *readQueue) wait(ctx context.Context, from netip.Prefix) {
	if t.isOverloaded() {
		_ = t.turns.Do(ctx, from, func() error { // fails only if ctx ends
			t.yield()
			return nil
		})
	}
}

// isOverloaded reports whether the scheduler was slow within overloadTime. It
// also starts the next measurement, if one is due.
func (t *readQueue) isOverloaded() bool {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	switch age := now.Sub(t.probeTime); {
	case t.probing && age > maxSchedulerDelay:
		t.overloadedUntil = now.Add(overloadTime)
	case !t.probing && age > probeInterval:
		t.probing = true
		t.probeTime = now
		go t.probeScheduler()
	}
	return now.Before(t.overloadedUntil)
}

func (t *readQueue) probeScheduler() {
	t.yield() // a new goroutine runs ahead of the others
	t.mu.Lock()
	defer t.mu.Unlock()
	t.probing = false
}
