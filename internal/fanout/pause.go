package fanout

import "time"

// A write to a socket costs far more than one more event in that write. So after
// the hub has woken the subscribers of a crowded room, the room pauses: its next
// events are queued as always, but wake nobody until the pause ends.
//
// A pause changes neither the content nor the order of a queue. A subscriber
// that wakes for another reason takes the waiting events too.
const (
	// MinCrowd is the number of subscriptions on one node from which a room
	// pauses.
	MinCrowd = 200

	// pausePerSubscription is a few times the cost of a write, so that the
	// writes of one room use only a part of a CPU.
	pausePerSubscription = 50 * time.Microsecond
	maxPause             = 500 * time.Millisecond
)

// pause is the time in which the events of a room wake nobody.
type pause struct{ hasEvents bool }

// paceLocked reports whether a new batch of a room must wait for the end of a
// pause. The first pause after a silence ends immediately.
func (h *Hub) paceLocked(room uint64) (mustWait bool) {
	switch p := h.pauses[room]; {
	case p != nil:
		p.hasEvents = true
		return true
	case len(h.rooms[room]) >= MinCrowd:
		h.pauses[room] = &pause{hasEvents: true}
		go h.endPause(room)
		return true
	default:
		return false
	}
}

func (h *Hub) pauseIfCrowdedLocked(room uint64) {
	crowd := len(h.rooms[room])
	if crowd < MinCrowd {
		return
	}

	h.pauses[room] = &pause{}
	length := min(time.Duration(crowd)*pausePerSubscription, maxPause)
	time.AfterFunc(length, func() { h.endPause(room) })
}

// endPause wakes the subscribers of a room if events have waited, and then
// starts the next pause.
func (h *Hub) endPause(room uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()

	ended := h.pauses[room]
	delete(h.pauses, room)
	if !ended.hasEvents {
		return
	}

	h.pauseIfCrowdedLocked(room)
	for s := range h.rooms[room] {
		s.wakeIn(&h.resumedCrowds)
	}
}
