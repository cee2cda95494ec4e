package replica

import (
	"cmp"
	"fmt"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/replica/rafttransport"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

const (
	// defaultLogBytes is the default of Options.SnapshotBytes and
	// Options.TrailingBytes.
	defaultLogBytes = 64 << 20

	// Followers need longer to install a large state. So at least the size of
	// the state, divided by stateSizeDivisor, stays in the log behind a
	// snapshot.
	stateSizeDivisor = 8

	// The entries behind a snapshot are for followers that are away or slow.
	// Their size is divided by presentDivisor while no follower lacks more than
	// half of the result. The other half bridges the time until the next check.
	presentDivisor = 8

	// A follower receives a state faster than it applies the entries that lead
	// to this state. So a snapshot is too old for followers when the entries
	// after it exceed Options.SnapshotBytes, divided by oldSnapshotDivisor.
	oldSnapshotDivisor = 8
)

// logLimit limits the size of raft's log in bytes. Raft itself only counts
// entries, and their size ranges from a few bytes to hundreds of KiB.
type logLimit struct {
	snapshots                    *store.Snapshots
	snapshotBytes, trailingBytes uint64 // see Options
	size                         rafttransport.LogSize
	refreshSlot                  chan struct{} // one slot; held by refreshSnapshot
	hold                         logHold

	// lastRequest was the last entry of the log when apply last asked for a
	// snapshot.
	lastRequest uint64
}

func newLogLimit(o Options) *logLimit {
	return &logLimit{
		snapshots:     o.FSM.Snapshots(),
		snapshotBytes: cmp.Or(o.SnapshotBytes, defaultLogBytes),
		trailingBytes: cmp.Or(o.TrailingBytes, defaultLogBytes),
		refreshSlot:   make(chan struct{}, 1),
		hold:          logHold{maxBytes: cmp.Or(o.HoldBytes, defaultHoldBytes)},
	}
}

// apply sets the number of entries that raft keeps behind a snapshot, and
// reports whether the log has grown enough for another snapshot. Only
// superviseLoop calls it.
func (l *logLimit) apply(run *raftRun) (snapshotDue bool, err error) {
	var size uint64
	if newest, ok := l.snapshots.Newest(); ok {
		size = uint64(newest.Size)
		l.lastRequest = max(l.lastRequest, newest.Index)
	}

	bytes := max(l.trailingBytes, size/stateSizeDivisor)
	if run.replication.CatchingUp() { // keep the log until another snapshot would be smaller
		bytes += max(l.snapshotBytes, size)
	} else if short := bytes / presentDivisor; l.largestLag(run) <= short/2 {
		bytes = short
	}

	err = run.replication.SetTrailingLogs(min(l.size.TrailingLogs(bytes), run.config.TrailingLogs))

	snapshotDue = l.size.BytesAfter(l.lastRequest) >= l.snapshotBytes
	if !snapshotDue {
		snapshotDue = l.holdHasEnded()
	}
	if snapshotDue {
		l.lastRequest = run.LastIndex()
	}
	return snapshotDue, err
}

// largestLag returns the size of the entries that the slowest follower may
// lack. It is 0 unless this node leads.
func (l *logLimit) largestLag(run *raftRun) (bytes uint64) {
	if run.State() != raft.Leader {
		return 0
	}
	for _, s := range run.servers() {
		if s.ID != run.config.LocalID {
			bytes = max(bytes, l.size.BytesAfter(run.replication.Confirmed(s.ID)))
		}
	}
	return bytes
}

// LogBytesAfterSnapshot returns the size of the log entries after the newest
// snapshot. It does not block.
func (r *Replica) LogBytesAfterSnapshot() uint64 {
	var index uint64
	if newest, ok := r.logLimit.snapshots.Newest(); ok {
		index = newest.Index
	}
	return r.logLimit.size.BytesAfter(index)
}

// refreshSnapshot takes a new snapshot if the newest snapshot is too old for
// followers. If that fails, raft logs the error and sends the old snapshot.
func (l *logLimit) refreshSnapshot(run *raftRun) {
	l.refreshSlot <- struct{}{}
	defer func() { <-l.refreshSlot }()

	newest, ok := l.snapshots.Newest()
	if ok && l.size.BytesAfter(newest.Index) > l.snapshotBytes/oldSnapshotDivisor {
		_ = run.await(run.Snapshot())
	}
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
		id := nodeinfo.IDOfServer(string(server))
		findings = append(findings, finding.Warning(cluster.CatchUpRepeats, id,
			fmt.Sprintf("%s needs another snapshot: the leader could not keep all log entries "+
				"that were written while the node received the last one", id),
			"give the node a faster network link or disk, or lower the rate of messages until it has caught up"))
	}
	return findings
}

// SnapshotBytes returns a number that rises while this node receives a
// snapshot. It does not block.
func (r *Replica) SnapshotBytes() int64 {
	run := r.raft.Load()
	if run == nil {
		return 0
	}
	return run.replication.SnapshotBytes()
}

// recentSnapshots is the snapshot store for raft. Raft sends the newest
// snapshot to followers, and refresh first replaces that snapshot if it is too
// old.
type recentSnapshots struct {
	*store.Snapshots
	refresh func()
}

// List returns the snapshots, the newest first. raft calls it when it starts,
// and before it sends a snapshot, on the goroutine for that follower.
func (s recentSnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.refresh()
	return s.Snapshots.List()
}
