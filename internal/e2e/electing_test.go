package e2e

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// subscribeAt returns a stream that stays at one node, after its first frame.
func subscribeAt(
	t *testing.T, c *chattest.Cluster, n *chattest.Node, user *client.Client,
) grpc.ServerStreamingClient[chatpb.SubscribeResponse] {
	t.Helper()
	conn := must.Get(grpc.NewClient("passthrough:///"+n.Addr,
		grpc.WithContextDialer(c.Dialer("page")), grpc.WithTransportCredentials(insecure.NewCredentials())))
	t.Cleanup(func() { must.Do(conn.Close()) })

	ctx := metadata.AppendToOutgoingContext(within(t, 5*time.Minute), "authorization", "Bearer "+user.Token())
	stream := must.Get(chatpb.NewEventServiceClient(conn).Subscribe(ctx, &chatpb.SubscribeRequest{}))
	assert.False(t, must.Get(stream.Recv()).Electing)
	return stream
}

// beginLongElection kills the leader while the disks are too slow to elect
// another. It returns a stream of a follower that has said so for ten seconds.
// Later, syncs can pile up until a voter is silent for so long that it counts as
// gone.
func beginLongElection(t *testing.T, c *chattest.Cluster, user *client.Client) (
	followers []*chattest.Node, stream grpc.ServerStreamingClient[chatpb.SubscribeResponse],
) {
	t.Helper()
	leader := c.Leader()
	followers = c.Others(leader)
	stream = subscribeAt(t, c, followers[0], user)

	setSyncTime(800*time.Millisecond, followers...)
	leader.Kill()
	for range 3 {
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

// An overloaded node cannot rely on votes, but still notices that the network
// brings nothing from a quorum.
func TestElecting_Overloaded(t *testing.T) {
	for name, isCutOff := range map[string]bool{"cut off": true, "reaches a quorum": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3, withOverload())
				leader := c.Leader()
				node := c.Others(leader)[0]
				stream := subscribeAt(t, c, node, c.Client("alice"))
				hasEnded := make(chan struct{})
				go func() {
					defer close(hasEnded)
					for err := error(nil); err == nil; {
						_, err = stream.Recv()
					}
				}()

				c.Cut(node.Name, leader.Name)
				if isCutOff {
					c.Isolate(node)
				}
				select {
				case <-hasEnded:
					assert.True(t, isCutOff, "the node has sent its client away")
				case <-time.After(6 * time.Second):
					assert.False(t, isCutOff, "the node has kept its client")
				}
				<-hasEnded
			})
		})
	}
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

func withOverload() chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) { o.Test.Queue = overload.NewTestQueue(func() {}) })
}

// Each moment counts, because the clients' retries would delay the votes.
func TestElecting_OverloadedNodeAnnouncesAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withOverload())
		leader := c.Leader()
		followers := c.Others(leader)
		stream := subscribeAt(t, c, followers[0], c.Client("alice"))
		setSyncTime(100*time.Millisecond, followers...)
		defer setSyncTime(0, followers...)

		start := time.Now()
		leader.Kill()
		assert.True(t, must.Get(stream.Recv()).Electing)
		assert.True(t, time.Since(start) <= 300*time.Millisecond, "announced after %v", time.Since(start))
		assert.False(t, must.Get(stream.Recv()).Electing)
	})
}

// A follower that receives no entries never learns of the first commit.
func TestElecting_LaggingNodeEndsWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var faults networkFaults
		c := chattest.New(t, 5, faults.option(), withOverload())
		leader := c.Leader()
		others := c.Others(leader)
		lagging := others[3]
		alice := c.Client("alice", others[0])
		stream := subscribeAt(t, c, lagging, c.Client("bob"))

		faults.smallInbound.Store(lagging.Addr)
		defer faults.smallInbound.Store("")
		must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: strings.Repeat("x", 3000)}))

		start := time.Now()
		leader.Kill()
		assert.True(t, must.Get(stream.Recv()).Electing)
		assert.False(t, must.Get(stream.Recv()).Electing)
		assert.True(t, time.Since(start) < 3*time.Second, "the wait has ended after %v", time.Since(start))
	})
}

// An overloaded leader whose entries do not arrive gives way later than another.
func TestElecting_OverloadedLeaderIsPatient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withOverload())
		leader := c.Leader()
		followers := c.Others(leader)
		alice := c.Client("alice", leader)
		term := leader.Status().Term

		setSyncTime(5*time.Second, followers...)
		defer setSyncTime(0, followers...)
		must.Get(alice.Send(within(t, time.Minute), client.ToUser("alice"), client.Draft{Text: "hello"}))
		assert.Equal(t, term, leader.Status().Term)
		assert.Equal(t, leader.Name, leader.Status().Leader)
	})
}

// An overloaded leader waits longer for a quorum, but not forever.
func TestElecting_OverloadedLeaderKeepsLease(t *testing.T) {
	for name, isOverloaded := range map[string]bool{"overloaded": true, "idle": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var options []chattest.Option
				if isOverloaded {
					options = append(options, withOverload())
				}
				c := chattest.New(t, 3, options...)
				leader := c.Leader()
				leads := func() bool { return leader.Status().Leader == leader.Name }

				c.Isolate(leader)
				time.Sleep(2500 * time.Millisecond)
				assert.Equal(t, isOverloaded, leads())
				assert.NotEqual(t, leader.Name, c.Leader(leader).Name) // the others do not wait for it

				time.Sleep(2 * time.Second)
				assert.False(t, leads())
			})
		})
	}
}
