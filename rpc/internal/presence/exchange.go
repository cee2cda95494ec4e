// Package presence exchanges short-lived data between the nodes of a cluster:
// the presence of accounts, and signals such as "typing". This data is not
// worth a write to disk, so it bypasses the raft log. Each node streams its
// data directly to every other server, so it also works without a leader.
// Gossip would not do, because its packets are small, unordered and slow.
//
// An account has the highest presence that any node reports. A higher presence
// takes effect immediately, and a lower one after [ResumeTime] or
// [FailoverTime]. So a new stream of a node adds to its former stream, and does
// not replace it: after a quick restart, all its users would appear offline.
//
// Each signal goes to all nodes, because reading the members of a room costs
// more than a frame to a few nodes. The package checks no permissions. The node
// that receives the call checks the sender, and each event stream checks sender
// and receiver again just before it sends the signal.
package presence

import (
	"context"
	"iter"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/fanout"
	"example.com/chat/internal/peer/nodeinfo"
)

const (
	// ResumeTime is how long an account still counts as connected after its
	// client has ended a stream. A user who loads a page again thus does not
	// appear offline in between.
	ResumeTime = 2 * time.Second

	// FailoverTime is how long an account still counts as connected after its
	// node has ended the stream or has failed. The client needs this time to
	// find another node.
	FailoverTime = 10 * time.Second

	// maxSignalDelay is how long a signal may wait on the sending node, and
	// again on the receiving node, before it is dropped.
	maxSignalDelay = 2 * time.Second

	// maxLastOnline is the number of accounts for which a node remembers when
	// they were last online. Beyond this number, a new account evicts an
	// arbitrary other account.
	maxLastOnline = 100_000
)

// Replica is the replicated state machine, as far as an [Exchange] uses it.
type Replica interface {
	// Servers returns the servers in raft's configuration.
	Servers() (servers []nodeinfo.Server, version uint64, err error)

	// Now returns the time of the cluster. It must not block.
	Now() time.Time

	// Applied returns the index of the last log entry that this node has
	// applied.
	Applied() uint64

	// WaitApplied waits until this node has applied the log entry with this
	// index.
	WaitApplied(ctx context.Context, index uint64) error
}

// Peers calls other nodes.
type Peers interface {
	// SendSignals streams frames to [Exchange.Receive] on another node, until
	// the frames end or the connection fails.
	SendSignals(ctx context.Context, id, addr string, frames func(context.Context) iter.Seq[nodeinfo.SignalFrame]) error
}

// Options are the dependencies of an [Exchange]. Before it connects to other
// servers, the Exchange uses only Hub.
type Options struct {
	// NodeID is the ID of this node.
	NodeID string

	// Restarted is true if the node has run before; see [Exchange.Recovering].
	Restarted bool

	// Hub receives the signals and the changes of presence of all nodes.
	Hub *fanout.Hub

	// Replica provides the servers and the progress of the log.
	Replica Replica

	// Peers carries the streams to the other nodes.
	Peers Peers

	// Addr returns the current address of a node, if the address is known.
	Addr func(id string) (addr string, ok bool)

	// Logger receives the failures of streams, at the debug level.
	Logger *zap.Logger
}

// Exchange knows the presence of the accounts on all nodes, and sends signals
// to all nodes. It is safe for concurrent use. Its goroutines are publishLoop,
// and one link.run for each other server. [Exchange.Close] waits for them.
type Exchange struct {
	options    Options
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	received   chan receivedSignals // for publishLoop

	onDeparture func(account uint64, silence time.Duration) // set before Start; may be nil

	mu         sync.Mutex       // guards the fields below, and the queues of the links
	local      *presenceTable   // counts the streams of clients on this node
	cluster    *presenceTable   // counts the nodes on which an account is connected
	lastOnline map[uint64]int64 // by account, in milliseconds since 1970
	links      map[string]*link // by node ID
	inbound    map[string]int   // number of Receive calls by node ID
	startTime  time.Time        // zero before Start

	// held has the signals of [Exchange.SendSoon], which heldTimer sends.
	held         []nodeinfo.Signal
	heldTimer    *time.Timer // nil while no signal is held
	lastHeldTime time.Time   // of the last call of SendSoon
}

// New returns an Exchange. It calls no other node before [Exchange.Start] or
// [Exchange.UpdateServers].
func New(o Options) *Exchange {
	e := &Exchange{
		options:    o,
		received:   make(chan receivedSignals, maxReceivedFrames),
		lastOnline: map[uint64]int64{},
		links:      map[string]*link{},
		inbound:    map[string]int{},
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.local = newPresenceTable(&e.mu, e.handleLocalChangeLocked)
	e.cluster = newPresenceTable(&e.mu, e.handleClusterChangeLocked)
	return e
}

// Start begins to connect to the other servers, and to publish their signals.
// It does not wait for the connections.
func (e *Exchange) Start() {
	e.mu.Lock()
	e.startTime = time.Now()
	if e.ctx.Err() == nil {
		e.goroutines.Go(e.publishLoop)
	}
	e.mu.Unlock()

	e.UpdateServers()
}

// Close ends the streams to other nodes, and waits for the goroutines. The
// other nodes count the accounts of this node as connected for another
// [FailoverTime].
func (e *Exchange) Close() {
	e.mu.Lock()
	e.cancel()
	e.local.close()
	e.cluster.close()
	e.mu.Unlock()

	e.goroutines.Wait()
}

// Connect counts a new stream of an account on this node. p is [nodeinfo.Away]
// or [nodeinfo.Online]. Call [Exchange.Disconnect] with the same p when the
// stream ends.
func (e *Exchange) Connect(account uint64, p nodeinfo.Presence) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.local.add(account, p)
}

// Disconnect undoes [Exchange.Connect] after a delay, which is [ResumeTime] or
// [FailoverTime]. It does not wait for the delay.
func (e *Exchange) Disconnect(account uint64, p nodeinfo.Presence, delay time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.local.remove(delay, connection{account, p})
}

func (e *Exchange) handleLocalChangeLocked(account uint64, from, to nodeinfo.Presence) {
	e.cluster.replace(account, from, to)
	for _, l := range e.links {
		l.queuePresenceLocked(account)
	}
}

func (e *Exchange) handleClusterChangeLocked(account uint64, from, _ nodeinfo.Presence) {
	if from == nodeinfo.Online {
		for other := range e.lastOnline {
			if len(e.lastOnline) < maxLastOnline {
				break
			}
			delete(e.lastOnline, other)
		}
		e.lastOnline[account] = e.options.Replica.Now().UnixMilli()
	}
	e.options.Hub.PublishPresence(account) // does not block
}

// Presence returns the highest presence that an account has on any node.
// lastOnlineMS is when the account last stopped being online, in Unix
// milliseconds, or 0 if this node does not know.
func (e *Exchange) Presence(account uint64) (p nodeinfo.Presence, lastOnlineMS int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cluster.get(account), e.lastOnline[account]
}

// Recovering reports whether this node has restarted less than [FailoverTime]
// ago. In that time, an account may appear offline only because its client or
// its node has not connected again yet.
func (e *Exchange) Recovering() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.options.Restarted && (e.startTime.IsZero() || time.Since(e.startTime) < FailoverTime)
}

// Online reports whether an account is connected to any node and is not away.
// It ignores whether the account hides its presence, and reads only memory.
func (e *Exchange) Online(account uint64) bool {
	p, _ := e.Presence(account)
	return p == nodeinfo.Online
}

// Send publishes a signal on this node, and queues it for the other nodes. It
// does not wait. A node that is not reachable in time misses the signal.
func (e *Exchange) Send(s nodeinfo.Signal) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.held = append(e.held, s) // behind the earlier signals of its account
	e.sendHeldLocked()
}

func (e *Exchange) publish(s nodeinfo.Signal) {
	e.options.Hub.PublishSignal(s.Parent, &fanout.Signal{Room: s.Room, Account: s.Account, Name: s.Name, Data: s.Data})
}
