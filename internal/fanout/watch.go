package fanout

import "example.com/chat/internal/state"

// Watch notifies its owner when a session may have ended. It is for streams
// that need no events, and thus have no [Subscription].
type Watch struct {
	// C receives a value when the session may have ended. The receiver must
	// read from the state whether the session has really ended.
	C <-chan struct{}

	hub   *Hub
	actor state.Actor
	wake  chan struct{} // one slot; the same as C
}

// Watch starts to watch a session. It does not report an earlier end of the
// session, so the caller must afterwards check in the state that the session
// still exists. The caller must close the Watch.
func (h *Hub) Watch(a state.Actor) *Watch {
	wake := make(chan struct{}, 1)
	w := &Watch{C: wake, hub: h, actor: a, wake: wake}
	h.mu.Lock()
	defer h.mu.Unlock()
	addToSet(h.watches, a, w)
	return w
}

// Close removes the Watch from the hub.
func (w *Watch) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	removeFromSet(w.hub.watches, w.actor, w)
}
