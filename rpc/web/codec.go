package web

import (
	"bytes"
	"context"
	"io"

	"connectrpc.com/connect/v2"
	"connectrpc.com/connect/v2/connectproto"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// message is a request. Only the gRPC method knows the type of its request, so
// the request remains encoded until the method decodes it.
type message struct {
	data  []byte
	codec codec
}

// decode decodes the request into to, which has the type that the method
// expects. A request without data leaves all fields unset.
func (m *message) decode(ctx context.Context, to any) error {
	if len(m.data) == 0 {
		return nil
	}
	return m.codec.turns.do(ctx, len(m.data), func() error {
		if err := m.codec.unmarshal(m.data, to.(proto.Message)); err != nil {
			return grpcerr.ToStatus(grpcerr.Invalid("request", "cannot be decoded: %.200s", err.Error()))
		}
		return nil
	})
}

// codec encodes and decodes messages for package connect.
type codec struct {
	name      string
	format    httpcall.Format
	marshal   func([]byte, proto.Message) ([]byte, error)
	unmarshal func([]byte, proto.Message) error
	turns     codingQueue
}

var _ connect.Codec = codec{}

// newProtoCodec returns the binary format. It ignores unknown fields, so that a
// newer client can call an older node.
func newProtoCodec(turns codingQueue) codec {
	return codec{"proto", httpcall.Binary, proto.MarshalOptions{}.MarshalAppend, proto.Unmarshal, turns}
}

// newJSONCodec returns a format that omits unset fields.
func newJSONCodec(name string, turns codingQueue) codec {
	return codec{name, httpcall.JSON, protojson.MarshalOptions{}.MarshalAppend, guard.UnmarshalJSON, turns}
}

func (c codec) Name() string { return c.name }

// MarshalWrite encodes a response, or the status of an error for gRPC and
// gRPC-Web.
func (c codec) MarshalWrite(_ context.Context, w io.Writer, m any) error {
	var free []byte
	if buffer, ok := w.(*bytes.Buffer); ok {
		free = buffer.AvailableBuffer() // saves an allocation
	}

	data, err := c.encode(free, m.(proto.Message))
	if err != nil {
		return err
	}
	_, err = w.Write(data)
	return err
}

// encode returns the bytes of a message, and may use the memory of free. The
// caller must not modify the result.
func (c codec) encode(free []byte, m proto.Message) ([]byte, error) {
	if httpcall.Shared(m) == nil {
		return c.marshalQueued(free, m)
	}

	// A shared frame is encoded only once, and its whole crowd would wait for a turn.
	return httpcall.Encode(m, c.format, func(m proto.Message) ([]byte, error) { return c.marshal(nil, m) })
}

func (c codec) marshalQueued(to []byte, m proto.Message) ([]byte, error) {
	err := c.turns.do(context.Background(), proto.Size(m), func() (err error) {
		to, err = c.marshal(to, m)
		return err
	})
	return to, err
}

// UnmarshalRead stores a request in a *message.
func (c codec) UnmarshalRead(_ context.Context, r io.Reader, m any) error {
	var data bytes.Buffer
	_, err := io.Copy(&data, r) // connect passes a buffer, so this allocates once
	*m.(*message) = message{data: data.Bytes(), codec: c}
	return err
}

// toStatus returns the status that a grpc.Server sends for an error.
func toStatus(err error) *status.Status {
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err) // codes.Unknown for all other errors
}

// convertError converts the error of a gRPC method, with its details.
func convertError(err error) error {
	s := toStatus(err)
	// The codes of gRPC and of connect have the same numbers.
	e := connect.NewError(connect.Code(s.Code()), s.Message())

	for _, d := range s.Proto().GetDetails() {
		if detail, err := connectproto.NewErrorDetail(d); err == nil { // cannot fail for an Any
			e = e.WithDetail(detail)
		}
	}
	return e
}
