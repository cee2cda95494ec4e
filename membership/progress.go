package membership

import (
	"slices"
	"sync"
	"time"
)

// leaderProgress remembers how far the leader had applied the log in the last
// seconds. A server lags if it lacks an entry that the leader has had for the
// timeout. The leader judges the other servers by this rule, and each follower
// judges itself. A leaderProgress is safe for concurrent use.
type leaderProgress struct {
	timeout time.Duration // see Options.StallTimeout

	mu      sync.Mutex // guards samples
	samples []progressSample
}

type progressSample struct {
	time    time.Time
	applied uint64
}

// record adds the index that the leader has applied now.
func (p *leaderProgress) record(applied uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.samples = append(p.samples, progressSample{time.Now(), applied})
	p.samples = slices.Delete(p.samples, 0, max(p.lastDueLocked(), 0))
}

// lag returns the number of entries that a server lacks if it lags, and
// otherwise 0.
func (p *leaderProgress) lag(applied uint64) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	due := p.lastDueLocked()
	if due < 0 || p.samples[due].applied <= applied {
		return 0
	}
	return max(p.samples[due].applied, p.samples[len(p.samples)-1].applied) - applied
}

// lastDueLocked returns the position of the newest sample that is as old as the
// timeout, or -1.
func (p *leaderProgress) lastDueLocked() int {
	for i, s := range slices.Backward(p.samples) {
		if time.Since(s.time) >= p.timeout {
			return i
		}
	}
	return -1
}
