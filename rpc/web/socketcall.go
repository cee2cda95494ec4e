package web

import (
	"context"
	"log"
	"maps"
	"net/http"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gobwas/ws"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/stack"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// maxMetadataSize limits the token of a socket, and the other metadata of a
// call, in bytes. The header of a request has the same limit.
const maxMetadataSize = 16 << 10

// These are the numbers of the fields of SocketResponse.
const (
	idField       = 1
	responseField = 2
	failureField  = 3
	frameField    = 4
	indexField    = 5
)

// socketMethod is a method that a socket can call.
type socketMethod struct {
	path    string
	service any
	unary   grpc.MethodHandler // nil for Subscribe
	stream  grpc.StreamDesc    // only for Subscribe
}

// addSocketMethod leaves out the methods for operators, because a proxy or a
// middleware may protect these methods by their paths.
func (s *serviceMux) addSocketMethod(m *socketMethod) {
	if strings.HasPrefix(m.path, "/raftchat.v1.") {
		s.socketMethods[m.path] = m
	}
}

// decodeSocketRequest decodes a message of the client, or returns a
// *closeError.
func decodeSocketRequest(data []byte) (*chatpb.SocketRequest, error) {
	r := &chatpb.SocketRequest{}
	decode := func(to any) error { return proto.Unmarshal(data, to.(proto.Message)) }
	if err := guard.ReceiveRequest(decode, r); err != nil {
		return nil, &closeError{ws.StatusInvalidFramePayloadData, "the message is not a SocketRequest"}
	}

	if r.Id == 0 {
		return nil, &closeError{ws.StatusInvalidFramePayloadData, "the request has no ID"}
	}
	if !isHeaderValue(r.GetToken()) || !isHeaderValue(r.Consistency+r.User) {
		return nil, &closeError{ws.StatusInvalidFramePayloadData,
			"token, consistency and user must be at most 16 KiB of printable ASCII"}
	}
	return r, nil
}

func isHeaderValue(s string) bool {
	return len(s) <= maxMetadataSize && !strings.ContainsFunc(s, func(r rune) bool { return r < ' ' || r > '~' })
}

// socketCall is a call or the subscription of a socket.
type socketCall struct {
	socket  *socket
	id      uint32
	method  *socketMethod
	request message
	ctx     context.Context
	cancel  context.CancelFunc
	index   atomic.Uint64 // of the response header

	isAbandoned atomic.Bool // see [httpcall.SocketCall]

	// answered ends when the response is written. A client can end ctx and
	// still leave the response unread, so the limits of package guard use
	// answered.
	answered     context.Context
	markAnswered context.CancelFunc

	previous        *socketCall // the subscription that this one replaces
	isDetached      bool
	isAuthenticated bool // guarded by socket.mu
}

var (
	_ grpc.ServerTransportStream = (*socketCall)(nil)
	_ httpcall.SocketCall        = (*socketCall)(nil)
)

// newCall returns the call for a request. size is the size of the whole message
// in bytes.
func (c *socket) newCall(r *chatpb.SocketRequest, method *socketMethod, size int) *socketCall {
	call := &socketCall{
		socket:  c,
		id:      r.Id,
		method:  method,
		request: message{data: r.Request, codec: newProtoCodec(c.mux.turns)},
	}
	call.answered, call.markAnswered = context.WithCancel(context.Background())
	ctx := metadata.NewIncomingContext(c.ctx, c.callMetadata(r))
	ctx = grpc.NewContextWithServerTransportStream(ctx, call)

	timeout := time.Duration(r.TimeoutMs) * time.Millisecond
	if method.unary != nil && (timeout == 0 || timeout > responseTimeout) {
		timeout = responseTimeout
	}
	if timeout > 0 {
		ctx, call.cancel = context.WithTimeout(ctx, timeout)
	} else {
		ctx, call.cancel = context.WithCancel(ctx)
	}

	call.ctx = ctx
	if method.unary != nil || size > guard.SmallMessageBytes {
		call.ctx = c.mux.slowCalls.Track(ctx, call.answered, c.conn.from, call.cancel)
	}

	// A request that has arrived and bypasses the codingQueue is never slow,
	// however long it waits for a CPU. The limit for unread responses still needs
	// the context of Track.
	if size <= maxSmallSize {
		guard.UntrackCall(call.ctx)
	}
	return call
}

func (c *socket) callMetadata(r *chatpb.SocketRequest) metadata.MD {
	md := make(metadata.MD, len(c.metadata)+2)
	maps.Copy(md, c.metadata)
	if c.authorization != nil {
		md["authorization"] = c.authorization
	}
	if r.Index != 0 {
		md["chat-index"] = []string{strconv.FormatUint(r.Index, 10)}
	}
	if r.Consistency != "" {
		md["chat-consistency"] = []string{r.Consistency}
	}
	if r.User != "" {
		md["chat-user"] = []string{r.User}
	}
	if r.Cluster != "" {
		md["chat-cluster"] = []string{r.Cluster}
	}
	return md
}

// run runs the method, and responds to the call unless the method has detached
// it.
func (c *socketCall) run() {
	var answer []byte
	defer func() {
		if p := recover(); p != nil {
			answer = encodeFailure(c.id, c.logPanic(p))
		}
		if !c.isDetached {
			if answer == nil { // a hook has called runtime.Goexit
				answer = encodeFailure(c.id, c.logPanic("runtime.Goexit"))
			}
			c.finish(answer)
		}
	}()

	var err error
	if c.method.unary != nil {
		stack.Grow()
		answer, err = c.runUnary()
	} else {
		err = c.runSubscription()
	}
	if err != nil && !c.isDetached {
		answer = encodeFailure(c.id, err)
	}
}

func (c *socketCall) runUnary() (answer []byte, err error) {
	// An overloaded node may read a call together with its cancellation.
	if c.IsAbandoned() {
		return nil, context.Canceled
	}

	mux := c.socket.mux
	decode := func(to any) error {
		defer func() { c.request.data = nil }() // it may be larger than its content
		return c.request.decode(c.ctx, to)
	}
	out, err := c.method.unary(c.method.service, c.ctx, decode, mux.options.UnaryInterceptor)
	if err != nil {
		return nil, err
	}

	// The change has happened, so a canceled call must still pass the fair
	// queue.
	err = mux.turns.do(context.WithoutCancel(c.ctx), proto.Size(out.(proto.Message)), func() error {
		answer, err = encodeSocketResponse(c.id, responseField, out.(proto.Message), c.index.Load())
		return err
	})
	return answer, err
}

// errStreamEnded is the response to a subscription that an interceptor has
// ended without an error.
var errStreamEnded = status.Error(codes.Unavailable, "the stream has ended; subscribe with the last cursor")

func (c *socketCall) runSubscription() error {
	// Frames have no ID, so they must follow the end of the previous frames.
	if c.previous != nil {
		select {
		case <-c.previous.answered.Done():
		case <-c.ctx.Done():
			c.request.data = nil // the limit for slow calls may need its memory
			<-c.previous.answered.Done()
		}
		c.previous = nil
	}
	if err := c.ctx.Err(); err != nil {
		return err
	}

	request := c.request
	c.request.data = nil
	stream := &serverStream{ServerTransportStream: c, ctx: c.ctx, request: &request, send: c.sendFrame}
	if err := c.socket.mux.runStream(c.method.stream, c.method.service, stream); err != nil {
		return err
	}
	return errStreamEnded
}

func (c *socketCall) sendFrame(frame proto.Message) error {
	data, err := httpcall.Encode(frame, httpcall.WebSocket, func(frame proto.Message) ([]byte, error) {
		// A frame has about 32 KiB at most, and so needs no turn in the codingQueue.
		// Whole crowds would wait there, behind the frames of single streams.
		return encodeSocketResponse(0, frameField, frame, 0)
	})
	if err != nil {
		return err
	}
	return c.socket.conn.write(data, nil)
}

func (c *socketCall) finish(answer []byte) {
	c.socket.writeAnswer(c, answer)
	guard.UntrackCall(c.ctx)
	c.cancel()
	c.markAnswered()
	c.socket.running.Done()
}

// logPanic handles the panic of an interceptor as net/http does for a request.
// The process belongs to the application, and must not crash.
func (c *socketCall) logPanic(p any) error {
	logger := log.Default()
	if server, ok := c.ctx.Value(http.ServerContextKey).(*http.Server); ok && server.ErrorLog != nil {
		logger = server.ErrorLog
	}
	logger.Printf("web: panic serving %s on a socket: %v\n%s", c.method.path, p, debug.Stack())
	return status.Error(codes.Internal, "internal error")
}

func (c *socketCall) Method() string                  { return c.method.path }
func (c *socketCall) SendHeader(md metadata.MD) error { return c.SetHeader(md) }
func (c *socketCall) SetTrailer(metadata.MD) error    { return nil }

// SetHeader keeps only the index, because a response has no other metadata.
func (c *socketCall) SetHeader(md metadata.MD) error {
	if values := md["chat-index"]; len(values) > 0 {
		index, _ := strconv.ParseUint(values[0], 10, 64) // 0 means none
		c.index.Store(index)
	}
	return nil
}

func (c *socketCall) CloseConnection() { c.socket.closeAfterCalls(errGoingAway, nil) }

func (c *socketCall) IsAbandoned() bool { return c.isAbandoned.Load() }

// Silence implements [httpcall.SocketCall].
func (c *socketCall) Silence() time.Duration { return c.socket.conn.silence() }

func (c *socketCall) MarkAuthenticated() {
	c.socket.mu.Lock()
	defer c.socket.mu.Unlock()
	c.isAuthenticated = true
	c.socket.idleTime = time.Now().Add(idleTimeout)
}

func (c *socketCall) Detach() (end func(error)) {
	if c.socket.mux.options.StreamInterceptor != nil {
		return nil
	}
	c.isDetached = true
	return func(err error) { c.finish(encodeFailure(c.id, err)) }
}

func encodeFailure(id uint32, err error) []byte {
	// This cannot fail, because the strings of a Failure are UTF-8.
	data, _ := encodeSocketResponse(id, failureField, httpcall.ToFailure(toStatus(err).Err()), 0)
	return data
}

// encodeSocketResponse returns the frames of a WebSocket message, so that each
// socket can write them without a copy. The message is a SocketResponse with m
// in a field of its oneof. Encoding the fields here saves a copy of m.
func encodeSocketResponse(id uint32, field protowire.Number, m proto.Message, index uint64) ([]byte, error) {
	fields := make([]byte, 0, 32)
	if id != 0 {
		fields = protowire.AppendTag(fields, idField, protowire.VarintType)
		fields = protowire.AppendVarint(fields, uint64(id))
	}
	if index != 0 {
		fields = protowire.AppendTag(fields, indexField, protowire.VarintType)
		fields = protowire.AppendVarint(fields, index)
	}

	size := proto.Size(m)
	fields = protowire.AppendTag(fields, field, protowire.BytesType)
	fields = protowire.AppendVarint(fields, uint64(size))
	header := newMessage(ws.OpBinary, len(fields)+size)
	data, err := proto.MarshalOptions{UseCachedSize: true}.MarshalAppend(append(header, fields...), m)
	if err != nil || len(data) <= pingBytes {
		return data, err
	}
	return fragment(data[len(header):]), nil
}
