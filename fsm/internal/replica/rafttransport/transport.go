// Package rafttransport stands between hashicorp/raft and the network. It wraps
// the transport, the log store and the FSM that [raft.NewRaft] receives. All
// messages leave through the outbox and arrive through the inbox, which enforce
// the invariants that raft lacks. On top of that, replication gets faster:
//
//   - A leader sends new entries to its followers while it writes them to its
//     own disk.
//   - Followers learn of a commit immediately.
//   - Messages without news are delayed, so that an idle cluster costs little.
//   - Messages are limited in bytes, and the size of the log is known in bytes,
//     so that it can be limited.
//   - A server learns that it has no vote only after that is committed.
//   - An election begins as soon as a quorum has lost its leader.
//   - An overloaded candidate waits longer for votes, and an overloaded leader for
//     its followers.
//
// DESIGN.md has the invariant and the gain of each mechanism.
package rafttransport

import (
	"sync"
	"sync/atomic"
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

// Network carries messages between nodes. It may delay, lose, duplicate and
// reorder them. It must offer neither a pipeline nor a fast path for
// heartbeats, which would bypass the outbox and the inbox.
type Network interface {
	raft.Transport
	raft.WithPreVote
	raft.WithClose

	// EndBrokenTransfers fails the incoming snapshots that wait for their
	// sender to reconnect.
	EndBrokenTransfers()
}

// Options configure a [Transport]. All fields are required.
type Options struct {
	// LocalID is the value of [raft.Config.LocalID].
	LocalID raft.ServerID

	// HeartbeatTimeout is the value of [raft.Config.HeartbeatTimeout].
	HeartbeatTimeout time.Duration

	// Snapshot returns the last entry in this node's newest durable snapshot,
	// or zeros. It must not block.
	Snapshot func() (index, term uint64)

	// Restart requests a restart of raft, whose memory no longer matches the
	// disk. The transport has closed itself by then. Restart must not block.
	Restart func()

	// Spawn runs a function in a new goroutine and returns true, or returns
	// false if the node is being closed.
	Spawn func(func()) bool

	// IsOverloaded reports whether the goroutines of this process wait for a CPU.
	// It must not block.
	IsOverloaded func() bool
}

// Transport is the transport for [raft.NewRaft]. On a leader, it keeps track of
// the log of each follower, so that it can send entries and commits earlier
// than raft would, and delay messages without news. It is safe for concurrent
// use.
type Transport struct {
	outbox
	inbox     *inbox
	raft      atomic.Pointer[raft.Raft] // nil before Start
	spawn     func(func()) bool
	closed    chan struct{} // closed by Close
	closeOnce sync.Once

	timeout      time.Duration // Options.HeartbeatTimeout
	isOverloaded func() bool
	lateVotes    lateVotes
	reloadMu     sync.Mutex // orders the calls of ReloadConfig

	mu            sync.Mutex // guards the fields below
	followers     map[raft.ServerID]*followerProgress
	catchUps      map[raft.ServerID]*catchUp
	contacts      map[raft.ServerID]*followerContact
	lastStored    uint64  // last index that raft gave to the log store
	lastCommitted entryID // last entry that this node has applied
	termStart     entryID // first entry that raft has stored of the newest term, or zero

	lastConfiguration *raft.Log     // last one after the snapshot at raft's start, or nil
	nextCommit        chan struct{} // closed when lastCommitted changes; may be nil

	emptyRelease chan struct{} // closing it sends the delayed empty messages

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

// NewTransport returns the transport for one run of raft. [raft.NewRaft] must
// also receive the results of [Transport.WrapLogStore] and [Transport.WrapFSM],
// and [Transport.Start] must follow.
func NewTransport(network Network, o Options) *Transport {
	t := &Transport{
		spawn:         o.Spawn,
		closed:        make(chan struct{}),
		timeout:       o.HeartbeatTimeout,
		isOverloaded:  o.IsOverloaded,
		contacts:      map[raft.ServerID]*followerContact{},
		followers:     map[raft.ServerID]*followerProgress{},
		emptyRelease:  make(chan struct{}),
		openResponses: map[raft.ServerID]uint64{},
		catchUps:      map[raft.ServerID]*catchUp{},
		silentSince:   map[raft.ServerID]time.Time{},
	}

	currentTerm := func() uint64 {
		if r := t.raft.Load(); r != nil {
			return r.CurrentTerm()
		}
		return 0 // no other leader can change the log before the inbox runs
	}
	t.outbox = outbox{Network: network, currentTerm: currentTerm}

	t.inbox = &inbox{
		network:      network,
		lastSnapshot: o.Snapshot,
		snapshots:    &snapshotLock{slot: make(chan struct{}, 1)},
		out:          make(chan raft.RPC),
		slot:         make(chan struct{}, 1),
		closed:       t.closed,
		watch:        &leaderWatch{timeout: o.HeartbeatTimeout},
		restart: func() {
			_ = t.Close() // the restart closes the network again
			o.Restart()
		},
	}
	t.inbox.campaigner = &campaigner{
		inbox:       t.inbox,
		localID:     o.LocalID,
		timeout:     o.HeartbeatTimeout,
		wake:        make(chan struct{}, 1),
		sendPreVote: t.sendPreVote,
	}
	return t
}

// Start begins to pass the requests of other nodes to r, the raft that uses
// this transport.
func (t *Transport) Start(r *raft.Raft) {
	t.inbox.raft = r
	t.raft.Store(r) // other goroutines use the inbox as soon as they see this
	go t.inbox.run()
	go t.inbox.campaigner.run()
}

// Consumer returns the channel from which raft receives requests.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox.out }

// Close closes the network and releases all delayed messages. Call it before
// [raft.Raft.Shutdown], which waits for goroutines that the transport delays.
func (t *Transport) Close() error {
	t.closeOnce.Do(func() { close(t.closed) })
	return t.outbox.Close()
}

// AppendEntries sends a message of raft to a follower. It delays empty
// messages without news. If the follower has already confirmed all entries of
// the message, AppendEntries returns without sending them again. It may shorten
// req.Entries to the entries that the follower has confirmed.
func (t *Transport) AppendEntries(
	id raft.ServerID, address raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if isHeartbeat(req) {
		return t.sendHeartbeat(id, address, req, resp)
	}

	t.finishResponse(id, req.Term)
	if err := t.awaitConfiguration(id, req); err != nil {
		return err
	}
	if err := t.replicateInParts(id, address, req, resp); err != nil {
		return err
	}

	if resp.Success {
		t.recordProgress(id, req)
	}
	t.beginResponse(id, req.Term)
	return nil
}
