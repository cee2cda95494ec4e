package peer

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/peer/tunnel"
)

// controlStreamLayer opens the connections for votes and heartbeats.
type controlStreamLayer struct{ *raftStreamLayer }

var _ raft.StreamLayer = controlStreamLayer{}

// Dial returns a [controlConn].
func (l controlStreamLayer) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	tun, err := l.dialTunnel(target, l.tunnels.Stretch(timeout))
	if err != nil {
		return nil, err
	}
	c := &controlConn{Conn: tun, tunnels: l.tunnels}
	go c.prepareSuccessors(tun, func() (*tunnel.Conn, error) { return l.dialTunnel(target, bulkDialTimeout) })
	return c, nil
}

// controlConn is a tunnel for votes and heartbeats that leaves its HTTP/2
// connection before the connection ends.
//
// A server announces the end with GOAWAY, for example after MaxConnectionAge.
// After the grace period, a gRPC server stays silent for a second before it
// closes the connection. The followers would elect another leader each time,
// and the new leader would begin all transfers again. So controlConn opens a
// successor after GOAWAY, and changes to it between two calls.
//
// raft uses a connection on one goroutine at a time.
type controlConn struct {
	*tunnel.Conn
	tunnels   *tunnel.Endpoint
	successor atomic.Pointer[tunnel.Conn]
	released  atomic.Bool // Close was called
}

// prepareSuccessors opens another tunnel whenever the connection of the newest
// tunnel accepts no more streams. It returns when that tunnel has ended.
func (c *controlConn) prepareSuccessors(newest *tunnel.Conn, open func() (*tunnel.Conn, error)) {
	for newest.AwaitGoAway() && !c.released.Load() {
		var err error
		if newest, err = open(); err != nil {
			return // raft dials again when a call fails
		}
		if unused := c.successor.Swap(newest); unused != nil {
			_ = unused.Close() // never fails
		}
		if c.released.Load() {
			c.closeSuccessor()
		}
	}
}

// SetDeadline stretches the time of a call, because raft closes the tunnel after
// a timeout. It also changes to the successor, because raft calls it at the start
// of each call.
func (c *controlConn) SetDeadline(t time.Time) error {
	if next := c.successor.Swap(nil); next != nil {
		_ = c.Conn.Close() // never fails
		c.Conn = next
	}
	if !t.IsZero() {
		t = time.Now().Add(c.tunnels.Stretch(time.Until(t)))
	}
	return c.Conn.SetDeadline(t)
}

// Close closes the tunnel and its successor.
func (c *controlConn) Close() error {
	c.released.Store(true)
	c.closeSuccessor()
	return c.Conn.Close()
}

func (c *controlConn) closeSuccessor() {
	if next := c.successor.Swap(nil); next != nil {
		_ = next.Close() // never fails
	}
}

// dialTunnel is Dial with the concrete type.
func (l *raftStreamLayer) dialTunnel(target raft.ServerAddress, timeout time.Duration) (*tunnel.Conn, error) {
	c, err := l.Dial(target, timeout)
	tun, _ := c.(*tunnel.Conn) // nil after an error
	return tun, err
}
