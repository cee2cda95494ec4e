package e2e

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

var urlSecret = bytes.Repeat([]byte("s"), 32)

// urlCluster has applications with an HTTP server at port 80, and a gRPC server
// at port 9. Their nodes advertise the URL by default.
type urlCluster struct {
	t       *testing.T
	net     *simnet.Net
	nodes   map[string]*chat.Node
	servers map[string]*http.Server
	orders  int
	knobs   map[string]*testknobs.Knobs

	demandsLogin bool // applies to the applications that start later
}

var urlNodeIDs = []string{"n1", "n2", "n3"}

func newURLCluster(t *testing.T) *urlCluster {
	c := &urlCluster{
		t:       t,
		net:     simnet.New(time.Millisecond),
		nodes:   map[string]*chat.Node{},
		servers: map[string]*http.Server{},
		knobs:   map[string]*testknobs.Knobs{},
	}
	for _, id := range urlNodeIDs {
		c.knobs[id] = testknobs.InMemory(c.options(id).DataDir)
	}
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the timeouts of gossip
	return c
}

func (c *urlCluster) options(id string) chat.Options {
	return chat.Options{
		DataDir:         c.t.Name() + "/" + id,
		NodeID:          id,
		Advertise:       "http://" + id + "/chat",
		Seeds:           []string{"http://n1:80/chat/", "http://N2/chat/", "http://n3/chat"},
		BootstrapExpect: 3,
		ClusterSecret:   urlSecret,
		Dial:            c.net.Dialer(id),
		Test:            c.knobs[id],
	}
}

// start starts or restarts an application. Like a hand-written logger, its
// middleware hides the method Hijack.
func (c *urlCluster) start(id string, o chat.Options) {
	if old := c.nodes[id]; old != nil {
		must.Do(c.servers[id].Shutdown(c.t.Context()))
		must.Do(old.Close())
	}

	node := must.Get(chat.New(o))
	handler := node.Handler("/chat/")
	grpcServer := grpc.NewServer()
	node.Register(grpcServer)
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		handler.ServeHTTP(struct{ http.ResponseWriter }{w}, r)
	})}
	if c.demandsLogin {
		server.Handler = http.RedirectHandler("/login", http.StatusFound)
	}

	forHTTP := c.net.Listen(id + ":80")
	forGRPC := c.net.Listen(id + ":9")
	go func() { _ = server.Serve(forHTTP) }()
	go func() { _ = grpcServer.Serve(forGRPC) }()
	c.t.Cleanup(func() {
		_ = server.Close()
		_ = node.Close()
		grpcServer.Stop()
	})

	c.nodes[id] = node
	c.servers[id] = server
}

// order posts a message on each node, and checks that the room has all earlier
// messages.
func (c *urlCluster) order() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), 30*time.Second)
	defer cancel()
	for id, node := range c.nodes {
		room, err := node.Admin().EnsureRoom(ctx, admin.Room{Key: "orders"})
		if err != nil {
			c.t.Fatalf("%s: %v", id, err)
		}
		receipt, err := node.Admin().Post(ctx, client.ToRoom(room.ID), client.Draft{Text: "order"})
		c.orders++
		if err != nil || receipt.Seq != uint64(c.orders) {
			c.t.Fatalf("%s: order %d has the number %d: %v", id, c.orders, receipt.Seq, err)
		}
	}
}

// awaitVoters waits until the living voters have the given addresses.
func (c *urlCluster) awaitVoters(want ...string) {
	c.t.Helper()
	var got []string
	for range 60 {
		time.Sleep(time.Second)
		got = nil
		for _, s := range c.nodes["n1"].Status().Servers {
			if s.Role == cluster.Voter && s.Alive {
				got = append(got, s.Address)
			}
		}
		slices.Sort(got)
		if slices.Equal(got, want) {
			return
		}
	}
	c.t.Fatalf("the voters are %q, want %q", got, want)
}

// A single node with the default options grows to three with its data. One of
// them then changes to its gRPC server, and back.
func TestURL_Grow(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := newURLCluster(t)
		c.start("n1", chat.Options{DataDir: c.options("n1").DataDir, Test: c.knobs["n1"]})
		c.order()

		for _, id := range []string{"n3", "n2", "n1"} {
			c.start(id, c.options(id))
			time.Sleep(2 * time.Second)
		}
		c.awaitVoters("http://n1/chat/", "http://n2/chat/", "http://n3/chat/")
		c.order()

		o := c.options("n3")
		o.Advertise = "n3:9"
		c.start("n3", o)
		c.awaitVoters("http://n1/chat/", "http://n2/chat/", "n3:9")
		c.order()

		operator := must.Get(admin.Dial(t.Context(), admin.Options{
			Addresses:     []string{"http://n2/chat"},
			ClusterSecret: urlSecret,
			Dial:          c.net.Dialer("operator"),
		}))
		defer func() { must.Do(operator.Close()) }()
		must.Do(operator.Backup(t.Context(), new(bytes.Buffer)))

		c.start("n3", c.options("n3"))
		c.awaitVoters("http://n1/chat/", "http://n2/chat/", "http://n3/chat/")
		c.order()
	})
}

// The gRPC server for nodes may be private, or demand certificates. The public
// handler must not be a second way in, even for a caller with the secret.
func TestURL_ClosedUnlessAdvertised(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newURLCluster(t)
		o := c.options("n1")
		o.Advertise = "n1:9"
		o.Seeds = nil
		o.BootstrapExpect = 1
		c.start("n1", o)

		operator, err := admin.Dial(t.Context(), admin.Options{
			Addresses:     []string{"http://n1/chat/"},
			ClusterSecret: urlSecret,
			Dial:          c.net.Dialer("operator"),
		})
		if err == nil {
			must.Do(operator.Close())
		}
		if !strings.Contains(fmt.Sprint(err), "use the host:port in its Advertise") {
			t.Errorf("got %v, want a rejection with the fix", err)
		}
	})
}

// The nodes need no listener after they are ready: they replicate, drain, and
// change the leader a minute after all HTTP servers have stopped.
func TestURL_ServersStopFirst(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := newURLCluster(t)
		for _, id := range urlNodeIDs {
			c.start(id, c.options(id))
		}
		c.order()

		for _, server := range c.servers {
			must.Do(server.Shutdown(t.Context()))
		}
		time.Sleep(time.Minute)
		c.awaitVoters("http://n1/chat/", "http://n2/chat/", "http://n3/chat/")
		c.order()

		leader := c.nodes["n1"].Status().Leader
		must.Do(c.nodes[leader].Drain(t.Context()))
		c.order()
		must.Do(c.nodes[leader].Close())
		delete(c.nodes, leader)
		c.order()
	})
}

// A node that the others cannot reach names the cause itself, both before and
// after it has joined its cluster.
func TestURL_OwnURLBlocked(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := newURLCluster(t)
		c.start("n1", c.options("n1"))
		c.start("n2", c.options("n2"))

		for range 2 {
			c.demandsLogin = true
			c.start("n3", c.options("n3"))
			ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
			err := c.nodes["n3"].Ready(ctx)
			cancel()
			if !strings.Contains(fmt.Sprint(err), "if it leads to a login, let this path through") {
				t.Errorf("got %v, want the cause", err)
			}

			c.demandsLogin = false
			c.start("n3", c.options("n3"))
			c.order()
		}
	})
}

// Ready and the admin client name the cause and the fix of a wrong address.
// TestSocket_WrongAddress of package tunnel has more causes.
func TestURL_WrongAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newURLCluster(t)
		c.start("n1", chat.Options{DataDir: c.options("n1").DataDir, Test: c.knobs["n1"]})
		fixes := map[string]string{
			"http://n1/chat/":   "give all nodes the same secret",
			"http://n1/talk/":   "end the URL with the prefix of Node.Handler",
			"https://n1:80/":    "start its URL with http://",
			"http://n1:9/chat/": "write its address as n1:9",
			"n1:80":             "such as http://n1:80/chat/",
		}

		o := c.options("n2")
		o.Seeds = slices.AppendSeq([]string{"http://n2:80/chat/"}, maps.Keys(fixes))
		c.start("n2", o)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		notReady := fmt.Sprint(c.nodes["n2"].Ready(ctx))
		if strings.Contains(notReady, "http://n2") {
			t.Errorf("the node dials its own address: %s", notReady)
		}

		for addr, fix := range fixes {
			_, err := admin.Dial(t.Context(), admin.Options{Addresses: []string{addr}, ClusterSecret: urlSecret, Dial: o.Dial})
			if !strings.Contains(notReady, fix) || !strings.Contains(fmt.Sprint(err), fix) {
				t.Errorf("%s: want %q in both errors:\n%s\n%v", addr, fix, notReady, err)
			}
		}
	})
}
