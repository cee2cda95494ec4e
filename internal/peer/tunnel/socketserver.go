package tunnel

import (
	"bufio"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/gobwas/ws"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/internal/base/grpcdial"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/peer/nodeinfo"
)

// The token of a request may be a recording. So a socket is pending until one
// of its tunnels has completed the handshake, and has these limits until then.
const (
	maxPendingSockets    = 128
	maxPendingSocketSize = 32 << 10 // in bytes that the node reads
	pendingSocketTimeout = 10 * time.Second
)

var _ http.Handler = (*Endpoint)(nil)

// ServeHTTP accepts a WebSocket of another node, on which that node then opens
// tunnels. It must serve the path "tunnel" below the URL of this node.
//
// ServeHTTP returns after the upgrade, and keeps nothing of the request. So
// neither the deadlines of middleware nor [http.Server.Shutdown] end the
// socket. [Endpoint.Close] does.
func (e *Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	reject := func(code int, text string) {
		w.Header().Set(errorHeader, text)
		http.Error(w, text, code)
	}

	if r.Header.Get(tokenHeader) == "" { // a web page cannot set this header
		reject(http.StatusBadRequest, "this path is only for nodes; a proxy must forward their header "+tokenHeader)
		return
	}
	if err := e.checkSocketCaller(r); err != nil {
		e.rejectionLog.Do(func() {
			e.options.Logger.Warn("rejected a tunnel", zap.String("from", r.RemoteAddr), zap.Error(err))
		})
		reject(http.StatusForbidden, status.Convert(err).Message())
		return
	}

	switch {
	case e.options.RejectSockets:
		reject(http.StatusNotFound, "the node accepts nodes and operators only on its gRPC server: "+
			"use the host:port in its Advertise, or set Advertise to this URL")
	case !isUpgrade(r):
		reject(http.StatusBadRequest, "the request has arrived without its upgrade to a WebSocket: "+
			"a proxy must forward the Upgrade and Connection headers over HTTP/1.1")
	case e.ctx.Err() != nil:
		reject(http.StatusServiceUnavailable, "the node is closed")
	default:
		e.upgrade(w, r)
	}
}

// checkSocketCaller rejects untrusted clients before the upgrade. Behind a
// proxy they have the same address as the nodes, so a limit per address could
// not keep them from displacing the handshakes of nodes.
func (e *Endpoint) checkSocketCaller(r *http.Request) error {
	if err := e.checkAcceptsNodes(); err != nil {
		return err
	}

	header := r.Header.Get(tokenHeader)
	token, err := base64.RawURLEncoding.DecodeString(header[:min(len(header), maxHelloSize)])
	keys, text := e.keys.verifyHello(token)
	if err != nil || keys == nil || string(text) != tokenText {
		return errors.New(nodeinfo.SecretsDiffer)
	}
	if len(e.options.Secret) > 0 {
		return nil
	}

	if r.TLS == nil || len(r.TLS.VerifiedChains) == 0 {
		return errors.New("the node has no cluster secret, and its HTTP server did not verify a client certificate: " +
			"set ClientAuth and ClientCAs of that server, or use a cluster secret if a proxy terminates TLS")
	}
	if err := verifyAuthority(r.TLS.VerifiedChains[0], e.options.TLS); err != nil {
		return fmt.Errorf("the client certificate is not from a trusted authority: %w", err)
	}
	return nil
}

// isUpgrade reports whether a request asks for a WebSocket. Package ws checks
// the details.
func isUpgrade(r *http.Request) bool {
	return r.Proto == "HTTP/1.1" && strings.EqualFold(r.Header.Get("Upgrade"), "websocket") &&
		strings.Contains(strings.ToLower(r.Header.Get("Connection")), "upgrade")
}

// upgrade takes the connection from the HTTP server, without its deadlines, and
// passes the connection to the gRPC server for sockets.
func (e *Endpoint) upgrade(w http.ResponseWriter, r *http.Request) {
	// The upgrader writes its own response if Hijack fails.
	w.Header().Set(errorHeader, "a middleware such as http.TimeoutHandler blocks WebSockets: "+
		"let this path bypass it, or give its ResponseWriter an Unwrap method")
	conn, buffers, _, err := ws.HTTPUpgrader{
		Timeout:  handshakeTimeout,
		Protocol: func(p string) bool { return p == socketProtocol },
	}.Upgrade(r, w)
	if conn == nil {
		return
	}

	server := e.ensureSocketServer()
	// A client must wait for the response before it sends a frame.
	if err != nil || buffers.Reader.Buffered() > 0 || server == nil {
		_ = conn.Close() // nobody uses it
		return
	}

	connlimit.SetUserTimeout(conn, connlimit.UserTimeout)
	accepted := server.newAcceptedConn(conn)
	s := newSocket(accepted, bufio.NewReader(accepted), ws.StateServerSide, r.TLS)
	s.info.accepted = accepted
	select {
	case server.sockets <- s:
	case <-accepted.ctx.Done():
	}
}

// socketServer is the private gRPC server that serves TunnelService on sockets.
// It is also the listener of that server. One goroutine runs Serve, and another
// one stops the server when ctx ends.
type socketServer struct {
	ctx     context.Context // ends with Endpoint.Close
	sockets chan net.Conn
	pending *limit.Shares[string] // by host
}

var _ net.Listener = (*socketServer)(nil)

// ensureSocketServer returns the server for sockets, or nil after Close. The
// first call starts the server.
func (e *Endpoint) ensureSocketServer() *socketServer {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.closed {
		return nil
	}
	if e.socketServer != nil {
		return e.socketServer
	}

	s := &socketServer{ctx: e.ctx, sockets: make(chan net.Conn), pending: limit.NewShares[string](maxPendingSockets)}
	s.pending.Eviction = limit.EvictOldest
	server := grpc.NewServer(
		grpc.Creds(socketCredentials{}),
		grpccodec.ServerOption(),
		grpc.MaxHeaderListSize(4<<10),
		grpc.MaxRecvMsgSize(2*maxFrameSize),
		grpc.MaxConcurrentStreams(256),
		grpc.StaticStreamWindowSize(grpcdial.StreamWindow),
		grpc.StaticConnWindowSize(grpcdial.ConnWindow),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: 2 * IdleTimeout}),
	)
	e.Register(server)

	e.goroutines.Go(func() { _ = server.Serve(s) }) // returns the error of Accept after Close
	e.goroutines.Go(func() {
		<-s.ctx.Done()
		server.Stop()
	})
	e.socketServer = s
	return s
}

func (s *socketServer) Accept() (net.Conn, error) {
	select {
	case conn := <-s.sockets:
		return conn, nil
	case <-s.ctx.Done():
		return nil, net.ErrClosed
	}
}

func (s *socketServer) Addr() net.Addr { return Addr{} }
func (s *socketServer) Close() error   { return nil }

// acceptedConn is the connection below an accepted socket. It enforces the
// limits for pending sockets.
type acceptedConn struct {
	net.Conn
	ctx    context.Context // its end closes Conn
	cancel context.CancelFunc

	unread  int           // bytes that Read may still return while the socket is pending
	trusted chan struct{} // closed by trust
	trust   func()        // lifts the limits; may be called many times
}

func (s *socketServer) newAcceptedConn(conn net.Conn) *acceptedConn {
	c := &acceptedConn{Conn: conn, unread: maxPendingSocketSize, trusted: make(chan struct{})}
	c.ctx, c.cancel = context.WithCancel(s.ctx)
	remove, ok := s.pending.Add(hostKey(conn.RemoteAddr()), c.cancel)
	if !ok {
		remove = func() {}
		c.cancel()
	}

	timer := time.AfterFunc(pendingSocketTimeout, c.cancel)
	endPending := sync.OnceFunc(func() {
		timer.Stop()
		remove()
	})
	c.trust = sync.OnceFunc(func() {
		endPending()
		close(c.trusted)
	})
	context.AfterFunc(c.ctx, func() {
		endPending()
		_ = conn.Close() // fails if Close was first
	})
	return c
}

// Read waits at the limit of a pending socket. It must not fail there, because
// a node sends data right behind the last frame of its handshake.
func (c *acceptedConn) Read(p []byte) (int, error) {
	if c.unread > 0 {
		n, err := c.Conn.Read(p[:min(len(p), c.unread)])
		c.unread -= n
		return n, err
	}
	select {
	case <-c.trusted:
		return c.Conn.Read(p)
	case <-c.ctx.Done():
		return 0, net.ErrClosed
	}
}

func (c *acceptedConn) Close() error {
	defer c.cancel()
	return c.Conn.Close()
}
