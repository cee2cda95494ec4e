package grpccodec

import (
	"context"
	"fmt"
	"slices"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/durationpb"
)

// Message gives a message the methods that codecs and interceptors expect of
// generated code: those of github.com/golang/protobuf, gogo and vtprotobuf.
type Message struct{ proto.Message }

// Unwrap returns the content of a [Message], and any other value unchanged.
func Unwrap(v any) any {
	if m, ok := v.(*Message); ok {
		return m.Message
	}
	return v
}

// ProtoMessage marks a message for github.com/golang/protobuf.
func (*Message) ProtoMessage() {}

// Reset clears all fields.
func (m *Message) Reset() { proto.Reset(m.ProtoReflect().Interface()) }

// String returns the fields in the text format.
func (m *Message) String() string { return fmt.Sprint(m.ProtoReflect().Interface()) }

// Unmarshal decodes for gogo.
func (m *Message) Unmarshal(data []byte) error { return proto.Unmarshal(data, m.Message) }

// MarshalVT encodes for vtprotobuf.
func (m *Message) MarshalVT() ([]byte, error) { return proto.Marshal(m.Message) }

// UnmarshalVT decodes for vtprotobuf.
func (m *Message) UnmarshalVT(data []byte) error { return m.Unmarshal(data) }

// Adapt returns a registrar whose services work with the registered codec. If
// that codec rejects ordinary messages, it receives each one as a [Message].
// Usually it accepts them, and Adapt returns r.
func Adapt(r grpc.ServiceRegistrar) grpc.ServiceRegistrar {
	if _, ok := r.(interface{ IgnoresRegisteredCodec() }); ok || acceptsOrdinaryMessages() {
		return r
	}
	return adaptingRegistrar{r}
}

func acceptsOrdinaryMessages() (ok bool) {
	defer func() { _ = recover() }() // a codec may assert its type without a check
	var err error
	if codec := encoding.GetCodec(grpcproto.Name); codec != nil {
		_, err = codec.Marshal(&durationpb.Duration{})
	} else {
		_, err = encoding.GetCodecV2(grpcproto.Name).Marshal(&durationpb.Duration{})
	}
	return err == nil
}

type adaptingRegistrar struct{ grpc.ServiceRegistrar }

func (r adaptingRegistrar) RegisterService(d *grpc.ServiceDesc, impl any) {
	adapted := *d
	adapted.Methods, adapted.Streams = slices.Clone(d.Methods), slices.Clone(d.Streams)
	for i, m := range d.Methods {
		adapted.Methods[i].Handler = func(
			srv any, ctx context.Context, decode func(any) error, intercept grpc.UnaryServerInterceptor,
		) (any, error) {
			resp, err := m.Handler(srv, ctx, func(req any) error { return decode(wrap(req)) }, intercept)
			return wrap(resp), err
		}
	}
	for i, m := range d.Streams {
		adapted.Streams[i].Handler = func(srv any, s grpc.ServerStream) error { return m.Handler(srv, stream{s}) }
	}
	r.ServiceRegistrar.RegisterService(&adapted, impl)
}

type stream struct{ grpc.ServerStream }

func (s stream) SendMsg(m any) error { return s.ServerStream.SendMsg(wrap(m)) }
func (s stream) RecvMsg(m any) error { return s.ServerStream.RecvMsg(wrap(m)) }

func wrap(v any) any {
	if m, ok := Unwrap(v).(proto.Message); ok {
		return &Message{m}
	}
	return v
}
