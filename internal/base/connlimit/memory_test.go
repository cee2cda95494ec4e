package connlimit

import (
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
)

// fakeConn is a TCP connection that needs a part of the memory until it is
// closed.
type fakeConn struct {
	net.Conn
	from, local net.TCPAddr
	memory      float64
	closed      bool
}

func (c *fakeConn) RemoteAddr() net.Addr        { return &c.from }
func (c *fakeConn) LocalAddr() net.Addr         { return &c.local }
func (c *fakeConn) Read(p []byte) (int, error)  { return len(p), nil }
func (c *fakeConn) Write(p []byte) (int, error) { return len(p), nil }
func (c *fakeConn) Close() error {
	c.closed = true
	c.memory = 0
	return nil
}

func TestMemoryGuard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var conns []*fakeConn
		connect := func(network byte, kib int, memory float64) *fakeConn {
			conn := &fakeConn{memory: memory}
			counted := newCountedConn(conn, limit.NetworkOf(netip.AddrFrom4([4]byte{10, 0, 0, network})), overload.NewQueue(nil, nil), func() {})
			t.Cleanup(counted.stopCounting)
			_, _ = counted.Read(make([]byte, kib<<10)) // cannot fail
			conns = append(conns, conn)
			return conn
		}

		appUse := 0.1
		g := &memoryGuard{measure: func() float64 {
			use := appUse
			for _, c := range conns {
				use += c.memory
			}
			return use
		}}

		node := connect(1, 9000, 0)
		user := connect(2, 300, 0)
		ExemptConn(node.LocalAddr())
		check := func(name string, maxUse float64, userClosed bool) {
			t.Helper()
			g.check()
			if g.measure() > maxUse || node.closed || user.closed != userClosed {
				t.Fatalf("%s: the use is %.2f; closed: node %t, user %t", name, g.measure(), node.closed, user.closed)
			}
		}
		check("enough memory", appUse, false)

		connect(3, 9000, 0) // has received more than the connection that needs the memory
		connect(4, 2000, 0.8)
		check("one large connection", appUse, false)
		if s := LastShortage(); s.Closed != 2 || s.Network.String() != "10.0.0.3/32" {
			t.Errorf("got %+v", s)
		}

		for range 80 {
			connect(5, 10, 0.01)
		}
		check("many small connections", maxMemoryUse, false)

		appUse = 0.8
		check("memory of the application", appUse, true)
		user = connect(2, 300, 0)
		check("the same memory of the application", appUse, false)

		appUse = 0.1
		check("the application has freed it", appUse, false)
		appUse = 0.8
		check("the application needs it again", appUse, false)

		appUse = 0.1
		time.Sleep(2 * time.Hour)
		connect(4, 2000, 0.7)
		check("a large connection afterwards", appUse, false)
	})
}
