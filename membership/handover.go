package membership

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
)

// A node that stops may never return, so it hands its vote over. It only
// announces that it drains. The leader learns that from its next call, and
// planChange moves the vote. When nothing is left to do, the leader lists the
// server in its own description, which the draining node polls.

const (
	// returnWait is how long a draining voter waits for a server that is down to
	// return and take its vote.
	returnWait = 2 * updateInterval

	// maxOrdinaryWait is longer than a leader lets a voter wait unless a successor
	// lacks data or is silent.
	maxOrdinaryWait = 10 * time.Second

	// handoverInterval is the pause between two calls of AwaitHandover to the
	// leader, and between two rounds of the leader while a voter waits.
	handoverInterval = 100 * time.Millisecond
)

// AnnounceDrain tells the leader that this node is going to stop. It does not
// block, and cannot be undone.
func (m *Membership) AnnounceDrain() {
	m.isDraining.Store(true)
	m.triggerUpdate()
}

// CanLead calls a server, and reports whether it works and is not draining.
func (m *Membership) CanLead(ctx context.Context, s nodeinfo.Server) bool {
	info, works := m.checkServer(ctx, s)
	return works && !info.Draining
}

// MayHandOver reports whether this node must ask the leader before it stops. A
// single node need not, and neither does one of three servers that all vote.
func (m *Membership) MayHandOver() bool {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	if _, isServer := findByServerID(servers, m.options.Self.ServerID); !isServer {
		return false
	}

	return mustAskLeader(servers, m.options.Self, m.options.Raft.RemovedServers(), m.maxVoters())
}

// mustAskLeader applies findMayStop to what each node knows. It expects the most
// of the other servers: all work, and each non-voter can take a vote.
func mustAskLeader(servers []nodeinfo.Server, self nodeinfo.Info, removals []nodeinfo.Removal, maxVoters int) bool {
	// The leader must learn that a non-voter stops, if a voter would otherwise wait
	// for it; see findPatience.
	if own, _ := findByServerID(servers, self.ServerID); !own.Voter {
		return couldBeQuorum(len(servers)-1, maxVoters)
	}

	var states []serverState
	for _, s := range servers {
		state := serverState{Server: s, Answers: true}
		if s.ServerID == self.ServerID {
			state.Draining = true
			state.ReadReplica = self.ReadReplica
			state.Leaving = isMarked(removals, s)
		}
		states = append(states, state)
	}
	return !slices.Contains(findMayStop(states, maxVoters), self.ServerID)
}

// AwaitHandover waits, after [Membership.AnnounceDrain], until the leader lets
// this node stop: the node has no vote any more, or no other server can take it.
// That takes at most three seconds, unless a node fails meanwhile, or a successor
// has to catch up. Unless [Membership.MayHandOver], it returns at once.
//
// It gives up if ctx ends, and with [chaterr.ErrNoLeader] if no leader responds
// for [Options.StallTimeout]. That is not an error if the node has nothing to
// hand over, or if all other servers stop, too, and it has waited for no
// successor.
func (m *Membership) AwaitHandover(ctx context.Context) error {
	if !m.MayHandOver() {
		return nil
	}

	wasVoter := m.isVoter() // a demotion counts only when the leader confirms it
	refusedFor, err := m.awaitPermission(ctx)
	hasAwaitedSuccessor := refusedFor > maxOrdinaryWait
	switch {
	case !wasVoter && !m.isVoter():
		return nil
	case m.Removed() != nil:
		return nil
	case hasAwaitedSuccessor && err == nil && m.isVoter() && m.takeCensus(ctx).staying == 0:
		return errSuccessorsGone // a new leader may not know of them
	case !hasAwaitedSuccessor && errors.Is(err, chaterr.ErrNoLeader) && m.isClusterStopping(ctx):
		return nil
	default:
		return err
	}
}

// errSuccessorsGone wraps ErrNoLeader, because another attempt would not help.
var errSuccessorsGone = fmt.Errorf("%w: the servers that were supposed to take it are gone", chaterr.ErrNoLeader)

// awaitPermission polls the leader. refusedFor is the time until the last refusal.
func (m *Membership) awaitPermission(ctx context.Context) (refusedFor time.Duration, err error) {
	start := time.Now()
	for {
		mayStop, err := m.askMayStop(ctx)
		switch {
		case mayStop || m.Removed() != nil:
			return refusedFor, nil
		case err == nil:
			refusedFor = time.Since(start)
		case time.Since(start) >= refusedFor+m.options.StallTimeout:
			return refusedFor, chaterr.ErrNoLeader
		}

		if !wait.Sleep(ctx, handoverInterval) {
			return refusedFor, fmt.Errorf("no other server was ready to take it in time: %w", context.Cause(ctx))
		}
	}
}

func (m *Membership) isVoter() bool {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	self, _ := findByServerID(servers, m.options.Self.ServerID)
	return self.Voter
}

// isClusterStopping reports whether each server drains, rejects calls, or is a
// read replica. A server that is silent may still wait for the vote, unless this
// node has itself let the quorum stop.
func (m *Membership) isClusterStopping(ctx context.Context) bool {
	found := m.takeCensus(ctx)
	return found.staying == 0 && (found.silent == 0 || m.hasEndedQuorum.Load())
}

// QuorumNeedsCopy reports whether the remaining voters do not form a quorum,
// and a successor makes progress with its copy. It calls all servers, which
// takes up to a second.
func (m *Membership) QuorumNeedsCopy(ctx context.Context) bool {
	found := m.takeCensus(ctx)
	return found.copying > 0 && found.stayingVoters <= found.voters/2
}

// census has the numbers of servers that a draining node has found.
type census struct {
	silent  int // neither respond nor reject the call
	staying int // respond, do not drain, and are not read replicas
	copying int // stay, and make progress with their copy

	voters, stayingVoters int
}

// takeCensus calls all servers concurrently, for at most updateInterval.
func (m *Membership) takeCensus(ctx context.Context) (found census) {
	ctx, cancel := context.WithTimeout(ctx, updateInterval)
	defer cancel()

	var mu sync.Mutex // guards found
	var calls sync.WaitGroup
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	for _, s := range servers {
		calls.Go(func() {
			info, _ := m.checkServer(ctx, s) // a faulty server stays, too
			isSilent := info.ServerID == "" && ctx.Err() != nil

			mu.Lock()
			defer mu.Unlock()
			found.add(s, info, isSilent)
		})
	}
	calls.Wait()
	return found
}

// add counts a server. info is its response, if any.
func (c *census) add(server nodeinfo.Server, info nodeinfo.Info, isSilent bool) {
	if server.Voter {
		c.voters++
	}
	if isSilent {
		c.silent++
	}
	if info.ServerID != server.ServerID || info.Draining || info.ReadReplica {
		return
	}

	c.staying++
	if server.Voter {
		c.stayingVoters++
	}
	if info.Copying {
		c.copying++
	}
}

// askMayStop asks the leader whether this node may stop.
func (m *Membership) askMayStop(ctx context.Context) (bool, error) {
	servers, _, _ := m.options.Raft.Servers() // none after raft was shut down
	leader, ok := findByNodeID(servers, m.options.Raft.Leader())
	if !ok {
		return false, chaterr.ErrNoLeader
	}

	leader.Address, _ = m.options.AddressBook.serverAddr(leader.ID)
	info, err := m.probeServer(ctx, leader)
	return slices.Contains(info.MayStop, m.options.Self.ServerID), err
}

// isHandingOver reports whether a voter waits for this leader to let it stop. The
// previous leader may do so before this leader has its first response.
func (m *Membership) isHandingOver(servers []nodeinfo.Server) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.ContainsFunc(servers, func(s nodeinfo.Server) bool {
		c := m.contacts[s.ServerID]
		isWaiting := c.info.Draining && !c.isDown() && !slices.Contains(m.mayStop, s.ServerID)
		return s.Voter && (isWaiting || c.isAssumed)
	})
}

// findMayStop returns the server IDs of the draining servers that may stop. A
// non-voter always may. A voter may stop with its vote only when planChange has
// nothing left to do.
func findMayStop(servers []serverState, maxVoters int) (ids []string) {
	isChanging := hasChangeLeft(expectSuccessors(servers, maxVoters), maxVoters)

	// A server of which the leader knows nothing yet may be able to take the vote.
	isAnyAssumed := slices.ContainsFunc(servers, func(s serverState) bool { return s.IsAssumed })

	// In a rolling restart, the server that could take the vote has just started,
	// and the leader's last call to it may have failed. It gets returnWait.
	isAnyDown := slices.ContainsFunc(servers, func(s serverState) bool { return s.mayVote() && !s.Answers })

	for _, s := range servers {
		switch {
		case !s.Draining:
		case s.Voter && (isChanging || isAnyAssumed):
		case s.Voter && isOnlyCopyUnfinished(servers):
		case s.Voter && isAnyDown && s.DrainingFor < returnWait:
		default:
			ids = append(ids, s.ServerID)
		}
	}
	return ids
}

// isOnlyCopyUnfinished reports whether all servers that stay still lack data. A
// single successor gets no vote, but an operator can recover the cluster from it.
func isOnlyCopyUnfinished(servers []serverState) bool {
	staying := filterServers(servers, serverState.stays)
	lacksData := func(s serverState) bool { return !s.Voter && !s.Ready && (s.Answers || s.Lags) }
	return len(staying) > 0 && countServers(staying, lacksData) == len(staying)
}

// expectSuccessors returns the servers as draining voters must see them if their
// stop would end the quorum. A non-voter then counts as silent instead of stopped
// if it was stopped during its copy, or if its stop is only a guess.
func expectSuccessors(servers []serverState, maxVoters int) []serverState {
	expected := slices.Clone(servers)
	for i, s := range servers {
		if !s.Voter && s.Draining && (s.Lags || s.IsAwaited) {
			expected[i].Draining = false
			expected[i].Answers = false
		}
	}

	if findPatience(expected, maxVoters) == 0 {
		return servers
	}
	return expected
}

// endsQuorum reports whether the voters that may stop leave no quorum behind.
func endsQuorum(servers []serverState, mayStop []string) bool {
	after := slices.Clone(servers)
	for i, s := range servers {
		after[i].Answers = s.Answers && !slices.Contains(mayStop, s.ServerID)
	}
	return toleratedFailures(after) < 0
}

// hasChangeLeft reports whether planChange has a step, or is going to have one
// when the servers have caught up.
func hasChangeLeft(servers []serverState, maxVoters int) bool {
	hasStepIf := func(works func(serverState) bool) bool {
		soon := slices.Clone(servers)
		for i, s := range servers {
			soon[i].Answers = works(s)
			soon[i].Ready = works(s)
			if works(s) {
				soon[i].Silence = 0
			}
		}
		_, _, ok := planChange(soon, "", maxVoters)
		return ok
	}

	patience := findPatience(servers, maxVoters)
	responds := func(s serverState) bool { return s.Answers }
	mayRespond := func(s serverState) bool { return s.Answers || (s.Silence <= patience && !s.Draining) }
	if hasStepIf(responds) || hasStepIf(mayRespond) {
		return true
	}

	// The demotion of a voter may also wait until a failed voter is replaced.
	marked := slices.Clone(servers)
	markAway(marked, maxVoters)
	return slices.ContainsFunc(marked, func(s serverState) bool { return s.Voter && s.isAway })
}

// findPatience returns the longest Silence with which a server still counts as a
// successor. That is usually 0, which allows for the call or two that a server
// misses while it is busy with its copy. But if the draining voters would end the
// quorum, they wait for each server that was not dead when they began to drain.
func findPatience(servers []serverState, maxVoters int) (patience time.Duration) {
	after := slices.Clone(servers)
	for i, s := range servers {
		if s.Voter && s.Draining && s.Answers {
			after[i].Answers = false
			patience = max(patience, s.DrainingFor+deadAfter)
		}
	}

	successors := countServers(servers, func(s serverState) bool { return s.mayVote() && !s.Draining })
	if toleratedFailures(after) >= 0 || !couldBeQuorum(successors, maxVoters) {
		return 0
	}
	return patience
}

// couldBeQuorum reports whether this many servers could continue without the
// voters that drain; see markAway.
func couldBeQuorum(successors, maxVoters int) bool { return successors >= min(minVoters-1, maxVoters) }
