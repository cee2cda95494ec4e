package fanout

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// A write to a socket costs far more than one more event in that write. So the
// hub serves a crowded room in rounds. A round wakes each subscriber once. Then
// the room pauses: its next events are queued as always, but wake nobody until
// the pause ends. A room of 5,000 thus has a round each 250 ms.
//
// If the rounds of all rooms together leave the node no time, all pauses grow;
// see [slowdown].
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

// pause is the time in which the events of a room wake nobody. It begins
// together with a round, and lasts at least as long.
type pause struct {
	start     time.Time
	hasEvents bool
}

// paceLocked reports whether a new batch of a room must wait for the end of a
// pause. The first pause after a silence ends immediately.
func (h *Hub) paceLocked(room uint64) (mustWait bool) {
	switch p := h.pauses[room]; {
	case len(h.rooms[room]) < MinCrowd:
		return false
	case p != nil:
		p.hasEvents = true
	default:
		h.pauses[room] = &pause{start: time.Now(), hasEvents: true}
		go h.endPause(room)
	}
	return true
}

// endPause starts the next round of a room if events have waited.
func (h *Hub) endPause(room uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()

	ended := h.pauses[room]
	subscriptions := h.rooms[room]
	if !ended.hasEvents || len(subscriptions) == 0 {
		delete(h.pauses, room)
		if len(h.pauses) == 0 { // the load has ended
			h.slowdown = slowdown{factor: 1}
		}
		return
	}

	crowd := slices.AppendSeq(make([]*Subscription, 0, len(subscriptions)), maps.Keys(subscriptions))
	normal := min(time.Duration(len(crowd))*pausePerSubscription, maxPause)
	start := time.Now()
	stretch := max(start.Sub(ended.start).Seconds()/normal.Seconds(), 1)

	h.pauses[room] = &pause{start: start}
	h.slowdown.beginRound(start, len(crowd), stretch)
	h.crowds.Add(func() { h.wakeInTurns(sortCrowd(crowd), func() { h.endRound(room, normal) }) })
}

// sortCrowd gives all rounds the same order, so that each subscriber waits for one
// pause. In the order of a map, the first subscriber of a round could be the last
// one of the next round, and would wait for that whole round, too.
func sortCrowd(crowd []*Subscription) []*Subscription {
	slices.SortFunc(crowd, func(a, b *Subscription) int { return cmp.Compare(a.actor.Account, b.actor.Account) })
	return crowd
}

// wakeInTurns wakes subscriptions, and then calls done. After each MinCrowd of
// them, it lets the other rooms have a turn, so that a room of hundreds does not
// wait for a room of thousands.
func (h *Hub) wakeInTurns(crowd []*Subscription, done func()) {
	n := min(len(crowd), MinCrowd)
	for _, s := range crowd[:n] {
		h.crowds.Add(s.wakeHere)
	}

	if rest := crowd[n:]; len(rest) > 0 {
		h.crowds.Add(func() { h.wakeInTurns(rest, done) })
	} else {
		h.crowds.Add(done)
	}
}

// endRound sets the end of the pause that has begun with this round. It does not
// wait for the subscribers that are blocked in a write.
func (h *Hub) endRound(room uint64, normalPause time.Duration) {
	h.mu.Lock()
	defer h.mu.Unlock()

	h.slowdown.endRound(time.Now())
	end := h.pauses[room].start.Add(h.slowdown.pauseLength(normalPause))
	time.AfterFunc(time.Until(end), func() { h.endPause(room) })
}

// Slowdown returns the factor by which the pauses of crowded rooms are longer
// than normal, because the node is short of CPU time. It is 1 without overload.
// No pause grows beyond a second, however high the factor is.
func (h *Hub) Slowdown() float64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.slowdown.factor
}
