package replica

import (
	"errors"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
)

// progressMonitor detects a leader that commits nothing although entries are waiting. Raft does not depose such a leader:
// its lease only proves that heartbeats reach the followers. Entries may still not reach them, or not their disks. Another
// leader may not have the problem.
type progressMonitor struct {
	timeout time.Duration // how long a leader may commit nothing
	raft    raftProgress

	term, commitIndex uint64    // at the last progress
	since             time.Time // time of the last progress
}

// raftProgress is the part of *raft.Raft that progressMonitor reads.
type raftProgress interface {
	State() raft.RaftState
	CurrentTerm() uint64
	LastIndex() uint64
	CommitIndex() uint64
}

var _ raftProgress = (*raft.Raft)(nil)

// stuckFor returns for how long this leader has committed nothing although entries are waiting. It returns 0 until that
// takes as long as the timeout, and again after each report.
func (monitor *progressMonitor) stuckFor(now time.Time) time.Duration {
	term, commit := monitor.raft.CurrentTerm(), monitor.raft.CommitIndex()
	waiting := monitor.raft.LastIndex() > commit
	if monitor.raft.State() != raft.Leader || term != monitor.term || commit != monitor.commitIndex || !waiting {
		monitor.term, monitor.commitIndex, monitor.since = term, commit, now
		return 0
	}
	if d := now.Sub(monitor.since); d >= monitor.timeout {
		monitor.since = now // the next report comes after another timeout
		return d
	}
	return 0
}

// superviseLoop checks regularly whether this node can work as the leader. It also records that there is a leader,
// limits the size of the log, and reports a wrong wall clock.
func (r *Replica) superviseLoop() {
	monitor := &progressMonitor{timeout: r.options.DiskTimeout}
	tick := time.NewTicker(r.options.Heartbeat)
	defer tick.Stop()
	clockWrong := false
	ledTerm := uint64(0)
	snapshotTried := uint64(0) // see limitLog
	var blockedSince time.Time // since when a transfer that this node did not start has blocked writes; zero if none does
	for {
		select {
		case <-tick.C:
		case <-r.ctx.Done():
			return
		}
		if wallError := r.clock.wallError(); (wallError != 0) != clockWrong {
			clockWrong = wallError != 0
			r.log.Warn("wall clock is wrong; log entries use another clock until it is right", zap.Duration("ahead", wallError))
		}
		if r.Leader() != "" {
			r.recordLeader(time.Now())
		}
		run := r.raft.Load()
		if term := run.CurrentTerm(); r.Leading() && term != ledTerm { // the status of an idle cluster needs the right clock, too
			ledTerm = term
			r.spawn(func() { r.correctClock(run) })
		}
		monitor.raft = run
		if d := monitor.stuckFor(time.Now()); d > 0 {
			r.log.Error("leader commits nothing, stepping down", zap.Duration("for", d))
			run.transport.Mute(3 * r.options.Heartbeat)
		}
		snapshotTried = r.limitLog(run, snapshotTried)
		if !r.transferBlocksWrites.Load() || !r.Leading() || r.transferring.Load() {
			blockedSince = time.Time{}
		} else if blockedSince.IsZero() {
			blockedSince = time.Now()
		} else if time.Since(blockedSince) > 2*r.options.Heartbeat {
			blockedSince = time.Time{}
			r.spawn(func() { r.endStuckTransfer(run) })
		}
	}
}

// endStuckTransfer restarts raft if a leadership transfer that raft has given up still blocks all writes. Raft refuses
// writes until the last call of the transfer returns, even after this node was elected again (hashicorp/raft#696).
func (r *Replica) endStuckTransfer(run *raftRun) {
	blocked := errors.Is(r.awaitFuture(run, run.Barrier(r.options.ProposeTimeout)), raft.ErrLeadershipTransferInProgress)
	r.transferBlocksWrites.Store(blocked)
	if blocked {
		r.log.Error("leadership transfer is stuck")
		r.requestRestart()
	}
}
