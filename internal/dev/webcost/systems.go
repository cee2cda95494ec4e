package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/coder/websocket"
	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/proto"

	"example.com/chat/rpc/chatpb"
)

// callClient makes the calls of all systems, so that only the subscriptions
// differ.
var callClient = &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: callers}}

// callChat repeats a failed call, because a busy machine can cause an election.
func callChat(ctx context.Context, s *server, user int, method string, req, resp proto.Message) error {
	data, err := proto.Marshal(req)
	if err != nil {
		return err
	}
	var response *http.Response
	for range 10 {
		if response, err = doHTTP(ctx, callClient, s, userName(user), "POST", "chat.v1."+method, "application/proto", string(data)); err == nil {
			break
		}
		time.Sleep(time.Second)
	}
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if data, err = io.ReadAll(response.Body); err != nil {
		return err
	}
	return proto.Unmarshal(data, resp)
}

func createChatRoom(ctx context.Context, serverOf func(int) *server, first int) (string, error) {
	name, created := fmt.Sprint("room", first), &chatpb.CreateRoomResponse{}
	err := callChat(ctx, serverOf(first), first, "RoomService/CreateRoom", &chatpb.CreateRoomRequest{OperationId: ulid.Make().String(), Name: name}, created)
	for i := 1; i < roomSize && err == nil; i++ {
		err = callChat(ctx, serverOf(first+i), first+i, "RoomService/JoinRoom", &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: name}}, &chatpb.JoinRoomResponse{})
	}
	return created.GetRoom().GetId(), err
}

func sendToChat(ctx context.Context, s *server, user int, room, payload string, isSignal bool) error {
	to := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
	if isSignal {
		return callChat(ctx, s, user, "EventService/SendSignal", &chatpb.SendSignalRequest{Target: to, Name: "typing", Data: []byte(payload)}, &chatpb.SendSignalResponse{})
	}
	return callChat(ctx, s, user, "MessageService/Send", &chatpb.SendRequest{OperationId: ulid.Make().String(), Target: to, Text: payload}, &chatpb.SendResponse{})
}

func newSubscribeRequest(user int) *chatpb.SubscribeRequest {
	req := &chatpb.SubscribeRequest{RoomSignals: true}
	for i := range roomSize {
		req.PresenceUsers = append(req.PresenceUsers, userName(user-user%roomSize+i))
	}
	return req
}

func connectGRPC(ctx context.Context, s *server, user int, _ string) (func() ([]byte, error), error) {
	// The window is static as in package client. Otherwise gRPC answers each
	// frame with a ping.
	conn, err := grpc.NewClient(s.grpcAddr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(1<<20))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	stream, err := chatpb.NewEventServiceClient(conn).Subscribe(withUser(ctx, userName(user)), newSubscribeRequest(user))
	if err == nil {
		_, err = stream.Recv()
	}
	return func() ([]byte, error) {
		frame, err := stream.Recv()
		if err != nil {
			return nil, err
		}
		return proto.Marshal(frame)
	}, err
}

// connectHTTP uses the Connect protocol, in which a byte of flags and the
// length precede each message.
func connectHTTP(ctx context.Context, s *server, user int, _ string) (func() ([]byte, error), error) {
	data, err := proto.Marshal(newSubscribeRequest(user))
	if err != nil {
		return nil, err
	}
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(data))), data...)
	response, err := doHTTP(ctx, &http.Client{Transport: &http.Transport{}}, s, userName(user), "POST", "chat.v1.EventService/Subscribe", "application/connect+proto", string(body))
	return func() ([]byte, error) {
		var prefix [5]byte
		if _, err := io.ReadFull(response.Body, prefix[:]); err != nil {
			return nil, err
		}
		frame := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
		_, err := io.ReadFull(response.Body, frame)
		return frame, err
	}, err
}

func createChannel(_ context.Context, _ func(int) *server, first int) (string, error) {
	return fmt.Sprint(presencePrefix, first), nil
}

func sendToCentrifuge(_ context.Context, s *server, _ int, room, payload string, isSignal bool) error {
	response, err := callClient.PostForm("http://"+s.httpAddr+"/publish", url.Values{"channel": {room}, "text": {payload}, "history": {fmt.Sprint(!isSignal)}})
	if err != nil {
		return err
	}
	return response.Body.Close() // after an error of the server, deliveries are missing
}

func connectCentrifuge(ctx context.Context, s *server, user int, room string) (func() ([]byte, error), error) {
	conn, err := dialCentrifuge(ctx, s, userName(user), room)
	return func() ([]byte, error) {
		_, frame, err := conn.Read(ctx)
		if slices.Contains(strings.Split(string(frame), "\n"), "{}") { // a ping
			err = conn.Write(ctx, websocket.MessageText, []byte("{}"))
		}
		return frame, err
	}, err
}
