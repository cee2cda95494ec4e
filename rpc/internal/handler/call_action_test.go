package handler

import (
	"context"
	"errors"
	"fmt"
	"math"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/internal/base/limit"
	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// addOperationID is an interceptor of an application that gives an operation ID
// to each change.
func addOperationID(ctx context.Context, req any, _ *grpc.UnaryServerInfo, handle grpc.UnaryHandler) (any, error) {
	m := req.(proto.Message).ProtoReflect()
	if f := m.Descriptor().Fields().ByName("operation_id"); f != nil && m.Get(f).String() == "" {
		m.Set(f, protoreflect.ValueOfString(newOperationID()))
	}
	return handle(ctx, req)
}

// newRejection is chat.Reject.
func newRejection(text string) error { return &chaterr.HookError{Err: errors.New(text)} }

// TestAuthorizer_RejectsAll: an Authorizer can reject every call that concerns
// a room, although the caller owns the room.
func TestAuthorizer_RejectsAll(t *testing.T) {
	h := newTestHost(t, zap.NewNop(), grpc.UnaryInterceptor(addOperationID))
	owner := h.newUser("owner")
	h.newUser("guest")
	room := formatRoomID(h.createLobby(owner))

	var methods []string
	h.Service.options.Authorizer = func(_ context.Context, a Action) error {
		if a.User != "owner" || a.RoomID != room {
			t.Errorf("%s by %q in room %q", a.Method, a.User, a.RoomID)
		}
		methods = append(methods, a.Method)
		return newRejection("closed for today")
	}

	for name, c := range roomCalls {
		err := c.call(owner.withToken(t.Context()), h, room)
		wantStatus(t, name, err, codes.PermissionDenied, "NOT_ALLOWED")
		if want := "not allowed: closed for today"; gstatus.Convert(err).Message() != want {
			t.Errorf("%s: got %q, want %q", name, err, want)
		}
	}

	if len(methods) != len(roomCalls) || !slices.Contains(methods, chatpb.MessageService_Send_FullMethodName) {
		t.Errorf("the Authorizer was asked about %q", methods)
	}
}

// TestAuthorizer_Action: the Authorizer learns the room and the other user,
// however the caller names them.
func TestAuthorizer_Action(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	lobby := formatRoomID(h.createLobby(bob))
	direct := formatRoomID(h.mustPropose(alice.Actor, &state.OpenDirectRoom{Name: "bob"}).Room)
	notes := h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToUser("alice"), Text: "x"}).Room
	thread := formatRoomID(h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(notes), ThreadRoot: 1, Text: "x"}).Room)

	var got Action
	h.Service.options.Authorizer = func(_ context.Context, a Action) error {
		if got.Method == "" { // further calls concern the results
			got = a
		}
		return nil
	}

	ctx := alice.withToken(t.Context())
	rooms := chatpb.NewRoomServiceClient(h.conn)
	messages := chatpb.NewMessageServiceClient(h.conn)
	for name, tt := range map[string]struct {
		call func() error
		want string // room, user and number of attachments
	}{
		"send to a thread": {func() error {
			_, err := messages.Send(ctx, &chatpb.SendRequest{Target: roomTarget(thread), Text: "x"})
			return err
		}, formatRoomID(notes) + " alice 0"},
		"read the thread of a message": {func() error {
			root := &chatpb.Target_ThreadRoot{ThreadRoot: &chatpb.MessageId{RoomId: formatRoomID(notes), Seq: 1}}
			_, err := messages.ListMessages(ctx, &chatpb.ListMessagesRequest{Target: &chatpb.Target{To: root}})
			return err
		}, formatRoomID(notes) + " alice 0"},
		"send to a user": {func() error {
			_, err := messages.Send(ctx, &chatpb.SendRequest{Target: &chatpb.Target{To: &chatpb.Target_User{User: "BOB"}}, Text: "x"})
			return err
		}, direct + " bob 0"},
		"send to a direct room": {func() error {
			_, err := messages.Send(ctx, &chatpb.SendRequest{Target: roomTarget(direct), Attachments: []*chatpb.Attachment{{Uri: "x"}}})
			return err
		}, direct + " bob 1"},
		"open a direct room": {func() error {
			_, err := rooms.OpenDirectRoom(ctx, &chatpb.OpenDirectRoomRequest{Name: "Bob"})
			return err
		}, direct + " bob 0"},
		"join by name": {func() error {
			_, err := rooms.JoinRoom(ctx, &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}})
			return err
		}, lobby + "  0"},
		"list rooms": {func() error {
			_, err := rooms.ListRooms(ctx, &chatpb.ListRoomsRequest{})
			return err
		}, "  0"},
	} {
		got = Action{}
		if err := tt.call(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		if got := fmt.Sprint(got.RoomID, " ", got.Target, " ", len(got.Attachments)); got != tt.want {
			t.Errorf("%s: got %q, want %q", name, got, tt.want)
		}
	}
}

// TestAuthorizer_Rename: a user cannot give a room a name that the Authorizer
// rejects.
func TestAuthorizer_Rename(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	room := formatRoomID(h.createLobby(alice))
	h.options.Authorizer = func(_ context.Context, a Action) error {
		if a.RoomName == "official" {
			return newRejection("reserved")
		}
		return nil
	}

	for name, want := range map[string]codes.Code{"Official": codes.PermissionDenied, "hall": codes.OK} {
		req := &chatpb.UpdateRoomRequest{OperationId: newOperationID(), RoomId: room, Name: &name}
		if _, err := chatpb.NewRoomServiceClient(h.conn).UpdateRoom(alice.withToken(t.Context()), req); gstatus.Code(err) != want {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
}

// TestAuthorizer_LargeRequest: a request that cannot be valid does not wait in
// memory for the application.
func TestAuthorizer_LargeRequest(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	h.options.Authorizer = func(context.Context, Action) error { return newRejection("was asked") }
	req := &chatpb.ListMessagesRequest{PageToken: strings.Repeat("x", maxActionBytes)}
	_, err := chatpb.NewMessageServiceClient(h.conn).ListMessages(h.newUser("alice").withToken(t.Context()), req)
	wantStatus(t, "ListMessages", err, codes.InvalidArgument, "INVALID")
}

// TestRejection_Retries: a retry has the outcome of the first attempt that was
// committed or rejected, whatever the application decides later. A temporary
// error of the application decides nothing.
func TestRejection_Retries(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	lobby := formatRoomID(h.createLobby(alice))

	var rejection error
	h.Service.options.Authorizer = func(context.Context, Action) error { return rejection }
	attempts := 0
	h.Service.options.BeforeCommit = func(_ context.Context, _ Action, draft *chatpb.SendRequest) error {
		attempts++
		draft.Text = fmt.Sprintf("%s, attempt %d", draft.Text, attempts)
		return nil
	}

	send := func(operationID string) (*chatpb.Receipt, error) {
		resp, err := chatpb.NewMessageServiceClient(h.conn).Send(alice.withToken(t.Context()), &chatpb.SendRequest{OperationId: operationID, Target: roomTarget(lobby), Text: "x"})
		return resp.GetReceipt(), err
	}

	sent := newOperationID()
	for i, err := range []error{nil, nil, newRejection("no")} {
		rejection = err
		if r, err := send(sent); err != nil || r.Seq != 1 || r.Duplicate != (i > 0) {
			t.Errorf("attempt %d: got %v, %v", i+1, r, err)
		}
	}

	rejected := newOperationID()
	for _, err := range []error{newRejection("no"), newRejection("no"), nil} {
		rejection = err
		_, err := send(rejected)
		wantStatus(t, "a rejected message", err, codes.PermissionDenied, "NOT_ALLOWED")
	}

	later := newOperationID()
	for _, tt := range []struct {
		err  error
		code codes.Code
	}{
		{gstatus.Error(codes.Unavailable, "the database is down"), codes.Unavailable},
		{context.DeadlineExceeded, codes.Unavailable},
		{errors.New("the database is down"), codes.Unavailable},
		{nil, codes.OK},
	} {
		rejection = tt.err
		_, err := send(later)
		wantStatus(t, "after a temporary error", err, tt.code, "")
	}

	resp, err := chatpb.NewMessageServiceClient(h.conn).ListMessages(alice.withToken(t.Context()), &chatpb.ListMessagesRequest{Target: roomTarget(lobby)})
	if err != nil || len(resp.Messages) != 2 || resp.Messages[1].Text != "x, attempt 1" {
		t.Errorf("the room has the messages %v, %v", resp.GetMessages(), err)
	}
}

// TestConnect_Application: the application is asked about the messages on a
// stream. A message that it examines for long does not delay the others, and a
// panic concerns only one message.
func TestConnect_Application(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		room := h.createLobby(alice)

		examined := make(chan struct{})
		h.Service.options.BeforeCommit = func(_ context.Context, a Action, draft *chatpb.SendRequest) error {
			switch draft.Text {
			case "slow":
				<-examined
			case "rejected":
				return newRejection("no")
			case "crash":
				panic("the host's defect")
			case "exit":
				runtime.Goexit() // as t.Fatal does
			}
			draft.Text += " by " + a.User
			return nil
		}

		c := h.openConnect(t, alice)
		c.writeSends(newSendRequest(room, "slow"), newSendRequest(room, "rejected"), newSendRequest(room, "crash"), newSendRequest(room, "fast"), nil,
			newSendRequest(room, "exit"))
		outcomes := c.mustReadOutcomes(2, 6)
		for number, want := range map[uint64]string{2: "NOT_ALLOWED", 3: "", 4: "", 5: "INVALID", 6: "INTERNAL"} {
			if got := outcomes[number].GetFailure().GetReason(); got != want {
				t.Errorf("message %d: got %v, want %q", number, outcomes[number], want)
			}
		}
		if got := codes.Code(outcomes[3].GetFailure().GetCode()); got != codes.Unavailable {
			t.Errorf("the panic: got %v, want UNAVAILABLE", got)
		}

		close(examined)
		c.mustReadOutcomes(1, 1)
		if got, want := h.roomTexts(alice, room), []string{"fast by alice", "slow by alice"}; !slices.Equal(got, want) {
			t.Errorf("the room has %q, want %q", got, want)
		}
	})
}

// TestCallHook_Queue: one account cannot occupy the database behind a function
// of the application. Its calls that do not fit into the queue fail with a
// temporary error.
func TestCallHook_Queue(t *testing.T) {
	for name, setHook := range map[string]func(*Options, func() error){
		"Authorizer": func(o *Options, f func() error) { o.Authorizer = func(context.Context, Action) error { return f() } },
		"BeforeCommit": func(o *Options, f func() error) {
			o.BeforeCommit = func(context.Context, Action, *chatpb.SendRequest) error { return f() }
		},
		"LookupUser": func(o *Options, f func() error) {
			o.LookupUser = func(context.Context, string) (Identity, error) { return Identity{}, f() }
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			h.hookCalls = limit.NewFairQueue[uint64](math.MaxInt, maxAccountHookCalls, 10)
			mallory := h.newUser("mallory")
			alice := h.newUser("alice")
			var running, overloaded atomic.Int32
			answer := make(chan struct{})
			setHook(&h.options, func() error {
				running.Add(1)
				<-answer
				return nil
			})

			var calls sync.WaitGroup
			callers := append(slices.Repeat([]testUser{mallory}, maxAccountHookCalls+12), alice)
			for _, u := range callers {
				calls.Go(func() {
					req := &chatpb.SendRequest{OperationId: newOperationID(), Target: &chatpb.Target{To: &chatpb.Target_User{User: "nobody"}}, Text: "x"}
					if _, err := chatpb.NewMessageServiceClient(h.conn).Send(u.withToken(t.Context()), req); grpcerr.Reason(err) == "OVERLOADED" {
						overloaded.Add(1)
					}
				})
			}

			time.Sleep(5 * time.Second)
			if r, o := running.Load(), overloaded.Load(); r != maxAccountHookCalls+1 || o != 2 {
				t.Errorf("%s: %d calls run and %d were rejected, want %d and 2", name, r, o, maxAccountHookCalls+1)
			}

			close(answer)
			calls.Wait()
		})
	}
}
