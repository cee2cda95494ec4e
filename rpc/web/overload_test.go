package web_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"net/netip"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/web"
)

// tcpListener gives each simulated connection TCP addresses, by which package
// connlimit finds it.
type tcpListener struct{ net.Listener }

type tcpConn struct {
	net.Conn
	local, remote net.TCPAddr
}

func (c *tcpConn) LocalAddr() net.Addr  { return &c.local }
func (c *tcpConn) RemoteAddr() net.Addr { return &c.remote }

func (l tcpListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &tcpConn{Conn: conn}, nil
}

// overloadedHost is a host whose calls need a turn in the queue.
type overloadedHost struct {
	*testHost
	queue overload.Queue
	turns atomic.Int64
	delay atomic.Int64 // of the next turn
}

// startOverloadedHost starts a host. With usesServe, its sockets wait in the
// queue as on the port of Serve, and otherwise as on the application's server.
func startOverloadedHost(t *testing.T, usesServe bool, o testOptions) *overloadedHost {
	h := &overloadedHost{}
	h.queue = overload.NewTestQueue(func() {
		h.turns.Add(1)
		time.Sleep(time.Duration(h.delay.Swap(0)))
	})
	o.queue = h.queue
	o.chat = func(o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
			return chat.Identity{ID: strings.TrimPrefix(header, "Bearer ")}, nil
		}
	}
	h.testHost = startHost(t, o)

	if usesServe {
		n := h.nodes[0]
		n.addr = "overloaded.sim:80"
		l := h.listen(n.addr)
		go func() { _ = n.httpServer.Serve(l) }() // ends with the server
	}
	return h
}

func (h *overloadedHost) listen(addr string) net.Listener {
	conns := limit.NewShares[netip.Prefix](100)
	return connlimit.NewListener(tcpListener{h.network.Listen(addr)}, conns, h.queue)
}

// setDelay sets the wait of the next request.
func (h *overloadedHost) setDelay(d time.Duration) {
	time.Sleep(time.Second) // so that the request needs a turn of its own
	h.delay.Store(int64(d))
}

// blockQueue lets no request begin for a time.
func (h *overloadedHost) blockQueue(d time.Duration) {
	for range 2 * runtime.GOMAXPROCS(0) {
		h.delay.Store(int64(d))
		go func() { _ = h.queue.WaitCall(context.Background(), netip.Prefix{}, 0) }() // only its turn matters
		synctest.Wait()
	}
	h.t.Cleanup(func() { time.Sleep(d) })
}

// onBothServers runs a test for the port of Serve, and for the application's server.
func onBothServers(t *testing.T, test func(t *testing.T, usesServe bool)) {
	for name, usesServe := range map[string]bool{"Serve": true, "application": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { test(t, usesServe) })
		})
	}
}

// Each request of a client waits once, whichever server it uses. The application
// and the health checks do not wait.
func TestOverload_Turns(t *testing.T) {
	onBothServers(t, func(t *testing.T, usesServe bool) {
		h := startOverloadedHost(t, usesServe, testOptions{})
		wantTurns := func(what string, want int64, request func()) {
			t.Helper()
			time.Sleep(time.Second)
			h.turns.Store(0)
			request()
			assert.Equal(t, want, h.turns.Load(), what)
		}

		s := h.openSocket()
		wantTurns("a call on a socket", 1, func() { s.checkCall(withToken("alice"), "OK") })
		wantTurns("a subscription", 1, func() { s.subscribe(nil) })
		if usesServe {
			return
		}

		ctx := metadata.AppendToOutgoingContext(t.Context(), "authorization", "Bearer alice")
		conn := h.dialGRPC(h.nodes[0].addr)
		wantTurns("HTTP", 1, func() { h.send([]string{"Authorization", "Bearer alice"}, "alice", "hi") })
		wantTurns("a large request", 0, func() {
			h.post("MessageService/Send", `{"data":"`+strings.Repeat("x", 10<<10)+`"}`)
		})
		wantTurns("gRPC", 1, func() {
			must.Get(chatpb.NewClusterServiceClient(conn).GetStatus(ctx, &chatpb.GetStatusRequest{}))
		})

		stream := must.Get(chatpb.NewEventServiceClient(conn).Connect(ctx))
		must.Get(stream.Recv())
		sendFrames := func(count int) {
			h.delay.Store(int64(time.Second))
			for range count {
				sends := []*chatpb.SendRequest{{Target: toUser("alice"), Text: "hi"}}
				must.Do(stream.Send(&chatpb.ConnectRequest{Sends: sends}))
			}
			for count > 0 {
				count -= len(must.Get(stream.Recv()).Outcomes)
			}
		}
		wantTurns("frames that arrive during a wait", 1, func() { sendFrames(10) })
		wantTurns("a later frame", 1, func() { sendFrames(1) })
		wantTurns("more frames than fit into a turn", 2, func() { sendFrames(34) })

		wantTurns("readiness", 0, func() {
			assert.Equal(t, http.StatusOK, h.do(h.newHTTPClient(1), http.MethodGet, h.url("ready"), nil).StatusCode)
		})
		wantTurns("the application", 0, func() {
			c := must.Get(h.nodes[0].Client(t.Context(), "alice"))
			must.Get(c.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hi"}))
			must.Do(c.Close())
		})
	})
}

// On the application's server, a call leaves the queue at its deadline, after
// 30 s, and when the node drains.
func TestOverload_WaitEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOverloadedHost(t, false, testOptions{})
		s := h.openSocket()
		s.checkCall(withToken("alice"), "OK")
		h.blockQueue(time.Minute)

		start := time.Now()
		s.checkCall(&chatpb.SocketRequest{TimeoutMs: 1000}, "DeadlineExceeded")
		assert.Equal(t, time.Second, time.Since(start))
		s.checkCall(nil, "OVERLOADED")
		assert.Equal(t, 31*time.Second, time.Since(start))

		id := s.start("AccountService/GetOwnAccount", &chatpb.GetOwnAccountRequest{}, nil)
		other := h.openSocket()
		status := other.start("ClusterService/GetStatus", &chatpb.GetStatusRequest{}, nil)
		synctest.Wait()
		go func() { _ = h.nodes[0].Drain(t.Context()) }() // the cleanup checks the drain
		assert.Equal(t, "DRAINING", s.answer(id))
		assert.Equal(t, "OK", other.answer(status))
		assert.True(t, time.Since(start) < time.Minute, "the drain has waited for the queue")
	})
}

// On the application's server, the last call of a page that closes still runs,
// but a canceled or expired call does not.
func TestOverload_LastCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startOverloadedHost(t, false, testOptions{})
		alice, bob := h.openSocket(), h.openSocket()
		bob.subscribe(withToken("bob"))
		send := func(text string) uint32 {
			return alice.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("bob"), Text: text}, withToken("alice"))
		}
		assert.Equal(t, "OK", alice.answer(send("first")))
		assert.Equal(t, "first", bob.nextText())
		h.blockQueue(10 * time.Second)

		id := send("canceled")
		synctest.Wait()
		assert.NoError(t, alice.Send(&chatpb.SocketRequest{Id: id, Cancel: true}))
		assert.Equal(t, "Canceled", alice.answer(id))

		expired := &chatpb.SendRequest{Target: toUser("bob"), Text: "expired"}
		alice.start("MessageService/Send", expired, &chatpb.SocketRequest{TimeoutMs: 1000})
		send("last")
		synctest.Wait()
		assert.NoError(t, alice.SendFrame(ws.NewCloseFrame(nil)))
		start := time.Now()
		assert.Equal(t, "last", bob.nextText())
		assert.True(t, time.Since(start) >= 10*time.Second, "closing the socket has bypassed the queue")

		time.Sleep(time.Second)
		h.send([]string{"Authorization", "Bearer alice"}, "bob", "end")
		assert.Equal(t, "end", bob.nextText())
	})
}

// An overloaded node drops old signals, and calls whose time has run out in its
// queue. It runs all other calls, and keeps their socket open.
func TestSocket_Overload(t *testing.T) {
	onBothServers(t, func(t *testing.T, usesServe bool) {
		h := startOverloadedHost(t, usesServe, testOptions{})
		bob := h.openSocket()
		bob.subscribe(withToken("bob"))
		alice := h.openSocket()

		send := func(text string, fields *chatpb.SocketRequest) string {
			return alice.answer(alice.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("bob"), Text: text}, fields))
		}
		signal := func(name string) string {
			request := &chatpb.SendSignalRequest{Target: toUser("bob"), Name: name}
			return alice.answer(alice.start("EventService/SendSignal", request, &chatpb.SocketRequest{}))
		}

		h.setDelay(15 * time.Second) // a new socket has ten seconds for its first call
		assert.Equal(t, "OK", send("first", withToken("alice")))
		assert.Equal(t, "first", bob.nextText())

		if usesServe { // see also TestOverload_WaitEnds
			h.setDelay(5 * time.Second)
			assert.Equal(t, "OVERLOADED", send("expired", &chatpb.SocketRequest{TimeoutMs: 4000}))
		}
		h.setDelay(5 * time.Second)
		assert.Equal(t, "OK", send("in time", &chatpb.SocketRequest{TimeoutMs: 6000}))
		assert.Equal(t, "in time", bob.nextText())

		h.setDelay(time.Second)
		assert.Equal(t, "OK", signal("stale"))
		h.setDelay(100 * time.Millisecond)
		assert.Equal(t, "OK", signal("fresh"))
		for name := ""; name != "fresh"; {
			for _, s := range bob.receive().GetFrame().GetSignals() {
				name = s.GetUserSignal().GetName()
				assert.NotEqual(t, "stale", name)
			}
		}
	})
}

// An overloaded node reads a call together with what follows it. It skips a
// canceled call, but runs the last calls of a page that closes.
func TestSocket_OverloadCancellation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const calls = 50
		var started atomic.Int64
		var o testOptions
		o.web.UnaryInterceptor = func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if _, ok := req.(*chatpb.MarkReadRequest); ok {
				started.Add(1)
			}
			return next(ctx, req)
		}
		h := startOverloadedHost(t, true, o)
		s := h.openSocket()

		h.setDelay(time.Second)
		for range calls {
			id := s.start("MessageService/MarkRead", &chatpb.MarkReadRequest{}, nil)
			assert.NoError(t, s.Send(&chatpb.SocketRequest{Id: id, Cancel: true}))
		}
		for range calls {
			s.receive()
		}
		// An idle CPU can start a call before its cancellation is read.
		assert.True(t, started.Swap(0) < calls, "all canceled calls have run")

		h.setDelay(time.Second)
		for range calls {
			s.start("MessageService/MarkRead", &chatpb.MarkReadRequest{}, nil)
		}
		assert.NoError(t, s.SendFrame(ws.NewCloseFrame(nil)))
		s.closeCode()
		synctest.Wait()
		assert.Equal(t, calls, started.Load())
	})
}

// A socket without a user cannot stay open by keeping a request in the queue.
func TestSocket_OverloadWithoutUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const delay = 5 * time.Minute
		h := startOverloadedHost(t, true, testOptions{})
		s := h.openSocket()
		h.setDelay(delay)
		s.start("AccountService/GetOwnAccount", &chatpb.GetOwnAccountRequest{}, &chatpb.SocketRequest{})

		start := time.Now()
		assert.Equal(t, ws.StatusNormalClosure, s.closeCode())
		assert.True(t, time.Since(start) < 2*time.Minute, "closed after %v", time.Since(start))
		time.Sleep(delay) // for the read
	})
}

// Pipelined requests need further turns, although one read has brought them.
func TestServer_Pipelining(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const addr, batches, requests = "overloaded.sim:80", 50, 20
		h := startOverloadedHost(t, false, testOptions{})
		l := h.listen(addr)

		server := web.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		go func() { _ = server.Serve(l) }()   // ends with Close
		defer func() { _ = server.Close() }() // nothing is left to write

		conn, err := h.network.Dialer("browser")(t.Context(), addr)
		assert.NoError(t, err)
		responses := bufio.NewReader(conn)

		for range batches {
			time.Sleep(time.Second) // ends the turn
			_, err := io.WriteString(conn, strings.Repeat("GET / HTTP/1.1\r\nHost: chat\r\n\r\n", requests))
			assert.NoError(t, err)
			for range requests {
				response, err := http.ReadResponse(responses, nil)
				assert.NoError(t, err)
				assert.NoError(t, response.Body.Close())
			}
		}

		// The reads need one turn for each batch, and the requests five on average.
		assert.True(t, h.turns.Load() > 3*batches, "%d turns", h.turns.Load())
	})
}
