package limit

import (
	"cmp"
	"errors"
	"math"
	"math/rand/v2"
	"net"
	"net/netip"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

// UserTimeout is the time after which a connection ends whose peer does not
// acknowledge data. It is that of gRPC.
const UserTimeout = 20 * time.Second

// Connections counts the connections of the process by the network of the peer.
// It allows 80 % of the file descriptors, so that the rest is free for files.
// From its first call on, connections are also closed if the process lacks
// memory.
var Connections = sync.OnceValue(func() *Shares[netip.Prefix] {
	watchMemory()
	conns := NewShares[netip.Prefix](cmp.Or(maxDescriptors()/5*4, math.MaxInt))
	// otherwise, a caller with enough addresses could exclude a node that
	// restarts
	conns.admitsFirst = true
	return conns
})

// NewListener returns a listener that counts its connections in conns, and
// closes those that are evicted.
func NewListener(l net.Listener, conns *Shares[netip.Prefix]) net.Listener {
	return listener{l, conns, newReadTurns()}
}

type listener struct {
	net.Listener
	conns *Shares[netip.Prefix]
	turns *readTurns
}

func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		addr, _ := ParseAddr(c.RemoteAddr()) // all connections without an IP address have one share
		remove, ok := l.conns.Add(NetworkOf(addr), func() { _ = c.Close() })
		if !ok {
			_ = c.Close() // nobody uses it
			continue
		}
		SetUserTimeout(c, UserTimeout) // gRPC does not recognize the connection that it gets
		return newCountedConn(c, NetworkOf(addr), l.turns, remove), nil
	}
}

// countedConns has the counted TCP connections of the process. The key is the
// pointer that RemoteAddr returns, because a handler of gRPC has no other
// access to its connection.
var countedConns sync.Map // from *net.TCPAddr to *countedConn

// ExemptConn ends all limits for the connection whose method RemoteAddr has
// returned from.
func ExemptConn(from net.Addr) {
	key, _ := from.(*net.TCPAddr)
	if c, ok := countedConns.Load(key); ok {
		c.(*countedConn).stopCounting()
	}
}

// YieldConn yields the processor in the goroutine of a connection, and then
// waits like a read. One read can contain hundreds of calls.
func YieldConn(from net.Addr) {
	runtime.Gosched()
	key, _ := from.(*net.TCPAddr)
	if c, ok := countedConns.Load(key); ok {
		c.(*countedConn).waitTurn()
		c.(*countedConn).waitForMemory()
	}
}

type countedConn struct {
	net.Conn
	network      netip.Prefix
	turns        *readTurns
	received     atomic.Int64 // bytes
	stopCounting func()
	uncounted    chan struct{} // closed by stopCounting
}

func newCountedConn(conn net.Conn, network netip.Prefix, turns *readTurns, removeShare func()) *countedConn {
	c := &countedConn{Conn: conn, network: network, turns: turns, uncounted: make(chan struct{})}
	key, isTCP := conn.RemoteAddr().(*net.TCPAddr)
	c.stopCounting = sync.OnceFunc(func() {
		countedConns.Delete(key)
		removeShare()
		close(c.uncounted)
	})
	if isTCP {
		countedConns.Store(key, c)
	}
	return c
}

func (c *countedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 {
		c.received.Add(int64(n))
		c.waitTurn()
		c.waitForMemory()
	}
	return n, err
}

// writesPerTurn is the average number of writes in a turn. One read can contain
// hundreds of HTTP requests.
const writesPerTurn = 8

func (c *countedConn) Write(p []byte) (int, error) {
	if rand.N(writesPerTurn) == 0 {
		c.waitTurn()
	}
	return c.Conn.Write(p)
}

func (c *countedConn) waitTurn() {
	select {
	case <-c.uncounted:
	default:
		c.turns.wait(c.network)
	}
}

func (c *countedConn) waitForMemory() {
	if resumed := readPause.Load(); resumed != nil {
		select {
		case <-*resumed:
		case <-c.uncounted:
		}
	}
}

// CloseWrite lets net/http deliver an error response before it closes a
// connection with unread data.
func (c *countedConn) CloseWrite() error {
	if conn, ok := c.Conn.(interface{ CloseWrite() error }); ok {
		return conn.CloseWrite()
	}
	return errors.ErrUnsupported
}

func (c *countedConn) Close() error {
	defer c.stopCounting()
	return c.Conn.Close()
}
