// Package replica runs raft for one node. [Replica.Propose] writes a command to
// the replicated log and returns its result, and [Replica.Linearizable] waits
// until a read of the local state is up to date. Both work on every node.
//
// Much of the code works around defects of the raft library, which DESIGN.md
// lists. Package admission decides which commands enter the log, package clock
// provides their time, and package maintenance does the periodic work.
package replica

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/fsm/internal/replica/clock"
	"example.com/chat/fsm/internal/replica/rafttransport"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/stack"
	"example.com/chat/internal/base/zaplog"
	"example.com/chat/internal/peer/nodeinfo"
)

// Transport carries raft's messages. Raft closes the transport when it shuts
// down.
type Transport interface {
	rafttransport.Network

	// OnLeaderGone is called before Bind. The transport calls f when the process
	// of a term's leader has probably ended.
	OnLeaderGone(f func(term uint64))

	// Bind is called when raft has started.
	Bind(*raft.Raft)

	// Mute discards all messages to followers for some time, so that a leader
	// loses its lease.
	Mute(time.Duration)

	// ServeKeptFiles is called before raft starts. list returns the files that
	// have arrived of a snapshot whose transfer failed. A leader asks for that
	// list before it sends a snapshot, and omits these files.
	ServeKeptFiles(list func() []byte)

	// LastProgress returns when a server has last confirmed a part of a
	// snapshot, or of a message with entries. It is zero if the server never
	// has.
	LastProgress(raft.ServerID) time.Time
}

// Peers calls other nodes, which id and addr name by their node ID and address.
type Peers interface {
	// Forward calls [Replica.Forwarded] on the leader.
	Forward(ctx context.Context, id, addr string, commands [][]byte) (_ []nodeinfo.Outcome, index uint64, _ error)

	// ReadIndex calls [Replica.LeaderReadIndex] on the leader.
	ReadIndex(ctx context.Context, id, addr string) (uint64, error)

	// Backup writes a snapshot of a node's state to w.
	Backup(ctx context.Context, id, addr string, w io.Writer) error

	// CurrentTerm returns the current term of a voter. It fails if a node with
	// another data directory responds for the voter.
	CurrentTerm(ctx context.Context, s nodeinfo.Server) (uint64, error)

	// Probe returns the description of a node, with its wall clock.
	Probe(ctx context.Context, id, addr string) (nodeinfo.Info, error)
}

// Options configure a [Replica]. A field is required unless its comment gives a
// meaning to zero or nil.
type Options struct {
	NodeID   string
	ServerID string // ID of the node in the raft configuration
	Dir      *datadir.Dir
	Peers    Peers
	Logger   *zap.Logger

	// FSM is the state machine, which was opened in Dir.StateDir. The caller
	// closes it after the Replica.
	FSM *store.FSM

	// Transport returns a new transport. It is called each time that raft
	// starts or restarts, after the previous transport was closed.
	Transport func() Transport

	// Heartbeat is raft's heartbeat timeout, its election timeout and the
	// leader's lease.
	Heartbeat time.Duration

	// DiskTimeout is how long one disk operation may take before it counts as
	// hanging; see [Replica.DiskStall].
	DiskTimeout time.Duration

	// StallTimeout is how long a leader may commit none of its waiting entries
	// before it steps down. 0 means DiskTimeout.
	StallTimeout time.Duration

	// Rates limit the commands of each account, except for privileged commands.
	// The leader counts the commands.
	Rates admission.Rates

	// SnapshotEntries and SnapshotBytes are the number and the size of new log
	// entries after which raft takes a snapshot. The limit that is reached
	// first applies. 0 means 8,192 entries and 64 MiB.
	SnapshotEntries, SnapshotBytes uint64

	// TrailingEntries and TrailingBytes limit the entries that stay in the log
	// although a snapshot contains them, so that slow followers need no
	// snapshot. 0 means any number of entries, and 64 MiB. With a large state,
	// an eighth of the size of the state stays if that is more than
	// TrailingBytes. Only an eighth of these bytes stays unless the node leads
	// and a follower is behind. Tests set these limits to cause transfers of
	// snapshots.
	TrailingEntries, TrailingBytes uint64

	// HoldBytes limits the entries that [Replica.RetainLog] keeps. 0 means
	// 1 GiB.
	HoldBytes uint64

	// WallClock returns the wall clock. nil means that of this machine.
	WallClock func() time.Time

	// OnFailure is called once after the node has failed and raft has shut
	// down. It may close what raft used.
	OnFailure func()

	// ObserveProposal receives the time from each proposal of this node to its
	// result. It must be fast, and may be nil.
	ObserveProposal func(time.Duration)

	// maxPending and maxPendingBytes replace the limits of the queue unless
	// they are 0, so that tests can fill the queue with few commands.
	maxPending, maxPendingBytes int

	// newStorage returns the storage for raft. nil means raftlog.NewStorage.
	// Tests use it to add faults.
	newStorage func(l *raftlog.Log, fail func(error)) (*raftlog.Storage, error)
}

// Replica runs raft for one node. It is safe for concurrent use.
//
// Its goroutines are proposeLoop, restartLoop, superviseLoop, leadershipLoop,
// watchDisk, the loops of the clock and of the leaderRecord, one for each batch
// of commands, message to a follower and read in progress, and raft's own.
// [Replica.Close] waits for them, except for those that hang in a disk
// operation which the node has given up.
type Replica struct {
	options Options
	log     *zap.Logger

	subscribers subscribers
	gate        gateState

	// These fields serve proposals.
	proposals *admission.Queue
	limiter   *admission.Limiter
	clock     *clock.Clock

	// These fields serve reads.
	leaderReads   sharedCall    // runs confirmReadIndex on the leader, for reads of all nodes
	reads         sharedCall    // runs fetchReadIndex, for reads of this node
	confirmedTerm atomic.Uint64 // last term in which this node has committed an entry as the leader

	// These fields start, restart and stop raft.
	raft             atomic.Pointer[raftRun] // nil before Start
	raftConfig       *raft.Config            // set by Start
	storage          *raftlog.Storage        // set by Start
	lifecycle        chan struct{}           // one slot; held while raft is started or stopped
	restartRequested chan struct{}           // one slot; see requestRestart

	// These fields are the reasons for which the node serves no requests.
	failure   *failure
	diverged  atomic.Pointer[error] // why the state is being replaced, or nil
	rejection atomic.Pointer[error] // see SetRejection
	diskStall atomic.Pointer[error] // see DiskStall

	// These fields serve superviseLoop.
	logLimit                 *logLimit
	leaderRecord             *leaderRecord
	logWriteStart            atomic.Pointer[time.Time]        // of the write to raft's log in progress, or nil
	writesInTime, lateWrites atomic.Uint64                    // see writeCounts
	failedLeadership         atomic.Pointer[failedLeadership] // the last one, or nil
	transferring             atomic.Bool                      // TransferLeadership is running
	transferBlocksWrites     atomic.Bool                      // a transfer made raft reject the last batch

	serverChange chan struct{} // one slot; held while the configuration is changed
	backupSlots  chan struct{} // one slot for each concurrent Backup
	backups      atomic.Uint64 // see Backups

	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup

	mu     sync.Mutex // guards closed
	closed bool
}

// New returns a Replica that does nothing before [Replica.Start].
func New(o Options) *Replica {
	o.StallTimeout = cmp.Or(o.StallTimeout, o.DiskTimeout)
	o.maxPending = cmp.Or(o.maxPending, admission.MaxPending)
	o.maxPendingBytes = cmp.Or(o.maxPendingBytes, admission.MaxPendingBytes)

	r := &Replica{
		options:          o,
		log:              o.Logger.Named("replica"),
		proposals:        admission.NewQueue(o.maxPending, o.maxPendingBytes, o.ObserveProposal),
		limiter:          admission.NewLimiter(o.Rates, o.FSM.View),
		lifecycle:        make(chan struct{}, 1),
		restartRequested: make(chan struct{}, 1),
		failure:          &failure{done: make(chan struct{})},
		logLimit:         newLogLimit(o),
		serverChange:     make(chan struct{}, 1),
		backupSlots:      make(chan struct{}, maxBackups),
	}

	r.ctx, r.cancel = context.WithCancel(context.Background())
	r.clock = newClock(r, o)
	r.leaderRecord = newLeaderRecord(o.Dir, o.FSM.TimeMS, r.clock.Wall)
	r.leaderReads = sharedCall{run: r.confirmReadIndex, spawn: r.spawn}
	r.reads = sharedCall{run: r.fetchReadIndex, spawn: r.spawn}
	return r
}

func newClock(raft clock.Raft, o Options) *clock.Clock {
	return clock.New(clock.Options{
		NodeID:         o.NodeID,
		ServerID:       o.ServerID,
		Raft:           raft,
		Store:          o.Dir,
		Logger:         o.Logger.Named("clock"),
		Wall:           o.WallClock,
		Probe:          o.Peers.Probe,
		Heartbeat:      o.Heartbeat,
		LogTimeMS:      o.FSM.TimeMS,
		StartLogTimeMS: max(o.FSM.TimeMS(), o.Dir.LastEntryTimeMS()),
	})
}

// Start starts raft. A node that does not belong to a cluster yet waits until
// [Replica.Bootstrap] is called or a leader adds it.
func (r *Replica) Start() error {
	if r.raft.Load() != nil || r.ctx.Err() != nil {
		return errors.New("started or closed before")
	}

	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(r.options.ServerID)
	c.Logger = zaplog.NewHC(r.options.Logger.Named("raft"))
	c.HeartbeatTimeout = r.options.Heartbeat
	c.ElectionTimeout = r.options.Heartbeat
	c.LeaderLeaseTimeout = r.options.Heartbeat
	c.CommitTimeout = rafttransport.CommitTimeout
	c.MaxAppendEntries = rafttransport.MaxAppendEntries
	c.ShutdownOnRemove = false        // a removed node continues and reports its removal
	c.NoSnapshotRestoreOnStart = true // store.Open has restored the newest snapshot if necessary
	c.SnapshotInterval = 30 * time.Second
	if r.options.SnapshotEntries > 0 {
		c.SnapshotThreshold = r.options.SnapshotEntries
	}
	c.TrailingLogs = cmp.Or(r.options.TrailingEntries, math.MaxUint64)
	r.raftConfig = c

	extent := r.options.Dir.Log().ExtentAtOpen()
	r.logLimit.size.Reset(extent.First, extent.Last, extent.Bytes)
	err := r.openStorage()
	if err == nil {
		err = r.startRaft()
	}
	if err != nil {
		return fmt.Errorf("start raft: %w", err)
	}

	r.spawn(r.proposeLoop)
	r.spawn(r.restartLoop)
	r.spawn(r.superviseLoop)
	r.spawn(func() { r.clock.Run(r.ctx) })
	hasLeader := func() bool { return r.hearsLeader() && r.Err() == nil }
	r.spawn(func() { r.leaderRecord.run(r.ctx, hasLeader) })
	return nil
}

// Close shuts raft down and waits for all goroutines. Commands in flight
// get a second to be committed. The node remains a server of its cluster. Close
// can be called before [Replica.Start], and more than once. It waits for a disk
// that hangs, unless it runs within [Replica.GuardShutdown].
func (r *Replica) Close() error {
	r.mu.Lock()
	if r.closed {
		r.mu.Unlock()
		return nil
	}
	r.closed = true
	r.mu.Unlock()

	r.cancel()
	if run := r.raft.Load(); run != nil && r.Err() == nil {
		run.awaitPendingFutures(commitGracePeriod)
	}
	err := r.stopRaft()

	r.proposals.Close()
	r.goroutines.Wait()
	return err
}

// spawn starts a goroutine for which Close waits. It returns false, and starts
// none, if Close was called before.
func (r *Replica) spawn(f func()) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.closed {
		return false
	}
	r.goroutines.Go(func() {
		stack.Grow() // most of them send one message
		f()
	})
	return true
}

func (r *Replica) openStorage() (err error) {
	newStorage := r.options.newStorage
	if newStorage == nil {
		newStorage = raftlog.NewStorage
	}
	if r.storage, err = newStorage(r.options.Dir.Log(), r.Fail); err != nil {
		return err
	}

	if !r.spawn(r.watchDisk) {
		return chaterr.ErrClosed
	}
	r.options.Dir.FS().OnFailure(r.options.FSM.Fail)
	return nil
}
