// Package rafttest runs hashicorp/raft with our packages rafttransport and
// raftlog through random schedules, in fake time. The network, the disks and
// the state machines are models in which any single step can be slow, so a
// schedule takes milliseconds. Package simtest does the same with whole nodes.
//
// A seed fixes the faults, but neither raft's timers nor the order of
// goroutines, so a failure seldom repeats. It prints its trace instead.
//
//	go test ./fsm/internal/replica/rafttest -v -run 'TestConsensus$' -seeds 50000
package rafttest

import (
	"flag"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"example.com/chat/internal/dev/heavy"
)

var (
	seeds     = flag.Uint64("seeds", defaultSeeds(), "number of random schedules")
	firstSeed = flag.Uint64("first", 0, "seed of the first schedule")
	traceSize = flag.Int("events", 500, "number of events to print before a violation")
)

func defaultSeeds() uint64 {
	if !heavy.Enabled {
		return 100
	}
	return heavy.Choose[uint64](2_000, 20_000)
}

func TestMain(m *testing.M) { os.Exit(heavy.Run(m)) }

// TestConsensus checks the invariants of [history] under random faults, and
// that the cluster recovers afterwards. It stops at the first violation.
func TestConsensus(t *testing.T) {
	var started, terms, entries, installs atomic.Uint64
	hasFailed := t.Failed
	for worker := range runtime.GOMAXPROCS(0) {
		t.Run(fmt.Sprint("worker ", worker), func(t *testing.T) {
			t.Parallel()
			for n := started.Add(1); n <= *seeds && !hasFailed(); n = started.Add(1) {
				seed := *firstSeed + n - 1
				h := simulate(t, seed)
				if h.violation != "" {
					t.Errorf("seed %d violates %s", seed, h.violation)
				}

				terms.Add(uint64(len(h.leaders)))
				entries.Add(uint64(len(h.committed)))
				installs.Add(h.installs)
				if n%2_000 == 0 || n == *seeds {
					t.Logf("%d seeds: %d leaders, %d committed entries, %d installed snapshots",
						n, terms.Load(), entries.Load(), installs.Load())
				}
			}
		})
	}
}

// simulate runs one schedule, and returns what has happened.
func simulate(t *testing.T, seed uint64) (h history) {
	defer func() {
		// Raft leaks goroutines when a leadership transfer is interrupted.
		p := recover()
		isLeak := h.leaders != nil && strings.Contains(fmt.Sprint(p), "goroutines remain")
		if p != nil && !isLeak {
			panic(p)
		}
	}()

	synctest.Test(t, func(*testing.T) {
		s := newSchedule(seed)
		defer s.explainPanic(seed)
		s.disturb()
		s.awaitRecovery()
		h = s.shutDown()
	})
	return h
}

// explainPanic adds the seed and the first violation to a panic of the schedule.
// raft.NewRaft panics if a node restarts with a hole in its log.
func (s *schedule) explainPanic(seed uint64) {
	if p := recover(); p != nil {
		s.locked(func() {
			s.violate("No Panic", "%v", p)
			panic(fmt.Sprintf("seed %d violates %s", seed, s.violation))
		})
	}
}
