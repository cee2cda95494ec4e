package rpc

import (
	"errors"
	"fmt"

	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/runtime/protoiface"

	"example.com/chat/internal/grpcerr"
	"example.com/chat/rpc/chatpb"
)

// Limits of the content of a request, and of each send in a frame. They are
// checked before decoding, because two bytes can become a struct of 150. A
// valid request has less: the longest list has maxPresenceUsers names, and a
// send has about 130 values in 12 messages.
const (
	maxRequestValues, maxSendValues = 1024, 160
	maxNestedMessages               = 16
)

// receiveRequest receives a request with a function of gRPC. If the request
// cannot be decoded, it returns ErrInvalid. gRPC itself would end the call with
// INTERNAL, and clients would try other nodes.
func receiveRequest(receive func(any) error, request any) error {
	r := &requestDecoder{Message: request.(proto.Message).ProtoReflect()}
	if err := receive(r); err != nil {
		return err
	}
	return r.err
}

// requestDecoder is a request for the decoder of gRPC. It keeps the error
// instead of returning it to gRPC.
type requestDecoder struct {
	protoreflect.Message
	err error
}

func (r *requestDecoder) ProtoReflect() protoreflect.Message { return r }

func (r *requestDecoder) ProtoMethods() *protoiface.Methods {
	return &protoiface.Methods{Unmarshal: func(in protoiface.UnmarshalInput) (protoiface.UnmarshalOutput, error) {
		var err error
		if frame, ok := r.Interface().(*chatpb.ConnectRequest); ok {
			err = decodeSends(in.Buf, frame)
		} else {
			err = decodeRequest(in.Buf, r.Interface(), maxRequestValues)
		}
		if err != nil {
			r.err = grpcerr.ToStatus(grpcerr.Invalid("request", "cannot be decoded: %v", err))
		}
		return protoiface.UnmarshalOutput{Flags: protoiface.UnmarshalInitialized}, nil
	}}
}

// Unmarshal applies the limits of requests to the methods outside of this
// package that strangers can call.
func (c serverCodec) Unmarshal(data mem.BufferSlice, v any) error {
	if m, ok := v.(generatedMessage); ok {
		switch proto.MessageName(m) {
		case "grpc.health.v1.HealthCheckRequest", "grpc.health.v1.HealthListRequest", "chat.peer.v1.TunnelRequest":
			buffer := data.MaterializeToBuffer(mem.DefaultBufferPool())
			defer buffer.Free()
			return decodeRequest(buffer.ReadOnlyData(), m, maxRequestValues)
		}
	}
	return c.CodecV2.Unmarshal(data, v)
}

// decodeSends decodes each send of a frame on its own. A send that cannot be
// decoded becomes nil, which newSendCommand refuses.
func decodeSends(data []byte, frame *chatpb.ConnectRequest) error {
	const sendsField = 1
	count := 0
	if err := visitFields(data, func(protowire.Number, []byte) error {
		if count++; count > maxFrameSends {
			return fmt.Errorf("the frame has more than %d sends", maxFrameSends)
		}
		return nil
	}); err != nil {
		return err
	}
	frame.Sends = make([]*chatpb.SendRequest, 0, count)
	return visitFields(data, func(number protowire.Number, content []byte) error {
		if number == sendsField {
			send := &chatpb.SendRequest{}
			if decodeRequest(content, send, maxSendValues) != nil {
				send = nil
			}
			frame.Sends = append(frame.Sends, send)
		}
		return nil
	})
}

// decodeRequest decodes data into an empty message, unless the data has too
// many values.
func decodeRequest(data []byte, m proto.Message, maxValues int) error {
	left := contentLimit{values: maxValues, messages: maxNestedMessages}
	if err := left.subtract(data, m.ProtoReflect().Descriptor().Fields()); err != nil {
		return err
	}
	return proto.UnmarshalOptions{Merge: true, DiscardUnknown: true}.Unmarshal(data, m)
}

// contentLimit is the number of values and of nested messages that the rest of
// a request may have.
type contentLimit struct{ values, messages int }

var errTooManyValues = errors.New("a list is longer than the method allows")

// subtract counts the content of an encoded message.
func (l *contentLimit) subtract(data []byte, fields protoreflect.FieldDescriptors) error {
	return visitFields(data, func(number protowire.Number, content []byte) error {
		l.values--
		switch f := fields.ByNumber(number); {
		case f == nil || f.Kind() == protoreflect.StringKind || f.Kind() == protoreflect.BytesKind:
		case f.Kind() == protoreflect.MessageKind:
			if l.messages--; l.messages < 0 {
				return errTooManyValues
			}
			return l.subtract(content, f.Message().Fields())
		default: // a list of numbers, each of which has at least one byte
			l.values -= len(content)
		}
		if l.values < 0 {
			return errTooManyValues
		}
		return nil
	})
}

// visitFields calls visit for each field of an encoded message. content is nil
// for a single number.
func visitFields(data []byte, visit func(number protowire.Number, content []byte) error) error {
	for len(data) > 0 {
		number, kind, n := protowire.ConsumeTag(data)
		if n < 0 {
			return protowire.ParseError(n)
		}
		data = data[n:]
		var content []byte
		switch kind {
		case protowire.StartGroupType: // each byte of nested groups would need a stack frame
			return errors.New("proto3 has no groups")
		case protowire.BytesType:
			content, n = protowire.ConsumeBytes(data)
		default:
			n = protowire.ConsumeFieldValue(number, kind, data)
		}
		if n < 0 {
			return protowire.ParseError(n)
		}
		if err := visit(number, content); err != nil {
			return err
		}
		data = data[n:]
	}
	return nil
}
