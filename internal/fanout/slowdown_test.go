package fanout

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/state"
)

// oneCPU serves the crowds of a hub in fake time, one write after the other.
type oneCPU struct {
	t   *testing.T
	hub *Hub
	log testLog

	mu        sync.Mutex // guards the fields below
	writeTime time.Duration
	sendTimes map[uint64]time.Time // by the index of the event
	missing   int                  // deliveries
	seen      observation
}

// observation is what has happened during a load.
type observation struct {
	writing time.Duration
	longest map[uint64]time.Duration // wait of an event, by room
}

// newOneCPU gives the rooms 1, 2 and so on these numbers of subscribers. The
// test fails unless each of them gets each event once and in order.
func newOneCPU(t *testing.T, writeTime time.Duration, crowds ...int) *oneCPU {
	t.Helper()
	c := &oneCPU{t: t, hub: NewHub(), writeTime: writeTime, sendTimes: map[uint64]time.Time{}}
	for i, crowd := range crowds {
		for account := range uint64(crowd) {
			c.addSubscriber(account, uint64(i+1))
		}
	}

	c.hub.crowds.spares = 1 // so the queue starts no goroutine
	stop := make(chan struct{})
	go c.run(stop)
	t.Cleanup(func() {
		time.Sleep(10 * time.Second)
		close(stop)
		c.mu.Lock()
		defer c.mu.Unlock()
		assert.Equal(t, 0, c.missing, "missing deliveries")
	})
	return c
}

func (c *oneCPU) addSubscriber(account, room uint64) {
	s := subscribe(c.t, c.hub, state.Actor{Account: account}, room)
	var last uint64
	var resume func()
	resume = func() {
		for !s.Park(resume) {
			events, err := joinEvents(s.Next())
			if err != nil {
				c.t.Error(err)
				return
			}
			for _, e := range events {
				if e.Index <= last {
					c.t.Errorf("event %d has followed event %d", e.Index, last)
				}
				last = e.Index
			}
			time.Sleep(c.countWrite(events))
		}
	}
	resume()
}

// countWrite returns how long the write of some events takes.
func (c *oneCPU) countWrite(events []state.Event) time.Duration {
	if len(events) == 0 {
		return 0
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	oldest := events[0]
	c.seen.longest[oldest.Room] = max(c.seen.longest[oldest.Room], time.Since(c.sendTimes[oldest.Index]))
	c.seen.writing += c.writeTime
	c.missing -= len(events)
	return c.writeTime
}

func (c *oneCPU) run(stop <-chan struct{}) {
	q := &c.hub.crowds
	for {
		q.mu.Lock()
		waiting := q.waiting
		q.waiting = nil
		q.mu.Unlock()

		for _, f := range waiting {
			f.run()
		}
		if len(waiting) == 0 {
			select {
			case <-time.After(time.Millisecond):
			case <-stop:
				return
			}
		}
	}
}

func (c *oneCPU) setWriteTime(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.writeTime = d
}

// load sends 20 messages a second to each of some rooms.
func (c *oneCPU) load(d time.Duration, rooms ...uint64) observation {
	c.restartObservation()
	for end := time.Now().Add(d); time.Now().Before(end); {
		for _, room := range rooms {
			c.send(room)
			time.Sleep(50 * time.Millisecond / time.Duration(len(rooms)))
		}
	}
	return c.restartObservation()
}

func (c *oneCPU) send(room uint64) {
	e := c.log.messageSent(room, "")
	c.mu.Lock()
	c.sendTimes[e.Index] = time.Now()
	c.missing += len(c.hub.rooms[room])
	c.mu.Unlock()

	c.hub.Publish([]state.Event{e})
}

func (c *oneCPU) restartObservation() (past observation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	past = c.seen
	c.seen = observation{longest: map[uint64]time.Duration{}}
	return past
}

func assertAtMost(t *testing.T, limit, got time.Duration, what string) {
	t.Helper()
	if got > limit {
		t.Errorf("%s: got %v, want at most %v", what, got, limit)
	}
}

// TestSlowdown_Overload: with normal pauses, these rooms would need three CPUs.
func TestSlowdown_Overload(t *testing.T) {
	for name, tt := range map[string]struct {
		writeTime time.Duration
		crowds    []int
		rooms     []uint64
	}{
		"many rooms": {100 * time.Microsecond, []int{300, 300, 300, 300, 300}, []uint64{1, 2, 3, 4, 5}},
		"slow CPU":   {150 * time.Microsecond, []int{1000}, []uint64{1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newOneCPU(t, tt.writeTime, tt.crowds...)
				c.load(3*time.Second, tt.rooms...)

				overload := c.load(10*time.Second, tt.rooms...)
				assertAtMost(t, 6*time.Second, overload.writing, "time of the writes")
				assertAtMost(t, maxSlowedPause, overload.longest[1], "wait")
				assert.True(t, c.hub.Slowdown() > 2)

				c.setWriteTime(time.Microsecond)
				c.load(2*time.Second, 1)
				assert.Equal(t, 1, c.hub.Slowdown())
				normal := time.Duration(tt.crowds[0]) * pausePerSubscription
				assertAtMost(t, normal+5*time.Millisecond, c.load(time.Second, 1).longest[1], "wait after the overload")
			})
		})
	}
}

// TestSlowdown_Jitter: slowed pauses differ, and normal pauses do not.
func TestSlowdown_Jitter(t *testing.T) {
	const normal = 50 * time.Millisecond
	lengths := func(factor float64) []time.Duration {
		s := slowdown{factor: factor}
		var all []time.Duration
		for range 1000 {
			all = append(all, s.pauseLength(normal))
		}
		slices.Sort(all)
		return slices.Compact(all)
	}

	assert.Equal(t, []time.Duration{normal}, lengths(1))

	slowed := lengths(5)
	assert.True(t, slowed[0] >= 4*normal && slices.Max(slowed) <= 5*normal, "from %v to %v", slowed[0], slices.Max(slowed))
	assert.True(t, slices.Max(slowed)-slowed[0] > normal/2, "the jitter is too small")
}

// TestSlowdown_Limit: events wait for one pause and one round, however slow the
// CPU is. After a silence, nothing remains of the overload.
func TestSlowdown_Limit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const round = 900 * time.Millisecond
		c := newOneCPU(t, round/300, 300)
		assertAtMost(t, maxSlowedPause+round, c.load(time.Minute, 1).longest[1], "wait")

		time.Sleep(2 * time.Second)
		assert.Equal(t, 1, c.hub.Slowdown())
		c.setWriteTime(time.Microsecond)
		assertAtMost(t, 20*time.Millisecond, c.load(time.Second, 1).longest[1], "wait after the silence")
	})
}

// TestSlowdown_LargeRoomRecovers: a large room takes most of its pause even without
// an overload. That must not keep the node slow after one.
func TestSlowdown_LargeRoomRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newOneCPU(t, 150*time.Microsecond, 5000)
		c.load(4*time.Second, 1)
		assert.True(t, c.hub.Slowdown() > 2)

		c.setWriteTime(40 * time.Microsecond)
		c.load(2*time.Second, 1)
		assert.Equal(t, 1, c.hub.Slowdown())
	})
}

// TestSlowdown_CalmRoom: a room that takes more than half of the time needs no
// slowdown, and a smaller room does not wait for its rounds.
func TestSlowdown_CalmRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newOneCPU(t, 25*time.Microsecond, 5000, MinCrowd)
		for range 5 {
			seen := c.load(time.Second, 1, 2)
			assert.Equal(t, 1, c.hub.Slowdown())
			assertAtMost(t, 270*time.Millisecond, seen.longest[1], "wait in the large room")
			assertAtMost(t, 20*time.Millisecond, seen.longest[2], "wait in the smaller room")
		}
	})
}
