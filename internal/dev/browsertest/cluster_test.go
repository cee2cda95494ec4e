package browsertest

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
)

// cluster is a cluster of processes of standalone that belongs to one test.
type cluster struct {
	url                string   // of the first node
	addrs              []string // of the nodes that have founded the cluster
	secretFile, bucket string
	flags              []string       // of all nodes
	nodes              []*clusterNode // also those that do not run
}

// clusterNode is a node of a [cluster].
type clusterNode struct {
	*testproc.Process // the latest one
	id, addr, dir     string
	flags             []string
}

// startCluster starts three nodes with a sink and further flags, and waits until
// all are ready.
func startCluster(t *testing.T, flags ...string) cluster {
	t.Helper()
	return startClusterOf(t, 3, slices.Concat([]string{"--push", "mailto:a@example.com"}, flags)...)
}

// startClusterOf starts a number of nodes, and waits until all are ready.
func startClusterOf(t *testing.T, size int, flags ...string) cluster {
	t.Helper()
	c := newCluster(t, size, t.TempDir(), flags...)
	for _, n := range c.nodes {
		c.start(t, n, standalone(t), t.Output())
	}

	for _, addr := range c.addrs {
		waitUntilReady(t, addr)
	}
	return c
}

// newCluster returns a cluster whose nodes have not started.
func newCluster(t *testing.T, size int, bucket string, flags ...string) cluster {
	t.Helper()
	c := cluster{secretFile: filepath.Join(t.TempDir(), "secret"), bucket: bucket}
	c.flags = slices.Concat([]string{"--secret-file", c.secretFile, "--bucket", bucket, "--stop-with-stdin"}, flags)
	assert.NoError(t, os.WriteFile(c.secretFile, []byte(rand.Text()+rand.Text()), 0o600))

	for range size {
		c.addrs = append(c.addrs, c.addNode(t).addr)
	}
	c.url = "http://" + c.addrs[0]

	if size > 1 {
		for _, n := range c.nodes {
			n.flags = []string{"--expect", fmt.Sprint(size), "--join", strings.Join(c.addrs, ",")}
		}
	}
	return c
}

// addNode returns a further node, which has not started.
func (c *cluster) addNode(t *testing.T, flags ...string) *clusterNode {
	n := &clusterNode{
		id:    fmt.Sprint("node", len(c.nodes)+1),
		addr:  testport.Addr(t),
		dir:   filepath.Join(t.TempDir(), "data"),
		flags: flags,
	}
	c.nodes = append(c.nodes, n)
	return n
}

// identity returns the flags that the node shares with the command restore.
func (n *clusterNode) identity() []string {
	host, port, _ := net.SplitHostPort(n.addr) // it has both
	return []string{"--id", n.id, "--host", host, "--port", port, "--data-dir", n.dir}
}

// start starts a node with a version of standalone, and does not wait.
func (c cluster) start(t *testing.T, n *clusterNode, program string, log io.Writer) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program, slices.Concat(n.identity(), n.flags, c.flags)...)
	cmd.Stderr = log
	must.Get(cmd.StdinPipe()) // for --stop-with-stdin
	n.Process = testproc.Start(t, cmd)
}

// connect returns the arguments of a tool with the flags that connect it to
// some nodes.
func (c cluster) connect(addrs []string, args ...string) []string {
	return slices.Concat(args, []string{"--servers", strings.Join(addrs, ","), "--secret-file", c.secretFile})
}

// runTool runs an operator's tool that must succeed.
func (c cluster) runTool(t *testing.T, args ...string) {
	t.Helper()
	runCommand(t, "", standalone(t), c.connect(c.addrs[:1], args...)...)
}

func waitUntilReady(t *testing.T, addr string) {
	t.Helper()
	waitUntil(t, addr+" is ready", func() bool {
		res, err := http.Get("http://" + addr + "/readyz")
		if err != nil {
			return false
		}
		err = res.Body.Close()
		return err == nil && res.StatusCode == http.StatusOK
	})
}

// kill kills the node with an ID such as "node1". It returns a function that
// starts the node again, and waits until it is ready.
func (c cluster) kill(t *testing.T, id string) (restart func()) {
	t.Helper()
	i := slices.IndexFunc(c.nodes, func(n *clusterNode) bool { return n.id == id })
	if i < 0 {
		t.Fatalf("there is no node %q", id)
	}

	n := c.nodes[i]
	assert.NoError(t, n.Signal(os.Kill))
	_ = n.Wait() // reports the signal
	return func() {
		c.start(t, n, standalone(t), t.Output())
		waitUntilReady(t, n.addr)
	}
}

// site returns a site in front of the nodes, as [demoSite] does.
func (c cluster) site(t *testing.T) testSite {
	t.Helper()
	var nodes []node
	for _, n := range c.nodes {
		nodes = append(nodes, node{ID: n.id, URL: "http://" + n.addr})
	}
	return proxySite(t, nodes)
}

// register opens an empty page with the client of a new user in the variable
// chat, and that for operators in admin.
func (c cluster) register(t *testing.T, p profile, name string) person {
	t.Helper()
	a := person{p.openTab(t, c.url+"/chat/session.json"), t, name}
	a.run(`Object.assign(globalThis, await import("/chat/client.js"), await import("/chat/admin.js"));
	  globalThis.chat = new Client();
	  globalThis.admin = createAdminClient(chat);
	  await chat.accounts.register({ name: %[1]q, password: "correct horse" });
	  await chat.login(%[1]q, "correct horse")`, name)
	return a
}

// openPage opens a page in a new profile with the login of a registered user.
func (c cluster) openPage(a person, path string) person {
	a.t.Helper()
	return openLoggedIn(a.t, a.name, eval[string](a.t, a, "chat.token"), c.url+"/chat"+path)
}

func (c cluster) makeOperator(a person) {
	a.t.Helper()
	c.runTool(a.t, "admin", "update-account", a.name, "--operator")
}
