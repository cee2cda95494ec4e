package replica

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/node"
)

// Clock returns the wall clock of this machine, and the clock for the times of
// log entries.
func (r *Replica) Clock() (wall, entries time.Time) { return r.clock.now() }

// clockRetryInterval is the time between two calls of correctClock while the
// wall clock of the leader is wrong.
const clockRetryInterval = time.Minute

// confirmClock reports whether the clock for log entries was compared with
// those of the other voters since this node has become the leader. Otherwise it
// compares and corrects it. While it returns false, the leader must not write
// commands, because their times could end all sessions.
//
// Only proposeLoop calls it.
func (r *Replica) confirmClock() bool {
	run := r.raft.Load()
	term := run.CurrentTerm()
	if r.clockTerm == term && (r.clock.wallError() == 0 || time.Since(r.clockTime) < clockRetryInterval) {
		return true
	}
	if !r.correctClock(run) {
		return false
	}
	r.clockTerm, r.clockTime = term, time.Now()
	return true
}

// correctClock asks the other voters for their wall clocks, and corrects the
// clock for log entries. It returns false if no majority answers; then the
// leader could not commit anything either.
//
// If a majority agrees with the wall clock of this node, that one is right.
// Only otherwise, correctClock waits for all voters, and uses the lower median
// of their clocks. Of two clocks, this is the earlier one: a time that is too
// early can be corrected later.
func (r *Replica) correctClock(run *raftRun) bool {
	ctx, cancel := context.WithTimeout(r.ctx, 2*r.options.Heartbeat)
	defer cancel()
	others, voters := r.otherVoters(run)
	if len(others) == 0 {
		if r.delaysExpiry() { // before this node writes an entry
			r.storeExpiryLimit(r.logTimeAtStart().UnixMilli())
		}
		// the wall clock was wrong at the start, or is wrong now
		if wall, entries := r.clock.now(); !wall.Equal(entries) {
			r.clock.set(r.lowerMedian([]time.Time{wall, entries}))
		}
		return true
	}
	answers := make(chan clockAnswer, len(others))
	for _, s := range others {
		if !r.spawn(func() { answers <- r.askClock(ctx, s) }) {
			return false
		}
	}
	wall, _ := r.clock.now()
	clocks := []time.Time{wall}
	answered := voters - len(others) // this node, if it is a voter
	agreeing := answered
	for range others {
		a := <-answers
		if a.failed {
			continue
		}
		answered++
		if a.known {
			clocks = append(clocks, wall.Add(a.ahead))
		}
		if a.ahead.Abs() <= maxClockError {
			agreeing++
		}
		if agreeing > voters/2 {
			now, _ := r.clock.now()
			r.clock.set(now)
			return true
		}
	}
	if answered <= voters/2 {
		return false
	}
	now, _ := r.clock.now()
	r.clock.set(r.lowerMedian(clocks).Add(now.Sub(wall)))
	return true
}

// otherVoters returns the voters except for this node, and the number of all
// voters.
func (r *Replica) otherVoters(run *raftRun) (others []raft.Server, voters int) {
	for _, s := range run.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
			if s.ID != r.raftConfig.LocalID {
				others = append(others, s)
			}
		}
	}
	return others, voters
}

// lowerMedian returns the median of clocks, or of an even number of clocks the
// earlier one in the middle. It ignores clocks that are earlier than the time
// of the newest log entry, unless all are: time does not go back.
func (r *Replica) lowerMedian(clocks []time.Time) time.Time {
	slices.SortFunc(clocks, time.Time.Compare)
	if logTime, err := readState(r, func(v *state.View) (int64, error) { return v.TimeMS(), nil }); err == nil {
		isPast := func(c time.Time) bool { return c.Add(maxClockError).UnixMilli() < logTime }
		if possible := slices.DeleteFunc(slices.Clone(clocks), isPast); len(possible) > 0 {
			clocks = possible
		}
	}
	return clocks[(len(clocks)-1)/2]
}

// clockAnswer is the answer of a voter to confirmClock.
type clockAnswer struct {
	failed bool
	known  bool // false if the voter runs an earlier version, which does not send its clock
	info   node.Info
	ahead  time.Duration // how far its clock is ahead of the wall clock of this node
}

func (r *Replica) askClock(ctx context.Context, s raft.Server) clockAnswer {
	server := toServer(s)
	info, err := r.options.Peers.Probe(ctx, server.ID, server.Address)
	if err != nil || info.Clock.IsZero() {
		return clockAnswer{failed: err != nil}
	}
	wall, _ := r.clock.now()
	return clockAnswer{known: true, info: info, ahead: info.Clock.Sub(wall)}
}
