package admin

import (
	"context"
	"fmt"
	"io"

	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/wiring"
)

// New returns a client for a backend that has no node of its own. It shares the
// nodes, the token and the failover of c, and works until c is closed:
//
//	c, err := client.New(addresses, client.WithToken(hostKey), client.WithTLS(conf))
//	defer c.Close()
//	room, err := admin.New(c).EnsureRoom(ctx, admin.Room{Key: "order:1"})
//
// With one of chat.Options.HostKeys as the token, the client can do all that
// the application can. Only backups and changes of the servers or the feature
// level fail with [client.ErrNotAllowed]. With the session of an operator, it
// has the rights of that account. The nodes must serve chat.Node.RegisterAdmin.
func New(c *client.Client) *Client { return newClient(clientConn{c}) }

// clientConn carries calls over a client for users.
type clientConn struct{ client *client.Client }

func (c clientConn) Invoke(ctx context.Context, method string, req, resp any) error {
	return c.client.Invoke(ctx, method, req.(proto.Message), resp.(proto.Message))
}

func (clientConn) Backup(context.Context, io.Writer) error {
	return fmt.Errorf("%w: a backup needs the credentials of the nodes; use Dial", client.ErrNotAllowed)
}

func (clientConn) Close() error { return nil }

// bindLogin returns a context whose calls all act as the same user, even if the
// client that was passed to [New] logs in as another user between them.
func bindLogin(ctx context.Context, conn wiring.AdminConn) context.Context {
	if c, ok := conn.(clientConn); ok {
		return bindClientLogin(c.client, ctx)
	}
	return ctx
}
