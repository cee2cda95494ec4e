package client_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

var hello = client.Draft{Text: "hello"}

const (
	password = "correct horse"
	hostKey  = "the-key-of-the-backend-0123456789abcdef"
)

// realNode is a cluster of one node, in which ann is logged in and has a room.
type realNode struct {
	*chattest.Cluster
	ann   *client.Client
	room  string
	fault atomic.Pointer[fault]
}

// fault replaces the handler of a call. handle runs the real handler.
type fault func(ctx context.Context, method string, handle func() error) error

var errLost = status.Error(codes.Unavailable, "lost")

// runWithNode runs a test in fake time.
func runWithNode(t *testing.T, test func(t *testing.T, n *realNode)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		n := &realNode{}
		n.Cluster = chattest.New(t, 1, chattest.WithServer(n.newServer), chattest.WithClient(client.WithoutDiscovery()),
			chattest.WithOptions(func(_ int, o *chat.Options) { o.HostKeys = []string{hostKey} }))

		n.ann = n.Dial()
		must.Get(n.ann.Register(t.Context(), "ann", password))
		must.Get(n.ann.Register(t.Context(), "bob", password))
		must.Get(n.ann.Login(t.Context(), "ann", password))
		n.room = must.Get(n.ann.CreatePrivateRoom(t.Context(), "room")).ID
		test(t, n)
	})
}

func (n *realNode) newServer(node *chat.Node) *grpc.Server {
	unary := func(ctx context.Context, req any, info *grpc.UnaryServerInfo, h grpc.UnaryHandler) (resp any, err error) {
		err = n.intercept(ctx, info.FullMethod, func() error {
			resp, err = h(ctx, req)
			return err
		})
		return resp, err
	}
	stream := func(service any, s grpc.ServerStream, info *grpc.StreamServerInfo, h grpc.StreamHandler) error {
		return n.intercept(s.Context(), info.FullMethod, func() error { return h(service, s) })
	}

	server := grpc.NewServer(grpc.MaxRecvMsgSize(1<<20), grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream))
	node.RegisterAdmin(server)
	return server
}

// backend returns a client with a host key.
func (n *realNode) backend(t *testing.T) *admin.Client {
	t.Helper()
	c := must.Get(client.Dial(t.Context(), n.ann.Endpoints(),
		client.WithToken(hostKey), client.WithDialer(n.Dialer("client")), client.WithoutDiscovery()))
	t.Cleanup(func() { must.Do(c.Close()) })
	return admin.New(c)
}

func (n *realNode) setFault(f fault) { n.fault.Store(&f) }

func (n *realNode) intercept(ctx context.Context, method string, handle func() error) error {
	if f := n.fault.Load(); f != nil {
		return (*f)(ctx, method, handle)
	}
	return handle()
}

// localClient returns a client within the process of the node.
func (n *realNode) localClient(t *testing.T) *client.Client {
	t.Helper()
	c := must.Get(n.Leader().Client(t.Context(), "shop"))
	t.Cleanup(func() { must.Do(c.Close()) })
	return c
}

func errorOf[T any](_ T, err error) error { return err }
