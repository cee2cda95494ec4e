// Package rafttest runs hashicorp/raft with our packages rafttransport and
// raftlog through random schedules, in fake time. The network, the disks and
// the state machines are models in which any single step can be slow, so a
// schedule takes milliseconds. Package simtest does the same with whole nodes.
//
// A seed fixes the faults, but neither raft's timers nor the order of
// goroutines, so a failure seldom repeats. It prints its trace instead.
//
//	CHAT_RANDOM_RUNS=50000 go test ./fsm/internal/replica/rafttest -run 'TestConsensus$'
package rafttest

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
)

var traceSize = flag.Int("events", 500, "number of events to print before a violation")

func TestMain(m *testing.M) { os.Exit(heavy.Run(m)) }

// TestConsensus checks the invariants of [history] under random faults, and
// that the cluster recovers afterwards. It stops at the first violation.
func TestConsensus(t *testing.T) {
	var schedules, terms, entries, installs atomic.Uint64
	seeds := randomized.Seeds{Count: heavy.Choose(200, 20_000), Regressions: []uint64{8172}, Parallel: true}
	randomized.Run(t, seeds, func(t *testing.T, seed uint64) {
		h := simulate(t, seed)
		if h.violation != "" {
			t.Errorf("seed %d violates %s", seed, h.violation)
		}

		schedules.Add(1)
		terms.Add(uint64(len(h.leaders)))
		entries.Add(uint64(len(h.committed)))
		installs.Add(h.installs)
	})

	t.Logf("%d seeds: %d leaders, %d committed entries, %d installed snapshots",
		schedules.Load(), terms.Load(), entries.Load(), installs.Load())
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

// explainPanic adds the seed and the first violation to the panic of a node that
// restarts with a hole in its log. Any other panic may be a fault of this test,
// and must not count as a found bug.
func (s *schedule) explainPanic(seed uint64) {
	p := recover()
	if p == nil {
		return
	}

	if err, _ := p.(error); errors.Is(err, raft.ErrLogNotFound) {
		s.locked(func() {
			s.violate("No Panic", "%v", err)
			p = fmt.Sprintf("seed %d violates %s", seed, s.violation)
		})
	}
	panic(p)
}
