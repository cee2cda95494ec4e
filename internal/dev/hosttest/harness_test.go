package hosttest

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/client"
)

const password = "correct horse"

func testContext(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// startNode starts a single node, and waits until it is ready.
func startNode(t *testing.T, o chat.Options) *chat.Node {
	t.Helper()
	o.DataDir = t.TempDir()
	o.Bucket = buckettest.NewMemory()
	o.Test = &testknobs.Knobs{CheapHashes: true}
	node, err := chat.New(o)
	assert.NoError(t, err)
	t.Cleanup(func() { assert.NoError(t, node.Close()) })
	assert.NoError(t, node.Ready(testContext(t)))
	return node
}

// asAlice identifies each request without a token, as a cookie would.
func asAlice(context.Context) (chat.Identity, error) { return chat.Identity{ID: "alice"}, nil }

// newHandler returns the handler of a new node for the path /chat/.
func newHandler(t *testing.T) http.Handler {
	t.Helper()
	return startNode(t, chat.Options{
		Authenticator:   asAlice,
		PublicDirectory: true,
		NodeID:          "n1",
		Advertise:       "http://n1.invalid/chat/",
		BootstrapExpect: 1,
		ClusterSecret:   clusterSecret,
	}).Handler("/chat/")
}

var clusterSecret = []byte("the secret of the nodes in this test")

// checkTunnel opens a tunnel to the result of newHandler, as another node does.
// If the middleware blocks WebSockets, the error must say so.
func checkTunnel(t *testing.T, url string, isBlocked bool) {
	t.Helper()
	c, err := admin.Dial(testContext(t), admin.Options{Addresses: []string{url + "/chat/"}, ClusterSecret: clusterSecret})
	if err == nil {
		defer func() { _ = c.Close() }()
		_, err = c.EnsureRoom(testContext(t), admin.Room{Key: "order"})
	}
	if isBlocked != (err != nil) || (isBlocked && !strings.Contains(err.Error(), "blocks WebSockets: let this path bypass")) {
		t.Errorf("tunnel: got the error %v, want blocked = %v", err, isBlocked)
	}
}

// shopPage is the response of GET /shop, the application's own route.
var shopPage = strings.Repeat("shop ", 1000)

func serveShop(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, shopPage) }

func newMux(handler http.Handler) *http.ServeMux {
	mux := http.NewServeMux()
	mux.Handle("/chat/", handler)
	mux.HandleFunc("/shop", serveShop)
	return mux
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	return l
}

// serve returns the URL of a new server.
func serve(t *testing.T, h http.Handler) string {
	server := &http.Server{Handler: h, ReadHeaderTimeout: time.Minute}
	l := listen(t)
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + l.Addr().String()
}

func get(t *testing.T, url string) string {
	t.Helper()
	res, err := http.Get(url)
	assert.NoError(t, err)
	defer func() { _ = res.Body.Close() }()
	body, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	return string(body)
}

// checkHTTP checks the scripts, events and files below /chat/, and then the
// application's own route.
func checkHTTP(t *testing.T, url string) {
	t.Helper()
	want, err := os.ReadFile("../../../rpc/web/ui/dist/ui.js")
	assert.NoError(t, err)
	if got := get(t, url+"/chat/ui.js"); got != string(want) {
		t.Errorf("ui.js is %.80q", got)
	}

	out, err := exec.CommandContext(testContext(t),
		"node", "--no-warnings", "testdata/client.mjs", url+"/chat").CombinedOutput()
	for line := range strings.Lines(string(out)) {
		t.Logf("%.300s", line) // a stack trace contains the whole client
	}
	assert.NoError(t, err)
	// A loaded machine can cause other reconnects.
	if strings.Contains(string(out), "buffers this stream") {
		t.Error("the client takes the end of a poll for a lost connection")
	}

	if got := get(t, url+"/shop"); got != shopPage {
		t.Errorf("the application's page is %.80q", got)
	}
}

// checkGRPC checks accounts, events and files with the Go client. It returns
// the secrets that the calls have carried.
func checkGRPC(t *testing.T, node *chat.Node, l net.Listener) (secrets []string) {
	t.Helper()
	ctx := testContext(t)
	c, err := client.Dial(ctx, []string{l.Addr().String()}, client.WithoutDiscovery())
	assert.NoError(t, err)
	defer func() { _ = c.Close() }()

	_, err = c.Register(ctx, "alice", password)
	assert.NoError(t, err)
	_, err = c.Login(ctx, "alice", password)
	assert.NoError(t, err)
	firstToken := c.Token()
	assert.NoError(t, c.ChangePassword(ctx, password, password+" battery"))
	assert.NoError(t, c.UpdateSession(ctx, client.SessionUpdate{PushToken: new("my-device")}))

	room, err := node.Admin().EnsureRoom(ctx, admin.Room{Key: "order", Members: []string{"alice"}})
	assert.NoError(t, err)
	sub, err := c.Subscribe(ctx, client.SubscribeOptions{})
	assert.NoError(t, err)
	_, err = c.Send(ctx, client.ToRoom(room.ID), client.Draft{Text: "hello"})
	assert.NoError(t, err)
	for e := (client.Event{}); e.Kind != client.MessageSent; {
		e, err = sub.Next(ctx)
		assert.NoError(t, err)
	}

	file, err := c.Upload(ctx, strings.NewReader("content"), client.UploadOptions{Name: "invoice.txt"})
	assert.NoError(t, err)
	download, err := c.Download(ctx, file.URI)
	assert.NoError(t, err)
	if got, err := io.ReadAll(download); err != nil || string(got) != "content" {
		t.Errorf("the file is %q, %v", got, err)
	}
	assert.NoError(t, download.Close())

	urls, err := c.FileURLs(ctx, file.URI)
	assert.NoError(t, err)
	w := httptest.NewRecorder()
	node.Handler("/").ServeHTTP(w, httptest.NewRequest("GET", "/"+urls[file.URI].URL, nil))
	if w.Body.String() != "content" {
		t.Errorf("the URL of the file returns %q", w.Body)
	}
	return []string{password, firstToken, c.Token(), "my-device", urls[file.URI].URL}
}
