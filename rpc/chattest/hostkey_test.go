package chattest

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

const hostKey = "the-host-key-of-the-test-has-32-bytes"

var withHostKey = WithOptions(func(_ int, o *chat.Options) { o.HostKeys = []string{hostKey} })

// An interceptor knows only the tokens of users. TestHost fails unless that
// interceptor lets the host key through.
func TestHost_HostKey(t *testing.T) {
	heavy.OrRace(t)
	for _, acceptsKey := range []bool{true, false} {
		newServer := func(n *chat.Node) *grpc.Server {
			var authenticate middleware = func(ctx context.Context, next func(context.Context) error) error {
				isUser := len(authorization(ctx)) == len("Bearer user1")
				if isUser || (acceptsKey && n.IsHostKeyCall(ctx)) {
					return next(ctx)
				}
				return status.Error(codes.Unauthenticated, "unknown token")
			}
			server := grpc.NewServer(authenticate.unary())
			n.RegisterAdmin(server)
			return server
		}
		withUsers := WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
				return chat.Identity{ID: strings.TrimPrefix(authorization(ctx), "Bearer ")}, nil
			}
		})

		synctest.Test(t, func(t *testing.T) {
			failures := failuresOfHost(t, WithServer(newServer), withHostKey, withUsers, WithLogin(client.WithToken))
			if acceptsKey {
				assert.Equal(t, "", failures)
			} else {
				assert.Contains(t, failures, "IsHostKeyCall")
			}
		})
	}
}

// namedCall is the transport of a call of a method.
type namedCall struct {
	grpc.ServerTransportStream
	method string
}

func (c namedCall) Method() string { return c.method }

func TestNode_IsHostKeyCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := New(t, 1, withHostKey).Nodes[0]
		isAccepted := func(method, token string) bool {
			ctx := metadata.NewIncomingContext(t.Context(), metadata.Pairs("authorization", "Bearer "+token))
			return n.IsHostKeyCall(grpc.NewContextWithServerTransportStream(ctx, namedCall{method: method}))
		}

		assert.True(t, isAccepted(adminpb.HostService_Post_FullMethodName, hostKey))
		assert.False(t, isAccepted(adminpb.HostService_Post_FullMethodName, hostKey+"x"))
		assert.False(t, isAccepted("/shop.Shop/Refund", hostKey))
		assert.False(t, n.IsHostKeyCall(t.Context()))
	})
}
