// Package grpcdial creates the gRPC connections with which clients and nodes
// reach a node, so that all of them use the same timeouts and flow control.
package grpcdial

import (
	"context"
	"crypto/tls"
	"net"
	"net/url"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"example.com/chat/internal/base/grpccodec"
)

// ConnectTimeout limits one attempt to connect, which consists of the look-up
// of the name and the handshakes of TCP, TLS and HTTP/2. It is gRPC's default.
// A call with a shorter deadline fails, but the attempt continues for the next
// call.
const ConnectTimeout = 20 * time.Second

// reconnectParams limit the backoff between attempts to connect to one second.
// With gRPC's default of up to two minutes, a node would stay unreachable long
// after a partition has healed. The callers have a backoff of their own for
// retrying calls.
var reconnectParams = grpc.ConnectParams{
	Backoff: backoff.Config{
		BaseDelay:  50 * time.Millisecond,
		Multiplier: 1.6,
		Jitter:     0.2,
		MaxDelay:   time.Second,
	},
	MinConnectTimeout: ConnectTimeout,
}

// The sizes of the flow control windows, in bytes. They are static, because
// gRPC would otherwise estimate them by sending a ping after received data. The
// node has to respond to each ping, which is half of its work when data arrives
// in small amounts. The servers that only other nodes call use them, too.
const (
	StreamWindow = 1 << 20
	ConnWindow   = 4 << 20
)

// New returns a client connection to addr, which connects at the first call.
//
// A nil tlsConfig disables TLS. dial receives addr as it is, and must resolve
// the name itself, as [TCPDialer] does. After idleTimeout without a call, the
// connection is closed until the next call; 0 keeps it open. The options are
// applied last.
func New(
	addr string,
	tlsConfig *tls.Config,
	dial func(ctx context.Context, addr string) (net.Conn, error),
	idleTimeout time.Duration,
	options ...grpc.DialOption,
) (*grpc.ClientConn, error) {
	creds := insecure.NewCredentials()
	if tlsConfig != nil {
		creds = credentials.NewTLS(tlsConfig)
	}

	defaults := []grpc.DialOption{
		grpc.WithTransportCredentials(creds),
		grpc.WithContextDialer(dial),
		grpccodec.DialOption(),
		grpc.WithStaticStreamWindowSize(StreamWindow),
		grpc.WithStaticConnWindowSize(ConnWindow),
		grpc.WithConnectParams(reconnectParams),
		grpc.WithIdleTimeout(idleTimeout),
		grpc.WithDisableServiceConfig(),
	}
	return grpc.NewClient("passthrough:///"+url.PathEscape(addr), append(defaults, options...)...)
}
