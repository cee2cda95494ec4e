// Package signals exchanges short-lived data between the nodes of a cluster,
// without the raft log: the presence of accounts, and signals such as "typing".
// It checks no permissions. DESIGN.md describes the times and the limits.
package signals

import (
	"context"
	"iter"
	"sync"
	"time"

	"go.uber.org/zap"

	"example.com/chat/internal/fanout"
	"example.com/chat/internal/node"
)

const (
	// ResumeTime is how long a stream still counts after its client has ended
	// it, for example to load a page again.
	ResumeTime = 2 * time.Second
	// FailoverTime is how long a stream still counts after its node has ended
	// it or has failed.
	FailoverTime = 10 * time.Second
	// maxSignalDelay is how long a signal may wait on each of the two nodes.
	maxSignalDelay = 2 * time.Second
	// maxLastOnline is the number of accounts whose last time online a node
	// remembers. Another account replaces any of them.
	maxLastOnline = 100_000
)

// Replica is the replicated state machine.
type Replica interface {
	Servers() (servers []node.Server, version uint64, err error)
	Applied() uint64
	WaitApplied(ctx context.Context, index uint64) error
}

// Peers calls other nodes.
type Peers interface {
	// SendSignals passes frames to Exchange.Receive of another node, until they
	// end or the connection fails.
	SendSignals(ctx context.Context, id, addr string, frames func(context.Context) iter.Seq[node.SignalFrame]) error
}

// Options are the dependencies of an Exchange. Until Start, it uses only Hub.
type Options struct {
	NodeID    string
	Restarted bool        // the node has run before
	Hub       *fanout.Hub // receives the signals and the changes of presence of all nodes
	Replica   Replica
	Peers     Peers
	// Addr returns the current address of a node, if it is known.
	Addr   func(id string) (addr string, ok bool)
	Logger *zap.Logger
}

// Exchange knows the presence of the accounts on all nodes, and sends signals
// to all nodes. It is safe for concurrent use. Its goroutines are publishLoop,
// and link.run for each other server. Close waits for them.
type Exchange struct {
	options    Options
	ctx        context.Context // canceled by Close
	cancel     context.CancelFunc
	goroutines sync.WaitGroup
	received   chan receivedSignals // for publishLoop

	mu         sync.Mutex       // guards the fields below, and the queues of the links
	local      *presenceTable   // counts the streams of clients on this node
	cluster    *presenceTable   // counts the nodes on which an account is connected
	lastOnline map[uint64]int64 // by account, in milliseconds since 1970
	links      map[string]*link // by node ID
	inbound    map[string]int   // number of Receive calls by node ID
	startTime  time.Time        // zero before Start
}

// New returns an Exchange that calls no other node before Start.
func New(o Options) *Exchange {
	e := &Exchange{
		options: o, received: make(chan receivedSignals, maxReceivedFrames),
		lastOnline: map[uint64]int64{}, links: map[string]*link{}, inbound: map[string]int{},
	}
	e.ctx, e.cancel = context.WithCancel(context.Background())
	e.local, e.cluster = newPresenceTable(&e.mu, e.handleLocalChangeLocked), newPresenceTable(&e.mu, e.handleClusterChangeLocked)
	return e
}

// Start connects to the other servers. It does not wait.
func (e *Exchange) Start() {
	e.mu.Lock()
	e.startTime = time.Now()
	if e.ctx.Err() == nil {
		e.goroutines.Go(e.publishLoop)
	}
	e.mu.Unlock()
	e.UpdateServers()
}

// Close ends the streams to other nodes, for which the accounts of this node
// stay connected for FailoverTime.
func (e *Exchange) Close() {
	e.mu.Lock()
	e.cancel()
	e.local.close()
	e.cluster.close()
	e.mu.Unlock()
	e.goroutines.Wait()
}

// Connect counts a stream of an account on this node. p is Away or Online.
func (e *Exchange) Connect(account uint64, p node.Presence) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.local.add(account, p)
}

// Disconnect undoes Connect after a delay, which is ResumeTime or FailoverTime.
func (e *Exchange) Disconnect(account uint64, p node.Presence, delay time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.local.remove(account, p, delay)
}

func (e *Exchange) handleLocalChangeLocked(account uint64, from, to node.Presence) {
	e.cluster.replace(account, from, to)
	for _, l := range e.links {
		l.queuePresenceLocked(account)
	}
}

func (e *Exchange) handleClusterChangeLocked(account uint64, from, _ node.Presence) {
	if from == node.Online {
		for other := range e.lastOnline {
			if len(e.lastOnline) < maxLastOnline {
				break
			}
			delete(e.lastOnline, other)
		}
		e.lastOnline[account] = time.Now().UnixMilli()
	}
	e.options.Hub.PublishPresence(account) // does not block
}

// Presence returns the presence of an account on all nodes, and when it last
// stopped being online, in milliseconds since 1970. The time is 0 if this node
// does not know it.
func (e *Exchange) Presence(account uint64) (p node.Presence, lastOnlineMS int64) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.cluster.get(account), e.lastOnline[account]
}

// Recovering reports whether this node has restarted so recently that accounts
// may appear offline only because their clients or their nodes have not
// connected again yet.
func (e *Exchange) Recovering() bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.options.Restarted && (e.startTime.IsZero() || time.Since(e.startTime) < FailoverTime)
}

// Online reports whether an account is connected to any node and is not away,
// also if it hides its presence. It reads only memory.
func (e *Exchange) Online(account uint64) bool {
	p, _ := e.Presence(account)
	return p == node.Online
}

// Send publishes a signal on this node, and on the other nodes that are
// reachable. It does not wait.
func (e *Exchange) Send(s node.Signal) {
	e.publish(s)
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, l := range e.links {
		l.queueSignalLocked(s)
	}
}

func (e *Exchange) publish(s node.Signal) {
	e.options.Hub.PublishSignal(s.Parent, &fanout.Signal{Room: s.Room, Account: s.Account, Name: s.Name, Data: s.Data})
}
