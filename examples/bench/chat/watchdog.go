//go:build unix

package main

import (
	"runtime"
	"sync/atomic"
	"time"
)

// watchdog calls a function when a connection has been silent for too long.
type watchdog struct {
	timer    *time.Timer
	deadline atomic.Int64 // in Unix nanoseconds
}

func newWatchdog(limit time.Duration, onSilence func()) *watchdog {
	w := &watchdog{}
	w.timer = time.AfterFunc(limit, func() {
		// A real page has a CPU of its own. Here, a frame that has arrived in time
		// may wait behind the work of other pages, so its reader goes first.
		runtime.Gosched()
		if time.Now().UnixNano() >= w.deadline.Load() {
			onSilence()
		}
	})
	return w
}

func (w *watchdog) reset(limit time.Duration) {
	w.deadline.Store(time.Now().Add(limit).UnixNano())
	w.timer.Reset(limit)
}
