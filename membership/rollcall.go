package membership

import (
	"slices"
	"sync"

	"example.com/chat/internal/peer/nodeinfo"
)

// rollCall tells a node without a leader for which voters its cluster waits.
//
// The node's own configuration may be outdated, because votes move while nodes
// stop one after the other. So the voters are those that the node with the
// longest log knows.
type rollCall struct {
	voters  []string // server IDs; nil if this node knows a leader
	missing []string // the voters that do not respond

	// foundNoData is true if this node is a member, and neither it nor any member
	// that responds knows the voters.
	foundNoData bool
}

// callVoters calls the voters and the members in gossip, unless a leader is
// known. Gossip cannot replace these calls: it is slow to notice the failure of
// several nodes, and its pings do not show that a node has another data
// directory.
func (m *Membership) callVoters() rollCall {
	if m.options.Raft.Leader() != "" {
		return rollCall{}
	}

	newest := m.Self()
	called := map[string]nodeinfo.Server{}
	for _, serverID := range newest.Voters {
		id := nodeinfo.IDOfServer(serverID)
		addr, _ := m.options.AddressBook.serverAddr(id) // without one, the call fails
		called[serverID] = nodeinfo.Server{ID: id, ServerID: serverID, Address: addr}
	}
	for _, n := range m.Alive() {
		if n.ClusterID != "" && n.ClusterID == newest.ClusterID {
			called[n.ServerID] = nodeinfo.Server{ID: n.ID, ServerID: n.ServerID, Address: n.Address}
		}
	}

	var mu sync.Mutex // guards newest and responds
	responds := map[string]bool{}
	var calls sync.WaitGroup
	for _, s := range called {
		calls.Go(func() {
			info, err := m.probeServer(m.ctx, s)
			if err != nil || info.ServerID != s.ServerID {
				return
			}

			mu.Lock()
			defer mu.Unlock()
			responds[s.ServerID] = true
			if info.LastIndex > newest.LastIndex && len(info.Voters) > 0 {
				newest = info
			}
		})
	}
	calls.Wait()

	missing := slices.DeleteFunc(slices.Clone(newest.Voters), func(id string) bool { return responds[id] })
	return rollCall{
		voters:      newest.Voters,
		missing:     missing,
		foundNoData: newest.ClusterID != "" && len(newest.Voters) == 0,
	}
}

// correct returns the servers of this node's configuration, with the voters of
// the roll call in place of its own.
func (r rollCall) correct(servers []nodeinfo.Server) []nodeinfo.Server {
	if r.voters == nil {
		return servers
	}

	servers = slices.Clone(servers)
	for i, s := range servers {
		servers[i].Voter = slices.Contains(r.voters, s.ServerID)
	}
	for _, serverID := range r.voters {
		if _, isKnown := findByServerID(servers, serverID); !isKnown {
			servers = append(servers, nodeinfo.Server{ID: nodeinfo.IDOfServer(serverID), ServerID: serverID, Voter: true})
		}
	}
	return servers
}
