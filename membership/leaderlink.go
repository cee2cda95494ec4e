package membership

import (
	"fmt"
	"sync"
	"time"

	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// leaderLink is what a follower knows about its link to the leader.
//
// Raft's heartbeats are small, and use a connection that the leader opens. So
// they do not prove that the follower can forward commands to the leader. The
// follower finds that out by calling the leader itself. A leaderLink is safe
// for concurrent use.
type leaderLink struct {
	timeout time.Duration // see Options.StallTimeout

	mu           sync.Mutex // guards the fields below
	leader       string     // node ID of the leader that was called last
	failingSince time.Time  // start of the first failed call in a row, or zero
}

// recordCall records the result of a call to the leader that began at start.
func (l *leaderLink) recordCall(leader string, start time.Time, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if leader != l.leader || err == nil {
		l.leader = leader
		l.failingSince = time.Time{}
	}
	if err != nil && l.failingSince.IsZero() {
		l.failingSince = start
	}
}

// forgetLeader discards the failed calls to a former leader, so that these
// calls do not count if that node is elected again.
func (l *leaderLink) forgetLeader() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failingSince = time.Time{}
}

// isUnreachable reports whether all calls to a leader have failed for the
// timeout.
func (l *leaderLink) isUnreachable(leader string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return leader == l.leader && !l.failingSince.IsZero() && time.Since(l.failingSince) >= l.timeout
}

// Stall reports whether this node is a stalled follower, and returns a finding
// that explains the stall. A follower is stalled if, for
// [Options.StallTimeout], all its calls to the leader have failed, or it has
// lacked an entry that the leader has applied. The leader and a node without a
// leader are never stalled in this sense. Stall does not block.
func (m *Membership) Stall() (finding cluster.Finding, stalled bool) {
	self := m.options.Self.ID
	leader := m.options.Raft.Leader()
	if leader == "" || leader == self {
		return finding, false
	}
	if m.leaderLink.isUnreachable(leader) {
		return newUnreachableFinding(self, leader), true
	}
	if lag := m.progress.lag(m.options.Raft.Applied()); lag > 0 {
		return newLagFinding(self, lag), true
	}
	return finding, false
}

func newUnreachableFinding(id, leader string) cluster.Finding {
	return finding.Warning(cluster.LeaderUnreachable, id,
		fmt.Sprintf("%s hears the leader %s, but cannot call it, and is turning its clients away", id, leader),
		fmt.Sprintf("check that connections from %s reach %s: "+
			"its firewall, address and certificate, and the MTU of the path", id, leader))
}

func newLagFinding(id string, lag uint64) cluster.Finding {
	return finding.Warning(cluster.ServerLags, id,
		fmt.Sprintf("%s is %d log entries behind the leader, and is turning its clients away", id, lag),
		fmt.Sprintf("if the number does not decrease, check the CPU, the disk and the network of %s; "+
			"a wrong MTU lets only small packets pass", id))
}
