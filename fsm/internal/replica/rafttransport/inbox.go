package rafttransport

import (
	"io"
	"sync/atomic"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/wait"
)

// inbox is the only way from the network to raft. It enforces these invariants:
//
//   - Raft receives only valid requests; see checkRPC.
//   - Raft receives one request at a time, and the inbox looks at raft's state
//     only after raft has responded to the previous request. So no other
//     request can invalidate a check while the checked request waits.
//   - A follower never goes back: it neither stores entries that its snapshot
//     contains, nor installs a snapshot that its log or its state contains.
//
// Its goroutines are run, and one for each request that waits for raft. Each
// connection has at most one such request, because the sender waits for the
// response. They end when the transport is closed and raft has responded.
type inbox struct {
	raft         *raft.Raft // set before run starts
	network      Network
	lastSnapshot func() (index, term uint64) // Options.Snapshot
	restart      func()                      // closes the transport, and calls Options.Restart
	snapshots    *snapshotLock
	out          chan raft.RPC // to raft
	slot         chan struct{} // one slot; held from a check until raft's response
	closed       <-chan struct{}

	heartbeatPending atomic.Bool // a copy of a heartbeat is waiting for raft

	received snapshotCounter

	watch      *leaderWatch
	campaigner *campaigner
}

func (i *inbox) run() {
	requests := i.network.Consumer()
	for {
		select {
		case rpc := <-requests:
			go i.serve(rpc)
		case <-i.closed:
			return
		}
	}
}

func (i *inbox) serve(rpc raft.RPC) {
	resp, err := i.handle(rpc.Command, rpc.Reader)
	if rpc.Reader != nil {
		// The network would decode the rest of an unread snapshot, which users
		// have written, as further requests of a member.
		_, _ = io.Copy(io.Discard, rpc.Reader) // ends with the connection at the latest
	}
	rpc.Respond(resp, err)
}

// handle returns the response to a request. data is the content of a snapshot.
func (i *inbox) handle(request any, data io.Reader) (any, error) {
	if err := checkRPC(request); err != nil {
		return nil, err
	}

	switch req := request.(type) {
	case *raft.AppendEntriesRequest:
		i.recordLeaderContact(req.RPCHeader, req.Term, isHeartbeat(req))
		if resp := i.answerHeartbeat(req); resp != nil {
			return resp, nil
		}
	case *raft.InstallSnapshotRequest:
		i.recordLeaderContact(req.RPCHeader, req.Term, false)
		// Other requests pass while this node finishes a snapshot of its own.
		if !i.acquire(i.snapshots.slot) {
			return nil, raft.ErrTransportShutdown
		}
		defer func() { <-i.snapshots.slot }()
	case *raft.RequestPreVoteRequest, *raft.RequestVoteRequest:
		// Raft reads a snapshot on its main goroutine, and cannot vote while it
		// waits for a dead leader to resume the transfer.
		if i.hasLostLeader() {
			i.network.EndBrokenTransfers()
		}
	}

	return i.deliver(request, data)
}

// deliver waits until raft has responded to all earlier requests, adapts the
// request to raft's state, and returns raft's response.
func (i *inbox) deliver(request any, data io.Reader) (any, error) {
	if !i.acquire(i.slot) {
		return nil, raft.ErrTransportShutdown
	}
	defer func() { <-i.slot }()

	switch req := request.(type) {
	case *raft.AppendEntriesRequest:
		return i.appendEntries(req)
	case *raft.InstallSnapshotRequest:
		return i.installSnapshot(req, data)
	case *raft.RequestPreVoteRequest:
		return i.preVote(req)
	case *raft.RequestVoteRequest:
		return i.vote(req)
	case *raft.TimeoutNowRequest:
		if err := i.checkLeader(req); err != nil {
			return nil, err
		}
	}
	return i.callRaft(request, nil)
}

// acquire fills a slot, or returns false if the transport is closed first.
func (i *inbox) acquire(slot chan<- struct{}) bool {
	select {
	case slot <- struct{}{}:
		return true
	case <-i.closed:
		return false
	}
}

// callRaft passes a request to raft's main goroutine, and waits for the
// response. The caller holds the slot.
func (i *inbox) callRaft(request any, data io.Reader) (any, error) {
	if wait.IsClosed(i.closed) {
		return nil, raft.ErrTransportShutdown
	}

	response := make(chan raft.RPCResponse, 1)
	select {
	case i.out <- raft.RPC{Command: request, Reader: data, RespChan: response}:
	case <-i.closed:
		return nil, raft.ErrTransportShutdown
	}

	// Raft responds in a deferred call, so also if its goroutine ends. Until
	// then it may read data.
	r := <-response
	return r.Response, r.Error
}

// answerHeartbeat returns the response to a heartbeat, or nil if raft must
// respond. Raft's main goroutine may be busy with a slow write, and a leader
// would lose its lease whenever the followers of its quorum write for longer
// than the lease.
//
// The inbox responds only in the current term, and only on a follower. The
// response comes from atomic fields of raft and changes nothing, unlike raft's
// own fast path (hashicorp/raft#695). Raft still receives a copy of the
// heartbeat, to reset its election timer; at most one copy waits.
func (i *inbox) answerHeartbeat(req *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
	if !isHeartbeat(req) || req.Term != i.raft.CurrentTerm() || i.raft.State() != raft.Follower {
		return nil
	}

	if i.heartbeatPending.CompareAndSwap(false, true) {
		go func(heartbeat raft.AppendEntriesRequest) {
			defer i.heartbeatPending.Store(false)
			_, _ = i.deliver(&heartbeat, nil) // the leader has its response
		}(*req)
	}

	return &raft.AppendEntriesResponse{
		RPCHeader: raft.RPCHeader{ProtocolVersion: req.ProtocolVersion},
		Term:      req.Term,
		LastLog:   i.raft.LastIndex(),
		Success:   true,
	}
}

// isHeartbeat reports whether a request says nothing about the log.
func isHeartbeat(req *raft.AppendEntriesRequest) bool { return lastEntry(req).index == 0 }
