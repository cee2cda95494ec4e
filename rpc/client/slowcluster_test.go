package client

import (
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/retry"
)

// The time that a slowNode needs for each kind of work.
const (
	callCost       = 100 * time.Millisecond
	streamCost     = 2 * callCost
	connectionCost = 3 * callCost
)

// slowNode is a fakeNode of limited capacity. It does one thing at a time, in
// the order of arrival, and also finishes work whose client has given up.
type slowNode struct {
	*fakeNode
	sends, streams, connections atomic.Int64

	queueMu   sync.Mutex // guards the fields below
	busyUntil time.Time
	pauseEnd  time.Time
}

// slowNodes are the nodes of a cluster.
type slowNodes []*slowNode

func startSlowNodes(t *testing.T, count int) (nodes slowNodes) {
	c := newFakeCluster(t)
	for i := range count {
		n := &slowNode{fakeNode: c.startNode(fmt.Sprintf("n%d:1", i+1))}
		n.send = n.serveSend
		n.connect = n.serveConnect
		n.subscribe = n.serveSubscribe
		n.getStatus = func(ctx context.Context) (*chatpb.GetStatusResponse, error) {
			return newStatus(true, nodes.addrs()...), n.work(ctx, callCost)
		}
		nodes = append(nodes, n)
	}
	return nodes
}

func (n *slowNode) serveSend(ctx context.Context, _ *chatpb.SendRequest) (*chatpb.SendResponse, error) {
	n.sends.Add(1)
	return &chatpb.SendResponse{Receipt: &chatpb.Receipt{RoomId: "r1", Seq: 1}}, n.work(ctx, callCost)
}

func (n *slowNode) serveConnect(s connectServer) error {
	n.streams.Add(1)
	if err := n.work(s.Context(), streamCost); err != nil {
		return err
	}
	plain := &fakeNode{cluster: n.cluster, send: n.send}
	return plain.Connect(s)
}

func (n *slowNode) serveSubscribe(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error {
	ctx := s.Context()
	n.streams.Add(1)
	err := n.work(ctx, streamCost)
	for err == nil {
		_ = s.Send(messageFrame(1, 0)) // ctx ends if the client has left
		sleepContext(ctx, 5*time.Second)
		err = n.awaitResume(ctx)
	}
	return err
}

// work waits until the node has done its backlog, and then work of a cost.
func (n *slowNode) work(ctx context.Context, cost time.Duration) error {
	sleepContext(ctx, n.enqueue(cost))
	return n.awaitResume(ctx)
}

// enqueue adds work, and returns the time that the node needs for all its work.
func (n *slowNode) enqueue(cost time.Duration) time.Duration {
	n.queueMu.Lock()
	defer n.queueMu.Unlock()
	backlog := max(time.Until(n.busyUntil), 0) + cost
	n.busyUntil = time.Now().Add(backlog)
	return backlog
}

// pause stops the work and the heartbeats of the node.
func (n *slowNode) pause(d time.Duration) {
	n.enqueue(d)
	n.queueMu.Lock()
	defer n.queueMu.Unlock()
	n.pauseEnd = time.Now().Add(d)
}

func (n *slowNode) awaitResume(ctx context.Context) error {
	n.queueMu.Lock()
	rest := time.Until(n.pauseEnd)
	n.queueMu.Unlock()
	sleepContext(ctx, rest)
	return ctx.Err()
}

func (nodes slowNodes) addrs() (addrs []string) {
	for _, n := range nodes {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// subscribeClient returns a client with a subscription at nodes[first].
func (nodes slowNodes) subscribeClient(first int) *Client {
	c := nodes[0].cluster
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		n := nodes[slices.Index(nodes.addrs(), addr)]
		n.connections.Add(1)
		if err := n.work(ctx, connectionCost); err != nil {
			return nil, err
		}
		return c.net.Dialer("client")(ctx, addr)
	}

	seeds := []string{nodes[first].addr} // the client discovers the other nodes
	cl := must.Get(Dial(c.t.Context(), seeds, WithDialer(dial), WithToken("chs_token")))
	c.t.Cleanup(func() { must.Do(cl.Close()) })
	must.Get(cl.Subscribe(c.t.Context(), SubscribeOptions{}))
	return cl
}

// nodeLoad is what the clients have asked of the nodes.
type nodeLoad struct{ sends, streams, connections int64 }

// takeLoad returns the load since its last call.
func (nodes slowNodes) takeLoad() (l nodeLoad) {
	for _, n := range nodes {
		l.sends += n.sends.Swap(0)
		l.streams += n.streams.Swap(0)
		l.connections += n.connections.Swap(0)
	}
	return l
}

func trySend(ctx context.Context, cl *Client) error {
	_, err := cl.Send(ctx, ToRoom("r1"), Draft{Text: "x"})
	return err
}

// crowd is a set of clients that send in turn, without waiting for each other.
type crowd struct {
	clients           []*Client
	sent, failed, due atomic.Int64 // due counts the sends in progress
}

// write sends a number of messages each second, for a time.
func (c *crowd) write(ctx context.Context, rate int, d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		cl := c.clients[int(c.sent.Add(1))%len(c.clients)]
		c.due.Add(1)
		go func() {
			defer c.due.Add(-1)
			if trySend(ctx, cl) != nil {
				c.failed.Add(1)
			}
		}()
		time.Sleep(time.Second / time.Duration(rate))
	}
}

// Three nodes can serve 30 sends a second, and the crowd usually needs 5.
// After a fault, the retries of the crowd must not keep the nodes busy.
func TestSlowCluster_Drains(t *testing.T) {
	const clients, rate = 15, 5

	for name, fault := range map[string]func(context.Context, slowNodes, *crowd){
		"pause": func(ctx context.Context, nodes slowNodes, c *crowd) {
			for _, n := range nodes {
				n.pause(10 * time.Second)
			}
			c.write(ctx, rate, 10*time.Second)
		},
		"burst": func(ctx context.Context, _ slowNodes, c *crowd) { c.write(ctx, 10*rate, 10*time.Second) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := startSlowNodes(t, 3)
				var c crowd
				for i := range clients {
					c.clients = append(c.clients, nodes.subscribeClient(i%len(nodes)))
				}
				c.write(t.Context(), rate, 10*time.Second)
				nodes.takeLoad()
				c.sent.Store(0)

				fault(t.Context(), nodes, &c)
				c.write(t.Context(), rate, 60*time.Second)

				load := nodes.takeLoad()
				t.Logf("%d messages, %d failed, %d due, %+v", c.sent.Load(), c.failed.Load(), c.due.Load(), load)
				for _, n := range nodes {
					assert.True(t, n.enqueue(0) < time.Second, "%s has a backlog of %v", n.addr, n.enqueue(0))
				}
				assert.Zero(t, c.failed.Load())
				assert.True(t, load.sends < c.sent.Load()*3/2, "too many attempts")
				assert.True(t, load.streams <= 8*clients, "too many streams")
				assert.True(t, load.connections <= 6*clients, "too many connections")
			})
		})
	}
}

// SendSignal records the signal as a call.
func (n *fakeNode) SendSignal(ctx context.Context, _ *chatpb.SendSignalRequest) (*chatpb.SendSignalResponse, error) {
	n.recordCall(ctx, "")
	return &chatpb.SendSignalResponse{}, nil
}

// SearchMessages finds nothing, and needs almost the whole timeout for that.
func (*fakeNode) SearchMessages(context.Context, *chatpb.SearchMessagesRequest) (*chatpb.SearchMessagesResponse, error) {
	time.Sleep(1900 * time.Millisecond)
	return &chatpb.SearchMessagesResponse{}, nil
}

// signalArrives sends a signal, and reports whether it has reached the node.
func (n *slowNode) signalArrives(cl *Client) bool {
	before, _ := n.recordedCalls()
	must.Do(cl.SendSignal(n.cluster.t.Context(), ToRoom("r1"), Typing, nil))
	after, _ := n.recordedCalls()
	return len(after) > len(before)
}

// sendSlowly makes a send wait for a backlog at the node.
func (n *slowNode) sendSlowly(cl *Client, backlog time.Duration) {
	n.enqueue(backlog)
	must.Do(trySend(n.cluster.t.Context(), cl))
}

func TestSlowCluster_DropsSignals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startSlowNodes(t, 1)
		n := nodes[0]
		cl := nodes.subscribeClient(0)
		assert.True(t, n.signalArrives(cl))

		n.sendSlowly(cl, 1500*time.Millisecond)
		assert.False(t, n.signalArrives(cl))
		must.Do(trySend(t.Context(), cl))
		assert.True(t, n.signalArrives(cl), "after a fast response")

		n.sendSlowly(cl, 1500*time.Millisecond)
		time.Sleep(9 * time.Second)
		assert.False(t, n.signalArrives(cl))
		time.Sleep(time.Second)
		assert.True(t, n.signalArrives(cl), "after ten seconds")
	})
}

// A slow cluster gets a request for the nodes less often, unless the client
// may need another node.
func TestSlowCluster_Discovery(t *testing.T) {
	for name, endDelay := range map[string]func(*slowNode, *Client){
		"the overload lasts": nil,
		"the overload ends":  func(n *slowNode, cl *Client) { n.sendSlowly(cl, 0) },
		"the node is silent": func(n *slowNode, cl *Client) {
			n.pause(time.Hour)
			for range 2 {
				time.Sleep(retry.MaxSilence / 2)
				cl.endpoints.policy.RecordTimeout(retry.MinTimeout)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				nodes := startSlowNodes(t, 1)
				n := nodes[0]
				var requests atomic.Int64
				n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
					requests.Add(1)
					return newStatus(true, n.addr), nil
				}
				cl := nodes.subscribeClient(0)
				overload := func(d time.Duration) {
					for end := time.Now().Add(d); time.Now().Before(end); {
						n.sendSlowly(cl, 1500*time.Millisecond)
					}
				}

				overload(time.Second)
				requests.Store(0)
				signal(cl.endpoints.failed)
				overload(discoveryInterval / 2)
				assert.Equal(t, 0, requests.Load())

				if endDelay == nil {
					overload(maxDiscoveryDelay - 2*discoveryInterval)
					assert.Equal(t, 0, requests.Load())
					overload(2 * discoveryInterval)
				} else {
					endDelay(n, cl)
					time.Sleep(discoveryInterval/2 + time.Millisecond)
				}
				assert.NotZero(t, requests.Load())
			})
		})
	}
}

// A client with slow responses keeps its cluster while a deployment replaces a node
// every 20 seconds, and the client's own node last. If the nodes drain, they may
// also leave together.
func TestSlowCluster_Deployment(t *testing.T) {
	for phase := range 20 {
		synctest.Test(t, func(t *testing.T) {
			c := &replaceableCluster{fakeCluster: newFakeCluster(t)}
			add := func() *fakeNode {
				n := c.addNode()
				send := n.send
				n.send = func(ctx context.Context, r *chatpb.SendRequest) (*chatpb.SendResponse, error) {
					sleepContext(ctx, retry.SlowResponse)
					return send(ctx, r)
				}
				return n.fakeNode
			}
			cl := c.newClient(add(), add(), add())
			work := func(d time.Duration) {
				for end := time.Now().Add(d); time.Now().Before(end); {
					assert.NoError(t, trySend(t.Context(), cl))
				}
			}

			work(time.Duration(20+phase) * time.Second)
			own := cl.Endpoints()[0]
			for replaced := range 3 {
				add()
				work(15 * time.Second)
				isNext := func(n *replaceableNode) bool { return (n.addr == own) == (replaced == 2) }
				c.removeNode(slices.IndexFunc(c.members, isNext), chaterr.ErrClosed).kill()
				work(5 * time.Second)
			}

			add()
			for range 3 {
				time.AfterFunc(3*time.Second, c.removeNode(0, chaterr.ErrDraining).kill)
			}
			work(5 * time.Second)
		})
	}
}

// An overload makes the client patient, but not with a node that is silent.
func TestSlowCluster_FreezeAfterOverload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startSlowNodes(t, 3)
		cl := nodes.subscribeClient(0)
		nodes.takeLoad()
		for _, backlog := range []time.Duration{time.Second, 4 * time.Second, 10 * time.Second} {
			nodes[0].sendSlowly(cl, backlog)
		}
		assert.Equal(t, nodeLoad{sends: 3, streams: 1}, nodes.takeLoad())

		nodes[0].pause(time.Hour)
		took := elapsed(func() { must.Do(trySend(t.Context(), cl)) })
		assert.True(t, took <= 8*time.Second, "the send took %v", took)
	})
}

func TestSlowCluster_SearchTeachesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startSlowNodes(t, 2)
		cl := nodes.subscribeClient(0)
		search := func() {
			for _, err := range cl.Search(t.Context(), "word", SearchQuery{}) {
				must.Do(err)
			}
		}

		search()
		assert.True(t, nodes[0].signalArrives(cl))

		search()
		nodes[0].pause(time.Hour)
		took := elapsed(func() { must.Do(trySend(t.Context(), cl)) })
		assert.True(t, took < 3*time.Second, "the send took %v", took)
	})
}

// Sends use unary calls while their stream does not open, but no longer.
func TestSlowCluster_LateSendStream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		streamed := &fakeNode{cluster: c}
		n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) { return newStatus(true, n.addr), nil }
		n.connect = func(s connectServer) error {
			sleepContext(s.Context(), 5*time.Second)
			return streamed.Connect(s)
		}
		cl := c.newClient(n)

		must.Do(trySend(t.Context(), cl))
		time.Sleep(6 * time.Second)
		must.Do(trySend(t.Context(), cl))

		unarySends, _ := n.recordedCalls()
		streamedSends, _ := streamed.recordedCalls()
		assert.Equal(t, 1, len(unarySends))
		assert.Equal(t, 1, len(streamedSends))
	})
}

func TestSlowCluster_Backoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		cl := c.newClient(n)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()

		// backoffs returns the pauses of a send whose first attempts fail.
		backoffs := func(failures int) (pauses []time.Duration) {
			last := time.Now()
			n.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
				pauses = append(pauses, time.Since(last))
				last = time.Now()
				if len(pauses) <= failures {
					return nil, wireError(chaterr.ErrNoLeader)
				}
				return &chatpb.SendResponse{Receipt: &chatpb.Receipt{RoomId: "r1", Seq: 1}}, nil
			}
			must.Do(trySend(ctx, cl))
			return pauses[1:]
		}

		late := backoffs(80)[60:]
		assert.True(t, slices.Min(late) >= 2500*time.Millisecond, "no growth: %v", late)
		assert.True(t, slices.Max(late) <= 5*time.Second, "no cap: %v", late)
		assert.True(t, slices.Max(late)-slices.Min(late) > 500*time.Millisecond, "no jitter: %v", late)
		assert.Equal(t, []time.Duration{100 * time.Millisecond}, backoffs(1), "after a success")
	})
}

// A busy stream has no heartbeats, so its events must end an outage. Otherwise
// the next election would begin with the longest backoff.
func TestSlowCluster_BusyStreamEndsOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		const events = 60
		noLeader := wireError(chaterr.ErrNoLeader)
		n.subscribe = func(times int, r *chatpb.SubscribeRequest, s subscribeServer) error {
			switch times {
			case 1:
				return noLeader
			case 2:
				for seq := 1; seq <= events; seq++ {
					time.Sleep(time.Second)
					must.Do(s.Send(messageFrame(seq, seq)))
				}
				return noLeader
			default:
				return sendFrames(nil, messageFrame(events+1, events+1))(times, r, s)
			}
		}
		s := must.Get(c.newClient(n).Subscribe(t.Context(), SubscribeOptions{}))
		for range events {
			receiveSeqs(t, s, 1)
		}

		took := elapsed(func() { receiveSeqs(t, s, 1) })
		assert.True(t, took < resumeJitter+200*time.Millisecond, "the next event took %v", took)
	})
}

// A late send stream that then fails is not a reason to stay with unary calls.
func TestSlowCluster_LateSendStreamFails(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		streamed := &fakeNode{cluster: c}
		n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) { return newStatus(true, n.addr), nil }
		var streams atomic.Int64
		n.connect = func(s connectServer) error {
			if streams.Add(1) > 1 {
				return streamed.Connect(s)
			}
			sleepContext(s.Context(), 5*time.Second)
			return wireError(chaterr.ErrOverloaded)
		}
		n.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error {
			for s.Send(messageFrame(1, 0)) == nil {
				sleepContext(s.Context(), time.Second)
			}
			return nil
		}
		cl := c.newClient(n)
		must.Get(cl.Subscribe(t.Context(), SubscribeOptions{})) // keeps the connection

		for range 3 {
			must.Do(trySend(t.Context(), cl))
			time.Sleep(6 * time.Second)
		}

		streamedSends, _ := streamed.recordedCalls()
		assert.Equal(t, 1, len(streamedSends))
	})
}

// A proxy may route the retry to the frozen node, too.
func TestSlowCluster_FreezeBehindProxy(t *testing.T) {
	for _, backlog := range []time.Duration{0, 1400 * time.Millisecond, 10 * time.Second} {
		runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
			frozen, other := c.startNode("n1:1"), c.startNode("n2:1")
			cl := dialThrough(t, c.balance(new(atomic.Int32), frozen, frozen, other))
			must.Do(trySend(t.Context(), cl))
			cl.endpoints.policy.RecordResponse(backlog)

			c.net.Cut("client", frozen.addr)
			took := elapsed(func() { must.Do(trySend(t.Context(), cl)) })
			assert.True(t, took <= 15*time.Second, "after responses of %v, the send took %v", backlog, took)
		})
	}
}

// The client leaves one slow node of three, and forgets its slowness.
func TestSlowCluster_OneSlowNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := startSlowNodes(t, 3)
		cl := nodes.subscribeClient(0)
		nodes[0].sendSlowly(cl, time.Minute)
		must.Do(trySend(t.Context(), cl))
		assert.True(t, nodes[1].signalArrives(cl))

		nodes[1].pause(time.Hour)
		took := elapsed(func() { must.Do(trySend(t.Context(), cl)) })
		assert.True(t, took < 3*time.Second, "the send took %v", took)
	})
}
