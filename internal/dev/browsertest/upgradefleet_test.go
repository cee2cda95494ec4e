//go:build upgrade && unix

package browsertest

import (
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

const (
	fleetSize     = 3
	fleetPassword = "correct horse"
)

// fleet runs the nodes of a [cluster] with different versions.
type fleet struct {
	t          *testing.T
	cluster    cluster
	isRestored bool
	tokens     map[string]string // by user

	mu    sync.Mutex   // guards nodes, and the version of each
	nodes []*fleetNode // that run
}

type fleetNode struct {
	*clusterNode
	version *version
}

func (n *fleetNode) String() string { return n.id + ":" + n.version.name }

func newFleet(t *testing.T, size int, bucket string, flags ...string) *fleet {
	return &fleet{t: t, cluster: newCluster(t, size, bucket, flags...), tokens: map[string]string{}}
}

// startFleet starts a cluster with a bucket and a continuous backup.
func startFleet(t *testing.T, v *version, flags ...string) *fleet {
	f := newFleet(t, fleetSize, t.TempDir(), append(flags, "--backup-window", "1h")...)
	for _, n := range f.cluster.nodes {
		f.start(&fleetNode{clusterNode: n}, v)
	}
	f.waitUntilHealthy()
	return f
}

// restore starts another cluster from a backup. It only reads the bucket.
func (f *fleet) restore(v *version, flags ...string) *fleet {
	restored := newFleet(f.t, 1, f.cluster.bucket)
	restored.isRestored = true
	n := &fleetNode{clusterNode: restored.cluster.nodes[0]}
	v.run(slices.Concat([]string{"restore", "--bucket", f.cluster.bucket}, n.identity(), flags)...)

	restored.start(n, v)
	waitUntilReady(f.t, n.addr)
	return restored
}

func (f *fleet) newNode(flags ...string) *fleetNode {
	return &fleetNode{clusterNode: f.cluster.addNode(f.t, flags...)}
}

func (f *fleet) start(n *fleetNode, v *version) {
	log := &nodeLog{t: f.t, prefix: n.id + ":" + v.name, isRestored: f.isRestored}
	f.cluster.start(f.t, n.clusterNode, v.standalone, log)

	f.mu.Lock()
	defer f.mu.Unlock()
	n.version = v
	f.nodes = append(f.nodes, n)
}

// nodeLog shows the warnings of a node. An error fails the test, because a node
// whose state differs repairs itself, and leaves no other trace.
type nodeLog struct {
	t          *testing.T
	prefix     string
	isRestored bool
	rest       string // an incomplete line
}

func (l *nodeLog) Write(p []byte) (int, error) {
	lines := strings.Split(l.rest+string(p), "\n")
	l.rest = lines[len(lines)-1]
	for _, line := range lines[:len(lines)-1] {
		switch {
		case l.isRestored && strings.Contains(line, "BACKUP_UNUSABLE"): // it only reads the bucket
		case strings.Contains(line, "\terror\t"):
			l.t.Error(l.prefix, line)
		case !strings.Contains(line, "\tinfo\t"):
			l.t.Log(l.prefix, line)
		}
	}
	return len(p), nil
}

// signal sends a node a signal that ends it, and does not wait.
func (f *fleet) signal(n *fleetNode, s os.Signal) {
	f.mu.Lock()
	f.nodes = slices.DeleteFunc(f.nodes, func(other *fleetNode) bool { return other == n })
	f.mu.Unlock()

	assert.NoError(f.t, n.Signal(s))
}

func (f *fleet) kill() {
	for _, n := range f.running() {
		f.signal(n, os.Kill)
	}
}

func (f *fleet) running() []*fleetNode {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.nodes)
}

func (f *fleet) addrs() []string { return f.addrsOf(nil) }

// addrsOf returns the addresses of the running nodes of a version, or for nil
// those of all versions.
func (f *fleet) addrsOf(v *version) (addrs []string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, n := range f.nodes {
		if v == nil || n.version == v {
			addrs = append(addrs, n.addr)
		}
	}
	return addrs
}

// runTool runs an operator's tool on the cluster.
func (f *fleet) runTool(v *version, args ...string) {
	f.t.Helper()
	v.run(f.toolArgs(args...)...)
}

func (f *fleet) toolArgs(args ...string) []string {
	return f.cluster.connect(f.addrs(), args...)
}

// fleetStatus is the output of the tool status.
type fleetStatus struct {
	Leader            string
	Level             int
	PendingLevel      int       `json:"pending_level"`
	PendingLevelTime  time.Time `json:"pending_level_time"`
	FailuresTolerated int       `json:"failures_tolerated"`
	Servers           []fleetServer
	Backup            struct {
		AgeSeconds float64 `json:"age_seconds"`
	}
}

type fleetServer struct{ ID, Role string }

func (f *fleet) status() (s fleetStatus) {
	tool := exec.Command(f.running()[0].version.standalone, f.toolArgs("status", "--json")...)
	out, err := tool.Output() // which also fails for a finding
	assert.NoError(f.t, json.Unmarshal(out, &s), "status: %v", err)
	return s
}

// waitUntilHealthy is step 3 of the guide.
func (f *fleet) waitUntilHealthy() {
	for _, addr := range f.addrs() {
		waitUntilReady(f.t, addr)
	}
	waitUntil(f.t, "the cluster tolerates a failure", func() bool { return f.status().FailuresTolerated >= 1 })
}

// waitForBackup waits until the bucket has all earlier changes.
func (f *fleet) waitForBackup() {
	start := time.Now()
	waitUntil(f.t, "the backup is up to date", func() bool {
		elapsed := time.Since(start)
		return f.status().Backup.AgeSeconds <= elapsed.Seconds()
	})
}

// findFollower waits for a voter of a version that does not lead.
func (f *fleet) findFollower(v *version) *fleetNode {
	nodes := f.running()
	var found int
	waitUntil(f.t, "a follower has the version "+v.name, func() bool {
		servers := f.status().Servers
		found = slices.IndexFunc(nodes, func(n *fleetNode) bool {
			return n.version == v && slices.Contains(servers, fleetServer{n.id, "voter"})
		})
		return found >= 0
	})
	return nodes[found]
}

// transferLeadership makes sure that a node of a version leads.
func (f *fleet) transferLeadership(v *version) {
	leader := f.status().Leader
	if !slices.ContainsFunc(f.running(), func(n *fleetNode) bool { return n.id == leader && n.version == v }) {
		f.runTool(v, "transfer", f.findFollower(v).id)
	}
}

// expectConsistencyCheck returns a function that waits until the nodes have
// compared a later state than the current one. They do that once a minute.
func (f *fleet) expectConsistencyCheck() (wait func()) {
	ctx := f.t.Context()
	secret := must.Get(os.ReadFile(f.cluster.secretFile))
	operator := must.Get(admin.Dial(ctx, admin.Options{Addresses: f.addrs(), ClusterSecret: secret}))
	applied := must.Get(operator.Status(ctx)).Applied

	return func() {
		deadline := time.Now().Add(3 * time.Minute)
		for must.Get(operator.Status(ctx)).Verified < applied {
			assert.True(f.t, time.Now().Before(deadline), "no consistency check has passed")
			time.Sleep(time.Second)
		}
		assert.NoError(f.t, operator.Close())
	}
}

// register returns the client of a new user.
func (f *fleet) register(name string) *client.Client {
	ctx := f.t.Context()
	c := must.Get(client.Dial(ctx, f.addrs()))
	f.t.Cleanup(func() { assert.NoError(f.t, c.Close()) })

	must.Get(c.Register(ctx, name, fleetPassword))
	must.Get(c.Login(ctx, name, fleetPassword))
	f.tokens[name] = c.Token()
	return c
}

// tokenOf returns the token of a user. A backup file has no sessions, so in a
// restored cluster the user logs in first.
func (f *fleet) tokenOf(user string) string {
	if f.tokens[user] == "" {
		c := must.Get(client.Dial(f.t.Context(), f.addrs()))
		must.Get(c.Login(f.t.Context(), user, fleetPassword))
		f.tokens[user] = c.Token()
		must.Do(c.Close())
	}
	return f.tokens[user]
}

// nodeClient is a client that calls only one node.
type nodeClient struct {
	*client.Client
	node *fleetNode
}

func (c nodeClient) String() string { return c.node.String() }

// dialEach returns a client of a user for each node.
func (f *fleet) dialEach(user string) (clients []nodeClient, closeAll func()) {
	token := f.tokenOf(user)
	for _, n := range f.running() {
		c := must.Get(client.Dial(f.t.Context(), []string{n.addr}, client.WithToken(token), client.WithoutDiscovery()))
		clients = append(clients, nodeClient{c, n})
	}
	return clients, func() {
		for _, c := range clients {
			assert.NoError(f.t, c.Close())
		}
	}
}
