// Package retry decides how long the Go clients wait for a node, and how long
// they back off. DESIGN.md explains the rule, and names its sources.
package retry

import (
	"math/rand/v2"
	"sync"
	"time"
)

const (
	// MinTimeout is the time that a node of a fast cluster has to respond.
	MinTimeout = 2 * time.Second

	// MaxTimeout limits the timeout that one call reaches by doubling, and calls
	// whose context has no deadline.
	MaxTimeout = 30 * time.Second

	// HeartbeatInterval is the time after which a node sends a heartbeat on an idle
	// stream.
	HeartbeatInterval = 5 * time.Second

	// MaxSilence is the silence after which the client leaves a working node,
	// however slow the cluster is.
	MaxSilence = HeartbeatInterval + MinTimeout

	// MaxPatience limits the timeout that a client learns, and the silence of a
	// node that has already timed out. It is below the time that guarantees.md
	// promises for a failover behind a proxy.
	MaxPatience = 2 * MaxSilence

	// SlowResponse is the time from which a response counts as slow.
	SlowResponse = MinTimeout / 2

	// halfLife is the time after which the client forgets half of what it has
	// learned.
	halfLife = 10 * time.Second

	// MinBackoff and MaxBackoff limit the pause between two attempts at a node.
	MinBackoff = 100 * time.Millisecond
	MaxBackoff = 5 * time.Second

	// steadyTime is how long the backoff stays at MinBackoff while nodes respond
	// that they cannot serve. An election usually ends sooner, and finding the new
	// leader should not take longer than electing it.
	steadyTime = 3 * time.Second
)

// Policy is what a client has learned about the speed of its cluster. All
// calls and streams share it, so that a slow cluster gets fewer attempts from
// the client, and never more. The zero value is the policy for a fast cluster.
// It is safe for concurrent use.
type Policy struct {
	mu        sync.Mutex // guards the fields below
	learned   time.Duration
	learnTime time.Time // of learned
	slowUntil time.Time // see IsSlow
	outage    outage
}

// outage describes the failures since the last success. It is zero if there are
// none.
type outage struct {
	start, end    time.Time
	blocksChanges bool
}

// Timeout returns the time that a node has to respond to the next attempt.
func (p *Policy) Timeout() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.timeoutLocked()
}

func (p *Policy) timeoutLocked() time.Duration {
	if p.learned <= MinTimeout {
		return MinTimeout
	}
	halfLives := int64(time.Since(p.learnTime) / halfLife)
	return max(p.learned>>halfLives, MinTimeout)
}

// IsSlow reports whether the client should omit optional work, such as signals.
func (p *Policy) IsSlow() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return time.Now().Before(p.slowUntil)
}

// RecordResponse learns from the time that a node has taken to respond.
func (p *Policy) RecordResponse(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()

	var slowFor time.Duration
	if d >= SlowResponse {
		slowFor = halfLife
	}
	p.learnLocked(max(4*d, p.timeoutLocked()/2), slowFor)
}

// RecordElection learns from the time for which an election has held the changes
// back. All clients send theirs afterwards, so the responses may be as slow. The
// cluster may also be idle, so signals wait only for twice that time.
func (p *Policy) RecordElection(d time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if d >= SlowResponse {
		p.learnLocked(max(4*d, p.timeoutLocked()), min(2*d, halfLife))
	}
}

// RecordTimeout learns that a node has not responded within a time.
func (p *Policy) RecordTimeout(expired time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.learnLocked(max(2*expired, p.timeoutLocked()), halfLife)
}

func (p *Policy) learnLocked(timeout, slowFor time.Duration) {
	p.learned = min(timeout, MaxPatience)
	p.learnTime = time.Now()
	p.slowUntil = p.learnTime.Add(slowFor)
}

// RecordFailure records the failure of an attempt that began at start, and
// returns the backoff: it grows by up to half the age of the outage.
// blocksChanges says that the node has responded, but cannot serve.
func (p *Policy) RecordFailure(start time.Time, blocksChanges bool) time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()

	now := time.Now()
	if start.Sub(p.outage.end) >= halfLife {
		p.outage.start = now
	}
	p.outage.end = now
	p.outage.blocksChanges = blocksChanges

	age := now.Sub(p.outage.start)
	if blocksChanges {
		age = max(age-steadyTime, 0)
	}
	growth := min(age/2, MaxBackoff-MinBackoff)
	return MinBackoff + growth - rand.N(growth/2+1)
}

// RecordSuccess ends the outage. But a node that cannot make changes still
// serves reads and short streams, so only a change or a lasting stream ends that
// outage. provesChanges is called only during such an outage.
func (p *Policy) RecordSuccess(provesChanges func() bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.outage.blocksChanges || provesChanges() {
		p.outage = outage{}
	}
}

// AddJitter stretches a delay that a node has asked for by up to a half, so that
// clients that were rejected together do not return together.
func AddJitter(delay time.Duration) time.Duration { return delay + rand.N(delay/2+1) }
