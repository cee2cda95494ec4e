package web_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
	"weak"

	"github.com/alecthomas/assert/v2"
	"github.com/gobwas/ws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testsocket"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/web"
)

// testSocket is a socket whose methods fail the test after an error.
type testSocket struct {
	*testsocket.Socket
	t *testing.T
}

// dialSocket opens a socket to the first node. header has names and values.
func (h *testHost) dialSocket(header ...string) (testSocket, error) {
	dial := h.network.Dialer("browser")
	fields := http.Header{}
	for i := 0; i < len(header); i += 2 {
		fields.Set(header[i], header[i+1])
	}
	d := ws.Dialer{
		NetDial: func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
		Header:  ws.HandshakeHeaderHTTP(fields),
	}

	url := "ws://" + h.nodes[0].addr + "/chat/socket"
	if h.options.tls != nil {
		url = "wss" + url[2:]
		d.TLSConfig = h.options.tls.Clone()
		d.TLSConfig.NextProtos = []string{"http/1.1"} // as in browsers
	}

	s, err := testsocket.Dial(h.t.Context(), d, url)
	if err == nil {
		h.t.Cleanup(func() { _ = s.Close() }) // the node may have closed it
	}
	return testSocket{s, h.t}, err
}

func (h *testHost) openSocket(header ...string) testSocket {
	h.t.Helper()
	s, err := h.dialSocket(header...)
	assert.NoError(h.t, err)
	return s
}

// withToken returns the fields that set a token, which may begin with "Bearer".
func withToken(token string) *chatpb.SocketRequest {
	return &chatpb.SocketRequest{Token: new(strings.TrimPrefix(token, "Bearer "))}
}

func (s testSocket) start(method string, request proto.Message, fields *chatpb.SocketRequest) uint32 {
	s.t.Helper()
	id, err := s.Start(method, request, fields)
	assert.NoError(s.t, err)
	return id
}

func (s testSocket) receive() *chatpb.SocketResponse {
	s.t.Helper()
	r, err := s.Receive()
	assert.NoError(s.t, err)
	return r
}

// answer skips frames, and returns the next response, which must have an ID.
// The result is "OK", a reason, or else a code.
func (s testSocket) answer(id uint32) string {
	s.t.Helper()
	r := s.receive()
	for r.GetFrame() != nil {
		r = s.receive()
	}
	if r.Id != id {
		s.t.Fatalf("got %v, want the answer of call %d", r, id)
	}
	if f := r.GetFailure(); f.GetReason() == "" {
		return codes.Code(f.GetCode()).String()
	}
	return r.GetFailure().Reason
}

// checkCall makes a call that only reads, and checks its response.
func (s testSocket) checkCall(fields *chatpb.SocketRequest, want string) {
	s.t.Helper()
	if got := s.answer(s.start("AccountService/GetOwnAccount", &chatpb.GetOwnAccountRequest{}, fields)); got != want {
		s.t.Errorf("the call with {%v} got %s, want %s", fields, got, want)
	}
}

// subscribe starts a subscription, and waits for its first frame.
func (s testSocket) subscribe(fields *chatpb.SocketRequest) uint32 {
	s.t.Helper()
	id := s.start("EventService/Subscribe", &chatpb.SubscribeRequest{RoomSignals: true}, fields)
	if r := s.receive(); r.GetFrame().GetCursor() == "" {
		s.t.Fatalf("got %v, want the first frame", r)
	}
	return id
}

// nextText returns the text of the next message in a frame.
func (s testSocket) nextText() string {
	s.t.Helper()
	for {
		r := s.receive()
		if r.GetFrame() == nil {
			s.t.Fatalf("got %v, want a frame", r)
		}
		for _, e := range r.GetFrame().Events {
			if m := e.GetMessage(); m != nil {
				return m.Text
			}
		}
	}
}

// closeCode skips all messages, and returns the code with which the socket
// closes, or 0 if it ends without a code.
func (s testSocket) closeCode() ws.StatusCode {
	for {
		if _, err := s.Receive(); err != nil {
			if closed, ok := errors.AsType[*testsocket.CloseError](err); ok {
				return closed.Code
			}
			return 0
		}
	}
}

func toUser(name string) *chatpb.Target {
	return &chatpb.Target{To: &chatpb.Target_User{User: name}}
}

// One socket carries calls, events, signals and heartbeats. A subscription
// without a goroutine behaves like one for which an interceptor waits.
func TestSocket(t *testing.T) {
	for _, intercepts := range []bool{false, true} {
		t.Run(fmt.Sprint("interceptor=", intercepts), func(t *testing.T) {
			if intercepts {
				heavy.Only(t)
			}
			synctest.Test(t, func(t *testing.T) { testSocketSession(t, intercepts) })
		})
	}
}

func testSocketSession(t *testing.T, intercepts bool) {
	o := testOptions{tls: newTLSConfig(t), newServer: web.NewServer}
	o.middleware = func(next http.Handler) http.Handler {
		return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			next.ServeHTTP(unwrappingRecorder{statusRecorder{ResponseWriter: w}}, r)
		})
	}
	var streams atomic.Int32
	if intercepts {
		o.web.StreamInterceptor = func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
			streams.Add(1)
			defer streams.Add(-1)
			return next(srv, s)
		}
	}

	h := startHost(t, o)
	alice := h.login("alice")
	bob := h.login("bob")
	s := h.openSocket()
	other := h.openSocket()
	first := s.subscribe(withToken(bob[1]))

	id := other.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("bob"), Text: "hello"}, withToken(alice[1]))
	r := other.receive()
	sent := &chatpb.SendResponse{}
	if err := proto.Unmarshal(r.GetResponse(), sent); err != nil || r.Id != id || r.Index == 0 || sent.GetReceipt().GetSeq() != 1 {
		t.Fatalf("Send got %v, %v", r, err)
	}
	if got := s.nextText(); got != "hello" {
		t.Errorf("got the message %q, want hello", got)
	}
	if intercepts && streams.Load() != 1 {
		t.Error("the interceptor has returned during the subscription")
	}

	h.send(bob, "alice", "hi")
	s.nextText()
	other.answer(other.start("EventService/SendSignal", &chatpb.SendSignalRequest{Target: toUser("bob"), Name: "typing"}, nil))
	for signaled := false; !signaled; {
		signaled = len(s.receive().GetFrame().GetSignals()) > 0
	}

	otherCode := make(chan ws.StatusCode, 1)
	go func() { otherCode <- other.closeCode() }() // responds to pings

	for start := time.Now(); time.Since(start) < 3*time.Minute; { // beyond all timeouts of the server
		last := time.Now()
		if r := s.receive(); r.GetFrame() == nil || time.Since(last) > 5*time.Second {
			t.Fatalf("got %v after %v, want a heartbeat", r, time.Since(last))
		}
	}
	if got := <-otherCode; got != ws.StatusNormalClosure {
		t.Errorf("the idle socket closed with %d", got)
	}

	second := s.start("EventService/Subscribe", &chatpb.SubscribeRequest{}, nil)
	if got := s.answer(first); got != "Canceled" {
		t.Errorf("the replaced subscription ended with %s", got)
	}

	s.receive()
	h.send(alice, "bob", "again")
	if got := s.nextText(); got != "again" {
		t.Errorf("got the message %q, want again", got)
	}

	h.post("AccountService/Logout", "{}", bob...)
	if got := s.answer(second); got != "UNAUTHENTICATED" {
		t.Errorf("after the logout, the subscription ended with %s", got)
	}
	s.checkCall(nil, "UNAUTHENTICATED")
	s.checkCall(withToken(alice[1]), "OK")
	s.checkCall(withToken(""), "UNAUTHENTICATED")
}

// blockingHost returns a host whose Authenticator takes the token for the name
// of the user. The call of the user "slow" waits for its end or for unblock.
func blockingHost(t *testing.T, o testOptions) (h *testHost, unblock func()) {
	blocked, unblock := context.WithCancel(t.Context())
	o.chat = func(o *chat.Options) {
		o.PublicDirectory = true
		o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
			user := strings.TrimPrefix(strings.Join(metadata.ValueFromIncomingContext(ctx, "authorization"), ""), "Bearer ")
			if user == "slow" {
				select {
				case <-blocked.Done():
				case <-ctx.Done():
				}
			}
			return chat.Identity{ID: user}, ctx.Err()
		}
	}
	return startHost(t, o), unblock
}

// Each call has one response: after its deadline, its cancellation, a rejection
// or a panic, and before the node closes the socket.
func TestSocket_Calls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		statusMayEnd := make(chan struct{})
		intercept := func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
			if _, ok := req.(*chatpb.GetStatusRequest); ok { // a draining node does not end this call
				select {
				case <-statusMayEnd:
				case <-ctx.Done():
				}
			}
			if _, ok := req.(*chatpb.GetSettingsRequest); ok {
				panic("a bug of the application")
			}
			if slices.Contains(metadata.ValueFromIncomingContext(ctx, "chat-index"), "4711") {
				return nil, status.Error(codes.OutOfRange, "the index has arrived")
			}
			return next(ctx, req)
		}
		h, unblock := blockingHost(t, testOptions{web: chat.WebOptions{UnaryInterceptor: intercept, Admin: true}})
		s := h.openSocket()

		s.checkCall(withToken("slow2"), "OK")
		s.checkCall(&chatpb.SocketRequest{User: "bob"}, "UNAUTHENTICATED")
		s.checkCall(&chatpb.SocketRequest{Consistency: "never"}, "INVALID")
		s.checkCall(&chatpb.SocketRequest{Index: 4711}, "HOST_REJECTED")
		s.checkCall(&chatpb.SocketRequest{Method: "/raftchat.v1.ClusterService/GetSettings"}, "Internal")
		for _, method := range []string{"/raftchat.v1.EventService/Connect", "/raftchat.admin.v1.AdminService/GetSettings", "Send"} {
			s.checkCall(&chatpb.SocketRequest{Method: method}, "UNIMPLEMENTED")
		}

		subscription := s.subscribe(nil)
		s.checkCall(&chatpb.SocketRequest{Token: new("slow"), TimeoutMs: 50}, "DeadlineExceeded")

		var ids []uint32
		for range 99 {
			ids = append(ids, s.start("ClusterService/GetStatus", &chatpb.GetStatusRequest{}, nil))
		}
		s.checkCall(nil, "OVERLOADED")
		assert.NoError(t, s.Send(&chatpb.SocketRequest{Id: ids[0], Cancel: true}))
		s.answer(ids[0])

		stopped := make(chan error)
		go func() { stopped <- h.nodes[0].stop(t.Context()) }()
		if got := s.answer(subscription); got != "DRAINING" {
			t.Errorf("the subscription ended with %s", got)
		}
		synctest.Wait()
		s.checkCall(nil, "DRAINING")

		unblock()
		close(statusMayEnd)
		for range ids[1:] {
			if r := s.receive(); r.GetResponse() == nil {
				t.Fatalf("got %v, want the response of an accepted call", r)
			}
		}
		if got := s.closeCode(); got != ws.StatusGoingAway {
			t.Errorf("the socket closed with %d", got)
		}
		assert.NoError(t, <-stopped)
	})
}

// A middleware or a proxy checks a cookie only during the handshake. So the
// cookie must not authenticate later calls, or a page of another origin.
func TestSocket_Cookies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		loggedIn, logOut := context.WithCancel(t.Context())
		defer logOut()
		h := startHost(t, testOptions{
			tls: newTLSConfig(t),
			web: chat.WebOptions{
				AllowOrigin: func(origin string) bool { return origin == "https://friend.example" },
				UnaryInterceptor: func(ctx context.Context, req any, _ *grpc.UnaryServerInfo, next grpc.UnaryHandler) (any, error) {
					if users := metadata.ValueFromIncomingContext(ctx, "proxy-user"); len(users) > 0 {
						ctx = context.WithValue(ctx, userKey{}, users[0])
					}
					return next(ctx, req)
				},
			},
			middleware: func(next http.Handler) http.Handler {
				return withSession(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					ctx, cancel := context.WithCancel(r.Context())
					defer cancel()
					stop := context.AfterFunc(loggedIn, cancel)
					defer stop()
					next.ServeHTTP(w, r.WithContext(ctx))
				}))
			},
			chat: func(o *chat.Options) {
				o.PublicDirectory = true
				o.Authenticator = func(ctx context.Context) (chat.Identity, error) {
					md, _ := metadata.FromIncomingContext(ctx)
					switch {
					case len(md["outage"]) > 0:
						return chat.Identity{}, status.Error(codes.Unavailable, "the database is down")
					case strings.Join(md["cookie"], "") == "direct=carol":
						return chat.Identity{ID: "carol"}, nil
					case len(md["authorization"]) > 0:
						return chat.Identity{ID: "dave"}, nil
					}
					return sessionUser(ctx)
				}
			},
		})

		const cookie = "session=cookie-of-alice"
		const own = "https://n1.sim:8443"
		for _, origin := range []string{"https://evil.example", "http://n1.sim:8443", "null"} {
			if _, err := h.dialSocket("Cookie", cookie, "Origin", origin); !errors.Is(err, ws.StatusError(http.StatusForbidden)) {
				t.Errorf("the handshake from %s got %v, want 403", origin, err)
			}
		}

		checkSubscription := func(s testSocket, want string) {
			t.Helper()
			if got := s.answer(s.start("EventService/Subscribe", &chatpb.SubscribeRequest{}, nil)); got != want {
				t.Errorf("the subscription got %s, want %s", got, want)
			}
		}
		for _, header := range [][]string{{"Cookie", cookie}, {"Cookie", "direct=carol"}, {"Proxy-User", "bob"}, {"Outage", "1"}} {
			s := h.openSocket(header...)
			s.checkCall(withToken("any"), "HTTP_REQUIRED")
			checkSubscription(s, "HTTP_REQUIRED") // it is not the first request
		}

		checkSubscription(h.openSocket("Cookie", cookie, "Origin", "https://friend.example"), "HTTP_REQUIRED")
		friend := h.openSocket("Cookie", "direct=carol", "Origin", "https://friend.example")
		checkSubscription(friend, "UNAUTHENTICATED")
		friend.checkCall(withToken("any"), "OK")

		s := h.openSocket("Cookie", cookie, "Origin", own)
		s.subscribe(nil)
		checkSubscription(s, "HTTP_REQUIRED")
		h.send([]string{"Cookie", cookie}, "alice", "note")
		if got := s.nextText(); got != "note" {
			t.Errorf("got the message %q, want note", got)
		}

		logOut()
		if got := s.closeCode(); got != 0 {
			t.Errorf("after the end of its request, the socket closed with %d", got)
		}
	})
}

// A socket that sends garbage, floods the node or never authenticates is
// closed, and other sockets continue.
func TestSocket_BadInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, _ := blockingHost(t, testOptions{})
		good := h.openSocket()
		good.subscribe(withToken("alice"))

		request := func(r *chatpb.SocketRequest) ws.Frame {
			data, _ := proto.Marshal(r)
			return ws.NewBinaryFrame(data)
		}
		const getStatus = "/raftchat.v1.ClusterService/GetStatus"
		const listRooms = "/raftchat.v1.RoomService/ListRooms" // needs a user, and so waits for the Authenticator
		slowCall := request(&chatpb.SocketRequest{Id: 1, Method: listRooms, Token: new("slow")})
		login := request(&chatpb.SocketRequest{Id: 9, Method: listRooms, Token: new("alice")})
		begin := ws.NewFrame(ws.OpBinary, false, nil)
		more := ws.NewFrame(ws.OpContinuation, false, nil)

		for name, tt := range map[string]struct {
			frames []ws.Frame
			repeat int // how often the last frame follows again
			code   ws.StatusCode
			after  time.Duration
		}{
			"silence":          {nil, 0, 1000, 10 * time.Second},
			"public call":      {[]ws.Frame{request(&chatpb.SocketRequest{Id: 1, Method: getStatus})}, 0, 1000, 10 * time.Second},
			"endless call":     {[]ws.Frame{slowCall}, 0, 1000, 10 * time.Second},
			"close":            {[]ws.Frame{ws.NewCloseFrame(nil)}, 0, 0, 0},
			"reserved opcode":  {[]ws.Frame{ws.NewFrame(3, true, nil)}, 0, 1002, 0},
			"stray fragment":   {[]ws.Frame{more}, 0, 1002, 0},
			"text":             {[]ws.Frame{ws.NewTextFrame([]byte("{}"))}, 0, 1003, 0},
			"garbage":          {[]ws.Frame{ws.NewBinaryFrame([]byte("garbage"))}, 0, 1007, 0},
			"no ID":            {[]ws.Frame{ws.NewBinaryFrame(nil)}, 0, 1007, 0},
			"same ID":          {[]ws.Frame{slowCall}, 1, 1007, 0},
			"bad token":        {[]ws.Frame{request(&chatpb.SocketRequest{Id: 1, Token: new("a\nb")})}, 0, 1007, 0},
			"pings":            {[]ws.Frame{ws.NewPingFrame(nil)}, 500, 1008, 0},
			"pongs":            {[]ws.Frame{ws.NewPongFrame(nil)}, 500, 1008, 0},
			"empty fragments":  {[]ws.Frame{begin, more}, 500, 1008, 0},
			"cancellations":    {[]ws.Frame{request(&chatpb.SocketRequest{Id: 1, Cancel: true})}, 500, 1008, 0},
			"rejected calls":   {[]ws.Frame{request(&chatpb.SocketRequest{Id: 1})}, 500, 1008, 0},
			"large message":    {[]ws.Frame{ws.NewBinaryFrame(make([]byte, 256<<10+1))}, 0, 1009, 0},
			"large fragments":  {[]ws.Frame{begin, ws.NewFrame(ws.OpContinuation, false, make([]byte, 64<<10))}, 4, 1009, 0},
			"endless fragment": {[]ws.Frame{login, begin}, 0, 0, 30 * time.Second},
		} {
			s := h.openSocket()
			start := time.Now()
			go func() {
				for i := range len(tt.frames) + tt.repeat {
					_ = s.SendFrame(tt.frames[min(i, len(tt.frames)-1)]) // the node may have closed the socket
				}
			}()

			if got := s.closeCode(); got != tt.code || time.Since(start) != tt.after {
				t.Errorf("%s: closed with %d after %v, want %d after %v", name, got, time.Since(start), tt.code, tt.after)
			}
			start = time.Now()
			if code := s.closeCode(); code != 0 || time.Since(start) > 2*time.Second {
				t.Errorf("%s: the connection has lasted %v after the close frame", name, time.Since(start))
			}
			good.checkCall(nil, "OK")
		}

		if res := h.do(h.newHTTPClient(1), "GET", h.url("socket"), nil); res.StatusCode != http.StatusBadRequest {
			t.Errorf("GET /socket without Upgrade got %s", res.Status)
		}
	})
}

// Large messages that never end count as slow calls.
func TestSocket_SlowCalls(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		var dropped atomic.Int32
		for range 70 {
			s := h.openSocket()
			assert.NoError(t, s.SendFrame(ws.NewFrame(ws.OpBinary, false, make([]byte, 9<<10))))
			go func() {
				s.closeCode()
				dropped.Add(1)
			}()
		}

		time.Sleep(time.Second)
		if got := dropped.Load(); got != 70-64 {
			t.Errorf("the node has dropped %d sockets, want 6", got)
		}
	})
}

// A socket that does not read is dropped, and delays neither other sockets nor
// the shutdown. A socket that only pauses loses no message.
func TestSocket_Unread(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h, _ := blockingHost(t, testOptions{})
		open := func() testSocket {
			s := h.openSocket()
			s.subscribe(withToken("alice"))
			return s
		}
		const count = 800 // more than the network and the hub can queue
		sender := h.openSocket()
		flood := func(reader testSocket) {
			for i := range count {
				text := fmt.Sprint(i, strings.Repeat("x", 4000))
				sender.answer(sender.start("MessageService/Send", &chatpb.SendRequest{Target: toUser("alice"), Text: text}, withToken("alice")))
				if reader.nextText() != text {
					t.Fatalf("the reader has missed message %d", i)
				}
			}
		}

		reader := open()
		pausing := open()
		deaf := open()
		flood(reader)
		for next := 0; next < count; {
			for _, e := range pausing.receive().GetFrame().GetEvents() {
				if m := e.GetMessage(); m != nil {
					next++
					if m.Seq != uint64(next) {
						t.Fatalf("after the pause, message %d arrived instead of %d", m.Seq, next)
					}
				}
			}
		}

		time.Sleep(31 * time.Second)
		start := time.Now()
		if code := deaf.closeCode(); code != 0 || time.Since(start) > 0 {
			t.Error("the socket that has not read for 30 seconds is still open")
		}

		flood(reader) // pausing does not read any more
		start = time.Now()
		if err := h.nodes[0].Drain(t.Context()); err != nil || time.Since(start) > 3*time.Second {
			t.Errorf("Drain took %v: %v", time.Since(start), err)
		}
		if got := h.openSocket().closeCode(); got != ws.StatusGoingAway {
			t.Errorf("a socket to the drained node closed with %d", got)
		}
	})
}

// A socket that has ended leaves neither memory nor a stream behind.
func TestSocket_FreesMemory(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		type marker struct{ _ *int } // lives as long as the state of a socket
		markers := make(chan weak.Pointer[marker], connCount)
		h, _ := blockingHost(t, testOptions{middleware: func(next http.Handler) http.Handler {
			return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				m := new(marker)
				markers <- weak.Make(m)
				next.ServeHTTP(w, r.WithContext(context.WithValue(r.Context(), marker{}, m)))
			})
		}})

		for range connCount { // more streams than a session may have concurrently
			s := h.openSocket()
			s.subscribe(withToken("alice"))
			s.start("RoomService/ListRooms", &chatpb.ListRoomsRequest{}, withToken("slow"))
			synctest.Wait()
			_ = s.Close() // cannot fail
			synctest.Wait()
		}

		time.Sleep(time.Second)
		runtime.GC()
		runtime.GC() // the content of a sync.Pool survives one collection
		kept := 0
		for range connCount {
			if (<-markers).Value() != nil {
				kept++
			}
		}
		if kept > connCount/2 {
			t.Errorf("%d of %d sockets are still in memory", kept, connCount)
		}
	})
}

// Behind a load balancer, only a new socket reaches another node. So a stalled
// node ends the subscription, and closes the socket after its next call.
func TestSocket_Stalled(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		h, _ := blockingHost(t, testOptions{nodes: 3})
		s := h.openSocket()
		id := s.subscribe(withToken("alice"))

		for _, other := range h.nodes[1:] {
			h.network.Cut(h.nodes[0].addr, other.addr)
		}
		if got := s.answer(id); got != "NO_LEADER" {
			t.Errorf("the subscription ended with %s", got)
		}

		s.checkCall(nil, "OK")
		if got := s.closeCode(); got != ws.StatusGoingAway {
			t.Errorf("the socket closed with %d", got)
		}
		h.network.HealAll()
	})
}

// A subscription on a socket has no handler that would end it. It must end
// nevertheless if a hook ends its goroutine, as t.Fatal does.
func TestSocket_Goexit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{chat: func(o *chat.Options) {
			o.Authorizer = func(_ context.Context, a chat.Action) error {
				if a.Method == chatpb.EventService_Subscribe_FullMethodName && a.RoomID != "" {
					runtime.Goexit()
				}
				return nil
			}
		}})
		alice := h.login("alice")
		bob := h.login("bob")
		s := h.openSocket()
		id := s.subscribe(withToken(bob[1]))

		h.send(alice, "bob", "hello")
		if got := s.answer(id); got != "INTERNAL" {
			t.Errorf("the subscription ended with %s", got)
		}
		if lines := h.errors.TakeAll(); len(lines) != 1 {
			t.Errorf("the log has %v, want one error", lines)
		}
	})
}
