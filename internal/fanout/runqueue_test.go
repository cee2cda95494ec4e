package fanout

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

// Functions that block delay no other function.
func TestRunQueue_Blocked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var q RunQueue
		var started atomic.Int32
		for range 100 {
			q.Add(func() {
				started.Add(1)
				<-t.Context().Done()
			})
		}
		synctest.Wait()
		if started.Load() != 100 {
			t.Errorf("%d of 100 functions have started", started.Load())
		}
	})
}

// A hub is late while a woken subscriber has waited for long, and only then.
func TestHub_IsLate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var h Hub
		h.resumed.spares = 1 // as if that goroutine got no CPU
		time.Sleep(time.Minute)
		assert.False(t, h.IsLate())

		h.resumed.Add(func() {})
		time.Sleep(maxWakeDelay / 2)
		h.resumed.Add(func() {})
		assert.False(t, h.IsLate())
		time.Sleep(maxWakeDelay / 2)
		assert.True(t, h.IsLate())

		h.resumed.run()
		assert.False(t, h.IsLate())
	})
}

// A long queue gets more goroutines, but only the queue for resumed subscribers.
func TestRunQueue_Spares(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		countSpares := func(q *RunQueue, functions int) int {
			synctest.Wait()
			q.mu.Lock() // as if no goroutine got a CPU
			defer q.mu.Unlock()
			for range functions {
				q.waiting = append(q.waiting, queuedFunc{run: func() {}})
				q.ensureSpareLocked()
			}
			return q.spares
		}

		h := NewHub()
		assert.Equal(t, 1, countSpares(&h.resumed, functionsPerGoroutine))
		assert.Equal(t, 3, countSpares(&h.resumed, 3*functionsPerGoroutine))
		assert.Equal(t, 1+resumedSpares, countSpares(&h.resumed, 10_000))
		assert.Equal(t, 1, countSpares(&h.crowds, 10_000))

		synctest.Wait()
		assert.Zero(t, len(h.resumed.waiting)+len(h.crowds.waiting))
	})
}
