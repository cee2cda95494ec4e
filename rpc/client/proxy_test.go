package client

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/chatpb"
)

// dialThrough returns a client that knows one address, and opens its
// connections with dial.
func dialThrough(t *testing.T, dial func(context.Context, string) (net.Conn, error)) *Client {
	t.Helper()
	cl, err := Dial(t.Context(), []string{"proxy:1"}, WithDialer(dial), WithToken("chs_token"), WithoutDiscovery())
	assert.NoError(t, err)
	t.Cleanup(func() { _ = cl.Close() }) // never fails
	return cl
}

// balance returns a dial function that connects to one node after the other.
func (c *fakeCluster) balance(dials *atomic.Int32, nodes ...*fakeNode) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, _ string) (net.Conn, error) {
		return c.net.Dialer("client")(ctx, nodes[int(dials.Add(1)-1)%len(nodes)].addr)
	}
}

// No code ends a call or a subscription unless chat has named the reason.
func TestProxy_ErrorsWithoutReason(t *testing.T) {
	for code := codes.Canceled; code <= codes.Unauthenticated; code++ {
		t.Run(code.String(), func(t *testing.T) {
			runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
				n := c.startNode("n1:1")
				proxyErr := status.Error(code, "of a proxy")
				n.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
					if calls, _ := n.recordedCalls(); len(calls) < 3 {
						return nil, proxyErr
					}
					return &chatpb.SendResponse{Receipt: &chatpb.Receipt{Seq: 1}}, nil
				}
				n.subscribe = func(times int, r *chatpb.SubscribeRequest, s subscribeServer) error {
					if times == 2 {
						return sendFrames(proxyErr, messageFrame(1, 1))(times, r, s)
					} else if times < 10 {
						return proxyErr
					}
					return sendFrames(nil, messageFrame(1, 2))(times, r, s)
				}
				cl := c.newClient(n)

				receipt, err := cl.Send(t.Context(), ToUser("bob"), Draft{Text: "hello"})
				if calls, _ := n.recordedCalls(); err != nil || !slices.Equal(calls, slices.Repeat([]string{receipt.OperationID}, 3)) {
					t.Errorf("got %v after the attempts %q", err, calls)
				}

				s, err := cl.Subscribe(t.Context(), SubscribeOptions{})
				assert.NoError(t, err)
				if got := receiveSeqs(t, s, 2); !slices.Equal(got, []uint64{1, 2}) {
					t.Errorf("got %v, want 1 and 2", got)
				}
			})
		})
	}
}

// A caller whose credentials a proxy rejects learns that soon, with the status
// of the proxy.
func TestProxy_DeniesAccess(t *testing.T) {
	runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
		n := c.startNode("n1:1")
		denial := status.Error(codes.Unauthenticated, "the token has expired")
		n.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) { return nil, denial }
		n.subscribe = sendFrames(denial)
		cl := c.newClient(n)

		var sendErr, subscribeErr error
		took := elapsed(func() {
			_, sendErr = cl.Send(t.Context(), ToUser("bob"), Draft{Text: "hello"})
			_, subscribeErr = cl.Subscribe(t.Context(), SubscribeOptions{})
		})
		if !isAccessDenied(sendErr) || !errors.Is(sendErr, ErrUnknownOutcome) || !isAccessDenied(subscribeErr) || took > 4*maxDeniedTime {
			t.Errorf("got %v and %v after %v", sendErr, subscribeErr, took)
		}
	})
}

// Behind a TCP load balancer, only a new connection reaches another node.
func TestProxy_SharedAddress(t *testing.T) {
	for name, fault := range map[string]func(c *fakeCluster, n *fakeNode, broken *atomic.Bool){
		"the node has no leader": func(_ *fakeCluster, _ *fakeNode, broken *atomic.Bool) { broken.Store(true) },
		"the node is frozen":     func(c *fakeCluster, n *fakeNode, _ *atomic.Bool) { c.net.Cut("client", n.addr) },
	} {
		t.Run(name, func(t *testing.T) {
			runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
				bad := c.startNode("n1:1")
				good := c.startNode("n2:1")
				var broken atomic.Bool
				bad.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
					return nil, wireError(chaterr.ErrNoLeader)
				}
				bad.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error {
					for s.Send(messageFrame(1, 0)) == nil {
						if slept := sleepContext(s.Context(), 2*time.Second); !slept || broken.Load() {
							break
						}
					}
					return wireError(chaterr.ErrNoLeader)
				}
				good.subscribe = sendFrames(nil, messageFrame(1, 1))

				// The second connection of each client is unlucky, too.
				sender := dialThrough(t, c.balance(new(atomic.Int32), bad, bad, good))
				reader := dialThrough(t, c.balance(new(atomic.Int32), bad, bad, good))
				s, err := reader.Subscribe(t.Context(), SubscribeOptions{})
				assert.NoError(t, err)

				fault(c, bad, &broken)
				if d := elapsed(func() { receiveSeqs(t, s, 1) }); d > 10*time.Second {
					t.Errorf("the event arrived after %v", d)
				}
				d := elapsed(func() { _, err = sender.Send(t.Context(), ToUser("bob"), Draft{Text: "hello"}) })
				if err != nil || d > 8*time.Second {
					t.Errorf("sent after %v: %v", d, err)
				}
			})
		})
	}
}

// A proxy that picks a node for each call may have given the sends and the
// subscription to different nodes. If that of the subscription stops, the sends
// keep their stream, even while the proxy holds new calls. If both have had the
// same node, the proxy may pick one for each connection, so that is replaced.
func TestProxy_DrainKeepsWorkingSendStream(t *testing.T) {
	for name, isSameNode := range map[string]bool{"two nodes": false, "one node": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t)
				first := c.startNode("n1:1")
				second := c.startNode("n2:1")
				drain := make(chan struct{})
				first.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
					if isSameNode && wait.IsClosed(drain) {
						return nil, wireError(chaterr.ErrDraining)
					}
					return &chatpb.SendResponse{Receipt: &chatpb.Receipt{Seq: 1}}, nil
				}
				first.subscribe = func(times int, r *chatpb.SubscribeRequest, s subscribeServer) error {
					switch {
					case times == 1:
						_ = s.Send(messageFrame(1, 0)) // Subscribe would fail
						<-drain
						return wireError(chaterr.ErrDraining)
					case isSameNode:
						return wireError(chaterr.ErrDraining)
					case times == 2:
						return waitDone(s.Context())
					default:
						return sendFrames(nil, messageFrame(1, 1))(times, r, s)
					}
				}
				second.subscribe = sendFrames(nil, messageFrame(1, 1))

				var dials atomic.Int32
				cl := dialThrough(t, c.balance(&dials, first, second))
				s, err := cl.Subscribe(t.Context(), SubscribeOptions{})
				assert.NoError(t, err)
				for i := range 50 {
					if i == 20 {
						close(drain)
					}
					_, err := cl.Send(t.Context(), ToUser("bob"), Draft{Text: "hello"})
					assert.NoError(t, err)
					time.Sleep(200 * time.Millisecond)
				}

				receiveSeqs(t, s, 1)
				assert.Equal(t, isSameNode, dials.Load() > 1, "whether the connection was replaced")
			})
		})
	}
}

// An election costs no connection, and a long time without a leader only a few.
func TestProxy_FewHandshakes(t *testing.T) {
	for leaderless, want := range map[time.Duration]int32{900 * time.Millisecond: 1, time.Minute: 1 + replaceBurst + 6} {
		runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
			n := c.startNode("n1:1")
			end := time.Now().Add(leaderless)
			n.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
				if time.Now().Before(end) {
					return nil, wireError(chaterr.ErrNoLeader)
				}
				return &chatpb.SendResponse{Receipt: &chatpb.Receipt{Seq: 1}}, nil
			}

			var dials atomic.Int32
			cl := dialThrough(t, c.balance(&dials, n))
			ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
			defer cancel()
			if _, err := cl.Send(ctx, ToUser("bob"), Draft{Text: "hello"}); err != nil || dials.Load() > want {
				t.Errorf("after %v without a leader: %d connections, want at most %d; %v", leaderless, dials.Load(), want, err)
			}

			synctest.Wait()
			if len(cl.endpoints.conns) != 1 {
				t.Errorf("%d connections are open", len(cl.endpoints.conns))
			}
		})
	}
}

// A connection that always needs long to open works, also if each caller gives
// up earlier.
func TestDial_SlowPath(t *testing.T) {
	for _, delay := range []time.Duration{1500 * time.Millisecond, 5 * time.Second, 15 * time.Second} {
		runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
			n := c.startNode("n1:1")
			cl := dialThrough(t, func(ctx context.Context, _ string) (net.Conn, error) {
				if !sleepContext(ctx, delay) {
					return nil, ctx.Err()
				}
				return c.net.Dialer("client")(ctx, n.addr)
			})

			c.net.Reset("client", n.addr)
			start := time.Now()
			for err := ErrNoLeader; err != nil; {
				if time.Since(start) > delay+2*time.Second {
					t.Fatalf("with a delay of %v: %v", delay, err)
				}
				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				_, err = cl.Send(ctx, ToUser("bob"), Draft{Text: "hello"})
				cancel()
			}
		})
	}
}

// slowConn receives 10 kB per second.
type slowConn struct{ net.Conn }

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b[:min(len(b), 1400)])
	time.Sleep(time.Duration(n) * 100 * time.Microsecond)
	return n, err
}

// A page or a frame that needs longer than any timeout arrives at the first
// attempt.
func TestCall_SlowLink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		large := &chatpb.Message{Seq: 1, Text: strings.Repeat("x", 200_000)}
		n.list = func(context.Context, *chatpb.ListMessagesRequest) (*chatpb.ListMessagesResponse, error) {
			return &chatpb.ListMessagesResponse{Messages: []*chatpb.Message{large}}, nil
		}
		frame := messageFrame(1, 1)
		frame.Events[0].Kind = &chatpb.Event_Message{Message: large}
		n.subscribe = sendFrames(nil, messageFrame(1, 0), frame)
		cl := dialThrough(t, func(ctx context.Context, _ string) (net.Conn, error) {
			conn, err := c.net.Dialer("client")(ctx, n.addr)
			return slowConn{conn}, err
		})

		for _, err := range cl.History(t.Context(), ToRoom("r1"), Query{}) {
			if calls, _ := n.recordedCalls(); err != nil || len(calls) != 1 {
				t.Fatalf("got %v after %d attempts", err, len(calls))
			}
		}

		s, err := cl.Subscribe(t.Context(), SubscribeOptions{})
		assert.NoError(t, err)
		receiveSeqs(t, s, 1)
	})
}
