// Package fanout distributes committed events to the subscriptions of one node.
//
// A slow subscriber must not delay the state machine, so the [Hub] never waits.
// If the queue of a subscription is full, the subscription ends with
// [ErrLagged], and its subscriber reads the missed events from the state.
//
// In a room with many subscribers, events wait for up to half a second, so that
// several of them share a write to each client; see [MinCrowd]. A node that is
// short of CPU time lets them wait longer; see [Hub.Slowdown].
//
// The hub also distributes signals and changes of presence. These are not
// stored, so a slow subscriber loses its oldest signals.
package fanout

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/state"
)

// These are the limits for the queue of a subscription.
const (
	maxQueuedEvents = 1024
	maxQueuedBytes  = 1 << 20 // as state.Event.Bytes counts them
)

// ErrLagged means that a subscription has missed events, because its queue was
// full or a snapshot was installed. Subscribe again, and read the missed events
// from the state.
var ErrLagged = errors.New("the subscription missed events")

// ErrEnded means that the session of a subscription has ended. The user must
// log in again.
var ErrEnded = errors.New("the session has ended")

// ErrClosed means that the hub was closed. Continue on another node.
var ErrClosed = errors.New("closed")

// Hub holds the subscriptions and watches of a node. It is safe for concurrent
// use.
type Hub struct {
	// resumed runs the functions of [Subscription.Park]. Crowded rooms have their
	// own queue, so that other rooms do not wait for thousands of writes.
	resumed, crowds RunQueue

	createTime    time.Time     // the beginning of the first slot
	endedSessions atomic.Uint64 // so far; see [Batch.Convert]

	// mu guards the fields below. It also guards the fields from rooms to
	// watched of every Subscription.
	mu       sync.Mutex
	accounts map[uint64]map[*Subscription]struct{}
	rooms    map[uint64]map[*Subscription]struct{}
	watches  map[state.Actor]map[*Watch]struct{}
	pauses   map[uint64]*pause // by room
	slowdown slowdown
	closed   bool
	toWake   []*Subscription // to be woken at the end of the current call

	presenceWatchers map[uint64]map[*Subscription]struct{} // by watched account
}

// resumedSpares lets about 500 subscribers run in each round of the scheduler.
// In an overload, each client adds its call to a round, which can then take a
// second. With one goroutine, heartbeats and the news of an election would wait
// for many rounds, while their clients time out and add further calls.
const resumedSpares = 15

// NewHub returns a hub without subscriptions.
func NewHub() *Hub {
	return &Hub{
		resumed:          RunQueue{extraSpares: resumedSpares},
		createTime:       time.Now(),
		accounts:         map[uint64]map[*Subscription]struct{}{},
		rooms:            map[uint64]map[*Subscription]struct{}{},
		watches:          map[state.Actor]map[*Watch]struct{}{},
		pauses:           map[uint64]*pause{},
		slowdown:         slowdown{factor: 1},
		presenceWatchers: map[uint64]map[*Subscription]struct{}{},
	}
}

// Subscription receives the events of one account for one session.
type Subscription struct {
	hub   *Hub
	actor state.Actor
	wake  chan struct{} // one slot; wakes Next

	// rooms are the rooms and threads whose events the subscription receives.
	rooms map[uint64]struct{}

	// wakePending is true while the subscription is in hub.toWake.
	wakePending bool

	// changedRooms are the rooms that the account has joined, left, archived or
	// restored between Subscribe and Follow. The map is nil after Follow.
	changedRooms map[uint64]struct{}

	wantsSignals bool
	watched      []uint64 // accounts of WatchPresence

	returned []*Batch // result of the last Next; used only by Next

	mu              sync.Mutex // guards the fields below
	queue           []*Batch
	queuedEvents    int
	queuedBytes     int   // approximate size of the queued events
	endErr          error // why the subscription has ended; nil before
	signals         []*Signal
	markerTimer     *time.Timer         // see markerDelay; nil while no marker waits
	presenceChanges map[uint64]struct{} // accounts; nil if there are none
	resume          func()              // see Park
}

// Subscribe returns a subscription that receives the private events of an
// account and the changes of its memberships. The caller must close the
// subscription. To receive all events without a gap, take these steps in order:
//   - Read the rooms of the account from the state, and pass them to
//     [Subscription.Follow].
//   - Read from the state the events that were committed before Follow
//     returned.
//   - Call [Subscription.Next] for later events. Next may return some of the
//     earlier events again.
func (h *Hub) Subscribe(a state.Actor) *Subscription {
	s := &Subscription{
		hub:          h,
		actor:        a,
		wake:         make(chan struct{}, 1),
		rooms:        map[uint64]struct{}{},
		changedRooms: map[uint64]struct{}{},
	}

	h.mu.Lock()
	defer h.mu.Unlock()
	if h.closed {
		s.end(ErrClosed)
		return s
	}
	addToSet(h.accounts, a.Account, s)
	return s
}

// Follow adds the events of rooms to the subscription. rooms are the rooms of
// the account, as read from the state after [Hub.Subscribe]. That list may be
// old already: if the account has joined or left a room since Subscribe, this
// change takes precedence.
func (s *Subscription) Follow(rooms []uint64) {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	for _, r := range rooms {
		if _, ok := s.changedRooms[r]; !ok {
			s.addRoomLocked(r)
		}
	}
	s.changedRooms = nil
}

// addRoomLocked needs hub.mu, as do removeRoomLocked and recordChangeLocked.
func (s *Subscription) addRoomLocked(room uint64) {
	s.rooms[room] = struct{}{}
	addToSet(s.hub.rooms, room, s)
}

func (s *Subscription) removeRoomLocked(room uint64) {
	delete(s.rooms, room)
	removeFromSet(s.hub.rooms, room, s)
	s.hub.scheduleWakeLocked(s) // the end of a pause would no longer wake it
}

func addToSet[K, L comparable](m map[K]map[L]struct{}, key K, member L) {
	if m[key] == nil {
		m[key] = map[L]struct{}{}
	}
	m[key][member] = struct{}{}
}

func removeFromSet[K, L comparable](m map[K]map[L]struct{}, key K, member L) {
	delete(m[key], member)
	if len(m[key]) == 0 {
		delete(m, key)
	}
}

// Publish queues events for the subscriptions that receive them. The events
// must be in the order of the log. Publish does not wait for subscribers. It
// wakes the subscribers only after the last event is queued, so that
// [Subscription.Next] returns the events of one call together.
func (h *Hub) Publish(events []state.Event) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for len(events) > 0 {
		n := firstBatchLen(events)
		h.publishBatchLocked(events[:n])
		events = events[n:]
	}
	h.wakeLocked()
}

// scheduleWakeLocked makes the next wakeLocked wake a subscription.
func (h *Hub) scheduleWakeLocked(s *Subscription) {
	if !s.wakePending {
		s.wakePending = true
		h.toWake = append(h.toWake, s)
	}
}

func (h *Hub) wakeLocked() {
	for i, s := range h.toWake {
		s.wakePending = false
		h.toWake[i] = nil
		s.Wake()
	}
	h.toWake = h.toWake[:0]
}

// firstBatchLen returns how many events at the start of a slice form one batch:
// consecutive messages in one room, or a single event.
func firstBatchLen(events []state.Event) int {
	first := &events[0]
	if first.Kind != state.MessageSent {
		return 1
	}

	n := 1
	for n < len(events) && events[n].Kind == state.MessageSent && events[n].Room == first.Room {
		n++
	}
	return n
}

func (h *Hub) publishBatchLocked(events []state.Event) {
	first := &events[0]
	switch {
	case first.Kind == state.SessionEnded:
		h.endedSessions.Add(1)
		for s := range h.accounts[first.Account] {
			if s.actor.Session == first.Session {
				s.end(ErrEnded)
			}
		}
		for w := range h.watches[state.Actor{Account: first.Account, Session: first.Session}] {
			wait.Notify(w.wake)
		}
		return
	case first.Kind == state.SettingsChanged && first.Parent != 0:
		level := first.Object.(*state.NotificationSettings).GetLevel()
		h.deliverFollowLocked(events, level != state.NotifyNone)
		return
	case first.Kind == state.ArchiveChanged:
		isArchived := first.Object.(bool)
		h.deliverFollowLocked(events, !isArchived)
		return
	case first.Kind.Private():
		h.deliverLocked(h.accounts[first.Account], events, false)
		h.deriveSignalsLocked(first)
		return
	case first.Kind == state.MemberChanged:
		h.deliverMemberChangeLocked(events)
		return
	}

	h.deliverToRoomLocked(events)
	// After the deletion of a room, each member receives only the event that
	// ends its own role.
	if r, ok := first.Object.(state.Room); ok && r.DeleteTimeMS != 0 {
		for s := range h.rooms[first.Room] {
			s.removeRoomLocked(first.Room)
		}
	}
}

// deliverMemberChangeLocked delivers the change of a membership to the account
// that the change concerns, unless that account has archived the room. The
// other members receive the change unless it is only for the account.
// Afterwards the subscriptions of the account receive the events of the room
// only if the account may read them.
func (h *Hub) deliverMemberChangeLocked(events []state.Event) {
	first := &events[0]
	member := first.Object.(state.Member)
	var own map[*Subscription]struct{}
	if !member.Archived {
		own = h.accounts[first.Account]
	}

	for s := range own {
		s.recordChangeLocked(first.Room)
		s.addRoomLocked(first.Room)
	}

	if first.AccountOnly {
		h.deliverLocked(own, events, false)
		// A shared room reveals the presence, and its watchers get no event.
		h.queuePresenceLocked(first.Account)
	} else {
		h.deliverToRoomLocked(events)
	}

	if member.Role < state.RoleReader {
		for s := range own {
			s.removeRoomLocked(first.Room)
		}
	}
}

// deliverFollowLocked delivers the event with which an account begins or stops
// to receive the events of a thread, or of a room of which it stays a member.
func (h *Hub) deliverFollowLocked(events []state.Event, follows bool) {
	first := &events[0]
	for s := range h.accounts[first.Account] {
		s.recordChangeLocked(first.Room)
		if follows {
			s.addRoomLocked(first.Room)
		} else {
			s.removeRoomLocked(first.Room)
		}
	}
	h.deliverLocked(h.accounts[first.Account], events, false)
}

func (h *Hub) deliverToRoomLocked(events []state.Event) {
	room := events[0].Room
	isPaused := h.paceLocked(room)
	h.deliverLocked(h.rooms[room], events, isPaused)
}

// deliverLocked queues events as one batch. The batch has a copy of the events,
// so that a subscriber that keeps the batch does not keep all events of the
// Publish call in memory.
func (h *Hub) deliverLocked(subscriptions map[*Subscription]struct{}, events []state.Event, isPaused bool) {
	if len(subscriptions) == 0 {
		return
	}

	batch := &Batch{Events: slices.Clone(events), IsCrowded: len(subscriptions) >= MinCrowd, hub: h}
	for i := range events {
		batch.textBytes += events[i].Bytes()
	}

	var urgent []*Subscription
	for s := range subscriptions {
		if e := &events[0]; e.Parent != 0 && !e.Kind.Private() {
			// Only members of the parent room receive the events of a thread.
			// The subscription keeps the thread, because the account follows it
			// again if the account returns to the room.
			if _, isMember := s.rooms[e.Parent]; !isMember {
				continue
			}
		}

		switch isUrgent := s.push(batch); {
		case !isPaused:
			h.scheduleWakeLocked(s)
		case isUrgent:
			urgent = append(urgent, s)
		}
	}
	if len(urgent) > 0 {
		h.wakeInTurns(sortCrowd(urgent), func() {})
	}
}

func (s *Subscription) recordChangeLocked(room uint64) {
	if s.changedRooms != nil {
		s.changedRooms[room] = struct{}{}
	}
}

// Skipped tells the hub that events were not published, because a snapshot was
// installed. It ends all subscriptions with [ErrLagged], and notifies all
// watches.
func (h *Hub) Skipped() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, watches := range h.watches {
		for w := range watches {
			wait.Notify(w.wake)
		}
	}
	for _, subs := range h.accounts {
		for s := range subs {
			s.end(ErrLagged)
		}
	}
}

// Close ends all subscriptions with [ErrClosed], including the subscriptions
// that are created later.
func (h *Hub) Close() {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.closed = true
	for _, subs := range h.accounts {
		for s := range subs {
			s.end(ErrClosed)
		}
	}
}

// push queues a batch. It reports whether the subscriber must be woken even
// during a pause, because this batch has filled an eighth of the queue, or has
// not fitted into it.
func (s *Subscription) push(b *Batch) (isUrgent bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endErr != nil {
		return false
	}
	if s.queuedEvents+len(b.Events) > maxQueuedEvents || s.queuedBytes+b.textBytes > maxQueuedBytes {
		s.queue = nil
		s.endErr = ErrLagged
		return true
	}

	wasFilling := s.isFillingLocked()
	s.queue = append(s.queue, b)
	s.queuedEvents += len(b.Events)
	s.queuedBytes += b.textBytes
	return s.isFillingLocked() && !wasFilling
}

func (s *Subscription) isFillingLocked() bool {
	return s.queuedEvents >= maxQueuedEvents/8 || s.queuedBytes >= maxQueuedBytes/8
}

func (s *Subscription) end(err error) {
	s.mu.Lock()
	if s.endErr == nil {
		s.endErr = err
	}
	s.mu.Unlock()
	s.Wake()
}

// Wake makes the current or the next call of [Subscription.Next] return, even
// if there are no events. It does not block.
func (s *Subscription) Wake() {
	if resume := s.notify(); resume != nil {
		s.hub.resumed.Add(resume)
	}
}

// wakeHere is like Wake, but runs a parked subscriber on this goroutine. While
// wakeHere waits in a [RunQueue], the subscriber stays parked, so an event of
// another room still reaches it immediately.
func (s *Subscription) wakeHere() {
	if resume := s.notify(); resume != nil {
		resume()
	}
}

// notify lets Next return. If the subscriber is parked, the caller must run the
// result.
func (s *Subscription) notify() (resume func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	wait.Notify(s.wake)
	resume = s.resume
	s.resume = nil
	return resume
}

// Park lets a subscriber wait without a goroutine. It returns false if
// [Subscription.Next] would return immediately. Otherwise it returns true, and
// resume will run once, on another goroutine, as soon as Next would return.
// Park ends the validity of the last result of Next, and must not be called
// concurrently with Next.
func (s *Subscription) Park(resume func()) bool {
	clear(s.returned) // release the batches
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.wake) > 0 {
		return false
	}
	s.resume = resume
	return true
}

// maxWakeDelay is the wait for a CPU from which subscribers are late. It is a
// small part of the two seconds by which a heartbeat may be late.
const maxWakeDelay = 250 * time.Millisecond

// IsLate reports whether parked subscribers have been woken, but still wait for
// a CPU. Crowded rooms do not count, because their events always wait.
func (h *Hub) IsLate() bool { return h.resumed.delay() >= maxWakeDelay }

// WakeAll calls [Subscription.Wake] for all subscriptions.
func (h *Hub) WakeAll() {
	for _, s := range h.Subscriptions() {
		s.Wake()
	}
}

// Subscriptions returns all subscriptions that are not closed.
func (h *Hub) Subscriptions() (all []*Subscription) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, subscriptions := range h.accounts {
		all = slices.AppendSeq(all, maps.Keys(subscriptions))
	}
	return all
}

// Next waits for events, for signals or for [Subscription.Wake]. It returns the
// queued batches in order, which may be none. The slice is valid until the next
// call.
//
// If the subscription has ended, Next returns [ErrLagged], [ErrEnded] or
// [ErrClosed]. Next must not be called concurrently.
func (s *Subscription) Next() ([]*Batch, error) {
	clear(s.returned) // release the batches
	<-s.wake
	return s.takeBatches()
}

func (s *Subscription) takeBatches() ([]*Batch, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.endErr != nil {
		return nil, s.endErr
	}
	s.queue, s.returned = s.returned[:0], s.queue
	s.queuedEvents = 0
	s.queuedBytes = 0
	return s.returned, nil
}

// Close removes the subscription from the hub.
func (s *Subscription) Close() {
	s.hub.mu.Lock()
	defer s.hub.mu.Unlock()
	removeFromSet(s.hub.accounts, s.actor.Account, s)
	for r := range s.rooms {
		removeFromSet(s.hub.rooms, r, s)
	}
	for _, account := range s.watched {
		removeFromSet(s.hub.presenceWatchers, account, s)
	}
}
