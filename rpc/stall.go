package rpc

import (
	"context"
	"fmt"

	"google.golang.org/grpc"

	"example.com/chat/internal/chaterr"
)

// A stalled node answers, but receives no new log entries or cannot pass
// changes on to the leader. Its clients would wait in silence, so it sends them
// to other nodes: it refuses changes and reads that would have to wait, and it
// ends its streams. Other reads continue, because the other nodes may be
// stalled, too.

// errStalled does not name nodes, because strangers can receive it.
var errStalled = fmt.Errorf("%w: this node is cut off from the leader, or lags behind; continue on another node", chaterr.ErrNoLeader)

// updateStall records whether the node is stalled, because checkStall would
// cost too much for each delivery. Subscribe streams wait for events, so they
// are woken when a stall begins.
func (s *Service) updateStall() {
	stalled := s.options.Stall() != nil
	if wasStalled := s.stalled.Swap(stalled); stalled && !wasStalled {
		s.options.Hub.WakeAll()
	}
}

// checkStall returns errStalled if the caller should continue on another node.
// A client in this process has no other node.
func (s *Service) checkStall(ctx context.Context) error {
	if s.options.Stall() == nil {
		return nil
	}
	if _, local := localUser(ctx); local {
		return nil
	}
	return errStalled
}

// While no node has a leader, all nodes are stalled, and new connections would
// only burden them with handshakes. So a node closes at most closesPerSecond
// connections, after a burst of closeBurst.
const closesPerSecond, closeBurst = 500, 2000

// closeConnIfStalled closes an HTTP connection after the response to a call.
// Behind a TCP load balancer, only a new connection reaches another node, and a
// web page cannot make its browser open one. gRPC clients do that themselves.
func (s *Service) closeConnIfStalled(ctx context.Context) {
	t, isHTTP := grpc.ServerTransportStreamFromContext(ctx).(interface{ CloseConnection() })
	if isHTTP && (s.checkStall(ctx) != nil || s.refusal.Load().reason() != nil) && s.closes.Allow() {
		t.CloseConnection()
	}
}
