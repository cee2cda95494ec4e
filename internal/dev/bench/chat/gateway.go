//go:build unix

package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/dev/bench/harness"
	"example.com/chat/rpc/chatpb"
)

// These are the values of [harness.System.Protocol] for a gateway.
const (
	grpcProtocol    = "grpc"
	connectProtocol = "connect" // binary messages over HTTP, as client.js sends them
	jsonProtocol    = "json"    // JSON calls and text/event-stream
)

// gateway is a [harness.Gateway]. It speaks the protocols itself, because the
// Go client has only gRPC, and connects to more than one node.
type gateway struct {
	*harness.Cluster

	// All users share these clients for their calls.
	httpClient *http.Client
	grpcClient chatpb.MessageServiceClient
}

func openGateway(_ context.Context, c *harness.Cluster) (harness.Gateway, error) {
	conn, err := dialGRPC(c.Addrs[0].Main)
	return &gateway{
		Cluster:    c,
		httpClient: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: max(c.N, harness.SetupConcurrency)}},
		grpcClient: chatpb.NewMessageServiceClient(conn),
	}, err
}

// dialGRPC uses a static window, as the Go client does. With a dynamic window,
// gRPC would answer each frame with a ping.
func dialGRPC(addr string) (*grpc.ClientConn, error) {
	return grpc.NewClient(addr,
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(1<<20))
}

func (g *gateway) CreateRoom(ctx context.Context, firstUser int) (string, error) {
	name, created := fmt.Sprint("room", firstUser), &chatpb.CreateRoomResponse{}
	create := &chatpb.CreateRoomRequest{OperationId: ulid.Make().String(), Name: name}
	if err := g.call(ctx, firstUser, "RoomService/CreateRoom", create, created); err != nil {
		return "", err
	}
	join := &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: name}}
	for _, user := range harness.RoomMembers(firstUser)[1:] {
		if err := g.call(ctx, user, "RoomService/JoinRoom", join, &chatpb.JoinRoomResponse{}); err != nil {
			return "", err
		}
	}
	return created.GetRoom().GetId(), nil
}

func (g *gateway) Send(ctx context.Context, user int, room, text string, isSignal bool) error {
	to := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
	if isSignal {
		request := &chatpb.SendSignalRequest{Target: to, Name: "typing", Data: []byte(text)}
		return g.call(ctx, user, "EventService/SendSignal", request, &chatpb.SendSignalResponse{})
	}
	request := &chatpb.SendRequest{OperationId: ulid.Make().String(), Target: to, Text: text}
	return g.call(ctx, user, "MessageService/Send", request, &chatpb.SendResponse{})
}

func (g *gateway) SendToSelf(ctx context.Context, user int) (err error) {
	name := harness.UserName(user)
	request := &chatpb.SendRequest{Target: &chatpb.Target{To: &chatpb.Target_User{User: name}}, Text: "hello"}
	switch g.System.Protocol {
	case grpcProtocol:
		_, err = g.grpcClient.Send(withUser(ctx, name), request)
	case jsonProtocol:
		body := fmt.Appendf(nil, `{"target":{"user":%q},"text":"hello"}`, name)
		_, err = g.post(ctx, user, "MessageService/Send", "application/json", body)
	default:
		err = g.call(ctx, user, "MessageService/Send", request, &chatpb.SendResponse{})
	}
	return err
}

// call makes a unary call with binary messages over HTTP. It repeats a failed
// call, because a busy machine can cause an election.
func (g *gateway) call(ctx context.Context, user int, method string, request, response proto.Message) error {
	body, err := proto.Marshal(request)
	if err != nil {
		return err
	}
	return harness.Retry(ctx, time.Minute, func(ctx context.Context) error {
		answer, err := g.post(ctx, user, method, "application/proto", body)
		if err != nil {
			return err
		}
		return proto.Unmarshal(answer, response)
	})
}

// post calls a method of chat.v1, and returns the body of the response.
func (g *gateway) post(ctx context.Context, user int, method, contentType string, body []byte) ([]byte, error) {
	answer, err := g.openHTTP(ctx, g.httpClient, user, "chat.v1."+method, contentType, body)
	if err != nil {
		return nil, err
	}
	defer func() { _ = answer.Close() }() // only read
	return io.ReadAll(answer)
}

// openHTTP sends a request to the user's node, and returns the body of a
// successful response. The request is a GET if body is nil, and else a POST.
func (g *gateway) openHTTP(
	ctx context.Context, c *http.Client, user int, path, contentType string, body []byte,
) (io.ReadCloser, error) {
	method := http.MethodPost
	if body == nil {
		method = http.MethodGet
	}
	url := "http://" + g.NodeOf(user).Second + "/" + path
	request, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", contentType)
	request.Header.Set("Authorization", "Bearer "+harness.UserName(user))
	response, err := c.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode != http.StatusOK {
		text, _ := io.ReadAll(response.Body) // the status suffices if this fails
		_ = response.Body.Close()            // only read
		return nil, fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return response.Body, nil
}

// Subscribe returns after the first frame, which confirms the subscription.
func (g *gateway) Subscribe(ctx context.Context, user int, room string) (next func() ([]byte, error), err error) {
	request := &chatpb.SubscribeRequest{}
	if room != "" {
		request.RoomSignals = true
		for _, member := range harness.RoomMembers(user) {
			request.PresenceUsers = append(request.PresenceUsers, harness.UserName(member))
		}
	}
	switch g.System.Protocol {
	case grpcProtocol:
		next, err = g.subscribeGRPC(ctx, user, request)
	case jsonProtocol:
		next, err = g.subscribeEventStream(ctx, user)
	default:
		next, err = g.subscribeConnect(ctx, user, request)
	}
	if err == nil {
		_, err = next()
	}
	return next, err
}

func (g *gateway) subscribeGRPC(
	ctx context.Context, user int, request *chatpb.SubscribeRequest,
) (func() ([]byte, error), error) {
	conn, err := dialGRPC(g.NodeOf(user).Main)
	if err != nil {
		return nil, err
	}
	stream, err := chatpb.NewEventServiceClient(conn).Subscribe(withUser(ctx, harness.UserName(user)), request)
	return func() ([]byte, error) {
		frame, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		return proto.Marshal(frame)
	}, err
}

// subscribeConnect uses the Connect protocol, in which a byte of flags and four
// bytes of length precede each message.
func (g *gateway) subscribeConnect(
	ctx context.Context, user int, request *chatpb.SubscribeRequest,
) (func() ([]byte, error), error) {
	data, err := proto.Marshal(request)
	if err != nil {
		return nil, err
	}
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
	own := &http.Client{Transport: &http.Transport{}}
	stream, err := g.openHTTP(ctx, own, user, "chat.v1.EventService/Subscribe", "application/connect+proto", body)
	return func() ([]byte, error) {
		var prefix [5]byte
		if _, err := io.ReadFull(stream, prefix[:]); err != nil {
			return nil, err
		}
		frame := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
		_, err := io.ReadFull(stream, frame)
		return frame, err
	}, err
}

// subscribeEventStream reads text/event-stream line by line. It asks for no
// signals and no presence, so it does not suit the profile connected.
func (g *gateway) subscribeEventStream(ctx context.Context, user int) (func() ([]byte, error), error) {
	stream, err := g.openHTTP(ctx, &http.Client{Transport: &http.Transport{}}, user, "events", "", nil)
	lines := bufio.NewReader(stream)
	return func() ([]byte, error) { return lines.ReadBytes('\n') }, err
}
