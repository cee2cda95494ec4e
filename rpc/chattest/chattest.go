// Package chattest runs clusters of complete chat nodes inside a test. The
// nodes use the real raft, gossip and gRPC code, on a simulated network and
// in-memory disks. An application can test its own code while nodes fail:
//
//	func TestOrders(t *testing.T) {
//		synctest.Test(t, func(t *testing.T) {
//			c := chattest.New(t, 3)
//			alice := c.Client("alice")
//			c.Leader().Kill()
//			to := client.ToUser("alice")
//			draft := client.Draft{Text: "hello"}
//			receipt, err := alice.Send(t.Context(), to, draft)
//			...
//		})
//	}
//
// Inside synctest.Test, time is simulated, and a test with several elections
// ends in less than a second. A cluster also works without synctest.Test, in
// real time.
//
// # Faults
//
// [Node.Kill] simulates a power loss, and [Node.Stop] shuts a node down
// gracefully. [Node.Restart] starts the node again with the data on its disk.
// Before the restart, [Node.Wipe] can erase the disk, and [Node.Move] can
// change the address.
//
// [Cluster.Cut] and [Cluster.Isolate] interrupt the network between nodes until
// [Cluster.Heal]. [Cluster.Leader], [Cluster.WaitStable] and [Cluster.Until]
// wait for a state of the cluster, so that tests need not sleep:
//
//	old := c.Leader()
//	c.Isolate(old)
//	c.Leader(old) // waits for another leader
//	c.Heal()
//	c.WaitStable()
//
// # Disks
//
// By default, each node has an in-memory disk, on which an fsync takes no time.
// Kill loses the data that was not synced. With the option [OnDisk], all nodes
// store their data in files, which a test can inspect. To store the data of
// only one node in files, set its Options.DataDir.
//
// The nodes share [Cluster.Bucket], a bucket in memory, so uploads work.
//
// # Testing an application
//
// [WithOptions] changes the options of the nodes. [WithServer] creates their
// gRPC servers, with the credentials, interceptors and services of the
// application. [WithLogin] and [WithClient] configure the clients. A Node
// embeds its [chat.Node], which a test can pass to the code of the application.
// [TestHost] checks with one call that chat works in such a setup.
//
// # Cleanup
//
// All nodes and clients are closed at the end of the test. The test fails if
// goroutines of the cluster are still running then.
package chattest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime/pprof"
	"slices"
	"strings"
	"testing"
	"time"

	"go.uber.org/zap"
	"go.uber.org/zap/zaptest"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/client"
)

// Password is the password of all users that [Cluster.Client] registers.
const Password = "correct horse"

// waitTimeout limits each wait for a state of the cluster.
const waitTimeout = 5 * time.Minute

// Cluster is a group of nodes on one simulated network. Its methods return no
// errors, but end the test if they fail. So call them only from the goroutine
// of the test.
type Cluster struct {
	// Nodes has all nodes that [New], [Start] and [Cluster.Add] have created,
	// in this order. Stopped nodes remain in the list.
	Nodes []*Node

	// Bucket is the Options.Bucket of each new node, unless the test changes
	// that option. A test can make it fail or hang, and can inspect it.
	Bucket *buckettest.Memory

	t       testing.TB
	options options

	// dir contains the files of the nodes. Its name is unique, so it also
	// identifies the cluster in goroutineLabel.
	dir string

	seeds     []string // addresses of the first nodes
	net       *simnet.Net
	startTime time.Time

	// goroutineTimeout is how long the cleanup waits for the goroutines of the
	// cluster to end. It applies only outside a synctest bubble.
	goroutineTimeout time.Duration
}

// Node is a [chat.Node] with its gRPC server. The embedded chat.Node is nil
// while the node is stopped, and each restart creates a new chat.Node.
type Node struct {
	*chat.Node

	// Name is the host name of the node, such as n1 for the first node. It is
	// also the node ID, unless the test sets another ID or calls [Node.Move].
	// Addr is the address of the node on the simulated network.
	Name, Addr string

	// Options are the options with which the node was started. Changes take
	// effect at the next [Node.Restart].
	Options chat.Options

	cluster *Cluster
	server  *grpc.Server
	knobs   *testknobs.Knobs // Options.Test at the last start, for tests that replace all options
}

// Option configures a cluster. Pass options to [New], [Start] or [TestHost].
type Option func(*options)

type options struct {
	changeOptions []func(i int, o *chat.Options)
	newServer     func(*chat.Node) *grpc.Server
	register      func(*Node) // adds chat to the server of a node
	loginOption   func(user string) client.Option
	clientOptions []client.Option
	logToTest     bool
	onDisk        bool
}

// WithOptions calls f to change the options of each node before its first
// start. i is the index of the node in [Cluster.Nodes]. f is not called for the
// nodes that [Cluster.Add] creates later.
func WithOptions(f func(i int, o *chat.Options)) Option {
	return func(o *options) { o.changeOptions = append(o.changeOptions, f) }
}

// WithServer calls f at each start of a node to create its gRPC server, for
// example with the interceptors, limits and services of the application. f must
// not call [chat.Node.Register], because the cluster does that afterwards. If
// the application calls [chat.Node.RegisterAdmin], f should too. The default is
// a server without options.
func WithServer(f func(*chat.Node) *grpc.Server) Option {
	return func(o *options) { o.newServer = f }
}

// WithLogin is for applications that authenticate the users themselves, with
// [chat.Options.Authenticator]. f returns the client option with the
// credentials of a user. [Cluster.Client] then uses this option instead of
// registering the user and logging in.
func WithLogin(f func(user string) client.Option) Option {
	return func(o *options) { o.loginOption = f }
}

// WithClient sets options for all clients, such as [client.WithTLS] if the
// servers use TLS.
func WithClient(opts ...client.Option) Option {
	return func(o *options) { o.clientOptions = append(o.clientOptions, opts...) }
}

// OnDisk makes all nodes store their data in files in a temporary directory of
// the test, instead of in memory. [Node.Kill] then keeps all written data, even
// if it was not synced.
func OnDisk() Option { return func(o *options) { o.onDisk = true } }

// WithLogs writes the logs of the nodes to the log of the test.
func WithLogs() Option { return func(o *options) { o.logToTest = true } }

// New starts a cluster of n nodes and waits until it is stable; see
// [Cluster.WaitStable]. If n is 0, the cluster has no nodes until the test
// calls [Cluster.Add].
func New(t testing.TB, n int, opts ...Option) *Cluster {
	t.Helper()
	c := Start(t, n, opts...)
	if n > 0 {
		c.WaitStable()
	}
	return c
}

// Start starts a cluster like [New], but returns before the nodes are ready.
func Start(t testing.TB, n int, opts ...Option) *Cluster {
	t.Helper()
	c := &Cluster{
		Bucket:           buckettest.NewMemory(),
		t:                t,
		options:          options{newServer: func(*chat.Node) *grpc.Server { return grpc.NewServer() }},
		net:              simnet.New(200 * time.Microsecond),
		dir:              t.TempDir(),
		startTime:        time.Now(),
		goroutineTimeout: 30 * time.Second,
	}

	c.options.register = func(n *Node) { n.Register(n.server) }
	for _, o := range opts {
		o(&c.options)
	}
	for i := range 3 {
		if i < n || n == 0 {
			c.seeds = append(c.seeds, hostAddr(fmt.Sprintf("n%d", i+1)))
		}
	}

	// This cleanup runs before the cleanup of t.TempDir, which may hold the
	// data of nodes. It also runs after t.Fatal, because remaining goroutines
	// would make a synctest bubble panic.
	t.Cleanup(c.cleanUp)

	for i := range n {
		c.Add(func(o *chat.Options) {
			o.BootstrapExpect = n
			o.Test.FirstStart = true
			for _, f := range c.options.changeOptions {
				f(i, o)
			}
		})
	}
	return c
}

// Add starts another node and returns before the node is ready. By default, the
// node joins the cluster. change can modify the options of the node before its
// start, and may be nil.
func (c *Cluster) Add(change func(*chat.Options)) *Node {
	c.t.Helper()
	name := fmt.Sprintf("n%d", len(c.Nodes)+1)
	dir := filepath.Join(c.dir, name)
	n := &Node{Name: name, Addr: hostAddr(name), cluster: c}
	n.Options = chat.Options{
		NodeID:        name,
		DataDir:       dir,
		Advertise:     n.Addr,
		Seeds:         c.seeds,
		ClusterSecret: bytes.Repeat([]byte("s"), 32),
		Dial:          c.net.Dialer(n.Addr),
		Bucket:        c.Bucket,
		Logger:        zap.NewNop(), // tests cause faults on purpose
		// Tests send without pauses, so turn the rate limits off.
		Limits: chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1, RoomsPerDay: -1},
	}

	n.knobs = testknobs.InMemory(dir)
	if c.options.onDisk {
		n.knobs.Disk = nil
	}
	n.Options.Test = n.knobs
	if c.options.logToTest {
		n.Options.Logger = zaptest.NewLogger(c.t).Named(name)
	}
	if change != nil {
		change(&n.Options)
	}

	c.Nodes = append(c.Nodes, n)
	n.Restart()
	return n
}

// Restart starts a node that was stopped or killed, with the data on its disk.
// It returns before the node is ready.
func (n *Node) Restart() {
	n.cluster.t.Helper()
	n.cluster.runWithLabel(n.createAndStart)
}

func (n *Node) createAndStart() {
	n.cluster.t.Helper()
	n.knobs = cmp.Or(n.Options.Test, n.knobs)
	n.knobs.PrivateBucket = n.Options.Bucket == n.cluster.Bucket
	n.Options.Test = n.knobs

	var err error
	if n.Node, err = chat.New(n.Options); err != nil {
		n.cluster.t.Fatal(err)
	}

	n.knobs.FirstStart = false

	n.server = n.cluster.options.newServer(n.Node)
	n.cluster.options.register(n)
	lis := n.cluster.net.Listen(n.Addr)
	server := n.server
	go func() { _ = server.Serve(lis) }()
}

// Stop shuts the node down as an application should: it calls
// [chat.Node.Drain], [grpc.Server.GracefulStop] and [chat.Node.Close]. The test
// fails if bots and sinks do not finish within a minute.
func (n *Node) Stop() {
	n.cluster.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()

	// A test may stop any node, because the disk stays.
	err := n.Drain(ctx)
	onlyKeepsVote := errors.Is(err, chat.ErrHandoverFailed) && ctx.Err() == nil
	if err != nil && !onlyKeepsVote {
		n.cluster.t.Errorf("drain %s: %v", n.Name, err)
	}
	n.server.GracefulStop()
	n.closeNode()
}

// Kill simulates a power loss: it closes all connections of the node, stops the
// node, and discards all data on its disk in memory that was not synced.
//
// The replicated state returns to its last flush, so the node serves users again
// only when it has a leader. A node that stores its data in files keeps all that
// it has written to them.
func (n *Node) Kill() {
	n.cluster.t.Helper()
	for _, o := range n.cluster.Nodes {
		n.cluster.net.Reset(n.Addr, o.Addr)
	}
	n.stopAbruptly()
	if disk := n.memoryDisk(); disk != nil {
		disk.Crash()
	}
}

// memoryDisk returns nil if the node stores its data in files.
func (n *Node) memoryDisk() *memdisk.Disk { return n.knobs.DiskFor(n.Options.DataDir) }

// Wipe deletes all data of a stopped node, as if its disk had been replaced.
// The bucket remains, so nodes that were all wiped wait until they get
// Options.Restore or another Options.Bucket.
func (n *Node) Wipe() {
	n.cluster.t.Helper()
	if n.memoryDisk() != nil {
		n.knobs.Disk = memdisk.New()
	} else if err := os.RemoveAll(n.Options.DataDir); err != nil {
		n.cluster.t.Fatal(err)
	}
}

// Move gives a stopped node the address of another host, whose name can be
// anything, such as "spare". The node keeps its ID and its data. [Node.Restart]
// starts it at the new address.
func (n *Node) Move(host string) {
	n.Name = host
	n.Addr = hostAddr(host)
	n.Options.Advertise = n.Addr
	n.Options.Dial = n.cluster.net.Dialer(n.Addr)
}

// stopAbruptly stops the node without waiting for its work, and without a
// leadership transfer.
func (n *Node) stopAbruptly() {
	n.server.Stop()
	n.knobs.Crash.Store(true)
	defer n.knobs.Crash.Store(false)
	n.closeNode()
}

func (n *Node) closeNode() {
	if err := n.Close(); err != nil {
		n.cluster.t.Errorf("close %s: %v", n.Name, err)
	}
	n.Node = nil
}

// cleanUp closes all nodes and checks that their goroutines end.
func (c *Cluster) cleanUp() {
	c.net.HealAll()
	for _, n := range c.runningNodes() {
		n.stopAbruptly()
	}
	if inBubble(c.startTime) {
		// Simulated time stops when the test function returns. So let time pass
		// for the goroutines that still wait for a timer, such as a probe of
		// memberlist.
		time.Sleep(time.Minute)
		return
	}
	c.checkGoroutines()
}

// inBubble reports whether a time is that of a testing/synctest bubble, whose
// clock starts at midnight UTC on January 1, 2000.
func inBubble(now time.Time) bool { return now.UTC().Year() == 2000 }

// goroutineLabel is the pprof label by which checkGoroutines finds the
// goroutines of the cluster. A new goroutine inherits the label from the
// goroutine that starts it.
const goroutineLabel = "chattest"

// runWithLabel calls f and gives goroutineLabel to the goroutines that f
// starts. In a bubble it only calls f, because testing/synctest detects leaked
// goroutines there.
func (c *Cluster) runWithLabel(f func()) {
	if inBubble(c.startTime) {
		f()
		return
	}
	pprof.Do(context.Background(), pprof.Labels(goroutineLabel, c.dir), func(context.Context) { f() })
}

// checkGoroutines waits until the goroutines of the cluster have ended. After
// goroutineTimeout, it fails the test and lists the remaining goroutines.
func (c *Cluster) checkGoroutines() {
	start := time.Now()
	for {
		var profile bytes.Buffer
		if err := pprof.Lookup("goroutine").WriteTo(&profile, 1); err != nil {
			c.t.Error(err)
			return
		}

		var running []string
		for stack := range strings.SplitSeq(profile.String(), "\n\n") {
			if strings.Contains(stack, goroutineLabel) && strings.Contains(stack, c.dir) {
				running = append(running, stack)
			}
		}

		if len(running) == 0 {
			return
		}
		if time.Since(start) > c.goroutineTimeout {
			c.t.Errorf("chattest: these goroutines of the cluster are still running %v after the test:\n%s",
				c.goroutineTimeout, strings.Join(running, "\n\n"))
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// WaitStable waits until all running nodes are ready, and then until they have
// applied the same log entries. The test fails if either wait takes more than
// five minutes.
func (c *Cluster) WaitStable() {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(c.t.Context(), waitTimeout)
	defer cancel()
	for _, n := range c.runningNodes() {
		if err := n.Ready(ctx); err != nil {
			c.t.Fatalf("node %s: %v\n%s", n.Name, err, c)
		}
	}

	c.Until("all nodes have applied the same", func() bool {
		nodes := c.runningNodes()
		return !slices.ContainsFunc(nodes, func(n *Node) bool {
			return n != nodes[0] && n.Status().Applied != nodes[0].Status().Applied
		})
	})
}

func (c *Cluster) runningNodes() []*Node {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n.Node == nil })
}

// Leader waits until a node considers itself the leader, and returns that node.
// An isolated leader does not know immediately that it has lost its leadership,
// so Leader ignores the nodes in except. The test fails after five minutes
// without a leader.
func (c *Cluster) Leader(except ...*Node) (leader *Node) {
	c.t.Helper()
	c.Until("there is a leader", func() bool {
		for _, n := range c.runningNodes() {
			if !slices.Contains(except, n) && n.Status().Role == cluster.Leader {
				leader = n
				return true
			}
		}
		return false
	})
	return leader
}

// Others returns all nodes except one, including stopped nodes.
func (c *Cluster) Others(except *Node) (others []*Node) {
	return slices.DeleteFunc(slices.Clone(c.Nodes), func(n *Node) bool { return n == except })
}

// Until calls isMet every 10 milliseconds until it returns true, and returns
// the elapsed time. After five minutes, the test fails with a message that
// contains condition, such as "all nodes are ready".
func (c *Cluster) Until(condition string, isMet func() bool) time.Duration {
	c.t.Helper()
	start := time.Now()
	for !isMet() {
		if time.Since(start) > waitTimeout {
			c.t.Fatalf("waited %v until %s\n%s", waitTimeout, condition, c)
		}
		time.Sleep(10 * time.Millisecond)
	}
	return time.Since(start)
}

// String describes the state of each node in one line.
func (c *Cluster) String() string {
	var b bytes.Buffer
	for _, n := range c.Nodes {
		if n.Node == nil {
			fmt.Fprintf(&b, "%s down\n", n.Name)
			continue
		}
		s := n.Status()
		fmt.Fprintf(&b, "%s %v term %d leader %q applied %d %s\n",
			n.Name, s.Role, s.Term, s.Leader, s.Applied, s.Detail)
	}
	return b.String()
}

// Cut interrupts the network between two nodes, in both directions, until
// [Cluster.Heal]. a and b are the names of the nodes, which need not exist yet.
// As with TCP, no data is lost: the data arrives after Heal, unless its
// connection was closed meanwhile.
func (c *Cluster) Cut(a, b string) { c.net.Cut(hostAddr(a), hostAddr(b)) }

// CutOneWay interrupts only the data that one node sends to another node, until
// [Cluster.Heal]. Meanwhile, neither of the two nodes can open a new connection
// to the other.
func (c *Cluster) CutOneWay(from, to string) { c.net.CutOneWay(hostAddr(from), hostAddr(to)) }

// Reset closes all connections between the two nodes with these names. The
// nodes can connect again immediately.
func (c *Cluster) Reset(a, b string) { c.net.Reset(hostAddr(a), hostAddr(b)) }

func hostAddr(name string) string { return name + ".sim:8443" }

// Isolate calls [Cluster.Cut] between a node and each other node of the
// cluster. Clients still reach the node.
func (c *Cluster) Isolate(n *Node) {
	for _, o := range c.Others(n) {
		c.Cut(n.Name, o.Name)
	}
}

// Heal ends the effects of [Cluster.Cut], [Cluster.CutOneWay] and
// [Cluster.Isolate].
func (c *Cluster) Heal() { c.net.HealAll() }

// HealLink is [Cluster.Heal] for the link between two nodes, in both
// directions. a and b are the names of the nodes.
func (c *Cluster) HealLink(a, b string) { c.net.Heal(hostAddr(a), hostAddr(b)) }

// Dialer returns a function that connects to the nodes by their addresses, for
// example for [client.WithDialer]. from is the name of the caller on the
// simulated network, and can be any name.
func (c *Cluster) Dialer(from string) func(ctx context.Context, addr string) (net.Conn, error) {
	return c.net.Dialer(from)
}

// Dial returns a client without a session. It knows the addresses of the given
// nodes, or of all nodes if none are given. The client is closed at the end of
// the test.
func (c *Cluster) Dial(nodes ...*Node) *client.Client {
	c.t.Helper()
	return c.dialWithOptions(nodes)
}

func (c *Cluster) dialWithOptions(nodes []*Node, opts ...client.Option) *client.Client {
	c.t.Helper()
	if len(nodes) == 0 {
		nodes = c.Nodes
	}
	var addrs []string
	for _, n := range nodes {
		addrs = append(addrs, n.Addr)
	}

	ctx, cancel := context.WithTimeout(c.t.Context(), time.Minute)
	defer cancel()
	var cl *client.Client
	c.runWithLabel(func() {
		opts = append(opts, client.WithDialer(c.net.Dialer("client")))
		opts = append(opts, c.options.clientOptions...)
		var err error
		if cl, err = client.Dial(ctx, addrs, opts...); err != nil {
			c.t.Fatal(err)
		}
	})

	c.t.Cleanup(func() {
		if err := cl.Close(); err != nil {
			c.t.Error(err)
		}
	})
	return cl
}

// Client returns a client that is logged in as user. It registers the user with
// [Password] if necessary; see [WithLogin] for other ways to log in. The client
// first connects to one of the given nodes, or to any node if none are given.
// It is closed at the end of the test.
func (c *Cluster) Client(user string, nodes ...*Node) *client.Client {
	c.t.Helper()
	if c.options.loginOption != nil {
		return c.dialWithOptions(nodes, c.options.loginOption(user))
	}

	cl := c.dialWithOptions(nodes)
	_, err := cl.Register(c.t.Context(), user, Password)
	if errors.Is(err, client.ErrRegistrationClosed) { // for example after an import
		request := &adminpb.CreateAccountRequest{Name: user, Password: Password}
		_, err = c.Leader().Admin().CreateAccount(c.t.Context(), request)
	}
	if err != nil && !errors.Is(err, client.ErrNameTaken) {
		c.t.Fatalf("register %s: %v", user, err)
	}
	if _, err := cl.Login(c.t.Context(), user, Password); err != nil {
		c.t.Fatalf("log %s in: %v", user, err)
	}
	return cl
}
