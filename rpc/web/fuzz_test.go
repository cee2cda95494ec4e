package web

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"testing"
	"testing/iotest"
	"time"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connecthttp"
	"github.com/gobwas/ws"
	"github.com/gobwas/ws/wsutil"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
)

// scriptedConn is a connection that reads from a reader, and records what is
// written.
type scriptedConn struct {
	net.Conn
	reader  io.Reader
	written bytes.Buffer
}

func (c *scriptedConn) Read(p []byte) (int, error)  { return c.reader.Read(p) }
func (c *scriptedConn) Write(p []byte) (int, error) { return c.written.Write(p) }

func (c *scriptedConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptedConn) SetWriteDeadline(time.Time) error { return nil }

// FuzzSocket: a socket reads the same messages as the reader of package wsutil,
// unless a limit ends it earlier. It accepts only requests that are valid.
func FuzzSocket(f *testing.F) {
	request, _ := proto.Marshal(&chatpb.SocketRequest{Id: 1, Method: "/m", Request: []byte("r"), Token: new("t")})
	for _, frames := range [][]ws.Frame{
		{ws.NewBinaryFrame(request), ws.NewBinaryFrame(make([]byte, 9000)), ws.NewCloseFrame(nil)},
		{ws.NewFrame(ws.OpBinary, false, request[:3]), ws.NewPingFrame([]byte("p")), ws.NewFrame(ws.OpContinuation, true, request[3:])},
		{ws.NewPongFrame(nil), ws.NewTextFrame(request)},
	} {
		var sent []byte
		for _, frame := range frames {
			sent = append(sent, ws.MustCompileFrame(ws.MaskFrameWith(frame, [4]byte{1, 2, 3, 4}))...)
		}
		f.Add(sent)
	}

	f.Fuzz(func(t *testing.T, sent []byte) {
		conn := &scriptedConn{reader: iotest.OneByteReader(bytes.NewReader(sent))}
		c := &socketConn{
			conn:      conn,
			reader:    bufio.NewReader(conn),
			slowCalls: guard.NewSlowCalls(),
			from:      address(""),
			writeSlot: make(chan struct{}, 1),
		}
		reference := &scriptedConn{reader: bytes.NewReader(sent)}

		for {
			got, err := c.read()
			if errors.Is(err, errText) || errors.Is(err, errFlood) || errors.Is(err, errTooLarge) {
				return
			}

			want, _, wantErr := wsutil.ReadClientData(reference)
			if err != nil {
				if _, hasCode := errors.AsType[*closeError](err); hasCode && wantErr == nil {
					t.Fatalf("got %v, want the message %q", err, want)
				}
				return
			}
			if wantErr != nil || !bytes.Equal(got, want) {
				t.Fatalf("got the message %q, want %q, %v", got, want, wantErr)
			}

			r, err := decodeSocketRequest(got)
			if err == nil && (proto.Unmarshal(got, &chatpb.SocketRequest{}) != nil || r.Id == 0) {
				t.Fatalf("%q was accepted as %v", got, r)
			}
		}
	})
}

// FuzzReadProtocol: Split recognizes what a TLS server would see, however the
// bytes arrive. It writes nothing, and the chosen server receives every byte.
func FuzzReadProtocol(f *testing.F) {
	for _, s := range []string{"PRI * HTTP/2.0\r\n", "GET / HTTP/1.1\r\n", "PRI", "\x16\x03\x01\x02\x00\x01"} {
		f.Add([]byte(s))
	}
	for _, protocols := range [][]string{nil, {"h2"}, {"h2", "http/1.1"}} {
		conn := &scriptedConn{reader: bytes.NewReader(nil)}
		config := &tls.Config{ServerName: "a", NextProtos: protocols, CurvePreferences: []tls.CurveID{tls.X25519}}
		_ = tls.Client(conn, config).HandshakeContext(f.Context()) // fails after the ClientHello
		f.Add(append(conn.written.Bytes(), "more"...))
	}

	f.Fuzz(func(t *testing.T, sent []byte) {
		wantOK := len(sent) >= 4
		wantGRPC := bytes.HasPrefix(sent, []byte("PRI "))
		if wantOK && sent[0] == 0x16 {
			wantOK = false
			config := &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
				offered := hello.SupportedProtos
				wantOK = true
				wantGRPC = slices.Contains(offered, "h2") && !slices.Contains(offered, "http/1.1")
				return nil, io.EOF
			}}
			server := tls.Server(&scriptedConn{reader: bytes.NewReader(sent)}, config)
			_ = server.HandshakeContext(t.Context()) // always fails
		}

		for _, reader := range []io.Reader{bytes.NewReader(sent), iotest.OneByteReader(bytes.NewReader(sent))} {
			conn := &scriptedConn{reader: reader}
			start, isGRPC, err := readProtocol(conn)
			if (err == nil) != wantOK || isGRPC != wantGRPC || conn.written.Len() > 0 {
				t.Fatalf("got %v, %v and wrote %q, want %v, success %v", isGRPC, err, &conn.written, wantGRPC, wantOK)
			}
			if err != nil {
				continue
			}
			if got, err := io.ReadAll(&replayConn{Conn: conn, start: start}); !bytes.Equal(got, sent) || err != nil {
				t.Fatalf("the server receives %q, %v", got, err)
			}
		}
	})
}

// echoService has the unary method /echo/Unary and the stream /echo/Stream.
// Both decode their request as package handler does, and return it.
type echoService struct{}

func (echoService) RegisterClients(r grpc.ServiceRegistrar) {
	unary := func(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
		request := &chatpb.SendRequest{}
		return request, guard.ReceiveRequest(decode, request)
	}
	stream := func(_ any, s grpc.ServerStream) error {
		request := &chatpb.SendRequest{}
		if err := guard.ReceiveRequest(s.RecvMsg, request); err != nil {
			return err
		}
		return s.SendMsg(request)
	}

	r.RegisterService(&grpc.ServiceDesc{
		ServiceName: "echo",
		Methods:     []grpc.MethodDesc{{MethodName: "Unary", Handler: unary}},
		Streams:     []grpc.StreamDesc{{StreamName: "Stream", Handler: stream, ServerStreams: true}},
	}, nil)
}

// bodyReplacer passes the requests of a client to a handler, with another body.
type bodyReplacer struct {
	handler http.Handler
	body    []byte
}

func (b bodyReplacer) Do(r *http.Request) (*http.Response, error) {
	if _, err := io.Copy(io.Discard, r.Body); err != nil {
		return nil, err
	}
	replaced := httptest.NewRequestWithContext(r.Context(), r.Method, r.URL.Path, bytes.NewReader(b.body))
	replaced.Header = r.Header
	response := httptest.NewRecorder()
	b.handler.ServeHTTP(response, replaced)
	return response.Result(), nil
}

// callEcho calls a method of echoService.
func callEcho(ctx context.Context, via bodyReplacer, isStream bool, options []connecthttp.Option) (*chatpb.SendRequest, error) {
	c := connect.NewClient(connecthttp.NewTransport(via, "http://host", options...))
	request, response := &chatpb.SendRequest{}, &chatpb.SendRequest{}
	if !isStream {
		return response, c.CallUnary(ctx, connect.Spec{Procedure: "/echo/Unary", StreamType: connect.StreamTypeUnary}, request, response)
	}

	stream, err := c.CallServerStream(ctx, connect.Spec{Procedure: "/echo/Stream", StreamType: connect.StreamTypeServer}, request)
	if err != nil {
		return nil, err
	}
	return response, errors.Join(stream.Receive(response), stream.Close())
}

// FuzzHandler sends a body in each protocol and format, with and without the
// frame of a message around it. The method receives exactly what the body says.
// If the frame is intact, a rejection reaches the client as INVALID, after
// which the client tries no other node.
func FuzzHandler(f *testing.F) {
	for _, s := range []string{
		`{"text":"hello","target":{"user":"bob"}}`, `{"txet":1}`, "{\xff", "\x1a\x02hi", "\x1a\x01\xff", "",
		"\x00\x00\x00\x00\x02{}", "\x00\xff\xff\xff\xff{}", "\x01\x00\x00\x00\x02{}", "\x02\x00\x00\x00\x02{}",
		"\x80\x00\x00\x00\x00", "\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00",
		"\x00\x00\x00\x00\x00\xe0\x00\x00\x00\x00", "\x00\x00\x00\x00\x02{}\x02\x00\x00\x00\x02{}",
	} {
		f.Add([]byte(s))
	}

	handler := New(Options{Register: echoService{}.RegisterClients})
	protocols := map[string][]connecthttp.Option{
		"Connect":  nil,
		"gRPC":     {connecthttp.WithGRPC()},
		"gRPC-Web": {connecthttp.WithGRPCWeb()},
	}
	formats := map[string]func([]byte, proto.Message) error{
		connect.CodecNameProto: proto.UnmarshalOptions{DiscardUnknown: true}.Unmarshal,
		connect.CodecNameJSON:  protojson.Unmarshal,
	}
	frame := func(content []byte) []byte {
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(content))), content...)
	}

	f.Fuzz(func(t *testing.T, input []byte) {
		for protocol, protocolOptions := range protocols {
			for name, unmarshal := range formats {
				options := append([]connecthttp.Option{connecthttp.WithSendCodec(name)}, protocolOptions...)
				for _, isStream := range []bool{false, true} {
					for _, body := range [][]byte{input, frame(input)} {
						content := body
						isIntact := true
						if isStream || protocol != "Connect" {
							content = body[min(5, len(body)):]
							isIntact = bytes.Equal(body, frame(content))
						}
						want := &chatpb.SendRequest{}
						isValid := isIntact && (len(content) == 0 || unmarshal(content, want) == nil)

						got, err := callEcho(t.Context(), bodyReplacer{handler, body}, isStream, options)
						wronglyAccepted := err == nil && (!isValid || !proto.Equal(got, want))
						wronglyRejected := err != nil && isIntact && !isInvalid(err)
						if wronglyAccepted || wronglyRejected {
							t.Fatalf("%s, %s, stream %v, %q: got %v, %v, want %v", protocol, name, isStream, body, got, err, want)
						}
					}
				}
			}
		}
	})
}

// isInvalid reports whether an error has the code of bad input, and a reason.
func isInvalid(err error) bool {
	e, ok := errors.AsType[*connect.Error](err)
	return ok && e.Code() == connect.CodeInvalidArgument && len(e.Details()) > 0
}

// FuzzParseSubscribeRequest: every URL of GET /events gives a request that can
// be encoded, and the parameters for that request give the same request.
func FuzzParseSubscribeRequest(f *testing.F) {
	f.Add("cursor=c.1.2&away&room_signals=true&presence_users=bob&presence_users=%C3%A4", "")
	f.Add("cursor=%ff&away=0&presence_users=%ff&%;", "c.3.4\xff")
	f.Fuzz(func(t *testing.T, query, lastEventID string) {
		got := parseSubscribeRequest(&http.Request{URL: &url.URL{RawQuery: query}, Header: http.Header{"Last-Event-Id": {lastEventID}}})
		if _, err := proto.Marshal(got); err != nil {
			t.Fatal(err)
		}

		flag := map[bool][]string{true: {"true"}, false: {"false"}}
		values := url.Values{
			"cursor":         {got.Cursor},
			"away":           flag[got.Away],
			"room_signals":   flag[got.RoomSignals],
			"presence_users": got.PresenceUsers,
		}
		if again := parseSubscribeRequest(&http.Request{URL: &url.URL{RawQuery: values.Encode()}}); !proto.Equal(again, got) {
			t.Errorf("got %v, and from its parameters %v", got, again)
		}
	})
}
