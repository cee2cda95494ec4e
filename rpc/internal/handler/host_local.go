package handler

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"sync"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	gstatus "google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/rpc/internal/requester"
)

// LocalServer serves clients within the process. Each connection is a pipe in
// memory that belongs to one user, so calls need no token. A LocalServer is
// safe for concurrent use.
type LocalServer struct {
	grpcServer *grpc.Server
	newConns   chan net.Conn
	closed     chan struct{}
	closeOnce  sync.Once

	// adminConn returns the connection that all calls of Invoke share.
	adminConn func() (*grpc.ClientConn, error)
}

// NewLocalServer starts a server for clients within the process. The server has
// the services of raftchat.v1, and an AdminService that trusts all callers.
// Call [LocalServer.Close] to end its goroutines.
func (s *Service) NewLocalServer() *LocalServer {
	l := &LocalServer{
		grpcServer: grpc.NewServer(grpccodec.ServerOption(), grpc.StreamInterceptor(rejectTracedConnect)),
		newConns:   make(chan net.Conn),
		closed:     make(chan struct{}),
	}
	l.adminConn = sync.OnceValues(func() (*grpc.ClientConn, error) {
		return grpc.NewClient("passthrough:in-process", grpc.WithTransportCredentials(insecure.NewCredentials()),
			grpc.WithPerRPCCredentials(tracing.LocalParent{}), grpccodec.DialOption(),
			grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) { return l.Dial(ctx, "") }))
	})

	s.Register(l.grpcServer)
	s.RegisterTrustedAdmin(l.grpcServer, func(context.Context) (name, address string) {
		return "application", localAddr{}.String()
	})
	go func() { _ = l.grpcServer.Serve(localListener{l}) }() // ends with Close
	return l
}

// rejectTracedConnect makes clients send with unary calls while there is a
// tracer. A send on a Connect stream has no metadata, so its span could not
// become a child of the caller's span.
func rejectTracedConnect(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, run grpc.StreamHandler) error {
	if info.FullMethod == connectMethod && tracing.Enabled() {
		return gstatus.Error(codes.Unimplemented, "send with unary calls")
	}
	return run(srv, stream)
}

// Dial returns a connection on which all calls are made as this user. It blocks
// until the server accepts the connection or ctx ends. After
// [LocalServer.Close], it returns [chaterr.ErrClosed].
func (l *LocalServer) Dial(ctx context.Context, user string) (net.Conn, error) {
	clientConn, serverConn := net.Pipe()
	select {
	case l.newConns <- localConn{serverConn, user}:
		return clientConn, nil
	case <-l.closed:
		return nil, chaterr.ErrClosed
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// Invoke calls a unary method of raftchat.admin.v1 as the application.
//
// If ctx has already ended, Invoke makes no call and returns the cause of ctx.
// Other errors wrap a sentinel of package chaterr. If the call fails without a
// reason from its handler, for example because ctx ends during the call, that
// sentinel is [chaterr.ErrUnknownOutcome].
func (l *LocalServer) Invoke(ctx context.Context, method string, req, resp any) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	conn, err := l.adminConn()
	if err != nil {
		return err
	}

	ctx = metadata.AppendToOutgoingContext(requester.DropIdentity(ctx), requester.Metadata(ctx)...)
	if err = conn.Invoke(ctx, method, req, resp); err != nil && grpcerr.Reason(err) == "" {
		return fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, cmp.Or(context.Cause(ctx), err))
	}
	return grpcerr.FromStatus(err)
}

// Close closes all connections and cancels their calls. It does not wait for
// the handlers of these calls; [Service.Drain] does that. Close may be called
// more than once.
func (l *LocalServer) Close() {
	l.closeOnce.Do(func() { close(l.closed) })
	l.grpcServer.Stop()
	if conn, err := l.adminConn(); err == nil {
		_ = conn.Close() // fails only if it is closed already
	}
}

// localListener accepts the connections from LocalServer.Dial.
type localListener struct{ server *LocalServer }

func (a localListener) Accept() (net.Conn, error) {
	select {
	case c := <-a.server.newConns:
		return c, nil
	case <-a.server.closed:
		return nil, net.ErrClosed
	}
}

func (a localListener) Close() error {
	a.server.closeOnce.Do(func() { close(a.server.closed) })
	return nil
}

func (a localListener) Addr() net.Addr { return localAddr{} }

// localAddr is the address of a client within the process. A connection from a
// network cannot have an address of this type, so localUser can trust it.
type localAddr struct{ user string }

func (localAddr) Network() string { return "chat" }
func (localAddr) String() string  { return "in-process" }

// localConn is the server side of a user's connection.
type localConn struct {
	net.Conn
	user string
}

func (c localConn) RemoteAddr() net.Addr { return localAddr{c.user} }

// localUser returns the user of the in-process connection through which a call
// came. It returns false for other connections.
func localUser(ctx context.Context) (string, bool) {
	p, ok := peer.FromContext(ctx)
	if !ok {
		return "", false
	}
	addr, ok := p.Addr.(localAddr)
	return addr.user, ok
}

// byApplication reports whether the application itself makes a call.
func byApplication(ctx context.Context) bool {
	_, ok := localUser(ctx)
	return ok
}

// isPrivileged reports whether a call skips the hooks, the limits and the rules
// for what users may store. The application's calls do, except those that it
// makes as a user with client.WithUserLimits.
func isPrivileged(ctx context.Context) bool {
	user, isLocal := localUser(ctx)
	return isLocal && (user == "" || !requester.CallHasUserLimits(ctx))
}
