package handler

import (
	"maps"
	"slices"
	"sync"
	"time"
)

const (
	// A hook keeps failing if it has failed minHookFailures times, over at
	// least minHookFailureTime.
	minHookFailures    = 5
	minHookFailureTime = 30 * time.Second

	// hookRecoveryTime is the time without a failure after which a hook counts
	// as working. It exceeds the longest backoff of clients and sinks. A success
	// proves nothing, because a hook may fail for only one room.
	hookRecoveryTime = 90 * time.Second

	hookLogInterval = time.Minute
)

// FailingHook is a hook of the application that keeps failing.
type FailingHook struct {
	// Name is the name of the hook's option, such as "Authorizer".
	Name string
	// Failures is the number of calls that have failed since the time Since.
	Failures int
	Since    time.Time
}

// hookFailures tracks the recent failures of each hook. The zero value is ready
// for concurrent use.
type hookFailures struct {
	mu      sync.Mutex               // guards the fields below
	streaks map[string]failureStreak // by hook

	lastOmissionLine time.Time // see recordOmission
}

type failureStreak struct {
	failures              int
	first, last, lastLine time.Time
}

// record counts a failure, and reports whether a line in the log is due.
func (f *hookFailures) record(hook string) (isDue bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	now := time.Now()
	streak := f.streaks[hook]
	if now.Sub(streak.last) >= hookRecoveryTime {
		streak = failureStreak{first: now}
	}
	streak.failures++
	streak.last = now

	isDue = now.Sub(streak.lastLine) >= hookLogInterval
	if isDue {
		streak.lastLine = now
	}

	if f.streaks == nil {
		f.streaks = map[string]failureStreak{}
	}
	f.streaks[hook] = streak
	return isDue
}

// recordOmission reports whether a line in the log is due for a rejection whose
// details were too large. That is not a failure.
func (f *hookFailures) recordOmission() (isDue bool) {
	f.mu.Lock()
	defer f.mu.Unlock()

	isDue = time.Since(f.lastOmissionLine) >= hookLogInterval
	if isDue {
		f.lastOmissionLine = time.Now()
	}
	return isDue
}

// FailingHooks returns the hooks that keep failing on this node, by name.
func (s *Service) FailingHooks() (hooks []FailingHook) {
	f := &s.hookFailures
	f.mu.Lock()
	defer f.mu.Unlock()

	for _, name := range slices.Sorted(maps.Keys(f.streaks)) {
		streak := f.streaks[name]
		keepsFailing := streak.failures >= minHookFailures && streak.last.Sub(streak.first) >= minHookFailureTime
		if keepsFailing && time.Since(streak.last) < hookRecoveryTime {
			hooks = append(hooks, FailingHook{Name: name, Failures: streak.failures, Since: streak.first})
		}
	}
	return hooks
}
