package membership

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// A new node that waits for its cluster is normal while the other nodes start.
// It is not normal if they run, and an option is wrong. To tell the two apart,
// the node calls all addresses that it knows, and looks for a mistake that the
// responses prove. The result is only reported, and decides nothing.

// setupMistake is a reason for which waiting will not give this node a cluster.
type setupMistake struct{ text, fix string }

// fixInText is the fix of a mistake whose text already says what to change.
const fixInText = "correct that, and restart the nodes that you have changed"

// recordDelay is how long the DNS record of a new node may take to appear. DNS
// servers cache the absence of a record, in Kubernetes for 30 seconds.
const recordDelay = time.Minute

// survey is what a new node has found at the addresses that it knows.
type survey struct {
	self  nodeinfo.Info
	seeds []string // all their addresses

	// Each called address is in one of these maps.
	nodes  map[string]nodeinfo.Info
	errors map[string]*nodeinfo.DialError

	// unresolvedSince has the addresses whose names do not resolve, with the
	// time of the first such survey.
	unresolvedSince map[string]time.Time
}

// checkSetupLoop looks for mistakes until this node has heard of a leader.
func (m *Membership) checkSetupLoop() {
	defer m.mistake.Store(nil)
	if len(m.options.Seeds) == 0 {
		return
	}

	var s survey
	for range wait.Ticks(m.ctx, updateInterval) {
		if !m.isNew() {
			return
		}
		s = m.takeSurvey(s)
		m.mistake.Store(s.findMistake())
	}
}

// isNew reports whether this node has not been part of a working cluster yet.
func (m *Membership) isNew() bool { return !m.options.Raft.Formed() && m.options.Raft.Leader() == "" }

// currentMistake returns the last result of checkSetupLoop, or nil.
func (m *Membership) currentMistake() *setupMistake {
	if mistake := m.mistake.Load(); mistake != nil && m.isNew() {
		return mistake
	}
	return nil
}

// takeSurvey calls the seeds and the nodes in gossip, which include this node.
// Then it calls the addresses that the responses advertise.
func (m *Membership) takeSurvey(previous survey) survey {
	s := survey{
		self:   m.Self(),
		seeds:  addressesOf(m.resolveSeeds()),
		nodes:  map[string]nodeinfo.Info{},
		errors: map[string]*nodeinfo.DialError{},

		unresolvedSince: map[string]time.Time{},
	}

	targets := m.Alive()
	for _, addr := range s.seeds {
		targets = append(targets, nodeinfo.Info{Address: addr})
	}
	m.extendSurvey(s, targets)
	m.extendSurvey(s, s.runningNodes())

	for addr, err := range s.errors {
		if err.Kind == nodeinfo.Unresolved {
			s.unresolvedSince[addr] = cmp.Or(previous.unresolvedSince[addr], time.Now())
		}
	}
	return s
}

// extendSurvey calls those addresses of the targets that s does not have yet.
func (m *Membership) extendSurvey(s survey, targets []nodeinfo.Info) {
	missing := map[string]nodeinfo.Info{}
	for _, t := range targets {
		if _, found := s.nodes[t.Address]; !found && s.errors[t.Address] == nil {
			missing[t.Address] = t
		}
	}

	identify := func(ctx context.Context, t nodeinfo.Info) func() error {
		n, err := m.options.Identify(ctx, t.Address)
		return func() error {
			s.record(t.Address, n, err)
			return nil
		}
	}
	_ = m.callNodes(slices.Collect(maps.Values(missing)), identify) // s has the errors
}

// record adds a result of [Options.Identify].
func (s survey) record(addr string, n nodeinfo.Info, err error) {
	dialErr, isDialErr := errors.AsType[*nodeinfo.DialError](err)
	switch {
	case err == nil:
		s.nodes[addr] = n
	case !isDialErr:
		s.errors[addr] = &nodeinfo.DialError{Text: "no response", Kind: nodeinfo.Unreachable}
	case dialErr.Kind == nodeinfo.Loop:
		s.nodes[addr] = s.self
	default:
		s.errors[addr] = dialErr
	}
}

// runningNodes returns this node and those that have responded, sorted by ID.
func (s survey) runningNodes() []nodeinfo.Info {
	byServerID := map[string]nodeinfo.Info{s.self.ServerID: s.self}
	for _, n := range s.nodes {
		byServerID[n.ServerID] = n
	}
	return slices.SortedFunc(maps.Values(byServerID), func(a, b nodeinfo.Info) int {
		return cmp.Compare(a.ServerID, b.ServerID)
	})
}

// findMistake returns the first mistake that the survey proves, or nil.
func (s survey) findMistake() *setupMistake {
	return cmp.Or(s.findRejections(), s.findWrongAdvertise(), s.findWrongExpect())
}

// findRejections reports the seeds that respond, but not as a node that accepts
// this node. They do not matter if the other nodes are enough.
func (s survey) findRejections() *setupMistake {
	if s.hasEnoughCandidates() {
		return nil
	}

	seedsByReason := map[string][]string{}
	for _, addr := range s.seeds {
		if err := s.errors[addr]; err != nil && err.Kind == nodeinfo.Rejected {
			seedsByReason[err.Text] = append(seedsByReason[err.Text], addr)
		}
	}
	if len(seedsByReason) == 0 {
		return nil
	}

	var texts []string
	for reason, addrs := range seedsByReason {
		texts = append(texts, strings.Join(addrs, " and ")+": "+reason)
	}
	slices.Sort(texts)
	return &setupMistake{
		text: s.self.ID + " cannot connect to " + strings.Join(texts, "; nor to "),
		fix:  fixInText,
	}
}

// findWrongAdvertise reports a node that runs, but cannot be reached at the
// address that it advertises.
func (s survey) findWrongAdvertise() *setupMistake {
	for _, n := range s.runningNodes() {
		if mistake := s.checkAddress(n); mistake != nil {
			return mistake
		}
	}
	return nil
}

// checkAddress returns what is wrong with the address of a running node, or nil.
func (s survey) checkAddress(n nodeinfo.Info) *setupMistake {
	found, responds := s.nodes[n.Address]
	err := s.errors[n.Address]
	text := fmt.Sprintf("%s is running, but its advertised address %s does not work: ", n.ID, n.Address)
	fix := fmt.Sprintf("make sure that Advertise (--advertise) of %s points to its own server from all nodes", n.ID)

	switch {
	case responds && found.ServerID != n.ServerID:
		return &setupMistake{text + "it leads to " + found.ID, fix}
	case err == nil, s.mayGetRecord(n.Address):
		return nil
	case err.Kind == nodeinfo.Dropped, err.Kind == nodeinfo.Rejected:
		return &setupMistake{text + err.Text, fixInText}
	case n.ServerID != s.self.ServerID:
		return &setupMistake{text + err.Text, fix}
	case s.hasSeenWorkingCluster():
		// A node need not have a route to its own address. So this error counts
		// only if a leader should have called by now.
		return &setupMistake{text + err.Text, fix + ", and start that server before you wait in Node.Ready"}
	default:
		return nil
	}
}

// mayGetRecord reports whether the name in an address may only be late. If the
// nodes share a name, a node can appear there before its own name resolves.
func (s survey) mayGetRecord(addr string) bool {
	hasSharedName := slices.ContainsFunc(s.seeds, func(seed string) bool {
		_, ip := nodeinfo.SplitVia(seed)
		return ip.IsValid()
	})
	since, isUnresolved := s.unresolvedSince[addr]
	return hasSharedName && isUnresolved && time.Since(since) < recordDelay
}

func (s survey) hasSeenWorkingCluster() bool {
	return slices.ContainsFunc(s.runningNodes(), func(n nodeinfo.Info) bool { return n.Formed })
}

// findWrongExpect reports values of BootstrapExpect with which the running nodes
// form no cluster.
func (s survey) findWrongExpect() *setupMistake {
	nodes := slices.DeleteFunc(s.runningNodes(), func(n nodeinfo.Info) bool { return n.ReadReplica })
	hasCluster := slices.ContainsFunc(s.runningNodes(), func(n nodeinfo.Info) bool { return n.ClusterID != "" })
	if hasCluster || s.hasEnoughCandidates() {
		return nil
	}

	highest := 0
	var ids, values []string
	for _, n := range nodes {
		highest = max(highest, n.Expect)
		ids = append(ids, n.ID)
		values = append(values, fmt.Sprintf("%d on %s", n.Expect, n.ID))
	}
	disagree := slices.ContainsFunc(nodes, func(n nodeinfo.Info) bool { return n.Expect != 0 && n.Expect != highest })

	// A seed that no node advertises may lead to further nodes later: a name
	// gets more records, and a load balancer chooses another node.
	knowsAllSeeds := !slices.ContainsFunc(s.seeds, func(addr string) bool { return s.nodes[addr].Address != addr })

	const afterLoss = "; nodes that have lost the data of a cluster need a restore instead"
	switch {
	case knowsAllSeeds && highest == 0:
		return &setupMistake{
			text: "none of the nodes " + strings.Join(ids, ", ") + " has a cluster, and none may form one",
			fix:  "for a new cluster, set BootstrapExpect (--expect) on each node to the number of nodes" + afterLoss,
		}
	case disagree, knowsAllSeeds && len(nodes) >= highest:
		return &setupMistake{
			text: "BootstrapExpect is " + strings.Join(values, ", ") + ", so these nodes cannot form a cluster",
			fix:  "for a new cluster, give all its first nodes the same BootstrapExpect (--expect)" + afterLoss,
		}
	default:
		return nil
	}
}

// hasEnoughCandidates reports whether n nodes run that expect n nodes, and can
// thus form a cluster.
func (s survey) hasEnoughCandidates() bool {
	candidates := map[int]int{} // by their Expect
	for _, n := range s.runningNodes() {
		candidates[n.Expect]++
		if !n.Formed && candidates[n.Expect] == n.Expect {
			return true
		}
	}
	return false
}
