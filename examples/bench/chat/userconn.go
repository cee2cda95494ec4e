//go:build unix

package main

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"

	"google.golang.org/grpc"
	"google.golang.org/grpc/connectivity"
	"google.golang.org/grpc/credentials"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// userConn is the connection of one user to one node, with TLS. It serves
// either one subscription or one call at a time. The driver speaks the
// protocols itself, because the Go client has only gRPC, and connects to more
// than one node.
type userConn interface {
	subscribe(*chatpb.SubscribeRequest) (frameReader, error)
	send(*chatpb.SendRequest) error
}

// frameReader waits for a SubscribeResponse, and returns it undecoded, so that
// thousands of clients leave the CPUs to the nodes. The result is valid until
// the next call.
type frameReader func() ([]byte, error)

// dialers has a function for each protocol. Its connection lasts until ctx
// ends, and so all its calls use ctx.
var dialers = map[string]func(ctx context.Context, addr, user string) (userConn, error){
	harness.WebSocket: dialSocket,
	harness.HTTP2:     dialHTTP,
	harness.GRPC:      dialSecureGRPC,
}

// browserHeader has about the fields that a browser sends with each request.
var browserHeader = http.Header{
	"User-Agent":      {"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 (KHTML, like Gecko) Chrome/140.0.0.0"},
	"Accept":          {"*/*"},
	"Accept-Encoding": {"gzip, deflate, br, zstd"},
	"Accept-Language": {"en-US,en;q=0.9"},
	"Cookie":          {"analytics=" + strings.Repeat("0123456789", 12)},
	"Sec-Fetch-Site":  {"same-origin"},
}

type grpcConn struct {
	ctx  context.Context
	conn *grpc.ClientConn
}

// grpcHandshakes limits the handshakes of gRPC that run at a time. A node gives
// a client 3 s to reply. A real device needs a millisecond, but this process
// would need longer than 3 s to reply for 10,000 clients, and none would ever
// connect.
var grpcHandshakes = make(chan struct{}, 1000)

func dialSecureGRPC(ctx context.Context, addr, user string) (userConn, error) {
	grpcHandshakes <- struct{}{}
	defer func() { <-grpcHandshakes }()

	conn, err := dialGRPC(addr, grpc.WithTransportCredentials(credentials.NewTLS(harness.ClientTLS())))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // fails only the second time

	// Like the other dialers, wait for the handshake. If it fails, the first
	// call says why.
	conn.Connect()
	state := conn.GetState()
	for state <= connectivity.Connecting {
		if !conn.WaitForStateChange(ctx, state) {
			break
		}
		state = conn.GetState()
		if state == connectivity.Idle {
			break
		}
	}
	return grpcConn{withUser(ctx, user), conn}, nil
}

func (c grpcConn) send(request *chatpb.SendRequest) error {
	_, err := chatpb.NewMessageServiceClient(c.conn).Send(c.ctx, request)
	return err
}

func (c grpcConn) subscribe(request *chatpb.SubscribeRequest) (frameReader, error) {
	stream, err := chatpb.NewEventServiceClient(c.conn).Subscribe(c.ctx, request)
	return func() ([]byte, error) {
		var frame emptypb.Empty // keeps all fields as unknown fields
		err := stream.RecvMsg(&frame)
		return frame.ProtoReflect().GetUnknown(), err
	}, err
}

// httpConn speaks the Connect protocol over HTTP/2.
type httpConn struct {
	ctx        context.Context
	conn       *http.ClientConn
	addr, user string
}

func dialHTTP(ctx context.Context, addr, user string) (userConn, error) {
	transport := &http.Transport{TLSClientConfig: harness.ClientTLS(), ForceAttemptHTTP2: true}
	conn, err := transport.NewClientConn(ctx, "https", addr)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() }) // nothing is left to write
	return httpConn{ctx, conn, addr, user}, nil
}

func (c httpConn) send(request *chatpb.SendRequest) error {
	data, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	body, err := c.post(chatpb.MessageService_Send_FullMethodName, "application/proto", data)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, body)
	return errors.Join(err, body.Close())
}

// subscribe reads a stream in which a byte of flags and four bytes of length
// precede each message. The only message with flags is the last one.
func (c httpConn) subscribe(request *chatpb.SubscribeRequest) (frameReader, error) {
	data, err := proto.Marshal(request)
	if err != nil {
		return nil, err
	}
	data = append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
	body, err := c.post(chatpb.EventService_Subscribe_FullMethodName, "application/connect+proto", data)

	return func() ([]byte, error) {
		var prefix [5]byte
		if _, err := io.ReadFull(body, prefix[:]); err != nil {
			return nil, err
		}
		frame := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
		_, err := io.ReadFull(body, frame)
		if prefix[0] != 0 {
			return nil, fmt.Errorf("the stream has ended: %s", frame)
		}
		return frame, err
	}, err
}

// post calls a method, and returns the body of a successful response.
func (c httpConn) post(method, contentType string, data []byte) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(c.ctx, "POST", "https://"+c.addr+"/chat"+method, bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	maps.Copy(request.Header, browserHeader)
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Authorization", "Bearer "+c.user)

	response, err := c.conn.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // the status suffices if this fails
		_ = response.Body.Close()            // only read
		return nil, fmt.Errorf("%s: %s: %s", method, response.Status, text)
	}
	return response.Body, nil
}
