//go:build heavy || full || race

package guard_test

import (
	"bytes"
	"io"
	"net"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"

	"example.com/chat"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
	"example.com/chat/rpc/internal/guard"
)

// TestServerOptions connects unauthenticated clients to a server with
// ServerOptions. It expects that they can neither keep connections and calls
// open nor send large requests, and that a user is not affected. TestHost of
// examples/embed runs a cluster with these options.
func TestServerOptions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startPublicNode(t)
		alice := c.Client("alice")
		events, err := alice.Subscribe(t.Context(), client.SubscribeOptions{})
		assert.NoError(t, err)

		silent := connectStranger(t, c)
		_, _ = io.Copy(io.Discard, silent) // until the node closes the connection
		if d := time.Since(silent.start); d > 4*time.Second {
			t.Errorf("a connection without a handshake lasted %v", d)
		}

		deaf := connectStranger(t, c)
		deaf.sendPreface(t)
		settings := deaf.settings
		if settings[http2.SettingMaxHeaderListSize] != 16<<10 || settings[http2.SettingMaxConcurrentStreams] != 256 {
			t.Errorf("the node allows %v", settings)
		}
		// DESIGN.md states that one connection can hold 341 MiB.
		if window := deaf.settings[http2.SettingInitialWindowSize]; window*256>>20 != 341 {
			t.Errorf("a stream has a window of %d bytes", window)
		}
		deaf.readUntilEnd(false)
		if d := time.Since(deaf.start); d > 55*time.Second {
			t.Errorf("a connection that answers no ping lasted %v", d)
		}

		idle := connectStranger(t, c)
		idle.sendPreface(t)
		idle.readUntilEnd(true)
		if d := time.Since(idle.start); d < 9*time.Minute || d > 11*time.Minute {
			t.Errorf("a connection without a call lasted %v", d)
		}

		unfinished := connectStranger(t, c)
		unfinished.sendPreface(t)
		unfinished.call(t, "/raftchat.v1.AccountService/Login", 1<<10, 512)
		// Status 4 is DEADLINE_EXCEEDED.
		if status := unfinished.readUntilEnd(true); status != "4" || time.Since(unfinished.start) > 61*time.Second {
			t.Errorf("an unfinished request ended with status %q after %v", status, time.Since(unfinished.start))
		}

		large := connectStranger(t, c)
		large.sendPreface(t)
		large.call(t, "/raftchat.v1.AccountService/Login", 1<<20+1, 0)
		// Status 8 is RESOURCE_EXHAUSTED.
		if status := large.readUntilEnd(true); status != "8" || time.Since(large.start) > time.Second {
			t.Errorf("a large request ended with status %q after %v", status, time.Since(large.start))
		}

		if _, err := alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"}); err != nil {
			t.Error(err)
		}
		for e, err := range events.All(t.Context()) {
			assert.NoError(t, err)
			if e.Message.Text == "hello" {
				break
			}
		}
	})
}

// TestServerOptions_Memory sends 64 large requests that never end. It expects
// that the node frees their memory after a minute, although their connections
// stay open.
func TestServerOptions_Memory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startPublicNode(t)
		before := heapMiB()

		for range 64 {
			s := connectStranger(t, c)
			s.sendPreface(t)
			s.call(t, "/raftchat.v1.AccountService/Login", 1<<20, 0)
			// Wait until the node has opened its window for the whole message.
			time.Sleep(10 * time.Millisecond)
			for range 63 {
				assert.NoError(t, s.framer.WriteData(1, false, make([]byte, 16<<10)))
			}
		}
		during := heapMiB()

		time.Sleep(61 * time.Second)
		if after := heapMiB(); during-before < 50 || after-before >= 50 {
			t.Errorf("the heap has %d MiB before the requests, %d with them, and %d after their deadline",
				before, during, after)
		}
	})
}

func heapMiB() int {
	runtime.GC()
	runtime.GC() // the second one empties the pools
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return int(m.HeapAlloc >> 20)
}

func startPublicNode(t *testing.T) *chattest.Cluster {
	newServer := func(*chat.Node) *grpc.Server { return grpc.NewServer(guard.ServerOptions()...) }
	return chattest.New(t, 1, chattest.WithOptions(func(_ int, o *chat.Options) { o.Seeds = nil }), chattest.WithServer(newServer))
}

// stranger is an HTTP/2 connection on which a test writes the frames itself, so
// that it can misbehave as no gRPC client would.
type stranger struct {
	net.Conn
	framer   *http2.Framer
	start    time.Time
	settings map[http2.SettingID]uint32 // of the node
}

func connectStranger(t *testing.T, c *chattest.Cluster) *stranger {
	conn, err := c.Dialer("stranger")(t.Context(), c.Nodes[0].Addr)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() }) // the node has closed it
	return &stranger{Conn: conn, framer: http2.NewFramer(conn, conn), start: time.Now()}
}

func (s *stranger) sendPreface(t *testing.T) {
	t.Helper()
	_, err := io.WriteString(s, http2.ClientPreface)
	assert.NoError(t, err)
	f, err := s.framer.ReadFrame()
	assert.NoError(t, err)
	assert.NoError(t, s.framer.WriteSettings())
	assert.NoError(t, s.framer.WriteSettingsAck())

	s.settings = map[http2.SettingID]uint32{}
	// ForeachSetting only passes on the errors of the callback.
	_ = f.(*http2.SettingsFrame).ForeachSetting(func(v http2.Setting) error {
		s.settings[v.ID] = v.Val
		return nil
	})
}

// call begins a call that announces a message of size bytes, and sends only the
// first sent bytes of this message.
func (s *stranger) call(t *testing.T, method string, size uint32, sent int) {
	t.Helper()
	var header bytes.Buffer
	e := hpack.NewEncoder(&header)
	fields := []string{
		":method POST", ":scheme http", ":path " + method, ":authority n1",
		"content-type application/grpc", "te trailers",
	}
	for _, f := range fields {
		name, value, _ := strings.Cut(f, " ")
		assert.NoError(t, e.WriteField(hpack.HeaderField{Name: name, Value: value}))
	}

	message := append([]byte{0, byte(size >> 24), byte(size >> 16), byte(size >> 8), byte(size)}, make([]byte, sent)...)
	headers := http2.HeadersFrameParam{StreamID: 1, BlockFragment: header.Bytes(), EndHeaders: true}
	assert.NoError(t, s.framer.WriteHeaders(headers))
	assert.NoError(t, s.framer.WriteData(1, false, message))
}

// readUntilEnd reads until the node ends the connection or the call, and
// returns the gRPC status of the call.
func (s *stranger) readUntilEnd(answersPings bool) (status string) {
	decoder := hpack.NewDecoder(4096, func(f hpack.HeaderField) {
		if f.Name == "grpc-status" {
			status = f.Value
		}
	})

	for {
		f, err := s.framer.ReadFrame()
		if err != nil {
			return status
		}
		switch f := f.(type) {
		case *http2.PingFrame:
			if answersPings && !f.IsAck() {
				_ = s.framer.WritePing(true, f.Data) // the next read fails, too
			}
		case *http2.HeadersFrame:
			// If the header cannot be decoded, the status stays empty, which
			// the caller reports.
			_, _ = decoder.Write(f.HeaderBlockFragment())
			if f.StreamEnded() {
				return status
			}
		}
	}
}
