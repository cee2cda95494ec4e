package web_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"

	"connectrpc.com/connect/v2"
	"github.com/alecthomas/assert/v2"
	"github.com/oklog/ulid/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat"
	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// outcome is the result of a call, or its error.
type outcome struct {
	response              proto.Message // nil after an error
	code, reason, message string        // "" after a success
	index                 uint64        // the header chat-index; 0 after an error
}

func (o outcome) String() string {
	if o.response == nil {
		return fmt.Sprintf("%s %s: %s", o.code, o.reason, o.message)
	}
	data, err := protojson.Marshal(o.response)
	return fmt.Sprint(string(data), err)
}

// callFunc calls a method with the header of login.
type callFunc func(m protoreflect.MethodDescriptor, request proto.Message, header []string) outcome

func methodPath(m protoreflect.MethodDescriptor) string {
	return fmt.Sprintf("%s/%s", m.Parent().FullName(), m.Name())
}

func newMessage(t *testing.T, d protoreflect.MessageDescriptor) proto.Message {
	t.Helper()
	message, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	assert.NoError(t, err)
	return message.New().Interface()
}

// callGRPC calls methods with a gRPC client.
func (h *testHost) callGRPC(conn *grpc.ClientConn) callFunc {
	return func(m protoreflect.MethodDescriptor, request proto.Message, header []string) (o outcome) {
		h.t.Helper()
		response := newMessage(h.t, m.Output())
		received := metadata.MD{}
		ctx := metadata.AppendToOutgoingContext(h.t.Context(), header...)
		if err := conn.Invoke(ctx, "/"+methodPath(m), request, response, grpc.Header(&received)); err != nil {
			return outcome{
				code:    connect.Code(status.Code(err)).String(),
				reason:  grpcerr.Reason(err),
				message: status.Convert(err).Message(),
			}
		}

		o.response = response
		// 0 is wrong
		o.index, _ = strconv.ParseUint(strings.Join(received.Get("chat-index"), ""), 10, 64)
		return o
	}
}

// call is a callFunc.
func (s testSocket) call(m protoreflect.MethodDescriptor, request proto.Message, header []string) outcome {
	s.t.Helper()
	s.start(strings.TrimPrefix(methodPath(m), "raftchat.v1."), request, withToken(header[1]))
	r := s.receive()
	response := newMessage(s.t, m.Output())
	if f := r.GetFailure(); f != nil {
		return outcome{code: connect.Code(f.Code).String(), reason: f.Reason, message: f.Message}
	}
	assert.NoError(s.t, proto.Unmarshal(r.GetResponse(), response))
	return outcome{response: response, index: r.Index}
}

// callHTTP calls methods with a POST of JSON or of binary messages.
func (h *testHost) callHTTP(c *http.Client, contentType string,
	marshal func(proto.Message) ([]byte, error), unmarshal func([]byte, proto.Message) error) callFunc {
	return func(m protoreflect.MethodDescriptor, request proto.Message, header []string) (o outcome) {
		h.t.Helper()
		data, err := marshal(request)
		assert.NoError(h.t, err)
		header = append([]string{"Content-Type", contentType}, header...)
		res := h.do(c, http.MethodPost, h.url(methodPath(m)), bytes.NewReader(data), header...)
		body := readAll(h.t, res.Body)
		if res.StatusCode != http.StatusOK {
			return decodeError(h.t, body)
		}

		o.response = newMessage(h.t, m.Output())
		if err := unmarshal([]byte(body), o.response); err != nil {
			h.t.Fatalf("%s: %q: %v", m.FullName(), body, err)
		}
		o.index, _ = strconv.ParseUint(res.Header.Get("Chat-Index"), 10, 64) // 0 is wrong
		return o
	}
}

// decodeError decodes the JSON object of an error.
func decodeError(t *testing.T, body string) outcome {
	t.Helper()
	var e struct {
		Code, Message string
		Details       []struct{ Debug struct{ Reason string } }
	}
	if err := json.Unmarshal([]byte(body), &e); err != nil {
		t.Fatalf("%q: %v", body, err)
	}
	o := outcome{code: e.Code, message: e.Message}
	for _, d := range e.Details {
		o.reason += d.Debug.Reason
	}
	return o
}

// requests returns a valid request for each method with one response, in an
// order that makes them succeed. Rooms and messages of earlier requests have
// the ID room and the number 1.
func requests(room string) []proto.Message {
	id := func() string { return ulid.Make().String() }
	toRoom := &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}
	return []proto.Message{
		&chatpb.RegisterRequest{OperationId: id(), Name: "bob", Password: password},
		&chatpb.LoginRequest{Name: "bob", Password: password},
		&chatpb.ChangePasswordRequest{OperationId: id(), OldPassword: password, NewPassword: password + "!"},
		&chatpb.ListAccountsRequest{Pattern: "bob"},
		&chatpb.GetStatusRequest{},
		&chatpb.GetSettingsRequest{},
		&chatpb.CreateGuestRequest{}, // is rejected, because each guest would have another name
		&chatpb.OpenDirectRoomRequest{OperationId: id(), Name: "bob"},
		&chatpb.CreateRoomRequest{OperationId: id(), Name: "kitchen"},
		&chatpb.GetRoomRequest{RoomId: room},
		&chatpb.UpdateRoomRequest{OperationId: id(), RoomId: room, Topic: proto.String("Cake")},
		&chatpb.JoinRoomRequest{OperationId: id(), Room: &chatpb.JoinRoomRequest_Name{Name: "lobby"}},
		&chatpb.SetRoleRequest{OperationId: id(), RoomId: room, User: "bob", Role: chatpb.MemberRole_MEMBER_ROLE_INVITED},
		&chatpb.RestrictRequest{OperationId: id(), RoomId: room, User: "bob", Kind: chatpb.RestrictionKind_RESTRICTION_KIND_MUTE},
		&chatpb.ListRestrictionsRequest{RoomId: room},
		&chatpb.ListRoomsRequest{},
		&chatpb.PreviewChangeRequest{Change: &chatpb.PreviewChangeRequest_LeaveRoom{LeaveRoom: &chatpb.LeaveRoomRequest{RoomId: room}}},
		&chatpb.GetOperationRequest{Id: id()},
		&chatpb.CancelOperationRequest{Id: id()},
		&chatpb.SearchRoomsRequest{Pattern: "lobby"},
		&chatpb.ListMembersRequest{RoomId: room},
		&chatpb.SendRequest{OperationId: id(), Target: toRoom, Text: "Grüße <b>&amp;</b> \u2028\n🙂"},
		&chatpb.ListMessagesRequest{Target: toRoom},
		&chatpb.BatchGetMessagesRequest{RoomId: room, Seqs: []uint64{1}},
		&chatpb.UpdateMessageRequest{OperationId: id(), RoomId: room, Seq: 1, Text: "hello"},
		// fails, because the caller is not a bot
		&chatpb.AppendMessageRequest{RoomId: room, Seq: 1, Text: "hello"},
		&chatpb.StopMessageRequest{RoomId: room, Seq: 1},
		&chatpb.ReactRequest{OperationId: id(), RoomId: room, Seq: 1, Key: "👍"},
		&chatpb.ListReactionsRequest{RoomId: room, Seq: 1},
		&chatpb.PinMessageRequest{OperationId: id(), RoomId: room, Seq: 1},
		&chatpb.SaveMessageRequest{OperationId: id(), RoomId: room, Seq: 1},
		&chatpb.ReportMessageRequest{OperationId: id(), RoomId: room, Seq: 1, Reason: "spam"},
		&chatpb.ListSavedMessagesRequest{},
		&chatpb.SearchMessagesRequest{Sender: "alice"},
		&chatpb.BatchGetFileURLsRequest{Uris: []string{"chat-file:none"}},
		&chatpb.ExportAccountRequest{},
		&chatpb.ListThreadsRequest{RoomId: room},
		&chatpb.UpdateNotificationSettingsRequest{OperationId: id(), RoomId: room, NotificationSettings: &chatpb.NotificationSettings{Favorite: true}},
		&chatpb.ArchiveRoomRequest{OperationId: id(), RoomId: room, Restore: true},
		&chatpb.GetUnreadCountRequest{},
		&chatpb.UpdateAccountRequest{OperationId: id(), DisplayName: new("Alice")},
		&chatpb.GetOwnAccountRequest{},
		&chatpb.BatchGetAccountsRequest{Names: []string{"bob"}},
		&chatpb.BatchGetPresencesRequest{Users: []string{"bob"}},
		&chatpb.SendSignalRequest{Target: &chatpb.Target{To: &chatpb.Target_RoomId{RoomId: room}}, Name: "typing"},
		&chatpb.BlockAccountRequest{OperationId: id(), User: "bob"},
		&chatpb.ListBlockedAccountsRequest{},
		&chatpb.UpdateSessionRequest{OperationId: id(), Label: new("phone")},
		&chatpb.ListSessionsRequest{},
		&chatpb.MarkReadRequest{OperationId: id(), RoomId: room, Seq: 1},
		&chatpb.HideMessagesRequest{OperationId: id(), RoomId: room, Seqs: []uint64{1}},
		&chatpb.DeleteMessagesRequest{OperationId: id(), RoomId: room, Seqs: []uint64{1}},
		&chatpb.LeaveRoomRequest{OperationId: id(), RoomId: room},
		// fails, because the caller has left
		&chatpb.DeleteRoomRequest{OperationId: id(), RoomId: room},
		&chatpb.LogoutRequest{OperationId: id()},
		&chatpb.DeleteAccountRequest{OperationId: id(), Password: password},
	}
}

// unaryMethods returns the methods of raftchat.v1 with one response, by the
// names of their requests.
func unaryMethods() map[protoreflect.FullName]protoreflect.MethodDescriptor {
	methods := map[protoreflect.FullName]protoreflect.MethodDescriptor{}
	protoregistry.GlobalFiles.RangeFilesByPackage("raftchat.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			for j := range f.Services().Get(i).Methods().Len() {
				if m := f.Services().Get(i).Methods().Get(j); !m.IsStreamingServer() && !m.IsStreamingClient() {
					methods[m.Input().FullName()] = m
				}
			}
		}
		return true
	})
	return methods
}

// omitVariable removes the fields that differ between two calls with the same
// operation ID.
func omitVariable(m proto.Message) {
	switch m := m.(type) {
	case *chatpb.LoginResponse:
		m.Token = ""
		m.ServerTime = nil
		m.Account.LoginTime = nil
	case *chatpb.SendResponse:
		m.Receipt.Duplicate = false
	case *chatpb.GetStatusResponse:
		m.AppliedIndex = 0
		m.Servers = nil // see TestHandler_NoServers
		m.ServerTime = nil
	case *chatpb.ListAccountsResponse:
		for _, a := range m.Accounts {
			a.LoginTime = nil
		}
	}
}

// TestHandler_NoServers: only the clients of the gRPC server learn the
// addresses of the nodes.
func TestHandler_NoServers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		alice := h.login("alice")
		countServers := func(call callFunc) int {
			result := call(unaryMethods()["raftchat.v1.GetStatusRequest"], &chatpb.GetStatusRequest{}, alice)
			return len(result.response.(*chatpb.GetStatusResponse).Servers)
		}

		assert.Equal(t, 1, countServers(h.callGRPC(h.dialGRPC(h.nodes[0].addr))))
		assert.Zero(t, countServers(h.callGRPC(h.dialGRPC(h.nodes[0].httpAddr))))
		assert.Zero(t, countServers(h.callHTTP(h.newHTTPClient(1), "application/proto", proto.Marshal, proto.Unmarshal)))
		assert.Zero(t, countServers(h.openSocket().call))
	})
}

// TestHandler_Methods calls all methods over HTTP, with valid and with empty
// requests. The results and the errors must be those of the grpc.Server.
func TestHandler_Methods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		n := h.nodes[0]
		toJSON := func(m proto.Message) ([]byte, error) { return protojson.Marshal(m) }
		fromJSON := func(b []byte, m proto.Message) error { return protojson.Unmarshal(b, m) }
		want := h.callGRPC(h.dialGRPC(n.addr))
		ways := map[string]callFunc{
			"JSON":           h.callHTTP(h.newHTTPClient(1), "application/json; charset=UTF-8", toJSON, fromJSON),
			"JSON, HTTP/2":   h.callHTTP(h.newHTTPClient(2), "application/json", toJSON, fromJSON),
			"binary":         h.callHTTP(h.newHTTPClient(1), "application/proto", proto.Marshal, proto.Unmarshal),
			"gRPC over HTTP": h.callGRPC(h.dialGRPC(n.httpAddr)),
			"socket":         h.openSocket().call,
		}

		methods := unaryMethods()
		alice := h.login("alice")
		created := want(methods["raftchat.v1.CreateRoomRequest"], &chatpb.CreateRoomRequest{Name: "lobby"}, alice)
		leavers := 0

		for _, request := range requests(created.response.(*chatpb.CreateRoomResponse).Room.Id) {
			m := methods[request.ProtoReflect().Descriptor().FullName()]
			delete(methods, m.Input().FullName())

			header := func() []string { return alice }
			// these end the session of the caller
			if m.Name() == "Logout" || m.Name() == "DeleteAccount" {
				header = func() []string {
					leavers++
					return h.login(fmt.Sprint("leaver", leavers))
				}
			}
			if m.Name() == "ChangePassword" { // retries have the old token, and get the same new one
				changer := h.login("changer")
				header = func() []string { return changer }
			}

			for _, r := range []proto.Message{newMessage(t, m.Input()), request} {
				reference := want(m, r, header())
				mayFail := r != request || m.Name() == "DeleteRoom" || m.Name() == "CreateGuest" || m.Name() == "AppendMessage"
				if reference.response == nil && !mayFail {
					t.Errorf("%s over gRPC: %v", m.Name(), reference)
				}

				for name, call := range ways {
					got := call(m, r, header())
					if got.index < reference.index || (got.index == 0) != (reference.index == 0) {
						t.Errorf("%s, %s: chat-index is %d, after %d over gRPC", m.Name(), name, got.index, reference.index)
					}
					if reference.response != nil && got.response != nil {
						omitVariable(reference.response)
						omitVariable(got.response)
					}
					if got.String() != reference.String() && !proto.Equal(got.response, reference.response) {
						t.Errorf("%s, %s: got %v, and over gRPC %v", m.Name(), name, got, reference)
					}
				}
			}
		}

		for name := range methods {
			t.Errorf("no call with %s", name)
		}
	})
}

// registrar records the paths of all methods.
type registrar struct{ paths []string }

func (r *registrar) RegisterService(d *grpc.ServiceDesc, _ any) {
	for _, m := range d.Methods {
		r.paths = append(r.paths, d.ServiceName+"/"+m.MethodName)
	}
	for _, m := range d.Streams {
		r.paths = append(r.paths, d.ServiceName+"/"+m.StreamName)
	}
}

// TestHandler_ClientAddress: the rate limits of a client behind a proxy are
// those of the address that the proxy has seen.
func TestHandler_ClientAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{chat: func(o *chat.Options) {
			o.Limits.RegistrationsPerHour = 1
			o.TrustedProxies = []string{"127.0.0.1"}
		}})
		register := func(name, addr string) string {
			_, body := h.post("AccountService/Register", fmt.Sprintf(`{"name":%q,"password":%q}`, name, password), "X-Forwarded-For", addr)
			return body
		}

		for name, addr := range map[string]string{"alice": "198.51.100.1", "bob": "198.51.100.2"} {
			if body := register(name, addr); !strings.Contains(body, name) {
				t.Error(body)
			}
		}
		if body := register("carol", "198.51.100.1"); !strings.Contains(body, "RATE_LIMITED") || !strings.Contains(body, "retry in 1h0m0s") {
			t.Error(body)
		}
	})
}

// TestHandler_Mistakes makes calls that the handler rejects. The errors must
// say what to do instead. The services for other nodes do not exist.
func TestHandler_Mistakes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		peers := &registrar{}
		h.nodes[0].RegisterPeers(peers)
		if len(peers.paths) == 0 {
			t.Fatal("no methods for other nodes")
		}

		type call struct {
			method, path, contentType, body string
			status                          int
			want                            string
		}
		calls := []call{
			{"GET", "raftchat.v1.AccountService/Login", "", "", 405, "call this method with POST, the header Content-Type: application/json and a JSON object"},
			{"GET", "raftchat.v1.ClusterService/GetStatus?connect=v1&encoding=json&message=%7B%7D", "", "", 405, "call this method with POST"},
			{"POST", "raftchat.v1.AccountService/Login", "application/x-www-form-urlencoded", "{}", 415, "application/json"},
			{"POST", "raftchat.v1.AccountService/Login", "", "{}", 415, "application/json"},
			{"POST", "raftchat.v1.AccountService/Login", "application/json", `{"name`, 400, "request cannot be decoded"},
			{"POST", "raftchat.v1.AccountService/Login", "application/json", `{"name":1}`, 400, "request cannot be decoded"},
			{"POST", "raftchat.v1.AccountService/Login", "application/json", "", 401, "wrong name or password"},
			{"POST", "raftchat.v1.RoomService/CreateRoom", "application/json", `{"kind":"PRIVATE"}`, 400, `"PRIVATE"`},
			{"POST", "raftchat.v1.RoomService/CreateRoom", "application/json", `{"private":true}`, 400, `"private"`},
			{"POST", "raftchat.v1.RoomService/CreateRoom", "application/json", `{"rules":{"invite":"OWNER"}}`, 400, `"OWNER"`},
			{"POST", "raftchat.v1.AccountService/LogIn", "application/json", "{}", 404, "GET /openapi.yaml"},
			{"POST", "raftchat.v1.EventService/Subscribe", "application/json", "{}", 415, "GET /events"},
			{"POST", "raftchat.v1.EventService/Connect", "application/connect+json", "{}", 404, "EventService.Connect and FileService.UploadFile require gRPC"},
			{"POST", "events", "application/json", "{}", 404, "GET /events"},
			{"GET", "nothing", "", "", 404, "GET /events"},
			{"GET", "events", "", "", 401, "not logged in"},
		}
		for _, p := range peers.paths {
			calls = append(calls, call{"POST", p, "application/grpc", "", 404, "does not exist"})
		}

		for _, c := range calls {
			res := h.do(h.newHTTPClient(1), c.method, h.url(c.path), strings.NewReader(c.body), "Content-Type", c.contentType)
			body := readAll(t, res.Body)
			if got := decodeError(t, body); res.StatusCode != c.status || !strings.Contains(got.message, c.want) {
				t.Errorf("%s %s, %s: got %d %s, want %d %s", c.method, c.path, c.contentType, res.StatusCode, body, c.status, c.want)
			}
			if c.status == 400 && !strings.Contains(body, `"INVALID"`) {
				t.Errorf("%s %s: no reason in %s", c.method, c.path, body)
			}
		}
	})
}

// TestHandler_Files gets the files of the handler.
func TestHandler_Files(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := startHost(t, testOptions{})
		c := h.newHTTPClient(1)

		script := h.do(c, "GET", h.url("client.js"), nil)
		text := readAll(t, script.Body)
		if !strings.HasPrefix(script.Header.Get("Content-Type"), "text/javascript") || !strings.Contains(text, "export{") {
			t.Errorf("client.js is %s %.100s", script.Header.Get("Content-Type"), text)
		}
		if again := h.do(c, "GET", h.url("client.js"), nil, "If-None-Match", script.Header.Get("ETag")); again.StatusCode != http.StatusNotModified {
			t.Errorf("client.js with its ETag: %s", again.Status)
		}

		for file, want := range map[string]bool{"client.js": false, "admin.js": true} {
			if got := strings.Contains(readAll(t, h.do(c, "GET", h.url(file), nil).Body), "createAdminClient"); got != want {
				t.Errorf("%s has the client for operators: got %t, want %t", file, got, want)
			}
		}

		description := readAll(t, h.do(c, "GET", h.url("openapi.yaml?x"), nil).Body)
		if !strings.HasPrefix(description, "basePath: \"/chat\"\n") {
			t.Errorf("openapi.yaml begins with %.100q", description)
		}
		for _, m := range unaryMethods() {
			if !strings.Contains(description, "\n  /"+methodPath(m)+":\n") {
				t.Errorf("openapi.yaml has no %s", m.FullName())
			}
		}
	})
}
