// Package guard protects the servers of a node against untrusted clients.
// Anybody who reaches the port can open connections, send requests that never
// end or that need much memory once they are decoded, and leave responses
// unread. All this happens before a handler knows the caller, or after the
// handler has returned, so the rate limits and fair queues of accounts do not
// help.
//
//   - [connlimit.NewListener] limits the number of connections, and their share
//     of the CPUs and the memory.
//   - [ServerOptions] limits the calls of a gRPC server.
//   - [SlowCalls] limits requests that do not arrive completely.
//   - [ReceiveRequest] and [UnmarshalJSON] limit the content of requests.
//   - [Responses] limits responses that clients do not read.
//
// DESIGN.md lists each attack with its limit and its test.
package guard

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"golang.org/x/time/rate"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/grpc/tap"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/internal/base/connlimit"
)

const (
	// UnaryTimeout limits the duration of a unary call, including the time in
	// which its request arrives.
	UnaryTimeout = time.Minute

	// PingInterval is the time after which a silent client gets a ping, and
	// PingTimeout is the time that it then has to respond. A user who is online
	// gets no notifications, so their sum must stay well below a minute.
	PingInterval = 20 * time.Second
	PingTimeout  = 30 * time.Second

	// maxUnreadSchemaBytes limits the memory of the responses of the reflection
	// service that clients have not read.
	maxUnreadSchemaBytes = 16 << 20

	// All clients together may send reflectionRate requests per second to the
	// reflection service, and reflectionBurst requests in a burst.
	reflectionRate, reflectionBurst = 100, 500

	// callsPerYield is the average number of calls that the goroutine of a
	// connection starts before it yields the CPU. Without yielding, the
	// heartbeats of raft could wait behind thousands of new calls, until the
	// leader loses its leadership.
	callsPerYield = 8

	// maxReceiveBytes limits the size of a received message.
	maxReceiveBytes = 1 << 20

	// streamWindow is the number of bytes that gRPC buffers for a stream, even
	// after the handler of the stream has returned. The window is static,
	// because a client can make a dynamic window grow to 16 MiB. A smaller
	// window would slow down tunnels and save little: if a message needs more
	// than three quarters of the window, gRPC can add the size of the message
	// to the window.
	streamWindow = maxReceiveBytes*4/3 + 1

	// connWindow is the window of a whole connection. It limits no memory,
	// because gRPC renews this window as soon as data arrives.
	connWindow = 16 << 20
)

// ServerOptions returns the options that limit the connections and the calls of
// one gRPC server. DESIGN.md lists the limits.
func ServerOptions() []grpc.ServerOption {
	l := callLimits{
		unaryMethods:  listUnaryMethods(),
		slowCalls:     NewSlowCalls(),
		unreadSchemas: NewResponses(maxUnreadSchemaBytes, 0),
		reflections:   rate.NewLimiter(reflectionRate, reflectionBurst),
	}

	return []grpc.ServerOption{
		grpc.ConnectionTimeout(3 * time.Second),
		grpc.MaxHeaderListSize(16 << 10),
		grpc.MaxRecvMsgSize(maxReceiveBytes),
		grpc.StaticStreamWindowSize(streamWindow),
		grpc.StaticConnWindowSize(connWindow),
		grpc.MaxConcurrentStreams(256),
		// With TLS or NewListener, even an idle connection keeps its buffer.
		grpc.ReadBufferSize(4 << 10),
		grpc.KeepaliveParams(keepalive.ServerParameters{
			MaxConnectionIdle: 10 * time.Minute,
			Time:              PingInterval,
			Timeout:           PingTimeout,
		}),
		grpc.InTapHandle(l.limitCall),
		grpc.ChainStreamInterceptor(l.limitStandardStream),
		grpc.ForceServerCodecV2(serverCodec{}),
	}
}

// callLimits are the limits for the calls of clients on one server. They also
// apply to gRPC's standard services for health and reflection, but not to the
// services of the application.
type callLimits struct {
	unaryMethods  map[string]bool // by full name
	slowCalls     SlowCalls
	unreadSchemas *Responses
	reflections   *rate.Limiter
}

// limitCall runs when the header of a call has arrived. It tracks the call as a
// possible slow call, and sets the deadline of a unary call. A handler or an
// interceptor could not do that, because neither can end gRPC's wait for the
// request.
func (l callLimits) limitCall(ctx context.Context, info *tap.Info) (context.Context, error) {
	from, _ := peer.FromContext(ctx) // each call has one
	if rand.N(callsPerYield) == 0 {
		connlimit.Yield(from.LocalAddr)
	}

	transport := ctx // gRPC cancels it at the end of the call
	var cancel context.CancelFunc
	switch method := info.FullMethodName; {
	case l.unaryMethods[method]:
		ctx, cancel = context.WithTimeout(ctx, UnaryTimeout)
	case strings.HasPrefix(method, "/raftchat.v1."),
		method == healthpb.Health_Watch_FullMethodName, isReflection(method):
		ctx, cancel = context.WithCancel(ctx)
	default:
		return ctx, nil
	}
	return l.slowCalls.Track(ctx, transport, from.Addr, cancel), nil
}

func isReflection(method string) bool { return strings.HasPrefix(method, "/grpc.reflection.") }

// limitStandardStream is an interceptor that limits the requests and the
// responses of the streams for health and reflection. The handlers of
// raftchat.v1 apply these limits themselves.
func (l callLimits) limitStandardStream(
	srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	if info.FullMethod == healthpb.Health_Watch_FullMethodName {
		stream = trackedStream{stream}
	} else if isReflection(info.FullMethod) {
		stream = reflectionStream{l.unreadSchemas.CountStream(stream.Context(), 0, stream), l.reflections}
	}
	return handle(srv, stream)
}

// reflectionStream is a stream of the reflection service. It fails at the first
// request that exceeds the rate limit.
type reflectionStream struct {
	grpc.ServerStream
	requests *rate.Limiter
}

func (s reflectionStream) RecvMsg(req any) error {
	err := ReceiveRequest(s.ServerStream.RecvMsg, req)
	if err == nil && !s.requests.Allow() {
		return status.Error(codes.ResourceExhausted, "too many requests for reflection; try again in a few seconds")
	}
	return err
}

// trackedStream is a stream with a single request. If that request is small,
// the stream stops counting as a slow call when the request has arrived.
type trackedStream struct{ grpc.ServerStream }

func (s trackedStream) RecvMsg(req any) error {
	err := ReceiveRequest(s.ServerStream.RecvMsg, req)
	UntrackSmallRequest(s.Context(), req)
	return err
}

// listUnaryMethods returns the full names of the unary methods for clients,
// operators and health checks.
func listUnaryMethods() map[string]bool {
	names := map[string]bool{}
	addFile := func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				if m := service.Methods().Get(j); !m.IsStreamingClient() && !m.IsStreamingServer() {
					names[fmt.Sprintf("/%s/%s", service.FullName(), m.Name())] = true
				}
			}
		}
		return true
	}

	for _, schema := range []protoreflect.FullName{"raftchat.v1", "raftchat.admin.v1", "grpc.health.v1"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(schema, addFile)
	}
	return names
}
