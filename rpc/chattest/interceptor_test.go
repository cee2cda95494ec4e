package chattest

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/stats"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/client"
)

// middleware is a unary and a stream interceptor in one.
type middleware func(ctx context.Context, next func(context.Context) error) error

func (m middleware) unary() grpc.ServerOption {
	return grpc.ChainUnaryInterceptor(func(
		ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler,
	) (resp any, err error) {
		err = m(ctx, func(ctx context.Context) error {
			resp, err = next(ctx, req)
			return err
		})
		return resp, err
	})
}

func (m middleware) stream() grpc.ServerOption { return grpc.ChainStreamInterceptor(m.interceptStream) }

func (m middleware) interceptStream(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	return m(s.Context(), func(ctx context.Context) error { return next(srv, streamWithContext{s, ctx}) })
}

func (m middleware) both() []grpc.ServerOption { return []grpc.ServerOption{m.unary(), m.stream()} }

type streamWithContext struct {
	grpc.ServerStream
	ctx context.Context
}

func (s streamWithContext) Context() context.Context { return s.ctx }

func changeContext(change func(context.Context) context.Context) middleware {
	return func(ctx context.Context, next func(context.Context) error) error { return next(change(ctx)) }
}

func changeErrors(change func(error) error) middleware {
	return func(ctx context.Context, next func(context.Context) error) error {
		if err := next(ctx); err != nil {
			return change(err)
		}
		return nil
	}
}

func timeout(d time.Duration) middleware {
	return func(ctx context.Context, next func(context.Context) error) error {
		ctx, cancel := context.WithTimeout(ctx, d)
		defer cancel()
		return next(ctx)
	}
}

var sendRequestID = changeContext(func(ctx context.Context) context.Context {
	// Both fail if the client has gone.
	_ = grpc.SetTrailer(ctx, metadata.Pairs("x-server", "shop"))
	_ = grpc.SendHeader(ctx, metadata.Pairs("x-request-id", "1"))
	return ctx
})

var rebuildErrors = changeErrors(func(err error) error {
	s := status.Convert(err)
	return status.Error(s.Code(), s.Message())
})

// payloadReader is a stats handler that tags contexts, and reads each message.
type payloadReader struct{}

func (payloadReader) TagConn(ctx context.Context, _ *stats.ConnTagInfo) context.Context { return ctx }
func (payloadReader) HandleConn(context.Context, stats.ConnStats)                       {}

func (r payloadReader) TagRPC(ctx context.Context, info *stats.RPCTagInfo) context.Context {
	return context.WithValue(ctx, r, info)
}

func (payloadReader) HandleRPC(_ context.Context, s stats.RPCStats) {
	if out, ok := s.(*stats.OutPayload); ok && out.Length < 1000 {
		_ = fmt.Sprint(out.Payload)
	}
}

func withServerOptions(opts ...grpc.ServerOption) Option {
	return WithServer(func(*chat.Node) *grpc.Server { return grpc.NewServer(opts...) })
}

// After an interceptor has sent the header, a change still succeeds, and the
// client still reads its own writes on a node that lags behind.
func TestInterceptor_SendsHeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 3, withServerOptions(sendRequestID.both()...))
		leader := c.Leader()
		follower := c.Others(leader)[0]
		ann := c.Client("ann", leader)
		c.WaitStable()

		c.Isolate(follower)
		room := must.Get(ann.CreateRoom(t.Context(), "lobby"))
		must.Do(ann.Prefer(follower.Addr))
		assert.Equal(t, "lobby", must.Get(ann.Room(t.Context(), room.ID)).Name)
	})
}

func TestInterceptor_RebuildsErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, 1, withServerOptions(rebuildErrors.both()...), WithOptions(func(_ int, o *chat.Options) {
			o.Web.StreamInterceptor = rebuildErrors.interceptStream
		}))
		ann := c.Client("ann")

		_, err := ann.JoinRoom(t.Context(), "unknown")
		assert.IsError(t, err, client.ErrNoSuchRoom)
		_, err = ann.Upload(t.Context(), strings.NewReader("file"), client.UploadOptions{RoomID: "r1"})
		assert.IsError(t, err, client.ErrNoSuchRoom)

		w := httptest.NewRecorder()
		c.Nodes[0].Handler("/").ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/events", nil))
		assert.Contains(t, w.Body.String(), `"UNAUTHENTICATED"`)
	})
}

func TestInterceptor_KeepsDetailsOfRejection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		want := client.ErrorDetails{Reason: "MUTED", Metadata: map[string]string{"until": "noon"}, RetryDelay: time.Minute}
		c := New(t, 1, withServerOptions(rebuildErrors.both()...), WithOptions(func(_ int, o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if strings.HasSuffix(a.Method, "/JoinRoom") || strings.HasSuffix(a.Method, "/Subscribe") {
					return chat.RejectWith("you are muted", want)
				}
				return nil
			}
		}))
		ann := c.Client("ann")

		_, joinErr := ann.JoinRoom(t.Context(), must.Get(ann.CreateRoom(t.Context(), "lobby")).Name)
		_, subscribeErr := ann.Subscribe(t.Context(), client.SubscribeOptions{})
		assert.Equal(t, want, client.DetailsOf(joinErr))
		assert.Equal(t, want, client.DetailsOf(subscribeErr))
	})
}

// An interceptor that replaces an error on purpose has the last word.
func TestInterceptor_ReplacesErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hide := changeErrors(func(error) error { return status.Error(codes.PermissionDenied, "hidden") })
		ann := New(t, 1, withServerOptions(hide.both()...)).Client("ann")

		_, joinErr := ann.JoinRoom(t.Context(), "unknown")
		_, uploadErr := ann.Upload(t.Context(), strings.NewReader("file"), client.UploadOptions{RoomID: "r1"})
		for _, err := range []error{joinErr, uploadErr} {
			assert.Contains(t, fmt.Sprint(err), "hidden")
			assert.NotIsError(t, err, client.ErrNoSuchRoom)
		}
	})
}

// Chat works on a server with all of these options together.
func TestHost_CommonOptions(t *testing.T) {
	wrapErrors := changeErrors(func(err error) error { return fmt.Errorf("shop: %w", err) })
	addMetadata := changeContext(func(ctx context.Context) context.Context {
		md, _ := metadata.FromIncomingContext(ctx)
		return metadata.NewIncomingContext(ctx, metadata.Join(md, metadata.Pairs("x-tenant", "1")))
	})

	opts := []grpc.ServerOption{
		timeout(2 * time.Second).unary(),
		grpc.StatsHandler(payloadReader{}),
		grpc.MaxRecvMsgSize(256 << 10),
		grpc.MaxSendMsgSize(2 << 20),
		grpc.MaxConcurrentStreams(16),
		grpc.MaxHeaderListSize(2 << 10),
		grpc.NumStreamWorkers(2),
		grpc.WaitForHandlers(true),
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Hour}),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle:     time.Second,
			MaxConnectionAge:      5 * time.Second,
			MaxConnectionAgeGrace: time.Second,
			Time:                  time.Second,
		}),
	}
	for _, m := range []middleware{sendRequestID, wrapErrors, rebuildErrors, addMetadata} {
		opts = append(opts, m.both()...)
	}
	synctest.Test(t, func(t *testing.T) { TestHost(t, withServerOptions(opts...)) })
}

// Each of these options breaks a part of chat, and TestHost names it.
func TestHost_ReportsServerOptions(t *testing.T) {
	heavy.Only(t)
	maskErrors := changeErrors(func(error) error { return status.Error(codes.Internal, "internal error") })
	flattenErrors := changeErrors(func(err error) error { return errors.New(err.Error()) })
	replaceContext := changeContext(func(ctx context.Context) context.Context {
		md, _ := metadata.FromIncomingContext(ctx)
		return metadata.NewIncomingContext(context.Background(), md)
	})
	drop := func(key string) middleware {
		return changeContext(func(ctx context.Context) context.Context {
			md, _ := metadata.FromIncomingContext(ctx)
			md.Delete(key)
			return metadata.NewIncomingContext(ctx, md)
		})
	}

	for name, tt := range map[string]struct {
		option grpc.ServerOption
		want   string
	}{
		"small requests":          {grpc.MaxRecvMsgSize(64 << 10), "grpc.MaxRecvMsgSize"},
		"tiny requests":           {grpc.MaxRecvMsgSize(100), "grpc.MaxRecvMsgSize"},
		"small responses":         {grpc.MaxSendMsgSize(1 << 20), "grpc.MaxSendMsgSize"},
		"few streams":             {grpc.MaxConcurrentStreams(2), "grpc.MaxConcurrentStreams"},
		"small headers":           {grpc.MaxHeaderListSize(512), "grpc.MaxHeaderListSize"},
		"masked errors":           {maskErrors.unary(), "changes the code"},
		"flattened errors":        {flattenErrors.unary(), "changes the code"},
		"masked stream errors":    {maskErrors.stream(), "changes the code"},
		"replaced context":        {replaceContext.unary(), "replaces the context"},
		"replaced stream context": {replaceContext.stream(), "replaces the context"},
		"detached stream":         {changeContext(context.WithoutCancel).stream(), "cancellation"},
		"dropped index":           {drop("chat-index").unary(), `"chat-index"`},
		"dropped token":           {drop("authorization").stream(), `"authorization"`},
		"stream timeout":          {timeout(30 * time.Second).stream(), "short timeout"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				assert.Contains(t, failuresOfHost(t, withServerOptions(tt.option)), tt.want)
			})
		})
	}
}
