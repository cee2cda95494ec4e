package peer

import (
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
)

// RaftTransport runs raft's NetworkTransport over tunnels, without two of its
// features: the heartbeat fast path, which can cause divergence
// (hashicorp/raft#695), and the pipeline, which can hang (#611 and #612).
//
// Votes and heartbeats use other tunnels than log entries and snapshots, so
// that they never wait behind them. Calls from all tunnels arrive at one
// Consumer, unchecked: package rafttransport stands between it and raft.
type RaftTransport struct {
	*raft.NetworkTransport // only receives

	callers   raftCallers
	bulkLayer bulkStreamLayer
	closeBulk func() error
	raft      atomic.Pointer[raft.Raft] // nil before Bind

	onLeaderGone func(term uint64) // set before Bind

	// mutedUntil is the end of [RaftTransport.Mute] on the monotonic clock, or
	// nil.
	mutedUntil atomic.Pointer[time.Time]

	mu sync.Mutex // guards the fields below

	// unreachable has a channel for each server whose last call has failed. The
	// channel is closed when a call succeeds.
	unreachable map[raft.ServerID]chan struct{}

	failures map[raft.ServerID]*failurePeriod
	logger   *zap.Logger
}

// failurePeriod describes consecutive failures to send entries or a snapshot to
// a server that responds to heartbeats.
type failurePeriod struct {
	first, last time.Time
	logged      bool
}

const (
	// failureLogDelay is the time after which the failures are logged.
	failureLogDelay = 10 * time.Second

	// maxFailureGap is the longest time between two failures of one period. A
	// longer gap means that the server did not respond to heartbeats in
	// between.
	maxFailureGap = 2 * tunnel.KeepaliveTimeout

	// maxDeadTunnelDelay is the time in which a call fails on a tunnel that has
	// ended. A later failure is probably a timeout, which a retry would double.
	maxDeadTunnelDelay = 250 * time.Millisecond
)

var (
	_ raft.Transport   = (*RaftTransport)(nil)
	_ raft.WithPreVote = (*RaftTransport)(nil) // without it, raft holds no pre-votes
	_ raft.WithClose   = (*RaftTransport)(nil)
)

// NewRaftTransport sets the handlers for raft's tunnels. localAddr is the
// address of this node for the others. lookupAddr returns the current address
// of a node, which may differ from the one in raft's configuration; it must not
// block. heartbeat is raft's HeartbeatTimeout. Votes and heartbeats time out
// after twice that time.
func NewRaftTransport(
	t *tunnel.Endpoint, localAddr string, lookupAddr func(node string) (string, bool),
	heartbeat time.Duration, log hclog.Logger,
) *RaftTransport {
	control := &raftStreamLayer{
		tunnels:    t,
		localAddr:  localAddr,
		lookupAddr: lookupAddr,
		purpose:    tunnel.RaftControl,
		accepted:   make(chan net.Conn),
		closed:     make(chan struct{}),
	}
	bulk := &raftStreamLayer{
		tunnels:    t,
		localAddr:  localAddr,
		lookupAddr: lookupAddr,
		purpose:    tunnel.RaftBulk,
		closed:     make(chan struct{}),
	}
	bulkLayer := bulkStreamLayer{bulk, &tunnel.Resumer{}}

	newTransport := func(l raft.StreamLayer, timeout time.Duration) *raft.NetworkTransport {
		return raft.NewNetworkTransportWithConfig(&raft.NetworkTransportConfig{
			Stream:                  l,
			MaxPool:                 3,
			MaxRPCsInFlight:         1,
			Timeout:                 timeout,
			Logger:                  log,
			MsgpackUseNewTimeFormat: true,
		})
	}
	newCaller := func() *raftCaller {
		return &raftCaller{
			control: newTransport(dialOnly{controlStreamLayer{control}, make(chan struct{})}, 2*heartbeat),
			bulk:    newTransport(dialOnly{bulkLayer, make(chan struct{})}, 0),
		}
	}

	r := &RaftTransport{
		NetworkTransport: newTransport(control, 2*heartbeat),
		callers:          raftCallers{create: newCaller, byTarget: map[raft.ServerAddress]*raftCaller{}},
		bulkLayer:        bulkLayer,
		closeBulk:        sync.OnceValue(bulkLayer.Close),
		unreachable:      map[raft.ServerID]chan struct{}{},
		failures:         map[raft.ServerID]*failurePeriod{},
		logger:           t.Options().Logger,
		onLeaderGone:     func(uint64) {},
	}

	t.Handle(tunnel.RaftControl, func(tun *tunnel.Conn) {
		control.handleConn(tun)
		<-tun.Done()
		r.checkLeader(control, raft.ServerID(tun.RemoteAddr().String()), heartbeat)
	})
	t.Handle(tunnel.RaftBulk, func(tun *tunnel.Conn) {
		if c := bulkLayer.conns.Accept(tun); c != nil {
			control.handleConn(c)
		}
	})
	return r
}

// EndBrokenTransfers fails the transfers that wait for a new tunnel, because
// raft cannot vote while it waits for the rest of a snapshot. If the leader's
// machine has vanished without a reset, the tunnel is not broken, and the
// follower votes only after [tunnel.KeepaliveTimeout].
func (r *RaftTransport) EndBrokenTransfers() { r.bulkLayer.conns.EndBroken() }

// SetHeartbeatHandler does nothing, so that all heartbeats go through Consumer.
func (*RaftTransport) SetHeartbeatHandler(func(raft.RPC)) {}

// AppendEntriesPipeline returns an error, so that raft does not use the
// pipeline.
func (*RaftTransport) AppendEntriesPipeline(raft.ServerID, raft.ServerAddress) (raft.AppendPipeline, error) {
	return nil, raft.ErrPipelineReplicationNotSupported
}

// Bind tells the transport which raft uses it, and must be called after
// [raft.NewRaft]. Until then, the transport does not delay calls to unreachable
// servers.
func (r *RaftTransport) Bind(running *raft.Raft) { r.raft.Store(running) }

// Mute stops all calls that a leader sends to followers, for the duration d. If
// d is longer than the leader's lease, the leader steps down, and the others
// elect a new one. raft has no method for that.
func (r *RaftTransport) Mute(d time.Duration) { r.mutedUntil.Store(new(time.Now().Add(d))) }

func (r *RaftTransport) isMuted() bool {
	end := r.mutedUntil.Load()
	return end != nil && time.Now().Before(*end)
}

// errMuted is returned for calls to followers after Mute.
var errMuted = errors.New("this node steps down")

// RequestVote asks a server for its vote, and adds the candidate's server ID to
// the candidate's address. raft remembers its vote by that address, and grants
// the same candidate the same vote again without checking the candidate's log.
// Without the ID, two servers that exchange their addresses would look like one
// candidate.
//
// The pool may still have tunnels to a former process of that server, and raft
// asks only once in each election. So a call that fails at once is retried on a
// new tunnel. A repeated request is safe: a server votes once in each term.
func (r *RaftTransport) RequestVote(
	id raft.ServerID, a raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	named := *req
	named.Addr = []byte(dialTarget(raft.ServerID(req.ID), raft.ServerAddress(req.Addr)))

	control := r.callerOf(id, a).control
	start := time.Now()
	err := control.RequestVote(id, dialTarget(id, a), &named, resp)
	if err == nil || time.Since(start) > maxDeadTunnelDelay {
		return err
	}

	control.CloseStreams()
	return control.RequestVote(id, dialTarget(id, a), &named, resp)
}

// DecodePeer returns the address of a caller, without the server ID that
// RequestVote adds.
func (r *RaftTransport) DecodePeer(b []byte) raft.ServerAddress {
	if _, addr, ok := strings.Cut(string(b), "@"); ok {
		return raft.ServerAddress(addr)
	}
	return raft.ServerAddress(b)
}

// RequestPreVote asks whether the server would grant a vote (raft thesis,
// section 9.6).
func (r *RaftTransport) RequestPreVote(
	id raft.ServerID, a raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	if r.isMuted() { // with the longest log, this node would be elected again
		return errMuted
	}
	return r.callerOf(id, a).control.RequestPreVote(id, dialTarget(id, a), req, resp)
}

// TimeoutNow asks the server to start an election, for a transfer of
// leadership.
func (r *RaftTransport) TimeoutNow(
	id raft.ServerID, a raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse,
) error {
	return r.callerOf(id, a).control.TimeoutNow(id, dialTarget(id, a), req, resp)
}

// AppendEntries sends a heartbeat immediately. Any other request waits until
// the server is reachable.
func (r *RaftTransport) AppendEntries(
	id raft.ServerID, a raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	if r.isMuted() {
		return errMuted
	}
	if isHeartbeat(req) {
		return r.recordResult(id, r.sendHeartbeat(id, a, req, resp))
	}

	r.waitReachable(id, req.Term)
	if len(req.Entries) > 0 {
		return r.sendEntries(id, a, req, resp)
	}
	err := r.callerOf(id, a).control.AppendEntries(id, dialTarget(id, a), req, resp)
	r.logFailures(id, err)
	return r.recordResult(id, err)
}

// sendHeartbeat empties the pool of tunnels after an error. They share one
// connection, and raft would spend a heartbeat on each of them, which together
// is most of the timeout.
func (r *RaftTransport) sendHeartbeat(
	id raft.ServerID, a raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse,
) error {
	control := r.callerOf(id, a).control
	err := control.AppendEntries(id, dialTarget(id, a), req, resp)
	if err != nil {
		control.CloseStreams()
	}
	return err
}

// maxSnapshotWait is the longest wait for a server after which the same
// snapshot is still sent. After a longer wait, the log behind the snapshot may
// be gone, and errOldSnapshot makes raft open the newest snapshot.
const maxSnapshotWait = time.Minute

var errOldSnapshot = errors.New("the server is reachable again, and receives the newest snapshot instead")

// InstallSnapshot sends a snapshot when the server is reachable.
func (r *RaftTransport) InstallSnapshot(
	id raft.ServerID, a raft.ServerAddress, req *raft.InstallSnapshotRequest,
	resp *raft.InstallSnapshotResponse, data io.Reader,
) error {
	start := time.Now()
	r.waitReachable(id, req.Term)
	if time.Since(start) > maxSnapshotWait {
		return errOldSnapshot
	}

	err := r.sendSnapshot(id, a, req, resp, data)
	r.logFailures(id, err)
	return r.recordResult(id, err)
}

// logFailures logs a warning if entries and snapshots do not reach a server for
// failureLogDelay, although it responds to heartbeats. A proxy that limits the
// size of messages can be the reason. err is the result of the last call.
func (r *RaftTransport) logFailures(id raft.ServerID, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()

	now := time.Now()
	period := r.failures[id]
	if err == nil {
		if period != nil && period.logged {
			r.logger.Info("server receives log entries again", zap.String("id", nodeinfo.IDOfServer(string(id))))
		}
		delete(r.failures, id)
		return
	}
	if r.unreachable[id] != nil { // no heartbeat has succeeded since the last failure
		return
	}

	if period == nil || now.Sub(period.last) > maxFailureGap {
		period = &failurePeriod{first: now}
		r.failures[id] = period
	}
	period.last = now

	if !period.logged && now.Sub(period.first) >= failureLogDelay {
		period.logged = true
		r.logger.Warn("server responds to heartbeats, but does not receive log entries",
			zap.String("id", nodeinfo.IDOfServer(string(id))), zap.Error(err))
	}
}

// dialTarget adds the server ID to an address, because raftStreamLayer.Dial
// receives only an address and the handshake needs the ID.
func dialTarget(id raft.ServerID, a raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + a
}

func (r *RaftTransport) callerOf(id raft.ServerID, a raft.ServerAddress) *raftCaller {
	return r.callers.get(dialTarget(id, a))
}

// recordResult updates unreachable with the result of a call, and returns err.
func (r *RaftTransport) recordResult(id raft.ServerID, err error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch reachable := r.unreachable[id]; {
	case err != nil && reachable == nil:
		r.unreachable[id] = make(chan struct{})
	case err == nil && reachable != nil:
		close(reachable)
		delete(r.unreachable, id)
	}
	return err
}

// waitReachable waits while the server is marked as unreachable and this node
// is its leader in the term. Heartbeats are not delayed; the first one that
// succeeds ends the wait. raft ends the heartbeats of a removed server only
// after the wait.
//
// Without this, raft would count the failures and wait up to 10.24 s before it
// calls the server again (replication.go, maxFailureScale). If another server
// failed during that time, the cluster could not commit, although a quorum was
// healthy.
func (r *RaftTransport) waitReachable(id raft.ServerID, term uint64) {
	for {
		r.mu.Lock()
		reachable := r.unreachable[id]
		r.mu.Unlock()
		if reachable == nil {
			return
		}
		if _, ok := r.followerAddress(id, term); !ok {
			return
		}

		select {
		case <-reachable:
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// followerAddress returns the address of a server in raft's configuration. ok
// is false if there is no such server, or if this node is not the leader in the
// term.
func (r *RaftTransport) followerAddress(id raft.ServerID, term uint64) (address raft.ServerAddress, ok bool) {
	running := r.raft.Load()
	if running == nil || running.State() != raft.Leader || running.CurrentTerm() != term {
		return "", false
	}
	for _, s := range running.GetConfiguration().Configuration().Servers {
		if s.ID == id {
			return s.Address, true
		}
	}
	return "", false
}

// Close closes all tunnels of raft. No calls are sent or received afterwards.
func (r *RaftTransport) Close() error {
	defer r.callers.close()
	controlErr := r.NetworkTransport.Close()
	bulkErr := r.closeBulk()
	return errors.Join(controlErr, bulkErr)
}

// isHeartbeat is a copy of the test in NetworkTransport.
func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && r.PrevLogTerm == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

// raftStreamLayer is a raft.StreamLayer for the tunnels of one purpose. The
// layer for RaftControl accepts the tunnels of both purposes.
type raftStreamLayer struct {
	tunnels    *tunnel.Endpoint
	localAddr  string
	lookupAddr func(node string) (string, bool)
	purpose    tunnel.Purpose
	accepted   chan net.Conn // nil for RaftBulk, which only dials
	closed     chan struct{}
}

var _ raft.StreamLayer = (*raftStreamLayer)(nil)

func (l *raftStreamLayer) handleConn(c net.Conn) {
	select {
	case l.accepted <- c:
	case <-l.closed:
		_ = c.Close() // never fails
	}
}

func (l *raftStreamLayer) Accept() (net.Conn, error) {
	select {
	case c := <-l.accepted:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Dial opens a tunnel to a server. The address comes from dialTarget and raft's
// configuration. Only a leader can change the configuration, so if a quorum has
// moved, the servers must find each other without it: Dial tries the address
// from lookupAddr first. Each address gets half of the timeout, so that one
// without a response leaves time for the other. A wrong address does no harm,
// because the handshake proves the server ID.
func (l *raftStreamLayer) Dial(target raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	if wait.IsClosed(l.closed) { // raft's goroutines can still run after Close
		return nil, net.ErrClosed
	}

	server, addr, _ := strings.Cut(string(target), "@")
	knownAddr, ok := l.lookupAddr(nodeinfo.IDOfServer(server))
	if !ok || knownAddr == addr {
		return l.dialServer(server, addr, timeout)
	}

	c, knownErr := l.dialServer(server, knownAddr, timeout/2)
	if knownErr == nil {
		return c, nil
	}
	c, configuredErr := l.dialServer(server, addr, timeout/2)
	if configuredErr == nil {
		return c, nil
	}
	return nil, errors.Join(knownErr, configuredErr)
}

func (l *raftStreamLayer) dialServer(server, addr string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	c, err := l.tunnels.Dial(ctx, l.purpose, server, addr)
	if err != nil {
		return nil, err // not c, because a nil *Conn in a net.Conn is not nil
	}
	return c, nil
}

// Close is called once, by NetworkTransport.Close. It also ends the accepted
// tunnels, because NetworkTransport waits for their Read and does not close
// them.
func (l *raftStreamLayer) Close() error {
	close(l.closed)
	l.tunnels.Disable(l.purpose)
	return nil
}

// Addr returns the address that raft uses for this node.
func (l *raftStreamLayer) Addr() net.Addr { return tunnel.Addr{Node: l.localAddr, Purpose: l.purpose} }
