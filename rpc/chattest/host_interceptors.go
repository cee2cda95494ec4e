package chattest

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// minStreamTimeout is the shortest timeout that an interceptor may give a
// stream. Each timeout interrupts raft, and an upload cannot outlast it.
const minStreamTimeout = 5 * time.Minute

// inspector finds out what the interceptors of an application do to chat's
// calls. Their effects, such as a stale read, would be rare and hard to explain.
type inspector struct {
	mu       sync.Mutex      // guards mistakes
	mistakes map[string]bool // by their text
}

func (in *inspector) record(format string, args ...any) error {
	err := fmt.Errorf(format, args...)
	in.mu.Lock()
	defer in.mu.Unlock()
	in.mistakes[err.Error()] = true
	return err
}

// report fails the test for each recorded mistake.
func (in *inspector) report(t testing.TB) {
	t.Helper()
	in.mu.Lock()
	defer in.mu.Unlock()
	for _, text := range slices.Sorted(maps.Keys(in.mistakes)) {
		t.Errorf("chattest: %s", text)
	}
}

// register adds the services of a node to its server, under inspection.
func (in *inspector) register(n *Node) {
	n.Register(inspectingRegistrar{in, n.server, n.Options.Authenticator == nil})
	registerLimitService(n.server)
}

type inspectingRegistrar struct {
	*inspector
	server       *grpc.Server
	usesSessions bool
}

func (r inspectingRegistrar) RegisterService(d *grpc.ServiceDesc, impl any) {
	inspected := *d
	inspected.Methods = slices.Clone(d.Methods)
	for i, m := range d.Methods {
		inspected.Methods[i].Handler = func(
			srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor,
		) (any, error) {
			if intercept != nil {
				intercept = r.inspectUnary(intercept)
			}
			return m.Handler(srv, ctx, decode, intercept)
		}
	}

	inspected.Streams = slices.Clone(d.Streams)
	for i, m := range d.Streams {
		inspected.Streams[i].Handler = func(srv any, s grpc.ServerStream) error {
			if err := r.inspectStream(s.Context()); err != nil {
				return err
			}
			return m.Handler(srv, s)
		}
	}
	r.server.RegisterService(&inspected, impl)
}

// inspectUnary compares a call on both sides of the interceptors.
func (r inspectingRegistrar) inspectUnary(intercept grpc.UnaryServerInterceptor) grpc.UnaryServerInterceptor {
	return func(original context.Context, req any, info *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
		results := make(chan error, 1) // an interceptor with a timeout may leave next running
		resp, err := intercept(original, req, info, func(ctx context.Context, req any) (any, error) {
			_ = r.inspectContext(ctx, original) // the call can continue
			resp, err := next(ctx, req)
			if len(results) == 0 && ctx.Err() == nil {
				results <- err
			}
			return resp, err
		})

		if len(results) > 0 {
			if own := <-results; grpcerr.Reason(own) != "" && status.Code(err) != status.Code(own) {
				_ = r.record("a unary %s", changedCode)
			}
		}
		return resp, err
	}
}

const changedCode = "interceptor changes the code of chat's errors, so clients cannot tell what has happened; " +
	"let it keep the code of each gRPC status"

// inspectStream returns an error if the context of a stream is not usable. Such
// a stream must not run, because its goroutines might never exit.
func (r inspectingRegistrar) inspectStream(ctx context.Context) error {
	original := ctx
	if s, ok := grpc.ServerTransportStreamFromContext(ctx).(interface{ Context() context.Context }); ok {
		original = s.Context()
	}
	if err := r.inspectContext(ctx, original); err != nil {
		return err
	}
	if ctx.Done() == nil {
		return r.record("a stream interceptor removes the cancellation from the context, so streams outlive their clients")
	}

	_, isFromClient := original.Deadline()
	deadline, hasDeadline := ctx.Deadline()
	timeout := time.Until(deadline).Round(10 * time.Second) // some of it has passed
	if hasDeadline && !isFromClient && timeout < minStreamTimeout {
		_ = r.record("a stream interceptor sets a short timeout, which interrupts uploads and the connections between nodes; "+
			"exempt chat's streams, or allow at least %v", minStreamTimeout)
	}
	return nil
}

// inspectContext returns an error if the interceptors have not derived ctx from
// the original context. It also records the metadata that they have removed.
func (r inspectingRegistrar) inspectContext(ctx, original context.Context) error {
	if grpc.ServerTransportStreamFromContext(ctx) == nil {
		return r.record("an interceptor replaces the context of a call; let it derive the new context from that of the call")
	}

	received, _ := metadata.FromIncomingContext(original)
	for key := range received {
		isNeeded := strings.HasPrefix(key, "chat-") || (key == "authorization" && r.usesSessions)
		if isNeeded && len(metadata.ValueFromIncomingContext(ctx, key)) == 0 {
			_ = r.record("an interceptor removes the metadata %q, which chat needs; let it pass", key)
		}
	}
	return nil
}

// checkErrors causes an error in a unary call and in a stream. The inspector
// sees only the first one, because stream interceptors run outside of it.
func checkErrors(c *Cluster, cl *client.Client) {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), limitTimeout)
	defer cancel()
	_, _ = cl.Room(ctx, "r1") // no such room

	ctx, cancel = context.WithTimeout(c.t.Context(), limitTimeout)
	defer cancel()
	download, err := cl.Download(ctx, "not a file")
	if err == nil {
		_ = download.Close()
	}
	isFromChat := grpcerr.Reason(err) != ""
	isForbidden := status.Code(err) == codes.PermissionDenied
	if !isFromChat && !isForbidden {
		c.t.Errorf("chattest: the download of an unknown file returns %v, without a reason. Probably a stream %s", err, changedCode)
	}
}

// checkHostKey calls with a host key, if the server offers the services for it.
func checkHostKey(c *Cluster) {
	c.t.Helper()
	n := c.Nodes[0]
	_, isOffered := n.server.GetServiceInfo()[adminpb.HostService_ServiceDesc.ServiceName]
	if !isOffered {
		return
	}

	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	backend := admin.New(c.dialWithOptions(nil, client.WithToken(n.Options.HostKeys[0])))
	if _, err := backend.EnsureRoom(ctx, admin.Room{Key: "chattest"}); err != nil {
		c.t.Errorf("chattest: call with a host key: %v\n"+
			"Check that the interceptors of the server accept such calls (chat.Node.IsHostKeyCall).", err)
	}
}
