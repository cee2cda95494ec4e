package tunnel

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"golang.org/x/net/http2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/internal/peer/nodeinfo"
)

const socketURL, socketTLSURL = "http://b:1/chat/", "https://b:1/chat/"

// socketSetup describes node b in an HTTP server, and node a, which can dial
// it.
type socketSetup struct {
	change     func(a, b *Options)
	middleware func(w http.ResponseWriter, r *http.Request, next http.Handler)
	tls        *tls.Config // of the server
	grpc       bool        // a gRPC server replaces the HTTP server
}

// start returns the nodes. b echoes the data of each tunnel.
func (s socketSetup) start(t *testing.T) (a, b *Endpoint, server *http.Server) {
	t.Helper()
	n := simnet.New(0)
	aOptions := testOptions("a", n.Dialer("a"))
	bOptions := testOptions("b", n.Dialer("b"))
	if s.change != nil {
		s.change(&aOptions, &bOptions)
	}
	a = NewEndpoint(aOptions)
	b = NewEndpoint(bOptions)
	for _, p := range []Purpose{RaftControl, RaftBulk, RaftKeptFiles, GossipStream, GossipPackets, Call} {
		a.Handle(p, func(*Conn) {})
		b.Handle(p, func(c *Conn) {
			_, _ = io.Copy(c, c)
			_ = c.Close()
		})
	}

	mux := http.NewServeMux()
	mux.Handle("/chat/tunnel", b)
	server = &http.Server{
		Handler:      mux,
		TLSConfig:    s.tls.Clone(),
		ReadTimeout:  time.Second,
		WriteTimeout: time.Second,
		ErrorLog:     log.New(io.Discard, "", 0),
	}
	if s.middleware != nil {
		server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { s.middleware(w, r, mux) })
	}

	switch l := n.Listen("b:1"); {
	case s.grpc:
		var options []grpc.ServerOption
		if s.tls != nil {
			options = append(options, grpc.Creds(credentials.NewTLS(s.tls)))
		}
		host := grpc.NewServer(options...)
		t.Cleanup(host.Stop)
		go func() { _ = host.Serve(l) }()
	case s.tls != nil:
		go func() { _ = server.ServeTLS(l, "", "") }()
	default:
		go func() { _ = server.Serve(l) }()
	}

	t.Cleanup(func() {
		_ = a.Close()
		_ = b.Close()
		_ = server.Close()
		time.Sleep(2 * time.Second) // net/http lingers after an error
	})
	return a, b, server
}

func checkEcho(t *testing.T, a *Endpoint, p Purpose, addr string) {
	t.Helper()
	c, err := dial(t, a, p, "b", addr)
	assert.NoError(t, err)
	defer func() { _ = c.Close() }()

	want := bytes.Repeat([]byte("0123456"), 20_000)
	go func() { _, _ = c.Write(want) }()
	got := make([]byte, len(want))
	if _, err := io.ReadFull(c, got); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("the echo for %s differs, or: %v", p, err)
	}
}

// The connections of Preconnect outlast the middleware, the timeouts and the
// Shutdown of the HTTP server, and end when Preconnect is no longer called.
func TestSocket_OutlastsServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, server := socketSetup{middleware: func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			next.ServeHTTP(w, r.WithContext(ctx))
		}}.start(t)

		b := nodeinfo.Server{ID: "b", Address: socketURL}
		a.Preconnect(b)
		a.AwaitSockets(t.Context())

		assert.NoError(t, server.Shutdown(t.Context()))
		for range 11 {
			time.Sleep(time.Minute)
			a.Preconnect(b)
		}
		for _, p := range []Purpose{RaftControl, RaftBulk, RaftKeptFiles, GossipStream, GossipPackets, Call} {
			checkEcho(t, a, p, socketURL)
		}

		time.Sleep(3 * IdleTimeout)
		if _, err := dial(t, a, Call, "b", socketURL); err == nil {
			t.Error("the connection to a former server is still open")
		}
	})
}

func TestSocket_Identity(t *testing.T) {
	ours := newAuthority(t)
	other := newAuthority(t)
	both := ours.pool.Clone()
	both.AddCert(other.cert)
	server := &tls.Config{Certificates: ours.issue(t, "b"), ClientCAs: both, ClientAuth: tls.VerifyClientCertIfGiven}
	only := func(certs []tls.Certificate) func(a, b *Options) {
		return func(a, b *Options) {
			a.Secret, b.Secret = nil, nil
			a.TLS.Certificates = certs
		}
	}

	for name, tt := range map[string]struct {
		change func(a, b *Options)
		want   string // empty if the tunnel opens
	}{
		"secret":             {func(_, _ *Options) {}, ""},
		"a has a new secret": {func(a, _ *Options) { a.Secret, a.OldSecret = []byte("new"), a.Secret }, ""},
		"b has a new secret": {func(_, b *Options) { b.Secret, b.OldSecret = []byte("new"), b.Secret }, ""},
		"another secret":     {func(a, _ *Options) { a.Secret = []byte("new") }, nodeinfo.SecretsDiffer},
		"another cluster":    {func(a, _ *Options) { a.Cluster = "y" }, "is in the cluster named"},
		"a single node": {func(a, b *Options) {
			a.Secret, b.Secret = nil, nil
			b.TLS = nil
		}, "does not accept other nodes"},
		"certificate":       {only(ours.issue(t, "a")), ""},
		"no certificate":    {only(nil), "set ClientAuth and ClientCAs"},
		"another node":      {only(ours.issue(t, "c")), `does not belong to node "a"`},
		"another authority": {only(other.issue(t, "a")), "the client certificate is not from a trusted authority"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _, _ := socketSetup{tls: server, change: func(a, b *Options) {
					a.TLS = &tls.Config{RootCAs: ours.pool, NextProtos: []string{"h2"}}
					b.TLS = a.TLS.Clone()
					tt.change(a, b)
				}}.start(t)

				if tt.want == "" {
					checkEcho(t, a, Call, socketTLSURL)
					return
				}
				_, err := dial(t, a, Call, "b", socketTLSURL)
				if !errors.Is(err, chaterr.ErrPeerRejected) || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("got %v, want a rejection with %q", err, tt.want)
				}
			})
		})
	}
}

func TestSocket_WrongAddress(t *testing.T) {
	ca := newAuthority(t)
	serverTLS := &tls.Config{Certificates: ca.issue(t, "b")}
	trust := func(a, _ *Options) { a.TLS = &tls.Config{RootCAs: ca.pool} }
	respond := func(code int) socketSetup {
		return socketSetup{middleware: func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
			http.Redirect(w, r, "/login?state=1", code)
		}}
	}
	drop := func(header string) socketSetup {
		return socketSetup{middleware: func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			r.Header.Del(header)
			next.ServeHTTP(w, r)
		}}
	}
	timeout := socketSetup{middleware: func(w http.ResponseWriter, r *http.Request, next http.Handler) {
		http.TimeoutHandler(next, time.Second, "").ServeHTTP(w, r)
	}}

	for name, tt := range map[string]struct {
		setup      socketSetup
		addr, want string
	}{
		"wrong prefix":      {socketSetup{}, "http://b:1/talk", "GET /talk/tunnel: 404 Not Found: this is not the handler"},
		"catch-all page":    {respond(200), socketURL, "prefix of Node.Handler"},
		"401":               {respond(401), socketURL, "demands a login"},
		"403":               {respond(403), socketURL, "demands a login"},
		"redirect":          {respond(302), socketURL, `redirect to "/login"`},
		"rate limit":        {respond(429), socketURL, "let WebSockets through"},
		"bad gateway":       {respond(502), socketURL, "a proxy cannot reach the node"},
		"no Upgrade":        {drop("Upgrade"), socketURL, "Upgrade and Connection headers"},
		"no Connection":     {drop("Connection"), socketURL, "Upgrade and Connection headers"},
		"no token":          {drop(tokenHeader), socketURL, "forward their header"},
		"no Hijack":         {timeout, socketURL, "http.TimeoutHandler"},
		"http for https":    {socketSetup{tls: serverTLS}, socketURL, "with https://"},
		"https for http":    {socketSetup{}, socketTLSURL, "with http://"},
		"unknown authority": {socketSetup{tls: serverTLS}, socketTLSURL, "x509: "},
		"URL of gRPC":       {socketSetup{grpc: true}, socketURL, "write its address as b:1"},
		"URL of gRPC, TLS":  {socketSetup{grpc: true, tls: serverTLS, change: trust}, socketTLSURL, "write its address as b:1"},
		"port of HTTP":      {socketSetup{}, "b:1", "such as http://b:1/chat/"},
		"port of HTTPS":     {socketSetup{tls: serverTLS, change: trust}, "b:1", "such as https://b:1/chat/"},
		"no PeerTLS":        {socketSetup{tls: serverTLS}, "b:1", "use the URL"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a, _, _ := tt.setup.start(t)
				_, err := dial(t, a, Call, "b", tt.addr)
				t.Log(err)
				if err == nil || !strings.Contains(err.Error(), tt.want) {
					t.Errorf("want an error with %q", tt.want)
				}
			})
		})
	}
}

// An HTTP server can close the connection between two writes of gRPC's
// handshake. gRPC then reports the failed write, and not the server's response.
func TestSocket_WrongAddressFailsWrite(t *testing.T) {
	for _, cause := range []error{syscall.EPIPE, syscall.ECONNRESET} {
		synctest.Test(t, func(t *testing.T) {
			a, _, _ := socketSetup{change: func(a, _ *Options) {
				dial := a.Dial
				a.Dial = func(ctx context.Context, addr string) (net.Conn, error) {
					conn, err := dial(ctx, addr)
					return failedWrites{conn, cause}, err
				}
			}}.start(t)
			_, err := dial(t, a, Call, "b", "b:1")
			if want := "such as http://b:1/chat/"; err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("after %v: got %v, want an error with %q", cause, err, want)
			}
		})
	}
}

type failedWrites struct {
	net.Conn
	err error
}

func (c failedWrites) Write([]byte) (int, error) { return 0, c.err }

// Without the secret, a client gets no socket.
func TestSocket_UntrustedClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, _, _ := socketSetup{}.start(t)
		for _, header := range []http.Header{
			{"Origin": {"https://evil.example"}},
			{tokenHeader: {"!"}},
			{tokenHeader: {strings.Repeat("A", 5000)}},
		} {
			_, _, _, err := ws.Dialer{
				Protocols: []string{socketProtocol},
				Header:    ws.HandshakeHeaderHTTP(header),
				NetDial:   func(ctx context.Context, _, addr string) (net.Conn, error) { return a.options.Dial(ctx, addr) },
			}.Dial(t.Context(), "ws://b:1/chat/tunnel")
			if code, _ := errors.AsType[ws.StatusError](err); code/100 != 4 {
				t.Errorf("%.30v: got %v, want a rejection", header, err)
			}
		}
	})
}

// With a recorded token, a client holds only a limited number of sockets, for a
// limited time and size, and does not keep out a node at the same address.
func TestSocket_RecordedToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, _ := socketSetup{}.start(t)
		var open, received atomic.Int64
		openSocket := func() net.Conn {
			conn, err := a.dialSocket(t.Context(), socketURL)
			assert.NoError(t, err)
			open.Add(1)
			go func() {
				n, _ := io.Copy(io.Discard, conn)
				received.Store(n)
				open.Add(-1)
			}()
			return conn
		}
		wantOpen := func(want int64) {
			t.Helper()
			synctest.Wait()
			if open.Load() != want {
				t.Fatalf("%d sockets are open, want %d", open.Load(), want)
			}
		}

		for range maxPendingSockets + 10 {
			openSocket()
		}
		wantOpen(maxPendingSockets)
		checkEcho(t, a, Call, socketURL)
		time.Sleep(pendingSocketTimeout)
		wantOpen(0)

		// The server acknowledges each of these frames with as many bytes.
		flood := bytes.NewBufferString(http2.ClientPreface)
		for framer := http2.NewFramer(flood, nil); flood.Len() < 4*maxPendingSocketSize; {
			_ = framer.WriteSettings()
		}
		_, _ = flood.WriteTo(openSocket())
		time.Sleep(pendingSocketTimeout)
		wantOpen(0)
		if received.Load() > 2*maxPendingSocketSize {
			t.Errorf("the server has responded to %d bytes", received.Load())
		}

		openSocket()
		start := time.Now()
		if err := b.Close(); err != nil || time.Since(start) > 0 {
			t.Errorf("Close has waited %v for a pending socket: %v", time.Since(start), err)
		}
		wantOpen(0)
	})
}

// An authenticated socket does not count towards the limits of a port.
func TestSocket_ExemptFromGuard(t *testing.T) {
	a := NewEndpoint(testOptions("a", nil))
	b := NewEndpoint(testOptions("b", nil))
	defer b.Close()
	defer a.Close()
	server := httptest.NewUnstartedServer(b)
	server.Listener = connlimit.NewListener(server.Listener, limit.NewShares[netip.Prefix](1), overload.NewQueue(nil, nil))
	server.Start()
	defer server.Close()

	accepted := make(chan *Conn)
	for _, p := range []Purpose{RaftControl, Call} {
		a.Handle(p, func(*Conn) {})
		b.Handle(p, func(c *Conn) { accepted <- c })
		if _, err := a.Dial(t.Context(), p, "b", server.URL); err != nil {
			t.Fatal(err)
		}
		<-accepted
	}
}

// bufferConn collects what is written to it.
type bufferConn struct {
	net.Conn
	buffer bytes.Buffer
}

func (c *bufferConn) Write(p []byte) (int, error) { return c.buffer.Write(p) }

// A socket returns the data of a message however a proxy has fragmented it, and
// responds to pings. Arbitrary input yields no more data than it has.
func FuzzSocket(f *testing.F) {
	f.Add([]byte("some data in fragments"), uint8(4))
	f.Add([]byte("\x82\xff\x7f\xff\xff\xff\xff\xff\xff\xffmaskdata"), uint8(200))
	f.Fuzz(func(t *testing.T, data []byte, size uint8) {
		read := func(r io.Reader) (got, written []byte) {
			conn := &bufferConn{}
			got, _ = io.ReadAll(newSocket(conn, bufio.NewReader(iotest.OneByteReader(r)), ws.StateServerSide, nil))
			return got, conn.buffer.Bytes()
		}

		if got, _ := read(bytes.NewReader(data)); len(got) > len(data) {
			t.Errorf("read %d bytes from %d", len(got), len(data))
		}

		var frames, pongs bytes.Buffer
		op := ws.OpBinary
		for part := range slices.Chunk(data, int(size)+1) {
			_ = ws.WriteFrame(&frames, ws.MaskFrame(ws.NewFrame(op, false, part)))
			_ = ws.WriteFrame(&frames, ws.MaskFrame(ws.NewPingFrame(part[:1])))
			_ = ws.WriteFrame(&pongs, ws.NewPongFrame(part[:1]))
			op = ws.OpContinuation
		}
		if got, written := read(&frames); !bytes.Equal(got, data) || !bytes.Equal(written, pongs.Bytes()) {
			t.Errorf("read %q and wrote %q, want %q and %q", got, written, data, pongs.Bytes())
		}
	})
}
