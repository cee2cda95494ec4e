package replica

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/node"
	"example.com/chat/membership/cluster"
)

// The only voter of a cluster cannot distinguish a wrong clock from a long
// pause. If it starts more than maxStartGap after its last log entry, nothing
// more expires for expiryDelay, so that NTP or an operator can correct the
// clock.
const maxStartGap, expiryDelay = 24 * time.Hour, time.Hour

// ExpiryTime returns the time by which the leader decides that data has
// expired: the latest time that the clocks of a majority of the voters have
// reached. A deletion cannot be undone, so it must not depend on one clock.
func (r *Replica) ExpiryTime(ctx context.Context) (time.Time, error) {
	e, err := r.confirmExpiry(ctx)
	return e.now, err
}

// expiry contains the values, besides the state, that decide which messages
// have expired.
type expiry struct {
	now time.Time // see ExpiryTime
	// the longest Options.Retention of the voters that answer; 0 is the longest
	retention time.Duration
}

// confirmExpiry asks the voters for their clocks and options. It fails unless a
// majority answers.
func (r *Replica) confirmExpiry(ctx context.Context) (expiry, error) {
	retention := r.options.Retention
	ctx, cancel := context.WithTimeout(ctx, 2*r.options.Heartbeat)
	defer cancel()
	others, voters := r.otherVoters(r.raft.Load())
	if len(others) == 0 && r.delaysExpiry() {
		return expiry{r.logTimeAtStart(), retention}, nil
	}
	r.storeExpiryLimit(0)
	wall, entries := r.clock.now()
	answers := make([]clockAnswer, len(others))
	var calls sync.WaitGroup
	for i, s := range others {
		calls.Go(func() { answers[i] = r.askClock(ctx, s) })
	}
	calls.Wait()
	clocks := []time.Time{slices.MinFunc([]time.Time{wall, entries}, time.Time.Compare)}
	for _, a := range answers {
		if other, err := time.ParseDuration(a.info.Option("Retention")); err == nil && retention != 0 && (other == 0 || other > retention) {
			retention = other
		}
		if a.known {
			clocks = append(clocks, a.info.Clock)
		} else if !a.failed {
			clocks = append(clocks, clocks[0])
		}
	}
	majority := voters/2 + 1
	if len(clocks) < majority {
		return expiry{}, fmt.Errorf("only %d of %d voters have reported their clocks", len(clocks), voters)
	}
	slices.SortFunc(clocks, time.Time.Compare)
	return expiry{clocks[len(clocks)-majority], retention}, nil
}

// delaysExpiry reports whether this node, as the only voter, is within
// expiryDelay.
func (r *Replica) delaysExpiry() bool {
	last := r.logTimeAtStart()
	wall, _ := r.clock.now()
	return r.clock.elapsed() < expiryDelay && last.UnixMilli() > 0 && wall.Sub(last) > maxStartGap
}

// storeExpiryLimit makes the next start repeat expiryDelay, unless ms is 0. The
// log cannot show that the delay was interrupted, because its new entries have
// the unconfirmed time.
func (r *Replica) storeExpiryLimit(ms int64) {
	if err := r.options.Dir.SetExpiryLimitMS(ms); err != nil {
		r.log.Warn("cannot store whether the clock is confirmed; check the disk and the clock", zap.Error(err))
	}
}

// logTimeAtStart returns the time that the last log entry had at the first
// call, or before an interrupted expiryDelay. Only the first call reads the
// disk.
func (r *Replica) logTimeAtStart() time.Time {
	if r.startLogTime.Load() == nil {
		ms := cmp.Or(r.options.Dir.ExpiryLimitMS(), max(r.options.FSM.TimeMS(), r.options.Dir.LastEntryTimeMS()))
		r.startLogTime.CompareAndSwap(nil, new(time.UnixMilli(ms)))
	}
	return *r.startLogTime.Load()
}

// ClockFindings returns the problems with the time of the log. Only the leader
// has any. It does not block.
func (r *Replica) ClockFindings() (findings []cluster.Finding) {
	if !r.Leading() {
		return nil
	}
	id, logTime := r.options.NodeID, time.UnixMilli(r.options.FSM.TimeMS())
	wall, now := r.clock.now()
	format := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	if logTime.Sub(now) > 2*maxClockError { // two leaders may err in opposite directions
		findings = append(findings, node.Critical(cluster.LogTimeAhead, "",
			fmt.Sprintf("the log has the time %s, but the clock of %s has %s: new messages get the time of the log, and changes can fail",
				format(logTime), id, format(now)),
			"correct the clocks; if they are right, wait until that time, or stop the clients, write a backup, stop all nodes, "+
				"and restore the backup with a reset of the time"))
	}
	if others, _ := r.otherVoters(r.raft.Load()); len(others) == 0 && r.startLogTime.Load() != nil && r.delaysExpiry() {
		findings = append(findings, node.Warning(cluster.ClockUnconfirmed, id,
			fmt.Sprintf("the clock of %s has %s, and its log ended at %s: expired data is deleted only an hour after its start",
				id, format(wall), format(r.logTimeAtStart())),
			"if the clock is wrong, stop the node and correct it; otherwise do nothing"))
	}
	return findings
}
