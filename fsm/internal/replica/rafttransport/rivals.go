package rafttransport

import (
	"time"

	"github.com/hashicorp/raft"
)

// All followers lose a leader that is gone at the same moment, and would split
// the vote. So of two nodes that ask each other, one outranks the other and
// rejects it, while the other grants the pre-vote and yields.
//
// On overloaded nodes, a round trip can outlast a campaign, and the requests of
// raft itself then cross, too. So their requests count for slowTimeouts.
//
// The invariant is that a node only rejects more pre-votes than raft would, which
// changes no term, no vote and no log. It does so for a limited time in each term,
// so a node that cannot win does not block the others.

// RequestPreVote sends a request of raft, which asks for pre-votes by itself
// once it is a candidate.
func (t *Transport) RequestPreVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	err := t.sendPreVote(id, address, req, resp)
	if err == nil && resp.Granted && t.raft.Load() != nil {
		t.inbox.campaigner.recordLeaderless(id)
	}
	return err
}

// RequestVote sends a request of raft, which has begun an election.
func (t *Transport) RequestVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	t.inbox.campaigner.recordElection(req.Term)
	return t.sendVote(id, address, req, resp)
}

// recordSlowRequest notes that this node asks for pre-votes while it is overloaded.
func (c *campaigner) recordSlowRequest(req *raft.RequestPreVoteRequest) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.slowRequest == nil || c.slowRequest.Term != req.Term {
		c.slowAskedAt = time.Now()
	}
	c.slowRequest = req
}

// recordElection notes that this node begins the election of a term.
func (c *campaigner) recordElection(term uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if term > c.wonTerm {
		c.wonTerm = term
		c.wonAt = time.Now()
	}
}

// outranks reports whether this node is the better candidate for the term of a
// request: it has just begun its election, or it asks for pre-votes with the same
// log and a smaller ID. Between different logs, raft decides.
func (c *campaigner) outranks(rival *raft.RequestPreVoteRequest) bool {
	c.mu.Lock()
	defer c.mu.Unlock()

	// Raft gives an election up to two timeouts, and slow disks need them.
	if rival.Term == c.wonTerm && time.Since(c.wonAt) < 2*c.timeout {
		return true
	}

	own := c.request
	if own == nil && time.Since(c.slowAskedAt) < slowTimeouts*c.timeout {
		own = c.slowRequest
	}
	if own == nil || own.Term != rival.Term {
		return false
	}
	hasSameLog := own.LastLogTerm == rival.LastLogTerm && own.LastLogIndex == rival.LastLogIndex
	return hasSameLog && c.localID < raft.ServerID(rival.ID)
}

// yield leaves the next election to another candidate for some time.
func (c *campaigner) yield(d time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if end := time.Now().Add(d); end.After(c.yieldsUntil) {
		c.yieldsUntil = end
	}
}

// endRivalry is called when the election is over, because its winner has called.
func (c *campaigner) endRivalry() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.yieldsUntil = time.Time{}
	c.slowRequest = nil
}
