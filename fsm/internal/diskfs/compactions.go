package diskfs

import (
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// compactionScheduler allows one compaction at a time, as Pebble's own
// scheduler does. It differs in four ways:
//
//   - No compaction starts while Pebble opens. Open would wait until all
//     compactions have ended, which takes seconds with a large state
//     (obsolete_files.go, scanObsoleteFiles).
//   - No compaction starts after a fault. Pebble would retry the failed
//     compaction without backoff until it is closed (compaction.go,
//     handleCompactFailure).
//   - No compaction starts for a while after one has found the disk full.
//   - There is no ticker, which would wake an idle node ten times a second.
type compactionScheduler struct {
	db pebble.DBForCompaction // set by Register

	// mu guards the fields below. Pebble may hold its own locks when it calls a
	// method that locks mu.
	mu      sync.Mutex
	started bool           // Pebble is open
	stopped bool           // there was a fault, or Pebble is being closed
	running bool           // a compaction runs
	calls   sync.WaitGroup // calls to db
	resume  *time.Timer    // ends a pause; nil if there is none
}

// start allows compactions.
func (s *compactionScheduler) start() {
	s.mu.Lock()
	s.started = true
	s.mu.Unlock()
	s.scheduleNext()
}

// stop allows no more compactions.
func (s *compactionScheduler) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.stopped = true
	if s.resume != nil {
		s.resume.Stop()
	}
}

// compactionPause is the time after a compaction that has found the disk full,
// in which no compaction starts.
const compactionPause = 30 * time.Second

// pause allows no compaction for compactionPause.
func (s *compactionScheduler) pause() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopped || s.resume != nil {
		return
	}

	s.resume = time.AfterFunc(compactionPause, func() {
		s.mu.Lock()
		s.resume = nil
		s.mu.Unlock()
		s.scheduleNext()
	})
}

// Register implements [pebble.CompactionScheduler].
func (s *compactionScheduler) Register(_ int, db pebble.DBForCompaction) { s.db = db }

// Unregister implements [pebble.CompactionScheduler]. It waits until the
// scheduler's calls to the database have returned.
func (s *compactionScheduler) Unregister() {
	s.stop()
	s.calls.Wait()
}

// UpdateGetAllowedWithoutPermission implements [pebble.CompactionScheduler]. It
// does nothing, because the number of allowed compactions never changes.
func (*compactionScheduler) UpdateGetAllowedWithoutPermission() {}

// TrySchedule implements [pebble.CompactionScheduler]. If the result is false,
// the compaction waits in Pebble until scheduleNext starts it.
func (s *compactionScheduler) TrySchedule() (bool, pebble.CompactionGrantHandle) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.started || s.stopped || s.running || s.resume != nil {
		return false, nil
	}
	s.running = true
	return true, runningCompaction{s}
}

// scheduleNext starts the next compaction if one is waiting.
func (s *compactionScheduler) scheduleNext() {
	s.mu.Lock()
	if s.stopped {
		s.mu.Unlock()
		return
	}
	s.calls.Add(1)
	s.mu.Unlock()
	defer s.calls.Done()

	for {
		if waiting, _ := s.db.GetWaitingCompaction(); !waiting {
			return
		}
		allowed, compaction := s.TrySchedule()
		if !allowed {
			return
		}
		if s.db.Schedule(compaction) {
			return
		}

		// Pebble has started nothing. Look again, because TrySchedule may have
		// rejected another compaction meanwhile.
		s.release()
	}
}

// release notes that no compaction runs.
func (s *compactionScheduler) release() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.running = false
}

// runningCompaction implements [pebble.CompactionGrantHandle].
type runningCompaction struct{ scheduler *compactionScheduler }

func (runningCompaction) Started()                                          {}
func (runningCompaction) MeasureCPU(pebble.CompactionGoroutineKind)         {}
func (runningCompaction) CumulativeStats(pebble.CompactionGrantHandleStats) {}

// Done is called when the compaction has ended.
func (c runningCompaction) Done() {
	c.scheduler.release()
	c.scheduler.scheduleNext()
}
