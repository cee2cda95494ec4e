package e2e

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// beginLongElection kills the leader while the disks are too slow to elect
// another. It returns a stream of a follower that has said so for half a minute.
func beginLongElection(t *testing.T, c *chattest.Cluster, user *client.Client) (
	followers []*chattest.Node, stream grpc.ServerStreamingClient[chatpb.SubscribeResponse],
) {
	t.Helper()
	leader := c.Leader()
	followers = c.Others(leader)
	conn := must.Get(grpc.NewClient("passthrough:///"+followers[0].Addr,
		grpc.WithContextDialer(c.Dialer("page")), grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { must.Do(conn.Close()) })

	ctx := metadata.AppendToOutgoingContext(within(t, 5*time.Minute), "authorization", "Bearer "+user.Token())
	stream = must.Get(chatpb.NewEventServiceClient(conn).Subscribe(ctx, &chatpb.SubscribeRequest{}))
	assert.False(t, must.Get(stream.Recv()).Electing)

	setSyncTime(800*time.Millisecond, followers...)
	leader.Kill()
	for range 7 {
		assert.True(t, must.Get(stream.Recv()).Electing)
	}
	return followers, stream
}

func TestElecting_NodeKeepsClients(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		alice := c.Client("alice")
		room := must.Get(alice.CreateRoom(t.Context(), "room"))
		followers, stream := beginLongElection(t, c, alice)

		_, err := alice.Room(within(t, time.Minute), room.ID)
		assert.NoError(t, err)

		setSyncTime(0, followers...)
		for must.Get(stream.Recv()).Electing {
			continue
		}
		_, err = alice.Send(within(t, time.Minute), client.ToRoom(room.ID), client.Draft{Text: "hello"})
		assert.NoError(t, err)
	})
}

func TestElecting_CutOffNodeSendsClientsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		followers, stream := beginLongElection(t, c, c.Client("alice"))

		c.Cut(followers[0].Name, followers[1].Name)
		var err error
		for err == nil {
			_, err = stream.Recv()
		}
		assert.Equal(t, "NO_LEADER", grpcerr.Reason(err))
		setSyncTime(0, followers...)
	})
}

// The application's subscriptions outlive a drain. Its calls must still fail
// soon without a leader, or they would delay the end of the process.
func TestElecting_DrainedNodeHoldsNothingBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		node := c.Others(c.Leader())[0]
		bob := must.Get(node.Client(t.Context(), "bob"))
		defer bob.Close()
		room := must.Get(bob.CreateRoom(t.Context(), "room"))
		subscription := must.Get(bob.Subscribe(t.Context(), client.SubscribeOptions{}))
		defer subscription.Close()
		followers, _ := beginLongElection(t, c, c.Client("alice"))
		defer setSyncTime(0, followers...)

		_ = node.Drain(within(t, time.Second)) // it cannot hand anything over
		_, err := bob.Send(within(t, 5*time.Second), client.ToRoom(room.ID), client.Draft{Text: "hello"})
		assert.IsError(t, err, chaterr.ErrClusterStopped)
	})
}
