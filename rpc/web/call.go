package web

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"strings"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/internal/httpcall"
)

// minCompressedSize is the size in bytes from which messages are compressed.
const minCompressedSize = 1 << 10

func newHandlerOptions(turns codingQueue, maxSize int, fromJSON func([]byte, proto.Message) error) []connecthttp.Option {
	json := newJSONCodec("json", turns)
	jsonUTF8 := newJSONCodec("json; charset=utf-8", turns)
	json.unmarshal = fromJSON
	jsonUTF8.unmarshal = fromJSON

	return []connecthttp.Option{
		connecthttp.WithCodecs(newProtoCodec(turns), json, jsonUTF8),
		connecthttp.WithCompressors(queuedGzip{fastGzip, turns}),
		connecthttp.WithReadMaxBytes(maxSize),
		connecthttp.WithCompressMinBytes(minCompressedSize),
	}
}

// connectCall is a call whose only request has arrived.
type connectCall struct {
	*connect.CallInfo
	request message
	stream  connect.ServerStream
}

func (c *connectCall) newContext(ctx context.Context, t *transportStream) context.Context {
	return newCallContext(ctx, maps.Collect(c.RequestHeader().All()), c.PeerAddr, t)
}

// methodHandler returns the HTTP handler of a method with one request.
func (s *serviceMux) methodHandler(
	path string, kind connect.StreamType, serve func(context.Context, *connectCall) error,
) http.Handler {
	receive := func(ctx context.Context, _ connect.Spec, stream connect.ServerStream) error {
		info, _ := connect.CallInfoForServerContext(ctx) // a handler always has one
		c := &connectCall{CallInfo: info, stream: stream}
		if err := stream.Receive(&c.request); err != nil {
			return err
		}
		return serve(ctx, c)
	}
	server := connect.NewServer()
	server.Register(connect.Method{Spec: connect.Spec{Procedure: path, StreamType: kind}, Handler: receive})

	options := s.handlerOptions
	if isImport(path) {
		options = newHandlerOptions(s.turns, maxImportSize, protojson.Unmarshal)
	}
	handlers := handlerMap{}
	connecthttp.Mount(handlers, server, options...)
	return handlers[path]
}

// handlerMap collects the handlers of connecthttp.Mount by their paths, so that
// serviceMux can wrap them in its own checks.
type handlerMap map[string]http.Handler

func (m handlerMap) Handle(path string, h http.Handler) { m[path] = h }

func (s *serviceMux) unaryHandler(path string, m grpc.MethodDesc, service any) http.Handler {
	return s.methodHandler(path, connect.StreamTypeUnary, func(ctx context.Context, c *connectCall) error {
		header, trailer := http.Header{}, http.Header{}
		ctx = c.newContext(ctx, &transportStream{method: path, header: header, trailer: trailer})
		decode := func(to any) error { return c.request.decode(ctx, to) }
		out, err := m.Handler(service, ctx, decode, s.options.UnaryInterceptor)
		connectionFromContext(ctx).extendWriteDeadline()

		// An error has only one set of metadata: the header in the Connect
		// protocol, and the trailer in gRPC.
		switch {
		case err == nil:
			copyMetadata(c.ResponseHeader(), header)
			copyMetadata(c.ResponseTrailer(), trailer)
			return c.stream.Send(out)
		case c.Protocol == connect.ProtocolNameConnect:
			copyMetadata(c.ResponseHeader(), header, trailer)
		default:
			copyMetadata(c.ResponseTrailer(), header, trailer)
		}
		return convertError(err)
	})
}

// newCallContext returns the context of a gRPC call. It has the request headers
// as metadata, and the address and the TLS state of the caller.
func newCallContext(ctx context.Context, header http.Header, addr string, t *transportStream) context.Context {
	t.connection = connectionFromContext(ctx)
	ctx = withPeer(ctx, addr, t.connection.tls)
	ctx = metadata.NewIncomingContext(ctx, toMetadata(header))
	return grpc.NewContextWithServerTransportStream(ctx, t)
}

// withPeer adds the address and the TLS state of the caller to the context of a
// request. state is nil without TLS.
func withPeer(ctx context.Context, addr string, state *tls.ConnectionState) context.Context {
	p := &peer.Peer{Addr: address(addr)}
	p.LocalAddr, _ = ctx.Value(http.LocalAddrContextKey).(net.Addr)
	if state != nil {
		p.AuthInfo = credentials.TLSInfo{
			State:          *state,
			CommonAuthInfo: credentials.CommonAuthInfo{SecurityLevel: credentials.PrivacyAndIntegrity},
		}
	}
	return peer.NewContext(ctx, p)
}

func toMetadata(header http.Header) metadata.MD {
	md := make(metadata.MD, len(header))
	for k, values := range header {
		k = strings.ToLower(k)
		if strings.HasSuffix(k, "-bin") {
			values = decodeBinary(values)
		}
		md[k] = values
	}
	return md
}

// decodeBinary decodes the values of a header whose name ends with "-bin". gRPC
// sends such values in base64. decodeBinary omits invalid values.
func decodeBinary(values []string) (decoded []string) {
	for _, v := range values {
		if data, err := connect.DecodeBinaryHeader(v); err == nil {
			decoded = append(decoded, string(data))
		}
	}
	return decoded
}

// address is the address of a TCP connection.
type address string

func (a address) Network() string { return "tcp" }
func (a address) String() string  { return string(a) }

// transportStream collects the response metadata of a call.
type transportStream struct {
	method          string
	header, trailer metadataWriter
	connection      *connection // set by newCallContext
}

var (
	_ grpc.ServerTransportStream = (*transportStream)(nil)
	_ httpcall.BlockingCall      = (*transportStream)(nil)
)

func (t *transportStream) Method() string                  { return t.method }
func (t *transportStream) SetHeader(md metadata.MD) error  { return addMetadata(t.header, md) }
func (t *transportStream) SendHeader(md metadata.MD) error { return addMetadata(t.header, md) }
func (t *transportStream) SetTrailer(md metadata.MD) error { return addMetadata(t.trailer, md) }

// CloseConnection makes the client open a new connection for its next call.
// Package handler calls it before the response begins. For HTTP/2, net/http
// turns the header into a GOAWAY frame.
func (t *transportStream) CloseConnection() { t.connection.header.Set("Connection", "close") }

// Interrupt ends the writes of the response.
func (t *transportStream) Interrupt() { t.connection.write.expire() }

// metadataWriter is an http.Header or a *connect.Header.
type metadataWriter interface{ Add(key, value string) }

func copyMetadata(to metadataWriter, from ...http.Header) {
	for _, header := range from {
		for k, values := range header {
			for _, v := range values {
				to.Add(k, v)
			}
		}
	}
}

func addMetadata(to metadataWriter, md metadata.MD) error {
	for k, values := range md {
		for _, v := range values {
			if strings.HasSuffix(k, "-bin") {
				v = connect.EncodeBinaryHeader([]byte(v))
			}
			to.Add(k, v)
		}
	}
	return nil
}
