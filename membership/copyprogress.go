package membership

import (
	"sync"
	"time"
)

// maxCopyPause is how long a copy may make no progress before it counts as
// stuck. It allows for the installation of a snapshot after its last byte.
const maxCopyPause = 30 * time.Second

// copyProgress tells an ordinary copy of the data from one that is stuck. A new
// node lags in both cases, and applies nothing while it receives a snapshot. So
// a copy makes progress if more of a snapshot has arrived, or if the node is
// closer to the leader than ever since its start. A copyProgress is safe for
// concurrent use.
type copyProgress struct {
	mu           sync.Mutex // guards the fields below
	smallestLag  uint64     // in log entries
	mostBytes    int64      // see Options.SnapshotBytes
	lastProgress time.Time  // zero before the first record
}

func (p *copyProgress) record(lag uint64, snapshotBytes int64) {
	p.mu.Lock()
	defer p.mu.Unlock()

	if lag < p.smallestLag || p.lastProgress.IsZero() {
		p.smallestLag = lag
		p.lastProgress = time.Now()
	}
	if snapshotBytes > p.mostBytes {
		p.mostBytes = snapshotBytes
		p.lastProgress = time.Now()
	}
}

// isRunning reports whether the copy is neither finished nor stuck.
func (p *copyProgress) isRunning() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.smallestLag > 0 && time.Since(p.lastProgress) < maxCopyPause
}

// recordCopyProgress is called with each response of the leader.
func (m *Membership) recordCopyProgress(leaderApplied uint64) {
	var snapshotBytes int64
	if m.options.SnapshotBytes != nil {
		snapshotBytes = m.options.SnapshotBytes()
	}

	lag := leaderApplied - min(m.options.Raft.Applied(), leaderApplied)
	m.copyProgress.record(lag, snapshotBytes)
}

// isCopying reports whether this node is a non-voter whose copy makes progress.
// A voter that lags is always a problem, because the quorum counts on it.
func (m *Membership) isCopying() bool { return m.copyProgress.isRunning() && !m.isVoter() }
