package operator

import (
	"fmt"
	"runtime"
	"runtime/metrics"
	"slices"
	"sync"
	"time"

	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// Go has no priorities. If the application runs more computations than it has
// CPUs, each step of a send waits behind them, and no timeout helps. The runtime
// measures how long runnable goroutines wait, so the node can name that cause.
const (
	// A second counts as starved if at least one in ten goroutines has waited
	// for starvedLatency, which is two time slices of Go's scheduler.
	starvedLatency = 20 * time.Millisecond

	// The process is starved if that applies to minStarvedSeconds of the last
	// starvationWindow seconds.
	minStarvedSeconds = 10
	starvationWindow  = 15
)

// starvationMonitor detects a process that lacks CPU time. It is safe for
// concurrent use.
type starvationMonitor struct {
	nodeID string

	mu        sync.Mutex      // guards the fields below
	counts    []uint64        // of the last histogram
	latencies []time.Duration // the 90th percentile of each second in the window
}

// readSchedulerLatencies returns the waits of goroutines since the start of the
// process, in seconds.
func readSchedulerLatencies() *metrics.Float64Histogram {
	samples := []metrics.Sample{{Name: "/sched/latencies:seconds"}}
	metrics.Read(samples)
	return samples[0].Value.Float64Histogram()
}

// Update receives the result of readSchedulerLatencies once a second.
func (m *starvationMonitor) Update(h *metrics.Float64Histogram) {
	m.mu.Lock()
	defer m.mu.Unlock()

	recent := slices.Clone(h.Counts)
	for i, earlier := range m.counts {
		recent[i] -= earlier
	}
	m.counts = h.Counts

	m.latencies = append(m.latencies, percentile90(recent, h.Buckets))
	if len(m.latencies) > starvationWindow {
		m.latencies = m.latencies[1:]
	}
}

// percentile90 returns a time that a tenth of the waits have reached. lowerBounds
// has the start of each bucket, in seconds.
func percentile90(counts []uint64, lowerBounds []float64) time.Duration {
	var total, longer uint64
	for _, n := range counts {
		total += n
	}

	for i, n := range slices.Backward(counts) {
		longer += n
		if n > 0 && 10*longer >= total {
			return time.Duration(max(lowerBounds[i], 0) * float64(time.Second))
		}
	}
	return 0
}

// Findings returns a finding while the process is starved.
func (m *starvationMonitor) Findings() []cluster.Finding {
	m.mu.Lock()
	defer m.mu.Unlock()

	starved := slices.DeleteFunc(slices.Clone(m.latencies), func(d time.Duration) bool { return d < starvedLatency })
	if len(starved) < minStarvedSeconds {
		return nil
	}

	slices.Sort(starved)
	typical := starved[len(starved)/2].Round(time.Millisecond)
	return []cluster.Finding{finding.Warning(cluster.CPUStarved, m.nodeID,
		fmt.Sprintf("the process of %s lacks CPU time, which slows chat down: goroutines wait %v or more "+
			"before they run (GOMAXPROCS is %d)", m.nodeID, typical, runtime.GOMAXPROCS(0)),
		"run fewer computations at once than the process has CPUs, give it more CPUs, "+
			"or run the nodes in processes of their own")}
}
