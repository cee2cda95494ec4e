package handler

import (
	"context"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

func TestCleanRequest(t *testing.T) {
	requests := func(label, text string) []proto.Message {
		files := func() []*chatpb.Attachment { return []*chatpb.Attachment{{Name: label, MediaType: label}} }
		return []proto.Message{
			&chatpb.SendRequest{Text: text, Attachments: files(), Data: "\x00", Choices: []string{label}},
			&chatpb.SendRequest{Text: "\r", Stream: true},
			&chatpb.AppendMessageRequest{Text: "\r", Choices: []string{label}},
			&adminpb.AppendPostRequest{Append: &chatpb.AppendMessageRequest{Choices: []string{label}}},
			&adminpb.AppendPostRequest{},
			&chatpb.UpdateMessageRequest{Text: text, Attachments: files()},
			&chatpb.ReactRequest{Key: label},
			&chatpb.ReportMessageRequest{Reason: text},
			&chatpb.CreateRoomRequest{DisplayName: label, Topic: label},
			&chatpb.UpdateRoomRequest{DisplayName: new(label), Topic: new(label)},
			&chatpb.UpdateRoomRequest{},
			&chatpb.CreateGuestRequest{DisplayName: label},
			&chatpb.UpdateAccountRequest{DisplayName: new(label)},
			&chatpb.UpdateSessionRequest{Label: new(label)},
			&adminpb.EnsureRoomRequest{DisplayName: new(label)},
			&adminpb.PostRequest{Message: &chatpb.SendRequest{Text: text}},
			&adminpb.PostRequest{},
			&adminpb.CreateTokenRequest{Label: label},
			&adminpb.ResolveReportRequest{Resolution: text},
		}
	}

	want := requests("Ida", "a\nb")
	for i, req := range requests("I\u202eda\n\x1b[2J\x00", "a\r\n\x1b[1mb") {
		cleanRequest(req)
		if !proto.Equal(req, want[i]) {
			t.Errorf("%T: got %v, want %v", req, req, want[i])
		}
	}
}

// TestSend_PastedText: harmless parts do not reject a message. The application
// sees the text that is stored, and a retry is recognized.
func TestSend_PastedText(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	room := h.createLobby(alice)
	ctx := alice.withToken(t.Context())

	const want = "build FAILED\nask @9½"
	h.Service.options.Authorizer = func(_ context.Context, a Action) error {
		if r, ok := a.Request.(*chatpb.SendRequest); ok && r.Text != want {
			t.Errorf("the Authorizer sees %q", r.Text)
		}
		return nil
	}
	h.Service.options.BeforeCommit = func(_ context.Context, _ Action, draft *chatpb.SendRequest) error {
		draft.Text += "\r\n"
		return nil
	}

	messages := chatpb.NewMessageServiceClient(h.conn)
	send := newSendRequest(room, "build \x1b[31mFAI\x00LED\x1b[0m\r\nask @9½")
	send.Mentions = []string{"9½", "", "noon…", strings.Repeat("さ", 30), "Alice"}
	for range 2 {
		if resp, err := messages.Send(ctx, send); err != nil || resp.Receipt.Seq != 1 {
			t.Fatalf("got %v, %v, want message 1", resp, err)
		}
	}

	list, err := messages.ListMessages(ctx, &chatpb.ListMessagesRequest{Target: send.Target})
	assert.NoError(t, err)
	if m := list.Messages[0]; m.Text != want+"\n" || len(m.Mentions) != 1 {
		t.Errorf("got %v", m)
	}
}

// TestReact_Limits: the limit of a key does not count variation selectors, and
// the state accepts every key of the application that is within that limit.
func TestReact_Limits(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	room := h.createLobby(alice)
	h.mustPropose(alice.Actor, &state.SendMessage{Target: state.ToRoom(room), Text: "hello"})
	application := chatpb.NewMessageServiceClient(h.joinAsApplication(room))

	for key, ok := range map[string]bool{
		strings.Repeat("x", 32):             true,
		strings.Repeat("©", 16):             true,
		strings.Repeat("x", 33):             false,
		strings.Repeat("\ufe0f", 100) + "x": false,
		"\u200b":                            false,
		"\u3164":                            false,
	} {
		req := &chatpb.ReactRequest{RoomId: formatRoomID(room), Seq: 1, Key: key}
		_, err := application.React(t.Context(), req)
		if ok {
			wantStatus(t, key, err, codes.OK, "")
		} else {
			wantStatus(t, key, err, codes.InvalidArgument, "INVALID")
		}
	}
}
