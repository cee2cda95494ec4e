//go:build heavy || full || race

package simtest

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
)

// wrongServers returns how the servers of the cluster differ from the members,
// or "": 1, 2, 3 or 5 members vote, and nodes that were removed know it.
func (s *simulation) wrongServers(leader cluster.Status) string {
	for n, confirmed := range s.removed {
		switch {
		case confirmed && slices.ContainsFunc(leader.Servers, func(v cluster.Server) bool { return v.Address == n.Addr }):
			s.history.recordViolation("%s was removed, and is a server again: %s", n.Name, describeServers(leader))
		case n.Node != nil && !strings.Contains(n.Status().Detail, "has removed node"):
			return fmt.Sprintf("%s does not know that it was removed: %s", n.Name, n.Status().Detail)
		}
	}

	for _, v := range leader.Servers {
		if v.Role == cluster.Voter && !slices.Contains(nodeIDs(s.members), v.ID) {
			return v.ID + " is not a member, and votes"
		}
	}

	want := neededVoters(s.members)
	if leader.Voters == 3 && want > 3 {
		want = max(3, neededVoters(s.steadyMembers()))
	}
	hasOthers := len(leader.Servers) != len(s.members) && !s.isUnattended
	if hasOthers || leader.Voters != want || leader.FailuresTolerated != (want-1)/2 {
		return fmt.Sprintf("%d failures are tolerated, and the servers are %s", leader.FailuresTolerated, describeServers(leader))
	}
	return s.wrongSpread(leader)
}

// steadyMembers returns the members that cannot be flapping. A server that flaps
// stays on standby for minutes, unless it is needed as the third voter.
func (s *simulation) steadyMembers() []*chattest.Node {
	s.load.mu.Lock()
	defer s.load.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.members), func(n *chattest.Node) bool {
		return max(s.interruptions[n], s.load.failures[n.Options.NodeID]) >= 3
	})
}

// neededVoters returns how many of the members must be voters.
func neededVoters(members []*chattest.Node) int {
	n := 0
	for _, m := range members {
		if !m.Options.ReadReplica {
			n++
		}
	}
	return []int{0, 1, 2, 3, 3, 5}[min(n, 5)]
}

// describeServers returns a text such as "n1 voter, n4 standby leaving".
func describeServers(status cluster.Status) string {
	var texts []string
	for _, v := range status.Servers {
		text := v.ID + " " + v.Role.String()
		if v.Zone != "" {
			text += " in " + v.Zone
		}
		if v.Leaving {
			text += " leaving"
		}
		texts = append(texts, text)
	}
	return strings.Join(texts, ", ")
}

// watchServers checks each change that a leader makes to its servers: if most
// voters ran before, most voters run afterwards. It also notices a node that
// repairs its state, which would hide that the state had diverged.
func (l *load) watchServers() {
	before := map[*session]cluster.Status{}
	for !l.stopped.Load() {
		now := l.statuses()
		running := map[string]bool{} // by node ID; also if the node has ended since the last check
		for _, status := range slices.Concat(slices.Collect(maps.Values(before)), slices.Collect(maps.Values(now))) {
			if status.ClusterID != "" { // an empty node is not the server with its ID
				running[status.NodeID] = true
			}
		}

		for s, new := range now {
			if errors.Is(s.node.Err(), chaterr.ErrDiverged) {
				l.history.recordViolation("%s has another state than the majority", s.name)
			}
			old := before[s]
			stillLeads := old.Role == cluster.Leader && new.Role == cluster.Leader && old.Term == new.Term
			if stillLeads {
				l.countFailures(old, new)
			}
			if stillLeads && hasQuorum(old, running) && !hasQuorum(new, running) {
				l.history.recordViolation("%s has removed the quorum: the servers were %s, and are %s",
					s.name, describeServers(old), describeServers(new))
			}
		}

		before = now
		time.Sleep(50 * time.Millisecond)
	}
}

// countFailures counts the servers that have failed between two statuses of a
// leader.
func (l *load) countFailures(old, new cluster.Status) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, v := range new.Servers {
		wasAlive := slices.ContainsFunc(old.Servers, func(o cluster.Server) bool { return o.ID == v.ID && o.Alive })
		if wasAlive && !v.Alive {
			l.failures[v.ID]++
		}
	}
}

// statuses returns the status of each node that runs.
func (l *load) statuses() map[*session]cluster.Status {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := map[*session]cluster.Status{}
	for _, s := range l.sessions {
		all[s] = s.node.Status()
	}
	return all
}

// hasQuorum reports whether most voters run.
func hasQuorum(status cluster.Status, running map[string]bool) bool {
	n := 0
	for _, v := range status.Servers {
		if v.Role == cluster.Voter && running[v.ID] {
			n++
		}
	}
	return n > status.Voters/2
}

// failVoters ends as many voters of a stable cluster as it tolerates, and
// expects that it accepts messages.
func (s *simulation) failVoters() {
	leader := s.leader()
	if leader == nil {
		return
	}

	status := leader.Status()
	s.rng.Shuffle(len(status.Servers), func(i, j int) {
		status.Servers[i], status.Servers[j] = status.Servers[j], status.Servers[i]
	})
	failed := 0
	for _, v := range status.Servers {
		at := slices.IndexFunc(s.members, func(n *chattest.Node) bool { return n.Addr == v.Address })
		if v.Role == cluster.Voter && at >= 0 && failed < status.FailuresTolerated {
			s.kill(s.members[at])
			failed++
		}
	}

	begin := time.Now()
	acked := s.history.acknowledgements()
	for s.history.acknowledgements() == acked {
		if time.Since(begin) > availableWithin {
			s.history.recordViolation("%d of %d voters have failed, and no message was acknowledged for %v\n%s",
				failed, status.Voters, availableWithin, s.Cluster)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}
