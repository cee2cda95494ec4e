package chattest

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/client"
)

// TestHost_Default runs TestHost with a server without options, inside and
// outside a bubble.
func TestHost_Default(t *testing.T) {
	t.Run("bubble", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { TestHost(t) }) })
	t.Run("real time", func(t *testing.T) {
		heavy.Only(t)
		TestHost(t)
	})
}

// TestHost_Interceptors runs TestHost with an interceptor and small limits.
func TestHost_Interceptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		TestHost(t, WithServer(func(*chat.Node) *grpc.Server {
			return grpc.NewServer(
				grpc.MaxRecvMsgSize(256<<10),
				grpc.MaxConcurrentStreams(50),
				grpc.ChainStreamInterceptor(newPeerInterceptor(false)),
			)
		}))
	})
}

// The interceptors of an application may reject all calls without credentials,
// except those that return credentials. Clients must still connect, and
// discover all nodes once they have credentials.
func TestHost_RejectsAnonymous(t *testing.T) {
	heavy.OrRace(t)
	for name, opts := range map[string][]Option{
		"passwords": nil,
		"host users": {
			WithOptions(func(_ int, o *chat.Options) {
				o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
					user, _ := strings.CutPrefix(authorization(ctx), "Bearer token of ")
					return chat.Identity{ID: user}, nil
				}
			}),
			WithLogin(func(user string) client.Option { return client.WithToken("token of " + user) }),
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				opts := append(opts, WithServer(func(*chat.Node) *grpc.Server {
					return grpc.NewServer(grpc.UnaryInterceptor(rejectAnonymousCall), grpc.StreamInterceptor(rejectAnonymousStream))
				}))
				TestHost(t, opts...)

				c := New(t, 3, opts...)
				if got := c.Client("alice", c.Nodes[0]).Endpoints(); len(got) != 3 {
					t.Errorf("a client with the address of one node has discovered %q, want three nodes", got)
				}
			})
		})
	}
}

func rejectAnonymousCall(ctx context.Context, req any, i *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	getsToken := strings.HasSuffix(i.FullMethod, "/Register") || strings.HasSuffix(i.FullMethod, "/Login")
	if authorization(ctx) == "" && !getsToken {
		return nil, status.Error(codes.Unauthenticated, "credentials are missing")
	}
	return handle(ctx, req)
}

func rejectAnonymousStream(srv any, s grpc.ServerStream, i *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if authorization(s.Context()) == "" && !chat.IsPeerMethod(i.FullMethod) {
		return status.Error(codes.PermissionDenied, "credentials are missing")
	}
	return handle(srv, s)
}

func authorization(ctx context.Context) string {
	return strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
}

// newPeerInterceptor returns an interceptor that accepts all streams, except
// those of other nodes if rejectPeers is set.
func newPeerInterceptor(rejectPeers bool) grpc.StreamServerInterceptor {
	return func(srv any, s grpc.ServerStream, i *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
		if chat.IsPeerMethod(i.FullMethod) && rejectPeers {
			return status.Error(codes.PermissionDenied, "peers are rejected")
		}
		return handle(srv, s)
	}
}

// failingTB records the failures of a test. Fatal and Fatalf panic to end the
// test.
type failingTB struct {
	testing.TB
	failures string
}

func (f *failingTB) Helper() {}
func (f *failingTB) Errorf(format string, args ...any) {
	f.failures += fmt.Sprintf(format, args...) + "\n"
}
func (f *failingTB) Error(args ...any) { f.failures += fmt.Sprintln(args...) }

func (f *failingTB) Fatal(args ...any) {
	f.Error(args...)
	panic(f)
}

func (f *failingTB) Fatalf(format string, args ...any) {
	f.Errorf(format, args...)
	panic(f)
}

// failuresOfHost returns what TestHost reports.
func failuresOfHost(t *testing.T, opts ...Option) (failures string) {
	f := &failingTB{TB: t}
	defer func() {
		if p := recover(); p != nil && p != any(f) {
			panic(p)
		}
		failures = f.failures
	}()
	TestHost(f, opts...)
	return ""
}

// TestHost must report each of these mistakes of an application, in words that
// name the cause.
func TestHost_ReportsMistakes(t *testing.T) {
	heavy.Only(t)
	for name, tt := range map[string]struct {
		opts []Option
		want string
	}{
		"interceptors that reject peers": {[]Option{WithServer(func(*chat.Node) *grpc.Server {
			return grpc.NewServer(grpc.StreamInterceptor(newPeerInterceptor(true)))
		})}, "chat.IsPeerMethod"},
		"an authenticator that accepts all callers": {[]Option{WithOptions(func(_ int, o *chat.Options) {
			o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{ID: "somebody"}, nil }
		}), WithLogin(func(string) client.Option { return client.WithToken("x") })}, "without credentials can list rooms"},
		"printing": {[]Option{WithServer(func(*chat.Node) *grpc.Server {
			fmt.Println("starting the server")
			return grpc.NewServer()
		})}, "starting the server"},
		"changing the environment": {[]Option{WithServer(func(*chat.Node) *grpc.Server {
			_ = os.Setenv("CHAT_TEST_HOST", "1") // undone below
			return grpc.NewServer()
		})}, "CHAT_TEST_HOST=1"},
	} {
		t.Run(name, func(t *testing.T) {
			defer func() { _ = os.Unsetenv("CHAT_TEST_HOST") }() // never fails
			synctest.Test(t, func(t *testing.T) {
				if got := failuresOfHost(t, tt.opts...); !strings.Contains(got, tt.want) {
					t.Errorf("got failures %q, want one with %q", got, tt.want)
				}
			})
		})
	}
}
