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

// countTurns returns an overloaded queue, and the number of its turns so far.
func countTurns() (*readQueue, *int) {
	turns := 0
	q := newOverloadedQueue()
	q.yield = func() {
		turns++
		time.Sleep(time.Second)
	}
	return q, &turns
}

// TestReadQueue_Writes: only a long burst of writes waits for turns. Events and
// the responses to a few requests do not.
func TestReadQueue_Writes(t *testing.T) {
	for name, tt := range map[string]struct{ bursts, writes, want int }{
		"events":    {500, 1, 0},
		"responses": {500, freeWrites, 0},
		"flood":     {1, freeWrites + 10*writesPerTurn, 10},
	} {
		synctest.Test(t, func(t *testing.T) {
			q, turns := countTurns()
			c := newCountedConn(&fakeConn{}, netip.Prefix{}, q, func() {})
			defer c.stopCounting()

			for range tt.bursts {
				time.Sleep(maxBurstGap)
				for range tt.writes {
					_, _ = c.Write([]byte{1}) // cannot fail
				}
			}
			assert.Equal(t, tt.want, *turns, name)
		})
	}
}

// pausingConn blocks before each read.
type pausingConn struct {
	fakeConn
	pause time.Duration
}

func (c *pausingConn) Read(p []byte) (int, error) {
	time.Sleep(c.pause)
	return c.fakeConn.Read(p)
}

// TestReadQueue_Backlog: a turn includes the data that is ready, up to a limit,
// however small the reads are. Later data needs a turn of its own.
func TestReadQueue_Backlog(t *testing.T) {
	const readSize, readsPerTurn = 512, 1 + turnBytes/512
	for pause, want := range map[time.Duration]int{0: 3, maxBurstGap: 3 * readsPerTurn} {
		synctest.Test(t, func(t *testing.T) {
			q, turns := countTurns()
			c := newCountedConn(&pausingConn{pause: pause}, netip.Prefix{}, q, func() {})
			defer c.stopCounting()

			for range 3 * readsPerTurn {
				_, _ = c.Read(make([]byte, readSize)) // cannot fail
			}
			assert.Equal(t, want, *turns, "with pauses of %v", pause)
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
