package membership

import (
	"slices"
	"sync"
	"time"
)

// leaderProgress remembers how far the leader had applied the log during the
// last seconds. A server lags if it still lacks an entry that the leader
// applied at least the timeout ago. The leader judges the other servers by this
// rule, and each follower judges itself. A leaderProgress is safe for
// concurrent use.
type leaderProgress struct {
	timeout time.Duration // see Options.StallTimeout

	mu      sync.Mutex // guards samples
	samples []progressSample
}

type progressSample struct {
	time    time.Time
	applied uint64
}

// record notes that the leader has applied the log up to this index at the
// current time. It drops the samples that lag does not need any more.
func (p *leaderProgress) record(applied uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples = append(p.samples, progressSample{time.Now(), applied})
	p.samples = slices.Delete(p.samples, 0, max(p.lastDueLocked(), 0))
}

// lag returns the number of entries that a server lacks, given the index that
// it has applied. It returns 0 if the server does not lag.
func (p *leaderProgress) lag(applied uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := p.lastDueLocked()
	if due < 0 || p.samples[due].applied <= applied {
		return 0
	}
	return max(p.samples[due].applied, p.samples[len(p.samples)-1].applied) - applied
}

// lastDueLocked returns the position of the newest sample that is at least as
// old as the timeout, or -1 if there is none.
func (p *leaderProgress) lastDueLocked() int {
	for i, s := range slices.Backward(p.samples) {
		if time.Since(s.time) >= p.timeout {
			return i
		}
	}
	return -1
}
