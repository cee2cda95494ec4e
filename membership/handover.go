package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
)

// A node that stops may never return, so it hands its vote over. It only
// announces that it drains. The leader learns that from its next call, and
// planChange moves the vote. When nothing is left to do, the leader lists the
// server in its own description, which the draining node polls.

const (
	// handoverTimeout limits AwaitHandover. A handover usually takes a second,
	// and up to four under a new leader.
	handoverTimeout = 15 * time.Second

	// handoverInterval is the pause between two calls of AwaitHandover to the
	// leader.
	handoverInterval = 100 * time.Millisecond
)

// AnnounceDrain tells the leader that this node is going to stop. It does not
// block, and cannot be undone.
func (m *Membership) AnnounceDrain() {
	m.isDraining.Store(true)
	m.triggerUpdate()
}

// AwaitHandover waits, after [Membership.AnnounceDrain], until the leader lets
// this node stop: the node has no vote any more, or no other server can take it.
// In a cluster of up to three servers, it returns at once.
//
// It fails after 15 seconds, if no leader responds for [Options.StallTimeout],
// or if ctx ends. The node may stop nevertheless, and then counts as failed.
func (m *Membership) AwaitHandover(ctx context.Context) error {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	_, isServer := findByServerID(servers, m.options.Self.ServerID)
	if !isServer || len(servers) <= minVoters {
		return nil
	}

	ctx, cancel := context.WithTimeoutCause(ctx, handoverTimeout, errHandoverTimeout)
	defer cancel()
	lastResponse := time.Now()
	for {
		mayStop, err := m.askMayStop(ctx)
		switch {
		case mayStop || m.Removed() != nil:
			return nil
		case err == nil:
			lastResponse = time.Now()
		case time.Since(lastResponse) >= m.options.StallTimeout:
			return fmt.Errorf("%w: %w", chaterr.ErrNoLeader, err)
		}

		if !wait.Sleep(ctx, handoverInterval) {
			return context.Cause(ctx)
		}
	}
}

var errHandoverTimeout = errors.New("no other server was ready to take the vote in time")

// askMayStop asks the leader whether this node may stop.
func (m *Membership) askMayStop(ctx context.Context) (bool, error) {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	leader, ok := findByNodeID(servers, m.options.Raft.Leader())
	if !ok {
		return false, errors.New("this node knows none")
	}

	leader.Address, _ = m.options.AddressBook.serverAddr(leader.ID)
	info, err := m.probeServer(ctx, leader)
	return slices.Contains(info.MayStop, m.options.Self.ServerID), err
}

// findMayStop returns the server IDs of the draining servers for which the
// leader has nothing left to do.
func findMayStop(servers []serverState) (ids []string) {
	servers = slices.Clone(servers)
	markAway(servers)
	votesMove := slices.ContainsFunc(servers, func(s serverState) bool { return s.Voter && s.isAway })

	// A server that is down may just be restarting, and could then take a vote.
	mayReturn := slices.ContainsFunc(servers, func(s serverState) bool { return s.mayVote() && !s.Answers })

	for _, s := range servers {
		hasWaited := !mayReturn || s.DrainingFor >= stableFor
		keepsVote := !votesMove && hasWaited
		if s.Draining && s.Answers && (!s.Voter || keepsVote) {
			ids = append(ids, s.ServerID)
		}
	}
	return ids
}
