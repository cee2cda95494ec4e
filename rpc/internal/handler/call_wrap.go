package handler

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/stack"
	"example.com/chat/internal/base/tracing"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// wrappingRegistrar registers services whose methods run inside handleCall, and
// only after their callers are authorized.
type wrappingRegistrar struct {
	registrar grpc.ServiceRegistrar
	service   *Service
	authorize authorizeFunc

	// admit rejects a unary call before its request is decoded. It may be nil.
	admit func(context.Context) error
}

// authorizeFunc checks the caller of a method, and returns the context for its
// handler. req is nil for a stream of requests.
type authorizeFunc func(ctx context.Context, method string, req any) (context.Context, error)

func (w wrappingRegistrar) RegisterService(d *grpc.ServiceDesc, impl any) {
	wrapped := *d
	wrapped.Methods = nil
	wrapped.Streams = nil
	for _, m := range d.Methods {
		wrapped.Methods = append(wrapped.Methods, w.service.wrapUnary(d.ServiceName, m, w))
	}
	for _, m := range d.Streams {
		wrapped.Streams = append(wrapped.Streams, w.service.wrapStream(d.ServiceName, m, w.authorize))
	}
	grpccodec.Adapt(w.registrar).RegisterService(&wrapped, impl)
}

// wrapUnary adds the steps that all unary methods have in common. The
// interceptor of the application runs around these steps.
func (s *Service) wrapUnary(service string, desc grpc.MethodDesc, w wrappingRegistrar) grpc.MethodDesc {
	intercept := func(
		ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
	) (resp any, err error) {
		start := time.Now()
		ctx, span := startSpan(ctx, info.FullMethod)
		defer func() {
			span.End(err)
			s.options.ObserveRequest(info.FullMethod, time.Since(start))
		}()

		stack.Grow()
		err = s.handleCall(ctx, info.FullMethod, func() error {
			ctx, err := w.authorize(ctx, info.FullMethod, req)
			if err != nil {
				return err
			}
			markAuthenticated(ctx)

			position := s.cursorBeforeRead(info.FullMethod)
			err = s.runWithRecover(info.FullMethod, func() (err error) { // a panic has an audit line too
				resp, err = s.runUnary(ctx, info.FullMethod, req, handle)
				return err
			})
			s.audit(ctx, info.FullMethod, req, err)
			if err != nil {
				s.pauseFailedCall(ctx, err)
				return s.retryIfHostUser(ctx, err)
			}

			s.sendPosition(ctx, position)
			return nil
		})
		return resp, err
	}

	handler := func(
		srv any, ctx context.Context, decode func(any) error, appInterceptor grpc.UnaryServerInterceptor,
	) (any, error) {
		err := checkDeadline(ctx)
		if err == nil && w.admit != nil {
			err = w.admit(ctx)
		}
		if err != nil {
			return nil, s.toStatus(fmt.Sprintf("/%s/%s", service, desc.MethodName), err)
		}

		chain := intercept
		if appInterceptor != nil {
			chain = func(
				ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
			) (any, error) {
				var own grpcerr.Original
				next := func(ctx context.Context, req any) (any, error) {
					resp, err := intercept(ctx, req, info, handle)
					return resp, own.Keep(err)
				}
				resp, err := interceptWithoutSecrets(ctx, appInterceptor, req, info, next)
				return resp, grpcerr.NameHostRejection(own.Restore(err))
			}
		}

		receive := func(req any) error {
			defer guard.UntrackSmallRequest(ctx, req)
			if _, ok := req.(*adminpb.ImportMessagesRequest); ok { // its caller is known to be trusted
				return decode(req)
			}
			return guard.ReceiveRequest(decode, req)
		}
		return desc.Handler(srv, ctx, receive, chain)
	}

	return grpc.MethodDesc{MethodName: desc.MethodName, Handler: handler}
}

// startSpan begins the span of a unary call. The methods that clients poll for
// the status have none.
func startSpan(ctx context.Context, method string) (context.Context, tracing.Span) {
	if !tracing.Enabled() || accessOf(method) == accessStatus {
		return ctx, tracing.Span{}
	}
	if _, ok := httpcall.From[httpcall.SocketCall](ctx); ok {
		return tracing.StartStreamCall(ctx, method)
	}
	if byApplication(ctx) {
		ctx = tracing.WithLocalParent(ctx)
	}
	return tracing.StartCall(ctx, method)
}

// runUnary runs the handler of a call whose caller is authorized.
func (s *Service) runUnary(ctx context.Context, method string, req any, handle grpc.UnaryHandler) (any, error) {
	if err := s.checkExpectedCluster(ctx, method); err != nil {
		return nil, err
	}

	cleanCall(ctx, req)
	ctx, err := s.authorizeByHook(ctx, method, req)
	if err != nil {
		return nil, err
	}

	resp, err := handle(ctx, req)
	if err == nil {
		err = s.newVisibility(ctx).omitHidden(ctx, resp)
	}
	if err == nil {
		err = s.countResponse(ctx, method, resp.(proto.Message))
	}
	if err != nil {
		return nil, s.hideNotMember(ctx, err)
	}
	return resp, nil
}

// handleCall runs the handler of a call and converts its error to a gRPC
// status. After Reject, it rejects all calls except those of status methods. A
// panic becomes an error too, because the process belongs to the application
// and must not crash.
func (s *Service) handleCall(ctx context.Context, method string, handle func() error) (err error) {
	s.closeConnIfStalled(ctx)
	if accessOf(method) != accessStatus {
		gate := s.gateOf(ctx)
		if err := gate.beginCall(); err != nil {
			return s.toStatus(method, err)
		}
		defer gate.endCall()
	}

	if err := s.runWithRecover(method, handle); err != nil {
		return s.toStatus(method, err)
	}
	return nil
}
