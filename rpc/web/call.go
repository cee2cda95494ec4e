package web

import (
	"context"
	"crypto/tls"
	"maps"
	"net"
	"net/http"
	"strings"

	"connectrpc.com/connect"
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

func newHandlerOptions(turns codingQueue, maxSize int, fromJSON func([]byte, proto.Message) error) connect.HandlerOption {
	json := newJSONCodec("json", turns)
	jsonUTF8 := newJSONCodec("json; charset=utf-8", turns)
	json.unmarshal = fromJSON
	jsonUTF8.unmarshal = fromJSON

	return connect.WithHandlerOptions(
		connect.WithCodec(newProtoCodec(turns)),
		connect.WithCodec(json),
		connect.WithCodec(jsonUTF8),
		turns.withGzip(),
		connect.WithReadMaxBytes(maxSize),
		connect.WithCompressMinBytes(minCompressedSize),
	)
}

func (s *serviceMux) unaryHandler(path string, m grpc.MethodDesc, service any) http.Handler {
	call := func(ctx context.Context, req *connect.Request[message]) (*connect.Response[message], error) {
		t := &transportStream{method: path, header: http.Header{}, trailer: http.Header{}}
		ctx = newCallContext(ctx, req.Header(), req.Peer().Addr, t)
		decode := func(to any) error { return req.Msg.decode(ctx, to) }
		out, err := m.Handler(service, ctx, decode, s.options.UnaryInterceptor)
		connectionFromContext(ctx).extendWriteDeadline()
		if err != nil {
			return nil, convertError(err, t.header, t.trailer)
		}

		res := connect.NewResponse(&message{value: out.(proto.Message)})
		maps.Copy(res.Header(), t.header)
		maps.Copy(res.Trailer(), t.trailer)
		return res, nil
	}

	if isImport(path) {
		return connect.NewUnaryHandler(path, call, newHandlerOptions(s.turns, maxImportSize, protojson.Unmarshal))
	}
	return connect.NewUnaryHandler(path, call, s.handlerOptions)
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
	header, trailer http.Header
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

func addMetadata(to http.Header, md metadata.MD) error {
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
