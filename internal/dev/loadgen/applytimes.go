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
	Batches int
	// elapsed time of the slowest entry of each batch, with the commit of the
	// batch
	Entry durationStats
	Batch durationStats // elapsed time of each batch
	CPU   durationStats // processor time of each batch
}

func (a *applyTimes) merge(b applyTimes) {
	a.Batches += b.Batches
	a.Entry.merge(b.Entry)
	a.Batch.merge(b.Batch)
	a.CPU.merge(b.CPU)
}

// durationStats has the longest of some durations, and the number of those
// above slowApply.
type durationStats struct {
	Max  time.Duration
	Slow int
}

func (s *durationStats) add(d time.Duration) {
	s.Max = max(s.Max, d)
	if d > slowApply {
		s.Slow++
	}
}

func (s *durationStats) merge(o durationStats) { s.Max, s.Slow = max(s.Max, o.Max), s.Slow+o.Slow }

func (s durationStats) maxMS() float64 { return s.Max.Seconds() * 1000 }

// applyRecorder collects the applyTimes of a node in this process.
type applyRecorder struct {
	mu        sync.Mutex // guards the following fields
	times     applyTimes
	threadCPU time.Duration // at the end of the previous batch
}

// attach must be called before the node starts.
func (r *applyRecorder) attach(n *chat.Node) {
	n.Collector().(*metrics.Metrics).OnApply = r.recordBatch
}

// recordBatch runs on the goroutine that applies entries. It binds this
// goroutine to its thread, so that the processor time of the thread between two
// calls is that of a batch.
func (r *applyRecorder) recordBatch(batch, slowestEntry time.Duration) {
	runtime.LockOSThread()
	var now unix.Timespec
	// the time stays 0 if the system does not report it
	_ = unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &now)
	cpu := time.Duration(now.Nano())
	r.mu.Lock()
	defer r.mu.Unlock()
	r.times.Batches++
	r.times.Entry.add(slowestEntry)
	r.times.Batch.add(batch)
	// before the first batch, the thread has had other work
	r.times.CPU.add(min(cpu-r.threadCPU, batch))
	r.threadCPU = cpu
}

// takeTimes returns the times since its previous call.
func (r *applyRecorder) takeTimes() (times applyTimes) {
	r.mu.Lock()
	defer r.mu.Unlock()
	times, r.times = r.times, applyTimes{}
	return times
}
