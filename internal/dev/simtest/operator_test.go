//go:build heavy || full || race

package simtest

import (
	"context"
	"errors"
	"slices"
	"time"

	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// requests are the steps of an operator, with their weights. Each of them gets
// a random member. The operator makes them at any time and in any order, and
// the cluster rejects some of them.
var requests = []weightedStep{
	{3, func(s *simulation, n *chattest.Node) { s.remove(n) }},
	{1, func(s *simulation, n *chattest.Node) { s.remove(n, s.randomMember()) }},
	{1, func(s *simulation, _ *chattest.Node) { s.remove(s.members...) }},
	{1, (*simulation).keep},
	{2, (*simulation).transfer},
	{2, (*simulation).leave},
	{2, func(s *simulation, _ *chattest.Node) { s.join(false) }},
	{1, func(s *simulation, _ *chattest.Node) { s.join(true) }},
	{2, (*simulation).replaceDead},
	// also those that were removed, with their data
	{1, func(s *simulation, _ *chattest.Node) { s.start(s.Nodes) }},
}

// request calls f with the access to the cluster through a random node that
// runs. The context often ends before the cluster has finished the change.
func (s *simulation) request(f func(context.Context, *admin.Client) error) error {
	running := slices.DeleteFunc(slices.Clone(s.Nodes), func(n *chattest.Node) bool { return n.Node == nil })
	if len(running) == 0 {
		return client.ErrNoLeader
	}

	longest := []time.Duration{200 * time.Millisecond, 10 * time.Second}[s.rng.IntN(2)]
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(s.rng.Int64N(int64(longest))))
	defer cancel()
	return f(ctx, running[s.rng.IntN(len(running))].Admin())
}

// remove removes members. In half of all cases in which the removal still
// continues, the leader fails.
func (s *simulation) remove(nodes ...*chattest.Node) {
	ids := nodeIDs(nodes)
	s.log("remove %v", ids)
	err := s.request(func(ctx context.Context, c *admin.Client) error { return c.RemoveServers(ctx, ids...) })
	s.log("removed %v: %v", ids, err)
	if l := s.leader(); errors.Is(err, context.DeadlineExceeded) && l != nil && s.rng.IntN(2) == 0 {
		s.kill(l)
	}
	s.recordRemoval(err, nodes...)
}

// recordRemoval updates the members after a request to remove some of them. If
// its result is unknown, the operator still wants the removal.
func (s *simulation) recordRemoval(err error, nodes ...*chattest.Node) {
	if errors.Is(err, admin.ErrQuorumAtRisk) || errors.Is(err, admin.ErrNoSuchServer) || errors.Is(err, client.ErrNoLeader) {
		return // nothing was changed
	}
	rest := slices.DeleteFunc(slices.Clone(s.members), func(n *chattest.Node) bool { return slices.Contains(nodes, n) })
	if neededVoters(rest) == 0 {
		return // an earlier removal of other nodes has failed, and the operator keeps these
	}

	s.members = rest
	for _, n := range nodes {
		hasSameID := func(o *chattest.Node) bool { return o != n && o.Options.NodeID == n.Options.NodeID }
		isUnique := !slices.ContainsFunc(s.Nodes, hasSameID)
		// the cluster may have removed another node with this ID
		s.removed[n] = err == nil && isUnique
		if err == nil && s.rng.IntN(2) == 0 {
			s.retire(n) // the cluster does not need its disk any more
		}
	}
}

// keep cancels a removal at a random step.
func (s *simulation) keep(n *chattest.Node) {
	id := n.Options.NodeID
	err := s.request(func(ctx context.Context, c *admin.Client) error { return c.RemoveServers(ctx, id) })
	s.log("remove %s and keep it: %v", id, err)
	err = s.request(func(ctx context.Context, c *admin.Client) error { return c.KeepServers(ctx, id) })
	s.log("kept %s: %v", id, err)
}

func (s *simulation) transfer(to *chattest.Node) {
	id := to.Options.NodeID
	err := s.request(func(ctx context.Context, c *admin.Client) error { return c.TransferLeadership(ctx, id) })
	s.log("transferred the leadership to %s: %v", id, err)
}

// leave ends a node that never returns, unless the cluster cannot do without
// it.
func (s *simulation) leave(n *chattest.Node) {
	if n.Node == nil {
		return
	}
	s.log("%s leaves", n.Name)
	err := s.request(func(ctx context.Context, _ *admin.Client) error { return n.Leave(ctx) })
	s.log("%s has left: %v", n.Name, err)
	s.kill(n)
	s.recordRemoval(err, n)
}

// replaceDead loses a node with its disk, and adds one with another ID. The
// operator removes the old one before, afterwards, or only at the end.
func (s *simulation) replaceDead(n *chattest.Node) {
	if n.Options.ReadReplica {
		return
	}
	if !s.mayLoseDisk() {
		return
	}

	s.retire(n)
	s.log("%s is lost", n.Name)
	s.sleep(20 * time.Second)
	s.members = slices.DeleteFunc(s.members, func(m *chattest.Node) bool { return m == n })

	order := s.rng.IntN(3)
	if order == 0 {
		s.remove(n)
	}
	s.join(false)
	s.sleep(20 * time.Second) // the cluster replaces a voter after ten seconds
	if order == 1 {
		s.remove(n)
	}
}

// correctServers retries the requests whose result was unknown, as an operator
// does who reads the status of the cluster.
func (s *simulation) correctServers() {
	leader := s.leader()
	if leader == nil {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	wanted := nodeIDs(s.members)
	servers := leader.Status().Servers
	for _, v := range servers {
		switch isWanted := slices.Contains(wanted, v.ID); {
		case isWanted && v.Leaving:
			err := leader.Admin().KeepServers(ctx, v.ID)
			s.log("keep %s: %v", v.ID, err)
		case !isWanted && !v.Leaving:
			err := leader.Admin().RemoveServers(ctx, v.ID)
			s.log("remove %s: %v", v.ID, err)
		}
	}

	for _, id := range wanted {
		if !slices.ContainsFunc(servers, func(v cluster.Server) bool { return v.ID == id }) {
			err := leader.Admin().KeepServers(ctx, id)
			s.log("keep %s: %v", id, err)
		}
	}
}

func nodeIDs(nodes []*chattest.Node) (ids []string) {
	for _, n := range nodes {
		ids = append(ids, n.Options.NodeID)
	}
	return ids
}
