package handler

import (
	"errors"
	"strings"
	"testing"

	"go.uber.org/zap"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// Clients fill in only the operation ID at the top level of a request. With an
// ID that is only nested, their retries would apply a change twice.
func TestSchema_OperationIDAtTopLevel(t *testing.T) {
	for _, name := range []protoreflect.FullName{"raftchat.v1", "raftchat.admin.v1"} {
		protoregistry.GlobalFiles.RangeFilesByPackage(name, func(f protoreflect.FileDescriptor) bool {
			for i := range f.Services().Len() {
				methods := f.Services().Get(i).Methods()
				for j := range methods.Len() {
					m := methods.Get(j) // a client stream and a preview carry whole requests
					if !m.IsStreamingClient() && m.Name() != "PreviewChange" && m.Input().Fields().ByName("operation_id") == nil && hasOperationID(m.Input()) {
						t.Errorf("%s has only a nested operation_id", m.Input().FullName())
					}
				}
			}
			return true
		})
	}
}

func hasOperationID(m protoreflect.MessageDescriptor) bool {
	for i := range m.Fields().Len() {
		if f := m.Fields().Get(i); f.Name() == "operation_id" || (f.Message() != nil && hasOperationID(f.Message())) {
			return true
		}
	}
	return false
}

func TestPost_OperationID(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	room := h.createLobby(h.newUser("alice"))
	host := hostService{Service: h.Service}
	post := &adminpb.PostRequest{OperationId: newOperationID(), Message: newSendRequest(room, "a")}
	post.Message.OperationId = ""
	edit := &adminpb.UpdatePostRequest{
		OperationId: newOperationID(),
		Update:      &chatpb.UpdateMessageRequest{RoomId: formatRoomID(room), Seq: 1, Text: "b", Revision: new(uint32(0))},
	}

	for attempt := range 2 {
		if r, err := host.Post(t.Context(), post); err != nil || r.Receipt.Seq != 1 {
			t.Fatalf("post %d: got %v, %v, want message 1", attempt, r, err)
		}
		if _, err := host.UpdatePost(t.Context(), edit); err != nil {
			t.Fatalf("edit %d: %v", attempt, err)
		}
	}

	post.Message.OperationId = newOperationID()
	edit.Update.OperationId = newOperationID()
	_, postErr := host.Post(t.Context(), post)
	_, editErr := host.UpdatePost(t.Context(), edit)
	for _, err := range []error{postErr, editErr} {
		if !errors.Is(err, chaterr.ErrInvalid) || !strings.Contains(err.Error(), "top level") {
			t.Errorf("a nested ID: got %v", err)
		}
	}
}
