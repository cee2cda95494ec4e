//go:build unix

package main

import (
	"context"
	"fmt"
	"time"

	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// gateway is a [harness.Gateway] and a [harness.Messenger] for the users of the
// first node.
type gateway struct {
	*harness.Cluster

	// shared carries the calls of all users that only prepare a measurement.
	shared *grpc.ClientConn
}

func openGateway(_ context.Context, c *harness.Cluster) (harness.Gateway, error) {
	return newGateway(c)
}

func newGateway(c *harness.Cluster) (*gateway, error) {
	shared, err := dialGRPC(c.Addrs[0].Main)
	return &gateway{c, shared}, err
}

// dialGRPC uses a static window, as the Go client does. With a dynamic window,
// gRPC would respond to each frame with a ping.
func dialGRPC(addr string, options ...grpc.DialOption) (*grpc.ClientConn, error) {
	return grpc.NewClient(addr, append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithStaticStreamWindowSize(1 << 20),
	}, options...)...)
}

func (g *gateway) CreateRoom(ctx context.Context, members []int) (string, error) {
	return g.createRoom(ctx, roomName(members[0]), members)
}

func (g *gateway) createRoom(ctx context.Context, name string, members []int) (string, error) {
	created := &chatpb.CreateRoomResponse{}
	create := &chatpb.CreateRoomRequest{OperationId: ulid.Make().String(), Name: name}
	if err := g.call(ctx, members[0], chatpb.RoomService_CreateRoom_FullMethodName, create, created); err != nil {
		return "", err
	}
	return created.GetRoom().GetId(), g.join(ctx, create.Name, members[1:])
}

func roomName(number int) string { return fmt.Sprint("room", number) }

func (g *gateway) join(ctx context.Context, name string, users []int) error {
	join := &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: name}}
	return harness.ForEach(ctx, len(users), harness.SetupConcurrency, func(i int) error {
		return g.call(ctx, users[i], chatpb.RoomService_JoinRoom_FullMethodName, join, &chatpb.JoinRoomResponse{})
	})
}

func (g *gateway) Send(ctx context.Context, user int, room, text string) error {
	return g.call(ctx, user, chatpb.MessageService_Send_FullMethodName, newSend(room, text), &chatpb.SendResponse{})
}

// call retries a failed call, because a busy machine can cause an election.
func (g *gateway) call(ctx context.Context, user int, method string, request, response any) error {
	return harness.Retry(withUser(ctx, harness.UserName(user)), time.Minute, func(ctx context.Context) error {
		return g.shared.Invoke(ctx, method, request, response)
	})
}

// Subscribe opens a connection, which lasts until ctx ends. It returns after the
// first frame, which confirms the subscription.
func (g *gateway) Subscribe(ctx context.Context, user int, _ string) (func() ([]byte, error), error) {
	conn, err := g.dial(ctx, user)
	if err != nil {
		return nil, err
	}

	next, err := conn.subscribe(&chatpb.SubscribeRequest{})
	if err != nil {
		return nil, err
	}
	_, err = next()
	return next, err
}

// dial returns a connection with the protocol of the job, which lasts until ctx
// ends.
func (g *gateway) dial(ctx context.Context, user int) (userConn, error) {
	return dialers[g.System.Protocol](ctx, g.Addrs[0].Second, harness.UserName(user))
}

// connectSenders gives each of n users a room and a connection to the first
// node. send sends a new text to the room of a user.
func connectSenders(ctx context.Context, c *harness.Cluster, n int) (_ []userConn, send func(user int) error, _ error) {
	g, err := newGateway(c)
	if err != nil {
		return nil, nil, err
	}

	rooms := make([]string, n)
	conns := make([]userConn, n)
	err = harness.ForEach(ctx, n, harness.SetupConcurrency, func(user int) (err error) {
		if rooms[user], err = g.CreateRoom(ctx, []int{user}); err == nil {
			conns[user], err = g.dial(ctx, user)
		}
		return err
	})

	send = func(user int) error { return conns[user].send(newSend(rooms[user], harness.NewText())) }
	return conns, send, err
}
