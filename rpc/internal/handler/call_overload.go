package handler

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"google.golang.org/grpc/peer"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/connlimit"
	"example.com/chat/internal/base/overload"
	"example.com/chat/rpc/chatpb"
	"example.com/chat/rpc/internal/guard"
	"example.com/chat/rpc/internal/httpcall"
)

// While the CPUs are overloaded, requests wait in the queue of package overload:
// on the port of Serve before the node reads them, and on the application's servers
// in waitTurn. Work that is no longer of use by then would only prolong the
// overload, so the node drops it.

// maxSignalDelay is the time in that queue after which a signal is dropped.
// Signals are as expensive to deliver as messages, but soon outdated.
const maxSignalDelay = 250 * time.Millisecond

// turnDelayKey is the key of the context value with the time in waitTurn.
type turnDelayKey struct{}

// admitCall waits for the turn of a user's call, and then authenticates it. req
// is nil if the call is a stream of requests.
func (s *Service) admitCall(ctx context.Context, method string, req any) (context.Context, error) {
	// A large request would hold too much memory. It is also rare.
	message, _ := req.(proto.Message)
	if !s.needsTurn(ctx) || proto.Size(message) > guard.SmallMessageBytes {
		return s.authenticateCall(ctx, method)
	}

	// A client with a stream keeps its connection, and learns of elections. Behind
	// the other calls, Subscribe would time out, and cost a new connection each time.
	queue := s.options.Queue
	if method == chatpb.EventService_Subscribe_FullMethodName {
		queue = s.options.SubscribeQueue
	}

	start := time.Now()
	err := s.waitTurnIn(ctx, queue)
	if errors.Is(err, context.Canceled) && isLastCall(ctx, method) {
		deadline, _ := ctx.Deadline() // each unary call on a socket has one
		detached, cancel := context.WithDeadline(context.WithoutCancel(ctx), deadline)
		defer cancel()
		err = s.waitTurnIn(detached, queue)
	}

	isRejected := s.servingContext(ctx).Err() != nil
	if isRejected && accessOf(method) == accessStatus {
		err = nil // see Reject
	}
	if err != nil {
		return nil, err
	}
	return s.authenticateCall(context.WithValue(ctx, turnDelayKey{}, time.Since(start)), method)
}

// isLastCall reports whether a canceled call must still run, because a page has
// made it just before it closed its socket.
func isLastCall(ctx context.Context, method string) bool {
	call, isOnSocket := httpcall.From[httpcall.SocketCall](ctx)
	return isOnSocket && !call.IsAbandoned() && method != chatpb.EventService_Subscribe_FullMethodName
}

// needsTurn reports whether a request must wait in the queue: the CPUs are
// overloaded, and a client has sent it to a server of the application.
func (s *Service) needsTurn(ctx context.Context) bool {
	if byApplication(ctx) || !s.options.Queue.IsOverloaded() {
		return false
	}
	p, ok := peer.FromContext(ctx)
	return ok && !connlimit.IsQueued(p.LocalAddr)
}

// waitTurn waits in the queue, if needsTurn has asked for that. It also fails when
// the node begins to reject calls, so that the queue delays no drain.
func (s *Service) waitTurn(ctx context.Context) error { return s.waitTurnIn(ctx, s.options.Queue) }

func (s *Service) waitTurnIn(ctx context.Context, queue overload.Queue) error {
	serving := s.servingContext(ctx)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(serving, func() { cancel(context.Cause(serving)) })
	defer stop()

	// Behind a proxy that the node does not know, only the connection tells a
	// flood from the other clients.
	client := s.clientAddressOf(ctx)
	var conn netip.AddrPort
	if p, _ := peer.FromContext(ctx); client.isShared && p.Addr != nil {
		conn, _ = netip.ParseAddrPort(p.Addr.String()) // other kinds of addresses have no port
	}
	return queue.WaitCall(ctx, client.network, conn.Port())
}

// queueDelay returns how long a call or its connection has waited in the queue.
func queueDelay(ctx context.Context) time.Duration {
	if delay, ok := ctx.Value(turnDelayKey{}).(time.Duration); ok {
		return delay
	}

	p, ok := peer.FromContext(ctx)
	if !ok {
		return 0
	}
	delay, _ := connlimit.ReadDelay(p.LocalAddr)
	return delay
}

// checkDeadline rejects a call whose deadline has passed. A request carries a
// timeout, which the server counts only from the end of the request's wait.
func checkDeadline(ctx context.Context) error {
	deadline, ok := ctx.Deadline()
	if !ok {
		return nil
	}

	switch left, delay := time.Until(deadline), queueDelay(ctx); {
	case left <= 0:
		return context.DeadlineExceeded
	case left <= delay:
		return fmt.Errorf("%w: the connection has waited %v for a CPU, which exceeds the call's timeout; retry later",
			chaterr.ErrOverloaded, delay.Round(time.Millisecond))
	}
	return nil
}
