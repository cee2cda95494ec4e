package tunnel

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/grpcdial"
	"example.com/chat/internal/peer/nodeinfo"
)

// poolKey identifies a connection. Each purpose has its own HTTP/2 connections,
// so that bulk traffic does not delay votes.
type poolKey struct {
	addr    string
	purpose Purpose
}

// pooledConn is a gRPC connection that several tunnels or calls share.
type pooledConn struct {
	conn *grpc.ClientConn

	// users is the number of tunnels or calls that are open or being opened.
	users int

	// failingSince is when the current series of failed handshakes began. It is
	// zero after a handshake has succeeded.
	failingSince time.Time

	// socketErr is why the last attempt to open a WebSocket has failed, or nil.
	// gRPC keeps only the text of that error, inside a long text of its own.
	socketErr atomic.Pointer[connectError]
}

// isUnused reports whether the connection can be closed without an effect on
// any tunnel or call.
func (p *pooledConn) isUnused() bool {
	return p.users == 0 && p.conn.GetState() == connectivity.Idle
}

// IdleTimeout is the time after which unused connections are given up.
// Otherwise a node would never stop dialing the former addresses of other
// nodes.
const IdleTimeout = 5 * time.Minute

// closeInBackground closes an unused connection. Close waits for goroutines, so
// it must not run with a mutex held.
func closeInBackground(conn *grpc.ClientConn) { go func() { _ = conn.Close() }() }

// acquireConn returns the HTTP/2 connection for a key. The caller must call
// releaseConn. When acquireConn creates a connection, it closes all unused
// connections.
func (e *Endpoint) acquireConn(key poolKey) (*pooledConn, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil, net.ErrClosed
	}
	if pooled := e.pool[key]; pooled != nil {
		pooled.users++
		return pooled, nil
	}

	for key, pooled := range e.pool {
		if pooled.isUnused() {
			e.removeConnLocked(key)
		}
	}

	pooled, err := e.newPooledConn(key.addr)
	if err != nil {
		return nil, err
	}
	e.pool[key] = pooled
	return pooled, nil
}

// newPooledConn returns a connection with one user. It connects to a gRPC
// server or, if addr is a URL, through a WebSocket.
func (e *Endpoint) newPooledConn(addr string) (pooled *pooledConn, err error) {
	pooled = &pooledConn{users: 1}
	withName, _ := nodeinfo.SplitVia(addr)
	if !nodeinfo.IsURL(addr) {
		dial := func(ctx context.Context, _ string) (net.Conn, error) { return e.dialNetwork(ctx, addr) }
		pooled.conn, err = grpcdial.New(withName, connlimit.MarkAsNode(e.options.TLS), dial, IdleTimeout)
		return pooled, err
	}

	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := e.dialSocket(ctx, addr)
		if err != nil {
			pooled.socketErr.Store(new(explainSocketError(err)))
			return nil, err
		}
		pooled.socketErr.Store(nil)
		return conn, nil
	}
	pooled.conn, err = grpcdial.New(nodeinfo.HostPort(withName), nil, dial, IdleTimeout,
		grpc.WithTransportCredentials(socketCredentials{}))
	return pooled, err
}

// dialNetwork opens the network connection for an address.
func (e *Endpoint) dialNetwork(ctx context.Context, addr string) (net.Conn, error) {
	withName, ip := nodeinfo.SplitVia(addr)
	hostPort := nodeinfo.HostPort(withName)
	target := hostPort
	if ip.IsValid() {
		_, port, _ := net.SplitHostPort(hostPort) // without a port, the dial fails
		target = net.JoinHostPort(ip.String(), port)
	}

	conn, err := e.options.Dial(ctx, target)
	if err != nil {
		return nil, err
	}
	return e.contacts.watch(hostPort, conn), nil
}

// explain returns the cause of an error with which no tunnel to addr has
// opened.
func (p *pooledConn) explain(addr string, err error) error {
	if !nodeinfo.IsURL(addr) {
		withName, _ := nodeinfo.SplitVia(addr)
		return explainGRPCError(withName, err)
	}
	if socketErr := p.socketErr.Load(); socketErr != nil && status.Code(err) == codes.Unavailable {
		return *socketErr
	}
	return err
}

// removeConnLocked closes a connection and removes it from the pool. Its
// tunnels fail.
func (e *Endpoint) removeConnLocked(key poolKey) {
	closeInBackground(e.pool[key].conn)
	delete(e.pool, key)
}

func (e *Endpoint) releaseConn(pooled *pooledConn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	pooled.users--
}

// Disconnect closes the connection of a purpose to addr, unless it has tunnels
// or is not open. A load balancer chooses a node for each connection, so the
// next tunnel may then reach another node.
func (e *Endpoint) Disconnect(p Purpose, addr string) {
	e.mu.Lock()
	defer e.mu.Unlock()
	key := poolKey{addr, p}
	if pooled := e.pool[key]; pooled != nil && pooled.users == 0 && pooled.conn.GetState() == connectivity.Ready {
		e.removeConnLocked(key)
	}
}

// removeBrokenConns removes connections that have failed, so that the next call
// dials immediately. It is called when another node opens a tunnel, because
// that node may have been unreachable until now. gRPC's ResetConnectBackoff is
// not an alternative: it has a data race on a map (clientconn.go), which ends
// the process.
func (e *Endpoint) removeBrokenConns() {
	e.mu.Lock()
	defer e.mu.Unlock()
	for key, pooled := range e.pool {
		if pooled.conn.GetState() == connectivity.TransientFailure {
			e.removeConnLocked(key)
		}
	}
}

// recordHandshake replaces a connection on which all handshakes have failed for
// handshakeTimeout. Such a connection may lead to the wrong node, because a
// name had an old address. Or it may be dead, which nothing else would notice
// in time: TCP needs a quarter of an hour, and a server with default options
// allows an HTTP/2 ping only every five minutes.
//
// A rejection does not count as a failure while the connection has other
// tunnels, because replacing the connection would end these tunnels.
func (e *Endpoint) recordHandshake(key poolKey, pooled *pooledConn, start time.Time, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()

	isRejectedButInUse := errors.Is(err, chaterr.ErrPeerRejected) && pooled.users > 1
	if err == nil || isRejectedButInUse {
		pooled.failingSince = time.Time{}
		return
	}

	if pooled.failingSince.IsZero() {
		pooled.failingSince = start
	}
	if e.pool[key] == pooled && time.Since(pooled.failingSince) >= e.Stretch(handshakeTimeout) {
		e.removeConnLocked(key)
	}
}

// AwaitConn opens the HTTP/2 connection for the tunnels of a purpose to addr.
// It waits until the connection is open or has failed, or until ctx ends, and
// reports whether the connection is open.
func (e *Endpoint) AwaitConn(ctx context.Context, p Purpose, addr string) bool {
	pooled, err := e.acquireConn(poolKey{addr, p})
	if err != nil {
		return false
	}
	defer e.releaseConn(pooled)

	for {
		pooled.conn.Connect()
		state := pooled.conn.GetState()
		opening := state == connectivity.Idle || state == connectivity.Connecting
		if !opening || !pooled.conn.WaitForStateChange(ctx, state) {
			return state == connectivity.Ready
		}
	}
}
