package peer

import (
	"fmt"
	"io"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/chaterr"
)

// rpcInterceptor processes calls from other nodes before raft receives them. It
// refuses invalid calls, on which raft would panic. It also answers heartbeats
// while raft's main goroutine is busy, for example with a slow write to the
// log. Otherwise a leader loses its lease whenever the followers that it needs
// for a majority write for longer than the lease.
//
// The interceptor answers only heartbeats of the node's current term, and only
// on a follower. The answer is the same as raft's; it comes from atomic fields
// of raft and changes nothing. raft's own fast path, in contrast, processes the
// request beside the main goroutine, and can let two leaders write in one term
// (hashicorp/raft#695). raft still receives a copy of the heartbeat, to reset
// its election timer; at most one copy waits for raft.
//
// As a consequence, a leader's lease shows that the processes of the followers
// are alive, but not that their disks work.
type rpcInterceptor struct {
	in        <-chan raft.RPC
	out       chan raft.RPC
	closed    chan struct{} // closed by close
	closeOnce sync.Once

	// raft is nil until [RaftTransport.Bind]. Until then, the interceptor
	// answers no call itself, except for invalid calls.
	raft atomic.Pointer[raft.Raft]

	forwardingHeartbeat atomic.Bool // a copy of a heartbeat is waiting for raft

	// leaderTimeout is the time without a call from the leader after which this
	// node may vote for another leader.
	leaderTimeout time.Duration

	// lastLeaderContact is the time of the last call from a leader. Only run
	// uses it.
	lastLeaderContact time.Time

	endBrokenTransfers func() // see newRPCInterceptor
}

// newRPCInterceptor starts the goroutine that processes calls. close ends it,
// and refuses the calls that still wait for raft. heartbeat is raft's
// HeartbeatTimeout.
//
// raft reads a snapshot on its main goroutine, and cannot vote while it waits
// for a dead leader to resume the transfer. So the interceptor calls
// endBrokenTransfers when the leader is silent and another server seeks votes.
func newRPCInterceptor(in <-chan raft.RPC, heartbeat time.Duration, endBrokenTransfers func()) *rpcInterceptor {
	i := &rpcInterceptor{
		in: in, out: make(chan raft.RPC), closed: make(chan struct{}),
		leaderTimeout: heartbeat * 2 / 3, endBrokenTransfers: endBrokenTransfers,
	}
	go i.run()
	return i
}

func (i *rpcInterceptor) close() { i.closeOnce.Do(func() { close(i.closed) }) }

func (i *rpcInterceptor) run() {
	for {
		select {
		case rpc := <-i.in:
			i.handle(rpc)
		case <-i.closed:
			return
		}
	}
}

func (i *rpcInterceptor) handle(rpc raft.RPC) {
	if rpc.Reader != nil {
		rpc.RespChan = i.drainSnapshot(rpc)
	}
	err := checkRPC(rpc.Command)
	if timeoutNow, ok := rpc.Command.(*raft.TimeoutNowRequest); ok && err == nil {
		err = i.checkLeader(timeoutNow)
	}
	if err != nil {
		rpc.Respond(nil, err)
		return
	}
	switch rpc.Command.(type) {
	case *raft.RequestPreVoteRequest, *raft.RequestVoteRequest:
		if r := i.raft.Load(); r != nil && i.hasLostLeader(r) {
			i.endBrokenTransfers()
		}
	}
	rpc.Command = i.overrideCandidateCheck(i.overrideLeaderCheck(rpc.Command))
	resp := i.answerHeartbeat(rpc)
	if resp == nil {
		if !i.tryForward(rpc) {
			// Each tunnel has at most one such goroutine, because the caller
			// waits for the answer.
			go i.forward(rpc)
		}
		return
	}
	rpc.Respond(resp, nil)
	rpc.RespChan = make(chan raft.RPCResponse, 1) // the answer of raft is discarded
	if !i.tryForward(rpc) && i.forwardingHeartbeat.CompareAndSwap(false, true) {
		go func() {
			defer i.forwardingHeartbeat.Store(false)
			i.forward(rpc)
		}()
	}
}

// checkLeader refuses TimeoutNow from a server that is not the leader, such as
// a removed server. TimeoutNow starts an election in which even the servers
// that have a leader vote, so it would depose a working leader.
func (i *rpcInterceptor) checkLeader(c *raft.TimeoutNowRequest) error {
	r := i.raft.Load()
	if r == nil {
		return nil
	}
	if _, leader := r.LeaderWithID(); leader == "" || string(leader) != string(c.ID) {
		return fmt.Errorf("%w: server %q transfers the leadership, but the leader is %q",
			chaterr.ErrPeerRefused, c.ID, leader)
	}
	return nil
}

// tryForward passes a call to raft if raft is ready to receive it.
func (i *rpcInterceptor) tryForward(rpc raft.RPC) bool {
	select {
	case i.out <- rpc:
		return true
	default:
		return false
	}
}

// overrideLeaderCheck lets raft vote for a new leader if this node has had no
// contact with the old one for leaderTimeout. It returns the command that raft
// should receive. Calls from a leader are recorded as contacts.
//
// raft refuses votes and pre-votes while it has a leader. It notices the loss
// of a leader only when its own timer expires, and restarts that timer with a
// random duration each time, so an election took as long as the slowest timer
// of a majority. Only this refusal is overridden. It protects a working leader
// from unnecessary elections; the checks of term and log, which make a vote
// safe, stay.
func (i *rpcInterceptor) overrideLeaderCheck(command any) any {
	r := i.raft.Load()
	if r == nil {
		return command
	}
	switch c := command.(type) {
	case *raft.AppendEntriesRequest:
		i.recordLeaderContact(c.Term >= r.CurrentTerm())
	case *raft.InstallSnapshotRequest:
		i.recordLeaderContact(c.Term >= r.CurrentTerm())
	case *raft.RequestPreVoteRequest:
		if leader, _ := r.LeaderWithID(); leader != "" && i.hasLostLeader(r) {
			changed := *c
			changed.Addr = []byte(leader) // raft grants pre-votes to its own leader
			return &changed
		}
	case *raft.RequestVoteRequest:
		if i.hasLostLeader(r) {
			changed := *c
			changed.LeadershipTransfer = true // raft grants such votes although it has a leader
			return &changed
		}
	}
	return command
}

// overrideCandidateCheck lets raft vote for a server that is not a voter in the
// configuration of this node. It returns the command that raft should receive.
//
// The configuration of a node that was down can be older than that of the
// candidate. If the candidate needs this vote for a majority, a refusal would
// leave the cluster without a leader (raft thesis, section 4.1). raft has this
// check to protect a leader from removed servers. Pre-votes give the same
// protection, because no server grants a pre-vote while it has a leader.
func (i *rpcInterceptor) overrideCandidateCheck(command any) any {
	r := i.raft.Load()
	if r == nil {
		return command
	}
	switch c := command.(type) {
	case *raft.RequestPreVoteRequest:
		servers := r.GetConfiguration().Configuration().Servers
		if v := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter }); v >= 0 {
			changed := *c
			changed.ID = []byte(servers[v].ID) // raft uses the ID only for this check
			return &changed
		}
	case *raft.RequestVoteRequest:
		changed := *c
		changed.ID = nil // raft then omits the check
		return &changed
	}
	return command
}

func (i *rpcInterceptor) recordLeaderContact(fromLeader bool) {
	if fromLeader {
		i.lastLeaderContact = time.Now()
	}
}

func (i *rpcInterceptor) hasLostLeader(r *raft.Raft) bool {
	return r.State() == raft.Follower && time.Since(i.lastLeaderContact) > i.leaderTimeout
}

// drainSnapshot keeps the rest of a refused snapshot from being executed. raft
// and checkRPC refuse some snapshots without reading them. The transport would
// then interpret the data of the snapshot, which users have written, as further
// calls from a member. The returned response channel therefore reads the
// snapshot to its end before it passes the response on.
func (i *rpcInterceptor) drainSnapshot(rpc raft.RPC) chan<- raft.RPCResponse {
	answer := make(chan raft.RPCResponse, 1)
	go func() {
		select {
		case a := <-answer:
			_, _ = io.Copy(io.Discard, rpc.Reader) // ends with the tunnel at the latest
			rpc.RespChan <- a
		case <-i.closed:
		}
	}()
	return answer
}

// answerHeartbeat returns the answer to a heartbeat, or nil if raft must answer
// the call.
func (i *rpcInterceptor) answerHeartbeat(rpc raft.RPC) *raft.AppendEntriesResponse {
	req, ok := rpc.Command.(*raft.AppendEntriesRequest)
	r := i.raft.Load()
	if !ok || r == nil || !isHeartbeat(req) || req.Term != r.CurrentTerm() || r.State() != raft.Follower {
		return nil
	}
	return &raft.AppendEntriesResponse{
		RPCHeader: raft.RPCHeader{ProtocolVersion: req.ProtocolVersion},
		Term:      req.Term, LastLog: r.LastIndex(), Success: true,
	}
}

func (i *rpcInterceptor) forward(rpc raft.RPC) {
	select {
	case i.out <- rpc:
	case <-i.closed:
		rpc.Respond(nil, errTransportClosed)
	}
}
