package httpcall

import (
	"reflect"
	"sync"
	"sync/atomic"
	"weak"

	"google.golang.org/protobuf/proto"
)

// Format is an encoding of a frame.
type Format int

// These are the formats in which the transports send frames.
const (
	Binary      Format = iota // of Protocol Buffers
	JSON                      // of Protocol Buffers
	EventStream               // text/event-stream
	WebSocket                 // a whole message, with its header
	formats
)

// SharedFrame is a frame that many streams send. It remembers its encodings, so
// that the frame is encoded once for each format, and not once for each stream.
type SharedFrame struct {
	// Frame must not be modified.
	Frame proto.Message

	encodings [formats]struct {
		once sync.Once
		data []byte
		err  error
	}
}

// sharedFrames finds a SharedFrame by the address of its frame. There is no
// direct way: a codec gets no context, and a wrapper around the frame would
// break the interceptors of the application. If two frames have the same slot,
// the older frame is encoded for each remaining stream. The pointers are weak,
// so that the table keeps no messages in memory.
var sharedFrames [1021]atomic.Pointer[weak.Pointer[SharedFrame]]

func slotOf(frame proto.Message) *atomic.Pointer[weak.Pointer[SharedFrame]] {
	return &sharedFrames[reflect.ValueOf(frame).Pointer()%uintptr(len(sharedFrames))]
}

// Share makes [Encode] remember the encodings of a frame, for as long as the
// caller keeps the result. frame must be a pointer to a generated message.
func Share(frame proto.Message) *SharedFrame {
	shared := &SharedFrame{Frame: frame}
	pointer := weak.Make(shared)
	slotOf(frame).Store(&pointer)
	return shared
}

// Shared returns the result of [Share] for a message, or nil.
func Shared(m proto.Message) *SharedFrame {
	if reflect.TypeOf(m).Kind() != reflect.Pointer {
		return nil
	}
	if pointer := slotOf(m).Load(); pointer != nil {
		if shared := pointer.Value(); shared != nil && shared.Frame == m {
			return shared
		}
	}
	return nil
}

// Encode returns encode(m). For a shared frame, only the first call for each
// format runs encode, and all calls return the same bytes, which nobody may
// modify. Encode is safe for concurrent use.
func Encode(m proto.Message, f Format, encode func(proto.Message) ([]byte, error)) ([]byte, error) {
	shared := Shared(m)
	if shared == nil {
		return encode(m)
	}
	e := &shared.encodings[f]
	e.once.Do(func() { e.data, e.err = encode(m) })
	return e.data, e.err
}
