package web_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/overload"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/web"
)

const password = "correct horse"

// testOptions are the options of an application.
type testOptions struct {
	nodes      int                 // 1 if it is 0
	chat       func(*chat.Options) // changes the options of a node; may be nil
	web        chat.WebOptions
	queue      overload.Queue                  // nil means that the node is not overloaded
	middleware func(http.Handler) http.Handler // around all routes; may be nil
	timeout    time.Duration                   // ReadTimeout and WriteTimeout of the http.Server
	newServer  func(http.Handler) *http.Server // nil means a server that has only these timeouts
	// of both servers, and of their clients; nil disables TLS
	tls *tls.Config
}

// testHost is a cluster of applications on a simulated network. Each of them
// serves gRPC and HTTP on one port, as with Split, and HTTP on another port,
// which also accepts HTTP/2 without TLS.
type testHost struct {
	t       *testing.T
	options testOptions
	network *simnet.Net
	bucket  *buckettest.Memory
	errors  *observer.ObservedLogs // of all nodes; must be empty at the end
	nodes   []*testNode
}

type testNode struct {
	*chat.Node
	addr, httpAddr string // of the shared port, and of the port for HTTP
	grpcServer     *grpc.Server
	httpServer     *http.Server
}

// startHost starts a cluster and waits until it is ready. It must be called in
// a testing/synctest bubble, and stops at the end of the test.
func startHost(t *testing.T, o testOptions) *testHost {
	t.Helper()
	core, errors := observer.New(zap.ErrorLevel)
	h := &testHost{t: t, options: o, network: simnet.New(0), bucket: buckettest.NewMemory(), errors: errors}
	t.Cleanup(h.cleanUp)

	count := max(o.nodes, 1)
	var addrs []string
	for i := range count {
		addrs = append(addrs, fmt.Sprintf("n%d.sim:8443", i+1))
	}
	for i, addr := range addrs {
		h.startNode(addr, chat.Options{Logger: zap.New(core), NodeID: fmt.Sprintf("n%d", i+1), Seeds: addrs, BootstrapExpect: count})
	}

	for _, n := range h.nodes {
		assert.NoError(t, n.Ready(t.Context()))
	}
	return h
}

func (h *testHost) startNode(addr string, o chat.Options) {
	t := h.t
	t.Helper()
	o.DataDir = t.TempDir() + "/data"
	o.Test = testknobs.InMemory(o.DataDir)
	o.Test.Queue = h.options.queue
	o.Advertise = addr
	o.Dial = h.network.Dialer(addr)
	o.ClusterSecret = bytes.Repeat([]byte("s"), 32)
	o.Bucket = h.bucket
	o.Web = h.options.web
	// tests send without pauses
	o.Limits = chat.Limits{MessagesPerSecond: -1, MessageBytesPerSecond: -1}

	var serverOptions []grpc.ServerOption
	if h.options.tls != nil {
		o.PeerTLS = h.options.tls.Clone()
		serverOptions = append(serverOptions, grpc.Creds(credentials.NewTLS(h.options.tls.Clone())))
	}
	if h.options.chat != nil {
		h.options.chat(&o)
	}

	node, err := chat.New(o)
	assert.NoError(t, err)
	n := &testNode{
		Node:       node,
		addr:       addr,
		httpAddr:   strings.Replace(addr, "8443", "80", 1),
		grpcServer: grpc.NewServer(serverOptions...),
	}
	h.nodes = append(h.nodes, n)
	node.Register(n.grpcServer)

	mux := http.NewServeMux()
	mux.Handle("/chat/", node.Handler("/chat/"))
	mux.Handle("/", node.Handler("/")) // the paths of gRPC clients have no prefix
	n.httpServer = &http.Server{Handler: mux, ReadTimeout: h.options.timeout, WriteTimeout: h.options.timeout}
	if h.options.newServer != nil {
		n.httpServer = h.options.newServer(mux)
	}
	n.httpServer.Protocols = &http.Protocols{}
	n.httpServer.ErrorLog = log.New(t.Output(), "", 0)
	n.httpServer.Protocols.SetHTTP1(true)
	n.httpServer.Protocols.SetHTTP2(true)
	n.httpServer.Protocols.SetUnencryptedHTTP2(true)
	if h.options.middleware != nil {
		n.httpServer.Handler = h.options.middleware(mux)
	}

	forGRPC, forHTTP := web.Split(h.network.Listen(addr))
	onlyHTTP := h.network.Listen(n.httpAddr)
	serveSplit := n.httpServer.Serve
	if h.options.tls != nil {
		n.httpServer.TLSConfig = h.options.tls.Clone()
		serveSplit = func(l net.Listener) error { return n.httpServer.ServeTLS(l, "", "") }
	}

	go func() { _ = n.grpcServer.Serve(forGRPC) }() // these end with the servers
	go func() { _ = serveSplit(forHTTP) }()
	go func() { _ = n.httpServer.Serve(onlyHTTP) }()
}

// stop stops a node as the documentation says.
func (n *testNode) stop(ctx context.Context) error {
	if err := n.Drain(ctx); err != nil {
		return fmt.Errorf("drain: %w", err)
	}
	if err := n.httpServer.Shutdown(ctx); err != nil {
		return fmt.Errorf("shutdown: %w", err)
	}

	stop := context.AfterFunc(ctx, n.grpcServer.Stop)
	defer stop()
	n.grpcServer.GracefulStop()
	return n.Close()
}

func (h *testHost) cleanUp() {
	for _, n := range h.nodes {
		n.grpcServer.Stop()
		if err := n.httpServer.Close(); err != nil {
			h.t.Error(err)
		}
		if err := n.Close(); err != nil {
			h.t.Error(err)
		}
	}

	for _, e := range h.errors.All() {
		h.t.Errorf("logged: %s %v", e.Message, e.ContextMap())
	}
	time.Sleep(time.Minute) // for goroutines that wait for a timer
}

// newHTTPClient returns a client that uses one version of HTTP or, with TLS and
// version 0, the best one.
func (h *testHost) newHTTPClient(version int) *http.Client {
	dial := h.network.Dialer("browser")
	transport := &http.Transport{
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
		Protocols:   &http.Protocols{},
		HTTP2:       &http.HTTP2Config{MaxReceiveBufferPerStream: 64 << 10},
	}
	if h.options.tls != nil {
		transport.TLSClientConfig = h.options.tls.Clone()
	}

	transport.Protocols.SetHTTP1(version != 2)
	transport.Protocols.SetHTTP2(version == 0)
	transport.Protocols.SetUnencryptedHTTP2(version == 2)
	h.t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport}
}

// dialGRPC connects a gRPC client to an address.
func (h *testHost) dialGRPC(addr string) *grpc.ClientConn {
	h.t.Helper()
	transport := insecure.NewCredentials()
	if h.options.tls != nil {
		transport = credentials.NewTLS(h.options.tls.Clone())
	}
	dial := h.network.Dialer("grpc")
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(transport),
		grpc.WithContextDialer(func(ctx context.Context, addr string) (net.Conn, error) { return dial(ctx, addr) }))
	assert.NoError(h.t, err)
	h.t.Cleanup(func() { _ = conn.Close() }) // a second time in some tests
	return conn
}

// url returns the URL of a path of the handler on the first node.
func (h *testHost) url(path string) string { return "http://" + h.nodes[0].httpAddr + "/chat/" + path }

// do sends a request and returns the response, whose body is closed at the end
// of the test. header contains names and values.
func (h *testHost) do(c *http.Client, method, url string, body io.Reader, header ...string) *http.Response {
	h.t.Helper()
	r, err := http.NewRequestWithContext(h.t.Context(), method, url, body)
	assert.NoError(h.t, err)
	for i := 0; i < len(header); i += 2 {
		r.Header.Set(header[i], header[i+1])
	}

	res, err := c.Do(r)
	assert.NoError(h.t, err)
	h.t.Cleanup(func() { _ = res.Body.Close() }) // the network may be gone
	return res
}

// post calls a method with JSON, like curl.
func (h *testHost) post(method, body string, header ...string) (status int, response string) {
	h.t.Helper()
	header = append([]string{"Content-Type", "application/json"}, header...)
	res := h.do(h.newHTTPClient(1), http.MethodPost, h.url("raftchat.v1."+method), strings.NewReader(body), header...)
	return res.StatusCode, readAll(h.t, res.Body)
}

func readAll(t *testing.T, r io.Reader) string {
	t.Helper()
	data, err := io.ReadAll(r)
	assert.NoError(t, err)
	return string(data)
}

// login registers a user if necessary, and returns the header of a new session.
func (h *testHost) login(user string) []string {
	h.t.Helper()
	credentials := fmt.Sprintf(`{"name":%q,"password":%q}`, user, password)
	if status, body := h.post("AccountService/Register", credentials); status != http.StatusOK && !strings.Contains(body, "NAME_TAKEN") {
		h.t.Fatal(status, body)
	}

	status, body := h.post("AccountService/Login", credentials)
	var response struct{ Token string }
	if err := json.Unmarshal([]byte(body), &response); status != http.StatusOK || err != nil {
		h.t.Fatal(status, body, err)
	}
	return []string{"Authorization", "Bearer " + response.Token}
}

// send sends a message from a user to another one.
func (h *testHost) send(header []string, to, text string) {
	h.t.Helper()
	if status, body := h.post("MessageService/Send", fmt.Sprintf(`{"target":{"user":%q},"text":%q}`, to, text), header...); status != http.StatusOK {
		h.t.Fatal(status, body)
	}
}
