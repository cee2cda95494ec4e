package tunnel

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/peer/peerpb"
)

// A thousand streams are opened and send nothing. There are never more than
// maxPendingHandshakes handshakes, the others are rejected immediately, and
// nodes can open tunnels without a delay.
func TestPendingHandshakes_Flood(t *testing.T) {
	for name, hosts := range map[string]int{"one host": 1, "a thousand hosts": 1000} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, a, b, accepted := newPair(t, nil)
				conns := make([]*grpc.ClientConn, min(hosts, 100))
				for i := range conns {
					conns[i] = newUnauthenticatedConn(t, n, fmt.Sprintf("stranger-%d", i))
				}

				start := time.Now()
				ends := make(chan error, 1000)
				for i := range 1000 {
					s := openStream(t, conns[i%len(conns)])
					go func() {
						_, err := s.Recv()
						ends <- err
					}()
					if i%100 != 99 {
						continue
					}

					synctest.Wait()
					if got := countHandshakes(b); got > maxPendingHandshakes {
						t.Fatalf("%d concurrent handshakes", got)
					}
					c, err := dial(t, a, RaftControl, "b", "b")
					if err != nil {
						t.Fatalf("a node cannot open a tunnel: %v", err)
					}
					_ = c.Close() // never fails
					<-accepted
				}
				if took := time.Since(start); took != 0 {
					t.Errorf("the nodes were delayed by %v", took)
				}

				got := map[codes.Code]int{}
				for range 1000 {
					got[status.Code(<-ends)]++
				}
				evicted := got[codes.ResourceExhausted]
				if evicted < 1000-maxPendingHandshakes || evicted+got[codes.DeadlineExceeded] != 1000 {
					t.Errorf("got %v", got)
				}
				if took := time.Since(start); took != handshakeTimeout {
					t.Errorf("the last handshake ended after %v", took)
				}

				synctest.Wait()
				if got := countHandshakes(b); got != 0 {
					t.Errorf("%d handshakes are left", got)
				}
			})
		})
	}
}

func countHandshakes(e *Endpoint) int {
	e.pending.mu.Lock()
	defer e.pending.mu.Unlock()
	return len(e.pending.handshakes)
}

// The evicted handshake is the oldest one of the host with the most handshakes.
func TestPendingHandshakes_Eviction(t *testing.T) {
	var p pendingHandshakes
	add := func(host string) *pendingHandshake {
		t.Helper()
		h, err := p.add(host, &Conn{readDeadline: newDeadline()})
		assert.NoError(t, err)
		return h
	}

	node := add("node")
	first := add("crowd")
	for len(p.handshakes) < maxPendingHandshakes {
		add("crowd")
	}
	second := p.handshakes[2]

	add("crowd")
	if node.evicted || !first.evicted || second.evicted {
		t.Errorf("evicted: node %v, first %v, second %v", node.evicted, first.evicted, second.evicted)
	}

	add("another node")
	if node.evicted || !second.evicted {
		t.Errorf("evicted: node %v, second %v", node.evicted, second.evicted)
	}

	if err := p.finish(first, nil); status.Code(err) != codes.ResourceExhausted {
		t.Errorf("got %v", err)
	}
	if err := p.finish(node, nil); err != nil || len(p.handshakes) != maxPendingHandshakes-1 {
		t.Errorf("got %v, %d left", err, len(p.handshakes))
	}
}

// All addresses in one IPv6 /48 count as one host.
func TestPendingHandshakes_HostKey(t *testing.T) {
	for _, tt := range []struct {
		a, b net.Addr
		same bool
	}{
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 2}, true},
		{&net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 1}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 1}, false},
		{&net.TCPAddr{IP: net.ParseIP("2001:db8::1")}, &net.TCPAddr{IP: net.ParseIP("2001:db8::ffff:1:2")}, true},
		{&net.TCPAddr{IP: net.ParseIP("2001:db8::1")}, &net.TCPAddr{IP: net.ParseIP("2001:db8:0:1::1")}, true},
		{&net.TCPAddr{IP: net.ParseIP("2001:db8::1")}, &net.TCPAddr{IP: net.ParseIP("2001:db8:1::1")}, false},
		{&net.TCPAddr{IP: net.ParseIP("::ffff:10.0.0.1"), Port: 1}, &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 2}, true},
		{&net.TCPAddr{IP: net.ParseIP("fe80::1"), Zone: "eth0"}, &net.TCPAddr{IP: net.ParseIP("fe80::2"), Zone: "eth1"}, true},
		{&net.UnixAddr{Name: "a"}, &net.UnixAddr{Name: "b"}, false},
	} {
		if got := hostKey(tt.a) == hostKey(tt.b); got != tt.same {
			t.Errorf("%v and %v are one host: %v", tt.a, tt.b, got)
		}
	}
}

// Close ends pending handshakes immediately, and later ones are rejected.
func TestPendingHandshakes_Close(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, b, _ := newPair(t, nil)
		cc := newUnauthenticatedConn(t, n, "stranger")
		s := openStream(t, cc)
		synctest.Wait()

		start := time.Now()
		assert.NoError(t, b.Close())
		for _, s := range []grpc.BidiStreamingClient[peerpb.TunnelRequest, peerpb.TunnelResponse]{s, openStream(t, cc)} {
			if _, err := s.Recv(); status.Code(err) != codes.Unavailable {
				t.Errorf("got %v", err)
			}
		}
		if took := time.Since(start); took != 0 {
			t.Errorf("took %v", took)
		}
	})
}

// Unauthenticated clients with many addresses do not displace a valid hello,
// and recorded hellos do not displace a new handshake.
func TestPendingHandshakes_ValidHello(t *testing.T) {
	var p pendingHandshakes
	add := func(host string, valid bool) *pendingHandshake {
		h, _ := p.add(host, &Conn{readDeadline: newDeadline()}) // fails only after close
		h.conn.validHello.Store(valid)
		return h
	}

	node := add("node", true)
	for i := range 2 * maxPendingHandshakes {
		add(fmt.Sprint(i), false)
	}
	for range 2 * maxPendingHandshakes {
		add("recorder", true)
	}
	if late := add("late", false); node.evicted || late.evicted {
		t.Errorf("evicted: node %v, late %v", node.evicted, late.evicted)
	}
}

func TestPendingHandshakes_EmptyFrames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _, _, _ := newPair(t, nil)
		s := openStream(t, newUnauthenticatedConn(t, n, "stranger"))
		for range maxHandshakeFrames {
			_ = s.Send(&peerpb.TunnelRequest{}) // Recv returns the error
		}
		if _, err := s.Recv(); status.Code(err) != codes.InvalidArgument {
			t.Errorf("got %v", err)
		}
	})
}

// After the handshake, a connection has no place in the limit of the listener,
// so it cannot be evicted.
func TestHandshake_ExemptsConn(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	accepted := make(chan *Conn, 1)
	start := func(id string) *Endpoint {
		x := NewEndpoint(Options{ID: id, Secret: []byte("secret"), ClusterID: func() string { return "" }, Logger: zap.NewNop()})
		x.Handle(Call, func(c *Conn) { accepted <- c })
		t.Cleanup(func() { _ = x.Close() }) // nothing depends on it
		return x
	}

	conns := limit.NewShares[netip.Prefix](1)
	server := grpc.NewServer()
	start("b").Register(server)
	go func() { _ = server.Serve(connlimit.NewListener(l, conns, overload.NewQueue(nil, nil))) }() // ends with Stop
	defer server.Stop()

	if _, err := start("a").Dial(t.Context(), Call, "b", l.Addr().String()); err != nil {
		t.Fatal(err)
	}
	<-accepted
	if _, ok := conns.Add(netip.Prefix{}, func() {}); !ok {
		t.Error("the connection of the node is counted")
	}
}
