package store

import (
	"context"
	"fmt"
	"runtime/debug"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

const (
	// indexInterval is how often IndexWords begins a round through the pending
	// blocks. A longer round is followed by the next one at once.
	indexInterval = 10 * time.Second

	// After each step, IndexWords pauses for so many times its duration. It
	// thus takes a 40th of one CPU while entries are applied, and otherwise
	// half.
	busyPause, quietPause = 39, 1
)

// IndexWords writes the records by which a search skips messages, until ctx
// ends. It pauses during a fault, and while isDiskLow returns true. Call it
// once. A hanging disk can block it, so the caller need not wait for it:
// [FSM.Close] waits for its last step.
func (f *FSM) IndexWords(ctx context.Context, rules state.WordRules, isDiskLow func() bool) {
	indexer := state.Indexer{Rules: rules, Commits: f.commits, Stopped: ctx.Err}
	applied := f.Applied()
	var nextRound time.Time
	more := false

	for pause := time.Second; wait.Sleep(ctx, pause); applied = f.Applied() {
		start := time.Now()
		if !more {
			nextRound = start.Add(indexInterval)
		}

		// The store of a node without a cluster stays empty.
		canIndex := f.Err() == nil && !isDiskLow() && f.Applied() != 0
		more = false
		if canIndex {
			more = f.indexStep(indexer)
		}

		switch {
		case !more:
			pause = max(0, time.Until(nextRound))
		case applied != f.Applied():
			pause = min(busyPause*time.Since(start), indexInterval)
		default:
			pause = min(quietPause*time.Since(start), indexInterval)
		}
	}
}

// indexStep reports whether the next step can follow soon.
func (f *FSM) indexStep(indexer state.Indexer) bool {
	s, st, ok := f.acquireState()
	if !ok {
		return false
	}
	defer s.release()

	defer func() {
		if p := recover(); p != nil {
			f.Fail(fmt.Errorf("indexing words panicked: %v\n%s", p, debug.Stack()))
		}
	}()

	more, err := st.IndexWords(indexer)
	if err != nil && indexer.Stopped() == nil {
		f.options.Logger.Warn("cannot index some messages, so searches are slower", zap.Error(err))
	}
	return more && err == nil
}

// commitLock is a mutex. Its holder may wait for the disk, and testing/synctest
// lets no time pass while a goroutine waits for a sync.Mutex.
type commitLock chan struct{}

func (l commitLock) Lock()   { l <- struct{}{} }
func (l commitLock) Unlock() { <-l }

// commit commits a batch while IndexWords writes nothing.
func (f *FSM) commit(b *state.Batch) ([]state.Event, error) {
	f.commits.Lock()
	defer f.commits.Unlock()
	return b.Commit()
}
