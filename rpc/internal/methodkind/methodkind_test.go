package methodkind

import (
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"

	"example.com/chat/rpc/adminpb"
	"example.com/chat/rpc/chatpb"
)

// TestMethods_AreDeclared: each method declares its kind, and its request does
// not contradict the declaration.
func TestMethods_AreDeclared(t *testing.T) {
	methods := linkedMethods()
	assert.NotZero(t, len(methods))

	for _, m := range methods {
		kind := Of(fullName(m))
		hasOperationID := m.Input().Fields().ByName("operation_id") != nil
		switch {
		case kind == 0:
			t.Errorf("%s lacks the option method_kind; see method.proto", m.FullName())
		case hasOperationID && !kind.IsStored():
			t.Errorf("%s has an operation ID, so declare it as a change", m.FullName())
		case OfRequest(dynamicpb.NewMessage(m.Input())) != kind:
			t.Errorf("%s shares its request with a method of another kind", m.FullName())
		case m.Options().(*descriptorpb.MethodOptions).IdempotencyLevel != nil:
			t.Errorf("%s has an idempotency_level, with which Connect allows GET, also from other sites", m.FullName())
		}
	}
}

func TestOf(t *testing.T) {
	type facts struct{ isRead, isLong, isSignal, isStored bool }
	for method, want := range map[string]facts{
		chatpb.RoomService_GetRoom_FullMethodName:           {isRead: true},
		chatpb.MessageService_SearchMessages_FullMethodName: {isRead: true, isLong: true},
		chatpb.AccountService_Login_FullMethodName:          {isStored: true},
		chatpb.EventService_SendSignal_FullMethodName:       {isSignal: true},
		adminpb.HostService_ImportMessages_FullMethodName:   {isLong: true, isStored: true},
		"/raftchat.v1.RoomService/FindOrCreateRoom":         {isStored: true},
	} {
		k := Of(method)
		assert.Equal(t, want, facts{k.IsRead(), k.IsLong(), k.IsSignal(), k.IsStored()}, method)
	}
}
