package membership

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// reconcileServers runs on the leader, once a second and after each change. It
// calls all servers, and makes at most one change to the servers.
func (m *Membership) reconcileServers(servers []nodeinfo.Server, version uint64) {
	m.contactServers(servers)
	m.options.Raft.SetUsageLimit(usageLimit(servers, m.currentContacts()))
	if m.transferIfCutOff(servers) {
		return
	}

	// A new leader may not have applied yet the command with which an operator
	// has kept a server. It must not let a draining server stop either, while the
	// demotion of that server is not committed.
	leaving := m.findLeaving(servers)
	isDraining := func(s serverState) bool { return s.Draining && s.Answers }
	if len(leaving) > 0 || slices.ContainsFunc(m.serverStates(servers, nil), isDraining) {
		var err error
		if leaving, err = m.confirmLeaving(m.ctx, servers); err != nil {
			m.log.Info("cannot find out which servers are removed", zap.Error(err))
			return
		}
	}

	states := m.serverStates(servers, leaving)
	maxVoters := m.maxVoters()
	next, waitsFor, ok := planChange(states, m.options.Self.ServerID, maxVoters)
	m.mu.Lock()
	m.waitsFor = waitsFor
	m.mayStop = findMayStop(states, maxVoters)
	if toleratedFailures(states) >= 0 {
		m.hasEndedQuorum.Store(endsQuorum(states, m.mayStop))
	}
	m.mu.Unlock()
	if !ok {
		return
	}
	if next.kind == transferLeadership && m.isDraining.Load() {
		return // package drain does that, when the bots and sinks have finished
	}

	after, _ := next.apply(states, m.options.Self.ServerID)
	err := m.confirmQuorum(after)
	if err == nil {
		err = m.makeChange(next, version)
	}
	if err != nil {
		m.log.Info("cannot change the servers of the cluster",
			zap.Stringer("change", next), zap.String("id", next.server.ID), zap.Error(err))
		return
	}
	m.audit.Info("changed the servers of the cluster", zap.Stringer("change", next), zap.String("id", next.server.ID))
	m.triggerUpdate()
}

// findLeaving returns the server IDs of the servers that are marked for
// removal, as far as this node has applied the log.
func (m *Membership) findLeaving(servers []nodeinfo.Server) (leaving []string) {
	for _, r := range m.options.Raft.RemovedServers() {
		if _, isServer := findByServerID(servers, r.ServerID); isServer {
			leaving = append(leaving, r.ServerID)
		}
	}
	return leaving
}

// confirmLeaving is like findLeaving, but first waits until this node has
// applied all acknowledged commands.
func (m *Membership) confirmLeaving(ctx context.Context, servers []nodeinfo.Server) (leaving []string, err error) {
	if err := m.options.Raft.Linearizable(ctx); err != nil {
		return nil, err
	}

	applied := m.options.Raft.Applied()
	m.mu.Lock()
	m.confirmedIndex = cmp.Or(m.confirmedIndex, applied)
	m.mu.Unlock()

	return m.findLeaving(servers), nil
}

// serverStates describes the servers for planChange.
func (m *Membership) serverStates(servers []nodeinfo.Server, leaving []string) (states []serverState) {
	contacts := m.currentContacts()
	now := time.Now()

	// The platform may kill a draining voter within seconds, so a standby need not
	// be stable then. But it must have the log. A node can lead a moment after its
	// start, when even an empty server reaches its target.
	m.mu.Lock()
	confirmed := m.confirmedIndex
	m.mu.Unlock()
	isUrgent := hasDrainingVoter(servers, contacts) && confirmed > 0

	for _, s := range servers {
		c := contacts[s.ServerID]
		keepsUp := !c.caughtUpSince.IsZero()
		isStable := now.Sub(c.caughtUpSince) >= stableFor
		isNeededNow := isUrgent && c.info.Applied >= confirmed
		states = append(states, serverState{
			Server:      s,
			Answers:     c.unanswered == 0,
			IsAssumed:   c.isAssumed,
			Silence:     c.silence(now),
			Leaving:     slices.Contains(leaving, s.ServerID),
			ReadReplica: c.info.ReadReplica,
			Ready:       keepsUp && (s.Voter || isStable || isNeededNow),
			LowDisk:     c.info.LowDisk,
			Draining:    c.info.Draining,
			DrainingFor: now.Sub(c.runs.end),
			Lags:        c.lags,
			IsAwaited:   isAwaited(s, contacts),
			Flaps:       c.runs.flaps(now),
			Zone:        c.info.Zone,
		})
	}
	return states
}

// maxVoters returns the highest MaxVoters of all servers. If each leader used
// its own value, the number of voters would go up and down while an operator
// changes the option on one node after the other.
func (m *Membership) maxVoters() int {
	highest := m.options.Self.MaxVoters
	for _, c := range m.currentContacts() {
		highest = max(highest, c.info.MaxVoters)
	}
	return highest
}

// confirmQuorum returns as soon as a quorum of the voters among the servers has
// responded. Raft uses a configuration from the moment at which it is appended,
// so a new one needs its quorum now. The contacts cannot show that: they are
// seconds old if one call or a linearizable read has had to wait.
func (m *Membership) confirmQuorum(servers []serverState) error {
	voters := slices.DeleteFunc(slices.Clone(servers), func(s serverState) bool { return !s.Voter })
	var calls sync.WaitGroup
	defer calls.Wait()
	ctx, cancel := context.WithCancel(m.ctx)
	defer cancel()

	responses := make(chan bool, len(voters))
	for _, s := range voters {
		calls.Go(func() {
			_, works := m.checkServer(ctx, s.Server)
			responses <- works
		})
	}

	responding := 0
	for range voters {
		if <-responses {
			responding++
		}
		if responding > len(voters)/2 {
			return nil
		}
	}
	return fmt.Errorf("%w: only %d of the %d future voters respond", chaterr.ErrQuorumAtRisk, responding, len(voters))
}

// makeChange carries out a change that was planned from this version of raft's
// configuration.
func (m *Membership) makeChange(c serverChange, version uint64) error {
	id := c.server.ServerID
	switch c.kind {
	case addVoter:
		return m.options.Raft.AddVoter(id, c.server.RaftAddress(), version)
	case demoteVoter:
		return m.options.Raft.DemoteVoter(id, version)
	case removeServer:
		return m.options.Raft.Remove(id, version)
	case transferLeadership:
		return m.options.Raft.TransferLeadership(m.ctx, id)
	default:
		return fmt.Errorf("unknown change %d", c.kind)
	}
}
