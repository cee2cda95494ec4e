package handler

import (
	"context"
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/internal/httpcall"
)

// A stalled node still serves calls, but it receives no new log entries, or
// cannot pass changes on to the leader. Its clients would wait without noticing
// the problem, so the node sends them to other nodes: it rejects changes and
// the reads that would have to wait, and it ends its streams. The other reads
// continue to work, because the other nodes may be stalled too.

// errStalled sends a client to another node. Its text names no nodes, because
// unauthenticated clients can receive it.
var errStalled = fmt.Errorf("%w: this node is cut off from the leader, or lags behind; continue on another node",
	chaterr.ErrNoLeader)

// updateStall records in s.stalled whether the node is stalled, because a call
// of checkStall for each delivery would cost too much. When a stall begins, it
// wakes the Subscribe streams, which would otherwise go on waiting for events.
func (s *Service) updateStall() {
	stalled := s.options.Stall() != nil
	if wasStalled := s.stalled.Swap(stalled); stalled && !wasStalled {
		s.options.Hub.WakeAll()
	}
}

// checkStall returns errStalled if the node is stalled. It returns nil for a
// client within the process, because that client has no other node to go to.
func (s *Service) checkStall(ctx context.Context) error {
	if s.options.Stall() == nil || byApplication(ctx) {
		return nil
	}
	return errStalled
}

// closeConnIfStalled closes the HTTP connection of a call after the response,
// if the node is stalled or rejects calls. Behind a TCP load balancer, only a
// new connection reaches another node, and a web page cannot make its browser
// open a new connection. gRPC clients reconnect by themselves.
func (s *Service) closeConnIfStalled(ctx context.Context) {
	t, isHTTP := httpcall.From[httpcall.HTTPCall](ctx)
	if !isHTTP {
		return
	}
	if isServing := s.checkStall(ctx) == nil && s.users.rejection.Load().reason() == nil; isServing {
		return
	}

	if s.closes.Allow() {
		t.CloseConnection()
	}
}
