package peer

import (
	"net"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/peer/tunnel"
)

// raftCaller makes the calls to one result of dialTarget.
//
// A NetworkTransport keeps its pooled connections to a removed server forever,
// each with a buffer of 256 KiB, and can only close the whole pool. So each
// target has transports of its own.
type raftCaller struct {
	control, bulk *raft.NetworkTransport
	idleTimer     *time.Timer
}

// close fails no call. A running or later call has a connection of its own, and
// closes it instead of returning it to the pool.
func (c *raftCaller) close() {
	c.idleTimer.Stop()
	for _, t := range []*raft.NetworkTransport{c.control, c.bulk} {
		_ = t.Close() // never fails
		t.CloseStreams()
	}
}

// raftCallers has a caller for each target. It is safe for concurrent use.
type raftCallers struct {
	create func() *raftCaller

	mu       sync.Mutex // guards the fields below
	byTarget map[raft.ServerAddress]*raftCaller
	isClosed bool
}

// get returns the caller of a target. raft does not tell a transport that a
// server has left, so a caller is closed after [tunnel.IdleTimeout] without use.
func (all *raftCallers) get(target raft.ServerAddress) *raftCaller {
	all.mu.Lock()
	defer all.mu.Unlock()

	if c := all.byTarget[target]; c != nil {
		if c.idleTimer.Stop() { // otherwise c is closed, or about to be
			c.idleTimer.Reset(tunnel.IdleTimeout)
		}
		return c
	}

	c := all.create()
	c.idleTimer = time.AfterFunc(tunnel.IdleTimeout, func() { all.remove(target) })
	all.byTarget[target] = c
	if all.isClosed { // raft's goroutines can still run
		c.close()
	}
	return c
}

// remove runs at most once for each caller.
func (all *raftCallers) remove(target raft.ServerAddress) {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.byTarget[target].close()
	delete(all.byTarget, target)
}

func (all *raftCallers) close() {
	all.mu.Lock()
	defer all.mu.Unlock()
	all.isClosed = true
	for _, c := range all.byTarget {
		c.close()
	}
}

// dialOnly shares a layer with a transport that neither accepts its connections
// nor closes it.
type dialOnly struct {
	raft.StreamLayer
	closed chan struct{}
}

func (l dialOnly) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

// Close is called once, by NetworkTransport.Close.
func (l dialOnly) Close() error {
	close(l.closed)
	return nil
}
