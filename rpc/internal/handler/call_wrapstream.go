package handler

import (
	"errors"
	"fmt"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/stack"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// serversKey is the key of the trailer metadata with the addresses of the
// servers. EventService in raftchat.v1 documents it.
const serversKey = "chat-servers"

func (s *Service) wrapStream(service string, desc grpc.StreamDesc, authorize authorizeFunc) grpc.StreamDesc {
	method := fmt.Sprintf("/%s/%s", service, desc.StreamName)
	handle := desc.Handler
	desc.Handler = func(srv any, stream grpc.ServerStream) error {
		if !desc.ClientStreams { // an idle Connect stream would keep the large stack
			stack.Grow()
		}
		err := s.handleCall(stream.Context(), method, func() error {
			authorizeStream := func(req any) (grpc.ServerStream, error) {
				ctx, err := authorize(stream.Context(), method, req)
				if err != nil {
					return nil, err
				}
				markAuthenticated(ctx)
				s.audit(ctx, method, nil, nil)
				return s.responses.CountStream(ctx, callerFromContext(ctx).Account, stream), nil
			}

			var wrapped grpc.ServerStream = &singleRequestStream{stream, authorizeStream}
			if desc.ClientStreams {
				authorized, err := authorizeStream(nil)
				if err != nil {
					return err
				}
				wrapped = requestStream{authorized}
			}

			err := handle(srv, wrapped)
			mustMove := errors.Is(err, chaterr.ErrDraining) || errors.Is(err, chaterr.ErrNodeRemoved)
			if mustMove && s.trailerListsServers(wrapped.Context()) {
				s.setServersTrailer(stream)
			}
			return s.hideNotMember(wrapped.Context(), err)
		})

		if _, isHTTP := httpcall.From[httpcall.HTTPCall](stream.Context()); err != nil && !isHTTP {
			stream.SetTrailer(grpcerr.ToTrailer(err))
		}
		return err
	}
	return desc
}

// setServersTrailer sends the addresses of the servers to a client whose stream
// ends, so that the client knows where to continue. The client may know only
// servers that have left the cluster, and may have no time to call GetStatus
// before this node stops. The servers that are alive come first, because the
// client tries new addresses in this order.
func (s *Service) setServersTrailer(stream grpc.ServerStream) {
	var alive, down []string
	for _, server := range s.options.Status().Servers {
		switch {
		case server.Address == "":
		case nodeinfo.IsURL(server.Address): // gRPC clients cannot dial a URL
		case server.Alive:
			alive = append(alive, server.Address)
		default:
			down = append(down, server.Address)
		}
	}

	trailer := metadata.MD{}
	trailer.Append(serversKey, append(alive, down...)...)
	stream.SetTrailer(trailer)
}

// requestStream decodes the requests of a stream with [guard.ReceiveRequest].
type requestStream struct{ grpc.ServerStream }

func (s requestStream) RecvMsg(req any) error {
	return guard.ReceiveRequest(s.ServerStream.RecvMsg, req)
}

// singleRequestStream is a stream with one request, which the generated code
// receives before it calls the handler. The stream authorizes its caller after
// that, as a unary call does. Otherwise the time of the Authenticator would
// make it a slow call, and most clients of a failed node would be rejected.
type singleRequestStream struct {
	grpc.ServerStream
	authorize func(req any) (grpc.ServerStream, error)
}

func (s *singleRequestStream) RecvMsg(req any) error {
	if err := guard.ReceiveRequest(s.ServerStream.RecvMsg, req); err != nil {
		return err
	}
	guard.UntrackSmallRequest(s.Context(), req)

	authorized, err := s.authorize(req)
	if err != nil {
		return err
	}
	s.ServerStream = authorized
	guard.UntrackCall(s.Context()) // the limits for the streams of an account apply instead
	return nil
}
