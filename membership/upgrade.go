package membership

import (
	"context"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// A new feature level has protections that must not depend on an operator, but it
// ends the possibility of a rollback. So the leader raises the level when all
// servers have supported it for rollbackPeriod. The old version must still be able
// to apply the log, so the start of that period cannot be in the state. Each node
// keeps it instead, and the latest start wins. DESIGN.md has the rules.

// rollbackPeriod is how long an upgraded cluster keeps its feature level.
const rollbackPeriod = 3 * 24 * time.Hour

// UpgradeStore keeps the start of the rollback period through restarts.
type UpgradeStore interface {
	// SupportedSince returns the time since which all servers have supported a
	// level. It is zero if none is stored, or if another version has run since.
	SupportedSince(level uint32) time.Time

	// SetSupportedSince stores the result of SupportedSince. It is called every
	// second, and should write only if necessary.
	SetSupportedSince(level uint32, since time.Time) error
}

// period is what a node knows about the rollback period. It is safe for concurrent
// use.
type period struct {
	mu        sync.Mutex // guards the fields below
	since     time.Time  // in cluster time; zero if the period has not begun
	learnedAt time.Time  // when this process has learned of that start; monotonic

	// mayInherit is true for a node with a new data directory. It has never run an
	// older version, so it continues the period of its cluster.
	mayInherit bool
}

func (p *period) start() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.since
}

// update takes what other servers have reported, at the cluster time now. level is
// the level that this node supports.
func (p *period) update(level uint32, now time.Time, others []nodeinfo.Info, isLeader bool) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if slices.ContainsFunc(others, func(n nodeinfo.Info) bool { return n.Level < level }) {
		p.since = time.Time{}
		p.mayInherit = false
		return
	}

	if p.since.IsZero() && !p.mayInherit {
		p.advance(now)
	}
	for _, n := range others {
		p.advance(n.SupportedSince)
	}
	if p.since.IsZero() && isLeader {
		p.advance(now)
	}
}

// advance moves the start forward. The caller holds p.mu.
func (p *period) advance(since time.Time) {
	if since = since.Truncate(time.Millisecond); since.After(p.since) { // as other nodes get it
		p.since = since
		p.learnedAt = time.Now()
	}
}

// adopt takes a stored start, unless this process has seen one.
func (p *period) adopt(since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() && p.mayInherit {
		p.advance(since)
	}
}

// skip keeps a jump of the clock from counting.
func (p *period) skip(jump time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.since.IsZero() {
		p.since = p.since.Add(jump).Truncate(time.Millisecond)
	}
}

// end returns when the period ends, or zero, at the cluster time now. A start from
// a clock in the future delays that by at most the uptime of this process.
func (p *period) end(now time.Time) time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.since.IsZero() {
		return time.Time{}
	}

	elapsed := max(now.Sub(p.since), time.Since(p.learnedAt))
	return now.Add(rollbackPeriod - elapsed).Round(time.Second).UTC()
}

// loadPeriod runs before the goroutines of the Membership start.
func (m *Membership) loadPeriod() {
	m.period.mayInherit = true
	m.period.adopt(m.options.Upgrade.SupportedSince(m.options.Self.Level))
	m.period.mayInherit = m.options.Store.Cluster().ID == ""
}

// isUpgrading reports whether the cluster lacks a level that this node supports.
func (m *Membership) isUpgrading() bool { return m.options.Raft.Level() < m.options.Self.Level }

// followPeriod takes the response of the leader.
func (m *Membership) followPeriod(leader nodeinfo.Info) {
	if m.isUpgrading() && !leader.LeaderTime.IsZero() {
		m.period.update(m.options.Self.Level, leader.LeaderTime, []nodeinfo.Info{leader}, false)
	}
}

// upgradeLoop runs until the cluster has the level of this node.
func (m *Membership) upgradeLoop() {
	u := upgrader{Membership: m}
	for m.isUpgrading() && wait.Sleep(m.ctx, updateInterval) {
		err := u.step()
		if err != nil && m.ctx.Err() == nil && err.Error() != u.lastError {
			u.lastError = err.Error()
			m.log.Warn("cannot complete the upgrade yet", zap.Error(err))
		}
	}
}

// upgrader has the variables of upgradeLoop.
type upgrader struct {
	*Membership
	lastTime  time.Time // the cluster time of the last step as the leader, or zero
	lastStep  time.Time // monotonic
	announced time.Time // the last date in the log
	lastError string
}

func (u *upgrader) step() error {
	if !u.options.Raft.Formed() || !u.isUpgrading() {
		return nil
	}

	// A restore stores the start that the previous owner of the bucket had.
	level := u.options.Self.Level
	u.period.adopt(u.options.Upgrade.SupportedSince(level))

	isAgreed := u.lead()
	if err := u.options.Upgrade.SetSupportedSince(level, u.period.start()); err != nil || !isAgreed {
		return err
	}
	return u.raiseIfDue()
}

// lead updates the period from the leader's calls. It reports whether this node
// leads, and all servers support its level and know the period.
func (u *upgrader) lead() (isAgreed bool) {
	contacts := u.currentContacts()
	if len(contacts) == 0 || !u.options.Raft.Leading() {
		u.lastTime = time.Time{}
		return false
	}
	if u.options.LeaderTime().IsZero() {
		return false
	}

	now := u.options.CommandTime()
	if jump := now.Sub(u.lastTime) - time.Since(u.lastStep); !u.lastTime.IsZero() && jump > nodeinfo.MaxClockError {
		u.period.skip(jump)
	}
	u.lastTime = now
	u.lastStep = time.Now()

	var responses []nodeinfo.Info
	for _, c := range contacts {
		if c.unanswered == 0 {
			responses = append(responses, c.info)
		}
	}
	u.period.update(u.options.Self.Level, now, responses, true)

	servers, _, _ := u.options.Raft.Servers() // none after raft was shut down
	lacksPeriod := func(n nodeinfo.Info) bool { return n.SupportedSince.IsZero() }
	return u.pendingLevel(servers, contacts) == u.options.Self.Level && !slices.ContainsFunc(responses, lacksPeriod)
}

// raiseIfDue logs the end of the period, and raises the level after it.
func (u *upgrader) raiseIfDue() error {
	level := u.options.Self.Level
	end := u.period.end(u.lastTime)
	if end.Sub(u.announced).Abs() > nodeinfo.MaxClockError {
		u.announced = end
		u.log.Warn("all servers support a new feature level; you can roll back until the cluster rises to it",
			zap.Uint32("level", level), zap.Time("rises", end))
	}
	if end.IsZero() || end.After(u.lastTime) {
		return nil
	}

	ctx, cancel := context.WithTimeout(u.ctx, callTimeout)
	defer cancel()
	confirmed, err := u.options.ConfirmedTime(ctx)
	if err != nil || u.period.end(confirmed).After(confirmed) {
		return err
	}
	return u.raiseLevel(u.ctx, level, zap.String("reason", "all servers have supported it for three days"))
}

// pendingLevelTime returns when the cluster rises to a pending level, or zero.
func (m *Membership) pendingLevelTime(pending uint32) time.Time {
	if m.options.Upgrade == nil || pending != m.options.Self.Level {
		return time.Time{}
	}
	return m.period.end(m.options.CommandTime())
}
