package web_test

import (
	"bufio"
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"google.golang.org/grpc"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/rpc/chatpb"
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

// openQueuedSocket opens a socket whose reads wait in the queue of an overloaded
// node. setDelay sets the wait of the next request.
func (h *testHost) openQueuedSocket() (s testSocket, setDelay func(time.Duration)) {
	const addr = "overloaded.sim:80"
	var delay atomic.Int64
	l := connlimit.NewTestListener(tcpListener{h.network.Listen(addr)}, func() { time.Sleep(time.Duration(delay.Swap(0))) })

	n := h.nodes[0]
	go func() { _ = n.httpServer.Serve(l) }() // ends with the server
	defer func(usual string) { n.addr = usual }(n.addr)
	n.addr = addr

	return h.openSocket(), func(d time.Duration) {
		time.Sleep(time.Second) // so that the request needs a turn of its own
		delay.Store(int64(d))
	}
}

// An overloaded node drops old signals, and calls whose time has run out in its
// queue. It runs all other calls, and keeps their socket open.
func TestSocket_Overload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := blockingHost(t, testOptions{})
		bob := h.openSocket()
		bob.subscribe(withToken("bob"))
		alice, setDelay := h.openQueuedSocket()

		send := func(text string, fields *chatpb.SocketRequest) string {
			return alice.answer(alice.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("bob"), Text: text}, fields))
		}
		signal := func(name string) string {
			request := &chatpb.SendSignalRequest{Target: toUser("bob"), Name: name}
			return alice.answer(alice.start("EventService/SendSignal", request, &chatpb.SocketRequest{}))
		}

		setDelay(15 * time.Second) // a new socket has ten seconds for its first call
		assert.Equal(t, "OK", send("first", withToken("alice")))
		assert.Equal(t, "first", bob.nextText())

		setDelay(5 * time.Second)
		assert.Equal(t, "OVERLOADED", send("expired", &chatpb.SocketRequest{TimeoutMs: 4000}))
		setDelay(5 * time.Second)
		assert.Equal(t, "OK", send("in time", &chatpb.SocketRequest{TimeoutMs: 6000}))
		assert.Equal(t, "in time", bob.nextText())

		setDelay(time.Second)
		assert.Equal(t, "OK", signal("stale"))
		setDelay(100 * time.Millisecond)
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
		h, _ := blockingHost(t, o)
		s, setDelay := h.openQueuedSocket()

		setDelay(time.Second)
		for range calls {
			id := s.start("MessageService/MarkRead", &chatpb.MarkReadRequest{}, nil)
			assert.NoError(t, s.Send(&chatpb.SocketRequest{Id: id, Cancel: true}))
		}
		for range calls {
			s.receive()
		}
		// An idle CPU can start a call before its cancellation is read.
		assert.True(t, started.Swap(0) < calls, "all canceled calls have run")

		setDelay(time.Second)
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
		h, _ := blockingHost(t, testOptions{})
		s, setDelay := h.openQueuedSocket()
		setDelay(delay)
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
		h, _ := blockingHost(t, testOptions{})
		var turns atomic.Int64
		l := connlimit.NewTestListener(tcpListener{h.network.Listen(addr)}, func() { turns.Add(1) })

		server := web.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
		go func() { _ = server.Serve(l) }()   // ends with Close
		defer func() { _ = server.Close() }() // nothing is left to write

		conn, err := h.network.Dialer("browser")(t.Context(), addr)
		assert.NoError(t, err)
		responses := bufio.NewReader(conn)

		for range batches {
			time.Sleep(time.Second) // ends the burst of writes
			_, err := io.WriteString(conn, strings.Repeat("GET / HTTP/1.1\r\nHost: chat\r\n\r\n", requests))
			assert.NoError(t, err)
			for range requests {
				response, err := http.ReadResponse(responses, nil)
				assert.NoError(t, err)
				assert.NoError(t, response.Body.Close())
			}
		}

		// The reads need one turn for each batch, and the requests five on average.
		assert.True(t, turns.Load() > 3*batches, "%d turns", turns.Load())
	})
}
