package admission

import (
	"container/heap"
	"sync"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// MaxPending and MaxPendingBytes limit the number and the size of the commands
// that wait in the queue of a node.
const (
	MaxPending      = 4096
	MaxPendingBytes = 8 << 20
)

// MarkerDelay is how long read markers wait for a log entry that they can join,
// unless [Queue.SetMarkerDelay] changes that.
const MarkerDelay = 100 * time.Millisecond

// Queue holds commands until they are proposed. It is safe for concurrent use.
//
// An account with thousands of waiting commands must not delay other accounts,
// so the queue serves the senders by deficit round-robin. The commands of one
// sender stay in order.
//
// Without a limit, all clients of an overloaded node would wait for seconds. If
// too many commands wait, the queue therefore rejects the newest command of the
// sender with the largest share. A sender's only waiting command is never
// removed.
type Queue struct {
	maxCount, maxBytes int                 // of waiting proposals
	added              chan struct{}       // one slot; see Added
	observe            func(time.Duration) // may be nil

	mu           sync.Mutex // guards the fields below
	senders      map[sender]*senderQueue
	shares       shareHeap // senders with several waiting proposals
	waiting      load
	ready        load // waiting proposals of senders that are not paused
	pendingCount int  // number of all proposals without an outcome
	backlog      int  // see Backlog
	closed       bool

	// first and last are the ends of a linked list in round-robin order. It has
	// the senders with waiting proposals, unless they are paused.
	first, last *senderQueue

	// While only read markers are ready, markerTimer runs until markersDue.
	markerDelay time.Duration
	markersDue  time.Time
	markerTimer *time.Timer
}

// load is the number and the size of some proposals.
type load struct {
	count, bytes int
	work         int // the sum of state.Cost
	markers      int // see Proposal.canWait
}

func (l *load) add(p *Proposal)      { l.change(p, 1) }
func (l *load) subtract(p *Proposal) { l.change(p, -1) }

func (l *load) change(p *Proposal, sign int) {
	l.count += sign
	l.bytes += sign * p.size
	l.work += sign * (1 + p.extraWork)
	if p.canWait() {
		l.markers += sign
	}
}

func (l *load) fillsEntry() bool { return l.work >= MaxBatch || l.bytes > maxBatchBytes }

// sender is whoever has a turn: an account, a pool, or 0 for commands without
// an account. At the leader, the commands that other nodes have forwarded for
// an account have a separate turn. Otherwise they could wait behind the many
// commands that this account sends directly to the leader, and would delay the
// commands of other accounts in the same call.
type sender struct {
	party     uint64
	forwarded bool
}

// senderQueue holds the waiting proposals of a sender. It exists while
// proposals wait, or while the sender is paused.
type senderQueue struct {
	sender    sender
	waiting   []*Proposal
	single    [1]*Proposal // memory for waiting, because most senders have only one proposal
	share     int          // cost of the waiting proposals
	credit    int          // cost of the proposals that NextBatch may still take in this turn
	next      *senderQueue // has the next turn
	heapIndex int
	paused    bool
}

// turnCredit is the credit of a sender for one turn. With up to 32 senders,
// each has its turn in every log entry.
const turnCredit = maxBatchBytes / 32

// NewQueue returns a queue for maxCount commands with maxBytes in total.
// observe receives the time from [Queue.Push] to [Queue.Finish] of each
// proposal that no other node has forwarded, except for read markers. It must
// be fast, and may be nil.
func NewQueue(maxCount, maxBytes int, observe func(time.Duration)) *Queue {
	return &Queue{
		maxCount: maxCount,
		maxBytes: maxBytes,
		observe:  observe,
		added:    make(chan struct{}, 1),
		senders:  map[sender]*senderQueue{},

		markerDelay: MarkerDelay,
	}
}

// SetMarkerDelay replaces [MarkerDelay] for the markers that begin to wait from
// now on.
func (q *Queue) SetMarkerDelay(d time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.markerDelay = d
}

// Added returns a channel that receives a value when [Queue.NextBatch] may
// return more commands than before.
func (q *Queue) Added() <-chan struct{} { return q.added }

// Push adds proposals. If the queue is full, Push finishes some proposals with
// [chaterr.ErrOverloaded], and these may be proposals of earlier calls.
func (q *Queue) Push(proposals ...*Proposal) {
	now := time.Now()
	for _, p := range proposals {
		p.size = p.Command.SizeVT()
		p.extraWork = state.Cost(p.Command) - 1
		p.Queued = now
	}

	rejected, err := q.add(proposals)
	for _, p := range rejected {
		p.Done(Outcome{Err: err})
	}
}

func (q *Queue) add(proposals []*Proposal) (rejected []*Proposal, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return proposals, chaterr.ErrClosed
	}

	for _, p := range proposals {
		for q.waiting.count >= q.maxCount || q.waiting.bytes+p.size > q.maxBytes {
			evicted := q.evictLocked(p)
			rejected = append(rejected, evicted)
			if evicted == p {
				break
			}
		}
		isRejected := len(rejected) > 0 && rejected[len(rejected)-1] == p
		if !isRejected {
			q.addLocked(p)
		}
	}

	if q.ready.count > 0 && !q.delaysMarkersLocked(time.Now()) {
		q.wake()
	}
	return rejected, chaterr.ErrOverloaded
}

func (q *Queue) wake() {
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// evictLocked removes and returns the newest proposal of the sender with the
// largest share. If no share is larger than that of the sender of p, it returns
// p itself, which is not in the queue yet.
func (q *Queue) evictLocked(p *Proposal) *Proposal {
	share := p.cost()
	if own := q.senders[sender{p.party(), p.Forwarded}]; own != nil {
		share += own.share
	}
	if len(q.shares) == 0 || q.shares[0].share <= share {
		return p
	}

	largest := q.shares[0]
	evicted := q.removeLocked(largest, len(largest.waiting)-1)
	q.countLocked(evicted, -1)
	return evicted
}

// senderLocked returns the queue of the sender of p. It creates one if
// necessary.
func (q *Queue) senderLocked(p *Proposal) *senderQueue {
	key := sender{p.party(), p.Forwarded}
	s := q.senders[key]
	if s == nil {
		s = &senderQueue{sender: key, credit: turnCredit}
		s.waiting = s.single[:0]
		q.senders[key] = s
	}
	return s
}

func (q *Queue) addLocked(p *Proposal) {
	s := q.senderLocked(p)
	s.waiting = append(s.waiting, p)
	s.share += p.cost()
	q.waiting.add(p)
	p.isBacklog = !p.Forwarded && len(s.waiting) <= maxSenderBacklog
	q.countLocked(p, 1)

	switch n := len(s.waiting); {
	case n == 2:
		heap.Push(&q.shares, s)
	case n > 2:
		heap.Fix(&q.shares, s.heapIndex)
	}

	if s.paused {
		return
	}
	q.ready.add(p)
	if len(s.waiting) == 1 {
		q.appendTurnLocked(s)
	}
}

// removeLocked removes the first or the last proposal of a sender. i is its
// index. If the sender has only this proposal, the sender must have the next
// turn or be paused.
func (q *Queue) removeLocked(s *senderQueue, i int) *Proposal {
	p := s.waiting[i]
	s.waiting[i] = nil
	if i == 0 {
		s.waiting = s.waiting[1:]
	} else {
		s.waiting = s.waiting[:i]
	}

	s.share -= p.cost()
	q.waiting.subtract(p)
	if !s.paused {
		q.ready.subtract(p)
	}

	switch n := len(s.waiting); {
	case n > 1:
		heap.Fix(&q.shares, s.heapIndex)
	case n == 1:
		heap.Remove(&q.shares, s.heapIndex)
	case !s.paused:
		q.removeFirstTurnLocked()
		delete(q.senders, s.sender)
	}
	return p
}

func (q *Queue) appendTurnLocked(s *senderQueue) {
	if q.last == nil {
		q.first = s
	} else {
		q.last.next = s
	}
	q.last = s
}

func (q *Queue) removeFirstTurnLocked() {
	s := q.first
	q.first = s.next
	s.next = nil
	if q.first == nil {
		q.last = nil
	}
}

// NextBatch returns commands for one log entry. The caller must pass each of
// them to [Queue.Finish] or [Queue.Fail].
//
// With onlyFull, it returns nil unless the commands fill an entry. It also
// returns nil while only a few read markers wait, for up to [MarkerDelay].
func (q *Queue) NextBatch(onlyFull bool) (batch []*Proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()

	now := time.Now()
	if q.ready.count == 0 {
		return nil
	}
	if q.delaysMarkersLocked(now) {
		return nil
	}
	if onlyFull && !q.ready.fillsEntry() {
		return nil
	}

	if q.markerTimer != nil {
		q.markerTimer.Stop()
		q.markerTimer = nil
	}

	var bytes, work int
	for q.first != nil && work < MaxBatch {
		s := q.first
		p := s.waiting[0]
		if s.credit < p.cost() {
			s.credit += turnCredit
			q.removeFirstTurnLocked()
			q.appendTurnLocked(s)
			continue
		}

		bytes += p.size
		if bytes > maxBatchBytes && len(batch) > 0 {
			break
		}

		s.credit -= p.cost()
		p.Dequeued = now
		work += 1 + p.extraWork
		batch = append(batch, q.removeLocked(s, 0))
	}
	return batch
}

// delaysMarkersLocked reports whether only read markers are ready, and can
// still wait for another command.
func (q *Queue) delaysMarkersLocked(now time.Time) bool {
	if q.ready.markers < q.ready.count || q.ready.fillsEntry() {
		return false
	}
	if q.markerTimer == nil {
		q.markersDue = now.Add(q.markerDelay)
		q.markerTimer = time.AfterFunc(q.markerDelay, q.wake)
	}
	return now.Before(q.markersDue)
}

// Pause gives a sender no turns until [Queue.Resume] is called. part is a large
// part from [SplitBatch], and names the sender.
func (q *Queue) Pause(part []*Proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()

	s := q.senderLocked(part[0])
	s.paused = true
	for _, p := range s.waiting {
		q.ready.subtract(p)
	}

	// Remove the sender from the round-robin list. All other senders keep their
	// order.
	last := q.last
	for q.first != nil {
		other := q.first
		q.removeFirstTurnLocked()
		if other != s {
			q.appendTurnLocked(other)
		}
		if other == last {
			break
		}
	}
}

// Resume undoes [Queue.Pause]. Call it after the part is finished.
func (q *Queue) Resume(part []*Proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()

	s := q.senderLocked(part[0])
	s.paused = false
	for _, p := range s.waiting {
		q.ready.add(p)
	}

	if len(s.waiting) == 0 {
		delete(q.senders, s.sender)
		return
	}
	q.appendTurnLocked(s)
	q.wake()
}

// Finish calls Done of each proposal. outcomeOf returns the outcome of the
// proposal with an index in batch.
func (q *Queue) Finish(batch []*Proposal, outcomeOf func(i int) Outcome) {
	q.mu.Lock()
	for _, p := range batch {
		q.countLocked(p, -1)
	}
	q.mu.Unlock()

	now := time.Now()
	for i, p := range batch {
		if q.observe != nil && !p.Forwarded && !p.canWait() {
			q.observe(now.Sub(p.Queued))
		}
		p.Done(outcomeOf(i))
	}
}

// Fail finishes proposals with an error.
func (q *Queue) Fail(batch []*Proposal, err error) {
	q.Finish(batch, func(int) Outcome { return Outcome{Err: err} })
}

// Pending returns the number of proposals without an outcome.
func (q *Queue) Pending() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pendingCount
}

// maxSenderBacklog is the number of a sender's waiting proposals above which
// further ones do not count in [Queue.Backlog].
const maxSenderBacklog = 8

// Backlog returns how much work the clients of this node have pending. It is
// [Queue.Pending] without the proposals of other nodes, and without those that
// have arrived behind many others of their sender. A flood delays only itself.
func (q *Queue) Backlog() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.backlog
}

// countLocked adds a proposal to the pending ones, or with the sign -1 removes it.
func (q *Queue) countLocked(p *Proposal, sign int) {
	q.pendingCount += sign
	if p.isBacklog {
		q.backlog += sign
	}
}

// Close rejects the waiting proposals and all further proposals with
// [chaterr.ErrClosed].
func (q *Queue) Close() {
	q.mu.Lock()
	q.closed = true
	var rejected []*Proposal
	for _, s := range q.senders {
		rejected = append(rejected, s.waiting...)
	}

	for _, p := range rejected {
		q.countLocked(p, -1)
	}
	q.waiting = load{}
	q.ready = load{}
	q.senders = map[sender]*senderQueue{}
	q.shares = nil
	q.first, q.last = nil, nil
	q.mu.Unlock()

	for _, p := range rejected {
		p.Done(Outcome{Err: chaterr.ErrClosed})
	}
}

// shareHeap implements heap.Interface. The sender with the largest share comes
// first.
type shareHeap []*senderQueue

func (h shareHeap) Len() int           { return len(h) }
func (h shareHeap) Less(i, j int) bool { return h[i].share > h[j].share }
func (h shareHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].heapIndex, h[j].heapIndex = i, j
}

func (h *shareHeap) Push(x any) {
	s := x.(*senderQueue)
	s.heapIndex = len(*h)
	*h = append(*h, s)
}

func (h *shareHeap) Pop() any {
	last := len(*h) - 1
	s := (*h)[last]
	(*h)[last] = nil
	*h = (*h)[:last]
	return s
}
