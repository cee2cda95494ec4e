package replica

import (
	"time"

	"github.com/hashicorp/raft"
)

// progressMonitor detects a leader for which the cluster waits. Raft does not
// depose such a leader: its lease only proves that heartbeats reach the
// followers. Another leader may not have the problem. There are two cases:
//
//   - The leader is stuck: entries wait, and it neither commits nor applies
//     them. They may not reach the followers, or its disk hangs.
//   - The leader is slow: its followers have stored most entries long before
//     it has.
//
// But if all links or all disks are slow, or if the work of a leader overloads
// any node, the leadership would circle. So the time for each case doubles after
// a report, until another leader has shown that it does better.
type progressMonitor struct {
	timeout time.Duration // how long a leader may be stuck at first
	raft    raftProgress

	term, commitIndex, applied uint64    // at the last progress
	since                      time.Time // time of the last progress
	termStart                  time.Time
	lastCheck                  time.Time
	lastReport                 time.Time
	doublings                  int // of the timeout

	lateSince     time.Time   // of the first late write, or zero
	writesBefore  writeCounts // at the last check before that write
	lastLate      uint64      // number of late writes at the last check
	slowDoublings int         // of slowTimeout
}

// writeCounts are the numbers of writes to the log since the node's start. A
// write is late if it ends more than lateWriteMargin after a quorum of
// followers has confirmed its entries.
type writeCounts struct{ inTime, late uint64 }

const (
	// maxTimeoutDoublings makes the timeout of a progressMonitor at most 32
	// times as long.
	maxTimeoutDoublings = 5
	// reportMemory is the time without a report after which the timeout is
	// short again.
	reportMemory = 10 * time.Minute
	// stableTerm is the time after which another leader has shown that the
	// fault was one of this node.
	stableTerm = 30 * time.Second

	// A leader is slow if most of its writes have been late for slowTimeout, and
	// at least minLateWrites.
	slowTimeout     = 30 * time.Second
	minLateWrites   = 3
	lateWriteMargin = 300 * time.Millisecond // see writeCounts
)

// raftProgress is the part of *raft.Raft that progressMonitor reads.
type raftProgress interface {
	State() raft.RaftState
	CurrentTerm() uint64
	LastIndex() uint64
	CommitIndex() uint64
}

var _ raftProgress = (*raft.Raft)(nil)

// stuckFor returns for how long this leader has made no progress although
// entries are waiting. It returns 0 until that time reaches the timeout, and
// it counts from 0 again after each report.
//
// applied is the index of the state. pending says that entries are on their way
// to the leader's log or to its state, because raft's indexes show neither.
func (monitor *progressMonitor) stuckFor(now time.Time, applied uint64, pending bool) time.Duration {
	term := monitor.raft.CurrentTerm()
	commit := monitor.raft.CommitIndex()
	if term != monitor.term {
		monitor.termStart = now
	}

	if monitor.followsFor(now) >= stableTerm || now.Sub(monitor.lastReport) >= reportMemory {
		monitor.doublings = 0
	}

	waiting := pending || monitor.raft.LastIndex() > commit
	progressed := term != monitor.term || commit != monitor.commitIndex || applied != monitor.applied
	if monitor.raft.State() != raft.Leader || progressed || !waiting {
		monitor.term = term
		monitor.commitIndex = commit
		monitor.applied = applied
		monitor.since = now
		return 0
	}

	d := now.Sub(monitor.since)
	if d < monitor.timeout<<monitor.doublings {
		return 0
	}

	monitor.since = now
	monitor.lastReport = now
	monitor.doublings = min(monitor.doublings+1, maxTimeoutDoublings)
	return d
}

// slowFor returns for how long most writes of this leader have been late. Like
// stuckFor, which must run first, it returns 0 until it reports the leader.
func (monitor *progressMonitor) slowFor(now time.Time, writes writeCounts) time.Duration {
	timeout := slowTimeout << monitor.slowDoublings
	if monitor.followsFor(now) >= 2*timeout { // an equally slow leader would have given way
		monitor.slowDoublings = 0
	}

	isStillLate := writes.late > monitor.lastLate
	monitor.lastLate = writes.late

	late := writes.late - monitor.writesBefore.late
	inTime := writes.inTime - monitor.writesBefore.inTime
	if monitor.raft.State() != raft.Leader || late <= inTime {
		monitor.forgetWrites(writes)
		return 0
	}

	if monitor.lateSince.IsZero() {
		monitor.lateSince = now
	}
	d := now.Sub(monitor.lateSince)
	if d < timeout || late < minLateWrites || !isStillLate {
		return 0
	}

	monitor.forgetWrites(writes)
	monitor.slowDoublings = min(monitor.slowDoublings+1, maxTimeoutDoublings)
	return d
}

func (monitor *progressMonitor) forgetWrites(writes writeCounts) {
	monitor.writesBefore = writes
	monitor.lateSince = time.Time{}
}

// followsFor returns for how long this node has been a follower in its term.
func (monitor *progressMonitor) followsFor(now time.Time) time.Duration {
	if monitor.raft.State() != raft.Follower {
		return 0
	}
	return now.Sub(monitor.termStart)
}

// recordTransfer counts it as progress that a voter has received a part of a
// message at a certain time. On a slow link, one entry can need more than the
// timeout, and another leader would only start again.
func (monitor *progressMonitor) recordTransfer(at time.Time) {
	if at.After(monitor.since) {
		monitor.since = at
	}
}

// overloadPatience is the factor by which an overloaded leader may be stuck for
// longer while it waits for its followers.
const overloadPatience = 3

// recordOverload makes only a part of the last interval count. Each round trip of
// an overloaded leader is slow, and its first commit takes several. A successor
// would have to begin these again, probably with as little CPU time.
func (monitor *progressMonitor) recordOverload(now time.Time, interval time.Duration) {
	excused := min(interval-interval/overloadPatience, now.Sub(monitor.since))
	monitor.since = monitor.since.Add(excused)
}

// recordCheck must precede each of the checks, which are an interval apart. A
// check that comes late shows that the whole process was paused. That time does
// not count, because it says nothing about the leader's disk or links.
func (monitor *progressMonitor) recordCheck(now time.Time, interval time.Duration) {
	pause := now.Sub(monitor.lastCheck) - interval
	wasPaused := pause > interval && !monitor.lastCheck.IsZero()
	monitor.lastCheck = now
	if !wasPaused {
		return
	}

	monitor.since = monitor.since.Add(pause)
	if !monitor.lateSince.IsZero() {
		monitor.lateSince = monitor.lateSince.Add(pause)
	}
}
