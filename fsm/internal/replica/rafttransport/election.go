package rafttransport

import (
	"fmt"
	"slices"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
)

// The inbox overrides two of raft's reasons to reject a candidate. Both only
// protect a working leader from needless elections. The checks of the term, the
// earlier vote and the log, which make a vote safe, stay with raft.
//
//   - Raft rejects candidates while it has a leader, and notices the loss of a
//     leader only when its own random timer expires. An election would take as
//     long as the slowest timer of a quorum. The inbox knows when the leader
//     was last heard.
//   - Raft rejects a candidate that is not a voter in this node's
//     configuration. But the configuration of a node that was down can be older
//     than that of the candidate, and the cluster could stay without a leader
//     (raft thesis, section 4.1). Pre-votes still keep removed servers from
//     deposing a leader.

// preVote responds to a request for a pre-vote. The caller holds the slot.
func (i *inbox) preVote(req *raft.RequestPreVoteRequest) (any, error) {
	i.campaigner.recordLeaderless(raft.ServerID(req.ID))
	response, err := i.callRaft(i.admitPreVote(*req), nil)
	resp, ok := response.(*raft.RequestPreVoteResponse)

	switch {
	case !ok || !resp.Granted:
	case i.campaigner.outranks(req):
		resp.Granted = false
	default:
		// The candidate needs a round trip to begin its election. From then on,
		// it outranks this node.
		i.campaigner.yield(i.watch.timeout / 2)
	}
	return response, err
}

// vote responds to a request for a vote. The caller holds the slot.
func (i *inbox) vote(req *raft.RequestVoteRequest) (any, error) {
	i.campaigner.recordLeaderless(raft.ServerID(req.ID))
	response, err := i.callRaft(i.admitVote(*req), nil)

	// A campaign for the next term would depose the winner of this election,
	// even if this node has not voted for it.
	if _, isOver := i.watch.leaderOf(req.Term); !isOver && req.Term == i.raft.CurrentTerm() {
		i.campaigner.yield(i.watch.timeout)
	}
	return response, err
}

// admitPreVote returns the request that raft receives in the place of req.
func (i *inbox) admitPreVote(req raft.RequestPreVoteRequest) *raft.RequestPreVoteRequest {
	if leader, _ := i.raft.LeaderWithID(); leader != "" && i.hasLostLeader() {
		req.Addr = []byte(leader) // raft grants pre-votes to its own leader
	}

	servers := i.raft.GetConfiguration().Configuration().Servers
	if v := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); v >= 0 {
		req.ID = []byte(servers[v].ID) // raft only looks the ID up in its configuration
	}
	return &req
}

// admitVote returns the request that raft receives in the place of req.
func (i *inbox) admitVote(req raft.RequestVoteRequest) *raft.RequestVoteRequest {
	if i.hasLostLeader() {
		req.LeadershipTransfer = true // raft grants such votes although it has a leader
	}
	req.ID = nil // raft then does not look at its configuration
	return &req
}

// checkLeader rejects TimeoutNow from a server that is not the leader, such as
// a removed server. TimeoutNow starts an election in which even the servers
// that have a leader vote, so it would depose a working leader.
func (i *inbox) checkLeader(req *raft.TimeoutNowRequest) error {
	if _, leader := i.raft.LeaderWithID(); leader == "" || string(leader) != string(req.ID) {
		return fmt.Errorf("%w: server %q transfers the leadership, but the leader is %q",
			chaterr.ErrPeerRejected, req.ID, leader)
	}
	return nil
}

// recordLeaderContact notes a request from the leader of a term.
func (i *inbox) recordLeaderContact(from raft.RPCHeader, term uint64, isHeartbeat bool) {
	if term >= i.raft.CurrentTerm() {
		i.watch.recordRequest(from, term, isHeartbeat)
		i.campaigner.endRivalry()
	}
}

// hasLostLeader also applies to a candidate. After TimeoutNow, raft follows the
// winner in that state. If the winner fails meanwhile, raft never forgets it, and
// would reject all other candidates.
func (i *inbox) hasLostLeader() bool {
	return i.raft.State() != raft.Leader && i.watch.timeLeft() <= 0
}
