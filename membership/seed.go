package membership

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"example.com/chat/internal/peer/nodeinfo"
)

// One seed can lead to many nodes. A DNS name lists their addresses, so this
// node calls each address. A load balancer hides them, and a cluster may be
// among the nodes that have not responded. So this node must notice a load
// balancer before it forms a cluster. DESIGN.md says what it cannot notice.

const (
	// maxSeedAddresses limits the IP addresses of one name. It is enough for the
	// largest cluster with IPv4 and IPv6.
	maxSeedAddresses = 2 * maxServers

	// An address leads to only one node if this node has responded on
	// minResponses new connections in a row. After another node has responded
	// there, it takes minResponsesAfterChange. A node that has replaced another
	// one passes that test within seconds, and a load balancer does not.
	minResponses            = 16
	minResponsesAfterChange = 64
)

// seed is an element of Options.Seeds, with the addresses for which it stands.
type seed struct {
	name      string
	addresses []string // at least one
	isPartial bool     // the name has more than maxSeedAddresses
}

// resolveSeeds resolves all seeds concurrently.
func (m *Membership) resolveSeeds() []seed {
	seeds := make([]seed, len(m.options.Seeds))
	var lookups sync.WaitGroup
	for i, name := range m.options.Seeds {
		lookups.Go(func() { seeds[i] = m.resolveSeed(name) })
	}
	lookups.Wait()
	return seeds
}

// resolveSeed returns one address for each IP address of a name. The name of a
// single node stays as it is, so that the dialer chooses between IPv4 and IPv6.
func (m *Membership) resolveSeed(name string) seed {
	single := seed{name: name, addresses: []string{name}}
	if m.isAdvertised(name) {
		return single
	}

	ctx, cancel := context.WithTimeout(m.ctx, callTimeout)
	defer cancel()
	ips := slices.SortedFunc(slices.Values(m.options.LookupSeed(ctx, name)), netip.Addr.Compare)
	ips = slices.Compact(ips)
	isDualStack := len(ips) == 2 && ips[0].Is4() != ips[1].Is4()
	if len(ips) < 2 || isDualStack {
		return single
	}

	s := seed{name: name, isPartial: len(ips) > maxSeedAddresses}
	for _, ip := range ips[:min(len(ips), maxSeedAddresses)] {
		s.addresses = append(s.addresses, nodeinfo.Via(name, ip))
	}
	return s
}

// isAdvertised reports whether an address is that of a known node. Such an
// address must lead to only this node.
func (m *Membership) isAdvertised(addr string) bool {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	return slices.ContainsFunc(servers, func(s nodeinfo.Server) bool { return s.Address == addr }) ||
		slices.ContainsFunc(m.Alive(), func(n nodeinfo.Info) bool { return n.Address == addr })
}

func addressesOf(seeds []seed) (addresses []string) {
	for _, s := range seeds {
		addresses = append(addresses, s.addresses...)
	}
	return addresses
}

// checkSeeds calls all addresses of the seeds, and returns an error if forming a
// cluster with the candidates could cause a split brain.
func (m *Membership) checkSeeds(candidates []nodeinfo.Info) error {
	c := seedCheck{self: m.options.Self.ID, candidates: candidates, seeds: m.resolveSeeds()}
	addresses := addressesOf(c.seeds)

	// What an address has shown must outlast its silence and the next check.
	responders := map[string]responder{}
	for _, addr := range addresses {
		responders[addr] = m.responders[addr]
	}
	m.responders = responders

	c.responses = m.probeSeeds(addresses, candidates)
	if err := c.checkResponses(); err != nil {
		return err
	}
	if err := c.checkSilence(); err != nil {
		return err
	}
	if err := m.checkSingleNodes(slices.Sorted(maps.Keys(c.responses))); err != nil {
		return err
	}

	// Nodes may have started since, whose seeds do not lead to this node.
	for _, n := range m.Alive() {
		if err := c.checkNode(n, n.Address); err != nil {
			return err
		}
	}
	return nil
}

// probeSeeds calls the addresses concurrently, and returns the responses by
// address. It need not call the addresses of the known nodes.
func (m *Membership) probeSeeds(addresses []string, known []nodeinfo.Info) map[string]nodeinfo.Info {
	responses := map[string]nodeinfo.Info{}
	var targets []nodeinfo.Info
	for _, addr := range addresses {
		if n, ok := findFirst(known, func(n nodeinfo.Info) bool { return n.Address == addr }); ok {
			responses[addr] = n
		} else {
			targets = append(targets, nodeinfo.Info{Address: addr})
		}
	}

	probe := func(ctx context.Context, target nodeinfo.Info) func() error {
		n, err := m.options.ProbeSeed(ctx, target.Address)
		if dialErr, ok := errors.AsType[*nodeinfo.DialError](err); ok && dialErr.Kind == nodeinfo.Loop {
			n = m.Self()
			err = nil
		}
		return func() error {
			if err == nil {
				responses[target.Address] = n
				m.responders[target.Address] = m.responders[target.Address].record(n.ServerID)
			}
			return nil
		}
	}
	_ = m.callNodes(targets, probe) // an address that fails has no response
	return responses
}

// seedCheck is what a proposer has found at the addresses of its seeds.
type seedCheck struct {
	self       string          // node ID
	candidates []nodeinfo.Info // sorted by node ID
	seeds      []seed
	responses  map[string]nodeinfo.Info // by address
}

// checkResponses returns an error if a response shows that gossip is incomplete.
// Gossip may not have reached a node yet, and it hides a member that has the
// same node ID as a candidate.
func (c seedCheck) checkResponses() error {
	for _, addr := range slices.Sorted(maps.Keys(c.responses)) {
		if err := c.checkNode(c.responses[addr], addr); err != nil {
			return err
		}
	}
	return nil
}

// checkNode returns an error if the node at an address has another cluster, or
// may form one with other candidates.
func (c seedCheck) checkNode(n nodeinfo.Info, addr string) error {
	last := c.candidates[len(c.candidates)-1]
	candidate, hasKnownID := findFirst(c.candidates, func(other nodeinfo.Info) bool { return other.ID == n.ID })
	isCandidate := hasKnownID && candidate.ServerID == n.ServerID

	switch {
	case n.Formed, n.ClusterID != "" && !isCandidate:
		return fmt.Errorf("node %q at %s is a member of cluster %q; "+
			"waiting to join it, which needs a node ID that no member has", n.ID, addr, n.ClusterID)
	case !hasKnownID && n.Expect == last.Expect && n.ID < last.ID:
		return fmt.Errorf("waiting until gossip sees node %q, which responds at %s", n.ID, addr)
	case !isCandidate && n.Proposing:
		return fmt.Errorf("waiting for node %q at %s, which is forming a cluster with other nodes", n.ID, addr)
	}
	return nil
}

// checkSilence returns an error if a cluster may run at the addresses that have
// not responded.
func (c seedCheck) checkSilence() error {
	var silent []string
	for _, s := range c.seeds {
		addresses := c.silentAddresses(s)
		silent = append(silent, addresses...)

		switch {
		case s.isPartial:
			return fmt.Errorf("the seed %s has more than %d IP addresses, and the others may lead to a cluster; "+
				"to form a new cluster, use a name that resolves only to its nodes", s.name, maxSeedAddresses)
		case len(s.addresses) > 1 && len(addresses) >= len(c.candidates):
			// The silent addresses are enough for a cluster that is restarting.
			return fmt.Errorf("waiting for the seed %s and %d more of its addresses, which may hold the data of "+
				"a cluster; to form a new cluster without them, remove their DNS records", addresses[0], len(addresses)-1)
		}
	}

	// A node that is not a seed must not take the place of a silent seed, which
	// may have the data of a cluster to which the other nodes were added later.
	// That is unavoidable only if the seeds work, but are too few to form the
	// cluster.
	hasEnoughSeeds := len(c.responses)+len(silent)+1 >= len(c.candidates)
	mustWait := len(silent) > 0 && (hasEnoughSeeds || len(c.responses) == 0)
	if n, ok := findFirst(c.candidates, c.isNoSeed); ok && mustWait {
		return fmt.Errorf("waiting for the seed %s, which may hold the data of a cluster; "+
			"to form a new cluster without it, put the address of node %q in the seeds", silent[0], n.ID)
	}
	return nil
}

// silentAddresses returns an address for each node of a seed that has not
// responded. A node may have both IPv4 and IPv6, and listen on only one. So only
// the family with the most responses counts.
func (c seedCheck) silentAddresses(s seed) []string {
	silent := map[bool][]string{} // by whether the family is IPv6
	responses := map[bool]int{}
	for _, addr := range s.addresses {
		_, ip := nodeinfo.SplitVia(addr)
		if _, ok := c.responses[addr]; ok {
			responses[ip.Is6()]++
		} else {
			silent[ip.Is6()] = append(silent[ip.Is6()], addr)
		}
	}

	if responses[true] == responses[false] {
		return silent[len(silent[true]) > len(silent[false])]
	}
	return silent[responses[true] > responses[false]]
}

// isNoSeed reports whether a candidate is another node to which no seed leads.
func (c seedCheck) isNoSeed(candidate nodeinfo.Info) bool {
	for _, n := range c.responses {
		if n.ID == candidate.ID {
			return false
		}
	}
	return candidate.ID != c.self
}

// checkSingleNodes returns an error unless each address leads to only one node.
// It calls an address again if that is not clear yet.
func (m *Membership) checkSingleNodes(addresses []string) error {
	addresses = slices.DeleteFunc(addresses, m.isAdvertised)

	var again []string
	for _, addr := range addresses {
		count := min(m.responders[addr].missingResponses(), minResponses-1)
		again = append(again, slices.Repeat([]string{addr}, count)...)
	}
	m.probeSeeds(again, nil)

	for _, addr := range addresses {
		switch r := m.responders[addr]; {
		case r.missingResponses() == 0:
		case r.hasChanged:
			return fmt.Errorf("different nodes respond at the seed %s, as behind a load balancer, "+
				"which may hide a cluster; to form a new cluster, replace this seed (--join) with the addresses of "+
				"the nodes, or with a DNS name that resolves to all of them, such as a headless service", addr)
		default:
			return fmt.Errorf("waiting for the seed %s, which responds to only some calls", addr)
		}
	}
	return nil
}

// responder is the node that has last responded at an address.
type responder struct {
	serverID   string
	responses  int  // in a row
	hasChanged bool // another node has responded before
}

// record returns the state after one more response.
func (r responder) record(serverID string) responder {
	if serverID != r.serverID {
		r = responder{serverID: serverID, hasChanged: r.responses > 0}
	}
	r.responses++
	return r
}

// missingResponses returns how often the node must still respond to show that
// it is the only node at the address.
func (r responder) missingResponses() int {
	if r.hasChanged {
		return max(minResponsesAfterChange-r.responses, 0)
	}
	return max(minResponses-r.responses, 0)
}
