package limit

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"time"
)

const (
	// MaxSlowCalls is the number of slow calls of a server. Each of them can
	// hold a request of the largest size.
	MaxSlowCalls = 64
	// slowCallTime is the time after which a call is slow. Younger calls do not
	// count, because thousands can begin at once.
	slowCallTime = 250 * time.Millisecond
)

// SlowCalls bounds the memory of requests that do not arrive completely, or
// that are large and wait. It is safe for concurrent use.
type SlowCalls struct{ shares *Shares[netip.Prefix] }

// NewSlowCalls returns a SlowCalls for one server.
func NewSlowCalls() SlowCalls {
	shares := NewShares[netip.Prefix](MaxSlowCalls)
	// otherwise, one client of a proxy could keep all places from the others
	shares.evictsOldest = true
	return SlowCalls{shares}
}

type trackedCallKey struct{}

type trackedCall struct {
	transport context.Context
	timer     *time.Timer

	mu     sync.Mutex // guards the fields below, and is held during abort
	abort  func()     // nil after UntrackCall
	remove func()     // nil until the call is slow
}

// Track counts a call from the time when it is slow, until transport ends or
// UntrackCall is called with the returned context. transport must last until
// the server has taken the response, also if ctx ends earlier. If there are too
// many slow calls, the address with the most loses its oldest: its function
// abort is called, which must not block.
func (s SlowCalls) Track(ctx, transport context.Context, from net.Addr, abort func()) context.Context {
	c := &trackedCall{transport: transport, abort: abort}
	c.timer = time.AfterFunc(slowCallTime, func() {
		if transport.Err() == nil {
			s.count(from, c)
		}
	})
	return context.WithValue(ctx, trackedCallKey{}, c)
}

func (s SlowCalls) count(from net.Addr, c *trackedCall) {
	addr, _ := ParseAddr(from) // all calls without an IP address have one share
	remove, ok := s.shares.Add(NetworkOf(addr), c.evict)
	if !ok {
		c.evict()
		return
	}
	context.AfterFunc(c.transport, remove)
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.remove = remove; c.abort == nil {
		remove()
	}
}

func (c *trackedCall) evict() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.abort != nil {
		c.abort()
	}
}

// UntrackCall ends the effect of SlowCalls.Track on a call, if it has one. The
// function abort does not run afterwards.
func UntrackCall(ctx context.Context) {
	c, ok := ctx.Value(trackedCallKey{}).(*trackedCall)
	if !ok {
		return
	}
	c.timer.Stop()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.abort = nil; c.remove != nil {
		c.remove()
	}
}

// AfterCall calls f when the server has taken the response of a call or,
// without SlowCalls.Track, when ctx ends.
func AfterCall(ctx context.Context, f func()) {
	if c, ok := ctx.Value(trackedCallKey{}).(*trackedCall); ok {
		ctx = c.transport
	}
	context.AfterFunc(ctx, f)
}
