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
		h.resumed.hasSpare = true // as if that goroutine got no CPU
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
