package tunnel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// A draining node must release the application's server, but it still needs its
// cluster, and the leader reaches a follower only by dialing it. So the node
// opens spare tunnels to the other servers, which use them instead of dialing.
//
// A spare tunnel has three frames before its data. The draining node sends its
// address. When the other node needs a tunnel to that address, it sends the
// purpose, and the draining node confirms with the same frame.

const (
	// spareTunnels is the number of spare tunnels to each server, which is
	// enough for a new leader. Each one is replaced as soon as it is used.
	spareTunnels = 5

	// maxSpares limits the spare tunnels that a node holds for all other nodes.
	maxSpares = 256

	// reverseInterval is the backoff after a spare tunnel has failed, and the
	// time between two checks for new servers.
	reverseInterval = 200 * time.Millisecond
)

// spare is an accepted tunnel that has no purpose yet.
type spare struct {
	tunnel         *Conn
	serverID, addr string // of the draining node
}

// Reverse keeps this node reachable without a listener, and returns when ctx
// ends. addr is the address at which the others would dial this node. servers
// returns the other servers of the cluster.
func (e *Endpoint) Reverse(ctx context.Context, addr string, servers func() []nodeinfo.Server) {
	keepOffering := func(s nodeinfo.Server) {
		for ctx.Err() == nil {
			if !slices.Contains(servers(), s) {
				wait.Sleep(ctx, reverseInterval)
				continue
			}
			if err := e.offerSpare(ctx, addr, s); err != nil {
				wait.Sleep(ctx, reverseInterval)
			}
		}
	}

	var offers sync.WaitGroup
	defer offers.Wait()
	started := map[nodeinfo.Server]bool{}
	for ctx.Err() == nil {
		for _, s := range servers() {
			if started[s] {
				continue
			}
			started[s] = true
			for range spareTunnels {
				offers.Go(func() { keepOffering(s) })
			}
		}
		wait.Sleep(ctx, reverseInterval)
	}
}

// offerSpare opens a spare tunnel, waits until the server uses it, and passes
// it to the handler of its purpose.
func (e *Endpoint) offerSpare(ctx context.Context, addr string, to nodeinfo.Server) error {
	c, err := e.Dial(ctx, Spare, to.ServerID, to.Address)
	if err != nil {
		return err
	}
	stop := context.AfterFunc(ctx, c.abort)
	defer stop()

	_, _ = c.Write([]byte(addr)) // ReadFrame returns the reason
	purpose, err := c.ReadFrame()
	if err != nil {
		c.abort()
		return err
	}

	handler, err := e.setPurpose(c, Purpose(purpose))
	if err != nil {
		return err
	}
	_, _ = c.Write(purpose) // the handler's first read returns the reason
	go handler(c)
	return nil
}

// setPurpose turns a spare tunnel into an ordinary one, and returns the handler
// of the purpose. Without such a handler, it aborts the tunnel.
func (e *Endpoint) setPurpose(c *Conn, p Purpose) (handler func(*Conn), err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	handler = e.handlers[p]
	if handler == nil || p == Spare {
		c.abort()
		return nil, net.ErrClosed
	}
	c.local = Addr{e.localID(p), p}
	c.remote = Addr{p.idOfServer(c.remote.Node), p}
	return handler, nil
}

// idOfServer returns the ID that a server has in tunnels of this purpose.
func (p Purpose) idOfServer(serverID string) string {
	if p.isRaft() {
		return serverID
	}
	return nodeinfo.IDOfServer(serverID)
}

// acceptSpare holds a spare tunnel until it is used or ends.
func (e *Endpoint) acceptSpare(c *Conn) {
	addr, err := readFirstFrame(c)
	e.mu.Lock()
	defer e.mu.Unlock()
	if err != nil || len(e.spares) >= maxSpares {
		c.abort()
		return
	}
	e.spares = append(e.spares, spare{c, c.remote.Node, string(addr)})
	context.AfterFunc(c.ctx, func() { e.takeSpare(func(s spare) bool { return s.tunnel == c }) })
}

// takeSpare removes and returns the oldest spare tunnel that matches, or nil.
func (e *Endpoint) takeSpare(matches func(spare) bool) (c *Conn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.IndexFunc(e.spares, matches); i >= 0 {
		c = e.spares[i].tunnel
		e.spares = slices.Delete(e.spares, i, i+1)
	}
	return c
}

var errNoSpare = errors.New("the node has opened no spare tunnel")

// dialSpare is [Endpoint.Dial] through a spare tunnel.
func (e *Endpoint) dialSpare(ctx context.Context, p Purpose, id, addr string) (*Conn, error) {
	matches := func(s spare) bool { return p != Spare && p.idOfServer(s.serverID) == id && s.addr == addr }
	c := e.takeSpare(matches)
	if c == nil {
		return nil, errNoSpare
	}
	if _, err := e.setPurpose(c, p); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(ctx, e.Stretch(handshakeTimeout))
	defer cancel()
	stop := context.AfterFunc(ctx, c.abort)
	_, _ = c.Write([]byte(p)) // ReadFrame returns the reason
	_, err := c.ReadFrame()
	if !stop() {
		err = context.Cause(ctx)
	}
	if err != nil {
		// The node's machine may have vanished. Its other spare tunnels would
		// then delay the way to the restarted node.
		for ; c != nil; c = e.takeSpare(matches) {
			c.abort()
		}
		return nil, fmt.Errorf("use a spare tunnel of node %q: %w", id, err)
	}
	return c, nil
}

// StopAccepting ends all streams that this node has on the application's
// server, and rejects new ones. The tunnels that this node has opened continue.
func (e *Endpoint) StopAccepting() {
	e.pending.close()
	e.mu.Lock()
	defer e.mu.Unlock()
	e.rejecting = true
	for c := range e.openConns {
		if c.isInbound() {
			c.abort()
		}
	}
}

// isInbound reports whether the stream of a tunnel is on this node's server.
func (c *Conn) isInbound() bool {
	_, ok := c.stream.(*serverStream)
	return ok
}
