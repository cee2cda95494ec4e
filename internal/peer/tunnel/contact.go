package tunnel

import (
	"maps"
	"net"
	"sync"
	"time"

	"example.com/chat/internal/peer/nodeinfo"
)

// contacts knows when each host:port has last accepted a connection of this
// node, or has sent a byte on one. The zero value is ready to use, and is safe for
// concurrent use.
type contacts struct {
	mu    sync.Mutex
	times map[string]time.Time
}

// watch records a new connection to hostPort, and returns one that records its
// reads.
func (c *contacts) watch(hostPort string, conn net.Conn) net.Conn {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.times == nil {
		c.times = map[string]time.Time{}
	}

	maps.DeleteFunc(c.times, func(_ string, t time.Time) bool { return time.Since(t) > IdleTimeout })
	c.times[hostPort] = time.Now()
	return &watchedConn{Conn: conn, contacts: c, hostPort: hostPort}
}

type watchedConn struct {
	net.Conn
	contacts *contacts
	hostPort string
}

func (c *watchedConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 {
		c.contacts.mu.Lock()
		c.contacts.times[c.hostPort] = time.Now()
		c.contacts.mu.Unlock()
	}
	return n, err
}

// LastContact returns when the network has last brought anything from addr, or
// the zero time. That proves nothing about the node there. But it also works for
// a node that has too little CPU time to complete a handshake.
func (e *Endpoint) LastContact(addr string) time.Time {
	withName, _ := nodeinfo.SplitVia(addr)

	e.contacts.mu.Lock()
	defer e.contacts.mu.Unlock()
	return e.contacts.times[nodeinfo.HostPort(withName)]
}
