package handler

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	gstatus "google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

func hideLobbyAndBob(_ context.Context, a Action) error {
	if a.User == "alice" && (a.RoomName == "lobby" || a.Target == "bob") {
		return newRejection("another tenant")
	}
	return nil
}

// secretCall is a call that may return a secret of addSecrets.
type secretCall struct {
	*testHost
	method protoreflect.MethodDescriptor
	req    proto.Message
	alice  testUser
}

// secretCalls returns several calls of each method that has a result and needs
// a session.
func secretCalls(t *testing.T) iter.Seq[secretCall] {
	return func(yield func(secretCall) bool) {
		for path, method := range schemaMethods(t) {
			if method.Output().Fields().Len() == 0 || method.IsStreamingServer() || accessOf(path) == accessPublic {
				continue
			}

			h := newTestHost(t, zap.NewNop())
			alice, room := h.addSecrets()
			for _, fields := range []string{
				`"only_followed": true`,
				`"names": ["bob"], "name": "bob"`,
				fmt.Sprintf(`"room_id": %q, "target": {"room_id": %[1]q}, "seq": 1, "seqs": [1], "key": "x", "text": "x"`, room),
			} {
				req := dynamicpb.NewMessage(method.Input())
				text := fmt.Appendf(nil, `{"operation_id": %q, %s}`, newOperationID(), fields)
				assert.NoError(t, (protojson.UnmarshalOptions{DiscardUnknown: true}).Unmarshal(text, req))
				if !yield(secretCall{h, method, req, alice}) {
					return
				}
			}
		}
	}
}

// revealsSecret makes the call with the session of a user.
func (c secretCall) revealsSecret(u testUser) (bool, error) {
	resp := dynamicpb.NewMessage(c.method.Output())
	err := c.conn.Invoke(u.withToken(c.t.Context()), fmt.Sprintf("/%s/%s", c.method.Parent().FullName(), c.method.Name()), c.req, resp)
	return err == nil && hasSecret(resp), err
}

// TestVisibility_AllMethods: no method of the schema returns the content of a
// hidden room or account. Each call is made twice, so that the second one is
// also the retry of a change that the Authorizer has allowed before.
func TestVisibility_AllMethods(t *testing.T) {
	revealing := map[protoreflect.Name]bool{}
	for c := range secretCalls(t) {
		for _, c.options.Authorizer = range []func(context.Context, Action) error{nil, hideLobbyAndBob} {
			if revealed, _ := c.revealsSecret(c.alice); revealed && c.options.Authorizer != nil {
				t.Errorf("%s with %v returns a secret", c.method.Name(), c.req)
			} else if revealed {
				revealing[c.method.Name()] = true
			}
		}
	}

	if len(revealing) < 14 {
		t.Errorf("without an Authorizer, only these methods return a secret: %v", revealing)
	}
}

// TestVisibility_Export: no page of an export has the record of a hidden room.
func TestVisibility_Export(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice, _ := h.addSecrets()

	for _, h.options.Authorizer = range []func(context.Context, Action) error{nil, hideLobbyAndBob} {
		revealed := false
		for token, more := "", true; more; more = token != "" {
			req := &chatpb.ExportAccountRequest{PageToken: token}
			resp, err := chatpb.NewAccountServiceClient(h.conn).ExportAccount(alice.withToken(t.Context()), req)
			assert.NoError(t, err)
			for _, r := range resp.Records {
				revealed = revealed || r.GetRoom() != nil
			}
			token = resp.NextPageToken
		}
		if want := h.options.Authorizer == nil; revealed != want {
			t.Errorf("revealed is %t, want %t", revealed, want)
		}
	}
}

// addSecrets creates a user who can read the word "secret" in the lobby, in a
// direct room with bob, and in his profile.
func (h *testHost) addSecrets() (alice testUser, lobby string) {
	alice = h.newUser("alice")
	bob := h.newUser("bob")
	room := h.createLobby(alice, bob)

	h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Topic: new("secret")})
	h.mustPropose(bob.Actor, &state.UpdateAccount{DisplayName: new("secret")})
	h.mustPropose(bob.Actor, &state.SendMessage{Target: state.ToUser("alice"), Text: "secret"})
	h.sendMessage(bob, room, "secret")
	h.mustPropose(bob.Actor, &state.React{Room: room, Seq: 1, Key: "secret"})
	h.mustPropose(bob.Actor, &state.SendMessage{Target: state.ToRoom(room), ThreadRoot: 1, Text: "secret", Mentions: []string{"alice"}})
	h.mustPropose(alice.Actor, &state.SaveMessage{Room: room, Seq: 1})
	return alice, formatRoomID(room)
}

func hasSecret(m proto.Message) bool { return strings.Contains(protojson.Format(m), "secret") }

// TestVisibility_Stream: a stream omits the stored events, new events and
// signals of a hidden room, also if the Authorizer has allowed the room before.
// A temporary error ends the stream, so that the client misses no event.
func TestVisibility_Stream(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		room := h.createLobby(bob, alice)
		var code atomic.Uint32
		h.options.Authorizer = func(ctx context.Context, a Action) error {
			if hideLobbyAndBob(ctx, a) == nil {
				return nil
			}
			return gstatus.Error(codes.Code(code.Load()), "no")
		}

		events := chatpb.NewEventServiceClient(h.conn)
		subscribe := func(cursor string) subscribeClient {
			stream, err := events.Subscribe(alice.withToken(t.Context()), &chatpb.SubscribeRequest{Cursor: cursor, RoomSignals: true})
			assert.NoError(t, err)
			synctest.Wait()
			return stream
		}
		readUntil := func(stream subscribeClient, text string) (cursor string, err error) {
			for range 100 {
				frame, err := stream.Recv()
				if hasSecret(frame) {
					t.Errorf("got %v", frame)
				}
				if err != nil || strings.Contains(frame.String(), text) {
					return frame.GetCursor(), err
				}
			}
			return "", fmt.Errorf("no frame has %q", text)
		}

		live := subscribe("")
		h.sendMessage(bob, room, "allowed")
		cursor, err := readUntil(live, "allowed")
		assert.NoError(t, err)

		code.Store(uint32(codes.PermissionDenied))
		time.Sleep(sessionCheckInterval + heartbeatInterval)
		h.sendMessage(bob, room, "secret")
		if _, err := events.SendSignal(bob.withToken(t.Context()), &chatpb.SendSignalRequest{Target: roomTarget(formatRoomID(room)), Name: "secret"}); err != nil {
			t.Fatal(err)
		}
		resumed := subscribe(cursor)
		h.mustPropose(bob.Actor, &state.SetRole{Room: room, Name: "alice", Role: state.RoleBanned})
		for _, stream := range []subscribeClient{live, resumed} {
			if _, err := readUntil(stream, "BANNED"); err != nil {
				t.Error(err)
			}
		}

		code.Store(uint32(codes.Unavailable))
		h.mustPropose(bob.Actor, &state.SendMessage{Target: state.ToUser("alice"), Text: "secret"})
		for _, stream := range []subscribeClient{live, subscribe(cursor)} {
			_, err := readUntil(stream, "never")
			wantStatus(t, "after a temporary error", err, codes.Unavailable, "")
		}
	})
}

// TestJoinRoom_CreatedMeanwhile: a user cannot join another room than the one
// that the Authorizer has allowed.
func TestJoinRoom_CreatedMeanwhile(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	bob := h.newUser("bob")
	h.options.Authorizer = func(context.Context, Action) error {
		h.createLobby(bob)
		return nil
	}

	join := &chatpb.JoinRoomRequest{Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}}
	_, err := chatpb.NewRoomServiceClient(h.conn).JoinRoom(alice.withToken(t.Context()), join)
	wantStatus(t, "JoinRoom", err, codes.NotFound, "NO_SUCH_ROOM")
}

// TestVisibility_Presence: an open stream stops reporting a user whom the
// Authorizer has begun to reject.
func TestVisibility_Presence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newTestHost(t, zap.NewNop())
		eve := h.newUser("eve")
		alice := h.newUser("alice")
		bob := h.newUser("bob")
		h.createLobby(eve, alice, bob)
		start := time.Now()
		h.options.Authorizer = func(_ context.Context, a Action) error {
			if a.Target == "bob" && time.Since(start) > 10*time.Second {
				return newRejection("no")
			}
			return nil
		}

		s := h.subscribeFor(3*time.Minute, eve, &chatpb.SubscribeRequest{PresenceUsers: []string{"alice", "bob"}})
		time.Sleep(2 * time.Minute)
		h.subscribeFor(time.Minute, alice, &chatpb.SubscribeRequest{})
		h.subscribeFor(time.Minute, bob, &chatpb.SubscribeRequest{})
		if got := readToEnd(s).presences; len(got) != 3 {
			t.Errorf("got %v, want both offline, and then only alice online", got)
		}
	})
}

// TestVisibility_KnownRoom: the check of an event allocates nothing, because it
// runs for each subscriber.
func TestVisibility_KnownRoom(t *testing.T) {
	v := &visibility{rooms: map[uint64]roomDecision{1000: {}}}
	e := []*state.Event{{Room: 1000}}
	if n := testing.AllocsPerRun(100, func() { omitHiddenRooms(t.Context(), v, e, v.roomOfEvent) }); n != 0 {
		t.Errorf("got %v allocations, want 0", n)
	}
}

// TestBatchAuthorizer: the application decides about a page in one call. If it
// fails or miscounts, the call fails and reveals nothing.
func TestBatchAuthorizer(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice, _ := h.addSecrets()
	h.mustPropose(alice.Actor, &state.CreateRoom{Name: "shown"})
	ctx := alice.withToken(t.Context())
	rooms := chatpb.NewRoomServiceClient(h.conn)

	var calls []int // the number of actions in each, and 0 for the Authorizer
	h.options.Authorizer = func(context.Context, Action) error {
		calls = append(calls, 0)
		return nil
	}
	h.options.BatchAuthorizer = func(ctx context.Context, actions []Action) (allowed []bool, _ error) {
		calls = append(calls, len(actions))
		for _, a := range actions {
			allowed = append(allowed, hideLobbyAndBob(ctx, a) == nil)
		}
		return allowed, nil
	}

	list, err := rooms.ListRooms(ctx, &chatpb.ListRoomsRequest{})
	if got := joinNames(list.GetRooms()); err != nil || got != "shown" || hasSecret(list) {
		t.Errorf("ListRooms: got %v, %v, want only the room shown", list, err)
	}

	found, err := chatpb.NewMessageServiceClient(h.conn).SearchMessages(ctx, &chatpb.SearchMessagesRequest{Words: "secret"})
	if err != nil || hasSecret(found) {
		t.Errorf("SearchMessages: got %v, %v, want nothing", found, err)
	}

	accounts, err := chatpb.NewAccountServiceClient(h.conn).ListAccounts(ctx, &chatpb.ListAccountsRequest{})
	if got := joinNames(accounts.GetAccounts()); err != nil || got != "alice" {
		t.Errorf("ListAccounts: got %q, %v, want only alice", got, err)
	}

	if len(calls) != 6 || calls[1] != 3 || calls[5] != 2 {
		t.Errorf("got the calls %v, want one of each function for each page", calls)
	}

	for _, c := range []struct {
		allowed []bool
		err     error
	}{
		{nil, nil},
		{[]bool{true, true}, nil},
		{[]bool{true, true, true, true}, nil},
		{[]bool{true, true, true}, errors.New("the database is down")},
		{nil, gstatus.Error(codes.Unavailable, "later")},
	} {
		h.options.BatchAuthorizer = func(context.Context, []Action) ([]bool, error) { return c.allowed, c.err }
		if _, err := rooms.ListRooms(ctx, &chatpb.ListRoomsRequest{}); gstatus.Code(err) != codes.Unavailable {
			t.Errorf("answer %v, %v: got %v, want UNAVAILABLE", c.allowed, c.err, err)
		}
	}
}
