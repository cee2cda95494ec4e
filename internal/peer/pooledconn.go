package peer

import (
	"context"
	"errors"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/grpcdial"
	"example.com/chat/internal/guard"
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
}

// isUnused reports whether the connection can be closed without an effect on
// any tunnel or call.
func (p *pooledConn) isUnused() bool {
	return p.users == 0 && p.conn.GetState() == connectivity.Idle
}

// idleTimeout is the time after which unused connections and packet queues are
// given up. Otherwise a node would never stop dialing the former addresses of
// other nodes.
const idleTimeout = 5 * time.Minute

// closeInBackground closes an unused connection. Close waits for goroutines, so
// it must not run with a mutex held.
func closeInBackground(conn *grpc.ClientConn) { go func() { _ = conn.Close() }() }

// acquireConn returns the HTTP/2 connection for a key. The caller must call
// releaseConn. When acquireConn creates a connection, it closes all unused
// connections.
func (t *Tunnels) acquireConn(key poolKey) (*pooledConn, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.closed {
		return nil, net.ErrClosed
	}
	if pooled := t.pool[key]; pooled != nil {
		pooled.users++
		return pooled, nil
	}
	for key, pooled := range t.pool {
		if pooled.isUnused() {
			t.removeConnLocked(key)
		}
	}
	conn, err := grpcdial.New(key.addr, guard.MarkAsNode(t.options.TLS), t.options.Dial, idleTimeout)
	if err != nil {
		return nil, err
	}
	t.pool[key] = &pooledConn{conn: conn, users: 1}
	return t.pool[key], nil
}

// removeConnLocked closes a connection and removes it from the pool. Its
// tunnels fail.
func (t *Tunnels) removeConnLocked(key poolKey) {
	closeInBackground(t.pool[key].conn)
	delete(t.pool, key)
}

func (t *Tunnels) releaseConn(pooled *pooledConn) {
	t.mu.Lock()
	defer t.mu.Unlock()
	pooled.users--
}

// removeBrokenConns removes connections that have failed, so that the next call
// dials immediately. It is called when another node opens a tunnel, because
// that node may have been unreachable until now. gRPC's ResetConnectBackoff is
// no alternative: it has a data race on a map (clientconn.go), which ends the
// process.
func (t *Tunnels) removeBrokenConns() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, pooled := range t.pool {
		if pooled.conn.GetState() == connectivity.TransientFailure {
			t.removeConnLocked(key)
		}
	}
}

// recordHandshake replaces a connection on which all handshakes have failed for
// handshakeTimeout. Such a connection may lead to the wrong node, because a
// name had an old address. Or it may be dead, which nothing else would notice
// in time: TCP needs a quarter of an hour, and a server with default options
// allows an HTTP/2 ping only every five minutes.
//
// A refusal does not count as a failure while the connection has other tunnels,
// because replacing the connection would end these tunnels.
func (t *Tunnels) recordHandshake(key poolKey, pooled *pooledConn, start time.Time, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if err == nil || errors.Is(err, chaterr.ErrPeerRefused) && pooled.users > 1 {
		pooled.failingSince = time.Time{}
		return
	}
	if pooled.failingSince.IsZero() {
		pooled.failingSince = start
	}
	if t.pool[key] == pooled && time.Since(pooled.failingSince) >= handshakeTimeout {
		t.removeConnLocked(key)
	}
}

// Preconnect begins to open the connections that this node needs if it, or the
// node at addr, becomes the leader. It does not wait. With a slow name server
// or a long round trip, a connection takes longer to open than an election
// lasts. Call Preconnect regularly, because connections break or become idle.
func (t *Tunnels) Preconnect(addr string) {
	for _, p := range []Purpose{RaftControl, RaftBulk, Call} {
		// Dial returns the same error
		if pooled, err := t.acquireConn(poolKey{addr, p}); err == nil {
			pooled.conn.Connect()
			t.releaseConn(pooled)
		}
	}
}

// awaitConn waits until the connection for calls to an address is open or has
// failed, or until ctx ends. It reports whether the connection is open.
func (t *Tunnels) awaitConn(ctx context.Context, addr string) bool {
	pooled, err := t.acquireConn(poolKey{addr, Call})
	if err != nil {
		return false
	}
	defer t.releaseConn(pooled)
	for {
		pooled.conn.Connect()
		state := pooled.conn.GetState()
		opening := state == connectivity.Idle || state == connectivity.Connecting
		if !opening || !pooled.conn.WaitForStateChange(ctx, state) {
			return state == connectivity.Ready
		}
	}
}
