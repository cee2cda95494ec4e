package hosttest

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/alecthomas/assert/v2"
	kratoslog "github.com/go-kratos/kratos/v2/log"
	kratoslogging "github.com/go-kratos/kratos/v2/middleware/logging"
	kratosgrpc "github.com/go-kratos/kratos/v2/transport/grpc"
	oldproto "github.com/golang/protobuf/proto"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/auth"
	"github.com/grpc-ecosystem/go-grpc-middleware/v2/interceptors/logging"
	vtcodec "github.com/planetscale/vtprotobuf/codec/grpc"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat"
	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// messageLog is the log of an application. It records values in each common
// format.
type messageLog struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *messageLog) Log(_ kratoslog.Level, values ...any) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range values {
		fmt.Fprintf(&l.text, "%T %+v\n", v, v)
		if m, ok := v.(proto.Message); ok {
			l.text.WriteString(protojson.Format(proto.Clone(m)))
			_ = json.NewEncoder(&l.text).Encode(m)
		}
	}
	return nil
}

func (l *messageLog) interceptors() (grpc.UnaryServerInterceptor, grpc.StreamServerInterceptor) {
	logger := logging.LoggerFunc(func(_ context.Context, _ logging.Level, _ string, values ...any) { _ = l.Log(0, values...) })
	payloads := logging.WithLogOnEvents(logging.PayloadReceived, logging.PayloadSent)
	return logging.UnaryServerInterceptor(logger, payloads), logging.StreamServerInterceptor(logger, payloads)
}

func (l *messageLog) check(t *testing.T, secrets []string, wanted ...string) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, secret := range secrets {
		if strings.Contains(l.text.String(), secret) {
			t.Errorf("the log has the secret %q", secret)
		}
	}
	for _, want := range wanted {
		if !strings.Contains(l.text.String(), want) {
			t.Errorf("the log lacks %s", want)
		}
	}
}

// newOrder returns a message of the application, which each codec accepts.
func newOrder(size int) proto.Message {
	return &grpccodec.Message{Message: wrapperspb.Bytes(make([]byte, size))}
}

// serveGRPC serves chat beside a service of the application, and checks that
// this service accepts more than chat's own port would.
func serveGRPC(t *testing.T, server *grpc.Server, node *chat.Node, l net.Listener) net.Listener {
	t.Helper()
	node.Register(server)
	server.RegisterService(&grpc.ServiceDesc{ServiceName: "shop.Shop", Methods: []grpc.MethodDesc{{
		MethodName: "Order",
		Handler: func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			return newOrder(0), decode(newOrder(0))
		},
	}}}, nil)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(server.Stop)

	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()))
	assert.NoError(t, err)
	assert.NoError(t, conn.Invoke(testContext(t), "/shop.Shop/Order", newOrder(2<<20), newOrder(0)))
	assert.NoError(t, conn.Close())
	return l
}

func TestKratos_Logging(t *testing.T) {
	t.Parallel()
	var log messageLog
	node := startNode(t, chat.Options{})
	l := listen(t)
	server := kratosgrpc.NewServer(kratosgrpc.Listener(l),
		kratosgrpc.Middleware(kratoslogging.Server(&log)), kratosgrpc.StreamMiddleware(kratoslogging.Server(&log)))
	_, err := server.Endpoint() // as its Start does
	assert.NoError(t, err)

	log.check(t, checkGRPC(t, node, serveGRPC(t, server.Server, node, l)), `name:"alice"`, `name:"invoice.txt"`)
}

func TestGRPCMiddleware_Logging(t *testing.T) {
	t.Parallel()
	var log messageLog
	var tapped atomic.Bool
	unary, stream := log.interceptors()
	node := startNode(t, chat.Options{Authorizer: func(_ context.Context, a chat.Action) error { return log.Log(0, a.Request) }})
	server := grpc.NewServer(grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream),
		grpc.InTapHandle(func(ctx context.Context, _ *tap.Info) (context.Context, error) {
			tapped.Store(true)
			return ctx, nil
		}))

	log.check(t, checkGRPC(t, node, serveGRPC(t, server, node, listen(t))), "*chatpb.LoginRequest", "*chatpb.LoginResponse")
	if !tapped.Load() {
		t.Error("the application's InTapHandle has not run")
	}
}

func TestGRPCMiddleware_Web(t *testing.T) {
	t.Parallel()
	var log messageLog
	o := chat.Options{Authenticator: asAlice, PublicDirectory: true}
	o.Web.UnaryInterceptor, o.Web.StreamInterceptor = log.interceptors()
	checkHTTP(t, serve(t, newMux(startNode(t, o).Handler("/chat/"))))
	log.check(t, []string{"?token="}, "*chatpb.BatchGetFileURLsResponse", "*chatpb.SubscribeRequest", "*chatpb.UploadFileRequest")
}

func TestGRPCMiddleware_Serve(t *testing.T) {
	t.Parallel()
	var log messageLog
	var o chat.Options
	o.Web.UnaryInterceptor, o.Web.StreamInterceptor = log.interceptors()
	node := startNode(t, o)
	l := listen(t)
	go func() { _ = node.Serve(l) }()
	log.check(t, checkGRPC(t, node, l), "*chatpb.LoginRequest", "*chatpb.SubscribeRequest", "*chatpb.UploadFileRequest")
}

// TestGRPCMiddleware_Auth: three nodes form a cluster through interceptors that
// demand a token, and know nothing about chat.
func TestGRPCMiddleware_Auth(t *testing.T) {
	type userKey struct{}
	authenticate := func(ctx context.Context) (context.Context, error) {
		user, err := auth.AuthFromMD(ctx, "bearer")
		return context.WithValue(ctx, userKey{}, user), err
	}

	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithLogin(client.WithToken),
			chattest.WithServer(func(*chat.Node) *grpc.Server {
				return grpc.NewServer(grpc.UnaryInterceptor(auth.UnaryServerInterceptor(authenticate)),
					grpc.StreamInterceptor(auth.StreamServerInterceptor(authenticate)))
			}),
			chattest.WithOptions(func(_ int, o *chat.Options) {
				o.PublicDirectory = true
				o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
					return chat.Identity{ID: ctx.Value(userKey{}).(string)}, nil
				}
			}))

		_, err := c.Client("alice").Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"})
		assert.NoError(t, err)
	})
}

// oldCodec asserts the message type of github.com/golang/protobuf.
type oldCodec struct{}

func (oldCodec) Name() string                  { return "proto" }
func (oldCodec) Marshal(v any) ([]byte, error) { return oldproto.Marshal(v.(oldproto.Message)) }
func (oldCodec) Unmarshal(data []byte, v any) error {
	return oldproto.Unmarshal(data, v.(oldproto.Message))
}

// TestCodec replaces the global codec, so it is not parallel.
func TestCodec(t *testing.T) {
	defer encoding.RegisterCodecV2(encoding.GetCodecV2("proto"))
	for name, codec := range map[string]encoding.Codec{"golang": oldCodec{}, "vtprotobuf": vtcodec.Codec{}} {
		encoding.RegisterCodec(codec)
		t.Run(name+"/Register", func(t *testing.T) {
			node := startNode(t, chat.Options{})
			checkGRPC(t, node, serveGRPC(t, grpc.NewServer(), node, listen(t)))
		})
		t.Run(name+"/Serve", func(t *testing.T) {
			node := startNode(t, chat.Options{})
			l := listen(t)
			go func() { _ = node.Serve(l) }()
			checkGRPC(t, node, l)
		})
		t.Run(name+"/cluster", func(t *testing.T) { synctest.Test(t, func(t *testing.T) { chattest.TestHost(t) }) })
	}
}

// TestForcedCodec: the strict codec of vtprotobuf is an option of one server,
// so the registry does not have it.
func TestForcedCodec(t *testing.T) {
	t.Parallel()
	var log messageLog
	unary, stream := log.interceptors()
	node := startNode(t, chat.Options{NodeID: "n1", Advertise: "n1.invalid:1", BootstrapExpect: 1, ClusterSecret: clusterSecret})
	l := serveGRPC(t, grpc.NewServer(grpc.ForceServerCodec(vtcodec.Codec{}),
		grpc.UnaryInterceptor(unary), grpc.StreamInterceptor(stream)), node, listen(t))

	c, err := admin.Dial(testContext(t), admin.Options{Addresses: []string{l.Addr().String()}, ClusterSecret: clusterSecret})
	assert.NoError(t, err)
	assert.NoError(t, c.Close())

	log.check(t, checkGRPC(t, node, l), "*chatpb.LoginResponse", "*chatpb.SubscribeResponse", `{"name":"invoice.txt"`)
}

// TestKratos_JSONCodec: the import of Kratos registers a codec that any client
// can select, and which would decode a request without our limits.
func TestKratos_JSONCodec(t *testing.T) {
	t.Parallel()
	l := serveGRPC(t, grpc.NewServer(), startNode(t, chat.Options{}), listen(t))
	conn, err := grpc.NewClient(l.Addr().String(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithDefaultCallOptions(grpc.CallContentSubtype("json")))
	assert.NoError(t, err)
	defer func() { _ = conn.Close() }()

	for _, method := range []string{"v1.MessageService/Send", "v1.EventService/Subscribe", "peer.v1.TunnelService/Tunnel"} {
		err := conn.Invoke(testContext(t), "/raftchat."+method, &emptypb.Empty{}, &emptypb.Empty{})
		if err == nil || !strings.Contains(err.Error(), "use application/grpc") {
			t.Errorf("%s: got %v", method, err)
		}
	}
	assert.NoError(t, conn.Invoke(testContext(t), "/shop.Shop/Order", newOrder(1), newOrder(0)))
}

// registerOwnSchema does what the generated code of the application would do.
var registerOwnSchema = sync.OnceValue(func() error {
	file, err := protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name:        new("chat/v1/message.proto"),
		Package:     new("chat.v1"),
		MessageType: []*descriptorpb.DescriptorProto{{Name: new("Message")}},
	}, nil)
	if err != nil {
		return err
	}
	return protoregistry.GlobalFiles.RegisterFile(file)
})

// TestOwnSchema: the application may have a message chat.v1.Message.
func TestOwnSchema(t *testing.T) { assert.NoError(t, registerOwnSchema()) }
