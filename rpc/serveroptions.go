package rpc

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/limit"
	"example.com/chat/rpc/adminpb"
)

// unaryTimeout limits the time of a unary call, which includes the time until
// its request has arrived.
const unaryTimeout = time.Minute

// maxUnreadSchemaBytes limits the responses of the reflection service that
// clients have not read.
const maxUnreadSchemaBytes = 16 << 20

// All clients together can send reflectionRate requests per second to the
// reflection service, and reflectionBurst at once.
const reflectionRate, reflectionBurst = 100, 500

// callsPerYield is the average number of calls that the goroutine of a
// connection starts before it yields the processor. Otherwise the heartbeats of
// raft could wait behind thousands of new calls, until the leader loses its
// leadership.
const callsPerYield = 8

const (
	maxReceiveBytes = 1 << 20
	// streamWindow is the data that gRPC buffers for a stream, even after its
	// handler has returned. It is static, because a client can make a dynamic
	// window grow to 16 MiB. A smaller one would slow down tunnels and save
	// little: gRPC can add the size of a message to the window if the message
	// needs more than three quarters of it.
	streamWindow = maxReceiveBytes*4/3 + 1
	// connWindow limits no memory, because gRPC renews it as soon as data
	// arrives.
	connWindow = 16 << 20
)

// ServerOptions returns the options that chat.ServerOptions documents.
func ServerOptions() []grpc.ServerOption {
	l := callLimits{
		slowCalls: limit.NewSlowCalls(), unreadSchemas: limit.NewBudget[uint64](maxUnreadSchemaBytes, 0),
		reflections: rate.NewLimiter(reflectionRate, reflectionBurst),
	}
	return []grpc.ServerOption{
		grpc.ConnectionTimeout(3 * time.Second),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.MaxRecvMsgSize(maxReceiveBytes),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connWindow),
		grpc.MaxConcurrentStreams(256),
		// with TLS or LimitListener, an idle connection keeps its buffer
		grpc.ReadBufferSize(4 << 10),
		grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionIdle: 10 * time.Minute, Time: time.Minute}),
		grpc.InTapHandle(l.limitCall),
		grpc.ChainStreamInterceptor(l.limitStandardStream),
		grpc.ForceServerCodecV2(serverCodec{encoding.GetCodecV2(grpcproto.Name)}),
	}
}

// callLimits limit the calls of clients on one server, including those to the
// services of gRPC for health and reflection.
type callLimits struct {
	slowCalls     limit.SlowCalls
	unreadSchemas *limit.Budget[uint64]
	reflections   *rate.Limiter
}

// limitCall tracks a call, and sets the deadline of a unary one. A handler
// could not do that, because it cannot end the wait for a request.
func (l callLimits) limitCall(ctx context.Context, info *tap.Info) (context.Context, error) {
	from, _ := peer.FromContext(ctx) // each call has one
	if rand.N(callsPerYield) == 0 {
		limit.YieldConn(from.Addr)
	}
	transport := ctx // gRPC cancels it at the end of the call
	var cancel context.CancelFunc
	switch method := info.FullMethodName; {
	case unaryMethods[method]:
		ctx, cancel = context.WithTimeout(ctx, unaryTimeout)
	case strings.HasPrefix(method, "/chat.v1."), method == healthpb.Health_Watch_FullMethodName, isReflection(method):
		ctx, cancel = context.WithCancel(ctx)
	default:
		return ctx, nil
	}
	return l.slowCalls.Track(ctx, transport, from.Addr, cancel), nil
}

func isReflection(method string) bool { return strings.HasPrefix(method, "/grpc.reflection.") }

// limitStandardStream does for the streams of health and reflection what
// Service.wrapStream does for those of chat.v1.
func (l callLimits) limitStandardStream(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
	if info.FullMethod == healthpb.Health_Watch_FullMethodName {
		stream = trackedStream{stream}
	} else if isReflection(info.FullMethod) {
		stream = reflectionStream{newCountedStream(stream.Context(), stream, l.unreadSchemas), l.reflections}
	}
	return handle(srv, stream)
}

// reflectionStream is a stream that ends at a request above the rate.
type reflectionStream struct {
	grpc.ServerStream
	requests *rate.Limiter
}

func (s reflectionStream) RecvMsg(req any) error {
	err := receiveRequest(s.ServerStream.RecvMsg, req)
	if err == nil && !s.requests.Allow() {
		return status.Error(codes.ResourceExhausted, "too many requests for reflection; try again in a few seconds")
	}
	return err
}

// trackedStream is a stream with one request, which is no slow call after a
// small request has arrived.
type trackedStream struct{ grpc.ServerStream }

func (s trackedStream) RecvMsg(req any) error {
	err := receiveRequest(s.ServerStream.RecvMsg, req)
	untrackSmallRequest(s.Context(), req)
	return err
}

// untrackSmallRequest lets a call take any time if its request, which has
// arrived, needs little memory.
func untrackSmallRequest(ctx context.Context, req any) {
	if m, ok := req.(proto.Message); ok && proto.Size(m) <= smallMessageBytes {
		limit.UntrackCall(ctx)
	}
}

// unaryMethods contains the full names of the unary methods of chat.v1,
// chat.admin.v1 and grpc.health.v1.
var unaryMethods = func() map[string]bool {
	methods := map[string]bool{}
	for _, service := range append(slices.Clip(clientServices), &adminpb.AdminService_ServiceDesc, &healthpb.Health_ServiceDesc) {
		for _, m := range service.Methods {
			methods["/"+service.ServiceName+"/"+m.MethodName] = true
		}
	}
	return methods
}()
