package handler

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/rpc/internal/httpcall"
)

// A stalled node still serves calls, but it receives no new log entries, or
// cannot pass changes on to the leader. Its clients would wait without noticing
// the problem, so the node sends them to other nodes: it rejects changes and
// the reads that would have to wait, and it ends its streams. The other reads
// continue to work, because the other nodes may be stalled too.
//
// An election is not a stall, because the other nodes have no leader either. The
// node keeps its clients, and its streams tell them when to wait and to continue.

// overloadedStallTime is how long an overloaded node keeps its clients during a
// stall. Without CPU time, all nodes lag and miss each other's responses. Their
// clients would only change places, and each move costs a new connection.
const overloadedStallTime = 10 * time.Second

// maxAnnouncementTurns limits the turns of announceLeader. Most of many thousand
// streams are idle, and would only delay the others.
const maxAnnouncementTurns = 512

// errStalled sends a client to another node. Its text names no nodes, because
// unauthenticated clients can receive it.
var errStalled = fmt.Errorf("%w: this node is cut off from the leader, or lags behind; continue on another node",
	chaterr.ErrNoLeader)

// updateStall records whether the node is stalled or elects, because asking for
// each delivery would cost too much. When a stall begins, and when an election
// begins or ends, it wakes the Subscribe streams, which would otherwise go on
// waiting for events.
func (s *Service) updateStall() {
	if s.options.Stall() == nil {
		s.stallStart.Store(nil)
	} else if s.stallStart.Load() == nil {
		s.stallStart.Store(new(time.Now()))
	}

	stalled := s.isStalled()
	electing := !stalled && s.isElecting()
	wasStalled := s.stalled.Swap(stalled)
	wasElecting := s.electing.Swap(electing)
	switch {
	case stalled && !wasStalled, electing && !wasElecting:
		s.options.Hub.WakeAll()
	case wasElecting && !electing:
		go s.announceLeader()
	}
}

// announceLeader wakes the streams after an election, and their clients then send
// the changes that have waited. An overloaded node would read all of these before
// it finished the first. So the streams wait in the overload queue, like the calls
// that will follow. Their next frame, at the latest a heartbeat, has the news anyway.
func (s *Service) announceLeader() {
	ctx, cancel := context.WithTimeout(s.servingContext(context.Background()), heartbeatInterval)
	defer cancel()

	all := s.options.Hub.Subscriptions()
	for group := range slices.Chunk(all, len(all)/maxAnnouncementTurns+1) {
		if ctx.Err() == nil {
			_ = s.options.Queue.WaitCall(ctx, netip.Prefix{}, 0) // a stream without a turn must wake, too
		}
		for _, sub := range group {
			sub.Wake()
		}
	}
}

// isElecting reports whether the clients should wait for a leader. On an
// overloaded node, the votes that would show an election time out until the
// clients wait, so such a node assumes one from the loss of its leader until the
// first commit of the next one.
func (s *Service) isElecting() bool {
	switch {
	case s.Draining(): // the application's calls must fail, so that its process can end
		return false
	case s.options.IsElecting != nil && s.options.IsElecting():
		return true
	default:
		return !s.options.Replica.HasWorkingLeader() && s.lacksOnlyCPU()
	}
}

// checkStall returns errStalled if the node is stalled. It returns nil for a
// client within the process, because that client has no other node to go to.
func (s *Service) checkStall(ctx context.Context) error {
	if !s.isStalled() || byApplication(ctx) {
		return nil
	}
	return errStalled
}

// isStalled reports whether the node must send its clients away.
func (s *Service) isStalled() bool {
	if s.options.Stall() == nil {
		return false
	}

	start := s.stallStart.Load()
	hasLasted := start != nil && time.Since(*start) >= overloadedStallTime
	return hasLasted || !s.lacksOnlyCPU()
}

// lacksOnlyCPU reports whether the node is overloaded, but not cut off.
func (s *Service) lacksOnlyCPU() bool {
	return s.options.Queue.IsOverloaded() && (s.options.ReachesQuorum == nil || s.options.ReachesQuorum())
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
