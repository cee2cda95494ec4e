package connlimit

import (
	"context"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
)

// fakeQueue is overloaded until it is told otherwise. It gives one turn at a
// time, and counts them.
type fakeQueue struct {
	overload.Queue
	turnTime time.Duration
	slot     *limit.FairQueue[netip.Prefix]
	turns    atomic.Int64
	isIdle   atomic.Bool
}

func newFakeQueue(turnTime time.Duration) *fakeQueue {
	return &fakeQueue{turnTime: turnTime, slot: limit.NewFairQueue[netip.Prefix](1, 1, math.MaxInt)}
}

func (q *fakeQueue) IsOverloaded() bool { return !q.isIdle.Load() }

func (q *fakeQueue) WaitRead(ctx context.Context, from netip.Prefix) {
	if q.isIdle.Load() {
		return
	}
	_ = q.slot.Do(ctx, from, func() error { // fails only with ctx
		q.turns.Add(1)
		time.Sleep(q.turnTime)
		return nil
	})
}

// TestQueue_Nodes: a client's connection waits only during an overload, and that
// of a node not at all.
func TestQueue_Nodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		q := newFakeQueue(time.Second)
		read := func(isNode bool) time.Duration {
			c := newCountedConn(&fakeConn{}, netip.Prefix{}, q, func() {})
			defer c.stopCounting()
			if isNode {
				ExemptConn(c.LocalAddr())
			}

			start := time.Now()
			_, _ = c.Read(make([]byte, 1)) // cannot fail
			return time.Since(start)
		}

		assert.Equal(t, time.Second, read(false))
		assert.Zero(t, read(true))
		q.isIdle.Store(true)
		assert.Zero(t, read(false))
	})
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
			q := newFakeQueue(time.Second)
			c := newCountedConn(&pausingConn{pause: pause}, netip.Prefix{}, q, func() {})
			defer c.stopCounting()

			for range 3 * readsPerTurn {
				_, _ = c.Read(make([]byte, readSize)) // cannot fail
			}
			assert.Equal(t, want, int(q.turns.Load()), "with pauses of %v", pause)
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
			reads := newFakeQueue(time.Millisecond)
			var open sync.WaitGroup
			defer open.Wait()
			for range tt.reads {
				open.Go(func() { reads.WaitRead(t.Context(), busy) })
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
