package client

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/retry"
)

// startNodes starts n1 and further nodes that serve sends, subscriptions and
// files.
func (c *fakeCluster) startNodes(count int) (nodes []*fakeNode) {
	c.file = newContent(100)
	for i := range count {
		n := c.startNode(fmt.Sprintf("n%d:1", i+1))
		n.subscribe = sendFrames(nil, messageFrame(1, 0))
		nodes = append(nodes, n)
	}
	return nodes
}

// failAll makes a node fail all sends, subscriptions and transfers.
func (n *fakeNode) failAll(fail func(context.Context) error) {
	n.send = func(ctx context.Context, _ *chatpb.SendRequest) (*chatpb.SendResponse, error) { return nil, fail(ctx) }
	n.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error { return fail(s.Context()) }
	n.beforeFrame = failAt(0, fail)
}

// listServers makes all nodes name each other, and the nodes in down as not
// alive.
func listServers(nodes []*fakeNode, down ...*fakeNode) {
	status := &chatpb.GetStatusResponse{Ready: true}
	for _, n := range nodes {
		server := &chatpb.Server{Id: n.addr, Address: n.addr, Alive: !slices.Contains(down, n)}
		status.Servers = append(status.Servers, server)
		n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) { return status, nil }
	}
}

func sendText(ctx context.Context, cl *Client) error {
	_, err := cl.Send(ctx, ToRoom("r1"), Draft{Text: "x"})
	return err
}

// clientTasks has each way in which a client uses a node.
var clientTasks = map[string]func(context.Context, *Client) error{
	"send": sendText,
	"subscribe": func(ctx context.Context, cl *Client) error {
		ctx, cancel := context.WithTimeout(ctx, retry.MaxTimeout)
		defer cancel()
		_, err := cl.Subscribe(ctx, SubscribeOptions{})
		return err
	},
	"upload": func(ctx context.Context, cl *Client) error {
		_, err := cl.Upload(ctx, bytes.NewReader(newContent(100)), UploadOptions{})
		return err
	},
	"download": func(ctx context.Context, cl *Client) error {
		_, err := downloadAll(ctx, cl)
		return err
	},
}

// The backoff of the first node ends while the client waits for the second. The
// client must still go on to the other nodes, of which only the last one works.
func TestEndpoints_ReachesWorkingNode(t *testing.T) {
	const s = time.Second
	vanish := func(n *fakeNode) { n.cluster.net.Cut("client", n.addr) }
	hang := func(n *fakeNode) { n.failAll(waitDone) }
	failSlowly := func(n *fakeNode) {
		n.failAll(func(ctx context.Context) error {
			sleepContext(ctx, s)
			return wireError(chaterr.ErrNoLeader)
		})
	}

	for name, tt := range map[string]struct {
		fault          func(*fakeNode)
		faulty         int
		call, transfer time.Duration // upper limits
	}{
		"two vanish":      {vanish, 2, 5 * s, 13 * s},
		"six vanish":      {vanish, 6, 13 * s, 21 * s},
		"two hang":        {hang, 2, 7 * s, 31 * s},
		"four hang":       {hang, 4, 25 * s, 151 * s},
		"two fail slowly": {failSlowly, 2, 3 * s, 3 * s},
	} {
		for taskName, task := range clientTasks {
			t.Run(name+"/"+taskName, func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					c := newFakeCluster(t)
					nodes := c.startNodes(tt.faulty + 1)
					cl := c.newClient(nodes[0])
					for _, n := range slices.Backward(nodes) {
						must.Do(cl.Prefer(n.addr))
					}
					for _, n := range nodes[:tt.faulty] {
						tt.fault(n)
					}

					limit := tt.call
					if taskName == "upload" || taskName == "download" {
						limit = tt.transfer
					}
					var err error
					d := elapsed(func() { err = task(t.Context(), cl) })
					if err != nil || d > limit {
						t.Errorf("got %v after %v, want success within %v", err, d, limit)
					}
				})
			})
		}
	}
}

// Servers whose machines are gone delay no failover, even if the other nodes
// first have to elect a leader.
func TestEndpoints_DeadServers(t *testing.T) {
	runWithStreamAndUnary(t, func(t *testing.T, c *fakeCluster) {
		const election = 300 * time.Millisecond
		nodes := c.startNodes(9)
		dead := nodes[1:7]
		listServers(nodes, dead...)
		for _, n := range dead {
			c.net.Cut("client", n.addr)
		}

		start := time.Now()
		for _, n := range nodes[7:] {
			n.send = func(context.Context, *chatpb.SendRequest) (*chatpb.SendResponse, error) {
				if time.Since(start) < election {
					return nil, wireError(chaterr.ErrNoLeader)
				}
				return &chatpb.SendResponse{Receipt: &chatpb.Receipt{}}, nil
			}
		}

		cl := c.newClient(nodes[0])
		nodes[0].kill()
		assert.NoError(t, sendText(t.Context(), cl))
		if d := time.Since(start); d > election+retry.MinBackoff {
			t.Errorf("the send took %v", d)
		}
	})
}

// A server can return after the report that it is not alive. The client reaches
// it, even if the nodes that were alive keep failing. After each silent server,
// these nodes get another attempt.
func TestEndpoints_WrongReport(t *testing.T) {
	for name, delay := range map[string]time.Duration{"fast failures": 0, "slow failures": time.Second} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t)
				nodes := c.startNodes(5)
				listServers(nodes, nodes[2:]...)
				var attempts []time.Duration // of the first node
				start := time.Now()
				for i, n := range nodes[:2] {
					n.failAll(func(ctx context.Context) error {
						if i == 0 {
							n.mu.Lock()
							attempts = append(attempts, time.Since(start))
							n.mu.Unlock()
						}
						sleepContext(ctx, delay)
						return wireError(chaterr.ErrNoLeader)
					})
				}
				c.net.Cut("client", nodes[2].addr)
				c.net.Cut("client", nodes[3].addr)

				assert.NoError(t, sendText(t.Context(), c.newClient(nodes[0])))
				for i := 1; i < len(attempts); i++ {
					if pause := attempts[i] - attempts[i-1]; pause > 2*delay+retry.MinTimeout {
						t.Errorf("the first node got no attempt for %v", pause)
					}
				}
				assert.True(t, attempts[len(attempts)-1] > 2*retry.MinTimeout, "attempts at %v", attempts)
			})
		})
	}
}
