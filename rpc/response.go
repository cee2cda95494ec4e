package rpc

import (
	"context"
	"fmt"
	"runtime"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/limit"
)

const (
	// While a node has maxUnreadBytes of responses that clients have not read,
	// an account with maxAccountUnreadBytes of them receives only small
	// responses, and no account receives one of more than 2 MiB.
	maxUnreadBytes, maxAccountUnreadBytes = 64 << 20, 1 << 20
	// smallMessageBytes is the size up to which a request or a response needs
	// less memory than its call, and is not counted.
	smallMessageBytes = 8 << 10
	// responseBytesPerSecond is the rate of the other unary responses of an
	// account, with a burst of responseBurst.
	responseBytesPerSecond, responseBurst = 8 << 20, 2 * time.Second
	// frameOverhead is the memory that gRPC needs to queue a frame, in bytes.
	frameOverhead = 256
	// jsonFactor is the size of a message in JSON, divided by its binary size,
	// if all characters are escaped.
	jsonFactor = 6
)

var errUnread = fmt.Errorf("%w: the caller has not read its earlier responses, or this one is too large at the moment; "+
	"read them, or ask for a smaller page", chaterr.ErrOverloaded)

// reservations has the function release of each counted response until
// serverCodec takes it. gRPC passes no context to a codec, and another type of
// response would break the interceptors of the host program.
var reservations sync.Map // from proto.Message to func()

// reserveResponse counts bytes for a response that no other call shares. Call
// done after the transport has taken the response.
func reserveResponse(ctx context.Context, unread *limit.Budget[uint64], m proto.Message, bytes int) (done func(), err error) {
	if t := metadata.ValueFromIncomingContext(ctx, "content-type"); len(t) > 0 && strings.Contains(strings.ToLower(t[0]), "json") {
		bytes *= jsonFactor
	}
	release, ok := unread.Reserve(callerFromContext(ctx).Account, bytes)
	if !ok {
		return nil, errUnread
	}
	reservations.Store(m, release)
	return func() {
		if _, ok := reservations.LoadAndDelete(m); ok {
			release()
		}
	}, nil
}

// countResponse counts the response of a unary call until it is written.
func (s *Service) countResponse(ctx context.Context, method string, m proto.Message) error {
	size := proto.Size(m)
	if size <= smallMessageBytes {
		return nil
	}
	done, err := reserveResponse(ctx, s.unread, m, size)
	// ErrOverloaded would mean that the change was not made
	if err != nil && methodAccess[method] != accessRead {
		return fmt.Errorf("%w: %s", chaterr.ErrUnknownOutcome, err.Error())
	}
	if err != nil {
		return err
	}
	disableCompression(ctx)
	limit.AfterCall(ctx, done)
	return s.delayResponse(ctx, size)
}

// delayResponse waits while the large responses of a user exceed their rate.
// Their encoding and compression take no turns, and could otherwise occupy all
// processors.
func (s *Service) delayResponse(ctx context.Context, size int) error {
	account := callerFromContext(ctx).Account
	if _, local := localUser(ctx); local || account == 0 {
		return nil
	}
	s.responseBytes.CountN(account, size)
	if wait := s.responseBytes.Wait(account); wait > 0 {
		select {
		case <-time.After(wait):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
	return nil
}

// disableCompression keeps gRPC from queueing a compressed copy of a response,
// which would not be counted.
func disableCompression(ctx context.Context) {
	_ = grpc.SetSendCompressor(ctx, encoding.Identity) // fails for package web, which has no queue
}

// countedStream is a stream with another context, whose frames count until they
// are written.
type countedStream struct {
	grpc.ServerStream
	ctx       context.Context
	unread    *limit.Budget[uint64]
	uncounted int // bytes of the last small frames; they count as part of a later frame
}

func newCountedStream(ctx context.Context, stream grpc.ServerStream, unread *limit.Budget[uint64]) *countedStream {
	disableCompression(ctx)
	return &countedStream{ServerStream: stream, ctx: ctx, unread: unread}
}

func (s *countedStream) Context() context.Context { return s.ctx }

func (s *countedStream) SendMsg(m any) error {
	// computed once for a frame that streams share
	size := proto.MarshalOptions{UseCachedSize: true}.Size(m.(proto.Message))
	if s.uncounted += size + frameOverhead; s.uncounted <= smallMessageBytes {
		return s.ServerStream.SendMsg(m)
	}
	frame := copyFields(m.(proto.Message)) // other streams may send the same frame
	done, err := reserveResponse(s.ctx, s.unread, frame, s.uncounted)
	if err != nil {
		return err
	}
	defer done()
	s.uncounted = 0
	return s.ServerStream.SendMsg(frame)
}

// copyFields returns a message that shares the values of its fields with m.
func copyFields(m proto.Message) proto.Message {
	out := m.ProtoReflect().New()
	m.ProtoReflect().Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		out.Set(f, v)
		return true
	})
	return out.Interface()
}

// serverCodec is the codec for Protocol Buffers, and ends the reservation of a
// response when gRPC frees its memory. gRPC keeps a response for as long as the
// client does not read it, even after the end and the deadline of its call.
type serverCodec struct{ encoding.CodecV2 }

// generatedMessage is a message of a generated type, which is a pointer and
// therefore a valid key.
type generatedMessage interface {
	proto.Message
	ProtoMessage()
}

func (c serverCodec) Marshal(v any) (mem.BufferSlice, error) {
	m, ok := v.(generatedMessage)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	release, ok := reservations.LoadAndDelete(m)
	if !ok {
		return c.CodecV2.Marshal(v)
	}
	pool := &responsePool{release: release.(func())}
	pool.cleanup = runtime.AddCleanup(pool, func(release func()) { release() }, pool.release)
	data, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(make([]byte, 0, max(proto.Size(m), minPooledBytes)), m)
	return mem.BufferSlice{mem.NewBuffer(&data, pool)}, err
}

// minPooledBytes is the capacity from which gRPC returns a buffer to its pool.
const minPooledBytes = 1<<10 + 1

// responsePool is the pool of one buffer.
type responsePool struct {
	mem.NopBufferPool
	release func()
	// gRPC leaves the buffers of a closed connection to the garbage collector
	cleanup runtime.Cleanup
}

var _ mem.BufferPool = (*responsePool)(nil)

func (p *responsePool) Put(*[]byte) {
	p.cleanup.Stop()
	p.release()
}
