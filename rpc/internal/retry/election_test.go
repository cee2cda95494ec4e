package retry

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
)

// A program may send while it reads no events, and so never gets the next frame.
func TestElection_EndsWithoutFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e Election
		e.Record(true)
		assert.True(t, e.IsRunning())
		assert.True(t, e.Wait(t.Context()))
		assert.False(t, e.IsRunning())
	})
}

// Signals resume, also if the program never reads another frame.
func TestElection_SuspicionExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e Election
		e.Suspect()
		time.Sleep(frameLifetime - time.Millisecond)
		assert.True(t, e.IsPossible())
		assert.False(t, e.IsRunning())

		time.Sleep(time.Millisecond)
		synctest.Wait()
		assert.False(t, e.IsPossible())
	})
}
