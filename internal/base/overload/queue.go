// Package overload keeps the requests of clients from delaying raft.
//
// Go has no priorities, so a heartbeat or a vote waits behind each goroutine
// that is ready to run, and an overloaded cluster loses its leader and cannot
// elect another one. So while the CPUs are overloaded, only a few requests begin
// in each round of the scheduler, and the networks of the clients are served
// round-robin. rpc/internal/guard/DESIGN.md describes the design.
package overload

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"runtime"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/sysinfo"
)

const (
	// maxSchedulerDelay is the longest time that a goroutine may wait for a CPU
	// before the process counts as overloaded. It is short, because a heartbeat
	// of raft passes through about ten goroutines.
	maxSchedulerDelay = 25 * time.Millisecond

	// probeInterval is the shortest time between two measurements of the
	// scheduler's delay.
	probeInterval = 5 * time.Millisecond

	// overloadTime is how long connections are served round-robin after a
	// measurement has exceeded maxSchedulerDelay.
	overloadTime = 2 * time.Second

	// maxBacklog is the number of pending commands from which turns wait for the
	// log. It is half of a log entry, so the entries of all nodes stay large.
	maxBacklog = 256

	// While raft or the streams are behind, a turn pauses, and checks again at
	// pauseInterval. It pauses at most for maxPause, so that a node without a
	// quorum still serves reads, and sends its clients elsewhere.
	pauseInterval = 2 * time.Millisecond
	maxPause      = 50 * time.Millisecond

	// maxWaitingCalls limits the calls that wait in [Queue.WaitCall], each of
	// which holds a goroutine and its request.
	maxWaitingCalls = 16 << 10

	// maxCallWait limits that wait. None of our clients waits longer.
	maxCallWait = 30 * time.Second

	// If the application keeps the CPUs busy, a round takes long however few
	// calls begin in it, and the queue would only starve chat. So one call begins
	// without a turn for each cpuPerFreeCall of CPU time that the process uses.
	// That is several times the cost of a call, so chat's own overload still has
	// to wait.
	cpuPerFreeCall = 2 * time.Millisecond
	maxFreeCalls   = 100 // in a burst
)

var errQueueFull = fmt.Errorf("%w: too many calls are waiting for a CPU of this node; retry later", chaterr.ErrOverloaded)

// Queue is where the requests of clients wait during an overload. A node has one
// Queue, in which a request waits once: in WaitRead if its connection is from
// package connlimit, and otherwise in WaitCall. A Queue is safe for concurrent
// use.
//
// It is an interface, because a public type that leads to the generic types of
// its implementation would slow down the build of each application.
type Queue interface {
	// IsOverloaded reports whether the scheduler was slow within overloadTime. It
	// also starts the next measurement, if one is due.
	IsOverloaded() bool

	// WaitRead returns when a connection from a network may pass its data on, or
	// when ctx is done.
	WaitRead(ctx context.Context, from netip.Prefix)

	// WaitCall returns when a call may begin. from is the client's network. port
	// tells apart the connections of a proxy, and is otherwise 0.
	//
	// WaitCall returns the cause of ctx if that is done first. It returns
	// [chaterr.ErrOverloaded] if the call has waited for 30 s, or if too many
	// calls wait and this network and port have the most.
	WaitCall(ctx context.Context, from netip.Prefix, port uint16) error
}

type queue struct {
	turns   *limit.FairQueue[netip.Prefix]
	calls   *limit.Shares[netip.AddrPort] // that are in WaitCall
	free    *rate.Limiter                 // runs in CPU time; see cpuPerFreeCall
	replica Replica
	cpuTime func() time.Duration
	yield   func() // waits for one round of the scheduler

	areStreamsLate func() bool

	mu              sync.Mutex // guards the fields below
	probing         bool       // a goroutine has been waiting for a CPU since probeTime
	probeTime       time.Time
	overloadedUntil time.Time
}

// Replica tells a [Queue] whether raft keeps up. Its methods must be fast.
type Replica interface {
	// Backlog returns the number of commands that the node has accepted from its
	// clients, and not yet finished.
	Backlog() int

	// HasWorkingLeader reports whether the node knows a leader that has committed
	// an entry since its election.
	HasWorkingLeader() bool
}

// idleReplica always keeps up.
type idleReplica struct{}

func (idleReplica) Backlog() int           { return 0 }
func (idleReplica) HasWorkingLeader() bool { return true }

// NewQueue returns an empty queue. areStreamsLate reports whether events and
// heartbeats wait for a CPU, and must be fast. If both arguments are nil, only
// the CPUs count.
func NewQueue(replica Replica, areStreamsLate func() bool) Queue {
	q := newQueue(replica)
	if areStreamsLate != nil {
		q.areStreamsLate = areStreamsLate
	}
	return q
}

func newQueue(replica Replica) *queue {
	if replica == nil {
		replica = idleReplica{}
	}

	slots := 2 * runtime.GOMAXPROCS(0)
	return &queue{
		turns:   limit.NewFairQueue[netip.Prefix](slots, slots, math.MaxInt),
		calls:   limit.NewShares[netip.AddrPort](maxWaitingCalls),
		free:    rate.NewLimiter(rate.Every(cpuPerFreeCall), maxFreeCalls),
		replica: replica,
		cpuTime: sysinfo.CPUTime,
		yield:   runtime.Gosched,

		areStreamsLate: func() bool { return false },
	}
}

// NewTestQueue returns a queue that is always overloaded, which the CPUs never
// are in fake time. Each turn calls turn, which may sleep.
func NewTestQueue(turn func()) Queue {
	q := newQueue(nil)
	q.yield = turn
	q.free.SetBurst(0)
	q.probing = true // a probe that never returns means overload
	return q
}

// WaitCall implements [Queue].
func (q *queue) WaitCall(ctx context.Context, from netip.Prefix, port uint16) error {
	if !q.hasBacklog() && q.free.AllowN(time.Unix(0, 0).Add(q.cpuTime()), 1) {
		return nil
	}

	ctx, cancel := context.WithTimeoutCause(ctx, maxCallWait, errQueueFull)
	defer cancel()
	ctx, evict := context.WithCancelCause(ctx)
	defer evict(nil)

	remove, ok := q.calls.Add(netip.AddrPortFrom(from.Addr(), port), func() { evict(errQueueFull) })
	if !ok {
		return errQueueFull
	}
	defer remove()

	// Without a leader, most calls fail at once and are retried, and the votes need
	// the CPUs. WaitRead has no such rule, because a voter may be connecting.
	return q.wait(ctx, from, func() bool { return q.hasBacklog() || !q.replica.HasWorkingLeader() })
}

// WaitRead implements [Queue].
func (q *queue) WaitRead(ctx context.Context, from netip.Prefix) {
	_ = q.wait(ctx, from, q.hasBacklog) // fails only with ctx
}

// hasBacklog reports whether the node admits more commands than the cluster
// applies. The followers, whose own work is cheap, would then bury the leader.
func (q *queue) hasBacklog() bool { return q.replica.Backlog() >= maxBacklog }

// wait returns at the end of a network's turn, or with the cause of ctx. The turn
// first pauses while raft or the streams are behind, and the overload lasts.
func (q *queue) wait(ctx context.Context, from netip.Prefix, isRaftBehind func() bool) error {
	if !q.IsOverloaded() {
		return nil
	}

	// A client whose heartbeat is late connects again, which costs as much as a
	// hundred heartbeats. So the node first serves the clients that it has.
	isBehind := func() bool { return isRaftBehind() || q.areStreamsLate() }
	return q.turns.Do(ctx, from, func() error {
		for end := time.Now().Add(maxPause); isBehind() && q.IsOverloaded() && time.Now().Before(end); {
			time.Sleep(pauseInterval)
		}
		q.yield()
		return nil
	})
}

// IsOverloaded implements [Queue].
func (q *queue) IsOverloaded() bool {
	now := time.Now()
	q.mu.Lock()
	defer q.mu.Unlock()
	switch age := now.Sub(q.probeTime); {
	case q.probing && age > maxSchedulerDelay:
		q.overloadedUntil = now.Add(overloadTime)
	case !q.probing && age > probeInterval:
		q.probing = true
		q.probeTime = now
		go q.probeScheduler()
	}
	return now.Before(q.overloadedUntil)
}

func (q *queue) probeScheduler() {
	q.yield() // a new goroutine runs ahead of the others
	q.mu.Lock()
	defer q.mu.Unlock()
	q.probing = false
	if now := time.Now(); now.Sub(q.probeTime) > maxSchedulerDelay {
		q.overloadedUntil = now.Add(overloadTime)
	}
}
