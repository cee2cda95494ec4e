package retry

import (
	"testing"
	"testing/synctest"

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
