package web

import (
	"bytes"
	"context"
	"errors"
	"net/http"

	"connectrpc.com/connect"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/grpcerr"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// message is a request or a response. Only the gRPC method knows the type of
// its request, so a request remains encoded until the method decodes it.
type message struct {
	value proto.Message // of a response
	data  []byte        // of a request
	codec codec         // of a request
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

func (c codec) Name() string                  { return c.name }
func (c codec) Marshal(m any) ([]byte, error) { return c.MarshalAppend(nil, m) }

// MarshalAppend encodes a *message or a proto.Message, such as the status of an
// error for gRPC and gRPC-Web.
func (c codec) MarshalAppend(to []byte, m any) ([]byte, error) {
	if response, ok := m.(*message); ok {
		m = response.value
	}
	if httpcall.Shared(m.(proto.Message)) == nil {
		return c.marshalQueued(to, m.(proto.Message))
	}

	// A shared frame is encoded only once, and its whole crowd would wait for a turn.
	data, err := httpcall.Encode(m.(proto.Message), c.format, func(m proto.Message) ([]byte, error) {
		return c.marshal(nil, m)
	})
	return append(to, data...), err // connect reuses the memory of the result
}

func (c codec) marshalQueued(to []byte, m proto.Message) ([]byte, error) {
	err := c.turns.do(context.Background(), proto.Size(m), func() (err error) {
		to, err = c.marshal(to, m)
		return err
	})
	return to, err
}

func (c codec) Unmarshal(data []byte, m any) error {
	*m.(*message) = message{data: bytes.Clone(data), codec: c} // connect reuses the memory of data
	return nil
}

// toStatus returns the status that a grpc.Server sends for an error.
func toStatus(err error) *status.Status {
	if s, ok := status.FromError(err); ok {
		return s
	}
	return status.FromContextError(err) // codes.Unknown for all other errors
}

// convertError converts the error of a gRPC method, with its details and the
// metadata of the call.
func convertError(err error, metadata ...http.Header) error {
	s := toStatus(err)
	// The codes of gRPC and of connect have the same numbers.
	e := connect.NewError(connect.Code(s.Code()), errors.New(s.Message()))

	for _, d := range s.Proto().GetDetails() {
		if detail, err := connect.NewErrorDetail(d); err == nil { // cannot fail for an Any
			e.AddDetail(detail)
		}
	}
	for _, md := range metadata {
		for k, values := range md {
			e.Meta()[k] = append(e.Meta()[k], values...)
		}
	}
	return e
}
