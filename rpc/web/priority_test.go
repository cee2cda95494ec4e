package web_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/rpc/web"
)

// slowListener accepts connections that send one byte each microsecond.
type slowListener struct{ net.Listener }

func (l slowListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowWriter{conn}, err
}

type slowWriter struct{ net.Conn }

func (c slowWriter) Write(data []byte) (int, error) {
	time.Sleep(time.Duration(len(data)) * time.Microsecond)
	return c.Conn.Write(data)
}

// TestServer_ClientPriority: Firefox asks for saved files with the highest
// priority. A picture on the same connection still gets its share of a slow link.
func TestServer_ClientPriority(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		sizes := map[string]int{"/file": 2_000_000, "/picture": 200_000}
		server := web.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			_, _ = w.Write(make([]byte, sizes[r.URL.Path])) // fails at the end of the test
		}))
		server.Protocols = &protocols

		network := simnet.New(time.Millisecond)
		listener := slowListener{network.Listen("node:80")}
		go func() { _ = server.Serve(listener) }()
		defer time.Sleep(time.Minute) // for the last write
		defer func() { _ = server.Close() }()

		transport := &http.Transport{
			Protocols: &protocols,
			HTTP2:     &http.HTTP2Config{MaxReadFrameSize: 16 << 10}, // as in browsers
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				return network.Dialer("browser")(ctx, addr)
			},
		}
		get := func(path, priority string) io.ReadCloser {
			r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodGet, "http://node"+path, nil))
			r.Header.Set("Priority", priority)
			return must.Get(transport.RoundTrip(r)).Body
		}
		for range 3 {
			file := get("/file", "u=0, i")
			go func() { _, _ = io.Copy(io.Discard, file) }()
		}

		start := time.Now()
		must.Get(io.Copy(io.Discard, get("/picture", "u=5, i")))
		assert.True(t, time.Since(start) < 1500*time.Millisecond, "the picture took %v", time.Since(start))
	})
}
