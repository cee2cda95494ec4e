package e2e

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// grpcServers has the server of each node.
type grpcServers map[*chat.Node]*grpc.Server

func (s grpcServers) option() chattest.Option {
	return chattest.WithServer(func(n *chat.Node) *grpc.Server {
		s[n] = grpc.NewServer()
		return s[n]
	})
}

// expectWithin checks the simulated time that f takes.
func expectWithin(t *testing.T, limit time.Duration, f func()) {
	t.Helper()
	start := time.Now()
	f()
	if time.Since(start) > limit {
		t.Errorf("took %v, want at most %v", time.Since(start), limit)
	}
}

// withSlowBot adds a bot that writes a dot in each of some seconds.
func withSlowBot(seconds int) chattest.Option {
	return withBots(map[string]chat.Bot{"bot": {Answer: func(ctx context.Context, _ chat.Question, a *chat.Answer) error {
		for range seconds {
			if _, err := io.WriteString(a, "."); err != nil {
				return err
			}
			wait.Sleep(ctx, time.Second)
		}
		return nil
	}}})
}

// TestDrain_Application expects that all calls of the application work on a
// node without a server, whether they begin before or after Drain.
func TestDrain_Application(t *testing.T) {
	heavy.Only(t)
	for _, role := range []string{"single node", "leader", "follower", "follower and then leader"} {
		t.Run(role, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ctx := within(t, time.Minute)
				servers := grpcServers{}
				size := 3
				if role == "single node" {
					size = 1
				}
				c := chattest.New(t, size, servers.option())
				n := c.Leader()
				if strings.HasPrefix(role, "follower") {
					n = c.Others(n)[0]
				}

				must.Get(c.Client("alice", n).Subscribe(ctx, client.SubscribeOptions{}))
				shop := must.Get(n.Client(ctx, "shop"))
				defer func() { must.Do(shop.Close()) }()
				events := must.Get(shop.Subscribe(ctx, client.SubscribeOptions{}))
				room := roomWith(t, c, "order", "alice", "shop")
				writer := n.Admin().Stream(ctx, "", room, client.Draft{})
				must.Get(io.WriteString(writer, "before"))

				drain := func(n *chattest.Node) {
					expectWithin(t, 100*time.Millisecond, func() { must.Do(n.Drain(ctx)) })
					expectWithin(t, 2*time.Second, servers[n.Node].GracefulStop)
				}
				drain(n)
				if role == "follower and then leader" {
					time.Sleep(time.Second)
					drain(c.Leader())
				}
				s := n.Status()
				hasKeptLeadership := size > 1 && s.Role == cluster.Leader
				if s.Ready || n.Ready(ctx) == nil || hasKeptLeadership {
					t.Errorf("the drained node has the status %+v", s)
				}

				expectWithin(t, time.Second, func() { must.Get(n.Admin().EnsureRoom(ctx, admin.Room{Key: "late"})) })
				must.Do(writer.Close())
				time.Sleep(15 * time.Second) // longer than all timeouts of tunnels

				late := must.Get(n.Client(ctx, "shop"))
				defer func() { must.Do(late.Close()) }()
				file := must.Get(shop.Upload(ctx, strings.NewReader("paid"), client.UploadOptions{Name: "bill"}))
				must.Get(late.Send(chat.OnBehalfOf(ctx, "alice"), room, client.Draft{Text: "after"}))
				must.Do(n.Admin().Download(ctx, file.URI, io.Discard))
				must.Do(n.Admin().Backup(ctx, io.Discard))
				must.Do(n.RemovePushToken(ctx, "alice", "token"))

				expectTexts(t, takeEvents(t, events), "before", "after")
				badge := must.Get(n.Badge(ctx, "alice"))
				s = must.Get(n.Admin().Status(ctx))
				if badge != 2 || s.Role != cluster.Leader {
					t.Errorf("got the badge %d and the status %+v, want 2 and that of the leader", badge, s)
				}

				expectWithin(t, 2*time.Second, func() {
					must.Do(n.Close())
					expectError(t, firstError(shop.Rooms(ctx)), chat.ErrClosed)
				})
			})
		})
	}
}

// TestDrain_Bot stops the leader during an answer. It expects that users leave
// first, that the answer ends, and that the next leader gets the next question.
func TestDrain_Bot(t *testing.T) {
	heavy.Only(t)
	for name, stop := range map[string]func(context.Context, *chat.Node, *grpc.Server) error{
		"Drain": func(ctx context.Context, n *chat.Node, _ *grpc.Server) error { return n.Drain(ctx) },
		"Leave": func(ctx context.Context, n *chat.Node, _ *grpc.Server) error { return n.Leave(ctx) },
		"signal context": func(ctx context.Context, n *chat.Node, _ *grpc.Server) error {
			ctx, cancel := context.WithCancel(ctx)
			cancel()
			return n.Drain(ctx)
		},
		"Stop and Close": func(_ context.Context, n *chat.Node, s *grpc.Server) error {
			s.Stop()
			return n.Close()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				servers := grpcServers{}
				c := chattest.New(t, 3, servers.option(), withSlowBot(6))
				alice := c.Client("alice")
				leader := c.Leader()
				first := roomWith(t, c, "first", "alice", "bot")
				second := roomWith(t, c, "second", "alice", "bot")
				ask(t, alice, first, "before")
				time.Sleep(time.Second)

				stopped := make(chan error)
				go func() { stopped <- stop(within(t, time.Minute), leader.Node, servers[leader.Node]) }()
				synctest.Wait()
				if leader.Status().Ready && name != "Leave" {
					t.Error("the node is still ready")
				}
				expectWithin(t, time.Second, func() { ask(t, alice, second, "meanwhile") })
				expectAnswers(t, alice, second)

				must.Do(<-stopped)
				expectWithin(t, 50*time.Millisecond, func() { c.Leader(leader) })
				time.Sleep(time.Second)
				expectAnswers(t, alice, first, "......")
				expectAnswers(t, alice, second, "......")
			})
		})
	}
}

// TestDrain_Sink expects that a slow delivery finishes, and is not retried.
func TestDrain_Sink(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var begun, finished atomic.Int32
		deliver := func(ctx context.Context, n *chat.Node, events []chat.Event) error {
			if slices.ContainsFunc(events, func(e chat.Event) bool { return e.Kind == client.MessageSent }) {
				begun.Add(1)
				wait.Sleep(ctx, 5*time.Second)
				if _, err := n.Admin().EnsureRoom(ctx, admin.Room{Key: "ticket"}); err != nil {
					return err
				}
				finished.Add(1)
			}
			return nil
		}

		c := chattest.New(t, 3, withSinks(map[string]chat.Sink{"slow": {Deliver: deliver}}))
		must.Get(c.Client("alice").Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "help"}))
		c.Until("the delivery has begun", func() bool { return begun.Load() > 0 })

		c.Leader().Stop()
		time.Sleep(2 * time.Second)
		if begun.Load() != 1 || finished.Load() != 1 {
			t.Errorf("%d deliveries have begun and %d finished, want 1", begun.Load(), finished.Load())
		}
	})
}

// startOnHTTPServers returns a stable cluster in which an http.Server passes all
// requests to the gRPC server of each node. The first three nodes form it.
func startOnHTTPServers(
	t *testing.T, nodes int, opts ...chattest.Option,
) (*chattest.Cluster, map[*chattest.Node]*http.Server) {
	servers := grpcServers{}
	network := simnet.New(time.Millisecond)
	setDial := func(o *chat.Options) { o.Dial = network.Dialer(o.Advertise) }
	opts = append(opts, servers.option(), chattest.WithClient(client.WithDialer(network.Dialer("client"))),
		chattest.WithOptions(func(_ int, o *chat.Options) { setDial(o) }))
	c := chattest.Start(t, 3, opts...)
	for len(c.Nodes) < nodes {
		c.Add(func(o *chat.Options) {
			setDial(o)
			o.DiskTimeout = c.Nodes[0].Options.DiskTimeout
		})
	}

	sites := map[*chattest.Node]*http.Server{}
	for _, n := range c.Nodes {
		site := &http.Server{Handler: servers[n.Node], Protocols: &http.Protocols{}}
		listener := network.Listen(n.Addr)
		site.Protocols.SetUnencryptedHTTP2(true)
		sites[n] = site
		go func() { _ = site.Serve(listener) }()
		t.Cleanup(func() { _ = site.Close() })
	}
	c.WaitStable()
	return c, sites
}

// TestDrain_GRPCOnHTTPServer shuts down a follower's HTTP server, which carries
// its tunnels and gRPC clients. It expects that the application's calls
// continue.
func TestDrain_GRPCOnHTTPServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := within(t, time.Minute)
		c, sites := startOnHTTPServers(t, 3)

		n := c.Others(c.Leader())[0]
		alice := c.Client("alice", n)
		must.Get(alice.Subscribe(ctx, client.SubscribeOptions{}))
		must.Get(alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: "opens a Connect stream"}))

		expectWithin(t, 3*time.Second, func() {
			must.Do(sites[n].Shutdown(ctx))
			must.Get(n.Admin().EnsureRoom(ctx, admin.Room{Key: "late"}))
		})
	})
}

// TestDrain_Deadline expects that Close transfers the leadership even if a bot
// or an earlier step of the shutdown has used up the time of Drain.
func TestDrain_Deadline(t *testing.T) {
	for _, timeout := range []time.Duration{0, time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, 3, withSlowBot(50))
			leader := c.Leader()
			ask(t, c.Client("alice"), client.ToUser("bot"), "hello")
			time.Sleep(5 * time.Second)

			expectWithin(t, timeout+2*time.Second, func() {
				expectError(t, leader.Drain(within(t, timeout)), context.DeadlineExceeded)
				must.Do(leader.Close())
			})
			if got := c.Others(leader)[0].Status().Leader; got == leader.Name {
				t.Errorf("after a drain of %v on %s, the leader is %q", timeout, leader.Name, got)
			}
		})
	}
}

// TestDrain_Reelected expects that a drained node, whose bots have stopped,
// does not remain the leader.
func TestDrain_Reelected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withSlowBot(1))
		alice := c.Client("alice")
		n := c.Leader()

		must.Do(n.Drain(t.Context()))
		time.Sleep(3 * time.Second)
		must.Do(n.Admin().TransferLeadership(t.Context(), n.Name))
		ask(t, alice, client.ToUser("bot"), "hello")
		expectAnswers(t, alice, client.ToUser("bot"), ".")
	})
}

// TestDrain_RestartedLeader expects that a leader can pass the leadership to the
// only other running voter, although that voter has tunnels to the leader's
// former process.
func TestDrain_RestartedLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		leader, successor, absent := c.Nodes[0], c.Nodes[1], c.Nodes[2]
		makeLeader := func(n *chattest.Node) {
			if old := c.Leader(); old != n {
				must.Do(old.Admin().TransferLeadership(t.Context(), n.Name))
			}
			time.Sleep(time.Second)
		}

		makeLeader(successor) // opens the tunnels
		makeLeader(absent)
		leader.Kill()
		time.Sleep(time.Second)
		leader.Restart()
		time.Sleep(3 * time.Second)
		makeLeader(leader)
		absent.Kill()

		expectWithin(t, 500*time.Millisecond, func() { must.Do(leader.Drain(t.Context())) })
	})
}

// TestDrain_AllNodes expects that nothing waits for a cluster that has stopped.
func TestDrain_AllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx := within(t, time.Hour)
		c := chattest.New(t, 3)

		var stops, drains sync.WaitGroup
		drains.Add(len(c.Nodes))
		for _, n := range c.Nodes {
			shop := must.Get(n.Client(ctx, "shop"))
			stops.Go(func() {
				defer func() { must.Do(shop.Close()) }()
				nextSecond := time.Now().Truncate(time.Second).Add(time.Second)
				time.Sleep(time.Until(nextSecond))
				must.Do(n.Drain(ctx))
				drains.Done()
				drains.Wait()               // the cluster works while one node accepts tunnels
				time.Sleep(2 * time.Second) // until the lease has ended

				expectError(t, errorOf(shop.CreateRoom(ctx, "late")), client.ErrNoLeader)
				if _, err := n.Admin().EnsureRoom(ctx, admin.Room{Key: "late"}); !strings.Contains(fmt.Sprint(err), "shutting down") {
					t.Errorf("got %v", err)
				}
				must.Do(n.Close())
			})
		}
		expectWithin(t, 7*time.Second, stops.Wait)
	})
}

// TestDrain_StalledUser expects that an upload does not delay the transfer.
func TestDrain_StalledUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithClient(client.WithoutDiscovery()))
		leader := c.Leader()
		alice := c.Client("alice", leader)

		stall := func(int64, int64) { <-t.Context().Done() }
		go func() {
			_, _ = alice.Upload(t.Context(), strings.NewReader("x"), client.UploadOptions{Name: "x", OnProgress: stall})
		}()
		time.Sleep(time.Second)

		expectError(t, leader.Drain(within(t, 2*time.Second)), context.DeadlineExceeded)
		if leader.Status().Role == cluster.Leader {
			t.Error("the node still leads")
		}
	})
}

// TestClose_InBot closes a node from a bot for which Drain waits.
func TestClose_InBot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		nodes := make(chan *chat.Node)
		closed := make(chan error, 1)
		answer := func(context.Context, chat.Question, *chat.Answer) error {
			n := <-nodes
			time.Sleep(time.Second)
			closed <- n.Close()
			return nil
		}

		c := chattest.New(t, 1, withBots(map[string]chat.Bot{"bot": {Answer: answer}}))
		ask(t, c.Client("alice"), client.ToUser("bot"), "stop")
		nodes <- c.Nodes[0].Node
		expectWithin(t, 25*time.Second, func() {
			expectError(t, c.Nodes[0].Drain(t.Context()), chat.ErrClosed)
			must.Do(<-closed)
		})
	})
}

// TestAdmin_WaitsForStart expects that calls wait for a cluster that forms
// late, and that Close does not.
func TestAdmin_WaitsForStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 0)
		ofTwo := func(o *chat.Options) {
			o.BootstrapExpect = 2
			o.Seeds = o.Seeds[:2]
		}
		n := c.Add(ofTwo)
		results := make(chan error)
		order := func(a *admin.Client) { results <- errorOf(a.EnsureRoom(t.Context(), admin.Room{Key: "early"})) }

		must.Get(n.Admin().Status(t.Context()))
		expectError(t, errorOf(n.Client(within(t, time.Second), "shop")), client.ErrNoLeader)
		go order(n.Admin())
		expectWithin(t, 2*time.Second, n.Stop)
		expectError(t, <-results, chat.ErrClosed)

		n.Restart()
		expectError(t, errorOf(n.Badge(within(t, time.Second), "alice")), context.DeadlineExceeded)
		go order(n.Admin())
		go func() { results <- errorOf(n.Badge(t.Context(), "alice")) }()
		time.Sleep(10 * time.Second)
		c.Add(ofTwo)
		must.Do(<-results)
		must.Do(<-results)
	})
}

// TestDrain_RollingRestart restarts random nodes in random ways, while the
// application posts on each node from New until Close, and a bot answers. It
// expects no error, no warning, and each message once and complete.
func TestDrain_RollingRestart(t *testing.T) {
	heavy.OrRace(t)
	core, logs := observer.New(zap.WarnLevel)
	synctest.Test(t, func(t *testing.T) {
		rng := randomized.Rand(t)
		ctx := t.Context()
		servers := grpcServers{}
		c := chattest.New(t, 3, servers.option(), withSlowBot(3), withLogger(core))
		alice := c.Client("alice")
		must.Do(must.Get(c.Leader().Client(ctx, "shop")).Close())
		orders := roomWith(t, c, "orders", "alice", "shop")
		help := roomWith(t, c, "help", "alice", "bot")

		var posted atomic.Int64
		serve := func(n *chat.Node) (stop func()) {
			running, cancel := context.WithCancel(ctx)
			var requests sync.WaitGroup
			requests.Go(func() {
				shop := must.Get(n.Client(ctx, "shop"))
				for wait.Sleep(running, time.Duration(rng.Int64N(int64(300*time.Millisecond)))) {
					expectWithin(t, 3*time.Second, func() {
						expectError(t, errorOf(n.Admin().Post(ctx, orders, client.Draft{Text: "order"})), nil)
						expectError(t, errorOf(shop.Send(ctx, orders, client.Draft{Text: "paid"})), nil)
					})
					posted.Add(2)
				}
				must.Do(shop.Close())
			})
			return func() {
				cancel()
				requests.Wait()
			}
		}

		stops := map[*chattest.Node]func(){}
		for _, n := range c.Nodes {
			stops[n] = serve(n.Node)
		}

		const restarts = 6
		for range restarts {
			ask(t, alice, help, "hello")
			time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))

			n := append(slices.Clone(c.Nodes), c.Leader())[rng.IntN(4)]
			way := rng.IntN(3)
			t.Logf("%v: stopping %s in way %d\n%s", time.Now(), n.Name, way, c)
			if way == 0 {
				servers[n.Node].Stop()
			}
			if way < 2 {
				must.Do(n.Drain(ctx))
				servers[n.Node].GracefulStop()
				time.Sleep(time.Duration(rng.Int64N(int64(2 * time.Second))))
			}
			stops[n]()
			must.Do(n.Close())
			n.Stop()

			n.Restart()
			stops[n] = serve(n.Node)
			must.Do(n.Ready(ctx))
		}

		for _, stop := range stops {
			stop()
		}
		time.Sleep(restarts * 3 * time.Second)
		expectAnswers(t, alice, help, slices.Repeat([]string{"..."}, restarts)...)
		if got := len(collect(t, alice.History(ctx, orders, client.Query{}))); got != int(posted.Load()) {
			t.Errorf("the room has %d messages, want %d", got, posted.Load())
		}
		if lines := formatLogs(t, logs); len(lines) > 0 {
			t.Errorf("%d lines:\n%s", len(lines), strings.Join(lines, "\n"))
		}
	})
}
