package state

import (
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/fsm/fsmpb"
)

// releasedLevel is the highest level that was released, and releasedFields are the fields that its binaries know in
// the payloads of commands. Both grow with each release that has a new level.
const releasedLevel = 2

var releasedFields = strings.Fields(`
	FormCluster.cluster_id
	RegisterAccount.name RegisterAccount.password_hash
	ChangePassword.password_hash ChangePassword.password_version
	DeleteAccount.password_version
	CreateSession.account CreateSession.token_hash CreateSession.password_version
	RevokeSession.all
	OpenDirectRoom.name
	CreateRoom.name
	JoinRoom.room
	LeaveRoom.room
	SendMessage.room SendMessage.name SendMessage.text
	HideMessages.room HideMessages.seqs
	MarkRead.room MarkRead.seq
	RaiseLevel.level
	VerifyState.index VerifyState.hash
`)

// TestCommandKinds_NewFieldHasLevel: a field that was added to a command after its release has a level of its own in
// commandKinds. Without it, a node would propose the field to nodes that do not know it, and they would stop.
func TestCommandKinds_NewFieldHasLevel(t *testing.T) {
	for kind, k := range commandKinds {
		if k.level > releasedLevel {
			continue
		}
		checked := map[protoreflect.FullName]bool{}
		var check func(protoreflect.MessageDescriptor)
		check = func(m protoreflect.MessageDescriptor) {
			if checked[m.FullName()] {
				return
			}
			checked[m.FullName()] = true
			for i := range m.Fields().Len() {
				f := m.Fields().Get(i)
				short := strings.TrimPrefix(string(f.FullName()), "chat.fsm.v1.")
				if isNew := !slices.Contains(releasedFields, short); isNew != (k.fields[f.FullName()] > releasedLevel) {
					t.Errorf("%v: the field %s has level %d in commandKinds; new since level %d: %v", kind, f.FullName(), k.fields[f.FullName()], releasedLevel, isNew)
				}
				if f.Message() != nil && k.fields[f.FullName()] <= releasedLevel { // a new field also covers the fields in it
					check(f.Message())
				}
			}
		}
		check(k.payload.ProtoReflect().Descriptor())
	}
}

// TestRequiredLevel: a command needs the level of the newest field that it uses, not of all fields that it has.
func TestRequiredLevel(t *testing.T) {
	k := commandKinds[fsmpb.Kind_KIND_HIDE_MESSAGES]
	k.fields = map[protoreflect.FullName]uint32{"chat.fsm.v1.HideMessages.seqs": 99}
	t.Cleanup(func() { k.fields = nil })
	if got := CurrentLevel(); got != 99 {
		t.Errorf("this binary supports level %d, and its newest field has level 99", got)
	}
	for name, tt := range map[string]struct {
		payload proto.Message
		want    uint32
	}{
		"a command of level 1":    {&SendMessage{Text: "x"}, 1},
		"a command of level 2":    {&MarkState{}, 2},
		"a new field, not set":    {&HideMessages{Room: 1}, 1},
		"a new field that is set": {&HideMessages{Room: 1, Seqs: []uint64{1}}, 99},
	} {
		c, err := NewCommand(Actor{}, nil, tt.payload)
		if err != nil {
			t.Fatal(err)
		}
		if got := RequiredLevel(c, 0); got != tt.want {
			t.Errorf("%s: needs level %d, want %d", name, got, tt.want)
		}
	}
	if got := RequiredLevel(&Command{Kind: 999}, 0); got != 0 {
		t.Errorf("an unknown command needs level %d, want 0", got)
	}
}

// TestUnknownFields_Nested: a field that only a newer version knows is found in a message inside a payload as well.
func TestUnknownFields_Nested(t *testing.T) {
	payload := new(fsmpb.Operation) // any message that contains one
	k := &commandKind{payload: payload, messages: []protoreflect.FieldDescriptor{payload.ProtoReflect().Descriptor().Fields().ByName("result")}}
	for _, field := range [][]byte{nil, unknownField} {
		result, err := proto.Marshal(&fsmpb.Result{Room: 1})
		if err != nil {
			t.Fatal(err)
		}
		p := &fsmpb.Operation{Result: new(Result)}
		if err := proto.Unmarshal(append(result, field...), p.Result); err != nil {
			t.Fatal(err)
		}
		if got := k.hasUnknownFields(p); got != (field != nil) {
			t.Errorf("with the field %x: unknown fields: %v", field, got)
		}
	}
}
