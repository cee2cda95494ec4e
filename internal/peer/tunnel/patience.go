package tunnel

import (
	"sync"
	"time"
)

// A timeout must tell of the other node or of the network. If this process was
// paused or lacks CPU time, an expired timeout says nothing about them, and ending
// the tunnel would only add handshakes to the overload.

// overloadFactor is the factor by which an overloaded node stretches its timeouts.
const overloadFactor = 3

// WatchOverload sets the function that reports whether the process lacks CPU
// time; see [Endpoint.Stretch]. f must be fast.
func (e *Endpoint) WatchOverload(f func() bool) { e.isOverloaded.Store(&f) }

// Stretch returns the time that a handshake or a call gets in place of timeout.
// It is longer while the process is overloaded, because each step then waits for
// a CPU.
func (e *Endpoint) Stretch(timeout time.Duration) time.Duration {
	if f := e.isOverloaded.Load(); f != nil && (*f)() {
		return overloadFactor * timeout
	}
	return timeout
}

// silenceTimer expires KeepaliveTimeout after its start. It waits in two steps,
// so that the last keepaliveInterval remains after a pause of the process. It is
// safe for concurrent use.
type silenceTimer struct {
	expire func()

	mu        sync.Mutex // guards the fields below
	timer     *time.Timer
	stepsLeft int       // 0 while the timer is stopped
	stepEnd   time.Time // of the running step
}

// newSilenceTimer returns a stopped timer. expire must not block.
func newSilenceTimer(expire func()) *silenceTimer {
	t := &silenceTimer{expire: expire}
	t.timer = time.AfterFunc(KeepaliveTimeout, t.endStep)
	t.timer.Stop()
	return t
}

func (t *silenceTimer) start() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stepsLeft = 2
	t.beginStepLocked(KeepaliveTimeout - keepaliveInterval)
}

func (t *silenceTimer) stop() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stepsLeft = 0
	t.timer.Stop()
}

func (t *silenceTimer) beginStepLocked(d time.Duration) {
	t.stepEnd = time.Now().Add(d)
	t.timer.Reset(d)
}

func (t *silenceTimer) endStep() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.stepsLeft == 0 || time.Now().Before(t.stepEnd) { // stopped or restarted meanwhile
		return
	}

	t.stepsLeft--
	if t.stepsLeft > 0 {
		t.beginStepLocked(keepaliveInterval)
	} else {
		t.expire()
	}
}
