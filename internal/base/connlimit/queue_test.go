package connlimit

import (
	"errors"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
)

// TestQueue: connections wait only while the scheduler is slow. Then
// another address waits little, and a node not at all.
func TestQueue(t *testing.T) {
	const slow = 4 * maxSchedulerDelay
	for _, round := range []time.Duration{time.Millisecond, slow} {
		synctest.Test(t, func(t *testing.T) {
			turns := NewQueue(nil)
			turns.turns = limit.NewFairQueue[netip.Prefix](2, 2, 100)
			turns.yield = func() { time.Sleep(round) }
			read := func(network string, isNode bool) time.Duration {
				c := newCountedConn(&fakeConn{}, netip.MustParsePrefix(network), turns, func() {})
				start := time.Now()
				defer c.stopCounting()
				if isNode {
					ExemptConn(c.LocalAddr())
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
func newOverloadedQueue() *Queue {
	q := NewTestQueue(func() { time.Sleep(time.Millisecond) })
	q.turns = limit.NewFairQueue[netip.Prefix](1, 1, math.MaxInt)
	return q
}

// TestQueue_BusyApplication: calls need no turns as long as most of the CPU time
// goes to other work.
func TestQueue_BusyApplication(t *testing.T) {
	const calls = 10 * maxFreeCalls
	for cpuPerCall, want := range map[time.Duration]int{cpuPerFreeCall: 0, cpuPerFreeCall / 4: calls*3/4 - maxFreeCalls + 1} {
		synctest.Test(t, func(t *testing.T) {
			var used time.Duration
			q, turns := countTurns()
			q.free = NewQueue(nil).free
			q.cpuTime = func() time.Duration { return used }

			for range calls {
				assert.NoError(t, q.WaitCall(t.Context(), netip.Prefix{}, 0))
				used += cpuPerCall
			}
			assert.Equal(t, want, *turns, "with %v for each call", cpuPerCall)
		})
	}
}

// TestQueue_TooManyCalls: a full queue rejects the connection with the most calls.
func TestQueue_TooManyCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newOverloadedQueue()
		q.calls = limit.NewShares[netip.AddrPort](10)
		proxy := netip.MustParsePrefix("10.0.0.1/32")

		var rejected atomic.Int64
		var flood sync.WaitGroup
		for range 15 {
			flood.Go(func() {
				if errors.Is(q.WaitCall(t.Context(), proxy, 1), chaterr.ErrOverloaded) {
					rejected.Add(1)
				}
			})
			synctest.Wait()
		}
		assert.NoError(t, q.WaitCall(t.Context(), proxy, 2))
		flood.Wait()
		assert.Equal(t, 6, rejected.Load())
	})
}

// lateReplica has a backlog, or lacks a leader, until a time.
type lateReplica struct {
	hasLeader bool
	until     time.Time
}

func (r lateReplica) Backlog() int {
	if r.hasLeader && time.Now().Before(r.until) {
		return maxBacklog
	}
	return maxBacklog - 1
}

func (r lateReplica) Leader() string {
	if !r.hasLeader && time.Now().Before(r.until) {
		return ""
	}
	return "n1"
}

// TestQueue_Pause: turns pause for a limited time while raft is behind. Reads do
// not wait for a leader, because they may be those of a voter.
func TestQueue_Pause(t *testing.T) {
	const short = maxPause / 5
	for name, tt := range map[string]struct {
		hasLeader        bool
		late, call, read time.Duration
	}{
		"raft keeps up":        {true, 0, 0, 0},
		"a backlog":            {true, short, short, short},
		"the log stands still": {true, time.Hour, maxPause, maxPause},
		"an election":          {false, short, short, 0},
		"no quorum":            {false, time.Hour, maxPause, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			q := NewTestQueue(func() {})
			measure := func(wait func()) time.Duration {
				time.Sleep(2 * maxSchedulerDelay)
				start := time.Now()
				q.replica = lateReplica{tt.hasLeader, start.Add(tt.late)}
				wait()
				return time.Since(start)
			}

			assert.Equal(t, tt.call, measure(func() { assert.NoError(t, q.WaitCall(t.Context(), netip.Prefix{}, 0)) }), name)
			assert.Equal(t, tt.read, measure(func() { q.waitRead(t.Context(), netip.Prefix{}) }), name)
		})
	}
}

// TestQueue_PauseEndsWithOverload: on a node without a quorum, the waiting calls
// no longer pause once the CPUs are idle.
func TestQueue_PauseEndsWithOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		q := NewQueue(lateReplica{until: start.Add(time.Hour)})
		q.turns = limit.NewFairQueue[netip.Prefix](1, 1, math.MaxInt)
		q.free.SetBurst(0)
		q.overloadedUntil = start.Add(overloadTime)

		var calls sync.WaitGroup
		for range 200 {
			calls.Go(func() { assert.NoError(t, q.WaitCall(t.Context(), netip.Prefix{}, 0)) })
		}
		calls.Wait()
		assert.Equal(t, overloadTime, time.Since(start))
	})
}

// countTurns returns an overloaded queue, and the number of its turns so far.
func countTurns() (*Queue, *int) {
	turns := 0
	q := newOverloadedQueue()
	q.yield = func() {
		turns++
		time.Sleep(time.Second)
	}
	return q, &turns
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

// TestQueue_Reads: a turn includes the data that is ready, up to a limit,
// however small the reads are. Later data needs a turn of its own.
func TestQueue_Reads(t *testing.T) {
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

// TestQueue_BeforeHandshakes: the handshake of a client lets the open
// connections go first, for a limited time.
func TestQueue_BeforeHandshakes(t *testing.T) {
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
				open.Go(func() { reads.waitRead(t.Context(), busy) })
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
