package fanout

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/state"
)

// subscribeCrowd subscribes the accounts 1 to n, and returns the subscription of
// the last one. The others never read.
func subscribeCrowd(t *testing.T, h *Hub, n uint64, rooms ...uint64) (last *Subscription) {
	t.Helper()
	for i := range n {
		last = subscribe(t, h, state.Actor{Account: i + 1}, rooms...)
	}
	return last
}

// delayOf publishes events one by one, and returns how long a subscription waits
// until it receives them all together.
func delayOf(t *testing.T, s *Subscription, events ...state.Event) time.Duration {
	t.Helper()
	start := time.Now()
	for _, e := range events {
		s.hub.Publish([]state.Event{e})
	}

	got, err := joinEvents(s.Next())
	assert.NoError(t, err)
	assert.Equal(t, events, got)
	return time.Since(start)
}

func TestPause_Length(t *testing.T) {
	for crowd, want := range map[uint64]time.Duration{
		199:    0,
		200:    10 * time.Millisecond,
		5000:   250 * time.Millisecond,
		15_000: 500 * time.Millisecond,
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &testLog{}
			s := subscribeCrowd(t, NewHub(), crowd, 7)

			assert.Equal(t, 0, delayOf(t, s, l.messageSent(7, "first")))
			assert.Equal(t, want, delayOf(t, s, l.messageSent(7, "a"), l.messageSent(7, "b")))
			assert.Equal(t, want, delayOf(t, s, l.messageSent(7, "c")))

			time.Sleep(time.Second)
			assert.Equal(t, 0, delayOf(t, s, l.messageSent(7, "after a silence")))
		})
	}
}

// TestPause_Exceptions: these events do not wait, and take the waiting ones
// along.
func TestPause_Exceptions(t *testing.T) {
	for name, e := range map[string]state.Event{
		"other room":    {Kind: state.MessageSent, Room: 8},
		"private event": {Kind: state.MarkerMoved, Room: 7, Account: MinCrowd},
		"removal":       {Kind: state.MemberChanged, Room: 7, Account: MinCrowd, Object: state.Member{}},
		"deleted room":  {Kind: state.RoomChanged, Room: 7, Object: state.Room{DeleteTimeMS: 1}},
		"filling queue": {Kind: state.MessageSent, Room: 7, Text: string(make([]byte, maxQueuedBytes/2))},
	} {
		synctest.Test(t, func(t *testing.T) {
			l := &testLog{}
			s := subscribeCrowd(t, NewHub(), MinCrowd, 7, 8)
			delayOf(t, s, l.messageSent(7, "starts the pause"))

			assert.Equal(t, 0, delayOf(t, s, l.messageSent(7, "waits"), l.withPosition(e)), name)
		})
	}
}

// TestPause_OtherRoomOvertakes: a small room is served while a crowd still waits
// for a CPU, also if the crowd's queues fill up, and for a member of that crowd.
func TestPause_OtherRoomOvertakes(t *testing.T) {
	for name, text := range map[string]string{"round": "a", "flood": string(make([]byte, maxQueuedBytes/2))} {
		synctest.Test(t, func(t *testing.T) {
			l := &testLog{}
			h := NewHub()
			var isCrowdServed, isOtherServed bool
			subscribeCrowd(t, h, MinCrowd, 7).Park(func() { isCrowdServed = true })
			subscribe(t, h, state.Actor{Account: 1000}, 7, 8).Park(func() { isOtherServed = true })

			h.crowds.spares = 1 // which gets no CPU
			h.Publish([]state.Event{l.messageSent(7, text)})
			synctest.Wait()
			h.Publish([]state.Event{l.messageSent(8, "b")})
			synctest.Wait()
			assert.True(t, isOtherServed, name)
			assert.False(t, isCrowdServed, name)

			h.crowds.run()
			synctest.Wait()
			assert.True(t, isCrowdServed, name)
		})
	}
}

// TestPause_StuckSubscriber: a subscriber that is blocked in a write changes
// nothing for the others, also while its queue fills up and overflows.
func TestPause_StuckSubscriber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &testLog{}
		h := NewHub()
		s := subscribeCrowd(t, h, MinCrowd-1, 7)
		subscribe(t, h, state.Actor{Account: 1000}, 7).Park(func() { <-t.Context().Done() })
		delayOf(t, s, l.messageSent(7, "starts the pause"))

		for range maxQueuedEvents + 10 {
			assert.Equal(t, 10*time.Millisecond, delayOf(t, s, l.messageSent(7, "a")))
		}
		assert.Equal(t, 1, h.Slowdown())
	})
}

// TestPause_ShrunkenRoom: a room stops pausing when its crowd has left.
func TestPause_ShrunkenRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := &testLog{}
		h := NewHub()
		s := subscribeCrowd(t, h, MinCrowd-1, 7)
		leaving := subscribe(t, h, state.Actor{Account: 1000}, 7)
		delayOf(t, s, l.messageSent(7, "starts the pause"))
		synctest.Wait()

		waiting := l.messageSent(7, "waits")
		h.Publish([]state.Event{waiting})
		leaving.Close()
		start := time.Now()
		next := l.messageSent(7, "does not wait")
		h.Publish([]state.Event{next})

		got, err := joinEvents(s.Next())
		assert.NoError(t, err)
		assert.Equal(t, []state.Event{waiting, next}, got)
		assert.Equal(t, 0, time.Since(start))
	})
}
