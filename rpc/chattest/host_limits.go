package chattest

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"example.com/chat/internal/base/grpccodec"
	"example.com/chat/rpc/client"
)

// These are the smallest limits of a gRPC server with which all of chat works.
// Only rare calls reach them, so a test with ordinary messages would miss them.
const (
	minReceiveBytes = 256 << 10 // a frame of sends has up to 128 KiB
	minSendBytes    = 2 << 20   // a page of messages can exceed 1 MiB
	minHeaderBytes  = 2 << 10
	minStreams      = 16 // subscriptions and transfers each occupy one
)

// limitTimeout is how long a client retries a call that exceeds a limit.
const limitTimeout = 10 * time.Second

// checkLimits fails the test if the server has a limit that is too low. It
// calls limitService, which needs neither a cluster nor credentials.
func checkLimits(c *Cluster) {
	c.t.Helper()
	opts := append([]client.Option{client.WithDialer(c.Dialer("client"))}, c.options.clientOptions...)
	cl, err := client.New([]string{c.Nodes[0].Addr}, opts...)
	if err != nil {
		c.t.Fatal(err)
	}
	defer func() { _ = cl.Close() }()

	call := func(ctx context.Context, method string, req proto.Message) error {
		ctx, cancel := context.WithTimeout(ctx, limitTimeout)
		defer cancel()
		return cl.Invoke(ctx, "/"+limitServiceName+"/"+method, req, new(wrapperspb.BytesValue))
	}
	// Any other error is not about this limit, and a later check explains it.
	rejectIf := func(err error, symptom, option string, limit int) {
		c.t.Helper()
		if err != nil && strings.Contains(err.Error(), symptom) {
			c.t.Fatalf("chattest: the server's limit is too low; set %s to at least %d: %v", option, limit, err)
		}
	}

	ctx := c.t.Context()
	rejectIf(call(ctx, "Receive", newPadding(minReceiveBytes)), "larger than max", "grpc.MaxRecvMsgSize", minReceiveBytes)
	rejectIf(call(ctx, "Send", newPadding(0)), "larger than max", "grpc.MaxSendMsgSize", minSendBytes)

	padded := metadata.AppendToOutgoingContext(ctx, "padding", strings.Repeat("x", minHeaderBytes/2))
	rejectIf(call(padded, "Receive", newPadding(0)), "header list size", "grpc.MaxHeaderListSize", minHeaderBytes)

	var calls sync.WaitGroup
	errs := make([]error, minStreams)
	for i := range errs {
		calls.Go(func() { errs[i] = call(ctx, "Wait", newPadding(0)) })
	}
	calls.Wait()
	if call(ctx, "Receive", newPadding(0)) == nil { // so the server does respond
		rejectIf(errs[0], "deadline exceeded", "grpc.MaxConcurrentStreams", minStreams)
	}
}

// newPadding returns a message that just fits into limit, also after an attempt
// to compress it.
func newPadding(limit int) proto.Message {
	data := make([]byte, max(0, limit-1<<10))
	_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
	return wrapperspb.Bytes(data)
}

const limitServiceName = "chattest.Limits"

// registerLimitService adds the methods for checkLimits to a server. They skip
// its interceptors.
func registerLimitService(r grpc.ServiceRegistrar) {
	var waiting atomic.Int32
	allWait := make(chan struct{})
	release := sync.OnceFunc(func() { close(allWait) })
	wait := func(ctx context.Context) error {
		defer waiting.Add(-1)
		if waiting.Add(1) == minStreams {
			release()
		}
		select {
		case <-allWait:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	}

	newMethod := func(name string, responseBytes int, handle func(context.Context) error) grpc.MethodDesc {
		handler := func(_ any, ctx context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
			if err := decode(&grpccodec.Message{Message: new(wrapperspb.BytesValue)}); err != nil {
				return nil, err
			}
			return newPadding(responseBytes), handle(ctx)
		}
		return grpc.MethodDesc{MethodName: name, Handler: handler}
	}
	grpccodec.Adapt(r).RegisterService(&grpc.ServiceDesc{ServiceName: limitServiceName, Methods: []grpc.MethodDesc{
		newMethod("Receive", 0, context.Context.Err),
		newMethod("Send", minSendBytes, context.Context.Err),
		newMethod("Wait", 0, wait),
	}}, nil)
}
