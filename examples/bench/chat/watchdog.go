//go:build unix

package main

import (
	"runtime"
	"sync/atomic"
	"time"

	"example.com/chat/examples/bench/internal/wsclient"
)

// readerTime is how long a watchdog waits for the reader of data that has arrived.
const readerTime = 500 * time.Millisecond

// watchdog calls a function when a connection has been silent for too long.
//
// A real page has a CPU of its own. Here, a frame that has arrived in time may
// wait for seconds behind the handshakes of other pages. That is not the node's
// silence, so the watchdog lets the reader go first.
type watchdog struct {
	timer    *time.Timer
	deadline atomic.Int64                  // in Unix nanoseconds
	conn     atomic.Pointer[wsclient.Conn] // nil during the handshake
}

func newWatchdog(limit time.Duration, onSilence func()) *watchdog {
	w := &watchdog{}
	w.timer = time.AfterFunc(limit, func() {
		if conn := w.conn.Load(); conn != nil && conn.HasUnread() {
			w.postpone()
			return
		}

		runtime.Gosched() // the reader may just have taken a frame
		if time.Now().UnixNano() >= w.deadline.Load() {
			onSilence()
		} else {
			w.postpone()
		}
	})
	return w
}

func (w *watchdog) reset(limit time.Duration) {
	w.deadline.Store(time.Now().Add(limit).UnixNano())
	w.timer.Reset(limit)
}

// postpone checks again later, and keeps the deadline.
func (w *watchdog) postpone() {
	w.timer.Reset(max(time.Until(time.Unix(0, w.deadline.Load())), readerTime))
}
