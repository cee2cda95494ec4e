package fanout

import "example.com/chat/fsm/state"

// Watch notifies its owner when one session may have ended.
type Watch struct {
	// C receives a value when the session may have ended. Read from the state
	// whether it has.
	C <-chan struct{}

	hub   *Hub
	actor state.Actor
	wake  chan struct{} // one slot; the same as C
}

// Watch returns a Watch of a session. Afterwards the caller must read from the
// state whether the session still exists, because Watch does not report an
// earlier end.
func (h *Hub) Watch(a state.Actor) *Watch {
	wake := make(chan struct{}, 1)
	w := &Watch{C: wake, hub: h, actor: a, wake: wake}
	h.mu.Lock()
	defer h.mu.Unlock()
	addToSet(h.watches, a, w)
	return w
}

func (w *Watch) notify() {
	select {
	case w.wake <- struct{}{}:
	default:
	}
}

// Close removes the Watch from the hub.
func (w *Watch) Close() {
	w.hub.mu.Lock()
	defer w.hub.mu.Unlock()
	removeFromSet(w.hub.watches, w.actor, w)
}
