package replica

import (
	"fmt"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm"
	"example.com/chat/internal/node"
	"example.com/chat/membership/cluster"
)

const (
	// defaultLogBytes is the default of Options.SnapshotBytes and
	// Options.TrailingBytes.
	defaultLogBytes = 64 << 20
	// stateSizeDivisor applies to large states. At least the size of the state,
	// divided by it, stays in the log behind a snapshot, because followers need
	// longer to install a large state.
	stateSizeDivisor = 8
	// oldSnapshotDivisor determines when a snapshot is too old for followers:
	// when the log behind it has more than Options.SnapshotBytes, divided by
	// it. A follower receives a state faster than it applies the entries that
	// lead to it.
	oldSnapshotDivisor = 8
)

// limitLog limits the size of the log in bytes. It sets the number of entries
// that raft keeps behind a snapshot, and requests a snapshot if necessary.
// superviseLoop calls it regularly. lastRequest is the result of the previous
// call: the last entry at the time of the last request.
func (r *Replica) limitLog(run *raftRun, lastRequest uint64) uint64 {
	c := run.ReloadableConfig()
	newest, ok := r.options.FSM.Snapshots().Newest()
	bytes := r.options.TrailingBytes
	if ok {
		size := uint64(newest.Size)
		bytes = max(bytes, size/stateSizeDivisor)
		if run.replication.CatchingUp() { // keep the log until another snapshot would be smaller
			bytes += max(r.options.SnapshotBytes, size)
		}
		lastRequest = max(lastRequest, newest.Index)
	}
	if keep := min(r.logSize.TrailingLogs(bytes), r.raftConfig.TrailingLogs); keep != c.TrailingLogs {
		c.TrailingLogs = keep
		if err := run.ReloadConfig(c); err != nil {
			r.log.Error("cannot limit the size of the log", zap.Error(err))
		}
	}
	if r.logSize.BytesAfter(lastRequest) < r.options.SnapshotBytes {
		return lastRequest
	}
	// raft logs an error and tries again itself
	r.spawn(func() { _ = r.awaitFuture(run, run.Snapshot()) })
	return run.LastIndex()
}

// Findings returns the problems that a leader has with the time of the cluster,
// and with followers that need one snapshot after the other. It does not block.
func (r *Replica) Findings() []cluster.Finding {
	run := r.raft.Load()
	if run == nil || !r.Leading() {
		return nil
	}
	findings := r.clock.Findings()
	for _, server := range run.replication.RepeatedSnapshots() {
		id := node.IDOfServer(string(server))
		findings = append(findings, node.Warning(cluster.CatchUpRepeats, id,
			fmt.Sprintf("%s needs another snapshot: the leader could not keep all log entries that were written while the node received the last one", id),
			"give the node a faster network link or disk, or lower the rate of messages until it has caught up"))
	}
	return findings
}

// recentSnapshots is the snapshot store for raft. raft sends the newest
// snapshot to followers, and refresh replaces it before if it is too old.
type recentSnapshots struct {
	*fsm.Snapshots
	refresh func()
}

// List returns the snapshots, the newest first. raft calls it when it starts,
// and before it sends a snapshot, on the goroutine for that follower.
func (s recentSnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.refresh()
	return s.Snapshots.List()
}

// refreshSnapshot takes a new snapshot if the newest one is too old for
// followers. If that fails, raft logs the error and sends the old one.
func (r *Replica) refreshSnapshot(run *raftRun) {
	if r.raft.Load() != run { // raft is starting
		return
	}
	r.refreshSlot <- struct{}{}
	defer func() { <-r.refreshSlot }()
	newest, ok := r.options.FSM.Snapshots().Newest()
	if ok && r.logSize.BytesAfter(newest.Index) > r.options.SnapshotBytes/oldSnapshotDivisor {
		_ = r.awaitFuture(run, run.Snapshot())
	}
}
