package web_test

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
)

// middleware calls the handler next in its own way.
type middleware func(w http.ResponseWriter, r *http.Request, next http.Handler)

// startBehind starts a host whose middleware use replaces, so that many cases
// can share one node.
func startBehind(t *testing.T, version int, o testOptions) (h *fileHost, use func(middleware)) {
	t.Helper()
	var current atomic.Pointer[middleware]
	use = func(m middleware) { current.Store(&m) }
	use(wrapping(func(w http.ResponseWriter) http.ResponseWriter { return w }))
	o.middleware = func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*current.Load())(w, r, next) })
	}
	return startFileHost(t, version, o), use
}

func wrapping(wrap func(http.ResponseWriter) http.ResponseWriter) middleware {
	return func(w http.ResponseWriter, r *http.Request, next http.Handler) { next.ServeHTTP(wrap(w), r) }
}

var (
	embedding = wrapping(func(w http.ResponseWriter) http.ResponseWriter { return &statusRecorder{w} })
	hiding    = wrapping(func(w http.ResponseWriter) http.ResponseWriter { return opaqueWriter{w} })
)

type (
	hiddenWriter http.ResponseWriter
	opaqueWriter struct{ hiddenWriter }
)

// brokenWriter has all optional methods, but they only call fail.
type brokenWriter struct {
	hiddenWriter
	fail func() error
}

func (w brokenWriter) FlushError() error                            { return w.fail() }
func (w brokenWriter) SetReadDeadline(time.Time) error              { return w.fail() }
func (w brokenWriter) SetWriteDeadline(time.Time) error             { return w.fail() }
func (w brokenWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) { return nil, nil, w.fail() }

func breaking(fail func() error) middleware {
	return wrapping(func(w http.ResponseWriter) http.ResponseWriter { return brokenWriter{w, fail} })
}

// lenientFlusher flushes as gin does: only if the next writer has the method.
type lenientFlusher struct{ http.ResponseWriter }

func (w lenientFlusher) Flush() {
	if next, ok := w.ResponseWriter.(http.Flusher); ok {
		next.Flush()
	}
}

type gzipWriter struct {
	http.ResponseWriter
	to io.Writer
}

func (w gzipWriter) Write(p []byte) (int, error) { return w.to.Write(p) }

// compressing is the compressor of many tutorials.
func compressing(w http.ResponseWriter, r *http.Request, next http.Handler) {
	w.Header().Set("Content-Encoding", "gzip")
	z := gzip.NewWriter(w)
	next.ServeHTTP(gzipWriter{w, z}, r)
	_ = z.Close() // fails if the client has disconnected
}

// recording is the usual way to cache a response or to compute its ETag.
func recording(w http.ResponseWriter, r *http.Request, next http.Handler) {
	ctx, cancel := context.WithCancel(r.Context())
	timer := time.AfterFunc(time.Minute, cancel) // a failing test must end
	defer timer.Stop()

	buffer := httptest.NewRecorder()
	next.ServeHTTP(buffer, r.WithContext(ctx))
	maps.Copy(w.Header(), buffer.Header())
	w.WriteHeader(buffer.Code)
	_, _ = buffer.Body.WriteTo(w) // fails if the client has disconnected
}

type rewindingBody struct{ *bytes.Reader }

func (b rewindingBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	if err != nil {
		_, _ = b.Seek(0, io.SeekStart) // cannot fail
	}
	return n, err
}

func readingAhead(w http.ResponseWriter, r *http.Request, next http.Handler) {
	data, _ := io.ReadAll(r.Body) // the handler notices a short body
	r.Body = io.NopCloser(rewindingBody{bytes.NewReader(data)})
	next.ServeHTTP(w, r)
}

func withOneSecond(w http.ResponseWriter, r *http.Request, next http.Handler) {
	ctx, cancel := context.WithTimeout(r.Context(), time.Second)
	defer cancel()
	next.ServeHTTP(w, r.WithContext(ctx))
}

// delay is an empty reader that takes some time.
type delay time.Duration

func (d delay) Read([]byte) (int, error) {
	time.Sleep(time.Duration(d))
	return 0, io.EOF
}

func slowBody(d time.Duration) io.Reader {
	return io.MultiReader(strings.NewReader("a"), delay(d), strings.NewReader("b"))
}

// TestMiddleware: scripts, files, events and sockets behind each kind of
// middleware.
func TestMiddleware(t *testing.T) {
	heavy.OrRace(t)
	cases := []struct {
		name                string
		middleware          middleware
		polls, blocksSocket bool
	}{
		{"Unwrap", wrapping(func(w http.ResponseWriter) http.ResponseWriter { return unwrappingRecorder{statusRecorder{w}} }), false, false},
		{"gap with Unwrap", wrapping(func(w http.ResponseWriter) http.ResponseWriter {
			return lenientFlusher{unwrappingRecorder{statusRecorder{w}}}
		}), false, false},
		{"gap", wrapping(func(w http.ResponseWriter) http.ResponseWriter { return lenientFlusher{statusRecorder{w}} }), true, false},
		{"deadline", withOneSecond, false, false},
		{"reads ahead", readingAhead, false, false},
		{"embeds", embedding, true, false},
		{"compresses", compressing, true, false},
		{"hides", hiding, true, true},
		{"records", recording, true, true},
		{"fails", breaking(func() error { return errors.New("no") }), true, true},
		{"panics", breaking(func() error { panic("no") }), true, true},
		{"TimeoutHandler", func(w http.ResponseWriter, r *http.Request, next http.Handler) {
			http.TimeoutHandler(next, time.Second, "").ServeHTTP(w, r)
		}, true, true},
	}

	forEachVersion(t, func(t *testing.T, version int) {
		h, use := startBehind(t, version, testOptions{})
		alice := h.login("alice")
		content := photo(100_000)
		get := func(path string, header ...string) string {
			return readAll(t, h.do(h.client, "GET", h.url(path), nil, header...).Body)
		}
		script := get("admin.js")

		for _, c := range cases {
			t.Log(c.name)
			use(c.middleware)
			if get("admin.js") != script || get(h.upload(content, alice), alice...) != content {
				t.Error("the script or the file has changed")
			}

			for _, s := range []testStream{h.subscribe(h.client, alice...), h.openEvents(h.client, alice...)} {
				want := "a middleware of the application buffers"
				if !c.polls {
					time.Sleep(35 * time.Second)
					want = time.Now().String()
					h.send(alice, "alice", want)
				}
				for frame := ""; !strings.Contains(frame, want); {
					frame = s.mustNext(t)
				}
				_ = s.Body.Close() // nothing more is needed
			}

			res := h.requestSocket()
			isOpen := res.StatusCode == http.StatusSwitchingProtocols
			if isOpen == c.blocksSocket {
				t.Errorf("socket: got %s", res.Status)
			} else if !isOpen {
				if body := readAll(t, res.Body); !strings.Contains(body, "no working Hijack or Unwrap method") {
					t.Errorf("socket: got %s: %s", res.Status, body)
				}
			}
		}
	})
}

func (h *fileHost) requestSocket() *http.Response {
	return h.do(h.newHTTPClient(1), "GET", h.url("socket"), nil, "Connection", "Upgrade", "Upgrade", "websocket",
		"Sec-WebSocket-Version", "13", "Sec-WebSocket-Protocol", "raftchat.v1", "Sec-WebSocket-Key", "AAAAAAAAAAAAAAAAAAAAAA==")
}

// TestMiddleware_SocketOutlastsDeadline: the socket of a user with a cookie
// ends when it is idle, and not at the deadline of its handshake.
func TestMiddleware_SocketOutlastsDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, use := startBehind(t, 1, testOptions{chat: func(o *chat.Options) {
			o.Authenticator = func(context.Context) (chat.Identity, error) { return chat.Identity{ID: "alice"}, nil }
		}})
		use(withOneSecond)
		if got := readAll(t, h.requestSocket().Body); !strings.Contains(got, "no subscription") {
			t.Errorf("the socket has ended with %q", got)
		}
	})
}

// TestMiddleware_Uploads: a slow upload outlasts the timeouts of the
// application. If that is impossible, the error names the cause.
func TestMiddleware_Uploads(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, use := startBehind(t, 1, testOptions{newServer: func(h http.Handler) *http.Server {
			return &http.Server{Handler: h, ReadTimeout: 2 * time.Second}
		}})
		alice := h.login("alice")

		for _, c := range []struct {
			middleware middleware
			pause      time.Duration
			want       string
		}{
			{withOneSecond, 4 * time.Second, "chat-file:"},
			{embedding, 4 * time.Second, "chat-file:"},
			{embedding, 40 * time.Second, "TRANSFER_STALLED"},
			{hiding, 4 * time.Second, "ReadTimeout"},
			{func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				r.Body = io.NopCloser(iotest.ErrReader(io.ErrUnexpectedEOF)) // the network has cut it off
				next.ServeHTTP(w, r)
			}, 0, `"canceled"`},
			{func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				http.MaxBytesHandler(next, 1).ServeHTTP(w, r)
			}, 0, "exempt the routes"},
			{func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				_, _ = io.Copy(io.Discard, r.Body) // the handler reports the loss
				next.ServeHTTP(w, r)
			}, 0, "without restoring"},
			{func(w http.ResponseWriter, r *http.Request, next http.Handler) {
				r.Body = io.NopCloser(io.LimitReader(r.Body, 1)) // a logger restores only what it has logged
				next.ServeHTTP(w, r)
			}, 0, "exempt the routes"},
		} {
			use(c.middleware)
			r, _ := http.NewRequestWithContext(t.Context(), "PUT", h.url("files"), slowBody(c.pause)) // cannot fail
			r.ContentLength = 2
			r.Header.Set(alice[0], alice[1])

			res, err := h.client.Do(r)
			if err != nil {
				t.Fatal(c.want, err)
			}
			if got := readAll(t, res.Body); !strings.Contains(got, c.want) {
				t.Errorf("got %s, want %s", got, c.want)
			}
			_ = res.Body.Close() // it was read
		}
	})
}

// TestMiddleware_LeavesNoDeadline: after requests for the chat, a slow route of
// the application works on the same connection. That includes a stream that a
// middleware has abandoned, and which is still running.
func TestMiddleware_LeavesNoDeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, use := startBehind(t, 1, testOptions{})
		alice := h.login("alice")

		for _, request := range []func(){
			func() { h.upload("a", alice) },
			func() { h.put("files", strings.NewReader("a"), 1) },
			func() {
				use(func(w http.ResponseWriter, r *http.Request, next http.Handler) {
					go func() {
						time.Sleep(time.Second)
						next.ServeHTTP(abandonedWriter{w, http.Header{}}, r)
					}()
				})
				readAll(t, h.openEvents(h.client, alice...).Body)
			},
		} {
			use(embedding)
			request()

			use(func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
				if data, err := io.ReadAll(r.Body); err == nil && r.Context().Err() == nil {
					_, _ = w.Write(data) // the client checks it
				}
			})
			if got := readAll(t, h.do(h.client, "POST", h.url(""), slowBody(125*time.Second)).Body); got != "ab" {
				t.Errorf("the application has responded %q", got)
			}
		}
	})
}

type abandonedWriter struct {
	http.ResponseWriter
	header http.Header
}

func (w abandonedWriter) Header() http.Header       { return w.header }
func (abandonedWriter) WriteHeader(int)             {}
func (abandonedWriter) Write(p []byte) (int, error) { return len(p), nil }

// TestMiddleware_CloseWithStalledUpload: the node closes even though nothing
// can interrupt a read.
func TestMiddleware_CloseWithStalledUpload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, use := startBehind(t, 1, testOptions{})
		alice := h.login("alice")
		start := time.Now()
		use(hiding)
		go h.put("files", slowBody(time.Hour), 2, alice...)
		time.Sleep(time.Second)

		if err := h.nodes[0].Close(); err != nil || time.Since(start) >= time.Hour {
			t.Errorf("Close: %v after %v", err, time.Since(start))
		}
		time.Sleep(2 * time.Hour)
	})
}
