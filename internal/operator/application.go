package operator

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/unexported"
	"example.com/chat/rpc"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// Application connects the application to the services of its own node. Calls
// wait for the start of the node, and work until [Application.Stop]. It is safe
// for concurrent use.
type Application struct {
	reporter *Reporter

	mu     sync.Mutex       // guards server
	server *rpc.LocalServer // nil until the application needs it
}

var _ unexported.AdminConn = (*Application)(nil)

// NewApplication returns the Application of a node.
func NewApplication(r *Reporter) *Application { return &Application{reporter: r} }

// Client returns a client that acts as a user, and creates the user's account.
func (a *Application) Client(ctx context.Context, user string) (*client.Client, error) {
	server, err := a.awaitServer(ctx)
	if err != nil {
		return nil, err
	}
	shared := unexported.Client.(interface {
		WithStopCheck(func() error) client.Option
	})
	c, err := client.Dial(ctx, []string{"in-process:0"}, client.WithoutDiscovery(),
		client.WithPerRPCCredentials(tracing.LocalParent{}), shared.WithStopCheck(a.reporter.CheckStopped),
		client.WithDialer(func(ctx context.Context, _ string) (net.Conn, error) { return server.Dial(ctx, user) }))
	if err != nil {
		return nil, err
	}
	for _, err := range c.Rooms(client.WithConsistency(ctx, client.Local)) { // creates the account
		if err != nil {
			return nil, errors.Join(err, c.Close())
		}
		break
	}
	return c, nil
}

// Invoke implements [unexported.AdminConn].
func (a *Application) Invoke(ctx context.Context, method string, req, resp any) (err error) {
	var server *rpc.LocalServer
	switch {
	case wait.IsClosed(a.reporter.options.Closed):
		return chaterr.ErrClosed
	case method == adminpb.ClusterService_GetStatus_FullMethodName,
		method == adminpb.ClusterService_Diagnose_FullMethodName,
		method == adminpb.ClusterService_KeepServers_FullMethodName:
	// Operators need these methods when a node does not become ready.
	default:
		if server, err = a.awaitServer(ctx); err != nil {
			return err
		}
	}
	if found, err := a.reporter.Invoke(ctx, method, req, resp); found {
		return err
	}
	return server.Invoke(ctx, method, req, resp)
}

// Backup implements [unexported.AdminConn].
func (a *Application) Backup(ctx context.Context, w io.Writer) error {
	if err := a.reporter.AwaitStart(ctx); err != nil {
		return err
	}
	return a.reporter.options.Replica.Backup(ctx, w)
}

// Close does nothing, because all admin clients of a node share a.
func (a *Application) Close() error { return nil }

// Stop cancels all calls. Call it after [Options.Closed] was closed.
func (a *Application) Stop() {
	a.mu.Lock()
	server := a.server
	a.mu.Unlock()
	if server != nil {
		server.Close()
	}
}

// awaitServer waits for the start of the node, and returns the gRPC server for
// calls within the process.
func (a *Application) awaitServer(ctx context.Context) (*rpc.LocalServer, error) {
	if err := a.reporter.AwaitStart(ctx); err != nil {
		return nil, err
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	o := a.reporter.options
	if wait.IsClosed(o.Closed) {
		return nil, chaterr.ErrClosed
	}
	if a.server == nil {
		a.server = o.Service.NewLocalServer()
	}
	return a.server, nil
}
