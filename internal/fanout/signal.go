package fanout

import (
	"maps"
	"slices"
	"time"

	"example.com/chat/internal/state"
)

// maxQueuedSignals is the number of signals that the queue of a subscription
// holds. In a full queue, a new signal replaces the oldest signal.
const maxQueuedSignals = 128

// markerDelay is the longest time that the read markers of others wait for a
// subscriber to be woken. Members read a message at about the same time, so
// their markers then share one write to the client, or join the next event.
const markerDelay = 500 * time.Millisecond

// Signal is a notice of an account to the other members of a room. It is either
// a new read marker, or a signal with a name and data, such as "typing".
// Subscriptions share a Signal, so nobody may modify it.
type Signal struct {
	Room, Account uint64
	ReadSeq       uint64 // the new read marker; 0 for a signal with a name
	Name          string
	Data          []byte
}

// EnableSignals makes the subscription receive the signals of its rooms. The
// hub checks no permissions, so the subscriber must check in the state whether
// its account may see each signal.
func (s *Subscription) EnableSignals() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.wantsSignals = true
}

// PublishSignal queues a signal for the subscriptions of a room that have
// enabled signals, except for the subscriptions of the sender. It does not wait
// for subscribers.
func (h *Hub) PublishSignal(room uint64, signal *Signal) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queueSignalLocked(room, signal)
	h.wakeLocked()
}

// deriveSignalsLocked tells other accounts what a private event means for them:
// a new read marker, or a possible change of the visible presence.
func (h *Hub) deriveSignalsLocked(e *state.Event) {
	switch {
	case e.IsReadReceipt:
		h.queueSignalLocked(e.Room, &Signal{Room: e.Room, Account: e.Account, ReadSeq: e.Seq})
	case e.Kind == state.AccountChanged, e.Kind == state.BlocksChanged:
		// The change may hide or reveal the presence of the account.
		h.queuePresenceLocked(e.Account)
	}
}

func (h *Hub) queueSignalLocked(room uint64, signal *Signal) {
	for s := range h.rooms[room] {
		if !s.wantsSignals || s.actor.Account == signal.Account {
			continue
		}
		if isUrgent := s.pushSignal(signal); isUrgent {
			h.scheduleWakeLocked(s)
		}
	}
}

// pushSignal queues a signal, and reports whether the subscriber must be woken
// now. Read markers wait for markerDelay, unless they might fill the queue.
func (s *Subscription) pushSignal(signal *Signal) (isUrgent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.signals) == maxQueuedSignals {
		s.signals = slices.Delete(s.signals, 0, 1)
	}
	s.signals = append(s.signals, signal)

	if signal.ReadSeq == 0 || len(s.signals) >= maxQueuedSignals/4 {
		return true
	}
	if s.markerTimer == nil {
		due := s.hub.SlotOf(time.Now().Add(markerDelay))
		s.markerTimer = time.AfterFunc(time.Until(due), s.Wake)
	}
	return false
}

// TakeSignals removes the queued signals and returns them, oldest first. Call
// it after each [Subscription.Next].
func (s *Subscription) TakeSignals() []*Signal {
	s.mu.Lock()
	defer s.mu.Unlock()
	signals := s.signals
	s.signals = nil
	if s.markerTimer != nil {
		s.markerTimer.Stop()
		s.markerTimer = nil
	}
	return signals
}

// WatchPresence makes [Subscription.TakePresenceChanges] report these accounts
// too. Read their current presence after the call, so that no change is missed.
func (s *Subscription) WatchPresence(accounts ...uint64) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	s.watched = append(s.watched, accounts...)
	for _, account := range accounts {
		addToSet(s.hub.presenceWatchers, account, s)
	}
}

// PublishPresence informs the subscriptions that watch an account that its
// presence has changed. It does not wait for subscribers.
func (h *Hub) PublishPresence(account uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.queuePresenceLocked(account)
	h.wakeLocked()
}

func (h *Hub) queuePresenceLocked(account uint64) {
	for s := range h.presenceWatchers[account] {
		s.mu.Lock()
		if s.presenceChanges == nil {
			s.presenceChanges = map[uint64]struct{}{}
			h.scheduleWakeLocked(s)
		}
		s.presenceChanges[account] = struct{}{}
		s.mu.Unlock()
	}
}

// TakePresenceChanges returns the watched accounts whose presence or privacy
// settings may have changed since the last call. No change is lost, but only
// the first change after each call wakes [Subscription.Next].
func (s *Subscription) TakePresenceChanges() []uint64 {
	s.mu.Lock()
	changes := s.presenceChanges
	s.presenceChanges = nil
	s.mu.Unlock()
	if changes == nil {
		return nil
	}
	return slices.Collect(maps.Keys(changes))
}
