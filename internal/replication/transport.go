// Package replication makes a raft leader replicate faster and send fewer
// messages. It wraps the transport, the log store and the FSM that a program
// gives to raft.NewRaft:
//
//   - A leader sends new entries to its followers while it writes them to its
//     own disk.
//   - Followers learn of a commit immediately.
//   - Messages without news are delayed, so that an idle cluster costs little.
//   - Messages are limited in bytes, and the size of the log is known in bytes,
//     so that it can be limited.
//   - A server learns that it has no vote only after that is committed.
//
// DESIGN.md explains why this is safe.
package replication

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

const (
	// CommitTimeout is the value for [raft.Config.CommitTimeout]. When there
	// are no new entries, raft sends the commit index to each follower after
	// this time.
	CommitTimeout = 50 * time.Millisecond

	// MaxAppendEntries is the value for [raft.Config.MaxAppendEntries]: the
	// largest number of entries in one message. It is higher than raft's
	// default, because each message waits for the response to the previous
	// message.
	MaxAppendEntries = 128
)

// RaftTransport sends the messages of raft to other nodes.
type RaftTransport interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose
}

// Transport is the transport for [raft.NewRaft]. On a leader, it keeps track of
// the log of each follower, so that it can send entries and commits earlier
// than raft would, and delay messages without news. It is safe for concurrent
// use.
type Transport struct {
	RaftTransport
	spawn          func(func()) bool
	heartbeatDelay time.Duration
	closed         chan struct{} // closed by Close
	closeOnce      sync.Once

	mu            sync.Mutex // guards the fields below
	followers     map[raft.ServerID]*followerProgress
	catchUps      map[raft.ServerID]*catchUp
	lastStored    uint64  // last index that raft gave to the log store
	lastCommitted entryID // last entry that this node has applied

	lastConfiguration *raft.Log     // last one after the snapshot at raft's start, or nil
	nextCommit        chan struct{} // closed when lastCommitted changes; may be nil

	// Closing these channels sends the delayed empty messages and the delayed
	// heartbeats. heartbeatRelease is nil while no heartbeat waits.
	emptyRelease, heartbeatRelease chan struct{}

	// silentSince has the followers whose last heartbeat has failed, each with
	// the time of the first failure since the last success.
	silentSince map[raft.ServerID]time.Time

	// openResponses has the followers of which raft may be processing a
	// response, each with the term of the leader. See beginResponse.
	openResponses map[raft.ServerID]uint64
	addressChange *addressChange // nil if no address is being changed
}

var (
	_ raft.Transport   = (*Transport)(nil)
	_ raft.WithPreVote = (*Transport)(nil)
	_ raft.WithClose   = (*Transport)(nil)
)

// NewTransport returns a transport that sends its messages with inner.
// heartbeatTimeout is the value of [raft.Config.HeartbeatTimeout]. spawn must
// run the function that it receives in a new goroutine and return true, or
// return false if the node is being closed.
func NewTransport(inner RaftTransport, heartbeatTimeout time.Duration, spawn func(func()) bool) *Transport {
	return &Transport{
		RaftTransport:  inner,
		spawn:          spawn,
		heartbeatDelay: heartbeatTimeout / heartbeatDelayDivisor,
		closed:         make(chan struct{}),
		followers:      map[raft.ServerID]*followerProgress{},
		emptyRelease:   make(chan struct{}),
		openResponses:  map[raft.ServerID]uint64{},
		catchUps:       map[raft.ServerID]*catchUp{},
		silentSince:    map[raft.ServerID]time.Time{},
	}
}

// Close closes the inner transport and releases all delayed messages.
func (t *Transport) Close() error {
	t.closeOnce.Do(func() { close(t.closed) })
	return t.RaftTransport.Close()
}

// AppendEntries sends a message of raft to a follower. It delays heartbeats and
// messages without news. If the follower has already confirmed all entries of
// the message, AppendEntries returns without sending them again. It may shorten
// req.Entries to the entries that the follower has confirmed.
func (t *Transport) AppendEntries(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if len(req.Entries) == 0 && req.PrevLogEntry == 0 {
		return t.sendHeartbeat(id, address, req, resp)
	}
	t.finishResponse(id, req.Term)
	if err := t.awaitConfiguration(id, req); err != nil {
		return err
	}
	err := t.replicateInParts(id, address, req, resp)
	if err == nil && resp.Success {
		t.recordProgress(id, req)
	}
	if err == nil {
		t.beginResponse(id, req.Term)
	}
	return err
}
