// Package clock provides the time of a cluster. Log entries carry this time,
// and sessions, messages and the events of sinks expire by it.
//
// The wall clock of one machine is not good enough for that. The time of the
// log never goes back, and a deletion cannot be undone, so a leader whose clock
// is years ahead would end all sessions and delete all messages that have a
// retention. The cluster time is therefore the latest time that the clocks of a
// majority of the voters have reached. The leader measures it at its election
// and every minute, and advances it with its monotonic clock. The other nodes
// learn it from the leader. DESIGN.md goes through the cases.
package clock

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// measureInterval is the time between two measurements.
	measureInterval = time.Minute

	// askTimeout is how long a follower waits for the time of the leader, at
	// least.
	askTimeout = 2 * time.Second

	// The only voter of a cluster cannot tell a wrong clock from a long pause.
	// After a pause of more than maxStartGap, nothing more expires for
	// expiryDelay, so that NTP or an operator can correct the clock.
	maxStartGap = 24 * time.Hour
	expiryDelay = time.Hour

	// minJump is the jump of the wall clock that causes a measurement at once.
	minJump = 10 * time.Second

	// maxSleep is the longest jump of the wall clock that counts as a sleep of
	// the machine. A longer one could end all sessions.
	maxSleep = 14 * 24 * time.Hour

	// maxHarmlessLag is how far the time in an operation ID may be behind. It is
	// half of the time after which the state rejects the ID.
	maxHarmlessLag = 12 * time.Hour
)

// Raft tells a [Clock] which node leads, and which servers vote.
type Raft interface {
	Leading() bool
	Leader() (nodeID string)
	Term() uint64
	Servers() (servers []nodeinfo.Server, version uint64, err error)
}

// Store keeps one time across restarts; see [Clock.ExpiryTime]. The time is in
// milliseconds since 1970, and 0 if there is none.
type Store interface {
	ExpiryLimitMS() int64
	SetExpiryLimitMS(ms int64) error
}

// Options configure a [Clock]. All fields are required, except Wall.
type Options struct {
	NodeID, ServerID string
	Raft             Raft
	Store            Store
	Logger           *zap.Logger

	// Wall returns the wall clock. nil means that of this machine.
	Wall func() time.Time

	// Probe returns the description of another node, with its clocks.
	Probe func(ctx context.Context, id, addr string) (nodeinfo.Info, error)

	// Heartbeat is raft's heartbeat timeout. A voter has twice this time to
	// report its clock.
	Heartbeat time.Duration

	// LogTimeMS returns the time of the newest log entry that the node has
	// applied. StartLogTimeMS is the time of the last entry on its disk at its
	// start. Both are in milliseconds since 1970, and 0 without an entry.
	LogTimeMS      func() int64
	StartLogTimeMS int64
}

// Clock is the time of the cluster as one node knows it. Until the node has
// measured that time or learned it from the leader, it counts from the wall
// clock of its start. A Clock is safe for concurrent use.
type Clock struct {
	options   Options
	start     atomic.Pointer[pause] // the one before the node has started
	lastPause atomic.Pointer[pause] // start, or a later sleep
	measuring chan struct{}         // one slot; held during a measurement

	mu   sync.Mutex // guards last
	last measurement
}

// pause is a time that the monotonic clock has not counted, because the node was
// stopped or its machine slept.
type pause struct {
	end      time.Time // monotonic
	beforeMS int64     // the last known time before it
}

// measurement is the time of the cluster at one moment.
type measurement struct {
	time time.Time // of the cluster
	wall time.Time // of this machine
	at   time.Time // monotonic time of the moment
	term uint64    // in which this node was the leader, or 0

	// followedTerm is the term in which the leader has told this time, or 0.
	followedTerm uint64

	// expiryLag is how far the time for expiry is behind; see reachedTime.
	expiryLag time.Duration
}

// now returns the time of the cluster, advanced by the monotonic clock.
func (m measurement) now() time.Time { return m.time.Add(time.Since(m.at)) }

// jump returns how far the wall clock has jumped since the measurement. The
// monotonic clock stands still while a machine sleeps, and then such a jump is
// the only sign that time has passed.
func (m measurement) jump(wall time.Time) time.Duration {
	return wall.Sub(m.wall.Add(time.Since(m.at)))
}

// New returns a clock that begins with the wall clock.
func New(o Options) *Clock {
	read := o.Wall
	if read == nil {
		read = time.Now
	}
	o.Wall = func() time.Time { return read().Round(0) } // without the monotonic reading
	if ms := o.Store.ExpiryLimitMS(); ms != 0 {
		// The node was stopped during expiryDelay. The entries since then have
		// the unconfirmed time.
		o.StartLogTimeMS = ms
	}

	now := time.Now()
	wall := o.Wall()
	c := &Clock{
		options:   o,
		measuring: make(chan struct{}, 1),
		last:      measurement{time: wall, wall: wall, at: now},
	}
	c.Restart(o.StartLogTimeMS)
	return c
}

// Restart makes the clock behave as if the node had just started with a log
// that ends at a time. Call it after a restore, before raft starts.
func (c *Clock) Restart(logTimeMS int64) {
	if logTimeMS == 0 { // a node without a log has had no pause
		logTimeMS = c.Wall().UnixMilli()
	}

	p := &pause{end: time.Now(), beforeMS: logTimeMS}
	c.start.Store(p)
	c.lastPause.Store(p)
}

func (c *Clock) timeBeforePause() time.Time { return time.UnixMilli(c.lastPause.Load().beforeMS) }

// Run keeps the time up to date until ctx ends. It also logs when the wall clock
// departs from the time of the cluster.
func (c *Clock) Run(ctx context.Context) {
	wasWrong := false
	for range wait.Ticks(ctx, wait.CheckInterval) {
		// After a failure, the last measurement stays valid, and the next tick
		// tries again.
		if err := c.Sync(ctx); err != nil {
			continue
		}
		if c.options.Raft.Leading() && time.Since(c.lastMeasurement().at) >= measureInterval {
			c.measuring <- struct{}{}
			_ = c.measure(ctx, false)
			<-c.measuring
		}

		ahead := c.Wall().Sub(c.Now())
		isWrong := ahead.Abs() > nodeinfo.MaxClockError
		if isWrong && !wasWrong {
			c.options.Logger.Warn("wall clock differs from the time of the cluster", zap.Duration("ahead", ahead))
		}
		wasWrong = isWrong
	}
}

// Sync makes sure that this node knows the time of the cluster in the current
// term, whether it leads or follows. It fails if no leader knows that time.
func (c *Clock) Sync(ctx context.Context) error {
	if c.options.Raft.Leading() {
		return c.Confirm(ctx)
	}

	last := c.lastMeasurement()
	isRecent := time.Since(last.at) < measureInterval && !c.hasJumped(last)
	if isRecent && last.followedTerm == c.options.Raft.Term() {
		return nil
	}
	return c.askLeader(ctx)
}

// Confirm measures the time, unless this node has already done so as the leader
// of the current term, and has not slept since. A leader must not write
// [Clock.Now] to the log before Confirm has succeeded. It fails with
// [chaterr.ErrNoLeader] if this node is not the leader, or if no majority of the
// voters has reported its clocks in this term.
func (c *Clock) Confirm(ctx context.Context) error {
	if !c.options.Raft.Leading() {
		return chaterr.ErrNoLeader
	}
	if c.isMeasured() {
		return nil
	}

	c.measuring <- struct{}{}
	defer func() { <-c.measuring }()
	if c.isMeasured() {
		return nil
	}

	err := c.measure(ctx, true)
	if c.lastMeasurement().term == c.options.Raft.Term() {
		return nil // after a failure, the time is at worst too early
	}
	return err
}

// isMeasured reports whether this node has measured the time as the leader of
// the current term, and its wall clock has not jumped since.
func (c *Clock) isMeasured() bool {
	last := c.lastMeasurement()
	return last.term == c.options.Raft.Term() && !c.hasJumped(last)
}

// hasJumped reports whether the wall clock has jumped since a measurement.
func (c *Clock) hasJumped(m measurement) bool { return m.jump(c.Wall()).Abs() > minJump }

// Now returns the time of the cluster. It does not block.
func (c *Clock) Now() time.Time { return c.lastMeasurement().now() }

// LeaderTime returns the time that followers may adopt. It is zero unless this
// node leads and has measured it. LeaderTime does not block.
func (c *Clock) LeaderTime() time.Time {
	if !c.options.Raft.Leading() || !c.isMeasured() {
		return time.Time{}
	}
	return c.Now()
}

// CommandTime returns the time for operation IDs and for clients. It is
// [Clock.Now], unless the state would reject an ID with that time as too old. It
// does not block.
func (c *Clock) CommandTime() time.Time {
	last := c.lastMeasurement()
	now := last.now()

	// The first call after a long sleep may come before the next measurement.
	if jump := last.jump(c.Wall()); jump > maxHarmlessLag && jump <= maxSleep {
		now = now.Add(jump)
	}

	// A log that is ahead stands still, and a client that adopted its time would
	// soon overtake it. So come only as close to the log as an ID needs.
	logTime := time.UnixMilli(c.options.LogTimeMS())
	return later(now, logTime.Add(-maxHarmlessLag))
}

// Wall returns the wall clock of this machine.
func (c *Clock) Wall() time.Time { return c.options.Wall() }

// ExpiryTime returns the time by which the leader decides that data has
// expired. Its errors are those of [Clock.Confirm].
//
// The result is [Clock.Now], except in two cases of doubt, because a deletion
// cannot be undone:
//
//   - If no majority of the clocks agrees, Now ignores clocks that seem to have
//     gone back. For expiry, these clocks count.
//   - If the only voter was stopped or has slept for more than a day, the time
//     is unconfirmed. The result is then the time before that pause for an hour.
//     Another pause begins the hour again.
func (c *Clock) ExpiryTime(ctx context.Context) (time.Time, error) {
	if err := c.Confirm(ctx); err != nil {
		return time.Time{}, err
	}

	last := c.lastMeasurement()
	now := last.now().Add(-last.expiryLag)
	if c.isUnconfirmed(now) {
		return c.timeBeforePause(), nil
	}
	return now, nil
}

// isUnconfirmed reports whether the time now is unconfirmed; see
// [Clock.ExpiryTime].
func (c *Clock) isUnconfirmed(now time.Time) bool {
	p := c.lastPause.Load()
	isRecent := time.Since(p.end) < expiryDelay
	if !isRecent || now.Sub(time.UnixMilli(p.beforeMS)) <= maxStartGap {
		return false
	}
	_, voters := c.otherVoters()
	return voters <= 1
}

// Findings returns LOG_TIME_AHEAD and CLOCK_UNCONFIRMED. Only the leader has
// findings. Package membership reports CLOCK_WRONG, because it also knows the
// clocks of non-voters. Findings does not block.
func (c *Clock) Findings() (findings []cluster.Finding) {
	if !c.options.Raft.Leading() {
		return nil
	}

	id := c.options.NodeID
	now := c.Now()
	logTime := time.UnixMilli(c.options.LogTimeMS())
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }

	if logTime.Sub(now) > 2*nodeinfo.MaxClockError { // two leaders may err in opposite directions
		findings = append(findings, finding.Critical(cluster.LogTimeAhead, "",
			fmt.Sprintf("the log's time is %s, but the clock of %s shows %s: "+
				"new messages get the time of the log, and changes can fail", format(logTime), id, format(now)),
			"correct the clocks; if they are right, wait until that time, or stop the clients, write a backup, "+
				"stop all nodes, and restore the backup with the time reset"))
	}
	if c.isUnconfirmed(now) {
		findings = append(findings, finding.Warning(cluster.ClockUnconfirmed, id,
			fmt.Sprintf("the clock of %s shows %s, but showed %s before its start or sleep: "+
				"expired data is deleted only after an hour", id, format(now), format(c.timeBeforePause())),
			"if the clock is wrong, correct it within this hour; otherwise do nothing"))
	}
	return findings
}

func (c *Clock) lastMeasurement() measurement {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.last
}
