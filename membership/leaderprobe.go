package membership

import (
	"context"
	"math/rand/v2"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// minTransferInterval is the shortest time between two transfers that
// transferIfUnreachable starts on this node. If the followers cannot reach each
// other either, a transfer does not help, and only interrupts the cluster.
const minTransferInterval = time.Minute

// probeLeaderLoop calls the leader once in updateInterval, and records the
// results in leaderLink and leaderProgress. While there is no leader, it calls
// all voters instead.
func (m *Membership) probeLeaderLoop() {
	// With a ticker, the next call follows immediately after a call has timed
	// out.
	for range wait.Ticks(m.ctx, updateInterval) {
		leader := m.options.Raft.Leader()
		if addr, ok := m.options.AddressBook.serverAddr(leader); ok && leader != m.options.Self.ID {
			start := time.Now()
			ctx, cancel := context.WithTimeout(m.ctx, callTimeout)
			info, err := m.options.Peers.ProbeLeader(ctx, leader, addr)
			cancel()

			m.leaderLink.recordCall(leader, start, err)
			if err == nil {
				m.progress.record(info.Applied)
			}
			if err == nil && m.options.LeaderBackup != nil {
				m.options.LeaderBackup(info.Backup)
			}
		} else {
			m.leaderLink.forgetLeader()
		}

		result := m.callVoters()
		m.mu.Lock()
		m.rollCall = result
		m.mu.Unlock()
	}
}

// transferIfUnreachable transfers the leadership to another voter if a quorum
// of the voters report that they cannot call this node. It returns true if it
// has transferred the leadership.
func (m *Membership) transferIfUnreachable(servers []nodeinfo.Server) bool {
	var candidates []nodeinfo.Server
	contacts := m.currentContacts()
	voters := 0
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
	m.options.Raft.RecordFailedLeadership()
	err := m.options.Raft.TransferLeadership(m.ctx, next.ServerID)
	m.audit.Warn("transferring the leadership, because most voters cannot call this node; "+
		"check its firewall, address and certificate",
		zap.String("to", next.ID), zap.Error(err))
	return err == nil
}
