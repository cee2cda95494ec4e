// Package tunnel provides authenticated and encrypted connections between the
// nodes of a cluster. It holds the whole security protocol of the nodes, which
// DESIGN.md explains, and does not interpret the data that it carries.
//
// A tunnel is a net.Conn over one bidirectional stream of the application's
// gRPC server, so a node needs only one address, and the options of that server
// do not matter. Without a gRPC server, the streams run inside WebSockets to
// the node's HTTP handler.
//
// Each node has one [Endpoint]. [Endpoint.Dial] opens tunnels, and
// [Endpoint.Handle] accepts them. Both provide a [Conn] only after its
// handshake. A [Resumer] joins a sequence of tunnels into one connection, for
// long transfers.
package tunnel

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/internal/base/grpcdial"
	"example.com/chat/internal/base/httpshutdown"
	"example.com/chat/internal/peer/peerpb"
)

// Purpose is the kind of traffic that a tunnel carries.
type Purpose string

// Each purpose has its own HTTP/2 connections, so that a snapshot does not
// delay votes.
const (
	RaftControl   Purpose = "raft-control"    // votes, heartbeats
	RaftBulk      Purpose = "raft-bulk"       // log entries, snapshots
	RaftKeptFiles Purpose = "raft-kept-files" // the files that a follower has of a snapshot
	GossipPackets Purpose = "gossip-packets"
	GossipStream  Purpose = "gossip-stream"
	Call          Purpose = "call"   // PeerService
	Backup        Purpose = "backup" // one call of PeerService.Backup
	Spare         Purpose = "spare"  // gets its purpose later; see [Endpoint.Reverse]

	// hold has no data, and keeps the connection of another purpose open.
	hold Purpose = "hold"
)

// isRaft reports whether a tunnel may carry raft, and so needs its checks.
func (p Purpose) isRaft() bool {
	return p == RaftControl || p == RaftBulk || p == RaftKeptFiles || p == Spare
}

// ServiceName is the only service that Register adds to the application's
// server.
const ServiceName = "raftchat.peer.v1.TunnelService"

// Options configure the tunnels of one node.
type Options struct {
	// ID is the node ID.
	ID string

	// ServerID is the ID of this node in raft's configuration. It contains the
	// instance of the data directory, so a node that has lost its data
	// directory is a new server. Raft's tunnels use server IDs instead of node
	// IDs. If ServerID is empty, it is the same as ID.
	ServerID string

	// Cluster is the configured name of the cluster. Nodes with different names
	// reject each other.
	Cluster string

	// ClusterID returns the generated ID of the cluster, or an empty string if
	// this node belongs to none yet. It must not block.
	ClusterID func() string

	// Secret is the cluster secret, which authenticates both ends of each
	// tunnel. If it is empty, the other node must instead present a certificate
	// that the TLS of the connection has verified, and that is valid for its
	// node ID as a DNS name.
	Secret []byte

	// OldSecret is a second secret with which the node dials and accepts
	// tunnels, while the secret of the cluster is changed. Empty means none.
	OldSecret []byte

	// TLS is the configuration for the connections that carry tunnels to other
	// nodes. If it is nil, these connections have no TLS; each tunnel is still
	// encrypted. A node with neither Secret nor TLS accepts no tunnels. For a
	// URL, the scheme decides instead: https uses TLS, by default with the
	// authorities of the system, and http does not.
	TLS *tls.Config

	// RejectSockets makes [Endpoint.ServeHTTP] reject all callers. A node with
	// a host:port may keep that port private, and its public handler must not
	// be a second way in.
	RejectSockets bool

	// Dial opens a network connection to a host:port. nil uses TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	// LookupHost returns the IP addresses of a name. If Dial and LookupHost are
	// nil, it uses the resolver of the system. Another Dial has no default,
	// because only that function knows what its names mean.
	LookupHost func(ctx context.Context, host string) ([]netip.Addr, error)

	// Logger receives a line for a rejected tunnel. After the first three
	// rejections, it receives at most one such line per minute.
	Logger *zap.Logger

	// noncePrefix is random, and lets a node recognize its own hellos. Those
	// include the hellos of an endpoint that has copied [Endpoint.Options].
	noncePrefix []byte
}

// Endpoint opens and accepts the tunnels of one node. It is safe for concurrent
// use.
type Endpoint struct {
	peerpb.UnsafeTunnelServiceServer
	options      Options
	keys         keyring
	keyLog       io.Writer // receives the keys of TLS sessions; set only by tests
	pending      pendingHandshakes
	memberHellos memberHellos
	contacts     contacts
	shutdowns    *httpshutdown.Watcher
	rejectionLog rate.Sometimes
	isOverloaded atomic.Pointer[func() bool] // see WatchOverload

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup // those of socketServer, holdConn and CheckOwnURL

	mu           sync.Mutex // guards the fields below
	closed       bool
	rejecting    bool                    // see StopAccepting
	spares       []spare                 // oldest first
	handlers     map[Purpose]func(*Conn) // nil for a disabled purpose
	openConns    map[*Conn]struct{}
	dials        map[*runningDial]struct{}
	pool         map[poolKey]*pooledConn
	holders      map[poolKey]*time.Timer // each timer ends a tunnel of holdConn
	socketServer *socketServer           // nil until the first socket
	ownURL       ownURLProbe

	// These subscribers are set before the first tunnel, and may be nil.
	onOtherCluster   func(clusterID, from string, asServer bool)
	onServerShutdown func()
}

var _ peerpb.TunnelServiceServer = (*Endpoint)(nil)

// NewEndpoint returns the Endpoint of a node. It opens no connection.
func NewEndpoint(o Options) *Endpoint {
	o.ServerID = cmp.Or(o.ServerID, o.ID)
	if o.noncePrefix == nil {
		o.noncePrefix = newNonce()
	}
	if o.Dial == nil {
		dialer := grpcdial.NewTCPDialer()
		o.Dial = dialer.Dial
		if o.LookupHost == nil {
			o.LookupHost = dialer.LookupHost
		}
	}

	ctx, cancel := context.WithCancel(context.Background())
	e := &Endpoint{
		options:      o,
		keys:         newKeyring(o),
		rejectionLog: rate.Sometimes{First: 3, Interval: time.Minute},
		shutdowns:    httpshutdown.NewWatcher(context.Background()),
		ctx:          ctx,
		cancel:       cancel,
		handlers:     map[Purpose]func(*Conn){hold: serveHold},
		openConns:    map[*Conn]struct{}{},
		dials:        map[*runningDial]struct{}{},
		pool:         map[poolKey]*pooledConn{},
		holders:      map[poolKey]*time.Timer{},
	}
	e.Handle(Spare, e.acceptSpare)
	return e
}

// Options returns the options of the endpoint, including their defaults.
func (e *Endpoint) Options() Options { return e.options }

// OnOtherCluster makes the tunnels call f when a node of another cluster with
// the same name and secret calls this node. asServer is true if the call comes
// from raft, which means that this node is a server in the configuration of
// that cluster. f must not block. Subscribe before the first tunnel opens.
func (e *Endpoint) OnOtherCluster(f func(clusterID, from string, asServer bool)) {
	e.onOtherCluster = f
}

// OnServerShutdown makes each inbound tunnel call f when the http.Server that
// carries it shuts down. The tunnel works until f returns, and then ends. f is
// also called by Close. Subscribe before the first tunnel.
func (e *Endpoint) OnServerShutdown(f func()) { e.onServerShutdown = f }

// Register adds TunnelService to the application's server.
func (e *Endpoint) Register(r grpc.ServiceRegistrar) {
	peerpb.RegisterTunnelServiceServer(grpccodec.Adapt(r), e)
}

// AuthFuncOverride exempts tunnels from the auth interceptors of
// go-grpc-middleware, which look for this method. Nodes have no credentials of
// the application, and Tunnel authenticates them itself.
func (*Endpoint) AuthFuncOverride(ctx context.Context, _ string) (context.Context, error) {
	return ctx, nil
}

// Handle sets the handler for tunnels of a purpose that other nodes open. f
// must close the Conn, or pass it on to code that does. f may block.
//
// Dial requires a handler, too: a node opens no tunnels of a purpose that it
// does not accept.
func (e *Endpoint) Handle(p Purpose, f func(*Conn)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.handlers[p] = f
}

// Tunnel implements TunnelService. The stream ends when Tunnel returns.
func (e *Endpoint) Tunnel(stream grpc.BidiStreamingServer[peerpb.TunnelRequest, peerpb.TunnelResponse]) error {
	_ = grpc.SetTrailer(stream.Context(), metadata.Pairs(nodeTrailer, "1")) // only improves errors

	result := make(chan error, 1)
	endWith := func(err error) func() {
		return func() {
			select {
			case result <- err:
			default: // the stream is ending already
			}
		}
	}
	frames := &serverStream{stream: stream}
	c := newConn(frames, endWith(nil), endWith(status.Error(codes.Aborted, "tunnel aborted")))

	err := e.authenticateCaller(c)
	switch {
	case c.ctx.Err() != nil, status.Code(err) == codes.DeadlineExceeded,
		errors.Is(err, errClosing), errors.Is(err, errNotInCluster), errors.Is(err, errLoop):
		// These failures are normal, and are not logged: the caller has gone,
		// this node is closing, one of the nodes is joining the cluster, or this
		// node has called one of its own addresses.
		return err
	case err != nil:
		e.rejectionLog.Do(func() {
			e.options.Logger.Warn("rejected a tunnel",
				zap.Stringer("from", remoteAddr(stream.Context())), zap.Error(err))
		})
		return err
	}

	frames.authenticated.Store(true)
	// A node has several connections, so the limits for unauthenticated clients
	// would close its connections first.
	if p, ok := peer.FromContext(c.ctx); ok {
		connlimit.ExemptConn(p.LocalAddr)
	}
	if socket, ok := authInfo(c.ctx).(socketInfo); ok {
		socket.accepted.trust()
	}

	handler, ok := e.addConn(c)
	if !ok {
		return status.Errorf(codes.Unavailable, "node %q does not accept tunnels for %s", e.options.ID, c.local.Purpose)
	}
	e.removeBrokenConns()
	go handler(c)

	select {
	case err := <-result:
		if c.stalled.Load() {
			return errPeerStalled
		}
		return err
	case <-e.shutdowns.Context(c.ctx).Done():
		if e.onServerShutdown != nil {
			e.onServerShutdown()
		}
		return errClosing
	case <-stream.Context().Done():
		return stream.Context().Err()
	}
}

// checkAcceptsNodes returns an error if this node cannot authenticate anybody.
func (e *Endpoint) checkAcceptsNodes() error {
	if len(e.options.Secret) == 0 && e.options.TLS == nil {
		return status.Errorf(codes.PermissionDenied, "node %q does not accept other nodes: "+
			"it has neither a cluster secret nor TLS; give all nodes the same secret", e.options.ID)
	}
	return nil
}

// authenticateCaller runs the handshake with the caller. It takes at most
// the stretched handshakeTimeout.
func (e *Endpoint) authenticateCaller(c *Conn) error {
	if err := e.checkAcceptsNodes(); err != nil {
		return err
	}

	_ = c.SetReadDeadline(time.Now().Add(e.Stretch(handshakeTimeout))) // never fails, like the call below
	handshake, err := e.pending.add(hostKey(remoteAddr(c.ctx)), c)
	if err != nil {
		return err
	}
	err = e.serverHandshake(c)
	err = e.pending.finish(handshake, err)
	_ = c.SetReadDeadline(time.Time{})
	return err
}

// Dial opens a tunnel to the node at addr, and returns after the handshake.
// addr may come from nodeinfo.Via. node is the ID that the other node must
// have; if it is empty, any node is accepted. ctx limits only the opening of
// the tunnel. The error wraps [chaterr.ErrPeerRejected] if the other node
// rejects this node.
func (e *Endpoint) Dial(ctx context.Context, p Purpose, node, addr string) (*Conn, error) {
	ctx, done := e.untilDisabled(ctx, p)
	defer done()
	if ctx.Err() != nil {
		return nil, fmt.Errorf("open a tunnel for %s to node %q at %s: %w", p, node, addr, context.Cause(ctx))
	}

	if c, err := e.dialSpare(ctx, p, node, addr); !errors.Is(err, errNoSpare) {
		return c, err
	}
	return e.dialOn(ctx, poolKey{addr, p}, p, node)
}

// runningDial is a call of [Endpoint.Dial] that has not returned.
type runningDial struct {
	purpose Purpose
	cancel  context.CancelCauseFunc
}

// untilDisabled returns a context that also ends when a purpose is disabled.
// Raft and memberlist dial without a context, and wait for their dials when they
// shut down. An address that drops packets would delay that by ten seconds.
func (e *Endpoint) untilDisabled(ctx context.Context, p Purpose) (_ context.Context, done func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	d := &runningDial{p, cancel}

	e.mu.Lock()
	defer e.mu.Unlock()
	e.dials[d] = struct{}{}
	if handler, ok := e.handlers[p]; ok && handler == nil {
		cancel(net.ErrClosed)
	}

	return ctx, func() {
		cancel(nil)
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.dials, d)
	}
}

// dialOn opens a tunnel on the connection with a key.
func (e *Endpoint) dialOn(ctx context.Context, key poolKey, p Purpose, node string) (*Conn, error) {
	pooled, err := e.acquireConn(key)
	if err != nil {
		return nil, err
	}

	// The stream must outlive ctx.
	streamCtx, cancel := context.WithCancel(context.Background())
	stop := context.AfterFunc(ctx, cancel)
	var c *Conn
	// This call waits until the connection is open.
	stream, err := peerpb.NewTunnelServiceClient(pooled.conn).Tunnel(streamCtx)
	if err == nil {
		start := time.Now()
		c, err = e.openTunnel(stream, cancel, p, node)
		e.recordHandshake(key, pooled, start, err)
	}
	if !stop() { // an error of the stream would only say that it was canceled
		err = context.Cause(ctx)
	}
	if err == nil {
		if _, ok := e.addConn(c); !ok {
			err = net.ErrClosed
		}
	}

	if err != nil {
		cancel()
		e.releaseConn(pooled)
		if status.Code(err) == codes.Canceled && pooled.conn.GetState() == connectivity.Shutdown {
			// The failure of another tunnel has removed the connection. The
			// error says nothing about the node, so try the new connection.
			return e.dialOn(ctx, key, p, node)
		}
		err = quoteIfUnsafe(pooled.explain(key.addr, err))
		return nil, fmt.Errorf("open a tunnel for %s to node %q at %s: %w", p, node, key.addr, err)
	}

	c.clientConn = pooled.conn
	context.AfterFunc(c.ctx, func() {
		cancel()
		e.releaseConn(pooled)
		<-c.receiveDone
		if c.stalled.Load() {
			e.removeStalledConn(key, pooled)
		}
	})
	return c, nil
}

// removeStalledConn removes a connection on which a tunnel has stalled. The
// next tunnel would wait behind the data that TCP cannot deliver, and TCP backs
// off for up to two minutes between its attempts.
func (e *Endpoint) removeStalledConn(key poolKey, pooled *pooledConn) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pool[key] == pooled {
		e.removeConnLocked(key)
	}
}

// openTunnel runs the handshake on a new stream. It takes at most
// the stretched handshakeTimeout.
func (e *Endpoint) openTunnel(
	stream peerpb.TunnelService_TunnelClient, cancel func(), p Purpose, node string,
) (*Conn, error) {
	c := newConn(clientStream{stream}, func() { _ = stream.CloseSend() }, cancel)
	c.local = Addr{e.localID(p), p}
	c.remote = Addr{node, p}

	_ = c.SetReadDeadline(time.Now().Add(e.Stretch(handshakeTimeout))) // never fails, like the call below
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	if err := e.clientHandshake(c); err != nil {
		return nil, classifyHandshakeError(stream, err)
	}
	return c, nil
}

// classifyHandshakeError adds to an error of clientHandshake whether the tunnel
// was rejected, and by whom.
func classifyHandshakeError(stream grpc.ClientStream, err error) error {
	ended, hasStatus := status.FromError(errors.Unwrap(err))
	if !hasStatus {
		return err
	}

	switch ended.Code() {
	case codes.OK, codes.Unavailable, codes.Canceled, codes.DeadlineExceeded:
		return err // gRPC itself uses these codes when a connection fails
	case codes.Unauthenticated, codes.PermissionDenied, codes.FailedPrecondition:
		err = fmt.Errorf("%w: %w", chaterr.ErrPeerRejected, err)
	}

	if len(stream.Trailer().Get(nodeTrailer)) == 0 {
		err = fmt.Errorf("%w: %w", errNotFromNode, err)
	}
	return err
}

// addConn registers a tunnel for Disable until its stream ends, and returns the
// handler for its purpose. ok is false if there is no handler or e is closed.
func (e *Endpoint) addConn(c *Conn) (handler func(*Conn), ok bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	handler = e.handlers[c.local.Purpose]
	if e.closed || handler == nil || (e.rejecting && c.isInbound()) {
		return nil, false
	}

	e.openConns[c] = struct{}{}
	context.AfterFunc(c.ctx, func() {
		e.mu.Lock()
		defer e.mu.Unlock()
		delete(e.openConns, c)
	})
	return handler, true
}

// Disable aborts all tunnels and dials of the given purposes, and removes their
// handlers. No such tunnel can be opened or accepted until Handle is called
// again.
func (e *Endpoint) Disable(purposes ...Purpose) {
	e.mu.Lock()
	var aborted []*Conn
	for _, p := range purposes {
		e.handlers[p] = nil
		for d := range e.dials {
			if d.purpose == p {
				d.cancel(net.ErrClosed)
			}
		}
		for c := range e.openConns {
			if c.local.Purpose == p {
				aborted = append(aborted, c)
			}
		}
	}
	e.mu.Unlock()

	for _, c := range aborted {
		c.abort()
	}
}

// Close aborts all tunnels and handshakes, so that the application's
// GracefulStop does not wait for them. It also closes all WebSockets.
func (e *Endpoint) Close() error {
	e.mu.Lock()
	e.closed = true
	pool := e.pool
	e.pool = nil
	e.mu.Unlock()

	e.pending.close()
	e.Disable(RaftControl, RaftBulk, RaftKeptFiles, GossipPackets, GossipStream, Call, Backup, Spare, hold)
	e.cancel()
	defer e.goroutines.Wait()

	var err error
	for _, pooled := range pool {
		err = errors.Join(err, pooled.conn.Close())
	}
	return err
}
