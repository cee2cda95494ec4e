package operator

import (
	"sync"
	"time"
)

const (
	// UpdateInterval is the time between two calls of [Reporter.UpdateElection].
	UpdateInterval = 200 * time.Millisecond

	// announceAfter is how long a node has no leader before it tells its clients
	// to wait. Most elections end sooner, and cost less than two frames on each
	// stream.
	announceAfter = 300 * time.Millisecond
)

// electionMonitor decides what a node without a leader does with its clients.
// If the other voters of a quorum have no leader either, no other node would
// serve the clients better, so the node keeps them. Otherwise it is cut off, and
// sends them away. It is safe for concurrent use.
type electionMonitor struct {
	timeout time.Duration // Options.StallTimeout

	mu         sync.Mutex // guards the fields below
	lastUpdate time.Time
	lastLeader time.Time     // of the last update with a leader
	alone      time.Duration // since the last leader, or the last sign of an election
	isCutOff   bool
	isElecting bool
}

// newElectionMonitor returns the monitor of a node that has seen nobody yet.
func newElectionMonitor(timeout time.Duration) *electionMonitor {
	return &electionMonitor{timeout: timeout, alone: timeout, isCutOff: true}
}

// update records whether the node has a leader, and when it has last seen a
// quorum without one.
func (m *electionMonitor) update(now time.Time, hasLeader bool, electionSeenAt time.Time) {
	m.mu.Lock()
	defer m.mu.Unlock()

	// A node that was paused or starved could not hear the others, so that time
	// does not show that it is cut off.
	m.alone += min(now.Sub(m.lastUpdate), 2*UpdateInterval)
	m.lastUpdate = now
	if hasLeader {
		m.lastLeader = now
		m.alone = 0
	}

	hasSeenElection := electionSeenAt.After(m.lastLeader)
	limit := m.timeout
	if hasSeenElection {
		m.alone = min(m.alone, now.Sub(electionSeenAt))
		limit *= 2 // a voter is silent while it stores a term and a vote, and its disk may be slow
	}

	m.isCutOff = m.alone >= limit
	m.isElecting = hasSeenElection && !m.isCutOff && now.Sub(m.lastLeader) >= announceAfter
}

// isCutOff reports whether the node has seen neither a leader nor an election
// for too long.
func (r *Reporter) isCutOff() bool {
	r.election.mu.Lock()
	defer r.election.mu.Unlock()
	return r.election.isCutOff
}

// UpdateElection must be called once in each [UpdateInterval].
func (r *Reporter) UpdateElection() {
	replica := r.options.Machine.Replica
	r.election.update(time.Now(), replica.Leader() != "", replica.ElectionSeenAt())
}

// IsElecting reports whether the cluster was electing a leader at the last
// [Reporter.UpdateElection], so that the node's clients should wait.
func (r *Reporter) IsElecting() bool {
	r.election.mu.Lock()
	defer r.election.mu.Unlock()
	return r.election.isElecting
}

// ReachesQuorum reports whether the network still connects this node with a
// quorum. It does not need the other nodes to respond in time, so it tells a node
// that is cut off from a cluster without CPU time.
func (r *Reporter) ReachesQuorum() bool {
	o := r.options
	servers, _, _ := o.Machine.Replica.Servers() // there are none after an error

	voters, reached := 0, 0
	for _, s := range servers {
		if !s.Voter {
			continue
		}
		voters++
		if s.ID == o.NodeID || time.Since(o.Peers.Tunnels.LastContact(s.Address)) < o.StallTimeout {
			reached++
		}
	}
	return reached > voters/2
}
