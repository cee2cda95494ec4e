package fanout

import (
	"runtime"
	"sync"
	"time"

	"example.com/chat/internal/base/stack"
)

// functionsPerGoroutine is the number of functions after which a goroutine of a
// RunQueue leaves the rest to the spare one.
const functionsPerGoroutine = 32

// RunQueue runs short functions, such as those of parked subscriptions. With a
// new goroutine for each function, a fifth of a delivery would go to growing
// its stack. So a goroutine runs several functions, one after the other. The
// zero value is an empty queue.
//
// A function may block, for example in a write to a client that does not read.
// So while functions wait, one spare goroutine is always ready to start, and
// takes over as soon as a CPU is free.
//
// Go runs a new goroutine ahead of the others, for up to 10 ms. A long queue
// would thus keep the heartbeats of raft from the CPUs. So each goroutine first
// lets the others run, and ends after functionsPerGoroutine functions.
type RunQueue struct {
	// extraSpares is the number of further spare goroutines that a long queue
	// gets. It then runs more functions in each round of the scheduler.
	extraSpares int

	mu      sync.Mutex // guards the fields below
	waiting []queuedFunc
	spares  int // goroutines that are started, and have not yet taken a function
}

type queuedFunc struct {
	run     func()
	addTime time.Time
}

// Add makes f run soon. It does not block.
func (q *RunQueue) Add(f func()) {
	queued := queuedFunc{f, time.Now()}

	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, queued)
	q.ensureSpareLocked()
}

// delay returns how long the oldest function has waited, or 0 if none waits.
func (q *RunQueue) delay() time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.waiting) == 0 {
		return 0
	}
	return time.Since(q.waiting[0].addTime)
}

func (q *RunQueue) ensureSpareLocked() {
	if len(q.waiting) > q.spares*functionsPerGoroutine && q.spares <= q.extraSpares {
		q.spares++
		go q.run()
	}
}

func (q *RunQueue) run() {
	runtime.Gosched()

	q.mu.Lock()
	q.spares--
	for n := 0; n < functionsPerGoroutine && len(q.waiting) > 0; n++ {
		f := q.waiting[0].run
		q.waiting[0] = queuedFunc{}
		q.waiting = q.waiting[1:]
		q.ensureSpareLocked()

		q.mu.Unlock()
		stack.Grow()
		f()
		q.mu.Lock()
	}
	q.mu.Unlock()
}
