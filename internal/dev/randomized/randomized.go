// Package randomized chooses the seeds of all randomized tests. A test names how
// many seeds it needs, and those that have found a fault before:
//
//	randomized.Run(t, randomized.Seeds{Count: 5, Regressions: []uint64{42}},
//		func(t *testing.T, seed uint64) { ... })
//
// By default, this runs the seeds 0 to 4 and 42, so that a change does not fail
// for an older fault. Two environment variables select other seeds:
//
//	CHAT_RANDOM_SEED=17                       only the seed 17
//	CHAT_RANDOM_SEED=17 CHAT_RANDOM_RUNS=500  the seeds 17 to 516
//	CHAT_RANDOM_SEED=17 CHAT_RANDOM_RUNS=1m   seeds from 17 on, for a minute
//
// make long uses the last form, with a first seed from the date. It finds the
// tests by their calls of this package, so call it in the test function itself,
// and not in a helper.
//
// A failure prints the command that repeats its seed. A seed does not fix the
// order of goroutines, so a test of several nodes may need -count to fail again.
package randomized

import (
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const (
	seedVariable = "CHAT_RANDOM_SEED"
	runsVariable = "CHAT_RANDOM_RUNS"
)

// Seeds are the seeds of a test, unless the environment selects others.
type Seeds struct {
	// Count is the number of seeds, which begin with 0.
	Count int
	// Regressions are further seeds, each of which has found a fault.
	Regressions []uint64
	// Parallel runs one seed on each CPU at a time.
	Parallel bool
}

// Run calls f for each seed in a subtest, and stops at the first failure. f must
// not call t.Parallel.
func Run(t *testing.T, seeds Seeds, f func(t *testing.T, seed uint64)) {
	t.Helper()
	next := seeds.iterate(readSelection(t))
	var workers sync.WaitGroup
	for range seeds.workers() {
		workers.Go(func() {
			for seed, ok := next(); ok && !t.Failed(); seed, ok = next() {
				runSeed(t, seed, f)
			}
		})
	}
	workers.Wait()
}

// Rand returns the random numbers for a test that runs only once, with the seed
// 0 or that of CHAT_RANDOM_SEED. They are safe for concurrent use.
func Rand(t *testing.T) *rand.Rand {
	t.Helper()
	seed := readSelection(t).first
	reportFailure(t, repeatCommand(t.Name(), seed))
	return rand.New(&lockedSource{source: rand.NewPCG(seed, 0)})
}

// IsFixed reports whether tests run with their own seeds. Only then may a test
// demand that its seeds have reached the interesting cases often enough, because
// other seeds can be few or unlucky.
func IsFixed() bool { return os.Getenv(seedVariable) == "" && os.Getenv(runsVariable) == "" }

// selection has the values of the environment variables. At most one of count
// and duration is set, and none if the test runs with its own seeds.
type selection struct {
	first    uint64
	count    uint64
	duration time.Duration
}

func readSelection(t *testing.T) selection {
	t.Helper()
	s, err := parseSelection(os.Getenv(seedVariable), os.Getenv(runsVariable))
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func parseSelection(seed, runs string) (s selection, err error) {
	if seed != "" {
		s.count = 1
		if s.first, err = strconv.ParseUint(seed, 10, 64); err != nil {
			return s, fmt.Errorf("%s=%s: want a number such as 17", seedVariable, seed)
		}
	}
	if runs == "" {
		return s, nil
	}

	if count, err := strconv.ParseUint(runs, 10, 64); err == nil && count > 0 {
		return selection{first: s.first, count: count}, nil
	}
	if duration, err := time.ParseDuration(runs); err == nil && duration > 0 {
		return selection{first: s.first, duration: duration}, nil
	}
	return s, fmt.Errorf("%s=%s: want a number of seeds such as 500, or a duration such as 1m", runsVariable, runs)
}

// iterate returns a function that hands out the seeds, and is safe for
// concurrent use. There is at least one seed, however slow the machine is.
func (s Seeds) iterate(selected selection) (next func() (seed uint64, ok bool)) {
	own := s.list()
	start := time.Now()
	var calls atomic.Uint64

	return func() (uint64, bool) {
		i := calls.Add(1) - 1
		switch {
		case selected.duration > 0:
			return selected.first + i, i == 0 || time.Since(start) < selected.duration
		case selected.count > 0:
			return selected.first + i, i < selected.count
		case i < uint64(len(own)):
			return own[i], true
		default:
			return 0, false
		}
	}
}

// list returns the test's own seeds, each of them once.
func (s Seeds) list() []uint64 {
	seeds := slices.Clone(s.Regressions)
	for seed := range uint64(max(s.Count, 1)) {
		seeds = append(seeds, seed)
	}
	slices.Sort(seeds)
	return slices.Compact(seeds)
}

func (s Seeds) workers() int {
	if s.Parallel {
		return runtime.GOMAXPROCS(0)
	}
	return 1
}

func runSeed(t *testing.T, seed uint64, f func(*testing.T, uint64)) {
	command := repeatCommand(t.Name(), seed)
	t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
		reportFailure(t, command)
		f(t, seed)
	})
}

// reportFailure prints command if the test fails. A panic can end the process
// before that, so the command is also a label in the stack traces of the test's
// goroutine, and of all goroutines that it starts.
func reportFailure(t *testing.T, command string) {
	pprof.SetGoroutineLabels(pprof.WithLabels(t.Context(), pprof.Labels("repeat", command)))
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("repeat with:", command)
		}
	})
}

// repeatCommand returns the command that runs a test with one seed, and with the
// build flags of this program, which can change the size of the test.
func repeatCommand(test string, seed uint64) string {
	command := fmt.Sprintf("%s=%d go test", seedVariable, seed)
	if info, ok := debug.ReadBuildInfo(); ok {
		command += " " + strings.TrimSuffix(info.Path, ".test")
		for _, s := range info.Settings {
			switch s.Key {
			case "-tags":
				command += " -tags " + s.Value
			case "-race":
				command += " -race -cpu 1" // see RACE in the Makefile
			}
		}
	}

	pattern := strings.ReplaceAll(regexp.QuoteMeta(test), "/", "$/^")
	return fmt.Sprintf("%s -count 1 -run '^%s$'", command, pattern)
}

// lockedSource is a [rand.Source] that is safe for concurrent use.
type lockedSource struct {
	mu     sync.Mutex // guards source
	source rand.Source
}

func (s *lockedSource) Uint64() uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.source.Uint64()
}
