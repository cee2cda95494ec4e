package tunnel

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
)

// Overloaded nodes complete a slow handshake, but not one that never ends.
func TestStretch_Handshake(t *testing.T) {
	for _, tt := range []struct {
		isOverloaded bool
		stall        time.Duration
		wantTunnel   bool
	}{
		{false, handshakeTimeout + time.Second, false},
		{true, handshakeTimeout + time.Second, true},
		{true, overloadFactor*handshakeTimeout + time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			n, a, b, accepted := newPair(t, nil)
			a.WatchOverload(func() bool { return tt.isOverloaded })
			b.WatchOverload(func() bool { return tt.isOverloaded })
			assert.True(t, a.AwaitConn(t.Context(), RaftControl, "b"))

			n.CutOneWay("b", "a")
			time.AfterFunc(tt.stall, n.HealAll)
			_, err := a.Dial(t.Context(), RaftControl, "b", "b")
			time.Sleep(tt.stall)
			assert.Equal(t, tt.wantTunnel, err == nil, "%+v: %v", tt, err)
			assert.Equal(t, tt.wantTunnel, len(accepted) == 1, "%+v", tt)
		})
	}
}

// One handshake that an overloaded node gives up does not end the other tunnels
// of its connection.
func TestStretch_KeepsConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, a, _, accepted := newPair(t, nil)
		a.WatchOverload(func() bool { return true })
		c := must.Get(dial(t, a, RaftControl, "b", "b"))
		other := <-accepted

		n.Cut("a", "b")
		ctx, cancel := context.WithTimeout(t.Context(), handshakeTimeout+time.Second)
		defer cancel()
		_, err := a.Dial(ctx, RaftControl, "b", "b")
		assert.Error(t, err)

		n.HealAll()
		must.Get(c.Write([]byte("still here")))
		assert.Equal(t, "still here", string(must.Get(other.ReadFrame())))
	})
}

// After a pause of the process, the other node has time for a keepalive.
func TestSilenceTimer_Pause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasExpired atomic.Bool
		timer := newSilenceTimer(func() { hasExpired.Store(true) })
		timer.start()

		timer.timer.Reset(time.Minute) // fires late, as after a pause
		time.Sleep(time.Minute + keepaliveInterval - time.Millisecond)
		assert.False(t, hasExpired.Load())
		time.Sleep(2 * time.Millisecond)
		assert.True(t, hasExpired.Load())
	})
}

// A step can end at the same moment at which a frame arrives.
func TestSilenceTimer_LateStep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var hasExpired atomic.Bool
		timer := newSilenceTimer(func() { hasExpired.Store(true) })
		timer.start()
		time.Sleep(KeepaliveTimeout - time.Second)

		timer.stop()
		timer.endStep()
		time.Sleep(time.Minute)

		timer.start()
		timer.endStep()
		time.Sleep(KeepaliveTimeout - time.Second)
		assert.False(t, hasExpired.Load())
	})
}
