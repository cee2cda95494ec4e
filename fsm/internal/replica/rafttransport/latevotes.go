package rafttransport

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/wait"
)

// A candidate begins again after one to two timeouts, and ignores the responses
// that arrive later. If each round trip between overloaded nodes takes longer, no
// election ever ends, and each new request costs another tunnel. So on an
// overloaded node, late responses count:
//
//   - A request for a pre-vote shares the response of an equal request that is on
//     its way, or has just been granted.
//   - A candidate does not begin again while it waits for a vote.
//
// The invariant is that raft sees nothing that a slow network and a slow clock
// could not show it: it receives only responses of the same voter to an equal
// request, and its timer expires later.

// slowTimeouts is how long an overloaded node waits for a response, in heartbeat
// timeouts.
const slowTimeouts = 6

// lateVotes has the requests whose late responses count. The zero value has none.
type lateVotes struct {
	mu          sync.Mutex // guards the fields below
	preVotes    map[raft.ServerID]*preVoteCall
	preVoteTerm uint64 // the highest one in preVotes
	election    electionCalls
}

// preVoteCall is a request for a pre-vote.
type preVoteCall struct {
	question preVoteQuestion
	done     chan struct{}

	// These fields are valid after done is closed.
	resp    raft.RequestPreVoteResponse
	err     error
	endTime time.Time
}

// preVoteQuestion has all that distinguishes a node's requests to one voter.
type preVoteQuestion struct {
	address raft.ServerAddress
	term    uint64
	last    entryID
}

// electionCalls describes the requests for votes in one term.
type electionCalls struct {
	term   uint64
	open   int
	isOver bool // a voter has denied its vote, or this node has won
}

// sendPreVote asks for a pre-vote, for raft or for a campaign.
func (t *Transport) sendPreVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if !t.isOverloaded() {
		return t.outbox.RequestPreVote(id, address, req, resp)
	}

	t.inbox.campaigner.recordSlowRequest(req)
	question := preVoteQuestion{address, req.Term, entryID{req.LastLogIndex, req.LastLogTerm}}
	call, isNew := t.lateVotes.joinPreVote(id, question, t.timeout)
	if isNew {
		call.err = t.outbox.RequestPreVote(id, address, req, &call.resp)
		call.endTime = time.Now()
		close(call.done)
	}

	<-call.done
	*resp = call.resp
	return call.err
}

// joinPreVote returns the call that answers a question. If that call is new, the
// caller must make it. A grant counts for its lifetime, because it may arrive
// between two attempts.
func (v *lateVotes) joinPreVote(
	id raft.ServerID, question preVoteQuestion, lifetime time.Duration,
) (call *preVoteCall, isNew bool) {
	v.mu.Lock()
	defer v.mu.Unlock()

	if call := v.preVotes[id]; call != nil && call.question == question {
		if !wait.IsClosed(call.done) {
			return call, false
		}
		if call.err == nil && call.resp.Granted && time.Since(call.endTime) < lifetime {
			return call, false
		}
	}

	call = &preVoteCall{question: question, done: make(chan struct{})}
	if question.term > v.preVoteTerm || v.preVotes == nil { // also forgets removed voters
		v.preVoteTerm = question.term
		v.preVotes = map[raft.ServerID]*preVoteCall{}
	}
	v.preVotes[id] = call
	return call, true
}

// sendVote asks for a vote.
func (t *Transport) sendVote(
	id raft.ServerID, address raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	if !t.isOverloaded() {
		return t.outbox.RequestVote(id, address, req, resp)
	}

	t.updateElection(req.Term, func(e *electionCalls) { e.open++ })
	err := t.outbox.RequestVote(id, address, req, resp)
	t.updateElection(req.Term, func(e *electionCalls) {
		e.open--
		e.isOver = e.isOver || (err == nil && !resp.Granted)
	})
	return err
}

// recordVictory ends the wait for the other votes of a term, because raft also
// takes the election timeout for a transfer of its leadership.
func (t *Transport) recordVictory(term uint64) {
	v := &t.lateVotes
	v.mu.Lock()
	isWaiting := v.election.open > 0 && !v.election.isOver
	v.mu.Unlock()

	if isWaiting {
		t.updateElection(term, func(e *electionCalls) { e.isOver = true })
	}
}

// updateElection changes the calls of a term, and gives raft the time for them.
// After a denial, the vote may be split, and the open calls may be those to a
// frozen node. A new election is then the faster way.
func (t *Transport) updateElection(term uint64, change func(*electionCalls)) {
	v := &t.lateVotes
	v.mu.Lock()
	defer v.mu.Unlock()

	if term > v.election.term {
		v.election = electionCalls{term: term}
	}
	if term == v.election.term {
		change(&v.election)
	}

	if v.election.open > 0 && !v.election.isOver {
		t.setElectionTimeout(slowTimeouts * t.timeout)
	} else {
		t.setElectionTimeout(t.timeout)
	}
}
