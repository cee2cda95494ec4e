//go:build unix

package main

import (
	"runtime"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"example.com/chat"
	"example.com/chat/internal/metrics"
)

// slowApply is the time that no log entry should exceed.
const slowApply = 50 * time.Millisecond

// applyTimes describes the batches of log entries that nodes have applied.
type applyTimes struct {
	// SlowBatches counts the batches in which an entry exceeded slowApply.
	Batches, SlowBatches int

	// MaxEntry is the longest elapsed time of an entry, including the commit of
	// its batch.
	MaxEntry time.Duration

	// MaxProcessor is the longest processor time of a batch.
	MaxProcessor time.Duration
}

func (a *applyTimes) merge(b applyTimes) {
	a.Batches += b.Batches
	a.SlowBatches += b.SlowBatches
	a.MaxEntry = max(a.MaxEntry, b.MaxEntry)
	a.MaxProcessor = max(a.MaxProcessor, b.MaxProcessor)
}

// applyRecorder collects the applyTimes of the node in this process.
type applyRecorder struct {
	mu         sync.Mutex // guards the following fields
	times      applyTimes
	threadTime time.Duration // at the end of the previous batch
}

// observeNode makes r record the batches that a node applies. It must be called
// before the node starts.
func (r *applyRecorder) observeNode(n *chat.Node) {
	n.Collector().(*metrics.Metrics).OnApply = r.recordBatch
}

// recordBatch runs on the goroutine that applies entries. Go does not report
// the processor time of a goroutine. So recordBatch binds the goroutine to its
// thread, and takes the processor time of the thread between two calls.
func (r *applyRecorder) recordBatch(batch, slowestEntry time.Duration) {
	runtime.LockOSThread()
	var now unix.Timespec
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now) // the time stays 0 after an error
	r.mu.Lock()
	defer r.mu.Unlock()
	// Before the first batch, the thread has done other work. The elapsed time
	// of the batch is the upper bound then.
	processor := min(time.Duration(now.Nano())-r.threadTime, batch)
	r.threadTime = time.Duration(now.Nano())
	r.times.merge(applyTimes{Batches: 1, MaxEntry: slowestEntry, MaxProcessor: processor})
	if slowestEntry > slowApply {
		r.times.SlowBatches++
	}
}

// takeTimes returns the times since its previous call.
func (r *applyRecorder) takeTimes() (times applyTimes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	times, r.times = r.times, applyTimes{}
	return times
}
