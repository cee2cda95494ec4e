package cli

import (
	"bytes"
	"context"
	"io"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/internal/base/testknobs"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testenv"
)

// startNode starts a cluster with one node, and returns its address.
func startNode(t *testing.T, options ...grpc.ServerOption) string {
	t.Helper()
	lis := listenLocally(t)
	startNodeAt(t, lis, lis.Addr().String(), options...)
	return lis.Addr().String()
}

func listenLocally(t *testing.T) net.Listener {
	t.Helper()
	lis, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	t.Cleanup(func() { _ = lis.Close() })
	return lis
}

// startNodeAt starts a cluster with one node that advertises an address, and
// waits until it is ready.
func startNodeAt(t *testing.T, lis net.Listener, advertise string, options ...grpc.ServerOption) {
	t.Helper()
	node, err := chat.New(chat.Options{
		NodeID:          "server1",
		DataDir:         t.TempDir(),
		Advertise:       advertise,
		BootstrapExpect: 1,
		PublicDirectory: true,
		Test:            &testknobs.Knobs{CheapHashes: true},
	})
	assert.NoError(t, err)

	server := grpc.NewServer(options...)
	node.Register(server)
	go func() { _ = server.Serve(lis) }() // ends with Stop
	t.Cleanup(func() {
		server.Stop()
		if err := node.Close(); err != nil {
			t.Error(err)
		}
	})

	assert.NoError(t, node.Ready(t.Context()))
}

// relay forwards connections to a node, and can interrupt them.
type relay struct {
	addr, nodeAddr string
	mu             sync.Mutex // guards the fields below
	down           bool
	conns          []net.Conn
}

// startRelay starts a cluster with one node behind a relay.
func startRelay(t *testing.T) *relay {
	t.Helper()
	front := listenLocally(t)
	lis := listenLocally(t)
	r := &relay{addr: front.Addr().String(), nodeAddr: lis.Addr().String()}
	startNodeAt(t, lis, r.addr)

	go func() { // ends with its listener
		for {
			c, err := front.Accept()
			if err != nil {
				return
			}
			r.forward(c)
		}
	}()
	t.Cleanup(func() { r.setDown(true) })
	return r
}

func (r *relay) forward(c net.Conn) {
	r.mu.Lock()
	defer r.mu.Unlock()

	// A relay that is down must not dial the node, whose server would wait two
	// minutes for the handshake.
	if r.down {
		_ = c.Close()
		return
	}
	to, err := net.Dial("tcp", r.nodeAddr)
	if err != nil {
		_ = c.Close()
		return
	}

	r.conns = append(r.conns, c, to)
	go func() { _, _ = io.Copy(c, to) }() // both end with setDown
	go func() { _, _ = io.Copy(to, c) }()
}

// setDown closes all connections, and rejects new ones while down is true.
func (r *relay) setDown(down bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.down = down
	for _, c := range r.conns {
		_ = c.Close()
	}
	r.conns = nil
}

// stdinFile returns an open file with a text.
func stdinFile(t *testing.T, text string) *os.File {
	t.Helper()
	name := filepath.Join(t.TempDir(), "stdin")
	assert.NoError(t, os.WriteFile(name, []byte(text), 0o600))
	f, err := os.Open(name)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = f.Close() })
	return f
}

// runOnce runs the client with a text on its standard input, and returns its
// exit code and output.
func runOnce(t *testing.T, in string, args ...string) (code int, out, errs string) {
	t.Helper()
	var o, e bytes.Buffer
	code = Run(t.Context(), "cli", args, stdinFile(t, in), &o, &e)
	return code, o.String(), e.String()
}

// TestRun_NoServer checks that the client fails immediately if all servers
// refuse the connection, with the error of each server and advice, as text and
// as JSON.
func TestRun_NoServer(t *testing.T) {
	const servers = "127.0.0.1:1,localhost:1"
	const each = "127.0.0.1:1: connection refused, localhost:1: connection refused"
	const step = "check that the nodes of --servers are running"

	start := time.Now()
	for _, command := range []string{"", "list"} {
		args := append([]string{"--servers", servers, "--session", filepath.Join(t.TempDir(), "s")}, strings.Fields(command)...)
		code, out, errs := runOnce(t, "", args...)
		if code != 1 || out != "" || errs != "cli: no node responds ("+each+"); "+step+"\n" {
			t.Errorf("%q: exit code %d, %q, %q", command, code, out, errs)
		}

		code, _, errs = runOnce(t, "", append([]string{"--json"}, args...)...)
		want := `{"error":{"message":"no node responds (` + each + `)","next":"` + step + `","reason":"NO_LEADER"}}` + "\n"
		if code != 1 || errs != want {
			t.Errorf("%q with --json: exit code %d, %s, want %s", command, code, errs, want)
		}
	}

	if took := time.Since(start); took > dialTimeout {
		t.Errorf("four calls took %v", took)
	}
}

// TestRun_CorruptSession checks that the error names the file and gives advice.
func TestRun_CorruptSession(t *testing.T) {
	file := filepath.Join(t.TempDir(), "session.json")
	assert.NoError(t, os.WriteFile(file, []byte(`{"user":`), 0o600))
	code, _, errs := runOnce(t, "", "--servers", "127.0.0.1:1", "--session", file, "list")
	if code != 1 || !strings.Contains(errs, file) || !strings.Contains(errs, "log in again") {
		t.Errorf("exit code %d, %s", code, errs)
	}
}

// TestRun_Commands runs each command in a call of its own, with the saved
// session.
func TestRun_Commands(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	file := filepath.Join(t.TempDir(), "session.json")
	for _, step := range []struct {
		args, stdin string
		code        int
		want        string // part of the output or of the error
	}{
		{"messages", "", 1, "cli: you are not logged in; log in first: login NAME\n"},
		{"register alice", "correct horse\n", 0, "registered alice"},
		{"register eve battery-staple", "", ExitUsage, "asks for a password"},
		{"login alice correct horse", "", ExitUsage, "usage: login NAME (log in;"},
		{"delete_account correct horse", "", ExitUsage, "usage: delete_account [--erase] ("},
		{"login --help", "", 0, "login NAME [flags]"},
		{"", "login alice correct horse\nlist\n", 0, "last login"}, // the next line is not a password
		{"register bob", "", ExitUsage, "no password;"},
		{"--password x login alice", "correct horse\n", ExitUsage, "unknown flag: --password"},
		{"--json list", "", 0, `"user":"alice"`},
		{"send alice -", "one\n\nlast", 0, "sent alice:1\nsent alice:2\n"},
		{"messages alice", "", 0, "alice: last\n"},
		{"send alice try --json or -h", "", 0, "sent alice:3"},
		{"messages alice 1", "", 0, "alice: try --json or -h\n"},
		{"create secret --private", "", 0, "secret"},
		{"rooms --json", "", 0, `"private"`},
		{"--json send nobody hello", "", 1, `{"error":{"message":"there is no such user","next":"check the name with list`},
		{"--json read r999:1", "", 1, `"reason":"NO_SUCH_ROOM"`},
		{"send --json", "", ExitUsage, "usage: send NAME|#ROOM TEXT"},
		{"--json send", "", ExitUsage, `"reason":"USAGE"`},
		{"mesages", "", ExitUsage, `there is no command "mesages"; did you mean messages?`},
		{"status --json", "", 0, `,"voter":true}`},
		{"logout", "", 0, "logged out"},
		{"list", "", 1, "log in first"},
	} {
		args := append([]string{"--servers", addr, "--session", file}, strings.Fields(step.args)...)
		code, out, errs := runOnce(t, step.stdin, args...)
		if code != step.code || !strings.Contains(out+errs, step.want) {
			t.Errorf("%s: exit code %d, %q, %q; want %d, %q", step.args, code, out, errs, step.code, step.want)
		}
	}

	if _, err := os.Stat(file); !os.IsNotExist(err) {
		t.Errorf("the session is still there: %v", err)
	}

	// Only users that are logged in see which servers are voters.
	code, out, errs := runOnce(t, "", "--json", "--servers", addr, "--session", file, "status")
	if code != 0 || !strings.Contains(out, "server1") || strings.Contains(out, "voter") {
		t.Errorf("status without a session: exit code %d, %q, %q", code, out, errs)
	}
}

// TestRun_Interactive executes several commands from a pipe. The client must
// also print new messages, even after a failed login.
func TestRun_Interactive(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	addr := startNode(t)
	r, w, err := os.Pipe()
	assert.NoError(t, err)
	defer func() {
		_ = r.Close()
		_ = w.Close()
	}()

	var out outputBuffer
	done := make(chan int, 1)
	go func() { done <- Run(t.Context(), "cli", []string{"--servers", addr}, r, &out, &out) }()
	typed := func(line, want string) {
		t.Helper()
		if _, err := io.WriteString(w, line+"\n"); err != nil {
			t.Fatal(err)
		}
		out.waitFor(t, want)
	}

	typed("register alice\ncorrect-horse", "registered alice")
	typed("register bob\ncorrect-horse", "registered bob")
	typed("login alice\ncorrect-horse", "logged in as alice")
	typed("login bob\nwrong-password", "wrong name or password") // alice stays logged in

	file := filepath.Join(t.TempDir(), "s")
	for _, args := range [][]string{{"login", "bob"}, {"send", "alice", "are", "you", "there?"}} {
		if code, _, errs := runOnce(t, "correct-horse", append([]string{"--servers", addr, "--session", file}, args...)...); code != 0 {
			t.Fatal(errs)
		}
	}
	out.waitFor(t, "bob: are you there?")

	typed("send bob  yes,   here", "sent ")
	typed("messages", "alice to bob: yes,   here")
	typed("frobnicate", "there is no command")

	typed("quit", "logged out")
	if code := <-done; code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// TestRun_Reconnects checks that the client without a terminal prints a line
// when the subscription is interrupted, and another when it is live again.
func TestRun_Reconnects(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	node := startRelay(t)
	r, w, err := os.Pipe()
	assert.NoError(t, err)
	defer func() {
		_ = r.Close()
		_ = w.Close()
	}()

	var out outputBuffer
	done := make(chan int, 1)
	go func() { done <- Run(t.Context(), "cli", []string{"--json", "--servers", node.addr}, r, &out, &out) }()
	if _, err := io.WriteString(w, "register alice\ncorrect-horse\n"); err != nil {
		t.Fatal(err)
	}
	out.waitFor(t, `"user":"alice"`)

	node.setDown(true)
	out.waitFor(t, `{"connection":"lost"}`)
	node.setDown(false)
	out.waitFor(t, `{"connection":"back"}`)

	assert.NoError(t, w.Close())
	if code := <-done; code != 0 {
		t.Errorf("exit code %d", code)
	}
}

// outputBuffer contains the output of the program. Tests can wait for a text in
// it.
type outputBuffer struct {
	mu       sync.Mutex // guards the fields below
	text     strings.Builder
	searched int           // end of the last text that waitFor has found
	written  chan struct{} // closed at the next Write; nil if no test waits
}

func (s *outputBuffer) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.written != nil {
		close(s.written)
		s.written = nil
	}
	return s.text.Write(p)
}

// waitFor waits for a text after the one that the last call has found.
func (s *outputBuffer) waitFor(t *testing.T, want string) {
	t.Helper()
	for {
		s.mu.Lock()
		text := s.text.String()[s.searched:]
		i := strings.Index(text, want)
		if i >= 0 {
			s.searched += i + len(want)
		}
		if s.written == nil {
			s.written = make(chan struct{})
		}
		more := s.written
		s.mu.Unlock()

		if i >= 0 {
			return
		}
		select {
		case <-more:
		case <-time.After(20 * time.Second):
			t.Fatalf("no %q in the output: %q", want, text)
		}
	}
}

// TestRun_Flags checks the errors for invalid flags.
func TestRun_Flags(t *testing.T) {
	typo := stdinFile(t, `{"severs":{}}`).Name()
	for want, args := range map[string]string{
		"no servers":              "status",
		"form host:port":          "--servers localhost status",
		"did you mean --servers?": "--sevrers x status",
		`did you mean "servers"?`: "--config " + strconv.Quote(typo),
		syscall.ENOENT.Error():    "--config missing.json",
		"frobnicate":              "--servers localhost:1 frobnicate",
	} {
		code, _, errs := runOnce(t, "", testenv.Split(args)...)
		if code != ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: got %d, %q", args, code, errs)
		}
	}

	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	args := []string{"--servers", "127.0.0.1:1", "--session", filepath.Join(t.TempDir(), "s"), "status"}
	code := Run(ctx, "cli", args, stdinFile(t, ""), io.Discard, io.Discard)
	if code != exitFailed {
		t.Errorf("canceled context: got %d", code)
	}
}

// TestRun_SessionOfOtherCluster: the saved token goes only to an address of its
// cluster, and only with TLS if the login had TLS.
func TestRun_SessionOfOtherCluster(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	addr := startNode(t)
	file := filepath.Join(t.TempDir(), "s")
	runOnce(t, "correct-horse", "--servers", addr, "--session", file, "register", "alice")
	saved, err := loadSession(file)
	assert.NoError(t, err)

	otherServers := saved
	otherServers.Servers = []string{"chat.example:443"}
	withTLS := saved
	withTLS.TLS = true
	for i, k := range []savedSession{saved, otherServers, withTLS} {
		assert.NoError(t, k.save())
		if code, _, errs := runOnce(t, "", "--servers", addr, "--session", file, "rooms"); (code == 0) != (i == 0) {
			t.Errorf("session %d: exit code %d, %s", i, code, errs)
		}
	}
}
