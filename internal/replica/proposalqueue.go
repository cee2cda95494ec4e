package replica

import (
	"container/heap"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/chaterr"
)

// maxBatch and maxBatchBytes limit the state.Cost and the size of the commands
// in one log entry. raft reads up to 128 entries at once for a follower, so
// these constants also limit the leader's use of memory.
const (
	maxBatch      = 512
	maxBatchBytes = 256 << 10
)

// maxPending and maxPendingBytes limit the number and the size of the waiting
// commands.
const (
	maxPending      = 4096
	maxPendingBytes = 8 << 20
)

// proposal is a command that has no result yet.
type proposal struct {
	command   *state.Command
	size      int
	extraWork int           // state.Cost minus 1
	start     time.Time     // when it was added to the queue
	forwarded bool          // received from another node, and not forwarded again
	exempt    bool          // from the rates of accounts
	done      func(outcome) // called once; must not block
}

// cost is the share of a log entry that a proposal uses, in bytes. An entry of
// maxBatch small commands is also full.
func (p *proposal) cost() int { return p.size + (1+p.extraWork)*(maxBatchBytes/maxBatch) }

// outcome is the result or the error of a proposal.
type outcome struct {
	result *state.Result
	index  uint64 // of the log entry
	err    error
}

// proposalQueue holds commands until they are proposed. The senders take turns
// (deficit round robin), so that an account with thousands of commands does not
// delay the others. The commands of one sender stay in order.
//
// If too many commands wait, the queue refuses the newest one of the sender
// with the largest share. Otherwise all clients of an overloaded node would
// wait for seconds. A sender with a single waiting command keeps it.
type proposalQueue struct {
	maxCount, maxBytes int // of waiting proposals
	// one slot; receives a value when nextBatch may return more
	added chan struct{}
	// receives the time until the outcome of each proposal of this node; may be
	// nil
	observe func(time.Duration)

	mu      sync.Mutex // guards the fields below
	senders map[sender]*senderQueue
	// turns: a linked list of senders with waiting proposals, without paused
	// ones
	first, last *senderQueue
	shares      shareHeap // senders with several waiting proposals
	waiting     load
	ready       load // waiting proposals of senders in turns
	// number of proposals that nextBatch has returned, without those of paused
	// senders
	inFlight     int
	pendingCount int // number of all proposals without an outcome
	closed       bool
}

// load is the number and the size of some proposals.
type load struct{ count, bytes int }

func (l *load) add(p *proposal)      { l.count, l.bytes = l.count+1, l.bytes+p.size }
func (l *load) subtract(p *proposal) { l.count, l.bytes = l.count-1, l.bytes-p.size }

// sender is an account, or 0 for commands without one. At the leader, the
// commands that other nodes have forwarded have turns of their own: behind the
// many commands that an account can send directly to the leader, they would
// delay the other commands of the same call.
type sender struct {
	account   uint64
	forwarded bool
}

// senderQueue holds the waiting proposals of a sender. It exists while there
// are some, or while the sender is paused.
type senderQueue struct {
	sender    sender
	waiting   []*proposal
	single    [1]*proposal // memory for waiting, because most senders have only one proposal
	share     int          // cost of the waiting proposals
	credit    int          // cost of the proposals that nextBatch may still take in this turn
	next      *senderQueue // has the next turn
	heapIndex int
	paused    bool
}

// turnCredit is the credit of a sender for one turn. With up to 32 senders,
// each has its turn in every log entry.
const turnCredit = maxBatchBytes / 32

func newProposalQueue(maxCount, maxBytes int) proposalQueue {
	return proposalQueue{maxCount: maxCount, maxBytes: maxBytes, added: make(chan struct{}, 1), senders: map[sender]*senderQueue{}}
}

// push adds proposals. It calls done for those that the queue refuses, which
// may be earlier ones.
func (q *proposalQueue) push(proposals ...*proposal) {
	now := time.Now()
	for _, p := range proposals {
		p.size, p.extraWork, p.start = proto.Size(p.command), state.Cost(p.command)-1, now
	}
	refused, err := q.add(proposals)
	for _, p := range refused {
		p.done(outcome{err: err})
	}
}

func (q *proposalQueue) add(proposals []*proposal) (refused []*proposal, err error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.closed {
		return proposals, chaterr.ErrClosed
	}
	for _, p := range proposals {
		for q.waiting.count >= q.maxCount || q.waiting.bytes+p.size > q.maxBytes {
			evicted := q.evictLocked(p)
			refused = append(refused, evicted)
			if evicted == p {
				break
			}
		}
		if len(refused) == 0 || refused[len(refused)-1] != p {
			q.addLocked(p)
		}
	}
	q.wake()
	return refused, chaterr.ErrOverloaded
}

func (q *proposalQueue) wake() {
	select {
	case q.added <- struct{}{}:
	default:
	}
}

// evictLocked removes and returns the newest proposal of the sender with the
// largest share. That is p, which is not in the queue yet, if no share is
// larger than that of its sender.
func (q *proposalQueue) evictLocked(p *proposal) *proposal {
	share := p.cost()
	if own := q.senders[sender{p.command.Account, p.forwarded}]; own != nil {
		share += own.share
	}
	if len(q.shares) == 0 || q.shares[0].share <= share {
		return p
	}
	q.pendingCount--
	return q.removeLocked(q.shares[0], len(q.shares[0].waiting)-1)
}

// senderLocked returns the queue of the sender of p. It creates one if
// necessary.
func (q *proposalQueue) senderLocked(p *proposal) *senderQueue {
	key := sender{p.command.Account, p.forwarded}
	s := q.senders[key]
	if s == nil {
		s = &senderQueue{sender: key, credit: turnCredit}
		s.waiting = s.single[:0]
		q.senders[key] = s
	}
	return s
}

func (q *proposalQueue) addLocked(p *proposal) {
	s := q.senderLocked(p)
	s.waiting = append(s.waiting, p)
	s.share += p.cost()
	q.waiting.add(p)
	q.pendingCount++
	switch n := len(s.waiting); {
	case n == 2:
		heap.Push(&q.shares, s)
	case n > 2:
		heap.Fix(&q.shares, s.heapIndex)
	}
	if s.paused {
		return
	}
	if q.ready.add(p); len(s.waiting) == 1 {
		q.appendTurnLocked(s)
	}
}

// removeLocked removes the first or the last proposal of a sender. i is its
// index. If it is the only one, the sender must have the next turn or be
// paused.
func (q *proposalQueue) removeLocked(s *senderQueue, i int) *proposal {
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

func (q *proposalQueue) appendTurnLocked(s *senderQueue) {
	if q.last == nil {
		q.first = s
	} else {
		q.last.next = s
	}
	q.last = s
}

func (q *proposalQueue) removeFirstTurnLocked() {
	s := q.first
	if q.first, s.next = s.next, nil; q.first == nil {
		q.last = nil
	}
}

// nextBatch returns commands for one log entry. It returns nil while the queue
// is shorter than the number of commands in flight and does not fill an entry.
// A single command is therefore proposed at once, and under load, entries are
// large without a timer.
func (q *proposalQueue) nextBatch() (batch []*proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.ready.count < min(q.inFlight, maxBatch) && q.ready.bytes <= maxBatchBytes {
		return nil
	}
	for bytes, work := 0, 0; q.first != nil && work < maxBatch; {
		s := q.first
		p := s.waiting[0]
		if s.credit < p.cost() {
			s.credit += turnCredit
			q.removeFirstTurnLocked()
			q.appendTurnLocked(s)
			continue
		}
		if bytes += p.size; bytes > maxBatchBytes && len(batch) > 0 {
			break
		}
		s.credit -= p.cost()
		work += 1 + p.extraWork
		batch = append(batch, q.removeLocked(s, 0))
	}
	q.inFlight += len(batch)
	return batch
}

// pause takes the turns from the sender of a part of a batch, until resume is
// called. Meanwhile the part does not count as in flight.
func (q *proposalQueue) pause(part []*proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inFlight -= len(part)
	s := q.senderLocked(part[0])
	s.paused = true
	for _, p := range s.waiting {
		q.ready.subtract(p)
	}
	// all others keep their order
	for other, last := q.first, q.last; other != nil; other = q.first {
		q.removeFirstTurnLocked()
		if other != s {
			q.appendTurnLocked(other)
		}
		if other == last {
			break
		}
	}
}

// resume gives the turns back. It must be called after finishBatch.
func (q *proposalQueue) resume(part []*proposal) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.inFlight += len(part)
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

// finishBatch calls done for each proposal with its outcome.
func (q *proposalQueue) finishBatch(batch []*proposal, outcomeOf func(i int) outcome) {
	q.mu.Lock()
	q.inFlight -= len(batch)
	q.pendingCount -= len(batch)
	q.mu.Unlock()
	now := time.Now()
	for i, p := range batch {
		if q.observe != nil && !p.forwarded {
			q.observe(now.Sub(p.start))
		}
		p.done(outcomeOf(i))
	}
}

// pending returns the number of proposals without an outcome.
func (q *proposalQueue) pending() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.pendingCount
}

// close refuses the waiting proposals and all further ones with
// chaterr.ErrClosed.
func (q *proposalQueue) close() {
	q.mu.Lock()
	q.closed = true
	var refused []*proposal
	for _, s := range q.senders {
		refused = append(refused, s.waiting...)
	}
	q.pendingCount -= len(refused)
	q.waiting, q.ready = load{}, load{}
	q.senders, q.shares, q.first, q.last = map[sender]*senderQueue{}, nil, nil, nil
	q.mu.Unlock()
	for _, p := range refused {
		p.done(outcome{err: chaterr.ErrClosed})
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
