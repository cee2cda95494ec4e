//go:build unix

package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/protobuf/proto"

	"example.com/chat/examples/bench/internal/harness"
	"example.com/chat/rpc/chatpb"
)

// subscriptionID is the ID of the call Subscribe. Other calls have higher IDs.
const subscriptionID = 1

// These are times of client.js.
const (
	callTimeout      = 30 * time.Second
	minOverloadDelay = 200 * time.Millisecond
	minRetryDelay    = 20 * time.Millisecond
	minBackoff       = 100 * time.Millisecond
	maxBackoff       = 5 * time.Second
	handshakeTimeout = 10 * time.Second
	maxSilence       = 7 * time.Second
	reconnectSpread  = 500 * time.Millisecond
)

var errNoResponse = errors.New("the node has not responded in time")

// browser has one WebSocket for its subscription and for concurrent calls.
type browser struct {
	user string

	// onRejection gets the reason of each attempt that fails. It may be nil.
	onRejection func(reason string)

	// ctx ends with the connection or the subscription, and has the cause.
	ctx context.Context
	end context.CancelCauseFunc

	mu      sync.Mutex // guards the fields below
	socket  *socketConn
	calls   uint32
	waiting map[uint32]chan *chatpb.SocketResponse
}

// connect connects a user to one of the nodes, until ctx ends. onFrame gets
// each SubscribeResponse undecoded, and must not keep it.
func (b *browser) connect(ctx context.Context, g *gateway, user int, onFrame func([]byte)) error {
	return b.connectTo(ctx, g.Addrs[user%len(g.Addrs)].Second, user, onFrame)
}

func (b *browser) connectTo(ctx context.Context, addr string, user int, onFrame func([]byte)) error {
	b.user = harness.UserName(user)
	b.waiting = map[uint32]chan *chatpb.SocketResponse{}
	b.ctx, b.end = context.WithCancelCause(ctx)

	conn, err := dialSocket(b.ctx, addr, b.user)
	if err != nil {
		b.end(err)
		return err
	}
	b.socket = conn.(*socketConn)
	go func() { b.end(b.receive(onFrame)) }()
	return nil
}

// receive runs until the connection or the subscription ends.
func (b *browser) receive(onFrame func([]byte)) error {
	for {
		data, err := b.socket.conn.Read()
		if err != nil {
			return err
		}
		if frame, ok := findField(data, socketFrameField); ok {
			onFrame(frame)
			b.respond(subscriptionID, nil)
			continue
		}

		response := &chatpb.SocketResponse{}
		if err := proto.Unmarshal(data, response); err != nil {
			return err
		}
		isAwaited := b.respond(response.Id, response)
		if !isAwaited && response.Id == subscriptionID {
			if b.onRejection != nil {
				b.onRejection("end of a stream: " + response.GetFailure().GetReason())
			}
			return fmt.Errorf("the subscription has ended: %v", response.GetFailure())
		}
	}
}

// respond passes a response to its call, and reports whether that call waits.
func (b *browser) respond(id uint32, response *chatpb.SocketResponse) bool {
	b.mu.Lock()
	done, ok := b.waiting[id]
	delete(b.waiting, id)
	b.mu.Unlock()

	if ok {
		done <- response
	}
	return ok
}

// subscribe returns after the first frame.
func (b *browser) subscribe() error {
	_, err := b.call(chatpb.EventService_Subscribe_FullMethodName, &chatpb.SubscribeRequest{RoomSignals: true})
	return err
}

// call returns the response undecoded. Like client.js, it retries for as long
// as the node asks for that.
func (b *browser) call(method string, request proto.Message) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(b.ctx, callTimeout, errNoResponse)
	defer cancel()

	for {
		response, err := b.attempt(ctx, method, request)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", method, cmp.Or(context.Cause(ctx), err))
		}
		failure := response.GetFailure()
		if failure == nil {
			return response.GetResponse(), nil
		}

		if b.onRejection != nil {
			b.onRejection(failure.Reason)
		}
		rejection := fmt.Errorf("%s: %s", method, failure.Message)
		if failure.RetryDelay == nil && failure.Reason != "OVERLOADED" {
			if codes.Code(failure.Code) == codes.Unavailable {
				b.end(rejection) // a session tries another node
			}
			return nil, rejection
		}
		delay := max(failure.RetryDelay.AsDuration(), minOverloadDelay)
		if err := harness.Sleep(ctx, delay+rand.N(delay/2)); err != nil {
			return nil, rejection
		}
	}
}

func (b *browser) attempt(ctx context.Context, method string, request proto.Message) (*chatpb.SocketResponse, error) {
	done := make(chan *chatpb.SocketResponse, 1)
	id := uint32(subscriptionID)

	b.mu.Lock()
	if method != chatpb.EventService_Subscribe_FullMethodName {
		b.calls++
		id += b.calls
	}
	b.waiting[id] = done
	err := b.socket.writeCall(id, method, request)
	b.mu.Unlock()
	if err != nil {
		b.end(err)
		return nil, err
	}

	select {
	case response := <-done:
		return response, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}
