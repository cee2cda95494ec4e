package handler

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/known/emptypb"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// textRule says what guards a string that a user writes. The table in
// examples/docs/reference/hooks.md tells applications the same.
type textRule string

// Other users can get to see the strings with these rules.
const (
	inMessage     textRule = "needs the right to send, and passes BeforeCommit"
	inRoom        textRule = "needs the right to send, and passes the Authorizer"
	inOwnPlace    textRule = "is in the user's profile or new room, and passes the Authorizer"
	inReaction    textRule = "is one emoji, or on the message already"
	inRestriction textRule = "needs the role of a moderator, and passes the Authorizer"
	inFile        textRule = "appears only through the URI of an attachment or an avatar"
	inNewAccount  textRule = "is in the profile of a new account, which only a node without an Authenticator creates"
	notForPersons textRule = "is only for the application and bots"
)

// The strings with these rules are not shown to other users.
const (
	selectsObject textRule = "only selects something that exists"
	staysPrivate  textRule = "is for the user, the node or operators"
)

// textRules has each string and bytes field in the requests of the users' API,
// by message. Whatever a user sees of another user has arrived in one of them.
var textRules = map[textRule][]string{
	inMessage: {
		"SendRequest text data",
		"UpdateMessageRequest text data",
		"Attachment uri name media_type sha256 data thumbnail_uri",
	},
	inRoom: {
		"SendSignalRequest name data",
		"UpdateRoomRequest name display_name topic avatar_uri data",
	},
	inOwnPlace: {
		"CreateRoomRequest name display_name topic avatar_uri data",
		"UpdateAccountRequest display_name avatar_uri data",
	},
	inReaction:    {"ReactRequest key"},
	inRestriction: {"RestrictRequest reason"},
	inFile:        {"UploadFileRequest name media_type data"},
	inNewAccount:  {"RegisterRequest name", "CreateGuestRequest display_name"},
	notForPersons: {"SendRequest type choices", "AppendMessageRequest text choices"},
	selectsObject: {
		"BatchGetAccountsRequest names",
		"BatchGetFileURLsRequest uris",
		"BatchGetPresencesRequest users",
		"BlockAccountRequest user",
		"CancelOperationRequest id",
		"Consequences new_owner",
		"DeleteMessagesRequest user",
		"DownloadFileRequest uri",
		"GetOperationRequest id",
		"GetRoomRequest room_key",
		"JoinRoomRequest name",
		"ListAccountsRequest pattern",
		"ListMembersRequest pattern mention_texts",
		"ListRestrictionsRequest user",
		"LoginRequest name",
		"LogoutRequest session_id push_token",
		"OpenDirectRoomRequest name",
		"ReportMessageRequest sender",
		"RestrictRequest user",
		"SearchMessagesRequest words sender",
		"SearchRoomsRequest pattern",
		"SendRequest mentions",
		"SetRoleRequest user",
		"SubscribeRequest cursor presence_users",
		"Target user room_key",
		"UpdateMessageRequest mentions",
		"google.protobuf.FieldMask paths",
	},
	staysPrivate: {
		"ChangePasswordRequest old_password new_password",
		"DeleteAccountRequest password",
		"LoginRequest password",
		"RegisterRequest password",
		"ReportMessageRequest reason",
		"UpdateSessionRequest label push_token old_push_token",
	},
}

// idFields have the rule selectsObject in each request.
var idFields = []protoreflect.Name{"operation_id", "room_id", "page_token"}

// rulesByField returns textRules by names such as "SendRequest.text".
func rulesByField() map[string]textRule {
	rules := map[string]textRule{}
	for rule, lines := range textRules {
		for _, line := range lines {
			words := strings.Fields(line)
			for _, field := range words[1:] {
				rules[words[0]+"."+field] = rule
			}
		}
	}
	return rules
}

// textField is a string or bytes field in the request of a method.
type textField struct {
	method protoreflect.MethodDescriptor
	path   []protoreflect.FieldDescriptor // from the request to the field
}

func (f textField) name() string {
	return strings.TrimPrefix(string(f.path[len(f.path)-1].FullName()), "raftchat.v1.")
}

// set writes a text to the field of a request, or to its first element.
func (f textField) set(request proto.Message, text string) {
	m := request.ProtoReflect()
	for _, field := range f.path[:len(f.path)-1] {
		m = m.Mutable(field).List().Get(0).Message() // only attachments have nested texts
	}

	field := f.path[len(f.path)-1]
	value := protoreflect.ValueOfString(text)
	if field.Kind() == protoreflect.BytesKind {
		value = protoreflect.ValueOfBytes([]byte(text))
	}
	if field.IsList() {
		m.Mutable(field).List().Append(value)
	} else {
		m.Set(field, value)
	}
}

// findTextFields returns the fields of all methods of the users' API, without
// idFields.
func findTextFields() (found []textField) {
	var walk func(parent textField, m protoreflect.MessageDescriptor)
	walk = func(parent textField, m protoreflect.MessageDescriptor) {
		for i := range m.Fields().Len() {
			field := m.Fields().Get(i)
			child := textField{parent.method, append(slices.Clone(parent.path), field)}
			isText := field.Kind() == protoreflect.StringKind || field.Kind() == protoreflect.BytesKind
			if field.Message() != nil {
				walk(child, field.Message())
			} else if isText && !slices.Contains(idFields, field.Name()) {
				found = append(found, child)
			}
		}
	}

	protoregistry.GlobalFiles.RangeFilesByPackage("raftchat.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			methods := file.Services().Get(i).Methods()
			for j := range methods.Len() {
				walk(textField{method: methods.Get(j)}, methods.Get(j).Input())
			}
		}
		return true
	})
	return found
}

func TestTexts_HaveRules(t *testing.T) {
	rules := rulesByField()
	unused := maps.Clone(rules)
	for _, f := range findTextFields() {
		if rules[f.name()] == "" {
			t.Errorf("%s has no rule; guard it, and add it to textRules and to hooks.md", f.name())
		}
		delete(unused, f.name())
	}
	assert.Zero(t, len(unused), "these fields do not exist: %v", unused)
}

// TestTexts_FollowRules writes a text to each field that others see, as a member
// who is muted and as one who is not.
func TestTexts_FollowRules(t *testing.T) {
	const text = "phish-phish-phish-phish-phish-32" // also a valid name, URI and hash
	filter := func(request proto.Message) error {
		if strings.Contains(fmt.Sprint(request), text) {
			return newRejection("filtered")
		}
		return nil
	}

	rules := rulesByField()
	for _, f := range findTextFields() {
		rule := rules[f.name()]
		isChecked := slices.Contains([]textRule{inMessage, inRoom, inOwnPlace, inReaction, inRestriction, notForPersons}, rule)
		isPreview := f.method.Name() == "PreviewChange"              // it stores nothing
		if !isChecked || isPreview || f.method.IsStreamingClient() { // Connect shares its code with Send
			continue
		}

		t.Run(fmt.Sprint(f.method.Name(), " ", f.name()), func(t *testing.T) {
			h := newTestHost(t, zap.NewNop())
			alice := h.newUser("alice")
			eve := h.newUser("eve")
			room := h.createLobby(alice, eve, h.newUser("bob"))
			h.mustPropose(alice.Actor, &state.UpdateRoom{Room: room, Rules: &state.Rules{Update: state.RoleReader}})
			h.sendMessage(eve, room, "hello")

			write := func() error {
				request := newHarmlessRequest(f.method, formatRoomID(room))
				f.set(request, text)
				method := fmt.Sprintf("/%s/%s", f.method.Parent().FullName(), f.method.Name())
				return h.conn.Invoke(eve.withToken(t.Context()), method, request, &emptypb.Empty{})
			}
			setRole := func(role state.Role) {
				h.mustPropose(alice.Actor, &state.SetRole{Room: room, Name: "eve", Role: role})
			}

			switch rule {
			case inReaction:
				wantStatus(t, "a member", write(), codes.InvalidArgument, "INVALID")
				return
			case notForPersons:
				wantStatus(t, "a member", write(), codes.PermissionDenied, "NOT_ALLOWED")
				return
			case inMessage, inRoom:
				setRole(state.RoleReader)
				wantStatus(t, "a reader", write(), codes.PermissionDenied, "NOT_ALLOWED")
				setRole(state.RoleMember)
			case inRestriction:
				wantStatus(t, "a member", write(), codes.PermissionDenied, "NOT_ALLOWED")
				setRole(state.RoleModerator)
			}

			mute := &state.Restrict{Name: "eve", Kind: state.Mute}
			h.mustPropose(state.Actor{}, &state.AdminRestrict{Restrict: mute})
			wantStatus(t, "a muted user", write(), codes.PermissionDenied, "MUTED")
			mute.Lift = true
			h.mustPropose(state.Actor{}, &state.AdminRestrict{Restrict: mute})
			wantStatus(t, "a member", write(), codes.OK, "")

			if rule == inMessage {
				h.Service.options.BeforeCommit = func(_ context.Context, _ Action, d *chatpb.SendRequest) error { return filter(d) }
			} else {
				h.Service.options.Authorizer = func(_ context.Context, a Action) error { return filter(a.Request) }
			}
			assert.Contains(t, fmt.Sprint(write()), "filtered")
		})
	}
}

// newHarmlessRequest returns a valid request of a method, for a room and its
// first message.
func newHarmlessRequest(method protoreflect.MethodDescriptor, room string) proto.Message {
	files := []*chatpb.Attachment{{Uri: "https://files.example/1"}}
	return map[protoreflect.Name]proto.Message{
		"AppendMessage": &chatpb.AppendMessageRequest{RoomId: room, Seq: 1, Finish: true},
		"CreateRoom":    &chatpb.CreateRoomRequest{Name: "den"},
		"React":         &chatpb.ReactRequest{RoomId: room, Seq: 1},
		"Restrict":      &chatpb.RestrictRequest{RoomId: room, User: "bob", Kind: chatpb.RestrictionKind_RESTRICTION_KIND_MUTE},
		"Send":          &chatpb.SendRequest{Target: roomTarget(room), Text: "hi", Attachments: files},
		"SendSignal":    &chatpb.SendSignalRequest{Target: roomTarget(room), Name: "typing"},
		"UpdateAccount": &chatpb.UpdateAccountRequest{},
		"UpdateMessage": &chatpb.UpdateMessageRequest{RoomId: room, Seq: 1, Text: "hi", Attachments: files},
		"UpdateRoom":    &chatpb.UpdateRoomRequest{RoomId: room},
	}[method.Name()]
}
