package membership

import "time"

// A server flaps after maxShortRuns runs in a row that were shorter than
// shortRun, until it has run for that long.
const (
	shortRun     = 5 * time.Minute
	maxShortRuns = 3
)

// runHistory recognizes a server that restarts in a loop. A run lasts from a
// response to the leader until the server drains or has failed.
type runHistory struct {
	start     time.Time // of the present run; zero between two runs
	end       time.Time // of the last run
	shortRuns int       // in a row
}

// recordStart begins a run, unless one has begun.
func (h *runHistory) recordStart(now time.Time) {
	if h.start.IsZero() {
		h.start = now
	}
}

// recordEnd ends the present run, if there is one.
func (h *runHistory) recordEnd(now time.Time) {
	if h.start.IsZero() {
		return
	}

	h.shortRuns++
	if now.Sub(h.start) >= shortRun {
		h.shortRuns = 0
	}
	h.start = time.Time{}
	h.end = now
}

func (h *runHistory) flaps(now time.Time) bool {
	hasRecovered := !h.start.IsZero() && now.Sub(h.start) >= shortRun
	return h.shortRuns >= maxShortRuns && !hasRecovered
}
