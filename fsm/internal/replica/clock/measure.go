package clock

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// measure sets the time from the clocks of the voters. If commands wait for the
// result, hurry is true, and measure stops as soon as a majority agrees. The
// caller holds the slot c.measuring.
func (c *Clock) measure(ctx context.Context, hurry bool) error {
	m := measurement{wall: c.Wall(), at: time.Now(), term: c.options.Raft.Term()}
	if !c.options.Raft.Leading() { // the term may be that of a successor
		return chaterr.ErrNoLeader
	}

	others, voters := c.otherVoters()
	if voters == 1 && len(others) == 0 {
		m.time, m.expiryLag = c.timeOfOnlyVoter(m.wall)
	} else {
		majority := voters/2 + 1
		clocks := c.readClocks(ctx, m, others, voters, hurry)
		if len(clocks) < majority {
			return fmt.Errorf("%w: only %d of %d voters have reported their clocks",
				chaterr.ErrNoLeader, len(clocks), voters)
		}
		m.time, m.expiryLag = reachedTime(clocks, majority, c.knownTime(m))
	}

	c.storeExpiryLimit(m.time) // before an entry can have this time
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = m
	return nil
}

// knownTime returns a time that has passed at the moment of m: the time of the
// log or, if that is later, the time that this leader has measured in its term.
// The log alone is not enough, because an idle cluster writes no entries.
func (c *Clock) knownTime(m measurement) time.Time {
	logTime := time.UnixMilli(c.options.LogTimeMS())
	last := c.lastMeasurement()
	measured := last.time.Add(m.at.Sub(last.at))
	if last.term == m.term && measured.After(logTime) {
		return measured
	}
	return logTime
}

// otherVoters returns the voters except for this node, and the number of all
// voters.
func (c *Clock) otherVoters() (others []nodeinfo.Server, voters int) {
	servers, _, _ := c.options.Raft.Servers() // none after raft was shut down
	for _, s := range servers {
		if s.Voter {
			voters++
			if s.ServerID != c.options.ServerID {
				others = append(others, s)
			}
		}
	}
	return others, voters
}

// timeOfOnlyVoter returns the time of a cluster in which only this node votes.
// A jump of the wall clock of up to maxSleep into the future counts as a sleep.
// Otherwise the monotonic clock serves as a second voter. The results are those
// of reachedTime.
func (c *Clock) timeOfOnlyVoter(wall time.Time) (_ time.Time, expiryLag time.Duration) {
	monotonic := c.Now()
	if withinMaxError(wall, monotonic) {
		return wall, 0
	}

	logTime := time.UnixMilli(c.options.LogTimeMS())
	if wall.After(monotonic) && wall.Sub(later(monotonic, logTime)) <= maxSleep {
		c.recordSleep(monotonic)
		return wall, 0
	}

	// The wall clock may have been wrong about each pause, and so are the entries
	// since. Only the time that the monotonic clock has counted proves a
	// correction wrong.
	start := c.start.Load()
	proven := time.UnixMilli(start.beforeMS).Add(time.Since(start.end))
	if logTime.Before(proven) {
		proven = logTime
	}

	clocks := []time.Time{wall, monotonic}
	slices.SortFunc(clocks, time.Time.Compare)
	return reachedTime(clocks, 2, proven)
}

// recordSleep delays expiry as a restart does. before is the time of the cluster
// before the sleep.
func (c *Clock) recordSleep(before time.Time) {
	if c.isUnconfirmed(before) {
		before = c.timeBeforePause()
	}
	c.lastPause.Store(&pause{end: time.Now(), beforeMS: before.UnixMilli()})
}

// askLeader adopts the time of the leader. It does not take the slot
// c.measuring, so that a leader that has died does not delay its successor.
func (c *Clock) askLeader(ctx context.Context) error {
	term := c.options.Raft.Term()
	leader := c.options.Raft.Leader()
	servers, _, _ := c.options.Raft.Servers() // none after raft was shut down
	i := slices.IndexFunc(servers, func(s nodeinfo.Server) bool { return s.ID == leader })
	if i < 0 {
		return chaterr.ErrNoLeader
	}

	ctx, cancel := context.WithTimeout(ctx, max(askTimeout, 2*c.options.Heartbeat))
	defer cancel()
	m := measurement{wall: c.Wall(), at: time.Now(), followedTerm: term}
	info, err := c.options.Probe(ctx, leader, servers[i].Address)
	if err != nil || info.LeaderTime.IsZero() {
		return fmt.Errorf("%w: %s has not reported the cluster time yet", chaterr.ErrNoLeader, leader)
	}
	m.time = m.withoutDelay(info.LeaderTime)

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.last.term < term && !c.last.at.After(m.at) { // keep a newer measurement
		c.last = m
	}
	return nil
}

// readClocks returns what the clocks of the voters showed at the moment of m,
// the earliest first. It omits the voters that do not respond in time.
func (c *Clock) readClocks(
	ctx context.Context, m measurement, others []nodeinfo.Server, voters int, hurry bool,
) (clocks []time.Time) {
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithTimeout(ctx, 2*c.options.Heartbeat)
	defer cancel()

	answers := make(chan time.Time, len(others)) // zero after an error
	for _, s := range others {
		calls.Go(func() { answers <- c.readClock(ctx, m, s) })
	}

	isVoter := len(others) < voters
	if isVoter {
		clocks = append(clocks, m.wall)
	}
	for range others {
		if t := <-answers; !t.IsZero() {
			clocks = append(clocks, t)
			slices.SortFunc(clocks, time.Time.Compare)
		}
		if hurry && majorityAgrees(clocks, voters/2+1) {
			break
		}
	}
	return clocks
}

// readClock returns what the clock of a server showed at the moment of m, or
// zero if the server does not respond.
func (c *Clock) readClock(ctx context.Context, m measurement, s nodeinfo.Server) time.Time {
	info, err := c.options.Probe(ctx, s.ID, s.Address)
	if err != nil {
		return time.Time{}
	}
	return m.withoutDelay(info.Clock)
}

// withoutDelay returns what the clock of another node showed at the moment of m.
// That node has read t at an unknown moment since. Assume the moment that fits
// our own clock best, so that the network does not make equal clocks differ.
func (m measurement) withoutDelay(t time.Time) time.Time {
	delay := min(max(t.Sub(m.wall), 0), time.Since(m.at))
	return t.Add(-delay)
}

// reachedTime returns the latest time that a majority of the sorted clocks has
// reached.
//
// If no majority agrees, some of the clocks are wrong. A clock before the known
// time is then ignored, because time does not go back. But if a majority agrees
// on such a time, it is the known time that is wrong.
//
// An ignored clock may be right after all, so it still counts for expiry.
// expiryLag is how far the earliest of these clocks is behind the result.
func reachedTime(clocks []time.Time, majority int, known time.Time) (_ time.Time, expiryLag time.Duration) {
	reached := clocks[len(clocks)-majority:]
	if !majorityAgrees(clocks, majority) {
		for _, t := range reached {
			if t.After(known) || withinMaxError(t, known) {
				return t, t.Sub(reached[0])
			}
		}
	}
	return reached[0], 0
}

// majorityAgrees reports whether a majority of the sorted clocks agree with
// each other.
func majorityAgrees(clocks []time.Time, majority int) bool {
	for i := 0; i+majority <= len(clocks); i++ {
		if withinMaxError(clocks[i], clocks[i+majority-1]) {
			return true
		}
	}
	return false
}

// withinMaxError reports whether two times differ by at most
// [nodeinfo.MaxClockError].
func withinMaxError(a, b time.Time) bool { return a.Sub(b).Abs() <= nodeinfo.MaxClockError }

// storeExpiryLimit stores the time before the last pause for as long as the
// time now is unconfirmed. After a restart, the log could not show that
// expiryDelay was interrupted, because its new entries have the unconfirmed
// time.
func (c *Clock) storeExpiryLimit(now time.Time) {
	var ms int64
	if c.isUnconfirmed(now) {
		ms = c.lastPause.Load().beforeMS
	}
	if err := c.options.Store.SetExpiryLimitMS(ms); err != nil {
		c.options.Logger.Warn("cannot store whether the clock is confirmed; check the disk and the clock",
			zap.Error(err))
	}
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
