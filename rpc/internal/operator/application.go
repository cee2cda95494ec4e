package operator

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/handler"
	"example.com/chat/rpc/internal/wiring"
)

// Application connects the application to the services of its own node. Calls
// wait for the start of the node, and work until [Application.Stop]. It is safe
// for concurrent use.
type Application struct {
	reporter *Reporter

	mu     sync.Mutex           // guards server
	server *handler.LocalServer // nil until the application needs it
}

var (
	newAdminClient = wiring.NewAdminClient.(func(wiring.AdminConn) *admin.Client)
	withStopCheck  = wiring.WithStopCheck.(func(func() error) client.Option)
)

// NewApplication returns the Application of a node.
func NewApplication(r *Reporter) *Application { return &Application{reporter: r} }

// Admin returns a client with all rights.
func (a *Application) Admin() *admin.Client { return newAdminClient(a) }

// Client returns a client that acts as a user, and creates the user's account.
func (a *Application) Client(ctx context.Context, user string) (*client.Client, error) {
	server, err := a.awaitServer(ctx)
	if err != nil {
		return nil, chaterr.WithContext(ctx, err)
	}

	c, err := client.Dial(ctx, []string{"in-process:0"}, client.WithoutDiscovery(),
		client.WithPerRPCCredentials(tracing.LocalParent{}), withStopCheck(a.reporter.CheckStopped),
		client.WithClock(a.reporter.options.Machine.Replica.Now),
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

// Invoke implements [wiring.AdminConn].
func (a *Application) Invoke(ctx context.Context, method string, req, resp any) (err error) {
	var server *handler.LocalServer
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

// ClusterTime gives package admin the time for operation IDs.
func (a *Application) ClusterTime(ctx context.Context) time.Time {
	_ = a.reporter.AwaitStart(ctx) // the call with this ID gets the same error
	return a.reporter.options.Machine.Replica.Now()
}

// Backup implements [wiring.AdminConn].
func (a *Application) Backup(ctx context.Context, w io.Writer) error {
	if err := a.reporter.AwaitStart(ctx); err != nil {
		return err
	}
	return a.reporter.options.Machine.Replica.Backup(ctx, w)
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
func (a *Application) awaitServer(ctx context.Context) (*handler.LocalServer, error) {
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
		a.server = a.reporter.handlers.NewLocalServer()
	}
	return a.server, nil
}
