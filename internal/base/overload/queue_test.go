package overload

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
// another address waits little.
func TestQueue(t *testing.T) {
	const slow = 4 * maxSchedulerDelay
	for _, round := range []time.Duration{time.Millisecond, slow} {
		synctest.Test(t, func(t *testing.T) {
			turns := newQueue(nil)
			turns.turns = limit.NewFairQueue[netip.Prefix](2, 2, 100)
			turns.yield = func() { time.Sleep(round) }
			read := func(network string) time.Duration {
				start := time.Now()
				turns.WaitRead(t.Context(), netip.MustParsePrefix(network))
				return time.Since(start)
			}

			read("10.0.0.1/32")
			time.Sleep(slow / 2)

			start := time.Now()
			var flood sync.WaitGroup
			for range 20 {
				flood.Go(func() { read("10.0.0.1/32") })
			}
			synctest.Wait()
			user := read("10.0.0.3/32")
			flood.Wait()
			all := time.Since(start)
			wasQueued := all >= 10*round
			if user > 2*round || wasQueued != (round == slow) {
				t.Errorf("rounds of %v: a user waits %v, and 20 connections %v", round, user, all)
			}

			time.Sleep(overloadTime + round)
			if d := read("10.0.0.1/32"); d > 0 {
				t.Errorf("after the overload, a connection waits %v", d)
			}
			time.Sleep(2 * round) // for the last probe
		})
	}
}

// A node whose clients wait for an election asks seldom. A slow measurement
// counts even if nobody has asked while it ran.
func TestQueue_RareCalls(t *testing.T) {
	for _, round := range []time.Duration{maxSchedulerDelay / 2, 2 * maxSchedulerDelay} {
		synctest.Test(t, func(t *testing.T) {
			q := newQueue(nil)
			q.yield = func() { time.Sleep(round) }

			assert.False(t, q.IsOverloaded())
			time.Sleep(overloadTime / 2)
			assert.Equal(t, round > maxSchedulerDelay, q.IsOverloaded())

			time.Sleep(round + overloadTime)
			assert.False(t, q.IsOverloaded())
			time.Sleep(round) // for the last probe
		})
	}
}

// newOverloadedQueue returns a queue that gives one turn each millisecond.
func newOverloadedQueue() *queue {
	q := NewTestQueue(func() { time.Sleep(time.Millisecond) }).(*queue)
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
			q.free = newQueue(nil).free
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

func (r lateReplica) HasWorkingLeader() bool { return r.hasLeader || !time.Now().Before(r.until) }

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
			q := NewTestQueue(func() {}).(*queue)
			measure := func(wait func()) time.Duration {
				time.Sleep(2 * maxSchedulerDelay)
				start := time.Now()
				q.replica = lateReplica{tt.hasLeader, start.Add(tt.late)}
				wait()
				return time.Since(start)
			}

			assert.Equal(t, tt.call, measure(func() { assert.NoError(t, q.WaitCall(t.Context(), netip.Prefix{}, 0)) }), name)
			assert.Equal(t, tt.read, measure(func() { q.WaitRead(t.Context(), netip.Prefix{}) }), name)
		})
	}
}

// TestQueue_LateStreams: turns pause for a limited time while the streams of the
// node wait for a CPU.
func TestQueue_LateStreams(t *testing.T) {
	for late, want := range map[time.Duration]time.Duration{0: 0, maxPause / 5: maxPause / 5, time.Hour: maxPause} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			q := NewQueue(nil, func() bool { return time.Since(start) < late }).(*queue)
			q.overloadedUntil = start.Add(overloadTime)

			q.WaitRead(t.Context(), netip.Prefix{})
			assert.Equal(t, want, time.Since(start))
		})
	}
}

// TestQueue_PauseEndsWithOverload: on a node without a quorum, the waiting calls
// no longer pause once the CPUs are idle.
func TestQueue_PauseEndsWithOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		q := newQueue(lateReplica{until: start.Add(time.Hour)})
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
func countTurns() (*queue, *int) {
	turns := 0
	q := newOverloadedQueue()
	q.yield = func() {
		turns++
		time.Sleep(time.Second)
	}
	return q, &turns
}
