package browsertest

import (
	"crypto/rand"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/testport"
)

// cluster is a cluster of three nodes for a test that would disturb the other
// users of the demo.
type cluster struct {
	url        string // of the first node
	addrs      []string
	secretFile string
	nodes      []*exec.Cmd
}

// startCluster starts a cluster with a sink and further flags, and waits until
// all nodes are ready.
func startCluster(t *testing.T, flags ...string) cluster {
	t.Helper()
	dir := t.TempDir()
	c := cluster{secretFile: filepath.Join(dir, "secret")}
	for range 3 {
		c.addrs = append(c.addrs, testport.Addr(t))
	}
	c.url = "http://" + c.addrs[0]
	assert.NoError(t, os.WriteFile(c.secretFile, []byte(rand.Text()+rand.Text()), 0o600))

	for i, addr := range c.addrs {
		id := fmt.Sprint("node", i+1)
		host, port, _ := net.SplitHostPort(addr) // it has both
		args := []string{
			"--id", id, "--host", host, "--port", port, "--data-dir", filepath.Join(dir, id),
			"--expect", "3", "--join", strings.Join(c.addrs, ","), "--secret-file", c.secretFile, "--push", "mailto:a@example.com",
			"--bucket", filepath.Join(dir, "bucket"), "--stop-with-stdin",
		}
		c.nodes = append(c.nodes, startNode(t, append(args, flags...)))
	}

	for _, addr := range c.addrs {
		waitUntilReady(t, addr)
	}
	return c
}

func startNode(t *testing.T, args []string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), standalone(t), args...)
	cmd.Stderr = t.Output()
	_, err := cmd.StdinPipe()
	assert.NoError(t, err)
	assert.NoError(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the context or the test has killed it
	return cmd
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
	i := slices.IndexFunc(c.nodes, func(cmd *exec.Cmd) bool { return slices.Contains(cmd.Args, id) })
	if i < 0 {
		t.Fatalf("there is no node %q", id)
	}

	assert.NoError(t, c.nodes[i].Process.Kill())
	_ = c.nodes[i].Wait() // reports the signal
	return func() {
		c.nodes[i] = startNode(t, c.nodes[i].Args[1:])
		waitUntilReady(t, c.addrs[i])
	}
}

// site returns a site in front of the nodes, as [demoSite] does.
func (c cluster) site(t *testing.T) testSite {
	t.Helper()
	var nodes []node
	for i, addr := range c.addrs {
		nodes = append(nodes, node{ID: fmt.Sprint("node", i+1), URL: "http://" + addr})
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
	cmd := exec.Command(standalone(a.t), "admin", "update-account", a.name, "--operator", "--servers", c.addrs[0], "--secret-file", c.secretFile)
	if out, err := cmd.CombinedOutput(); err != nil {
		a.t.Fatalf("%v: %v\n%s", cmd, err, out)
	}
}
