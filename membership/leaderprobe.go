package membership

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// minTransferInterval is the shortest time between two transfers that
// transferIfCutOff starts on this node. If the followers cannot reach each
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
			m.hasEndedQuorum.Store(false)

			start := time.Now()
			ctx, cancel := context.WithTimeout(m.ctx, callTimeout)
			info, err := m.options.Peers.ProbeLeader(ctx, leader, addr)
			cancel()

			m.leaderLink.recordCall(leader, start, err)
			if err == nil {
				m.progress.record(info.Applied)
				m.recordCopyProgress(info.Applied)
				m.recordReport(leader, info.Contacts)
				m.followPeriod(info)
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

// transferIfCutOff transfers the leadership to another voter if this node cannot
// do the work of a leader, because the voters cannot call it, or because it
// cannot reach the bucket. It returns true if it has transferred the leadership.
func (m *Membership) transferIfCutOff(servers []nodeinfo.Server) bool {
	if time.Since(m.lastTransfer) < minTransferInterval {
		return false
	}

	contacts := m.currentContacts()
	var responses []nodeinfo.Info // of the voters
	voters := 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if c := contacts[s.ServerID]; c.unanswered == 0 {
			responses = append(responses, c.info)
		}
	}

	if next, ok := m.selectIfUnreachable(responses, voters); ok {
		m.options.Raft.RecordFailedLeadership()
		return m.giveWay(next, "transferring the leadership, because most voters cannot call this node; "+
			"check its firewall, address and certificate")
	}
	if next, ok := m.selectIfWithoutBucket(responses); ok {
		return m.giveWay(next, "transferring the leadership, because this node cannot renew the lease of the bucket; "+
			"check its access to the bucket")
	}
	return false
}

// selectIfUnreachable returns a successor if a quorum of the voters report that
// they cannot call this node.
func (m *Membership) selectIfUnreachable(responses []nodeinfo.Info, voters int) (next nodeinfo.Info, ok bool) {
	candidates := slices.DeleteFunc(slices.Clone(responses), func(n nodeinfo.Info) bool {
		return n.UnreachableLeader != m.options.Self.ID
	})
	if len(candidates) <= voters/2 {
		return next, false
	}
	return candidates[rand.IntN(len(candidates))], true
}

// selectIfWithoutBucket returns a successor if this node cannot renew the lease
// of the bucket, and another voter can read that lease. A voter with an older
// lease has a copy of the bucket, and must not continue in that copy.
func (m *Membership) selectIfWithoutBucket(responses []nodeinfo.Info) (next nodeinfo.Info, ok bool) {
	if m.options.Lease == nil {
		return next, false
	}
	newest, givesWay := m.options.Lease()
	if !givesWay {
		return next, false
	}

	for _, n := range responses {
		if n.Lease.Time.After(newest.Time) {
			newest = n.Lease
		}
	}
	return findFirst(responses, func(n nodeinfo.Info) bool {
		return n.Lease.IsOverdue && n.Lease.Time.Equal(newest.Time) && !n.Draining
	})
}

// giveWay transfers the leadership, and reports whether that has succeeded.
func (m *Membership) giveWay(next nodeinfo.Info, message string) bool {
	m.lastTransfer = time.Now()
	err := m.options.Raft.TransferLeadership(m.ctx, next.ServerID)
	m.audit.Warn(message, zap.String("to", next.ID), zap.Error(err))
	return err == nil
}
