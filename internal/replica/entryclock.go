package replica

import (
	"sync"
	"time"
)

// maxClockError is the largest accepted difference between the wall clock and
// the clocks that it is compared with.
const maxClockError = 5 * time.Minute

// entryClock provides the timestamps of log entries. The state uses the latest
// timestamp of all entries so far, which never decreases, and sessions expire
// by it. A wall clock in the future would therefore end all sessions
// permanently. entryClock uses the wall clock only while it agrees with the
// monotonic clock, which begins at the time of the last call of set.
type entryClock struct {
	wallTime func() time.Time     // returns the wall clock
	elapsed  func() time.Duration // returns the monotonic time since newEntryClock

	mu    sync.Mutex // guards start
	start time.Time  // time at newEntryClock
}

func newEntryClock(wall func() time.Time, elapsed func() time.Duration) *entryClock {
	return &entryClock{wallTime: wall, elapsed: elapsed, start: wall()}
}

// newSystemClock returns an entryClock that uses the clocks of this machine.
// wall replaces the wall clock unless it is nil.
func newSystemClock(wall func() time.Time) *entryClock {
	if wall == nil {
		wall = func() time.Time { return time.Now().Round(0) }
	}
	start := time.Now()
	return newEntryClock(wall, func() time.Duration { return time.Since(start) })
}

// set sets the time, which other machines have confirmed.
func (c *entryClock) set(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.start = now.Add(-c.elapsed())
}

// now returns the wall clock, and the time for a new entry. They differ only if
// the wall clock is wrong.
func (c *entryClock) now() (wall, entries time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wall, entries = c.wallTime(), c.start.Add(c.elapsed())
	if wall.Sub(entries).Abs() <= maxClockError {
		return wall, wall
	}
	return wall, entries
}

// unixMilli returns the timestamp for a new entry, in milliseconds since 1970.
func (c *entryClock) unixMilli() int64 {
	_, entries := c.now()
	return entries.UnixMilli()
}

// wallError returns how far the wall clock is ahead, or 0 while it is used.
func (c *entryClock) wallError() time.Duration {
	wall, entries := c.now()
	return wall.Sub(entries)
}
