package replica

import (
	"context"
	"sync/atomic"
	"time"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/internal/base/wait"
)

// ElectionSeenAt returns when this node has last seen that the other voters of a
// quorum have no leader, or the zero time. It does not block.
func (r *Replica) ElectionSeenAt() time.Time {
	run := r.raft.Load()
	if run == nil {
		return time.Time{}
	}
	return run.replication.ElectionSeenAt()
}

// HasWorkingLeader reports whether this node knows a leader, and that leader has
// committed an entry since its election. It does not block.
func (r *Replica) HasWorkingLeader() bool {
	return r.Leader() != "" && !r.raft.Load().replication.AwaitsFirstCommit()
}

// leaderRecordPrecision is the precision of a leaderRecord after a restart.
const leaderRecordPrecision = 10 * time.Minute

// leaderRecord remembers when this node last knew a leader. A node without a
// leader accepts sessions only for a limited time, because it would not learn
// of a logout. A restart must not extend that time, so the record is also in
// the data directory.
type leaderRecord struct {
	dir       *datadir.Dir
	logTimeMS func() int64     // returns the time of the newest applied entry
	wall      func() time.Time // returns the wall clock

	seen atomic.Pointer[time.Time] // monotonic; the first start if there was no leader yet
}

// newLeaderRecord returns a record that includes the time before the start.
func newLeaderRecord(dir *datadir.Dir, logTimeMS func() int64, wall func() time.Time) *leaderRecord {
	var age time.Duration
	if ms := max(dir.LeaderSeenMS(), dir.LastEntryTimeMS(), logTimeMS()); ms > 0 {
		age = max(wall().Sub(time.UnixMilli(ms)), 0)
	}
	l := &leaderRecord{dir: dir, logTimeMS: logTimeMS, wall: wall}
	l.seen.Store(new(time.Now().Add(-age)))
	return l
}

// update records that this node knows a leader.
func (l *leaderRecord) update() { l.seen.Store(new(time.Now())) }

// age returns the time since the last update.
func (l *leaderRecord) age() time.Duration { return time.Since(*l.seen.Load()) }

// run checks every minute whether the node has a leader, and stores that in the
// data directory, unless a recent log entry shows the same. It ends with ctx.
func (l *leaderRecord) run(ctx context.Context, hasLeader func() bool) {
	for range wait.Ticks(ctx, time.Minute) {
		wall := l.wall()
		isRecent := func(ms int64) bool { return wall.Sub(time.UnixMilli(ms)).Abs() < leaderRecordPrecision }
		isDue := hasLeader() && !isRecent(l.logTimeMS()) && !isRecent(l.dir.LeaderSeenMS())
		if isDue && hasSpace(l.dir) {
			_ = l.dir.SetLeaderSeenMS(wall.UnixMilli()) // the next tick tries again
		}
	}
}
