package fsmpb

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/dev/randomized"
)

// generatedTypes are the types with generated code, as listed in
// .buf/buf.gen.yaml, and the types of their fields.
var generatedTypes = []proto.Message{
	new(Account), new(Room), new(Member), new(Message), new(Operation), new(Result), new(Command), new(Entry), new(SinkEvents),
}

// randomMessage sets the fields of a message to random values, most of them
// limits of their type.
func randomMessage(r *rand.Rand, m protoreflect.Message) {
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		switch {
		case r.IntN(4) == 0:
		case f.IsList():
			list := m.Mutable(f).List()
			for range r.IntN(4) {
				if f.Message() != nil {
					randomMessage(r, list.AppendMutable().Message())
				} else {
					list.Append(randomValue(r, f))
				}
			}
		case f.Message() != nil:
			randomMessage(r, m.Mutable(f).Message())
		default:
			m.Set(f, randomValue(r, f))
		}
	}

	if r.IntN(20) == 0 {
		m.SetUnknown(protowire.AppendVarint(protowire.AppendTag(nil, 1000, protowire.VarintType), 1))
	}
}

func randomValue(r *rand.Rand, f protoreflect.FieldDescriptor) protoreflect.Value {
	n := []uint64{0, 1, 127, 128, 1 << 14, math.MaxInt32, math.MaxUint32, math.MaxInt64, math.MaxUint64, r.Uint64()}[r.IntN(10)]
	b := bytes.Repeat([]byte{'x'}, []int{0, 1, 16, 127, 128, 200, 20_000}[r.IntN(7)])

	switch f.Kind() {
	case protoreflect.BoolKind:
		return protoreflect.ValueOfBool(n%2 == 1)
	case protoreflect.EnumKind:
		return protoreflect.ValueOfEnum(protoreflect.EnumNumber(int32(n)))
	case protoreflect.Uint32Kind:
		return protoreflect.ValueOfUint32(uint32(n))
	case protoreflect.Uint64Kind, protoreflect.Fixed64Kind:
		return protoreflect.ValueOfUint64(n)
	case protoreflect.Int64Kind:
		return protoreflect.ValueOfInt64(int64(n))
	case protoreflect.BytesKind:
		return protoreflect.ValueOfBytes(b)
	case protoreflect.StringKind:
		return protoreflect.ValueOfString([]string{"", "ü€"}[r.IntN(2)] + string(b))
	default:
		panic(fmt.Sprintf("a field of kind %v", f.Kind()))
	}
}

// checkUnmarshal decodes b into m, which contains old data, and compares the
// result with that of proto.Unmarshal. Bytes that proto.Unmarshal rejects may
// be accepted, because vtprotobuf checks less.
func checkUnmarshal(t *testing.T, b []byte, m proto.Message) {
	t.Helper()
	want := m.ProtoReflect().New().Interface()
	if proto.Unmarshal(b, want) != nil {
		_ = Unmarshal(b, m) // must not panic
		return
	}

	before := bytes.Clone(b)
	if err := Unmarshal(b, m); err != nil || !proto.Equal(m, want) {
		t.Fatalf("%T of %x: got %v, %v, want %v", m, b, m, err, want)
	}
	if !bytes.Equal(b, before) {
		t.Fatalf("%T: Unmarshal changed its input", m)
	}
}

// TestEncoding_SameAsProtobuf requires that generated code and
// google.golang.org/protobuf encode values to the same bytes, and decode bytes
// to the same values. Otherwise, nodes with and without the generated code
// would diverge.
func TestEncoding_SameAsProtobuf(t *testing.T) {
	r := randomized.Rand(t)
	for _, kind := range generatedTypes {
		t.Run(string(kind.ProtoReflect().Descriptor().Name()), func(t *testing.T) {
			if _, ok := kind.(vtMessage); !ok {
				t.Fatal("the type has no generated code")
			}

			decoded := kind.ProtoReflect().New().Interface()
			for range 1000 {
				m := kind.ProtoReflect().New().Interface()
				randomMessage(r, m.ProtoReflect())
				want, err := proto.Marshal(m)
				assert.NoError(t, err)
				if got, err := Append([]byte("before"), m); err != nil || string(got) != "before"+string(want) {
					t.Fatalf("%v: got %x, %v, want %x", m, got, err, want)
				}

				for range 4 {
					checkUnmarshal(t, want, decoded)
					want = corrupt(r, want)
				}
			}
		})
	}
}

// TestUnmarshalEntry_Corrupt decodes valid and corrupt entries into the same
// memory. It requires the results of proto.Unmarshal, errors included, and that
// nothing of the previous entry remains.
func TestUnmarshalEntry_Corrupt(t *testing.T) {
	r := randomized.Rand(t)
	got := new(Entry)
	for range 10_000 {
		m := &Entry{Format: 1, TimeMs: 1e12}
		for range r.IntN(4) {
			c := &Command{Kind: Kind(r.IntN(20)), Account: r.Uint64N(1000), Payload: make([]byte, r.IntN(200))}
			if r.IntN(2) == 0 {
				c.OperationId = make([]byte, 16)
			}
			m.Commands = append(m.Commands, c)
		}
		b, err := proto.Marshal(m)
		assert.NoError(t, err)

		for range 4 {
			want := new(Entry)
			wantErr := proto.Unmarshal(b, want)
			if err := UnmarshalEntry(b, got); (err == nil) != (wantErr == nil) || (err == nil && !proto.Equal(got, want)) {
				t.Fatalf("%x: got %v, want %v", b, err, wantErr)
			}
			b = corrupt(r, b)
		}
	}
}

// corrupt changes a byte, cuts off the end, or repeats a part.
func corrupt(r *rand.Rand, b []byte) []byte {
	b = bytes.Clone(b)
	if len(b) == 0 {
		return []byte{byte(r.Uint32())}
	}
	at := r.IntN(min(len(b), 40))
	switch r.IntN(4) {
	case 0:
		return b[:at]
	case 1:
		return append(b, b[:at]...)
	case 2:
		return append(b, b...)[:min(2*len(b), 50_000)]
	default:
		b[at] = byte(r.Uint32())
		return b
	}
}

// FuzzUnmarshal searches for bytes that generated code decodes in another way
// than google.golang.org/protobuf.
func FuzzUnmarshal(f *testing.F) {
	r := rand.New(rand.NewPCG(3, 4))
	for i, kind := range generatedTypes {
		for range 5 {
			m := kind.ProtoReflect().New().Interface()
			randomMessage(r, m.ProtoReflect())
			if b, err := proto.Marshal(m); err == nil && len(b) < 2000 {
				f.Add(uint8(i), b)
			}
		}
	}

	// This tag of an unknown field goes at the top and in each nested message.
	paddedTag := []byte{0xf2, 0xff, 0, 0}
	for i, kind := range generatedTypes {
		f.Add(uint8(i), paddedTag)
		fields := kind.ProtoReflect().Descriptor().Fields()
		for j := range fields.Len() {
			if field := fields.Get(j); field.Message() != nil {
				f.Add(uint8(i), protowire.AppendBytes(protowire.AppendTag(nil, field.Number(), protowire.BytesType), paddedTag))
			}
		}
	}

	f.Fuzz(func(t *testing.T, kind uint8, b []byte) {
		checkUnmarshal(t, b, generatedTypes[int(kind)%len(generatedTypes)].ProtoReflect().New().Interface())
	})
}
