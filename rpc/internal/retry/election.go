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
// back. So does a client that has lost that node, until another one responds. The
// zero value knows of no election. It is safe for concurrent use.
type Election struct {
	mu        sync.Mutex    // guards the fields below
	isRunning bool          // a node has said so
	ended     chan struct{} // nil unless an election is possible
	timer     *time.Timer   // closes ended if no frame follows
	wanted    chan struct{} // result of Suspect; nil after a change has waited
}

// Record takes the field electing of a frame, or false at the end of a stream.
func (e *Election) Record(isElecting bool) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.isRunning = isElecting
	if isElecting {
		e.holdLocked()
	} else {
		e.releaseLocked()
	}
}

// Suspect records that a stream has broken, perhaps together with the leader.
// The next frame tells. The result is closed when a change waits for that frame.
func (e *Election) Suspect() (wanted <-chan struct{}) {
	e.mu.Lock()
	defer e.mu.Unlock()

	e.holdLocked()
	if e.wanted == nil {
		e.wanted = make(chan struct{})
	}
	return e.wanted
}

// Dismiss undoes Suspect, because no frame may follow.
func (e *Election) Dismiss() {
	e.mu.Lock()
	defer e.mu.Unlock()
	if !e.isRunning {
		e.releaseLocked()
	}
}

func (e *Election) holdLocked() {
	if e.ended != nil {
		e.timer.Reset(frameLifetime)
		return
	}
	e.ended = make(chan struct{})
	e.timer = time.AfterFunc(frameLifetime, func() { e.Record(false) })
}

func (e *Election) releaseLocked() {
	if e.ended != nil {
		e.timer.Stop()
		close(e.ended)
		e.ended = nil
	}
}

// IsRunning reports whether a node has said that the cluster elects.
func (e *Election) IsRunning() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.isRunning
}

// IsPossible reports whether the cluster elects, or the client has lost the node
// that would say so.
func (e *Election) IsPossible() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.ended != nil
}

// Wait returns true when no election is possible, or false if ctx is done first.
func (e *Election) Wait(ctx context.Context) bool {
	e.mu.Lock()
	ended := e.ended
	if e.wanted != nil {
		close(e.wanted)
		e.wanted = nil
	}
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
