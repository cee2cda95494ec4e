package main

import (
	"bufio"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	reflectionpb "google.golang.org/grpc/reflection/grpc_reflection_v1"

	"example.com/chat"
	"example.com/chat/examples/standalone/internal/demo"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/client"
)

// request sends an HTTP request with headers, such as "Origin: http://a", and
// returns the status and the body. The header Host replaces the name of the
// server.
func request(t *testing.T, method, url, body string, headers ...string) (status int, response string, header http.Header) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	assert.NoError(t, err)
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
		if name == "Host" {
			r.Host = value
		}
	}

	res, err := http.DefaultClient.Do(r)
	assert.NoError(t, err)
	defer func() { _ = res.Body.Close() }() // only read
	text, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	return res.StatusCode, string(text), res.Header
}

// startDemoPage runs the demo with one node, and returns the URL of its page.
// stop ends the demo and returns its error.
func startDemoPage(t *testing.T) (url string, stop func() error) {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	out, in := io.Pipe()
	done := make(chan error, 1)
	go func() {
		err := demo.Run(ctx, demo.Options{Nodes: 1, Port: reserveDemoPorts(t)}, strings.NewReader(""), in)
		_ = in.CloseWithError(err) // never fails
		done <- err
	}()

	lines := bufio.NewReader(out)
	first, err := lines.ReadString('\n')
	assert.NoError(t, err)
	second, err := lines.ReadString('\n')
	assert.NoError(t, err)
	go func() { _, _ = io.Copy(io.Discard, lines) }() // ends with the demo
	stop = func() error {
		cancel()
		return <-done
	}
	t.Cleanup(cancel)

	_, url, ok := strings.Cut(strings.TrimSpace(second), "open in a browser: ")
	if !ok {
		t.Fatalf("the demo begins with %q", first+second)
	}
	return url, stop
}

// TestDemo_FirstLine checks that the demo prints a line before its nodes are
// ready, which they never become here.
func TestDemo_FirstLine(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()

	var out strings.Builder
	assert.NoError(t, demo.Run(ctx, demo.Options{Nodes: 1, Port: reserveDemoPorts(t)}, strings.NewReader(""), &out))
	assert.Contains(t, out.String(), "starting the nodes")
}

// pageStatus is the part of /demo/status that the tests read.
type pageStatus struct {
	News  string
	Nodes []struct {
		ID  string
		PID int
	}
}

// TestDemo_Host checks that only the page of the demo can kill the leader: not
// a page of another origin, not a page whose name leads to this machine, and no
// link.
func TestDemo_Host(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	url, stop := startDemoPage(t)
	status := func() (s pageStatus) {
		t.Helper()
		_, text, _ := request(t, "GET", url+"/demo/status", "")
		assert.NoError(t, json.Unmarshal([]byte(text), &s))
		return s
	}

	before := status()
	for _, attack := range []struct{ method, header string }{
		{"POST", "Origin: https://evil.example"},
		{"POST", "Sec-Fetch-Site: cross-site"},
		{"POST", "Host: evil.example"},
		{"GET", "Sec-Fetch-Site: cross-site"},
	} {
		if code, text, _ := request(t, attack.method, url+"/demo/kill", "", attack.header); code < 400 {
			t.Errorf("%v: status %d, %s", attack, code, text)
		}
	}
	code, text, _ := request(t, "GET", url+"/chat/session.json?as=alice", "", "Host: evil.example")
	if code < 400 || strings.Contains(text, "token") {
		t.Errorf("another host gets a session: status %d, %s", code, text)
	}
	if s := status(); s.News != "" || s.Nodes[0].PID != before.Nodes[0].PID {
		t.Errorf("the leader was killed: %+v", s)
	}

	if code, _, _ := request(t, "POST", url+"/demo/kill", "", "Origin: "+url); code != http.StatusOK {
		t.Errorf("the page cannot kill the leader: status %d", code)
	}
	for !strings.Contains(status().News, before.Nodes[0].ID+" was killed") {
		time.Sleep(10 * time.Millisecond)
	}

	if code, _, _ := request(t, "POST", url+"/demo/add", "", "Origin: "+url); code != http.StatusOK {
		t.Fatalf("the page cannot add a node: status %d", code)
	}
	for len(status().Nodes) == len(before.Nodes) {
		time.Sleep(10 * time.Millisecond)
	}
	assert.NoError(t, stop())
}

// TestDemoPage checks that the page gets sessions for its users, also after
// they have logged out, and that the nodes accept its calls.
func TestDemoPage(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	url, stop := startDemoPage(t)
	for path, want := range map[string]string{
		"/":                  "Kill the leader",
		"/demo.js":           "demo/kill",
		"/chat/":             "app.js",
		"/chat/session.json": "endpoints",
		"/chat/client.js":    "export",
	} {
		if code, text, _ := request(t, "GET", url+path, ""); code != http.StatusOK || !strings.Contains(text, want) {
			t.Errorf("%s: status %d, want %q in\n%.300s", path, code, want, text)
		}
	}

	session := func(user string) (s chat.Page) {
		t.Helper()
		_, text, _ := request(t, "GET", url+"/chat/session.json?as="+user, "")
		if err := json.Unmarshal([]byte(text), &s); err != nil || s.User != user || s.Token == "" || len(s.Endpoints) != 1 {
			t.Fatalf("%v: %s", err, text)
		}
		return s
	}
	call := func(s chat.Page, method, body string) (code int, text string) {
		t.Helper()
		code, text, header := request(t, "POST", s.Endpoints[0]+"/raftchat.v1."+method, body, "Content-Type: application/json", "Origin: "+url, "Authorization: Bearer "+s.Token)
		if got := header.Get("Access-Control-Allow-Origin"); got != url {
			t.Errorf("%s: the node allows %q, want %q", method, got, url)
		}
		return code, text
	}

	if code, text := call(session("alice"), "AccountService/Logout", "{}"); code != http.StatusOK {
		t.Errorf("alice cannot log out: %s", text)
	}
	if code, text := call(session("alice"), "RoomService/ListRooms", "{}"); code != http.StatusOK || !strings.Contains(text, "launch") {
		t.Errorf("alice cannot log in again: %s", text)
	}

	_, before := call(session("bob"), "RoomService/ListRooms", "{}")
	if !strings.Contains(before, "release-notes") || !strings.Contains(before, "INVITED") {
		t.Errorf("bob has no invitation: %s", before)
	}
	assert.NoError(t, stop())
}

// TestRunNode_Web checks that a node serves the page, the API and events on its
// port, that it rejects pages of unknown origins, and that it stops quickly
// although a browser receives events.
func TestRunNode_Web(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	ports := testport.Successive(t, 2)
	port := strconv.Itoa(ports[0])
	metrics := "localhost:" + strconv.Itoa(ports[1])

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	out, in := io.Pipe()
	done := make(chan error, 1)
	go func() {
		args := []string{
			"--id", "a", "--port", port, "--data-dir", filepath.Join(t.TempDir(), "a"),
			"--origins", "https://app.example", "--metrics", metrics, "--push", "mailto:admin@example.com",
		}
		err := run(ctx, args, strings.NewReader(""), in, t.Output())
		_ = in.CloseWithError(err) // never fails
		done <- err
	}()

	url := ""
	lines := bufio.NewScanner(out)
	for lines.Scan() && !strings.Contains(lines.Text(), "is ready") {
		if _, address, ok := strings.Cut(lines.Text(), "chat in the browser: "); ok {
			url = address
		}
	}
	go func() { _, _ = io.Copy(io.Discard, out) }() // ends with the node

	if code, text, _ := request(t, "GET", url+"/", ""); code != http.StatusOK || !strings.Contains(text, "app.js") {
		t.Errorf("the page: status %d\n%.300s", code, text)
	}
	for host, want := range map[string]string{"localhost:" + port: `{"endpoints":["` + url + `/chat"],"pushKey":"B`, "127.0.0.1:" + port: `{"pushKey":"B`} {
		if _, text, _ := request(t, "GET", "http://"+host+"/chat/session.json", ""); !strings.HasPrefix(text, want) {
			t.Errorf("the nodes for a page of %s: got %s, want %s", host, text, want)
		}
	}

	for _, host := range []string{"localhost:" + port, "127.0.0.1:" + port, "app.example", "evil.example"} {
		_, text, header := request(t, "GET", url+"/", "", "Host: "+host)
		if got := header.Get("Content-Security-Policy") + text; strings.Contains(got, url) != (host == "localhost:"+port) {
			t.Errorf("only the page of the node may have its address; %s has %.300s", host, got)
		}
	}
	for host, want := range map[string]int{"evil.example:" + port: http.StatusMisdirectedRequest, "app.example": http.StatusOK} {
		if code, text, _ := request(t, "GET", url+"/", "", "Host: "+host); code != want {
			t.Errorf("the host name %s: got status %d, %s, want %d", host, code, text, want)
		}
	}

	for _, check := range []string{"GET /readyz HTTP/1.0", "OPTIONS /readyz HTTP/1.0", "HEAD /livez HTTP/1.1\r\nHost: chat_pool"} {
		conn, err := net.Dial("tcp", "localhost:"+port)
		assert.NoError(t, err)
		_, _ = io.WriteString(conn, check+"\r\n\r\n") // an error shows in the response
		if line, err := bufio.NewReader(conn).ReadString('\n'); !strings.Contains(line, " 200 ") {
			t.Errorf("the health check %q: %q, %v", check, line, err)
		}
		_ = conn.Close()
	}

	const account = `{"name":"alice","password":"correct horse"}`
	const asJSON = "Content-Type: application/json"
	if code, text, _ := request(t, "POST", url+"/chat/raftchat.v1.AccountService/Register", account, asJSON, "Origin: https://evil.example"); code != http.StatusForbidden {
		t.Errorf("a foreign page: status %d, %s", code, text)
	}
	if code, text, _ := request(t, "POST", url+"/chat/raftchat.v1.AccountService/Register", account, asJSON, "Origin: https://app.example"); code != http.StatusOK {
		t.Fatalf("the page in --origins: status %d, %s", code, text)
	}

	checkReflection(t, "localhost:"+port)
	if _, text, _ := request(t, "GET", "http://"+metrics+"/metrics", ""); !strings.Contains(text, `chat_ready{node_id="a"} 1`) {
		t.Errorf("the metrics:\n%.1000s", text)
	}
	// The server may also reset the connection.
	if res, err := http.Get("http://" + metrics + "/metrics?" + strings.Repeat("x", 32<<10)); err == nil {
		_ = res.Body.Close()
		if res.StatusCode == http.StatusOK {
			t.Error("the port for metrics accepts a large header")
		}
	}

	if code, _, _ := request(t, "GET", url+"/", "", "Range: bytes=0-0,2-2"); code != http.StatusOK {
		t.Errorf("the page with ranges: got status %d, want the whole page", code)
	}
	if _, text, _ := request(t, "GET", url+"/metrics", ""); strings.Contains(text, "chat_ready") {
		t.Error("untrusted clients can read the metrics")
	}

	c := dial(t, strings.TrimPrefix(url, "http://")) // gRPC on the same port
	if _, err := c.Login(t.Context(), "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	r, err := http.NewRequestWithContext(t.Context(), "GET", url+"/chat/events", nil)
	assert.NoError(t, err)
	r.Header.Set("Authorization", "Bearer "+c.Token())
	events, err := http.DefaultClient.Do(r)
	assert.NoError(t, err)
	defer func() { _ = events.Body.Close() }() // only read

	if _, err := c.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"}); err != nil {
		t.Fatal(err)
	}
	text := bufio.NewScanner(events.Body)
	for text.Scan() && !strings.Contains(text.Text(), "hello") {
	}
	if text.Err() != nil {
		t.Fatal(text.Err())
	}

	stopped := time.Now()
	interrupt()
	assert.NoError(t, <-done)
	if d := time.Since(stopped); d > 3*time.Second {
		t.Errorf("the node stopped after %v", d)
	}
}

// checkReflection checks that tools such as grpcurl find the services of a node
// and their schema, and that the node is healthy.
func checkReflection(t *testing.T, addr string) {
	t.Helper()
	conn, err := grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	assert.NoError(t, err)
	defer func() { _ = conn.Close() }() // only read

	stream, err := reflectionpb.NewServerReflectionClient(conn).ServerReflectionInfo(t.Context())
	assert.NoError(t, err)
	for _, service := range []string{"raftchat.v1.MessageService", "grpc.health.v1.Health"} {
		request := &reflectionpb.ServerReflectionRequest{MessageRequest: &reflectionpb.ServerReflectionRequest_FileContainingSymbol{FileContainingSymbol: service}}
		assert.NoError(t, stream.Send(request))
		if r, err := stream.Recv(); err != nil || len(r.GetFileDescriptorResponse().GetFileDescriptorProto()) == 0 {
			t.Errorf("the schema of %s: %v, %v", service, r, err)
		}
	}

	r, err := healthpb.NewHealthClient(conn).Check(t.Context(), &healthpb.HealthCheckRequest{Service: "chat"})
	if err != nil || r.Status != healthpb.HealthCheckResponse_SERVING {
		t.Errorf("health: %v, %v", r, err)
	}
}

// checkWebTLS checks that a browser reaches the page of a node with HTTP/2, and
// returns the status and the text.
func checkWebTLS(t *testing.T, addr, caFile string) (status int, text string) {
	t.Helper()
	f, err := parseFlags(t, []string{"--id", "x", "--tls-ca", caFile})
	assert.NoError(t, err)
	config, err := f.tls.Config()
	assert.NoError(t, err)
	transport := &http.Transport{TLSClientConfig: config, ForceAttemptHTTP2: true}
	defer transport.CloseIdleConnections()

	res, err := (&http.Client{Transport: transport}).Get("https://" + addr)
	assert.NoError(t, err)
	defer func() { _ = res.Body.Close() }() // only read
	body, err := io.ReadAll(res.Body)
	assert.NoError(t, err)
	if res.ProtoMajor != 2 || res.TLS.Version != tls.VersionTLS13 {
		t.Errorf("%s: %s, %s", addr, res.Proto, tls.VersionName(res.TLS.Version))
	}
	return res.StatusCode, string(body)
}

// TestAwaitsVote: a node with a new disk is not ready while the loss of another
// disk would cost the quorum.
func TestAwaitsVote(t *testing.T) {
	for _, tt := range []struct {
		voters int
		role   cluster.ServerRole
		want   bool
	}{
		{2, cluster.Standby, true},
		{4, cluster.Standby, true},
		{3, cluster.Standby, false},
		{2, cluster.Voter, false},
		{2, cluster.Replica, false},
	} {
		status := cluster.Status{NodeID: "a", Voters: tt.voters, Servers: []cluster.Server{{ID: "a", Role: tt.role}}}
		if got := awaitsVote(status); got != tt.want {
			t.Errorf("%+v: got %t", tt, got)
		}
	}
}

// TestRunNode_GRPCOfProxy checks that gRPC also works on a TLS connection that
// offers HTTP/1.1, as those of proxies do, which use it for all their requests.
func TestRunNode_GRPCOfProxy(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	port := testport.One(t)
	dir := t.TempDir()
	cert := filepath.Join(dir, "cert.pem")
	key := filepath.Join(dir, "key.pem")
	writeCertificate(t, cert, key)
	startNodeProcess(t, t.Output(), "--id", "a", "--port", port, "--data-dir", filepath.Join(dir, "a"), "--tls-ca", cert, "--tls-cert", cert, "--tls-key", key)

	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	check := func(_ any, err error) {
		t.Helper()
		assert.NoError(t, err)
	}
	c, err := client.Dial(ctx, []string{"localhost:" + port}, client.WithTLS(&tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2", "http/1.1"}}))
	check(c, err)
	defer func() { _ = c.Close() }() // the test has its result
	check(c.Register(ctx, "bob", "correct horse"))
	check(c.Register(ctx, "alice", "correct horse"))
	check(c.Login(ctx, "alice", "correct horse"))

	events, err := c.Subscribe(ctx, client.SubscribeOptions{})
	check(events, err)
	check(c.Send(ctx, client.ToUser("bob"), client.Draft{Text: "hello"}))
	for event, err := range events.All(ctx) {
		check(event, err)
		if event.Message.Text == "hello" {
			return
		}
	}
	t.Error("the message has not arrived")
}

func TestParseOrigins(t *testing.T) {
	origins, err := parseOrigins("capacitor://localhost,https://app.example:8443")
	assert.NoError(t, err)
	assert.Equal(t, []string{"capacitor://localhost", "https://app.example:8443"}, origins)

	for _, text := range []string{"null", "*", "file://", "//localhost", "https://*.example", "app://x/", "app://me@x"} {
		_, err := parseOrigins(text)
		assert.Error(t, err, "%s", text)
	}
}

// TestCheckHost_App: whoever owns the domain in the origin of an app must not
// reach the node by DNS rebinding.
func TestCheckHost_App(t *testing.T) {
	handler := checkHost(http.NotFoundHandler(), func() []string { return []string{"app://shop.example"} })
	w := httptest.NewRecorder()
	handler.ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), "GET", "http://shop.example/", nil))
	assert.Equal(t, http.StatusMisdirectedRequest, w.Code)
}
