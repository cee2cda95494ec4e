package handler

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/auth"
)

// recordingRegistrar records the registered services.
type recordingRegistrar map[string]*grpc.ServiceDesc

func (r recordingRegistrar) RegisterService(d *grpc.ServiceDesc, _ any) { r[d.ServiceName] = d }

// schemaMethods returns all methods of raftchat.v1 by their full name.
func schemaMethods(t *testing.T) map[string]protoreflect.MethodDescriptor {
	t.Helper()
	methods := map[string]protoreflect.MethodDescriptor{}
	protoregistry.GlobalFiles.RangeFilesByPackage("raftchat.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				m := s.Methods().Get(j)
				methods["/"+string(s.FullName())+"/"+string(m.Name())] = m
			}
		}
		return true
	})
	if len(methods) < 19 {
		t.Fatalf("the schema has %d methods", len(methods))
	}
	return methods
}

// TestAccessOf: a user's unary call without an operation ID needs no leader. The
// reads of operators need one, so that a former operator sees nothing.
func TestAccessOf(t *testing.T) {
	for name, m := range schemaMethods(t) {
		_, isSpecial := specialAccess[name]
		if isSpecial || m.IsStreamingClient() {
			continue
		}

		// CancelOperation uses up the operation ID of an earlier call.
		changes := m.Input().Fields().ByName("operation_id") != nil || m.Name() == "CancelOperation"
		if isRead := accessOf(name) == accessRead; isRead == changes {
			t.Errorf("%s has the access %d", name, accessOf(name))
		}
	}

	for _, name := range []string{"/raftchat.admin.v1.AdminService/ListReports", "/raftchat.admin.v1.HostService/ReadMessages"} {
		if accessOf(name) != accessSession {
			t.Errorf("%s would not wait for the newest state", name)
		}
	}
}

// TestRegister_AllMethods: Register registers all methods of raftchat.v1.
func TestRegister_AllMethods(t *testing.T) {
	want := schemaMethods(t)
	registered := recordingRegistrar{}
	New(Options{Logger: zap.NewNop()}).Register(registered)
	for service, d := range registered {
		for _, m := range d.Methods {
			delete(want, "/"+service+"/"+m.MethodName)
		}
		for _, m := range d.Streams {
			delete(want, "/"+service+"/"+m.StreamName)
		}
	}

	for m := range want {
		t.Errorf("%s is not registered", m)
	}
}

// TestMethods_Rejected: all methods except five reject callers without a
// session, before they have any effect. So does a method that is not in the
// schema.
func TestMethods_Rejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		before := h.Applied()
		public := []string{
			chatpb.AccountService_Register_FullMethodName, chatpb.AccountService_Login_FullMethodName, chatpb.ClusterService_GetStatus_FullMethodName,
			chatpb.AccountService_CreateGuest_FullMethodName, chatpb.ClusterService_GetSettings_FullMethodName,
		}

		for m := range schemaMethods(t) {
			if slices.Contains(public, m) || m == chatpb.EventService_Subscribe_FullMethodName {
				continue
			}
			err := h.conn.Invoke(t.Context(), m, &chatpb.GetStatusRequest{}, &chatpb.GetStatusResponse{})
			wantStatus(t, m, err, codes.Unauthenticated, "UNAUTHENTICATED")
		}

		stream, err := chatpb.NewEventServiceClient(h.conn).Subscribe(t.Context(), &chatpb.SubscribeRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		wantStatus(t, "Subscribe", err, codes.Unauthenticated, "UNAUTHENTICATED")

		if h.Applied() != before {
			t.Error("a rejected call proposed a command")
		}
		if _, err := h.authenticateCall(t.Context(), "/raftchat.v1.AccountService/New"); !errors.Is(err, chaterr.ErrUnauthenticated) {
			t.Errorf("a method that is not in the schema: got %v", err)
		}
	})
}

// TestHandleCall_Panic: if a handler panics, the process continues and the
// caller gets INTERNAL without details, which are in the log. The call is no
// longer counted as active.
func TestHandleCall_Panic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		core, logs := observer.New(zapcore.ErrorLevel)
		h := newTestHost(t, zap.New(core))
		h.Service.options.Status = func() *chatpb.GetStatusResponse { panic("a secret") }
		h.Service.options.Hub = nil // Subscribe will panic too
		alice := h.newUser("alice")

		_, err := chatpb.NewClusterServiceClient(h.conn).GetStatus(t.Context(), &chatpb.GetStatusRequest{})
		wantStatus(t, "a call", err, codes.Internal, grpcerr.Internal)
		stream, serr := chatpb.NewEventServiceClient(h.conn).Subscribe(alice.withToken(t.Context()), &chatpb.SubscribeRequest{})
		if serr != nil {
			t.Fatal(serr)
		}
		_, serr = stream.Recv()
		wantStatus(t, "a stream", serr, codes.Internal, grpcerr.Internal)

		if strings.Contains(err.Error(), "secret") || strings.Contains(serr.Error(), "nil pointer") {
			t.Errorf("the errors contain details of the panic: %v, %v", err, serr)
		}
		if l := logs.FilterMessage("handler panicked"); l.Len() != 2 || l.All()[0].ContextMap()["panic"] != "a secret" {
			t.Errorf("the log has %v", logs.All())
		}

		if _, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(alice.withToken(t.Context()), &chatpb.ListRoomsRequest{}); err != nil {
			t.Errorf("next call: %v", err)
		}
		assert.NoError(t, h.Service.Drain(t.Context()))
	})
}

// TestHandleCall_HidesCause: callers do not see why a node has failed.
func TestHandleCall_HidesCause(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		broken := errors.New("write /secret/path: no space left on device")

		for name, tt := range map[string]struct {
			err    error
			code   codes.Code
			reason string
		}{
			"a fault":               {errors.Join(chaterr.ErrFault, broken), codes.Internal, "FAULT"},
			"a fault during a call": {errors.Join(chaterr.ErrUnknownOutcome, chaterr.ErrFault, broken), codes.DeadlineExceeded, "UNKNOWN_OUTCOME"},
			"an unexpected error":   {broken, codes.Internal, grpcerr.Internal},
		} {
			h.withLock(func() { h.fault = tt.err })
			_, err := chatpb.NewMessageServiceClient(h.conn).Send(alice.withToken(t.Context()), &chatpb.SendRequest{
				Target: &chatpb.Target{To: &chatpb.Target_User{User: "alice"}},
				Text:   "hello",
			})
			wantStatus(t, name, err, tt.code, tt.reason)
			if strings.Contains(err.Error(), "secret") {
				t.Errorf("%s: the error contains the cause: %v", name, err)
			}
		}

		h.Service.options.Status = func() *chatpb.GetStatusResponse {
			return &chatpb.GetStatusResponse{Role: chatpb.Role_ROLE_FAILED, Detail: broken.Error()}
		}
		st, err := chatpb.NewClusterServiceClient(h.conn).GetStatus(t.Context(), &chatpb.GetStatusRequest{})
		if err != nil || st.Role != chatpb.Role_ROLE_FAILED || st.Detail != chaterr.ErrFault.Error() {
			t.Errorf("status: got %v, %v", st, err)
		}
	})
}

// TestInterceptors: interceptors of the application run before authentication,
// see the errors that the caller gets, and can reject a call or change its
// context.
func TestInterceptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var seen []string
		record := func(method string, err error) {
			mu.Lock()
			defer mu.Unlock()
			seen = append(seen, method[strings.LastIndex(method, "/")+1:]+" "+grpcerr.Reason(err))
		}

		h := newTestHost(t, zap.NewNop(),
			grpc.UnaryInterceptor(func(ctx context.Context, req any, info *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
				md, _ := metadata.FromIncomingContext(ctx)
				if len(md.Get("barred")) > 0 {
					return nil, grpcerr.ToStatus(chaterr.ErrOverloaded)
				}
				// the application takes the token from a cookie
				if token := md.Get("cookie"); len(token) > 0 {
					ctx = metadata.NewIncomingContext(ctx, metadata.Pairs(authorizationKey, "Bearer "+token[0]))
				}
				resp, err := handle(ctx, req)
				record(info.FullMethod, err)
				return resp, err
			}),
			grpc.StreamInterceptor(func(srv any, stream grpc.ServerStream, info *grpc.StreamServerInfo, handle grpc.StreamHandler) error {
				err := handle(srv, stream)
				record(info.FullMethod, err)
				return err
			}))

		alice := h.newUser("alice")
		rooms := chatpb.NewRoomServiceClient(h.conn)
		_, err := rooms.ListRooms(t.Context(), &chatpb.ListRoomsRequest{})
		wantStatus(t, "without a session", err, codes.Unauthenticated, "UNAUTHENTICATED")
		_, err = rooms.ListRooms(metadata.AppendToOutgoingContext(t.Context(), "cookie", alice.token), &chatpb.ListRoomsRequest{})
		wantStatus(t, "with a cookie", err, codes.OK, "")
		_, err = rooms.ListRooms(alice.withToken(metadata.AppendToOutgoingContext(t.Context(), "barred", "yes")), &chatpb.ListRoomsRequest{})
		wantStatus(t, "barred", err, codes.ResourceExhausted, "OVERLOADED")

		stream, err := chatpb.NewEventServiceClient(h.conn).Subscribe(t.Context(), &chatpb.SubscribeRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		wantStatus(t, "a stream", err, codes.Unauthenticated, "UNAUTHENTICATED")

		synctest.Wait()
		mu.Lock()
		defer mu.Unlock()
		if got, want := strings.Join(seen, ", "), "ListRooms UNAUTHENTICATED, ListRooms , Subscribe UNAUTHENTICATED"; got != want {
			t.Errorf("the interceptors have seen %q, want %q", got, want)
		}
	})
}

// TestDrain: Drain waits for active calls. New calls and all streams fail with
// DRAINING, except GetStatus. A stream that ends names the servers; a new one
// does not, because its caller is not authenticated.
func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		rooms := chatpb.NewRoomServiceClient(h.conn)
		unblock := make(chan struct{})
		stream, err := chatpb.NewEventServiceClient(h.conn).Subscribe(alice.withToken(t.Context()), &chatpb.SubscribeRequest{})
		if err == nil {
			_, err = stream.Recv()
		}
		assert.NoError(t, err)

		h.withLock(func() { h.unblockProposals = unblock })
		createResult := make(chan error, 1)
		go func() {
			_, err := rooms.CreateRoom(alice.withToken(t.Context()), &chatpb.CreateRoomRequest{Name: "lobby"})
			createResult <- err
		}()
		synctest.Wait()

		drainResult := make(chan error, 1)
		go func() { drainResult <- h.Service.Drain(t.Context()) }()
		synctest.Wait()

		_, err = stream.Recv()
		wantStatus(t, "the stream", err, codes.Unavailable, "DRAINING")
		if got, want := stream.Trailer().Get(serversKey), []string{"n1:8443"}; !slices.Equal(got, want) {
			t.Errorf("the stream ended with the servers %q, want %q", got, want)
		}

		_, err = rooms.ListRooms(alice.withToken(t.Context()), &chatpb.ListRoomsRequest{})
		wantStatus(t, "a new call", err, codes.Unavailable, "DRAINING")
		if stream, err = chatpb.NewEventServiceClient(h.conn).Subscribe(alice.withToken(t.Context()), &chatpb.SubscribeRequest{}); err == nil {
			_, err = stream.Recv()
		}
		wantStatus(t, "a new stream", err, codes.Unavailable, "DRAINING")
		if got := stream.Trailer().Get(serversKey); got != nil {
			t.Errorf("the new stream ended with the servers %q", got)
		}
		if _, err := chatpb.NewClusterServiceClient(h.conn).GetStatus(t.Context(), &chatpb.GetStatusRequest{}); err != nil {
			t.Errorf("status: %v", err)
		}

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := h.Service.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Drain did not wait for the active call: %v", err)
		}
		select {
		case err := <-drainResult:
			t.Errorf("the first Drain did not wait: %v", err)
		default:
		}

		close(unblock)
		if err := <-createResult; err != nil {
			t.Errorf("active call: %v", err)
		}
		assert.NoError(t, <-drainResult)
		if err := h.Service.Drain(t.Context()); err != nil {
			t.Errorf("second Drain: %v", err)
		}
		h.server.GracefulStop() // must return
	})
}

// TestFault: when the node fails, all streams end immediately with FAULT, even
// if they have sends in flight. GracefulStop need not wait for them.
func TestFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		events, _, err := h.subscribe(ctx, alice, "")
		assert.NoError(t, err)
		var streams [2]*connectClient
		for i := range streams {
			if streams[i], err = h.tryConnect(ctx, t, alice); err != nil {
				t.Fatal(err)
			}
		}
		idle := streams[0]
		busy := streams[1]

		unblock := make(chan struct{})
		defer close(unblock)
		h.withLock(func() { h.unblockProposals = unblock })
		busy.writeSends(newSendRequest(room, "never answered"))
		synctest.Wait()

		start := time.Now()
		close(h.failed)
		_, err = events.Recv()
		wantStatus(t, "Subscribe", err, codes.Internal, "FAULT")
		for what, c := range map[string]*connectClient{"Connect": idle, "Connect with a send": busy} {
			_, err := c.Recv()
			wantStatus(t, what, err, codes.Internal, "FAULT")
		}

		h.server.GracefulStop()
		if elapsed := time.Since(start); elapsed > 0 {
			t.Errorf("the streams ended after %v", elapsed)
		}
	})
}

// TestLevels: a call gets the consistency that it asks for. If the node lags
// behind, the call fails with NO_LEADER after catchUpTimeout, even without a
// deadline. Calls with local consistency do not wait.
func TestLevels(t *testing.T) {
	for name, tt := range map[string]struct {
		md       []string
		duration time.Duration
		code     codes.Code
		want     string
	}{
		"seen before":      {[]string{indexKey, "3"}, 0, codes.OK, ""},
		"not yet here":     {[]string{indexKey, "4"}, catchUpTimeout, codes.Unavailable, "NO_LEADER"},
		"before a restore": {[]string{indexKey, "18446744073709551615"}, 0, codes.OK, ""},
		"no number":        {[]string{indexKey, "-1"}, 0, codes.InvalidArgument, "INVALID"},
		"linearizable":     {[]string{consistencyKey, "linearizable"}, catchUpTimeout, codes.Unavailable, "NO_LEADER"},
		"local":            {[]string{consistencyKey, "local", indexKey, "4"}, 0, codes.OK, ""},
		"another word":     {[]string{consistencyKey, "Local"}, 0, codes.InvalidArgument, "INVALID"},
		"no such session":  {[]string{authorizationKey, "Bearer " + auth.NewToken()}, catchUpTimeout, codes.Unavailable, "NO_LEADER"},
		"nothing is asked": {nil, 0, codes.OK, ""},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				h := newTestHost(t, zap.NewNop())
				alice := h.newUser("alice")
				if h.Applied() != 3 {
					t.Fatalf("applied %d", h.Applied())
				}
				h.withLock(func() { h.readsBlocked = tt.want == "NO_LEADER" })
				ctx := metadata.AppendToOutgoingContext(t.Context(), tt.md...)
				if name != "no such session" {
					ctx = alice.withToken(ctx)
				}

				start := time.Now()
				var header metadata.MD
				_, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(ctx, &chatpb.ListRoomsRequest{}, grpc.Header(&header))
				wantStatus(t, "ListRooms", err, tt.code, tt.want)
				if elapsed := time.Since(start); elapsed != tt.duration {
					t.Errorf("took %v, want %v", elapsed, tt.duration)
				}
				if v := header.Get(indexKey); err == nil && (len(v) != 1 || v[0] != "3") {
					t.Errorf("the answer has %s %q, want 3", indexKey, v)
				}

				// GetStatus always responds immediately.
				start = time.Now()
				st, err := chatpb.NewClusterServiceClient(h.conn).GetStatus(ctx, &chatpb.GetStatusRequest{})
				if known := name != "no such session"; err != nil || time.Since(start) != 0 || (len(st.Servers) > 0) != known {
					t.Errorf("status %v, %v after %v", st, err, time.Since(start))
				}
			})
		})
	}
}

// TestAuthenticate_NewerSession: a node accepts a session that is newer than
// its state.
func TestAuthenticate_NewerSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		token := auth.NewToken()
		account := h.mustPropose(state.Actor{}, &state.RegisterAccount{Name: "alice", PasswordHash: "none"}).Account
		lagging := laggingReplica{h.fakeReplica, func() {
			hash, _ := auth.HashToken(token)
			h.mustPropose(state.Actor{}, &state.CreateSession{Account: account, TokenHash: hash, PasswordVersion: 1})
		}}
		h.Service.options.Replica = lagging

		if _, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(testUser{token: token}.withToken(t.Context()), &chatpb.ListRoomsRequest{}); err != nil {
			t.Error(err)
		}
	})
}

// TestAuthenticate_BeforeWait: a call without a valid session does not wait for
// the log index that it asks for.
func TestAuthenticate_BeforeWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.newUser("alice")
		start := time.Now()
		future := metadata.AppendToOutgoingContext(t.Context(), indexKey, "18446744073709551615")
		events := chatpb.NewEventServiceClient(h.conn)
		accounts := chatpb.NewAccountServiceClient(h.conn)

		for name, ctx := range map[string]context.Context{
			"no token":          future,
			"a malformed token": testUser{token: "x"}.withToken(future),
			"an unknown token":  testUser{token: auth.NewToken()}.withToken(future),
		} {
			_, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(ctx, &chatpb.ListRoomsRequest{})
			wantStatus(t, name+", ListRooms", err, codes.Unauthenticated, "UNAUTHENTICATED")
			subscription, err := events.Subscribe(ctx, &chatpb.SubscribeRequest{})
			if err == nil {
				_, err = subscription.Recv()
			}
			wantStatus(t, name+", Subscribe", err, codes.Unauthenticated, "UNAUTHENTICATED")
			connection, err := events.Connect(ctx)
			if err == nil {
				_, err = connection.Recv()
			}
			wantStatus(t, name+", Connect", err, codes.Unauthenticated, "UNAUTHENTICATED")
		}

		_, err := accounts.Register(future, &chatpb.RegisterRequest{Name: "alice", Password: "correct horse"})
		wantStatus(t, "Register", err, codes.AlreadyExists, "NAME_TAKEN")
		_, err = accounts.Login(future, &chatpb.LoginRequest{Name: "bob", Password: "correct horse"})
		wantStatus(t, "Login", err, codes.Unauthenticated, "BAD_CREDENTIALS")
		if elapsed := time.Since(start); elapsed > 0 {
			t.Errorf("the calls took %v", elapsed)
		}
	})
}

// TestAuthenticate_SessionEndedDuringWait: a call is rejected if its session
// has ended in the state that it waits for.
func TestAuthenticate_SessionEndedDuringWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		h.Service.options.Replica = laggingReplica{h.fakeReplica, sync.OnceFunc(func() { h.mustPropose(alice.Actor, &state.RevokeSession{}) })}
		ctx := metadata.AppendToOutgoingContext(alice.withToken(t.Context()), consistencyKey, "linearizable")
		_, err := chatpb.NewRoomServiceClient(h.conn).ListRooms(ctx, &chatpb.ListRoomsRequest{})
		wantStatus(t, "after the logout", err, codes.Unauthenticated, "UNAUTHENTICATED")
	})
}

// TestAuthenticate_AnonymousLimit: on a node that lags behind, the number of
// waiting callers without a session is limited. They do not affect users with a
// session.
func TestAuthenticate_AnonymousLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		h.withLock(func() { h.readsBlocked = true })
		ctx, cancel := context.WithCancel(t.Context())
		rooms := chatpb.NewRoomServiceClient(h.conn)

		var goroutines sync.WaitGroup
		for range maxAnonymousWaits {
			goroutines.Go(func() {
				// ends with cancel
				_, _ = rooms.ListRooms(testUser{token: auth.NewToken()}.withToken(ctx), &chatpb.ListRoomsRequest{})
			})
		}
		synctest.Wait()

		start := time.Now()
		_, err := rooms.ListRooms(testUser{token: auth.NewToken()}.withToken(ctx), &chatpb.ListRoomsRequest{})
		wantStatus(t, "one more", err, codes.Unavailable, "NO_LEADER")
		_, err = chatpb.NewAccountServiceClient(h.conn).Login(ctx, &chatpb.LoginRequest{Name: "alice", Password: "correct horse"})
		wantStatus(t, "a login", err, codes.Unavailable, "NO_LEADER")
		_, err = rooms.ListRooms(alice.withToken(ctx), &chatpb.ListRoomsRequest{})
		wantStatus(t, "a user", err, codes.OK, "")
		if elapsed := time.Since(start); elapsed > 0 {
			t.Errorf("the calls took %v", elapsed)
		}

		cancel()
		goroutines.Wait()
		synctest.Wait()
		for range maxAnonymousWaits { // none is still counted
			if _, ok := h.Service.anonymousWaits.Add(netip.Prefix{}, nil); !ok {
				t.Fatal("calls are counted that have ended")
			}
		}
	})
}

// TestAuthenticate_AnonymousFair: on a node that lags behind, one address
// cannot prevent the calls of others from waiting for the newest state.
func TestAuthenticate_AnonymousFair(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		h.withLock(func() { h.readsBlocked = true })
		ctx, cancel := context.WithCancel(t.Context())
		wait := func(conn *grpc.ClientConn) (waited time.Duration, err error) {
			start := time.Now()
			_, err = chatpb.NewRoomServiceClient(conn).ListRooms(testUser{token: auth.NewToken()}.withToken(ctx), &chatpb.ListRoomsRequest{})
			return time.Since(start), err
		}

		attacker := h.connectFrom("203.0.113.1:1")
		user := h.connectFrom("203.0.113.2:1")
		var evicted atomic.Int32
		var calls sync.WaitGroup
		for range maxAnonymousWaits {
			calls.Go(func() {
				if waited, err := wait(attacker); waited == 0 {
					evicted.Add(1)
					wantStatus(t, "the newest call of the attacker", err, codes.Unavailable, "NO_LEADER")
				}
			})
		}
		synctest.Wait()

		if waited, _ := wait(user); waited != catchUpTimeout {
			t.Errorf("the call of another address waited only %v", waited)
		}
		if n := evicted.Load(); n != 1 {
			t.Errorf("%d calls were evicted, want 1", n)
		}

		cancel()
		calls.Wait()
	})
}

// laggingReplica catches up when Linearizable is called.
type laggingReplica struct {
	*fakeReplica
	catchUp func()
}

func (r laggingReplica) Linearizable(context.Context) error {
	r.catchUp()
	return nil
}

// TestCreateRoom_ClosedAfterCommit closes the node between the commit of a room
// and the answer. The answer must not say that nothing was done.
func TestCreateRoom_ClosedAfterCommit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		h.withLock(func() { h.closesOnApply = true })
		_, err := chatpb.NewRoomServiceClient(h.conn).CreateRoom(alice.withToken(t.Context()), &chatpb.CreateRoomRequest{Name: "lobby"})
		assert.IsError(t, grpcerr.FromStatus(err), chaterr.ErrUnknownOutcome)
	})
}

// trailerStream records the trailer of a stream.
type trailerStream struct {
	grpc.ServerStream
	trailer metadata.MD
}

func (s *trailerStream) SetTrailer(trailer metadata.MD) { s.trailer = trailer }

// A client tries new addresses in the order of the trailer, and each server
// that is gone costs it a timeout.
func TestServersTrailer_AliveFirst(t *testing.T) {
	var s Service
	s.options.Status = func() *chatpb.GetStatusResponse {
		return &chatpb.GetStatusResponse{Servers: []*chatpb.Server{{Address: "n1:1"}, {Address: "n2:1", Alive: true}}}
	}

	var stream trailerStream
	s.setServersTrailer(&stream)
	assert.Equal(t, []string{"n2:1", "n1:1"}, stream.trailer.Get(serversKey))
}
