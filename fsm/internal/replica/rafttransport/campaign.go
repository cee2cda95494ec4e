package rafttransport

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/wait"
)

// Raft's timeout is long, so that a busy application causes no election. But
// raft would then also wait for seconds after the leader's process has ended,
// and after each start. So a follower that has lost its leader campaigns: it
// asks the voters for pre-votes (raft thesis, section 9.6), and with a quorum
// it passes TimeoutNow to its own raft, which begins an election.
//
// The invariant is that a campaign decides only when an election begins. It
// changes no term, no vote and no log, and raft is safe whenever its elections
// begin. If a campaign fails, raft's own timer still expires. DESIGN.md tells
// one failover from start to end.

// A voter that rejects a pre-vote may notice the loss of the leader a moment
// later, so a campaign asks again with this backoff.
const (
	minPreVoteBackoff = 10 * time.Millisecond
	maxPreVoteBackoff = 80 * time.Millisecond
)

// campaigner runs the campaigns of one node. Its goroutines are run, and one
// for each voter that it asks. They end when the transport is closed and the
// network has ended their calls.
type campaigner struct {
	inbox   *inbox
	localID raft.ServerID
	timeout time.Duration // Options.HeartbeatTimeout
	wake    chan struct{} // one slot; ends the wait of run

	sendPreVote func(raft.ServerID, raft.ServerAddress, *raft.RequestPreVoteRequest, *raft.RequestPreVoteResponse) error

	election electionWatch

	mu          sync.Mutex                  // guards the fields below
	request     *raft.RequestPreVoteRequest // of the running campaign, or nil
	slowRequest *raft.RequestPreVoteRequest // see recordSlowRequest; may be nil
	slowAskedAt time.Time                   // for the first time in the term of slowRequest
	wonTerm     uint64                      // of the last election that this node has begun
	wonAt       time.Time
	yieldsUntil time.Time // see yield
}

// LeaderGone reports that the process of a term's leader has probably ended. It
// does not block. A false report causes no election, unless a quorum loses the
// leader before its next heartbeat.
func (t *Transport) LeaderGone(term uint64) {
	t.inbox.watch.recordGone(term)
	wait.Notify(t.inbox.campaigner.wake)
}

// DelayCampaign makes the node wait for a heartbeat timeout before its first
// campaign. Call it before [Transport.Start].
func (t *Transport) DelayCampaign() { t.inbox.campaigner.yield(t.inbox.campaigner.timeout) }

func (c *campaigner) run() {
	for {
		if c.timeLeft() <= 0 {
			c.campaign()
		}

		select {
		case <-time.After(max(c.timeLeft(), minPreVoteBackoff)):
		case <-c.wake:
		case <-c.inbox.closed:
			return
		}
	}
}

// timeLeft returns how long this node must still wait before it campaigns.
func (c *campaigner) timeLeft() time.Duration {
	r := c.inbox.raft
	isSelf := func(s raft.Server) bool { return s.ID == c.localID }
	if r.State() != raft.Follower || !slices.ContainsFunc(c.voters(), isSelf) {
		return c.timeout
	}

	left := c.inbox.watch.timeLeft()
	if _, hasLeader := c.inbox.watch.leaderOf(r.CurrentTerm()); !hasLeader {
		// Raft also records the end of this node's own leadership. A leader that
		// has lost its lease must not be the first to campaign.
		left = max(left, c.timeout-time.Since(r.LastContact()))
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	return max(left, time.Until(c.yieldsUntil))
}

func (c *campaigner) voters() []raft.Server {
	servers := slices.Clone(c.inbox.raft.GetConfiguration().Configuration().Servers)
	return slices.DeleteFunc(servers, func(s raft.Server) bool { return s.Suffrage != raft.Voter })
}

// campaign begins an election if a quorum would vote for this node.
func (c *campaigner) campaign() {
	// Wait for raft first. The log may still grow, and other nodes must not
	// yield to a node whose disk hangs.
	if !c.inbox.acquire(c.inbox.slot) {
		return
	}
	req := c.newRequest()
	c.setRequest(req)
	defer c.setRequest(nil)
	<-c.inbox.slot

	ctx, cancel := context.WithTimeout(context.Background(), c.timeout)
	defer cancel()
	if c.collectPreVotes(ctx, req) {
		c.beginElection(ctx, req)
	}
}

// newRequest returns the request that raft itself would send.
func (c *campaigner) newRequest() *raft.RequestPreVoteRequest {
	r := c.inbox.raft
	network := c.inbox.network
	logTerm, _ := strconv.ParseUint(r.Stats()["last_log_term"], 10, 64) // raft has no method for it
	_, snapshotTerm := c.inbox.lastSnapshot()

	return &raft.RequestPreVoteRequest{
		RPCHeader: raft.RPCHeader{
			ProtocolVersion: raft.ProtocolVersionMax,
			ID:              []byte(c.localID),
			Addr:            network.EncodePeer(c.localID, network.LocalAddr()),
		},
		Term:         r.CurrentTerm() + 1,
		LastLogIndex: r.LastIndex(),
		LastLogTerm:  max(logTerm, snapshotTerm),
	}
}

func (c *campaigner) setRequest(req *raft.RequestPreVoteRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.request = req
}

// isCurrent reports whether the reason for a campaign still holds, and whether
// its request still describes this node.
func (c *campaigner) isCurrent(ctx context.Context, req *raft.RequestPreVoteRequest) bool {
	r := c.inbox.raft
	isUnchanged := r.CurrentTerm()+1 == req.Term && r.LastIndex() == req.LastLogIndex
	return ctx.Err() == nil && isUnchanged && c.timeLeft() <= 0
}

// collectPreVotes reports whether a quorum has granted the request. This node
// counts for itself.
func (c *campaigner) collectPreVotes(ctx context.Context, req *raft.RequestPreVoteRequest) bool {
	if !c.isCurrent(ctx, req) {
		return false
	}

	voters := c.voters()
	granted := make(chan struct{}, len(voters))
	for _, s := range voters {
		if s.ID != c.localID {
			go c.askVoter(ctx, s, req, granted)
		}
	}

	missing := len(voters) / 2
	for missing > 0 && c.isCurrent(ctx, req) {
		select {
		case <-granted:
			missing--
		case <-time.After(minPreVoteBackoff):
		case <-c.inbox.closed:
			return false
		}
	}
	return missing == 0
}

// askVoter asks for a pre-vote until the voter grants it, or until ctx ends.
func (c *campaigner) askVoter(
	ctx context.Context, s raft.Server, req *raft.RequestPreVoteRequest, granted chan<- struct{},
) {
	for retries := 0; ; retries++ {
		var resp raft.RequestPreVoteResponse
		if err := c.sendPreVote(s.ID, s.Address, req, &resp); err == nil && resp.Granted {
			c.recordLeaderless(s.ID)
			granted <- struct{}{}
			return
		}

		backoff := wait.Backoff(retries, minPreVoteBackoff, maxPreVoteBackoff)
		if !wait.Sleep(ctx, backoff) || !c.isCurrent(ctx, req) {
			return
		}
	}
}

// beginElection passes TimeoutNow to this node's raft.
func (c *campaigner) beginElection(ctx context.Context, req *raft.RequestPreVoteRequest) {
	if !c.inbox.acquire(c.inbox.slot) {
		return
	}
	defer func() { <-c.inbox.slot }()
	if !c.isCurrent(ctx, req) {
		return
	}

	c.recordElection(req.Term)
	_, _ = c.inbox.callRaft(&raft.TimeoutNowRequest{RPCHeader: req.RPCHeader}, nil) // fails only after Close
}
