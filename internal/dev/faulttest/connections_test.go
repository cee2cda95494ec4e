//go:build linux && (heavy || full || race)

package faulttest

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/grpc/reflection"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// TestServe_Flood opens more connections from one address than the process of
// a node may have. Users at other addresses can send messages and connect.
func TestServe_Flood(t *testing.T) {
	if os.Getenv("CHAT_LIMITED_NODE") != "" { // also for the other tests, which may run without the tag heavy
		runLimitedNode(t)
		return
	}

	heavy.Only(t)
	addr := startLimitedNode(t)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()

	alice := dialFrom(t, ctx, "127.0.0.2", addr)
	if _, err := alice.Register(ctx, "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	if _, err := alice.Login(ctx, "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	// fails if its connection does not last
	events, err := alice.Subscribe(ctx, client.SubscribeOptions{})
	assert.NoError(t, err)

	for i := range 1100 {
		conn, err := net.Dial("tcp", addr)
		assert.NoError(t, err)
		// the node may have closed it
		defer func() { _ = conn.Close() }()
		// a connection without a call
		_, _ = io.WriteString(conn, http2.ClientPreface+"\x00\x00\x00\x04\x00\x00\x00\x00\x00")
		if i%100 == 0 {
			if _, err := alice.Send(ctx, client.ToUser("alice"), client.Draft{Text: fmt.Sprint(i)}); err != nil {
				t.Errorf("with %d connections: %v", i, err)
			}
		}
	}

	start := time.Now()
	dialFrom(t, ctx, "127.0.0.3", addr)
	if d := time.Since(start); d > time.Second {
		t.Errorf("a client from another address has connected after %v", d)
	}

	for e, err := range events.All(ctx) {
		assert.NoError(t, err)
		if e.Message.Text == "1000" {
			break
		}
	}
}

// TestServe_FloodManyAddresses: a new address can connect although as many
// others as the node allows have one connection each.
func TestServe_FloodManyAddresses(t *testing.T) {
	heavy.OrRace(t)
	addr := startLimitedNode(t)
	for i := range 900 {
		if _, err := dialHTTP2(t, net.IPv4(127, 1, byte(i>>8), byte(i)), addr).ReadFrame(); err != nil {
			t.Fatalf("connection %d: %v", i, err)
		}
	}
}

// TestServe_FloodMemory: an unauthenticated client sends data on streams whose
// responses it does not read. gRPC keeps this data, although the calls have
// ended. The node closes this connection, and no other.
func TestServe_FloodMemory(t *testing.T) {
	heavy.Only(t)
	t.Setenv("GOMEMLIMIT", "192MiB")
	addr := startLimitedNode(t)
	user := dialHTTP2(t, net.IPv4(127, 0, 0, 2), addr)
	stranger := dialHTTP2(t, net.IPv4(127, 0, 0, 3), addr)

	var header bytes.Buffer
	for _, f := range [][2]string{
		{":method", "POST"}, {":scheme", "http"}, {":path", "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"},
		{":authority", "node"}, {"content-type", "application/grpc"},
	} {
		// cannot fail
		_ = hpack.NewEncoder(&header).WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}

	listServices := []byte{0, 0, 0, 0, 2, 0x3a, 0}
	invalidRequests := make([]byte, 16<<10)
	// writes fail after the node has closed the connection
	for id := uint32(1); id < 2*256; id += 2 {
		_ = stranger.WriteHeaders(http2.HeadersFrameParam{StreamID: id, BlockFragment: header.Bytes(), EndHeaders: true})
		_ = stranger.WriteData(id, false, listServices)
		for range 80 {
			_ = stranger.WriteData(id, false, invalidRequests)
		}
	}

	if err := readUntilPingAck(stranger); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatal("the node keeps a connection with 320 MiB")
	}
	if err := errors.Join(user.WritePing(false, [8]byte{}), readUntilPingAck(user)); err != nil {
		t.Errorf("the other connection: %v", err)
	}
}

// dialHTTP2 opens a connection whose streams accept no data. It is closed at
// the end of the test.
func dialHTTP2(t *testing.T, from net.IP, to string) *http2.Framer {
	t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: from}}).Dial("tcp", to)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // the node may have closed it

	f := http2.NewFramer(conn, conn)
	_, err = io.WriteString(conn, http2.ClientPreface)
	assert.NoError(t, err)
	assert.NoError(t, f.WriteSettings(http2.Setting{ID: http2.SettingInitialWindowSize}))
	// before the node closes a connection that responds to no ping
	assert.NoError(t, conn.SetDeadline(time.Now().Add(45*time.Second)))
	return f
}

func readUntilPingAck(f *http2.Framer) error {
	for {
		frame, err := f.ReadFrame()
		if err != nil {
			return err
		}
		if ping, ok := frame.(*http2.PingFrame); ok && ping.IsAck() {
			return nil
		}
	}
}

// dialFrom connects a client from an address of this machine. It is closed at
// the end of the test.
func dialFrom(t *testing.T, ctx context.Context, from, to string) *client.Client {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	c, err := client.Dial(ctx, []string{to}, client.WithoutDiscovery(),
		client.WithDialer(func(ctx context.Context, addr string) (net.Conn, error) { return d.DialContext(ctx, "tcp", addr) }))
	assert.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() }) // the node may be gone
	return c
}

// startLimitedNode starts a node in a process of its own with 1,024 file
// descriptors. It ends with the test.
func startLimitedNode(t *testing.T) (addr string) {
	node := exec.Command(os.Args[0], "-test.run=^TestServe_Flood$")
	node.Env = append(os.Environ(), "CHAT_LIMITED_NODE="+t.TempDir())
	stdin, err := node.StdinPipe()
	assert.NoError(t, err)
	stdout, err := node.StdoutPipe()
	assert.NoError(t, err)
	process := testproc.Start(t, node)

	lines := bufio.NewReader(stdout)
	addr, _ = lines.ReadString('\n') // empty after an error, which the output contains
	t.Cleanup(func() {
		_ = stdin.Close()
		out, _ := io.ReadAll(lines)
		if err := process.Wait(); err != nil {
			t.Errorf("%v\n%s%s", err, addr, out)
		}
	})
	return strings.TrimSpace(addr)
}

func runLimitedNode(t *testing.T) {
	assert.NoError(t, syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Cur: 1024, Max: 1024}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	assert.NoError(t, err)
	n, err := chat.New(chat.Options{
		NodeID:          "n1",
		DataDir:         filepath.Join(os.Getenv("CHAT_LIMITED_NODE"), "data"),
		Advertise:       l.Addr().String(),
		BootstrapExpect: 1,
	})
	assert.NoError(t, err)
	go n.Serve(l, chat.WithServices(func(s *grpc.Server) { reflection.Register(s) })) // ends with Close
	assert.NoError(t, n.Ready(t.Context()))

	fmt.Println(l.Addr())
	_, _ = io.Copy(io.Discard, os.Stdin) // until the test ends
	if err := n.Err(); err != nil {
		t.Error(err)
	}
	if err := n.Close(); err != nil {
		t.Error(err)
	}
}
