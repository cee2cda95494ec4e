package web_test

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc/metadata"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/chattest"
)

// TestScript_Mirror runs testdata/mirror.mjs in Node.js. It moves the window of
// a long room, counts a badge, and shares unsent messages between tabs.
func TestScript_Mirror(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	c := newMirrorCluster(t, 1)
	server := httptest.NewServer(c.Nodes[0].Handler("/"))
	defer server.Close()
	cmd := exec.CommandContext(t.Context(), "node", "testdata/mirror.mjs", server.URL)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%.4000s", err, out)
	}
}

// TestScript_MirrorRandom runs testdata/randommirror.mjs in Node.js. Users make
// random changes while connections break and nodes fail. Afterwards, each
// mirror must have the rooms and messages that the cluster lists.
func TestScript_MirrorRandom(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(1, 10)}, runRandomMirrors)
}

// runRandomMirrors starts the script, and executes the commands that it prints,
// such as "kill 2". It confirms each command with an empty line.
func runRandomMirrors(t *testing.T, seed uint64) {
	c := newMirrorCluster(t, 3)
	cmd := exec.CommandContext(t.Context(), "node", "testdata/randommirror.mjs", fmt.Sprint(seed))
	var servers []*faultyServer
	for _, n := range c.Nodes {
		s := newFaultyServer(t, n.Handler("/"))
		servers = append(servers, s)
		cmd.Args = append(cmd.Args, s.URL)
	}

	var trace strings.Builder
	cmd.Stderr = &trace
	commands, err := cmd.StdoutPipe()
	assert.NoError(t, err)
	replies, err := cmd.StdinPipe()
	assert.NoError(t, err)
	script := testproc.Start(t, cmd)

	for lines := bufio.NewScanner(commands); lines.Scan(); {
		var verb string
		var i int
		if _, err := fmt.Sscan(lines.Text(), &verb, &i); err != nil {
			t.Fatalf("command %q: %v", lines.Text(), err)
		}

		n := c.Nodes[i]
		switch verb {
		case "disconnect":
			for _, s := range servers {
				s.disconnect()
			}
		case "kill":
			servers[i].setHandler(nil)
			servers[i].disconnect()
			n.Kill()
		case "isolate":
			c.Isolate(n) // it still serves clients, from an old state
		case "repair":
			c.Heal()
			if n.Node == nil {
				n.Restart()
				servers[i].setHandler(n.Handler("/"))
			}
		}
		_, _ = fmt.Fprintln(replies) // Wait reports if the script has ended
	}

	if err := script.Wait(); err != nil {
		t.Errorf("%v\n%s", err, &trace)
	}
}

// newMirrorCluster returns a cluster that accepts the name of a user as a
// token. It skips the test if Node.js is missing.
func newMirrorCluster(t *testing.T, nodes int) *chattest.Cluster {
	t.Helper()
	if _, err := exec.LookPath("node"); err != nil && os.Getenv("CHAT_BROWSER") != "required" {
		t.Skip("no Node.js; install Node.js 26")
	}
	return chattest.New(t, nodes, chattest.WithOptions(func(_ int, o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			header := strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), "")
			return chat.Identity{ID: strings.TrimPrefix(header, "Bearer ")}, nil
		}
	}))
}

// faultyServer is an HTTP server that keeps its port while its node restarts.
type faultyServer struct {
	*httptest.Server

	mu      sync.Mutex   // guards handler and conns
	handler http.Handler // nil while the node is down
	conns   []net.Conn   // includes WebSockets, which httptest does not track
}

func newFaultyServer(t *testing.T, h http.Handler) *faultyServer {
	s := &faultyServer{handler: h}
	s.Server = httptest.NewUnstartedServer(s)
	s.Config.ConnContext = func(ctx context.Context, conn net.Conn) context.Context {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.conns = append(s.conns, conn)
		return ctx
	}
	s.Start()
	t.Cleanup(s.Close)
	return s
}

func (s *faultyServer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	s.mu.Lock()
	h := s.handler
	s.mu.Unlock()
	if h == nil {
		panic(http.ErrAbortHandler)
	}
	h.ServeHTTP(w, r)
}

func (s *faultyServer) setHandler(h http.Handler) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.handler = h
}

func (s *faultyServer) disconnect() {
	s.mu.Lock()
	conns := s.conns
	s.conns = nil
	s.mu.Unlock()
	for _, conn := range conns {
		_ = conn.Close() // the client may have closed it
	}
}
