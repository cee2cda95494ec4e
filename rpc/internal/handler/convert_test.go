package handler

import (
	"reflect"
	"slices"
	"testing"

	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/state"
	"example.com/chat/rpc/chatpb"
)

// newFilled returns a struct in which no field is zero.
func newFilled[T any](t *testing.T) (x T) {
	t.Helper()
	fillValue(t, reflect.ValueOf(&x).Elem())
	return x
}

func fillValue(t *testing.T, v reflect.Value) {
	t.Helper()
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Field(i).CanSet() {
				fillValue(t, v.Field(i))
			}
		}
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fillValue(t, v.Elem())
	case reflect.Interface: // the test fills it
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fillValue(t, v.Index(0))
	case reflect.String:
		v.SetString("x")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int64:
		v.SetInt(1000)
	case reflect.Int32:
		v.SetInt(int64(state.RoleMember))
	case reflect.Uint64, reflect.Uint32, reflect.Uint8:
		v.SetUint(1)
	default:
		t.Fatalf("do not know how to fill a %v", v.Type())
	}
}

func newFilledEvent(t *testing.T, kind state.Kind) state.Event {
	t.Helper()
	e := newFilled[state.Event](t)
	e.Kind = kind
	switch kind {
	case state.MessageSent:
		e.Object = newFilled[state.Message](t)
	case state.MessageChanged:
		e.Object = newFilled[state.ChangedMessage](t)
	case state.MemberChanged:
		e.Object = newFilled[state.Member](t)
	case state.RoomChanged:
		room := newFilled[state.Room](t)
		room.LastSeq = 3 // so that Unread is not zero
		e.Object = room
	case state.SettingsChanged:
		e.Object = newFilled[*state.NotificationSettings](t)
	case state.ArchiveChanged:
		e.Object = true
	case state.RestrictionChanged:
		e.Object = newFilled[state.Restriction](t)
	case state.AccountChanged:
		e.Object = newFilled[state.Account](t)
	case state.MessageReported:
		e.Object = newFilled[state.Report](t)
	}
	return e
}

// fieldsFromView are added after the conversion; see TestProfiles.
var fieldsFromView = []protoreflect.Name{"sender_profile", "mention_profiles", "quoted_message", "thread_reply"}

// unsetFields lists the fields of a message, and of the messages in it, that
// are not set. In a oneof, one set field is enough.
func unsetFields(m protoreflect.Message) (fields []string) {
	d := m.Descriptor().Fields()
	for i := range d.Len() {
		f := d.Get(i)
		switch {
		case f.ContainingOneof() != nil && m.WhichOneof(f.ContainingOneof()) != nil && !m.Has(f):
		case slices.Contains(fieldsFromView, f.Name()):
		case !m.Has(f):
			fields = append(fields, string(f.FullName()))
		case f.IsList() && f.Message() != nil:
			fields = append(fields, unsetFields(m.Get(f).List().Get(0).Message())...)
		case f.Message() != nil && f.Message().ParentFile().Package() == "raftchat.v1":
			fields = append(fields, unsetFields(m.Get(f).Message())...)
		}
	}
	return fields
}

// unusedFields lists the fields of a struct that do not affect the result of
// its conversion.
func unusedFields[T any](t *testing.T, full T, convert func(T) proto.Message) (fields []string) {
	t.Helper()
	v := reflect.ValueOf(&full).Elem()
	want := convert(full)
	for i := range v.NumField() {
		f := v.Field(i)
		if f.Kind() == reflect.Interface || !f.CanSet() {
			continue
		}

		old := reflect.ValueOf(f.Interface())
		f.SetZero()
		if proto.Equal(convert(full), want) {
			fields = append(fields, v.Type().Field(i).Name)
		}
		f.Set(old)
	}
	return fields
}

// checkConversion checks that a conversion uses all fields of T except
// wantUnused, and sets all fields of the message except wantUnset.
func checkConversion[T any](t *testing.T, full T, convert func(T) proto.Message, wantUnused []string, wantUnset ...string) {
	t.Helper()
	if got := unusedFields(t, full, convert); !slices.Equal(got, wantUnused) {
		t.Errorf("%T: the conversion ignores the fields %v, want %v", full, got, wantUnused)
	}
	if got := unsetFields(convert(full).ProtoReflect()); !slices.Equal(got, wantUnset) {
		t.Errorf("%T: the conversion does not set the fields %v, want %v", full, got, wantUnset)
	}
}

// TestConversions_Complete: conversions use all fields of the state and set all
// fields of the API, except the fields that are named here.
func TestConversions_Complete(t *testing.T) {
	checkConversion(t, newFilled[state.Account](t), func(a state.Account) proto.Message { return toOwnAccount(a) },
		[]string{"ID", "PasswordHash", "PasswordVersion", "Disabled", "HostBot", "HostSession"},
		"raftchat.v1.Account.name_is_id") // see markID
	checkConversion(t, newFilled[state.Message](t), func(m state.Message) proto.Message { return toMessage(m) },
		[]string{"Position", "SenderID", "MentionIDs"})
	room := newFilled[state.Room](t)
	room.LastSeq = 3 // so that Unread is not zero
	checkConversion(t, room, func(r state.Room) proto.Message { return toRoom(r) }, nil)
	checkConversion(t, newFilled[state.Report](t), func(r state.Report) proto.Message { return toReport(r) }, nil)

	for kind, private := range map[state.Kind][]string{
		state.MessageSent:     {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.MessageChanged:  {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.MessageAppended: {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seqs", "Session"},
		state.MemberChanged:   {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.RoomChanged:     {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.MarkerMoved:     {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seqs", "Text", "Offset", "Session"},
		state.MessagesHidden:  {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seq", "Text", "Offset", "Session"},
		state.SettingsChanged: {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.AccountChanged:  {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.ArchiveChanged:  {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.BlocksChanged:   {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
		state.SavedChanged:    {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Room", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},

		state.RestrictionChanged: {"Position", "Restricted", "IsReadReceipt", "AccountOnly", "Imported", "Parent", "Account", "Name", "Seq", "Seqs", "Text", "Offset", "Session"},
	} {
		e := newFilledEvent(t, kind)
		unset := []string{"raftchat.v1.Event.room", "raftchat.v1.Event.user"}
		if kind == state.MemberChanged {
			unset = append([]string{"raftchat.v1.Member.read_seq"}, unset...)
		}
		if kind == state.AccountChanged {
			unset = append([]string{"raftchat.v1.Account.name_is_id"}, unset...)
		}
		checkConversion(t, e, func(e state.Event) proto.Message { return toEvent(&e, "cursor") }, private, unset...)
	}
}

// TestToEvent_EveryKind: every kind of event that clients or sinks may see has
// its own field in chatpb.Event.
func TestToEvent_EveryKind(t *testing.T) {
	kinds := (&chatpb.Event{}).ProtoReflect().Descriptor().Oneofs().ByName("kind")
	seen := map[protoreflect.Name]bool{}
	for kind := state.MessageSent; kind <= state.EventsSkipped; kind++ {
		if kind == state.SessionEnded {
			continue
		}
		e := newFilledEvent(t, kind)
		f := toEvent(&e, "cursor").ProtoReflect().WhichOneof(kinds)
		if f == nil || seen[f.Name()] {
			t.Fatalf("kind %d becomes %v", kind, f)
		}
		seen[f.Name()] = true
	}

	if len(seen) != kinds.Fields().Len() {
		t.Errorf("toEvent supports %d kinds, the schema has %d", len(seen), kinds.Fields().Len())
	}
}

// TestGetStatus_Servers: only a caller with a session gets the list of servers.
func TestGetStatus_Servers(t *testing.T) {
	h := newTestHost(t, zap.NewNop())
	alice := h.newUser("alice")
	c := chatpb.NewClusterServiceClient(h.conn)
	if resp, err := c.GetStatus(alice.withToken(t.Context()), &chatpb.GetStatusRequest{}); err != nil || len(resp.Servers) != 1 {
		t.Errorf("with a session: %v, %v", resp, err)
	}
	if resp, err := c.GetStatus(t.Context(), &chatpb.GetStatusRequest{}); err != nil || resp.NodeId == "" || resp.Servers != nil {
		t.Errorf("without a session: %v, %v", resp, err)
	}
}
