package web_test

import (
	"context"
	"io"
	"net"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/web"
)

// connCount is the number of connections that countKeptConns opens. A few of
// them may remain in memory, because the runtime removes stopped timers late.
const connCount = 40

// countKeptConns closes connections during a request, and returns how many of
// them the server still has in memory a second later. With resetFirst, the
// client ends each request before the handler begins.
func countKeptConns(t *testing.T, newServer func(http.Handler) *http.Server, version int, resetFirst bool) (kept int) {
	synctest.Test(t, func(t *testing.T) {
		type marker struct{ _ *int } // lives as long as the state of a connection
		var mu sync.Mutex
		var markers []weak.Pointer[marker]
		var conn net.Conn // the last one
		h := startHost(t, testOptions{
			newServer: func(handler http.Handler) *http.Server {
				s := newServer(handler)
				s.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
					mu.Lock()
					defer mu.Unlock()
					m := new(marker)
					markers = append(markers, weak.Make(m))
					conn = c
					return context.WithValue(ctx, marker{}, m)
				}
				return s
			},
			middleware: func(next http.Handler) http.Handler {
				return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					time.Sleep(20 * time.Millisecond)
					next.ServeHTTP(w, r)
				})
			},
		})

		for range connCount {
			ctx, reset := context.WithCancel(t.Context())
			body, end := io.Pipe() // sends nothing
			r, _ := http.NewRequestWithContext(ctx, "POST", h.url("raftchat.v1.RoomService/ListRooms"), body)
			r.Header.Set("Content-Type", "application/json")
			c := h.newHTTPClient(version)
			go func() { _, _ = c.Do(r) }() // fails

			time.Sleep(10 * time.Millisecond)
			if resetFirst {
				reset()
			}
			time.Sleep(20 * time.Millisecond)

			mu.Lock()
			_ = conn.Close() // the server may have closed it
			mu.Unlock()
			synctest.Wait()
			reset()
			_ = end.Close() // cannot fail
		}

		time.Sleep(time.Second)
		runtime.GC()
		runtime.GC() // the content of a sync.Pool survives one collection
		for _, m := range markers {
			if m.Value() != nil {
				kept++
			}
		}
	})
	return kept
}

// TestServer_FreesClosedConns: the memory guard cannot free the memory of a
// connection that is closed already. An unauthenticated client could therefore
// exhaust the memory if a timer kept such connections.
func TestServer_FreesClosedConns(t *testing.T) {
	heavy.OrRace(t)
	for name, newServer := range map[string]func(http.Handler) *http.Server{
		"NewServer":               web.NewServer,
		"a server without limits": func(h http.Handler) *http.Server { return &http.Server{Handler: h} },
	} {
		for version := 1; version <= 2; version++ {
			for _, resetFirst := range []bool{false, true} {
				if n := countKeptConns(t, newServer, version, resetFirst); n > connCount/2 {
					t.Errorf("%s, HTTP/%d, reset %t: %d of %d connections are still in memory", name, version, resetFirst, n, connCount)
				}
			}
		}
	}
}

// TestServer_IdleTimeoutKeepsConns shows the defect of net/http that NewServer
// avoids.
func TestServer_IdleTimeoutKeepsConns(t *testing.T) {
	newServer := func(h http.Handler) *http.Server { return &http.Server{Handler: h, IdleTimeout: time.Minute} }
	if n := countKeptConns(t, newServer, 2, false); n < connCount {
		t.Skipf("%s keeps only %d of %d connections: NewServer can use IdleTimeout once go.mod requires it", runtime.Version(), n, connCount)
	}
}

// TestServer_Idle: a connection ends two minutes after its last request, but
// not during an event stream.
func TestServer_Idle(t *testing.T) {
	heavy.OrRace(t)
	for version := 1; version <= 2; version++ {
		synctest.Test(t, func(t *testing.T) {
			var opened atomic.Int32
			h := startHost(t, testOptions{newServer: func(handler http.Handler) *http.Server {
				s := web.NewServer(handler)
				s.ConnContext = func(ctx context.Context, _ net.Conn) context.Context {
					opened.Add(1)
					return ctx
				}
				return s
			}})
			alice := h.login("alice")
			c := h.newHTTPClient(version)

			opened.Store(0)
			for _, step := range []struct {
				pause time.Duration
				conns int32
			}{{0, 1}, {119 * time.Second, 1}, {119 * time.Second, 1}, {121 * time.Second, 2}} {
				time.Sleep(step.pause)
				readAll(t, h.do(c, "GET", h.url("admin.js"), nil).Body)
				if n := opened.Load(); n != step.conns {
					t.Errorf("HTTP/%d: %d connections after a pause of %v, want %d", version, n, step.pause, step.conns)
				}
			}

			events := h.openEvents(c, alice...)
			for start := time.Now(); time.Since(start) < 3*time.Minute; {
				if frame := events.mustNext(t); strings.HasPrefix(frame, "event: end") {
					t.Fatalf("HTTP/%d: got %s", version, frame)
				}
			}
		})
	}
}
