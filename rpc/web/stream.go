package web

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"time"

	"connectrpc.com/connect/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/internal/guard"
)

// prepareStream asks proxies not to buffer a response, and gives the handler
// time for the first message.
func prepareStream(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("X-Accel-Buffering", "no")
		w.Header().Set("Cache-Control", "no-store, no-transform")
		connectionFromContext(r.Context()).extendWriteDeadline()
		next.ServeHTTP(w, r)
	})
}

// pollTime is the duration of an event stream that a middleware buffers.
const pollTime = time.Second

// pollIfBuffered ends an event stream soon if it cannot be flushed, because the
// client then receives the events only at the end. The JavaScript client and
// EventSource continue at their cursor with a new request.
func pollIfBuffered(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)

		c := connectionFromContext(ctx)
		c.onBuffered = func() {
			wait := pollTime
			// At the deadline, http.TimeoutHandler discards the response.
			if end, ok := c.request.Context().Deadline(); ok && time.Until(end) > 0 {
				wait = min(wait, time.Until(end)/2)
			}
			timer := time.AfterFunc(wait, func() { cancel(errPollEnded) })
			context.AfterFunc(ctx, func() { timer.Stop() })
		}

		next.ServeHTTP(w, r.WithContext(ctx))
	})
}

var errPollEnded = fmt.Errorf("%w: a middleware of the application buffers this stream, because it has no working "+
	"Flush or Unwrap method; subscribe again with the last cursor", context.DeadlineExceeded)

func (s *serviceMux) streamHandler(path string, m grpc.StreamDesc, service any) http.Handler {
	return s.methodHandler(path, connect.StreamTypeServer, func(ctx context.Context, c *connectCall) error {
		t := &transportStream{method: path, header: c.ResponseHeader(), trailer: c.ResponseTrailer()}
		err := s.runStream(m, service, &serverStream{
			ServerTransportStream: t,
			ctx:                   c.newContext(ctx, t),
			request:               &c.request,
			send: func(m proto.Message) error {
				t.connection.extendWriteDeadline()
				return c.stream.Send(m)
			},
		})
		if err != nil {
			return convertError(err)
		}
		return nil
	})
}

// runStream calls the method with the interceptor of the application.
func (s *serviceMux) runStream(m grpc.StreamDesc, service any, stream callStream) error {
	if s.options.StreamInterceptor == nil {
		return m.Handler(service, stream)
	}

	info := &grpc.StreamServerInfo{
		FullMethod:     stream.Method(),
		IsClientStream: m.ClientStreams,
		IsServerStream: m.ServerStreams,
	}
	return grpcerr.NameHostRejection(s.options.interceptStream(service, stream, info, m.Handler))
}

// interceptStream runs the StreamInterceptor. Methods wrap their requests to
// limit the content, which would hide the generated types from the interceptor.
// So the wrapper is removed on one side of it, and added again on the other.
func (o Options) interceptStream(
	service any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler,
) error {
	var own grpcerr.Original
	err := o.StreamInterceptor(service, limitingStream{stream}, info, func(service any, s grpc.ServerStream) error {
		return own.Keep(handle(service, unwrappingStream{s}))
	})
	return own.Restore(err)
}

type limitingStream struct{ grpc.ServerStream }

func (s limitingStream) RecvMsg(m any) error { return guard.ReceiveRequest(s.ServerStream.RecvMsg, m) }

type unwrappingStream struct{ grpc.ServerStream }

func (s unwrappingStream) RecvMsg(m any) error { return s.ServerStream.RecvMsg(unwrapMessage(m)) }

func unwrapMessage(m any) proto.Message { return m.(proto.Message).ProtoReflect().Interface() }

// callStream is a stream that knows the full name of its method.
type callStream interface {
	grpc.ServerStream
	Method() string
}

// serverStream is a grpc.ServerStream with one request.
type serverStream struct {
	grpc.ServerTransportStream
	ctx     context.Context
	request *message // nil after RecvMsg
	send    func(proto.Message) error
}

var _ grpc.ServerStream = (*serverStream)(nil)

func (s *serverStream) Context() context.Context { return s.ctx }

// SetTrailer drops the error of the transport, which is always nil.
func (s *serverStream) SetTrailer(md metadata.MD) { _ = s.ServerTransportStream.SetTrailer(md) }

func (s *serverStream) RecvMsg(m any) error {
	if s.request == nil {
		return io.EOF
	}
	request := s.request
	s.request = nil
	return request.decode(s.ctx, m)
}

// SendMsg returns a status if the write fails, as gRPC does. It is normal that
// clients disconnect, but the node would log any error that is not a status.
func (s *serverStream) SendMsg(m any) error {
	if err := s.send(m.(proto.Message)); err != nil {
		return status.Errorf(codes.Unavailable, "send a message: %v", err)
	}
	return nil
}
