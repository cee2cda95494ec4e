//go:build unix

package readmetest

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/need"
	"example.com/chat/internal/dev/testproc"
)

// TestPython_Failover runs the example of the guide against three nodes. The
// leader is killed, and the next leader is frozen, each while the example uses
// it. The example must print each of its messages once, and in order.
func TestPython_Failover(t *testing.T) {
	heavy.Only(t)
	_, err := exec.LookPath("python3")
	need.Python(t, err)
	t.Parallel() // it mostly waits, as TestEmergencies does

	q := quickstart{&shell{t: t, dir: t.TempDir(), ports: map[string]string{}}}
	linkStandalone(t, q.dir)
	nodeLines := strings.Split(strings.TrimSpace(findHowtoBlock(t, "standalone", "--expect 3")), "\n")
	nodes := q.startAll(nodeLines)
	for _, node := range nodes {
		q.awaitOutput(node, "is ready")
	}

	proxies := &faultProxies{}
	line := findHowtoBlock(t, "other-languages", "hello.py")
	for _, named := range findAll(`(http://localhost:\d+)`, line) {
		line = strings.Replace(line, named, proxies.add(t, q.replacePorts(named)), 1)
	}
	example := startPython(t, line)
	q.awaitNumbers(example, 1)

	survive := func(signal syscall.Signal) (leader int) {
		f := &leaderFault{signal: signal, nodes: nodes}
		proxies.fault.Store(f)
		q.await("the example sends and subscribes at the leader", f.hasHappened.Load)
		assert.NoError(t, f.err)
		t.Logf("server%d: %v", f.leader+1, signal)

		q.await("the example sends at another node", f.hasNewMessage)
		q.awaitNumbers(example, int(proxies.sends.Load())+1)
		return f.leader
	}

	killed := survive(syscall.SIGKILL)
	assert.Error(t, nodes[killed].Wait())
	nodes[killed] = q.start(nodeLines[killed])
	q.awaitOutput(nodes[killed], "is ready")

	survive(syscall.SIGSTOP)
}

// findHowtoBlock returns the first block of a how-to page that contains a word.
func findHowtoBlock(t *testing.T, page, word string) string {
	t.Helper()
	for _, b := range readHowtos(t, page) {
		if strings.Contains(b.text, word) {
			return b.text
		}
	}
	t.Fatalf("no block of %s.md has %q", page, word)
	return ""
}

// startPython runs a line in the root of the repository. With -S, Python finds
// only its standard library, and with -B, it writes no files.
func startPython(t *testing.T, line string) *testproc.Process {
	// go test repeats a cached test only for files that the test itself reads.
	readDocument(t, "examples/python/chat.py")
	readDocument(t, "examples/python/hello.py")

	words := strings.Fields(line)
	c := exec.CommandContext(t.Context(), words[0], append([]string{"-S", "-B"}, words[1:]...)...)
	c.Dir = root
	c.Env = append(os.Environ(), "PYTHONPATH=", "PYTHONUNBUFFERED=", "no_proxy=*")
	return testproc.StartWithLog(t, c)
}

// awaitNumbers waits until the example has printed n messages. No number may be
// missing or repeated.
func (q quickstart) awaitNumbers(example *testproc.Process, n int) {
	q.t.Helper()
	q.await("the example prints hello "+strconv.Itoa(n), func() bool {
		numbers := findAll(`hello (\d+)\n`, example.Log())
		for i, number := range numbers {
			assert.Equal(q.t, strconv.Itoa(i+1), number, "a message is lost or duplicated")
		}
		return len(numbers) >= n
	})
}

// faultProxies are HTTP proxies, one for each node, that choose the worst
// moment for a fault. At a random moment, a client without operation IDs or
// cursors would often survive. So the proxies do three things:
//
//  1. They lead the sends and the stream of the client to the leader.
//  2. When the leader has stored a message, they signal its process, and drop
//     its response. A retry without an operation ID duplicates this message.
//  3. They reject streams until another message is stored. A stream without a
//     cursor misses that message.
type faultProxies struct {
	mu      sync.Mutex // guards servers
	servers []*httptest.Server

	fault atomic.Pointer[leaderFault] // the latest one, or nil
	sends atomic.Int32                // that the nodes have acknowledged
}

// leaderFault is one signal for the leader.
type leaderFault struct {
	signal syscall.Signal
	nodes  []*testproc.Process

	once        sync.Once
	hasHappened atomic.Bool // leader and err are set
	leader      int
	err         error
	laterSends  atomic.Int32
}

// nodeProxy is the proxy of one node.
type nodeProxy struct {
	all     *faultProxies
	index   int
	node    *httputil.ReverseProxy
	streams atomic.Int32 // that are open
}

// add starts the proxy of the next node, and returns its URL.
func (p *faultProxies) add(t *testing.T, nodeURL string) string {
	p.mu.Lock()
	defer p.mu.Unlock()

	node := httputil.NewSingleHostReverseProxy(must.Get(url.Parse(nodeURL)))
	server := httptest.NewServer(&nodeProxy{all: p, index: len(p.servers), node: node})
	t.Cleanup(server.Close)
	p.servers = append(p.servers, server)
	return server.URL
}

func (p *nodeProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	f := p.all.fault.Load()
	isStream := strings.HasSuffix(r.URL.Path, "/events")
	isPending := f != nil && !f.hasHappened.Load()
	needsMessage := f != nil && !isPending && !f.hasNewMessage()

	switch {
	case isPending && !p.leads(r.Context()):
		http.Error(w, "not the leader", http.StatusServiceUnavailable)
	case isStream && needsMessage:
		http.Error(w, "not yet", http.StatusServiceUnavailable)
	case isStream:
		p.streams.Add(1)
		defer p.streams.Add(-1)
		p.node.ServeHTTP(w, r)
	case strings.HasSuffix(r.URL.Path, "/Send"):
		p.serveSend(w, r, f)
	default:
		p.node.ServeHTTP(w, r)
	}
}

// serveSend passes on a send, and injects the fault f if the moment has come.
func (p *nodeProxy) serveSend(w http.ResponseWriter, r *http.Request, f *leaderFault) {
	response := httptest.NewRecorder()
	p.node.ServeHTTP(response, r)
	isStored := response.Code == http.StatusOK
	if isStored {
		p.all.sends.Add(1)
	}

	switch {
	case f == nil || !isStored:
	case f.hasHappened.Load():
		f.laterSends.Add(1)
	case p.streams.Load() == 0:
		p.all.disconnectExcept(p.index)
	case p.leads(r.Context()):
		f.inject(p.index)
		if f.signal == syscall.SIGSTOP {
			<-r.Context().Done() // a frozen node keeps the connection open
		}
		panic(http.ErrAbortHandler) // closes the connection without a response
	}

	w.WriteHeader(response.Code)
	_, _ = response.Body.WriteTo(w) // the client may have left
}

// leads asks the node whether it is the leader.
func (p *nodeProxy) leads(ctx context.Context) bool {
	const method = "http://localhost/chat/raftchat.v1.ClusterService/GetStatus"
	r := must.Get(http.NewRequestWithContext(ctx, http.MethodPost, method, strings.NewReader("{}")))
	r.Header.Set("Content-Type", "application/json")

	response := httptest.NewRecorder()
	p.node.ServeHTTP(response, r)
	return strings.Contains(response.Body.String(), "ROLE_LEADER")
}

// disconnectExcept ends the streams at all nodes but one.
func (p *faultProxies) disconnectExcept(node int) {
	p.mu.Lock()
	servers := p.servers
	p.mu.Unlock()

	for i, server := range servers {
		if i != node {
			server.CloseClientConnections()
		}
	}
}

func (f *leaderFault) inject(leader int) {
	f.once.Do(func() {
		f.leader = leader
		f.err = f.nodes[leader].Process.Signal(f.signal)
		f.hasHappened.Store(true)
	})
}

// hasNewMessage reports whether a message was stored after the fault. The first
// later send is only a retry.
func (f *leaderFault) hasNewMessage() bool { return f.laterSends.Load() >= 2 }
