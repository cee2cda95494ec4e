package operator

import (
	"math"
	"runtime/metrics"
	"slices"
	"testing"

	"github.com/alecthomas/assert/v2"
)

// Only long waits that last are a finding, and it ends by itself.
func TestStarvation(t *testing.T) {
	m := &starvationMonitor{nodeID: "n1"}
	counts := []uint64{0, 1_000_000, 0} // a long and quiet past hides nothing
	pass := func(seconds int, short, long uint64) (hadFinding bool) {
		for range seconds {
			counts[1] += short
			counts[2] += long
			m.Update(&metrics.Float64Histogram{
				Counts:  slices.Clone(counts),
				Buckets: []float64{math.Inf(-1), 0, 0.04, math.Inf(1)},
			})
			hadFinding = hadFinding || m.Findings() != nil
		}
		return hadFinding
	}

	assert.False(t, pass(60, 0, 0), "idle")
	assert.False(t, pass(60, 95, 5), "a few long waits")
	for range 3 {
		assert.False(t, pass(8, 0, 100), "a burst")
		assert.False(t, pass(10, 100, 0), "after a burst")
	}

	assert.True(t, pass(10, 70, 30))
	assert.Contains(t, m.Findings()[0].Text, "goroutines wait 40ms")
	pass(6, 100, 0)
	assert.Zero(t, m.Findings())
}

// The runtime has the metric, in the shape that the monitor expects.
func TestStarvation_Runtime(t *testing.T) {
	h := readSchedulerLatencies()
	assert.Equal(t, len(h.Counts)+1, len(h.Buckets))
	assert.True(t, h.Buckets[len(h.Counts)-1] > starvedLatency.Seconds())
}
