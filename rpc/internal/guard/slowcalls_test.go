package guard

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestSlowCalls_SharedAddress: calls that never end do not keep a later call of
// the same address from being slow.
func TestSlowCalls_SharedAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := NewSlowCalls()
		aborted := make(chan int, MaxSlowCalls+1)
		for i := range cap(aborted) {
			s.Track(t.Context(), t.Context(), nil, func() { aborted <- i })
			time.Sleep(time.Millisecond)
		}
		if i := <-aborted; i != 0 {
			t.Errorf("call %d was aborted, want the oldest", i)
		}
	})
}
