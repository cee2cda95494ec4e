package limit

import (
	"net"
	"net/netip"
	"sync"
	"time"
)

// UserTimeout is the time after which a connection ends whose peer does not acknowledge data. It is that of gRPC.
const UserTimeout = 20 * time.Second

// Connections counts the connections of the process by the network of the peer. It allows 80 % of the file descriptors, so that
// the rest is free for files. It is nil if the system has no limit.
var Connections = sync.OnceValue(func() *Shares[netip.Prefix] {
	if descriptors := maxDescriptors(); descriptors > 0 {
		return NewShares[netip.Prefix](descriptors / 5 * 4)
	}
	return nil
})

// NewListener returns a listener that counts its connections in conns, and closes those that are evicted.
func NewListener(l net.Listener, conns *Shares[netip.Prefix]) net.Listener {
	return listener{l, conns}
}

type listener struct {
	net.Listener
	conns *Shares[netip.Prefix]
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
		counted := &countedConn{c, remove}
		if from, ok := c.RemoteAddr().(*net.TCPAddr); ok {
			openConns.Store(from, remove)
			counted.remove = func() {
				openConns.Delete(from)
				remove()
			}
		}
		return counted, nil
	}
}

// openConns has the function that ends the counting of each TCP connection. The key is the pointer that RemoteAddr returns, because a
// handler of gRPC has no other access to its connection.
var openConns sync.Map // from *net.TCPAddr to func()

// ExemptConn keeps a listener from counting and evicting the connection whose method RemoteAddr has returned from.
func ExemptConn(from net.Addr) {
	key, _ := from.(*net.TCPAddr)
	if remove, ok := openConns.Load(key); ok {
		remove.(func())()
	}
}

type countedConn struct {
	net.Conn
	remove func()
}

func (c *countedConn) Close() error {
	defer c.remove()
	return c.Conn.Close()
}
