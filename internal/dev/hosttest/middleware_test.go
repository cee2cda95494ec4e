package hosttest

import (
	"context"
	"net/netip"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	middleware "github.com/grpc-ecosystem/go-grpc-middleware/v2"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/auth"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/logging"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/ratelimit"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/realip"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/recovery"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/validator"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding/gzip"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// everyTenth is a rate limit that rejects every tenth call.
type everyTenth struct{ calls atomic.Int32 }

func (l *everyTenth) Limit(context.Context) error {
	if l.calls.Add(1)%10 == 0 {
		return status.Error(codes.ResourceExhausted, "too many calls")
	}
	return nil
}

// beginResponse turns compression on, and sends a request ID.
func beginResponse(ctx context.Context) {
	// Both fail if the client has gone.
	_ = grpc.SetSendCompressor(ctx, gzip.Name)
	_ = grpc.SendHeader(ctx, metadata.Pairs("x-request-id", "1"))
}

func dropDetails(err error) error {
	return status.Error(status.Code(err), status.Convert(err).Message())
}

func ownUnary(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
	beginResponse(ctx)
	resp, err := next(ctx, req)
	return resp, dropDetails(err)
}

func ownStream(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	beginResponse(s.Context())
	return dropDetails(next(srv, middleware.WrapServerStream(s)))
}

// newStack returns a server with the interceptors of go-grpc-middleware, and
// with typical ones of an application.
func newStack(authenticate auth.AuthFunc) *grpc.Server {
	logger := logging.LoggerFunc(func(context.Context, logging.Level, string, ...any) {})
	proxies := realip.WithTrustedPeers([]netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")})
	limiter := new(everyTenth)
	return grpc.NewServer(
		grpc.ChainUnaryInterceptor(
			realip.UnaryServerInterceptorOpts(proxies),
			logging.UnaryServerInterceptor(logger),
			ratelimit.UnaryServerInterceptor(limiter),
			auth.UnaryServerInterceptor(authenticate),
			validator.UnaryServerInterceptor(),
			ownUnary,
			recovery.UnaryServerInterceptor(),
		),
		grpc.ChainStreamInterceptor(
			realip.StreamServerInterceptorOpts(proxies),
			logging.StreamServerInterceptor(logger),
			ratelimit.StreamServerInterceptor(limiter),
			auth.StreamServerInterceptor(authenticate),
			validator.StreamServerInterceptor(),
			ownStream,
			recovery.StreamServerInterceptor(),
		),
	)
}

// TestGRPCMiddleware_Stack runs a cluster, its users and a backend with a host
// key behind all these interceptors.
func TestGRPCMiddleware_Stack(t *testing.T) {
	type userKey struct{}
	users := map[string]bool{"user1": true, "user2": true, "user3": true}
	newServer := func(node *chat.Node) *grpc.Server {
		server := newStack(func(ctx context.Context) (context.Context, error) {
			if node.IsHostKeyCall(ctx) {
				return ctx, nil
			}
			user, err := auth.AuthFromMD(ctx, "bearer")
			if err != nil || !users[user] {
				return nil, status.Error(codes.Unauthenticated, "log in to the shop")
			}
			return context.WithValue(ctx, userKey{}, user), nil
		})
		node.RegisterAdmin(server)
		return server
	}
	opts := []chattest.Option{
		chattest.WithServer(newServer),
		chattest.WithLogin(client.WithToken),
		chattest.WithOptions(func(_ int, o *chat.Options) {
			o.HostKeys = []string{"the-host-key-of-the-test-has-32-bytes"}
			o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
				return chat.Identity{ID: ctx.Value(userKey{}).(string)}, nil
			}
		}),
	}

	synctest.Test(t, func(t *testing.T) {
		chattest.TestHost(t, opts...)

		_, err := chattest.New(t, 1, opts...).Client("user1").RoomByKey(t.Context(), "unknown")
		assert.IsError(t, err, client.ErrNoSuchRoom)
	})
}
