package handler

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
)

// leaderlessReplica learns nothing from a leader. If it knows one, its disk hangs.
type leaderlessReplica struct {
	Replica
	leader string
}

func (r leaderlessReplica) HasWorkingLeader() bool { return r.leader != "" }

func (leaderlessReplica) LeaderlessFor() time.Duration { return time.Second }

// An overloaded node without a leader has its clients wait, but not forever.
func TestStall_Overloaded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.options.Queue = overload.NewTestQueue(func() {})
		h.options.Stall = func() error { return chaterr.ErrNoLeader }
		h.options.Replica = leaderlessReplica{Replica: h.options.Replica}
		h.UpdateHealth(false, false)
		assert.NoError(t, h.checkStall(t.Context()))
		assert.True(t, h.electing.Load())

		time.Sleep(overloadedStallTime)
		h.UpdateHealth(false, false)
		assert.False(t, h.electing.Load())
		assert.IsError(t, h.checkStall(t.Context()), chaterr.ErrNoLeader)
	})
}

// The other nodes have a leader, so the changes must not wait for this one.
func TestStall_HangingDiskIsNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.options.Queue = overload.NewTestQueue(func() {})
		h.options.Stall = func() error { return chaterr.ErrNoLeader }
		h.options.Replica = leaderlessReplica{Replica: h.options.Replica, leader: "other"}
		h.UpdateHealth(false, false)
		assert.False(t, h.electing.Load())
	})
}

func TestSubscribe_OwnQueue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		var callTurns, subscribeTurns atomic.Int64
		h.options.Queue = overload.NewTestQueue(func() { callTurns.Add(1) })
		h.options.SubscribeQueue = overload.NewTestQueue(func() { subscribeTurns.Add(1) })

		h.mustSubscribe(bob, "")
		assert.Equal(t, 0, callTurns.Load())
		assert.Equal(t, 1, subscribeTurns.Load())
	})
}

// A stream tells of the beginning and the end of an election at once. But a node
// that elects gets no new entries, so it does not wait for a newer cursor.
func TestSubscribe_Election(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		bob := h.newUser("bob")
		stream, _ := h.mustSubscribe(bob, "")
		opened := time.Now()
		time.Sleep(minStreamTime)
		announce := func(isElecting bool) {
			t.Helper()
			start := time.Now()
			h.options.IsElecting = func() bool { return isElecting }
			h.UpdateHealth(false, false)
			frame := must.Get(stream.Recv())
			assert.Equal(t, isElecting, frame.Electing)
			assert.Zero(t, time.Since(start))
		}

		announce(true)
		assert.IsError(t, h.waitApplied(t.Context(), h.options.Replica.Applied()+1), errStalled)
		announce(false)

		// The heartbeats of different streams stay apart.
		must.Get(stream.Recv())
		assert.True(t, time.Since(opened) <= heartbeatInterval, "the election has moved the heartbeat")
	})
}

// After an election, each stream of an overloaded node takes a turn in the queue
// before it lets its client send.
func TestSubscribe_LeaderInTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const turn = 100 * time.Millisecond
		h := newTestHost(t, zap.NewNop())
		h.options.IsElecting = func() bool { return true }
		h.UpdateHealth(false, false)

		var announced atomic.Int64
		for _, name := range []string{"ann", "bob", "cy"} {
			stream, _ := h.mustSubscribe(h.newUser(name), "")
			go func() {
				for frame, err := stream.Recv(); err == nil; frame, err = stream.Recv() {
					if !frame.Electing {
						announced.Add(1)
						return
					}
				}
			}()
		}
		synctest.Wait()

		h.options.Queue = overload.NewTestQueue(func() { time.Sleep(turn) })
		h.options.IsElecting = func() bool { return false }
		h.UpdateHealth(false, false)
		for want := range int64(4) {
			synctest.Wait()
			assert.Equal(t, want, announced.Load())
			time.Sleep(turn)
		}
	})
}

// Many streams share their turns, and none waits for longer than a heartbeat.
func TestAnnounceLeader_Limits(t *testing.T) {
	for _, turn := range []time.Duration{time.Millisecond, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			h.options.Queue = overload.NewTestQueue(func() { time.Sleep(turn) })
			var woken atomic.Int64
			const streams = 4 * maxAnnouncementTurns
			for account := range uint64(streams) {
				sub := h.options.Hub.Subscribe(state.Actor{Account: account + 1, Session: 1})
				defer sub.Close()
				sub.Park(func() { woken.Add(1) })
			}

			start := time.Now()
			h.announceLeader()
			synctest.Wait()
			assert.Equal(t, streams, woken.Load())
			limit := min(maxAnnouncementTurns*turn, heartbeatInterval+turn) // a turn that has begun also ends
			assert.True(t, time.Since(start) <= limit, "it took %v", time.Since(start))
		})
	}
}
