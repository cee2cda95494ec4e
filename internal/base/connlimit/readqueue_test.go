package connlimit

import (
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/limit"
)

// TestReadQueue: connections wait only while the scheduler is slow. Then
// another address waits little, and a node not at all.
func TestReadQueue(t *testing.T) {
	const slow = 4 * maxSchedulerDelay
	for _, round := range []time.Duration{time.Millisecond, slow} {
		synctest.Test(t, func(t *testing.T) {
			turns := &readQueue{turns: limit.NewFairQueue[netip.Prefix](2, 2, 100), yield: func() { time.Sleep(round) }}
			read := func(network string, isNode bool) time.Duration {
				c := newCountedConn(&fakeConn{}, netip.MustParsePrefix(network), turns, func() {})
				start := time.Now()
				defer c.stopCounting()
				if isNode {
					ExemptConn(c.RemoteAddr())
				}
				_, _ = c.Read(make([]byte, 1)) // cannot fail
				return time.Since(start)
			}

			read("10.0.0.1/32", false)
			time.Sleep(slow / 2)

			start := time.Now()
			var flood sync.WaitGroup
			for range 20 {
				flood.Go(func() { read("10.0.0.1/32", false) })
			}
			synctest.Wait()
			node := read("10.0.0.2/32", true)
			user := read("10.0.0.3/32", false)
			flood.Wait()
			all := time.Since(start)
			wasQueued := all >= 10*round
			if node > 0 || user > 2*round || wasQueued != (round == slow) {
				t.Errorf("rounds of %v: a node waits %v, a user %v, and 20 connections %v", round, node, user, all)
			}

			time.Sleep(overloadTime + round)
			if d := read("10.0.0.1/32", false); d > 0 {
				t.Errorf("after the overload, a connection waits %v", d)
			}
			time.Sleep(2 * round) // for the last probe
		})
	}
}

// newOverloadedQueue returns a queue that gives one turn each millisecond.
func newOverloadedQueue() *readQueue {
	return &readQueue{
		turns:           limit.NewFairQueue[netip.Prefix](1, 1, 1000),
		yield:           func() { time.Sleep(time.Millisecond) },
		probing:         true,
		overloadedUntil: time.Now().Add(time.Hour),
	}
}

// TestReadQueue_Writes: a burst of writes waits for turns, and the frames of a
// subscription do not.
func TestReadQueue_Writes(t *testing.T) {
	const writes = 500
	for gap, mustWait := range map[time.Duration]bool{0: true, maxBurstGap: false} {
		synctest.Test(t, func(t *testing.T) {
			c := newCountedConn(&fakeConn{}, netip.Prefix{}, newOverloadedQueue(), func() {})
			defer c.stopCounting()

			start := time.Now()
			for range writes {
				time.Sleep(gap)
				_, _ = c.Write([]byte{1}) // cannot fail
			}
			assert.Equal(t, mustWait, time.Since(start) > writes*gap, "with gaps of %v", gap)
		})
	}
}

// TestReadQueue_BeforeHandshakes: the handshake of a client lets the open
// connections go first, for a limited time.
func TestReadQueue_BeforeHandshakes(t *testing.T) {
	busy := netip.MustParsePrefix("10.0.0.1/32")
	for name, tt := range map[string]struct {
		reads int
		from  netip.Prefix
		hello string
		want  time.Duration
	}{
		"client":        {30, busy, helloRecord, 31 * time.Millisecond},
		"flood":         {500, busy, helloRecord, maxWaitForReads},
		"other network": {500, netip.MustParsePrefix("10.0.0.2/32"), helloRecord, 2 * time.Millisecond},
		"node":          {500, busy, helloRecord + nodeProtocol, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			reads := newOverloadedQueue()
			var open sync.WaitGroup
			defer open.Wait()
			for range tt.reads {
				open.Go(func() { reads.wait(t.Context(), busy) })
			}
			synctest.Wait()

			h := newHandshakeQueue(1, reads).newHandshake(&fakeConn{}, tt.from)
			defer h.end()
			h.record([]byte(tt.hello))

			start := time.Now()
			assert.NoError(t, h.waitTurn())
			assert.Equal(t, tt.want, time.Since(start), name)
		})
	}
}
