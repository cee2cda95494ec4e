package admin_test

import (
	"context"
	"io"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// After a lost response, the client retries a call with an operation ID. It does
// not retry CreateToken, which would create a second token.
func TestDial_ResponseLost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := t.Context()
		c := chattest.New(t, 3)
		var losesNext atomic.Bool
		operator := must.Get(admin.Dial(ctx, admin.Options{
			Addresses:     []string{c.Leader().Addr},
			ClusterSecret: c.Leader().Options.ClusterSecret,
			Dial: func(ctx context.Context, addr string) (net.Conn, error) {
				conn, err := c.Dialer("operator")(ctx, addr)
				if err != nil {
					return nil, err
				}
				return lossyConn{conn, &losesNext}, nil
			},
		}))
		defer func() { must.Do(operator.Close()) }()

		loseResponse := func() {
			must.Get(operator.Status(ctx))
			time.Sleep(time.Second) // until all connections are open and quiet
			losesNext.Store(true)
		}

		loseResponse()
		_, err := operator.CreateAccount(ctx,
			&adminpb.CreateAccountRequest{Name: "ci", Kind: chatpb.AccountKind_ACCOUNT_KIND_BOT})
		assert.NoError(t, err)

		loseResponse()
		_, err = operator.CreateToken(ctx, &adminpb.CreateTokenRequest{User: "ci"})
		assert.IsError(t, err, client.ErrUnknownOutcome)
	})
}

// lossyConn breaks at the first data that arrives after losesNext is set.
type lossyConn struct {
	net.Conn
	losesNext *atomic.Bool
}

func (c lossyConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && c.losesNext.Swap(false) {
		return 0, io.ErrUnexpectedEOF
	}
	return n, err
}
