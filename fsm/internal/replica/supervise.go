package replica

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// superviseLoop checks regularly whether this node can work as the leader. It
// also records that there is a leader, and limits the size of the log.
func (r *Replica) superviseLoop() {
	monitor := &progressMonitor{timeout: r.options.StallTimeout}
	// blockedSince is the time since which a leadership transfer has blocked
	// writes although TransferLeadership is not running. Otherwise it is zero.
	var blockedSince time.Time

	for range wait.Ticks(r.ctx, wait.CheckInterval) {
		if r.hearsLeader() {
			r.leaderRecord.update()
		}

		run := r.raft.Load()
		r.checkProgress(monitor, run)

		snapshotDue, err := r.logLimit.apply(run)
		if err != nil {
			r.log.Error("cannot limit the size of the log", zap.Error(err))
		}
		if snapshotDue {
			// After an error, raft logs it and tries again by itself.
			r.spawn(func() { _ = run.await(run.Snapshot()) })
		}

		isBlocked := r.transferBlocksWrites.Load() && r.Leading() && !r.transferring.Load()
		switch {
		case !isBlocked:
			blockedSince = time.Time{}
		case blockedSince.IsZero():
			blockedSince = time.Now()
		case time.Since(blockedSince) > 2*r.options.Heartbeat:
			blockedSince = time.Time{}
			r.spawn(func() { r.endStuckTransfer(run) })
		}
	}
}

// checkProgress makes this node give way if it is a leader for which the
// cluster waits.
func (r *Replica) checkProgress(monitor *progressMonitor, run *raftRun) {
	now := time.Now()
	monitor.raft = run
	monitor.recordCheck(now, wait.CheckInterval)
	monitor.recordTransfer(run.lastNeededTransfer(r.options.StallTimeout))

	isWriting := r.logWriteStart.Load() != nil
	waitsForFollowers := !isWriting && run.LastIndex() > run.CommitIndex()
	if waitsForFollowers && r.isOverloaded() {
		monitor.recordOverload(now, wait.CheckInterval)
	}

	pending := isWriting || run.unapplied.Load() > 0
	if d := monitor.stuckFor(now, r.Applied(), pending); d > 0 {
		r.stepDown(run, "leader commits nothing, stepping down", d)
	}

	writes := writeCounts{inTime: r.writesInTime.Load(), late: r.lateWrites.Load()}
	if d := monitor.slowFor(now, writes); d > 0 {
		r.stepDown(run, "disk of the leader delays the cluster, stepping down", d)
	}
}

// observeLogWrite records a write to the log, which has just ended with the
// entry last.
func (r *Replica) observeLogWrite(last *raft.Log, took time.Duration) {
	for _, observe := range r.subscribers.logWrites {
		observe(took)
	}

	if took > lateWriteMargin && r.Leading() && r.raft.Load().followersHad(last, time.Now().Add(-lateWriteMargin)) {
		r.lateWrites.Add(1)
	} else {
		r.writesInTime.Add(1)
	}
}

// followersHad reports whether a quorum without this node had confirmed an
// entry at a time. With fewer followers, another leader would wait for this
// node's disk, too.
func (run *raftRun) followersHad(entry *raft.Log, at time.Time) bool {
	voters := 0
	confirmed := 0
	for _, s := range run.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if run.replication.HadConfirmed(s.ID, entry, at) {
			confirmed++
		}
	}
	return confirmed > voters/2
}

// stepDown makes the leader give way, if there is another voter. Raft keeps a
// node whose disk hangs in the state of a leader, so stepDown runs again while
// that lasts. That also gives an election that has failed another chance.
func (r *Replica) stepDown(run *raftRun, message string, faultyFor time.Duration) {
	servers, _, _ := r.Servers() // none after raft was shut down
	isOtherVoter := func(s nodeinfo.Server) bool { return s.Voter && s.ServerID != r.options.ServerID }
	if !slices.ContainsFunc(servers, isOtherVoter) {
		return
	}

	r.RecordFailedLeadership()
	run.transport.Mute(stepDownHeartbeats * r.options.Heartbeat)
	// This comes last, because the logger may write to the disk that hangs.
	r.log.Error(message, zap.Duration("for", faultyFor))
}

// stepDownHeartbeats is the time, in heartbeat timeouts, that the other voters
// have to elect another leader. They begin after the first of these timeouts.
const stepDownHeartbeats = 3

// failedLeadership is a term in which this node was of no use as the leader.
type failedLeadership struct {
	term uint64
	end  time.Time
}

// RecordFailedLeadership is called before a leader gives way because of a
// fault; see [Replica.HasFailedAsLeader].
func (r *Replica) RecordFailedLeadership() {
	r.failedLeadership.Store(&failedLeadership{r.Term(), time.Now()})
}

// HasFailedAsLeader reports whether this node has just given up its leadership
// because of a fault. The same fault probably hinders the node as a follower,
// but the node needs some seconds to find that out, and should send its clients
// away meanwhile. A leader whose disk hangs does not even become a follower, so
// the result is also true while its write to the log hangs.
func (r *Replica) HasFailedAsLeader() bool {
	f := r.failedLeadership.Load()
	if f == nil {
		return false
	}
	if r.raft.Load().isInState(raft.Leader) {
		return r.hangsSinceStepDown()
	}
	return time.Since(f.end) < 2*r.options.StallTimeout
}

// hangsSinceStepDown reports whether this node has given up its leadership in
// the current term, but raft still waits for a write to the log.
func (r *Replica) hangsSinceStepDown() bool {
	f := r.failedLeadership.Load()
	start := r.logWriteStart.Load()
	return f != nil && f.term == r.Term() && start != nil && time.Since(*start) >= r.options.StallTimeout
}

// hasGivenWay reports whether raft takes this node for the leader only because
// its disk hangs. Its sinks and bots must not run beside those of its successor.
func (r *Replica) hasGivenWay() bool { return r.DiskStall() != nil && r.hangsSinceStepDown() }

// lastNeededTransfer returns when a voter has last confirmed a part of a
// message. A voter that catches up for hours must not hide that the leader
// cannot commit with the others. So the result is zero if a quorum of the
// voters responds to heartbeats and has no transfer.
func (run *raftRun) lastNeededTransfer(stallTimeout time.Duration) (last time.Time) {
	voters := 0
	idle := 0
	for _, s := range run.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		at := run.transport.LastProgress(s.ID)
		if at.After(last) {
			last = at
		}
		if time.Since(at) >= stallTimeout && !run.replication.IsSilent(s.ID) {
			idle++
		}
	}

	if idle > voters/2 {
		return time.Time{}
	}
	return last
}

// endStuckTransfer restarts raft if a leadership transfer that raft has given
// up still blocks all writes. Raft rejects writes until the last call of the
// transfer returns, even after this node was elected again
// (hashicorp/raft#696).
func (r *Replica) endStuckTransfer(run *raftRun) {
	err := run.await(run.Barrier(ProposeTimeout))
	blocked := errors.Is(err, raft.ErrLeadershipTransferInProgress)
	r.transferBlocksWrites.Store(blocked)
	if blocked {
		r.log.Error("leadership transfer is stuck")
		r.requestRestart()
	}
}
