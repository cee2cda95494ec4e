package e2e

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

type dialFunc = func(ctx context.Context, addr string) (net.Conn, error)

// networkFaults are faults of the connections between nodes that chattest does
// not have. Each field holds the address of the node with that fault.
type networkFaults struct {
	closedPort   atomic.Value // other nodes cannot connect to it
	cannotDial   atomic.Value // it cannot connect to other nodes
	smallInbound atomic.Value // it receives no large packets
	smallReturn  atomic.Value // it sends no large packets
	dialDelay    atomic.Int64 // of all connections, like that of a slow DNS server
}

func (f *networkFaults) option() chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) { o.Dial = f.wrap(o.Advertise, o.Dial) })
}

func (f *networkFaults) wrap(from string, dial dialFunc) dialFunc {
	return func(ctx context.Context, to string) (net.Conn, error) {
		select {
		case <-time.After(time.Duration(f.dialDelay.Load())):
		case <-ctx.Done():
			return nil, ctx.Err()
		}

		// Like a firewall that drops packets, the fault lets the dial hang.
		if f.closedPort.Load() == to || f.cannotDial.Load() == from {
			<-ctx.Done()
			return nil, ctx.Err()
		}

		conn, err := dial(ctx, to)
		if err != nil {
			return nil, err
		}
		return &mtuConn{Conn: conn, faults: f, local: from, remote: to}, nil
	}
}

// mtuConn is a TCP connection on a path with a wrong MTU. A large packet blocks
// its direction until the fault ends.
type mtuConn struct {
	net.Conn
	faults        *networkFaults
	local, remote string
	closed        atomic.Bool
}

func (c *mtuConn) awaitPath(size int, from, to string) {
	isBlocked := func() bool { return c.faults.smallInbound.Load() == to || c.faults.smallReturn.Load() == from }
	for size > 1400 && isBlocked() && !c.closed.Load() {
		time.Sleep(100 * time.Millisecond)
	}
}

func (c *mtuConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.awaitPath(n, c.remote, c.local)
	return n, err
}

func (c *mtuConn) Write(b []byte) (int, error) {
	c.awaitPath(len(b), c.local, c.remote)
	return c.Conn.Write(b)
}

func (c *mtuConn) Close() error {
	c.closed.Store(true)
	return c.Conn.Close()
}

// checkTraffic sends two messages of 3,000 bytes per second, and calls fault
// after the first message. Each message must arrive exactly once, and at most
// limit after its send began.
func checkTraffic(t *testing.T, sender, reader *client.Client, limit time.Duration, fault func()) {
	t.Helper()
	const messages = 24
	const pause = 500 * time.Millisecond
	events := must.Get(reader.Subscribe(t.Context(), client.SubscribeOptions{}))
	defer func() { _ = events.Close() }() // never fails

	var reading sync.WaitGroup
	var arrived []time.Time
	reading.Go(func() {
		for e, err := range events.All(within(t, 2*time.Minute)) {
			if err != nil {
				t.Errorf("the subscription has ended: %v", err)
			} else if e.Kind == client.MessageSent {
				arrived = append(arrived, time.Now())
				if !strings.HasPrefix(e.Message.Text, fmt.Sprint(len(arrived), " ")) {
					t.Errorf("message %d is %.10q", len(arrived), e.Message.Text)
				}
			}
			if len(arrived) == messages {
				return
			}
		}
		t.Errorf("%d of %d messages have arrived", len(arrived), messages)
	})

	var began []time.Time
	var longestSend, longestDelivery time.Duration
	for i := 1; i <= messages; i++ {
		began = append(began, time.Now())
		text := fmt.Sprint(i, " ", strings.Repeat("x", 3000))
		if _, err := sender.Send(t.Context(), client.ToUser("bob"), client.Draft{Text: text}); err != nil {
			t.Errorf("send %d: %v", i, err)
			break
		}
		longestSend = max(longestSend, time.Since(began[i-1]))
		time.Sleep(pause)
		if i == 1 {
			fault()
		}
	}

	reading.Wait()
	for i := range arrived {
		longestDelivery = max(longestDelivery, arrived[i].Sub(began[i]))
	}
	t.Logf("longest send %v, longest delivery %v", longestSend, longestDelivery)
	if max(longestSend, longestDelivery) > limit {
		t.Errorf("a send took %v and a delivery %v, want at most %v", longestSend, longestDelivery, limit)
	}
}

// clientAt returns a client whose first connection leads to a node. With a
// shared address, its further connections reach the nodes in turn, beginning
// with the same node, as behind a TCP load balancer without health checks.
func clientAt(t *testing.T, c *chattest.Cluster, user string, n *chattest.Node, shared bool) *client.Client {
	t.Helper()
	login := c.Client(user)
	must.Do(login.Close())
	c.WaitStable()

	dial := c.Dialer("client.sim:8443")
	addr := n.Addr
	options := []client.Option{client.WithToken(login.Token()), client.WithDialer(dial)}
	if shared {
		var dials atomic.Int32
		order := append([]*chattest.Node{n}, c.Others(n)...)
		balance := func(ctx context.Context, _ string) (net.Conn, error) {
			turn := max(int(dials.Add(1))-2, 0)
			return dial(ctx, order[turn%len(order)].Addr)
		}
		addr = "proxy:8443"
		options = append(options, client.WithoutDiscovery(), client.WithDialer(balance))
	}

	cl := must.Get(client.Dial(t.Context(), []string{addr}, options...))
	t.Cleanup(func() { must.Do(cl.Close()) })
	return cl
}

// TestTwoFrozenNodes freezes two of five nodes, which the sender would try
// first. Sends and deliveries must continue within 8 s.
func TestTwoFrozenNodes(t *testing.T) {
	heavy.OrRace(t)
	// Node 0 is the leader. The sender knows the nodes in this order.
	for name, tt := range map[string]struct{ order, frozen []int }{
		"two followers":             {[]int{1, 2}, []int{1, 2}},
		"the leader and a follower": {[]int{0, 1}, []int{0, 1}},
		"behind a working node":     {[]int{2, 1, 0}, []int{0, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 5)
				c.Until("five nodes vote", func() bool {
					status := must.Get(c.Leader().Admin().Status(t.Context()))
					return !slices.ContainsFunc(status.Servers, func(s cluster.Server) bool { return s.Role != cluster.Voter })
				})
				nodes := append([]*chattest.Node{c.Leader()}, c.Others(c.Leader())...)
				sender := clientAt(t, c, "alice", nodes[0], false)
				reader := clientAt(t, c, "bob", nodes[4], false)

				// An open connection gives a frozen node the longest timeout.
				for _, i := range slices.Backward(tt.order) {
					must.Do(sender.Prefer(nodes[i].Addr))
					must.Get(sender.Status(t.Context()))
				}

				checkTraffic(t, sender, reader, 8*time.Second, func() {
					for _, i := range tt.frozen {
						c.Isolate(nodes[i])
						c.Cut("client", nodes[i].Name)
					}
				})
			})
		})
	}
}

// TestVanishedReadReplicas kills the node of a client that has discovered six
// read replicas whose machines are gone. Clients must not wait for them.
func TestVanishedReadReplicas(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		for range 6 {
			c.Add(func(o *chat.Options) { o.ReadReplica = true })
		}
		c.WaitStable()
		replicas := c.Others(c.Nodes[0])
		c.Add(nil)
		last := c.Add(nil)
		c.WaitStable()

		for _, n := range replicas {
			n.Kill()
			c.Cut("client", n.Name)
		}
		time.Sleep(time.Minute)

		leader := c.Leader()
		sender := clientAt(t, c, "alice", leader, false)
		reader := clientAt(t, c, "bob", last, false)
		checkTraffic(t, sender, reader, 8*time.Second, leader.Kill)

		// The client of an operator loses its node, too.
		follower := c.Nodes[7]
		if follower == c.Leader() {
			follower = last
		}
		operator := must.Get(admin.Dial(t.Context(), admin.Options{
			Addresses:     []string{follower.Addr},
			ClusterSecret: follower.Options.ClusterSecret,
			Dial:          c.Dialer("client.sim:8443"),
		}))
		defer operator.Close()
		c.Cut("client", follower.Name)
		if status, err := operator.Status(within(t, 8*time.Second)); err != nil || status.NodeID != c.Leader().Name {
			t.Errorf("the status is from %q, %v; want that of the leader", status.NodeID, err)
		}
	})
}

// TestSingleFault lets each kind of fault hit the node of two clients, or the
// leader behind that node. It expects that sends and deliveries continue within
// 8 s, or within 15 s if all nodes share an address.
func TestSingleFault(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	resetPeers := func(c *chattest.Cluster, n *chattest.Node) {
		for _, other := range c.Others(n) {
			c.Reset(n.Name, other.Name)
		}
	}
	faults := map[string]func(*chattest.Cluster, *chattest.Node, *networkFaults){
		"killed":  func(_ *chattest.Cluster, n *chattest.Node, _ *networkFaults) { n.Kill() },
		"cut off": func(c *chattest.Cluster, n *chattest.Node, _ *networkFaults) { c.Isolate(n) },
		"frozen": func(c *chattest.Cluster, n *chattest.Node, _ *networkFaults) {
			c.Isolate(n)
			c.Cut("client", n.Name)
		},
		"receives nothing": func(c *chattest.Cluster, n *chattest.Node, _ *networkFaults) {
			for _, other := range c.Others(n) {
				c.CutOneWay(other.Name, n.Name)
			}
		},
		"accepts no connections": func(c *chattest.Cluster, n *chattest.Node, f *networkFaults) {
			f.closedPort.Store(n.Addr)
			resetPeers(c, n)
		},
		"opens no connections": func(c *chattest.Cluster, n *chattest.Node, f *networkFaults) {
			f.cannotDial.Store(n.Addr)
			resetPeers(c, n)
		},
		"receives no large packets": func(_ *chattest.Cluster, n *chattest.Node, f *networkFaults) {
			f.smallInbound.Store(n.Addr)
		},
		"sends no large packets": func(_ *chattest.Cluster, n *chattest.Node, f *networkFaults) {
			f.smallReturn.Store(n.Addr)
		},
		"killed, with a slow name server": func(_ *chattest.Cluster, n *chattest.Node, f *networkFaults) {
			f.dialDelay.Store(int64(5 * time.Second))
			n.Kill()
		},
	}

	quick := []string{
		"leader frozen",
		"their leader accepts no connections",
		"leader sends no large packets",
		"follower cut off, shared address",
	}
	for name, fault := range faults {
		for _, role := range []string{"leader", "follower", "their leader"} {
			for suffix, limit := range map[string]time.Duration{
				"":                 8 * time.Second,
				", shared address": 15 * time.Second,
			} {
				name := role + " " + name + suffix
				t.Run(name, func(t *testing.T) {
					if !slices.Contains(quick, name) {
						heavy.Only(t)
					}
					synctest.Test(t, func(t *testing.T) {
						var f networkFaults
						c := chattest.New(t, 3, f.option())
						leader := c.Leader()
						follower := c.Others(c.Leader())[0]
						n := leader      // the node with the fault
						home := follower // the node of the clients
						switch role {
						case "leader":
							home = leader
						case "follower":
							n = follower
						}

						shared := suffix != ""
						alice := clientAt(t, c, "alice", home, shared)
						bob := clientAt(t, c, "bob", home, shared)
						time.Sleep(time.Second)
						checkTraffic(t, alice, bob, limit, func() { fault(c, n, &f) })
					})
				})
			}
		}
	}
}

func hasFinding(s cluster.Status, code, node string) bool {
	return slices.ContainsFunc(s.Findings, func(f cluster.Finding) bool {
		return string(f.Code) == code && f.Node == node
	})
}

// TestReady_OnlyHeartbeats creates a follower that responds to heartbeats, but
// receives no entries or cannot forward changes. It expects that the follower
// is not ready, and that a finding of the leader names it.
func TestReady_OnlyHeartbeats(t *testing.T) {
	heavy.OrRace(t)
	for code, tolerated := range map[string]int{"SERVER_LAGS": 0, "LEADER_UNREACHABLE": 1} {
		t.Run(code, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var f networkFaults
				c := chattest.New(t, 3, f.option())
				leader := c.Leader()
				n := c.Others(leader)[0]
				alice := c.Client("alice", leader)

				fault := &f.smallInbound
				if code == "LEADER_UNREACHABLE" {
					fault = &f.cannotDial
					c.Reset(n.Name, leader.Name)
				}
				fault.Store(n.Addr)
				must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: strings.Repeat("x", 3000)}))
				time.Sleep(10 * time.Second)

				if s := n.Status(); s.Ready || !hasFinding(s, code, n.Name) || !strings.Contains(s.Detail, n.Name) {
					t.Errorf("the follower has %+v", s)
				}
				if err := n.Ready(within(t, time.Second)); !errors.Is(err, client.ErrNoLeader) {
					t.Errorf("Ready returns %v", err)
				}

				s := leader.Status()
				hasRightTolerance := s.FailuresTolerated == tolerated &&
					hasFinding(s, "NO_FAILURE_TOLERATED", "") == (tolerated == 0)
				if !s.Ready || !hasFinding(s, code, n.Name) || !hasRightTolerance {
					t.Errorf("the leader has %+v", s)
				}

				fault.Store("")
				c.Until("the findings have ended", func() bool {
					return n.Status().Ready && len(n.Status().Findings)+len(leader.Status().Findings) == 0 &&
						leader.Status().FailuresTolerated == 1
				})
			})
		})
	}
}

// TestCluster_SlowConnections delays each new connection by seconds. It expects
// that the nodes still form a cluster, and that an operator can connect.
func TestCluster_SlowConnections(t *testing.T) {
	const short, long = 1500 * time.Millisecond, 6 * time.Second
	for _, delay := range heavy.Choose([]time.Duration{long}, []time.Duration{short, long}) {
		synctest.Test(t, func(t *testing.T) {
			var f networkFaults
			f.dialDelay.Store(int64(delay))
			start := time.Now()
			c := chattest.New(t, 3, f.option())
			t.Logf("with a delay of %v, the cluster formed in %v", delay, time.Since(start))
			if time.Since(start) > max(30*time.Second, 10*delay) {
				t.Error("that is too long")
			}

			n := c.Nodes[0]
			operator := must.Get(admin.Dial(t.Context(), admin.Options{
				Addresses:     []string{n.Addr},
				ClusterSecret: n.Options.ClusterSecret,
				Dial:          f.wrap("tool", c.Dialer("tool")),
			}))
			must.Do(operator.Close())
		})
	}
}

// TestSharedAddress_Reads cuts off the node of a client behind a load balancer.
// The node still serves reads, but these successes must not keep the client on
// its connection: a send must reach another node.
func TestSharedAddress_Reads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		n := c.Others(c.Leader())[0]
		alice := clientAt(t, c, "alice", n, true)
		c.Isolate(n)
		time.Sleep(4 * time.Second)

		ctx := within(t, 15*time.Second)
		var reading sync.WaitGroup
		defer reading.Wait()
		reading.Go(func() {
			for ctx.Err() == nil {
				_ = firstError(alice.Rooms(ctx)) // fails at the end
				time.Sleep(300 * time.Millisecond)
			}
		})
		if _, err := alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "hello"}); err != nil {
			t.Error(err)
		}
	})
}

// TestSubscribe_HostInterceptor lets the interceptors of the application begin
// to reject a user. It expects that the user's subscription ends with
// HOST_REJECTED when it opens its next stream.
func TestSubscribe_HostInterceptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var revoked atomic.Bool
		rejection := status.Error(codes.Unauthenticated, "revoked")
		c := chattest.New(t, 1, chattest.WithServer(func(*chat.Node) *grpc.Server {
			return grpc.NewServer(
				grpc.UnaryInterceptor(func(
					ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler,
				) (any, error) {
					if revoked.Load() {
						return nil, rejection
					}
					return handle(ctx, req)
				}),
				grpc.StreamInterceptor(func(
					srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler,
				) error {
					if revoked.Load() {
						return rejection
					}
					return handle(srv, s)
				}))
		}))
		events := must.Get(c.Client("alice").Subscribe(t.Context(), client.SubscribeOptions{}))

		revoked.Store(true)
		must.Do(events.WatchPresence("bob")) // opens a new stream
		_, err := events.Next(within(t, 10*time.Second))
		if status.Code(err) != codes.Unauthenticated || client.Reason(err) != "HOST_REJECTED" {
			t.Errorf("got %v", err)
		}
	})
}
