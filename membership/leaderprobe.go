package membership

import (
	"math/rand/v2"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/node"
)

const (
	// leaderProbeInterval is the pause between two calls of a follower to the leader.
	leaderProbeInterval = 4 * time.Second
	// minTransferInterval limits the interruptions by transferIfUnreachable if the followers cannot reach each other either.
	minTransferInterval = time.Minute
)

// probeLeaderLoop finds out whether this node can call the leader. Raft uses only connections that the leader opens, so it does not
// notice a leader to which no follower can forward commands. Without a leader, it calls all voters.
func (m *Membership) probeLeaderLoop() {
	previous, unanswered := "", 0
	for pause := leaderProbeInterval; ; {
		select {
		case <-time.After(pause):
		case <-m.ctx.Done():
			return
		}
		leader := m.options.Raft.Leader()
		if leader != previous {
			previous, unanswered = leader, 0
		}
		if addr, ok := m.options.AddressBook.serverAddr(leader); ok && leader != m.options.Self.ID {
			unanswered++
			if _, err := m.probeServer(m.ctx, node.Server{ID: leader, Address: addr}); err == nil {
				unanswered = 0
			}
		}
		if unanswered < silentAfter {
			leader = ""
		}
		m.unreachableLeader.Store(leader)
		missing := m.findMissingVoters()
		m.mu.Lock()
		m.missing = missing
		m.mu.Unlock()
		if pause = leaderProbeInterval; len(missing) > 0 {
			pause = updateInterval
		}
	}
}

// findMissingVoters returns the server IDs of the voters that do not answer, or nothing if a leader is known. Gossip notices the
// failure of several nodes late, and its pings do not show that a node has another data directory.
func (m *Membership) findMissingVoters() (missing []string) {
	if m.options.Raft.Leader() != "" {
		return nil
	}
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	var mu sync.Mutex
	var calls sync.WaitGroup
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		calls.Go(func() {
			s.Address, _ = m.options.AddressBook.serverAddr(s.ID)
			if info, err := m.probeServer(m.ctx, s); err != nil || info.ServerID != s.ServerID {
				mu.Lock()
				defer mu.Unlock()
				missing = append(missing, s.ServerID)
			}
		})
	}
	calls.Wait()
	return missing
}

// transferIfUnreachable passes the leadership on if a majority of the voters cannot call this node, and reports whether it did.
func (m *Membership) transferIfUnreachable(servers []node.Server) bool {
	var candidates []node.Server
	contacts, voters := m.currentContacts(), 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if c := contacts[s.ServerID]; c.unanswered == 0 && c.info.UnreachableLeader == m.options.Self.ID {
			candidates = append(candidates, s)
		}
	}
	if len(candidates) <= voters/2 || time.Since(m.lastTransfer) < minTransferInterval {
		return false
	}
	m.lastTransfer = time.Now()
	next := candidates[rand.IntN(len(candidates))]
	err := m.options.Raft.TransferLeadership(m.ctx, next.ServerID)
	m.audit.Warn("transferring the leadership, because most voters cannot call this node; check its firewall, address and certificate",
		zap.String("to", next.ID), zap.Error(err))
	return err == nil
}
