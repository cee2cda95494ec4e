package web

import (
	"context"
	"crypto/tls"
	"errors"
	"log"
	"math/rand/v2"
	"net"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/rpc/internal/guard"
)

const (
	// idleTimeout limits the time between two requests of a connection.
	idleTimeout = 2 * time.Minute

	// stopTimeout is how long a port waits for its last responses. The node is
	// drained by then.
	stopTimeout = 2 * time.Second
)

// Port describes a port that belongs to chat.
type Port struct {
	// Options are those with which Routes was created. Their services and
	// interceptors also apply to gRPC, so no client can bypass them.
	Options Options
	// Routes is the result of [New].
	Routes http.Handler
	// Handler serves HTTP. nil serves Routes below /chat/.
	Handler http.Handler
	// Services add further services to the gRPC server.
	Services []func(*grpc.Server)
	// TLS is for both protocols; nil disables it.
	TLS *tls.Config
	// Logger receives failed handshakes and panics, at most ten of each a minute.
	Logger *zap.Logger
}

// Serve serves gRPC and HTTP on l, with the limits of package connlimit. It
// returns nil when ctx ends, or the error of l, and closes l.
func Serve(ctx context.Context, l net.Listener, p Port) (err error) {
	if p.TLS != nil && !hasCertificate(p.TLS) {
		return errors.Join(errors.New("TLS has no certificate: set Certificates or GetCertificate"), l.Close())
	}

	grpcServer := p.newGRPCServer()
	httpServer := newServer(p.newHandler())
	httpServer.TLSConfig = p.TLS.Clone()
	httpServer.ErrorLog = log.New(newErrorLog(p.Logger), "", 0)
	forGRPC, forHTTP := split(connlimit.NewListener(l, connlimit.Connections(), p.Options.Queue))

	var servers sync.WaitGroup
	ended := make(chan error, 2)
	servers.Go(func() { ended <- grpcServer.Serve(forGRPC) })
	servers.Go(func() {
		defer func() { _ = forHTTP.Close() }() // ServeTLS does not if its configuration is invalid
		if p.TLS == nil {
			ended <- httpServer.Serve(forHTTP)
		} else {
			ended <- httpServer.ServeTLS(forHTTP, "", "")
		}
	})

	select {
	case err = <-ended:
	case <-ctx.Done():
	}

	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	stop := context.AfterFunc(stopping, grpcServer.Stop)
	defer stop()
	servers.Go(grpcServer.GracefulStop)
	if httpServer.Shutdown(stopping) != nil {
		_ = httpServer.Close() // its listener is closed already
	}
	servers.Wait()
	return err
}

func hasCertificate(c *tls.Config) bool {
	return len(c.Certificates) > 0 || c.GetCertificate != nil || c.GetConfigForClient != nil
}

func (p Port) newGRPCServer() *grpc.Server {
	options := guard.ServerOptions()
	if p.TLS != nil {
		options = append(options, grpc.Creds(credentials.NewTLS(p.TLS)))
	}
	if p.Options.UnaryInterceptor != nil {
		options = append(options, grpc.ChainUnaryInterceptor(p.interceptUnary))
	}
	if p.Options.StreamInterceptor != nil {
		options = append(options, grpc.ChainStreamInterceptor(p.interceptStream))
	}

	server := grpc.NewServer(options...)
	p.Options.Register(server)
	for _, register := range p.Services {
		register(server)
	}
	return server
}

func (p Port) interceptUnary(ctx context.Context, req any, i *grpc.UnaryServerInfo, h grpc.UnaryHandler) (any, error) {
	if !isUserMethod(i.FullMethod) {
		return h(ctx, req)
	}
	return p.Options.UnaryInterceptor(ctx, req, i, h)
}

func (p Port) interceptStream(srv any, s grpc.ServerStream, i *grpc.StreamServerInfo, h grpc.StreamHandler) error {
	if !isUserMethod(i.FullMethod) {
		return h(srv, s)
	}
	return p.Options.interceptStream(srv, s, i, h)
}

// isUserMethod is false for tunnels and health checks, which interceptors do
// not see with HTTP either.
func isUserMethod(method string) bool {
	return strings.HasPrefix(method, "/raftchat.v1.") || strings.HasPrefix(method, "/raftchat.admin.v1.")
}

func (p Port) newHandler() http.Handler {
	if p.Handler == nil {
		mux := http.NewServeMux()
		mux.Handle("/chat/", Mount("/chat/", p.Routes))
		mux.Handle("GET /{$}", http.RedirectHandler("/chat/", http.StatusFound))
		p.Handler = mux
	}

	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		// With TLS, split takes a proxy for a browser if it also offers
		// HTTP/1.1. The gRPC calls of such a proxy arrive here.
		if r.TLS != nil && isUserMethod(r.URL.Path) && strings.HasPrefix(mediaTypeOf(r), "application/grpc") {
			p.Routes.ServeHTTP(w, r)
		} else {
			p.Handler.ServeHTTP(w, r)
		}
	})
}

// errorLog passes the lines of an [http.Server] to a logger. Any client can
// cause them, so they have a rate limit. Panics have a limit of their own, so
// that failed handshakes cannot hide them.
type errorLog struct {
	logger           *zap.Logger
	failures, panics *rate.Limiter
}

func newErrorLog(l *zap.Logger) errorLog {
	return errorLog{l, rate.NewLimiter(10.0/60, 10), rate.NewLimiter(10.0/60, 10)}
}

// panicLine matches how net/http and [socketCall.logPanic] report a panic. The
// stack follows from the second line on.
var panicLine = regexp.MustCompile(`^(http|http2|web): panic serving `)

func (l errorLog) Write(line []byte) (int, error) {
	switch isPanic := panicLine.Match(line); {
	case isPanic && l.panics.Allow():
		text, stack, _ := strings.Cut(string(line), "\n")
		l.logger.Error("handler panicked", zap.String("error", text), zap.String("stack", stack))
	case !isPanic && l.failures.Allow():
		l.logger.Info("a connection has failed", zap.ByteString("error", line[:min(len(line), 4<<10)]))
	}
	return len(line), nil
}

// newServer returns an [http.Server] with limits that keep untrusted clients
// from exhausting its memory:
//
//   - The header of a request has at most 16 KiB, and must arrive within 10
//     seconds. The TLS handshake has that time, too. Our clients wait as long,
//     so a busy node gives up on none that still waits.
//   - The client must read a response within 2 minutes. This limit does not end
//     the event streams and the files.
//   - An HTTP/2 connection has at most 100 requests at a time, and frames of at
//     most 16 KiB. The server buffers 256 KiB of a request, and 3 MiB in all.
//   - A connection ends after 2 minutes without a request. An HTTP/2 connection
//     also ends if its client does not respond to a ping.
//
// In Go 1.27, the timer of IdleTimeout keeps the memory of an HTTP/2 connection
// that the client has closed during a request, so short connections could
// exhaust the memory. The server therefore closes idle connections through
// ConnState.
func newServer(handler http.Handler) *http.Server {
	var idle idleConns
	return &http.Server{
		Handler:           handler,
		MaxHeaderBytes:    16 << 10,
		ReadHeaderTimeout: 10 * time.Second,
		WriteTimeout:      responseTimeout,
		// Firefox gives a saved file the highest priority, so a few downloads
		// would push all other requests of their connection aside.
		DisableClientPriority: true,
		HTTP2: &http.HTTP2Config{
			MaxConcurrentStreams: 100,
			MaxReadFrameSize:     16 << 10,
			// By default, one upload that waits for the bucket would use up the
			// window of its connection, and block all other calls on it.
			MaxReceiveBufferPerStream:     256 << 10,
			MaxReceiveBufferPerConnection: 3 << 20,
			SendPingTimeout:               guard.PingInterval,
			PingTimeout:                   guard.PingTimeout,
		},
		// Zero would mean the value of ReadTimeout.
		// TestServer_IdleTimeoutKeepsConns reports when Go is fixed and this
		// field can be used.
		IdleTimeout: -1,
		ConnState: func(conn net.Conn, state http.ConnState) {
			idle.recordState(conn, state)
			limitPipelining(conn, state)
		},
	}
}

// requestsPerYield is the average number of HTTP/1 requests after which a
// connection yields the CPU.
const requestsPerYield = 4

// limitPipelining keeps a client from occupying a CPU with hundreds of HTTP/1
// requests that arrive in one read. It waits after a response, and so delays
// only the next request.
func limitPipelining(conn net.Conn, state http.ConnState) {
	if state != http.StateIdle || rand.N(requestsPerYield) != 0 {
		return
	}
	if t, ok := conn.(*tls.Conn); ok && t.ConnectionState().NegotiatedProtocol == "h2" {
		return // this goroutine also writes the responses
	}
	connlimit.Yield(conn.LocalAddr())
}

// idleConns closes the connections of a server after idleTimeout.
type idleConns struct {
	timers sync.Map // from net.Conn to *time.Timer
}

func (c *idleConns) recordState(conn net.Conn, state http.ConnState) {
	if timer, ok := c.timers.LoadAndDelete(conn); ok {
		timer.(*time.Timer).Stop()
	}
	if state == http.StateIdle {
		// Close fails if the client has already closed the connection.
		timer := time.AfterFunc(idleTimeout, func() { _ = conn.Close() })
		c.timers.Store(conn, timer)
	}
}
