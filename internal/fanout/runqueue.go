package fanout

import "sync"

// runQueue runs the functions of parked subscriptions. With a new goroutine for
// each function, a fifth of a delivery would go to growing its stack. So a
// goroutine runs one function after the other, until the queue is empty.
//
// A function may block, for example in a write to a client that does not read.
// So while functions wait, one spare goroutine is always ready to start, and
// takes over as soon as a processor is free.
type runQueue struct {
	mu       sync.Mutex // guards the fields below
	waiting  []func()
	hasSpare bool // a goroutine is started, and has not yet taken a function
}

// add makes f run soon. It does not block.
func (q *runQueue) add(f func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.waiting = append(q.waiting, f)
	q.ensureSpareLocked()
}

func (q *runQueue) ensureSpareLocked() {
	if len(q.waiting) > 0 && !q.hasSpare {
		q.hasSpare = true
		go q.run()
	}
}

func (q *runQueue) run() {
	q.mu.Lock()
	q.hasSpare = false
	for len(q.waiting) > 0 {
		f := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		q.ensureSpareLocked()
		q.mu.Unlock()
		f()
		q.mu.Lock()
	}
	q.mu.Unlock()
}
