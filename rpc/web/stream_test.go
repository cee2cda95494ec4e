package web_test

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
)

// testStream is a response with events. next returns its next frame, or "" and
// io.EOF after the last one.
type testStream struct {
	*http.Response
	next func() (string, error)
}

// subscribe opens a stream of the Connect protocol with JSON. The last frame
// begins with "end".
func (h *testHost) subscribe(c *http.Client, header ...string) testStream {
	h.t.Helper()
	res := h.do(c, "POST", h.url("raftchat.v1.EventService/Subscribe"), strings.NewReader("\x00\x00\x00\x00\x02{}"),
		append([]string{"Content-Type", "application/connect+json"}, header...)...)
	return testStream{res, func() (string, error) {
		var prefix [5]byte
		if _, err := io.ReadFull(res.Body, prefix[:]); err != nil {
			return "", err
		}

		data := make([]byte, binary.BigEndian.Uint32(prefix[1:]))
		_, err := io.ReadFull(res.Body, data)
		const endOfStream = 2
		if prefix[0] == endOfStream {
			return "end " + string(data), err
		}
		return string(data), err
	}}
}

// openEvents opens GET /events. A frame is what stands between two empty lines.
func (h *testHost) openEvents(c *http.Client, header ...string) testStream {
	h.t.Helper()
	res := h.do(c, "GET", h.url("events"), nil, header...)
	lines := bufio.NewReader(res.Body)
	return testStream{res, func() (frame string, err error) {
		for {
			line, err := lines.ReadString('\n')
			if err != nil || line == "\n" {
				return frame, err
			}
			frame += line
		}
	}}
}

// mustNext returns the next frame.
func (s testStream) mustNext(t *testing.T) string {
	t.Helper()
	frame, err := s.next()
	assert.NoError(t, err)
	return frame
}

// TestHandler_Stream has subscribers that wait 3 s for the first frame and are
// then idle for 41 s, although the timeouts of the http.Server are 2 s. Then
// they get a message, and when the node stops, the reason.
func TestHandler_Stream(t *testing.T) {
	for version := 1; version <= 2; version++ {
		t.Run(fmt.Sprint("HTTP", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				startSlowly := func(service any, s grpc.ServerStream, _ *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
					time.Sleep(3 * time.Second)
					return handle(service, s)
				}
				h := startHost(t, testOptions{timeout: 2 * time.Second, web: chat.WebOptions{StreamInterceptor: startSlowly}})
				alice := h.login("alice")
				h.send(alice, "alice", "first")

				stream := h.subscribe(h.newHTTPClient(version), alice...)
				events := h.openEvents(h.newHTTPClient(version), alice...)
				if stream.ProtoMajor != version || events.ProtoMajor != version {
					t.Fatalf("got %s and %s", stream.Proto, events.Proto)
				}

				events.mustNext(t) // retry
				start := time.Now()
				for i := range 9 { // the first frame, and eight heartbeats
					if frame := stream.mustNext(t); !strings.Contains(frame, `"cursor"`) || strings.Contains(frame, `"events"`) {
						t.Errorf("frame %d is %s", i, frame)
					}
					if frame := events.mustNext(t); !strings.HasPrefix(frame, "id: ") || strings.Contains(frame, "data") {
						t.Errorf("event %d is %s", i, frame)
					}
				}
				if d := time.Since(start); d.Round(time.Second) != 40*time.Second {
					t.Errorf("eight heartbeats took %v", d)
				}

				time.Sleep(time.Second)
				h.send(alice, "alice", "hello")
				for name, s := range map[string]testStream{"stream": stream, "events": events} {
					if frame := s.mustNext(t); !strings.Contains(frame, `"text":"hello"`) {
						t.Errorf("%s: got %s", name, frame)
					}
				}

				assert.NoError(t, h.nodes[0].Drain(t.Context()))
				end := ""
				for frame, err := stream.next(); err == nil; frame, err = stream.next() {
					end = frame
				}
				if !strings.HasPrefix(end, "end ") || !strings.Contains(end, `"DRAINING"`) ||
					strings.Contains(end, "n1.sim") { // only gRPC clients learn the addresses of the nodes
					t.Errorf("the last frame is %s", end)
				}

				for frame, err := events.next(); err == nil; frame, err = events.next() {
					end = frame
				}
				if !strings.HasPrefix(end, "event: end\n") || !strings.Contains(end, `"reason":"DRAINING"`) {
					t.Errorf("the last event is %s", end)
				}
			})
		})
	}
}

// statusRecorder is typical middleware. It hides the other methods of the
// http.ResponseWriter.
type statusRecorder struct{ http.ResponseWriter }

type unwrappingRecorder struct{ statusRecorder }

func (r unwrappingRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// TestHandler_Limits has clients that send too much or too slowly, do not read,
// and open too many streams.
func TestHandler_Limits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")

		large := `{"text":"` + strings.Repeat("x", 2<<20) + `"}`
		for name, body := range map[string]io.Reader{"with Content-Length": strings.NewReader(large), "chunked": io.MultiReader(strings.NewReader(large))} {
			res := h.do(h.newHTTPClient(1), "POST", h.url("raftchat.v1.MessageService/Send"), body,
				append([]string{"Content-Type", "application/json"}, alice...)...)
			if e := decodeError(t, readAll(t, res.Body)); e.reason != "INVALID" || !strings.Contains(e.message, "request is larger than 262144 bytes") {
				t.Errorf("2 MiB %s: %v", name, e)
			}
		}

		part := func(bytes int) string { return strings.Repeat(`\u0436`, bytes/len("ж")) }
		attachment := fmt.Sprintf(`{"uri":"%s","name":"%s","mediaType":"%s","data":"%s"}`, part(2048), part(256), part(256), part(1024))
		largest := fmt.Sprintf(`{"target":{"user":"alice"},"text":"%s","data":"%s","attachments":[%s%s]}`,
			part(16384), part(4096), strings.Repeat(attachment+",", 9), attachment)
		if status, body := h.post("MessageService/Send", largest, alice...); status != http.StatusOK {
			t.Errorf("the largest message, with %d bytes: %d %s", len(largest), status, body)
		}

		for version := 1; version <= 2; version++ {
			start := time.Now()
			slow, end := io.Pipe() // sends nothing
			defer func() { _ = end.Close() }()
			res := h.do(h.newHTTPClient(version), "POST", h.url("raftchat.v1.MessageService/Send"), slow,
				append([]string{"Content-Type", "application/json"}, alice...)...)
			if d := time.Since(start); res.StatusCode == http.StatusOK || d != 30*time.Second {
				t.Errorf("HTTP/%d, a request that does not arrive: %s after %v", version, res.Status, d)
			}
		}

		var streams []testStream
		for range 32 {
			s := h.openEvents(h.newHTTPClient(1), alice...)
			s.mustNext(t)
			streams = append(streams, s)
		}
		if s := h.openEvents(h.newHTTPClient(1), alice...); s.StatusCode != http.StatusTooManyRequests {
			t.Errorf("the 33rd stream: %s", s.Status)
		} else if e := decodeError(t, readAll(t, s.Body)); e.reason != "LIMIT" || !strings.Contains(e.message, "32 streams") {
			t.Errorf("the 33rd stream: %v", e)
		}
		for _, s := range streams {
			_ = s.Body.Close() // cannot fail
		}
	})
}

// TestHandler_Unread has clients that stop reading, although the http.Server
// has no WriteTimeout. Their requests end 30 s after the first write that does
// not succeed.
func TestHandler_Unread(t *testing.T) {
	heavy.OrRace(t)
	for version := 1; version <= 2; version++ {
		t.Run(fmt.Sprint("HTTP", version), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ended := make(chan time.Time, 1)
				observe := func(next http.Handler) http.Handler {
					return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
						next.ServeHTTP(w, r)
						if r.Header.Get("Observe") != "" {
							ended <- time.Now()
						}
					})
				}
				h := startHost(t, testOptions{middleware: observe})
				alice := h.login("alice")
				observed := append([]string{"Observe", "yes", "Accept-Encoding", "identity"}, alice...)

				h.subscribe(h.newHTTPClient(version), observed...).mustNext(t)
				start := time.Now()
				for range 100 { // more than the network stores
					h.send(alice, "alice", strings.Repeat("x", 16<<10))
				}
				if d := (<-ended).Sub(start); d < 30*time.Second || d > 31*time.Second {
					t.Errorf("the stream ended after %v", d)
				}

				start = time.Now()
				list := `{"target":{"user":"alice"},"pageSize":500}`
				h.do(h.newHTTPClient(version), "POST", h.url("raftchat.v1.MessageService/ListMessages"), strings.NewReader(list),
					append([]string{"Content-Type", "application/json"}, observed...)...)
				if d := (<-ended).Sub(start); d < 30*time.Second || d > 31*time.Second {
					t.Errorf("the response to ListMessages ended after %v", d)
				}
			})
		})
	}
}

// TestHandler_Origins makes calls from pages of several origins with the cookie
// of a user.
func TestHandler_Origins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{
			middleware: withSession,
			chat:       func(o *chat.Options) { o.Authenticator = sessionUser },
			web:        chat.WebOptions{AllowOrigin: func(origin string) bool { return origin == "https://app.example" }},
		})
		own := "http://" + h.nodes[0].httpAddr
		c := h.newHTTPClient(1)

		for _, tt := range []struct {
			name   string
			header []string
			want   int
		}{
			{"curl", nil, 200},
			{"same origin", []string{"Origin", own, "Sec-Fetch-Site", "same-origin"}, 200},
			{"sibling domain", []string{"Origin", "http://other.n1.sim", "Sec-Fetch-Site", "same-site"}, 403},
			{"foreign site", []string{"Origin", "https://evil.example", "Sec-Fetch-Site", "cross-site"}, 403},
			{"foreign site, old browser", []string{"Origin", "https://evil.example"}, 403},
			{"no origin", []string{"Origin", "null", "Sec-Fetch-Site", "cross-site"}, 403},
			{"allowed origin", []string{"Origin", "https://app.example", "Sec-Fetch-Site", "cross-site"}, 200},
			{"form", []string{"Content-Type", "text/plain"}, 415},
			{"form of an allowed origin", []string{"Origin", "https://app.example", "Content-Type", "text/plain"}, 403},
		} {
			header := append([]string{"Content-Type", "application/json", "Cookie", "session=cookie-of-alice"}, tt.header...)
			res := h.do(c, "POST", h.url("raftchat.v1.RoomService/ListRooms"), strings.NewReader("{}"), header...)
			body := readAll(t, res.Body)
			if res.StatusCode != tt.want {
				t.Errorf("%s: got %d %s, want %d", tt.name, res.StatusCode, body, tt.want)
			}

			allowed := res.Header.Get("Access-Control-Allow-Origin")
			wantAllowed := ""
			if strings.Contains(tt.name, "allowed origin") {
				wantAllowed = "https://app.example"
			}
			if allowed != wantAllowed {
				t.Errorf("%s: Access-Control-Allow-Origin is %q", tt.name, allowed)
			}
			if res.Header["Access-Control-Allow-Credentials"] != nil {
				t.Errorf("%s: calls with cookies are allowed", tt.name)
			}

			if strings.HasPrefix(tt.name, "form") {
				continue
			}
			events := h.do(c, "GET", h.url("events"), nil, header...)
			_ = events.Body.Close() // cannot fail
			if events.StatusCode != tt.want {
				t.Errorf("%s: the event stream has the status %s, want %d", tt.name, events.Status, tt.want)
			}
		}

		for origin, want := range map[string]int{"https://app.example": 204, "https://evil.example": 405} {
			res := h.do(c, "OPTIONS", h.url("raftchat.v1.RoomService/ListRooms"), nil,
				"Origin", origin, "Access-Control-Request-Method", "POST", "Access-Control-Request-Headers", "authorization,x-shop")
			if res.StatusCode != want || (res.Header.Get("Access-Control-Allow-Headers") == "authorization,x-shop") != (want == 204) {
				t.Errorf("OPTIONS from %s: %s %v", origin, res.Status, res.Header)
			}
		}
	})
}

// TestEvents_Resume has a client of GET /events whose connection breaks, before
// and after the first event. It misses no message.
func TestEvents_Resume(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")
		h.send(alice, "alice", "zero")

		lastID := ""
		for i, text := range []string{"one", "two", "three"} {
			header := alice
			if lastID != "" {
				header = append([]string{"Last-Event-ID", lastID}, alice...)
			}
			s := h.openEvents(h.newHTTPClient(1), header...)
			if i > 0 {
				h.checkEvent(s, text, &lastID)
			} else {
				s.mustNext(t) // retry
				lastID = strings.TrimSpace(strings.TrimPrefix(s.mustNext(t), "id: "))
			}
			_ = s.Body.Close() // cannot fail
			h.send(alice, "alice", []string{"two", "three", "four"}[i])
		}

		res := h.do(h.newHTTPClient(1), "GET", h.url("events?cursor=nonsense%FF"), nil, alice...)
		if e := decodeError(t, readAll(t, res.Body)); res.StatusCode != 400 || e.reason != "BAD_CURSOR" {
			t.Errorf("a bad cursor: %s %v", res.Status, e)
		}
	})
}

func TestEvents_Signals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")
		bob := h.login("bob")
		h.send(bob, "alice", "hello")

		res := h.do(h.newHTTPClient(1), "GET", h.url("events?room_signals=true&away&presence_users=alice&presence_users=bob&presence_users=%FF"), nil, alice...)
		h.post("EventService/SendSignal", `{"target":{"user":"alice"},"name":"typing"}`, bob...)
		time.Sleep(time.Second)
		h.post("AccountService/Logout", "{}", alice...)

		got := strings.Split(readAll(t, res.Body), "\n\nevent: signal\ndata: ")[1:]
		if want := []string{"AWAY", "OFFLINE", "typing"}; !slices.EqualFunc(got, want, strings.Contains) {
			t.Errorf("got the signals %q, want %q", got, want)
		}
	})
}

// checkEvent expects a message as the next event, and stores its id.
func (h *testHost) checkEvent(s testStream, text string, id *string) {
	h.t.Helper()
	for {
		frame := s.mustNext(h.t)
		idLine, data, _ := strings.Cut(frame, "\ndata: ")
		if data == "" {
			continue // retry, or a heartbeat
		}
		var event struct {
			Cursor  string
			Message struct{ Text string }
		}
		if err := json.Unmarshal([]byte(data), &event); err != nil || event.Message.Text != text || idLine != "id: "+event.Cursor {
			h.t.Errorf("got %s, %v, want %s", frame, err, text)
		}
		*id = event.Cursor
		return
	}
}

// TestEvents_End has an EventSource whose session ends, and one whose node
// stops. After an HTTP error, an EventSource never connects again: the first
// one must get such an error, and the second one must not.
func TestEvents_End(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")
		bob := h.login("bob")
		c := h.newHTTPClient(1)
		s := h.openEvents(c, append([]string{"Accept", "text/event-stream"}, alice...)...)
		s.mustNext(t)
		s.mustNext(t)

		if status, body := h.post("AccountService/Logout", "{}", alice...); status != http.StatusOK {
			t.Fatal(body)
		}
		if end := s.mustNext(t); !strings.HasPrefix(end, "event: end\n") || !strings.Contains(end, `"code":"unauthenticated"`) {
			t.Errorf("after the logout: %s", end)
		}
		if _, err := s.next(); !errors.Is(err, io.EOF) {
			t.Errorf("after the end: %v", err)
		}
		if s := h.openEvents(c, append([]string{"Accept", "text/event-stream"}, alice...)...); s.StatusCode != http.StatusUnauthorized {
			t.Errorf("after the logout, a new connection: %s", s.Status)
		}

		assert.NoError(t, h.nodes[0].Drain(t.Context()))
		s = h.openEvents(c, append([]string{"Accept", "text/event-stream"}, bob...)...)
		retry := s.mustNext(t)
		end := s.mustNext(t)
		if s.StatusCode != http.StatusOK || retry != "retry: 3000\n" || !strings.Contains(end, `"reason":"DRAINING"`) {
			t.Errorf("while the node stops: %s %s %s", s.Status, retry, end)
		}
		if s := h.openEvents(c, bob...); s.StatusCode != http.StatusServiceUnavailable {
			t.Errorf("curl while the node stops: %s", s.Status)
		}
	})
}

// TestStop stops a node with 100 open streams as the documentation says.
func TestStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		for i := range 4 {
			user := h.login(fmt.Sprint("user", i))
			for j := range 25 {
				if j%2 == 0 {
					h.subscribe(h.newHTTPClient(1+j/2%2), user...).mustNext(t)
				} else {
					h.openEvents(h.newHTTPClient(1+j/2%2), user...).mustNext(t)
				}
			}
		}

		start := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		assert.NoError(t, h.nodes[0].stop(ctx))
		if d := time.Since(start); d > 5*time.Second {
			t.Errorf("it took %v", d)
		}
	})
}

// TestHandler_Interceptors expects that interceptors have the same effect as on
// a grpc.Server.
func TestHandler_Interceptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		intercept := func(ctx context.Context, request any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
			md, _ := metadata.FromIncomingContext(ctx)
			p, _ := peer.FromContext(ctx)
			_ = grpc.SetHeader(ctx, metadata.Pairs("method", info.FullMethod, "trace-bin", "\x00"+strings.Join(md.Get("trace-bin"), "")))
			_ = grpc.SetTrailer(ctx, metadata.Pairs("peer", p.Addr.String()))
			if len(md.Get("reject")) > 0 {
				return nil, status.Error(codes.PermissionDenied, "rejected by the shop")
			}
			return handle(ctx, request)
		}
		h := startHost(t, testOptions{web: chat.WebOptions{UnaryInterceptor: intercept}})

		for reject, want := range map[string]int{"": 200, "yes": 403} {
			header := []string{"Content-Type", "application/json", "Trace-Bin", "/w"}
			if reject != "" {
				header = append(header, "Reject", reject)
			}
			res := h.do(h.newHTTPClient(1), "POST", h.url("raftchat.v1.ClusterService/GetStatus"), bytes.NewReader(nil), header...)
			got := fmt.Sprintln(res.StatusCode, res.Header["Method"], res.Header["Trace-Bin"], len(res.Header["Trailer-Peer"])+len(res.Header["Peer"]))
			if want := fmt.Sprintln(want, "[/raftchat.v1.ClusterService/GetStatus] [AP8] 1"); got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}
