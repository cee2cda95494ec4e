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
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/cursor"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/retry"
)

// replaceableCluster is a fakeCluster whose nodes share a log and can be
// replaced.
type replaceableCluster struct {
	*fakeCluster
	log fakeLog

	mu      sync.Mutex // guards the fields below
	started int
	members []*replaceableNode
}

type replaceableNode struct {
	*fakeNode
	left     error    // the node rejects calls with it; nil for a member
	lastList []string // servers at the time when the node left
}

// state returns the servers that a node knows, and the reason why it rejects
// calls.
func (c *replaceableCluster) state(n *replaceableNode) (addrs []string, left error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if n.left != nil {
		return n.lastList, n.left
	}
	return c.addrsLocked(), nil
}

func (c *replaceableCluster) addrsLocked() (addrs []string) {
	for _, n := range c.members {
		addrs = append(addrs, n.addr)
	}
	return addrs
}

// addNode adds a new node to the cluster.
func (c *replaceableCluster) addNode() *replaceableNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.started++
	n := &replaceableNode{fakeNode: c.startNode(fmt.Sprintf("n%d:1", c.started))}

	n.send = func(_ context.Context, r *chatpb.SendRequest) (*chatpb.SendResponse, error) {
		if _, left := c.state(n); left != nil {
			return nil, wireError(left)
		}
		return &chatpb.SendResponse{Receipt: &chatpb.Receipt{RoomId: "r1", Seq: c.log.apply(r.OperationId)}}, nil
	}

	n.subscribe = func(_ int, r *chatpb.SubscribeRequest, s subscribeServer) error {
		sent := c.log.len()
		if r.Cursor != "" {
			from, err := cursor.Parse(r.Cursor)
			if err != nil {
				return wireError(err)
			}
			sent = int(from.Index)
		}

		for first := true; s.Context().Err() == nil; first = false {
			if _, left := c.state(n); left != nil {
				return wireError(left)
			}
			if last := c.log.len(); first || last > sent {
				if err := s.Send(messageFrame(sent+1, last)); err != nil {
					return err
				}
				sent = last
			}
			sleepContext(s.Context(), 10*time.Millisecond)
		}
		return nil
	}

	n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
		addrs, left := c.state(n)
		return newStatus(left == nil, addrs...), nil
	}

	c.members = append(c.members, n)
	return n
}

// removeNode removes member i. The node then rejects calls with err.
func (c *replaceableCluster) removeNode(i int, err error) *replaceableNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	n := c.members[i]
	n.left = err
	n.lastList = c.addrsLocked()
	c.members = slices.Delete(c.members, i, i+1)
	return n
}

func (l *fakeLog) len() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.applied)
}

// A client with one login continues while all nodes are replaced, again and
// again: no send fails, and the subscription gets each message once. In the
// end, the client knows only the members of the cluster and the nodes of its
// first list.
func TestDiscovery_AllNodesReplaced(t *testing.T) {
	heavy.OrRace(t)
	removed := func(c *replaceableCluster, i int) { c.removeNode(i, chaterr.ErrNodeRemoved) }
	shutDown := func(c *replaceableCluster, i int) {
		n := c.removeNode(i, chaterr.ErrDraining)
		time.AfterFunc(10*time.Millisecond, n.kill) // until then, it still responds
	}
	killed := func(c *replaceableCluster, i int) { c.removeNode(i, chaterr.ErrClosed).kill() }
	cutOff := func(c *replaceableCluster, i int) { c.net.Cut("client", c.removeNode(i, chaterr.ErrClosed).addr) }

	for name, tt := range map[string]struct {
		remove func(c *replaceableCluster, i int)
		// the client's node is the last of three to leave, so the client has
		// noticed nothing
		last bool
		took time.Duration // upper limit for a send
	}{
		"removed":         {removed, false, 0},
		"removed, last":   {removed, true, retry.MinBackoff},
		"shut down":       {shutDown, false, 0},
		"shut down, last": {shutDown, true, retry.MinBackoff},
		"killed":          {killed, false, 0},
		"cut off":         {cutOff, false, retry.MinTimeout},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &replaceableCluster{fakeCluster: newFakeCluster(t)}
				cl := c.newClient(c.addNode().fakeNode, c.addNode().fakeNode, c.addNode().fakeNode)
				s, err := cl.Subscribe(t.Context(), SubscribeOptions{})
				assert.NoError(t, err)

				for replaced := range 12 {
					c.addNode()
					time.Sleep(time.Second)
					leaving := 0
					if tt.last {
						clientsNodeLeaves := replaced%3 == 2
						leaving = slices.IndexFunc(c.members, func(n *replaceableNode) bool {
							isClientsNode := n.addr == cl.Endpoints()[0]
							return isClientsNode == clientsNodeLeaves
						})
					}
					tt.remove(c, leaving)

					for range 2 {
						var r Receipt
						d := elapsed(func() { r, err = cl.Send(t.Context(), ToRoom("r1"), Draft{Text: "x"}) })
						if err != nil || d > tt.took {
							t.Fatalf("after %d replacements: sent after %v, %v", replaced, d, err)
						}
						if got := receiveSeqs(t, s, 1); got[0] != r.Seq {
							t.Fatalf("after %d replacements: got message %d, want %d", replaced, got[0], r.Seq)
						}
						time.Sleep(time.Second)
					}
				}

				_ = s.Close() // never fails
				time.Sleep(2 * discoveryInterval)
				want := append(c.addrsLocked(), "n1:1", "n2:1", "n3:1")
				if got := cl.Endpoints(); !sameElements(got, want) || !slices.Contains(want[:3], got[0]) {
					t.Errorf("the client knows %q, want %q", got, want)
				}
			})
		})
	}
}

func sameElements(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// A client that has a name of the cluster is back after one timeout when all five
// nodes have been replaced at once. It needs a second timeout if the connection
// of the name has vanished, too.
func TestDiscovery_NameFirst(t *testing.T) {
	for preferred, timeouts := range map[string]time.Duration{"n2:1": 1, "chat:1": 2} {
		t.Run(preferred, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &replaceableCluster{fakeCluster: newFakeCluster(t)}
				var target atomic.Pointer[replaceableNode]
				for range 5 {
					target.Store(c.addNode())
				}
				dial := func(ctx context.Context, addr string) (net.Conn, error) {
					if addr == "chat:1" {
						addr = target.Load().addr
					}
					return c.net.Dialer("client")(ctx, addr)
				}

				cl, err := Dial(t.Context(), []string{"chat:1"}, WithDialer(dial), WithToken("chs_token"))
				assert.NoError(t, err)
				defer func() { assert.NoError(t, cl.Close()) }()
				send := func() {
					_, err := cl.Send(t.Context(), ToRoom("r1"), Draft{Text: "x"})
					assert.NoError(t, err)
				}
				assert.NoError(t, cl.Prefer(preferred))
				send()

				target.Store(c.addNode())
				for range 5 {
					c.net.Cut("client", c.removeNode(0, chaterr.ErrClosed).addr)
				}
				assert.Equal(t, timeouts*retry.MinTimeout, elapsed(send))
			})
		})
	}
}

// A client learns of each new node within 15 seconds.
func TestDiscovery_NewNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &replaceableCluster{fakeCluster: newFakeCluster(t)}
		cl := c.newClient(c.addNode().fakeNode)
		for range 30 {
			n := c.addNode()
			time.Sleep(15 * time.Second)
			assert.SliceContains(t, cl.Endpoints(), n.addr)
		}
	})
}

// A client without calls requests the nodes at a limited rate, and forgets those
// that were replaced.
func TestDiscovery_IdleClient(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newFakeCluster(t)
		n := c.startNode("n1:1")
		var requests atomic.Int32
		n.getStatus = func(context.Context) (*chatpb.GetStatusResponse, error) {
			return newStatus(true, "n1:1", fmt.Sprintf("x%d:1", requests.Add(1))), nil
		}
		cl := c.newClient(n)

		time.Sleep(time.Hour)
		count := int(requests.Load())
		if got, want := cl.Endpoints(), []string{"n1:1", fmt.Sprintf("x%d:1", count)}; !slices.Equal(got, want) {
			t.Errorf("the client knows %q, want %q", got, want)
		}
		if want := int(time.Hour / discoveryInterval); count < want/2 || count > 2*want {
			t.Errorf("%d requests in an hour, want about %d", count, want)
		}
	})
}

// While no node serves a subscription, the client requests the nodes at a
// limited rate, and only from one node at a time. Close does not wait for a
// response.
func TestDiscovery_LimitedRate(t *testing.T) {
	heavy.OrRace(t)
	ready := newStatus(true, "n1:1", "n2:1", "n3:1")
	notReady := newStatus(false, "n1:1", "n2:1", "n3:1")
	for name, tt := range map[string]struct {
		status    func(ctx context.Context) (*chatpb.GetStatusResponse, error)
		options   []Option
		low, high int32 // limits for the requests to three nodes in ten minutes
	}{
		"no node is ready":    {func(context.Context) (*chatpb.GetStatusResponse, error) { return notReady, nil }, nil, 3 * 40, 3 * 80},
		"no node answers":     {func(ctx context.Context) (*chatpb.GetStatusResponse, error) { return nil, waitDone(ctx) }, nil, 3 * 40, 3 * 80},
		"all nodes are ready": {func(context.Context) (*chatpb.GetStatusResponse, error) { return ready, nil }, nil, 45, 120},
		"the host rejects": {func(context.Context) (*chatpb.GetStatusResponse, error) {
			return nil, status.Error(codes.PermissionDenied, "an interceptor of the host")
		}, nil, 45, 3 * 120},
		"without discovery": {func(context.Context) (*chatpb.GetStatusResponse, error) { return ready, nil }, []Option{WithoutDiscovery()}, 0, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t)
				var dialed atomic.Bool
				var requests, inProgress atomic.Int32
				addrs := []string{"n1:1", "n2:1", "n3:1"}
				for _, addr := range addrs {
					n := c.startNode(addr)
					n.subscribe = sendFrames(chaterr.ErrNoLeader)
					n.getStatus = func(ctx context.Context) (*chatpb.GetStatusResponse, error) {
						if !dialed.Load() {
							return ready, nil
						}
						requests.Add(1)
						inProgress.Add(1)
						defer inProgress.Add(-1)
						// a request that the client has just abandoned ends
						// meanwhile
						time.Sleep(time.Millisecond)
						if inProgress.Load() > 1 {
							t.Error("two requests at the same time")
						}
						return tt.status(ctx)
					}
				}

				cl, err := Dial(t.Context(), addrs, append(tt.options, WithDialer(c.net.Dialer("client")))...)
				assert.NoError(t, err)
				dialed.Store(true)

				ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
				defer cancel()
				if _, err := cl.Subscribe(ctx, SubscribeOptions{}); err == nil {
					t.Error("subscribed")
				}
				if got := requests.Load(); got < tt.low || got > tt.high {
					t.Errorf("%d requests, want %d to %d", got, tt.low, tt.high)
				}

				d := elapsed(func() { err = cl.Close() })
				if err != nil || d != 0 {
					t.Errorf("Close: %v after %v", err, d)
				}
			})
		})
	}
}

// update removes an endpoint only if it was discovered, if no call uses it, and
// if it is missing from a current list. Endpoints that are not listed come
// last, but the preferred one stays first.
func TestEndpointList_Update(t *testing.T) {
	l := endpointList{dial: (&Client{}).dialNode}
	update := func(current bool, servers []string, want ...string) {
		t.Helper()
		l.update(servers, nil, current)
		if got := l.addrs(); !slices.Equal(got, want) {
			t.Errorf("after the list %q: got %q, want %q", servers, got, want)
		}
	}

	l.add("given:1")
	l.add("other:1")
	update(true, []string{"n1:1", "n2:1"}, "given:1", "n1:1", "n2:1", "other:1")

	assert.NoError(t, l.prefer("n2:1"))
	n2, err := l.pick()
	if err != nil || n2.conn.endpoint.addr != "n2:1" {
		t.Fatalf("picked %v, %v", n2, err)
	}
	update(true, []string{"n3:1"}, "n2:1", "n3:1", "given:1", "other:1")

	l.release(n2.conn)
	update(false, []string{"n4:1"}, "n2:1", "n4:1", "n3:1", "given:1", "other:1")
	update(true, []string{"n4:1"}, "n4:1", "given:1", "other:1")
	assert.NoError(t, l.close())
}

// When a node shuts down, its streams name the servers of the cluster, which
// the client could not ask for any more.
func TestDiscovery_StreamTrailer(t *testing.T) {
	subscribe := func(ctx context.Context, cl *Client) error {
		_, err := cl.Subscribe(ctx, SubscribeOptions{})
		return err
	}
	send := func(ctx context.Context, cl *Client) error {
		_, err := cl.Send(ctx, ToRoom("r1"), Draft{Text: "x"})
		return err
	}

	for name, tt := range map[string]struct {
		call    func(ctx context.Context, cl *Client) error
		options []Option
		want    []string
	}{
		"Subscribe":         {subscribe, nil, []string{"n1:1", "n2:1"}},
		"Connect":           {send, nil, []string{"n1:1", "n2:1"}},
		"without discovery": {subscribe, []Option{WithoutDiscovery()}, []string{"n1:1"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := newFakeCluster(t)
				n := c.startNode("n1:1")
				end := func(s grpc.ServerStream) error {
					s.SetTrailer(metadata.Pairs("chat-servers", "n2:1"))
					return wireError(chaterr.ErrDraining)
				}
				n.subscribe = func(_ int, _ *chatpb.SubscribeRequest, s subscribeServer) error { return end(s) }
				n.connect = func(s connectServer) error { return end(s) }
				cl, err := Dial(t.Context(), []string{"n1:1"}, append(tt.options, WithDialer(c.net.Dialer("client")))...)
				assert.NoError(t, err)

				ctx, cancel := context.WithTimeout(t.Context(), time.Second)
				defer cancel()
				if err := tt.call(ctx, cl); err == nil {
					t.Error("a node has accepted the call")
				}
				if got := cl.Endpoints(); !sameElements(got, tt.want) {
					t.Errorf("the client knows %q, want %q", got, tt.want)
				}
				assert.NoError(t, cl.Close())
			})
		})
	}
}

// The client cannot dial the nodes that have a URL as their address.
func TestDiscovery_SkipsURLs(t *testing.T) {
	var c Client
	c.endpoints.add("n1:1")
	c.updateEndpoints(&chatpb.GetStatusResponse{
		Ready:   true,
		Servers: []*chatpb.Server{{Address: "http://n2/chat/"}, {Address: "n3:1"}},
	})
	if got := len(c.endpoints.endpoints); got != 2 {
		t.Errorf("the client has %d endpoints, want n1 and n3", got)
	}
}

// Each deployment of a platform leaves three stopped servers, which the cluster
// lists until it is full. They must not keep their successors out of the
// client's list.
func TestDiscovery_ManyStoppedServers(t *testing.T) {
	for _, source := range []string{"status", "trailer"} {
		t.Run(source, func(t *testing.T) {
			var c Client
			for _, addr := range []string{"given1:1", "given2:1", "given3:1"} {
				c.endpoints.add(addr)
			}

			var servers []string // the newest first
			for i := range 30 {
				alive := []string{fmt.Sprintf("a%d:1", i), fmt.Sprintf("b%d:1", i), fmt.Sprintf("c%d:1", i)}
				servers = slices.Concat(alive, servers[:min(len(servers), 60)])
				status := newStatus(true, servers...)
				for _, s := range status.Servers[len(alive):] {
					s.Alive = false
				}

				if source == "trailer" {
					c.addServers(metadata.MD{"chat-servers": servers})
				} else {
					c.updateEndpoints(status)
				}
				known := c.Endpoints()
				for _, addr := range append(alive, "given1:1", "given2:1", "given3:1") {
					assert.SliceContains(t, known, addr, "after %d deployments", i)
				}
				assert.True(t, len(known) <= maxEndpoints)

				c.updateEndpoints(status) // from the node at which the client has continued
			}
		})
	}
}
