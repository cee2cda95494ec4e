package retry

import (
	"context"
	"sync"
	"time"
)

// frameLifetime is how long a frame counts, because the program may stop reading
// a stream. It exceeds MaxSilence, so that the client leaves a silent node first.
const frameLifetime = MaxSilence + SlowResponse

// Election is what a client knows about an election. A node that elects says so
// in the frames of its subscriptions, and the client then holds its changes
// back. The zero value knows of no election. It is safe for concurrent use.
type Election struct {
	mu    sync.Mutex    // guards the fields below
	ended chan struct{} // nil unless a node elects
	timer *time.Timer   // ends the election if the frames stop

	suspectedUntil time.Time
}

// Record takes the field electing of a frame, or false at the end of a stream.
func (e *Election) Record(isElecting bool) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.suspectedUntil = time.Time{}
	switch {
	case isElecting && e.ended == nil:
		e.ended = make(chan struct{})
		e.timer = time.AfterFunc(frameLifetime, func() { e.Record(false) })
	case isElecting:
		e.timer.Reset(frameLifetime)
	case e.ended != nil:
		e.timer.Stop()
		close(e.ended)
		e.ended = nil
	}
}

// IsRunning reports whether a node has said that the cluster elects.
func (e *Election) IsRunning() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended != nil
}

// Suspect records that a stream has broken, perhaps together with the leader.
// The next frame tells.
func (e *Election) Suspect() {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.suspectedUntil = time.Now().Add(frameLifetime)
}

// IsPossible reports whether the cluster elects, or the client has lost the node
// that would say so.
func (e *Election) IsPossible() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended != nil || time.Now().Before(e.suspectedUntil)
}

// Wait returns true when the election is over, or false if ctx is done first.
func (e *Election) Wait(ctx context.Context) bool {
	e.mu.Lock()
	ended := e.ended
	e.mu.Unlock()
	if ended == nil {
		return true
	}

	select {
	case <-ended:
		return ctx.Err() == nil
	case <-ctx.Done():
		return false
	}
}
