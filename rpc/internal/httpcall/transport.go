// Package httpcall has what the gRPC handlers and the transports of package web
// need from each other beyond the interfaces of gRPC. Neither package imports
// the other one.
package httpcall

import (
	"context"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/types/known/durationpb"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// HTTPCall is the [grpc.ServerTransportStream] of a call over HTTP or on a
// WebSocket. Unlike gRPC, these transports queue no frames: a frame needs no
// more memory when SendMsg has returned.
type HTTPCall interface {
	// CloseConnection makes the client open a new connection for later calls.
	// Call it before the response begins.
	CloseConnection()
}

// SocketCall is the [grpc.ServerTransportStream] of a call on a WebSocket.
type SocketCall interface {
	HTTPCall

	// MarkAuthenticated tells the socket that it belongs to a user. A socket
	// without authenticated calls is closed.
	MarkAuthenticated()

	// IsAbandoned reports whether the client has canceled the call. The end of
	// the socket is no such case: a page makes its last calls while it closes.
	IsAbandoned() bool

	// Silence returns the time since the last frame of the client, such as a
	// request or a pong.
	Silence() time.Duration

	// Detach lets a stream continue after its handler has returned nil, so that
	// an idle stream needs no goroutine. The stream lasts until end is called
	// with its status. Detach returns nil if an interceptor of the application
	// waits for the handler, which must then run until the stream ends.
	Detach() (end func(error))
}

// BlockingCall is the [grpc.ServerTransportStream] of a call over HTTP, whose
// handler must not return while RecvMsg or SendMsg is running.
type BlockingCall interface {
	HTTPCall

	// Interrupt makes a stream or a file transfer fail, also if it is blocked.
	// It has no effect after the call has ended.
	Interrupt()
}

// FileFrameBytes is the size of the parts in which files pass through a node.
const FileFrameBytes = 64 << 10

// DownloadCall is the [grpc.ServerTransportStream] of GET and HEAD /files/ID,
// which call DownloadFile.
type DownloadCall interface {
	BlockingCall

	// SignedURL returns the file and the token in the URL. ok is false if the
	// URL has no token, so that the usual authentication applies.
	SignedURL() (uri, token string, ok bool)

	// SelectRange returns the bytes of a file that the request asks for. length
	// is 0 if it needs none. Call SelectRange once, before the first frame.
	SelectRange(file *chatpb.Attachment) (offset, length int64)
}

// From returns the transport of a call, if it has the type T.
func From[T HTTPCall](ctx context.Context) (call T, ok bool) {
	call, ok = grpc.ServerTransportStreamFromContext(ctx).(T)
	return call, ok
}

// SocketService is implemented by the service that has the method Subscribe.
type SocketService interface {
	// OpenSocket makes Drain wait for a socket, because an http.Server forgets
	// a hijacked connection. serving ends when the node rejects users or the
	// server shuts down, with the reason as its cause. The socket must then
	// respond to its calls, close, and call release once.
	OpenSocket(handshake context.Context) (serving context.Context, release func())

	// Identify asks only the Authenticator about a call. It returns nil if the
	// Authenticator names a user, and otherwise a gRPC status. Its code is
	// UNAUTHENTICATED for an unknown caller, and without an Authenticator.
	Identify(ctx context.Context) error
}

// ToFailure converts a gRPC status for the transports that carry many calls on
// one stream.
func ToFailure(err error) *chatpb.Failure {
	s := status.Convert(err)
	f := &chatpb.Failure{
		Code:     int32(s.Code()),
		Reason:   grpcerr.Reason(err),
		Message:  strings.ToValidUTF8(s.Message(), "\ufffd"), // the text of the application may be anything
		Metadata: grpcerr.Metadata(err),
	}
	f.Details, _ = grpcerr.ApplicationDetails(err)
	if delay := grpcerr.RetryDelay(err); delay > 0 {
		f.RetryDelay = durationpb.New(delay)
	}
	return f
}
