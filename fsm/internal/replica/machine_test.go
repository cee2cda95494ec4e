package replica

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"google.golang.org/grpc"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/fsm/internal/maintenance"
	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/peer/tunnel"
	"example.com/chat/internal/state"
)

// machine is a computer. It keeps its address and its files when its node
// stops.
type machine struct {
	sim           *simulation
	id, addr      string
	boltDir       string          // real directory with raft.db, which locks the data directory
	fs            *vfs.MemFS      // all other files, below dataRoot
	disk          *simDisk        // the log, unless power is set
	power         *powerSimulator // simulates power losses during writes; may be nil
	faultyDisk    *faultyDisk     // makes a call of the file system fail; may be nil
	applyDelay    atomic.Int64    // of the next entry with events, in nanoseconds
	startErr      error           // of the last start
	hasCorruption bool            // the test has corrupted the files, so Close may report the corruption

	mu sync.Mutex // guards the fields below
	*runningNode
}

// runningNode is the software on a machine that runs.
type runningNode struct {
	dir       *datadir.Dir
	fsm       *store.FSM
	tunnels   *tunnel.Endpoint
	calls     *peer.Calls
	server    *grpc.Server
	transport atomic.Pointer[lossyTransport]
	replica   *Replica
	services  *maintenance.Services
}

// simDisk is a log in memory that outlives the node. Its writes can be slow or
// fail.
type simDisk struct {
	*raft.InmemStore
	sim           *simulation
	writeDelay    atomic.Int64 // nanoseconds per write
	failingWrite  atomic.Int64 // number of writes until one fails; 0 if none does
	latency       atomic.Pointer[diskLatency]
	latencyWrites atomic.Int64 // number of writes with latency
}

var errDiskFault = errors.New("input/output error")

func (d *simDisk) delayOrFail() error {
	if ns := d.writeDelay.Load(); ns > 0 {
		time.Sleep(time.Duration(ns))
	}
	if l := d.latency.Load(); l != nil {
		delay := l.usual
		if l.interval > 0 {
			if writes := d.latencyWrites.Add(1); writes%l.interval == 0 {
				delay = l.longest
			}
		}
		time.Sleep(delay)
	}

	if d.failingWrite.Load() > 0 {
		if left := d.failingWrite.Add(-1); left == 0 {
			return errDiskFault
		}
	}
	return nil
}

func (d *simDisk) StoreLog(l *raft.Log) error { return d.StoreLogs([]*raft.Log{l}) }

func (d *simDisk) StoreLogs(logs []*raft.Log) error {
	if err := d.delayOrFail(); err != nil {
		return err
	}
	d.sim.recordEntries(logs)
	return d.InmemStore.StoreLogs(logs)
}

func (d *simDisk) Set(k, v []byte) error {
	if err := d.delayOrFail(); err != nil {
		return err
	}
	return d.InmemStore.Set(k, v)
}

func (d *simDisk) SetUint64(k []byte, n uint64) error {
	if err := d.delayOrFail(); err != nil {
		return err
	}
	return d.InmemStore.SetUint64(k, n)
}

// node returns the running node, or nil.
func (m *machine) node() *runningNode {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.runningNode
}

// noMembership has only the method that Probe calls, because the simulation
// does not use package membership.
type noMembership struct{ peer.Membership }

func (noMembership) Self() nodeinfo.Info { return nodeinfo.Info{Clock: time.Now()} }

// lossyTransport is a transport that can lose requests.
type lossyTransport struct {
	*peer.RaftTransport
	sim *simulation
	// a server to which only heartbeats are delivered, or nil
	unreachable atomic.Pointer[raft.ServerID]
	muted       atomic.Bool // entries and heartbeats are lost
	// TimeoutNow fails when this channel is closed, and blocks until then; nil
	// for no fault
	blockTimeoutNow atomic.Pointer[chan struct{}]

	appends       atomic.Int64 // number of messages to followers
	snapshotDelay atomic.Int64 // nanoseconds before a snapshot is sent

	// this field and those below are for the bug heartbeatFastPath
	heartbeatHandler     atomic.Pointer[func(raft.RPC)]
	startOnce, closeOnce sync.Once
	requests             chan raft.RPC
	closed               chan struct{}
}

// SetHeartbeatHandler and Consumer provide the fast path for heartbeats that
// package peer disables, if that bug is on.
func (l *lossyTransport) SetHeartbeatHandler(f func(raft.RPC)) { l.heartbeatHandler.Store(&f) }

func (l *lossyTransport) Consumer() <-chan raft.RPC {
	in := l.RaftTransport.Consumer()
	if !l.sim.bugs.heartbeatFastPath {
		return in
	}
	l.startOnce.Do(func() {
		l.requests = make(chan raft.RPC)
		go l.routeRequests(in)
	})
	return l.requests
}

func (l *lossyTransport) routeRequests(in <-chan raft.RPC) {
	for {
		var rpc raft.RPC
		select {
		case rpc = <-in:
		case <-l.closed:
			return
		}

		c, ok := rpc.Command.(*raft.AppendEntriesRequest)
		if f := l.heartbeatHandler.Load(); f != nil && ok && isHeartbeat(c) {
			(*f)(rpc)
			continue
		}

		go func() {
			select {
			case l.requests <- rpc:
			case <-l.closed:
			}
		}()
	}
}

func isHeartbeat(r *raft.AppendEntriesRequest) bool {
	return r.PrevLogEntry == 0 && r.PrevLogTerm == 0 && len(r.Entries) == 0 && r.LeaderCommitIndex == 0
}

// Close also ends routeRequests.
func (l *lossyTransport) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return l.RaftTransport.Close()
}

func (l *lossyTransport) TimeoutNow(id raft.ServerID, a raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	if h := l.blockTimeoutNow.Load(); h != nil {
		<-*h
		return errors.New("the connection broke")
	}
	return l.RaftTransport.TimeoutNow(id, a, req, resp)
}

// InstallSnapshot records the installation.
func (l *lossyTransport) InstallSnapshot(id raft.ServerID, a raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	time.Sleep(time.Duration(l.snapshotDelay.Load()))
	err := l.RaftTransport.InstallSnapshot(id, a, req, resp, data)
	if err == nil && resp.Success {
		l.sim.recordInstall(string(id), entryID{req.LastLogIndex, req.LastLogTerm})
	}
	return err
}

func (l *lossyTransport) AppendEntries(id raft.ServerID, a raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	l.appends.Add(1)
	to := l.unreachable.Load()
	isUnreachable := to != nil && *to == id
	if l.muted.Load() || (isUnreachable && !isHeartbeat(req)) {
		return errors.New("the connection broke")
	}
	return l.RaftTransport.AppendEntries(id, a, req, resp)
}

func (l *lossyTransport) RequestVote(id raft.ServerID, a raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if to := l.unreachable.Load(); to != nil && *to == id {
		return errors.New("the connection broke")
	}
	return l.RaftTransport.RequestVote(id, a, req, resp)
}

// start starts the node. The start may fail because of a simulated disk fault.
func (m *machine) start() {
	m.sim.t.Helper()
	assert.NoError(m.sim.t, m.tryStart())
	err := m.startErr
	isSimulated := errors.Is(err, errDiskFault) || errors.Is(err, chaterr.ErrCorrupt) || errors.Is(err, errPower)
	if err != nil && !isSimulated {
		m.sim.t.Errorf("start %s: %v", m.id, err)
	}
}

// tryStart returns an error if the files cannot be opened. If raft does not
// start with them, it sets startErr instead.
func (m *machine) tryStart() error {
	n := &runningNode{}
	err := os.MkdirAll(m.boltDir, 0o700)
	if err != nil {
		return err
	}
	at := raftlog.Location{Dir: m.boltDir, FS: diskfs.FS{FS: m.files()}, Path: dataRoot, WrapStore: m.wrapStore}
	if n.dir, err = datadir.OpenAt(at, m.id); err != nil {
		return err
	}
	if n.dir.Cluster().ID == "" && !m.sim.adoptLater {
		if err := n.dir.Adopt(m.sim.cluster()); err != nil {
			return errors.Join(err, n.dir.Close())
		}
	}

	n.fsm, err = store.Open(store.Options{
		Dir:      n.dir.StateDir(),
		FS:       n.dir.FS(),
		MaxLevel: m.sim.maxLevel,
		Logger:   zap.NewNop(),
		Skipped:  func() {},
		Publish: func(e []state.Event) {
			time.Sleep(time.Duration(m.applyDelay.Swap(0)))
			m.sim.recordEvents(m.id, e)
		},
		Fault: func(err error) {
			if n.replica != nil {
				n.replica.HandleFSMFault(err)
			}
		},
	})
	if err != nil {
		return errors.Join(err, n.dir.Close())
	}

	n.tunnels = tunnel.NewEndpoint(tunnel.Options{
		ID:        m.id,
		Cluster:   "sim",
		ClusterID: func() string { return "sim" },
		Secret:    bytes.Repeat([]byte("s"), 32),
		Dial:      m.dial,
		Logger:    zap.NewNop(),
	})
	n.calls = peer.NewCalls(n.tunnels)
	const heartbeat = time.Second
	transport := func() Transport {
		l := &lossyTransport{
			RaftTransport: peer.NewRaftTransport(n.tunnels, m.addr, noAddress, heartbeat, hclog.NewNullLogger()),
			sim:           m.sim,
			closed:        make(chan struct{}),
		}
		n.transport.Store(l)
		return l
	}

	o := Options{
		NodeID:          m.id,
		ServerID:        m.id, // no machine gets another data directory
		Dir:             n.dir,
		FSM:             n.fsm,
		Peers:           &faultyPeers{Calls: n.calls, sim: m.sim, answers: map[string]termAnswer{}},
		Logger:          zap.NewNop(),
		Transport:       transport,
		Heartbeat:       heartbeat,
		maxPending:      1000,
		maxPendingBytes: 1 << 20,
		DiskTimeout:     2 * time.Second,
		SnapshotEntries: 20,
		TrailingEntries: 1,
		newStorage:      m.newStorage,
		OnFailure:       func() { _ = n.fsm.Close() },
	}
	if m.sim.configure != nil {
		m.sim.configure(&o)
	}

	n.replica = New(o)
	if m.sim.subscribe != nil {
		m.sim.subscribe(n.replica)
	}
	n.services = maintenance.New(maintenance.Options{
		Replica:                  n.replica,
		Peers:                    n.calls,
		Dir:                      n.dir,
		FSM:                      n.fsm,
		Logger:                   zap.NewNop(),
		ServerID:                 m.id,
		ConsistencyCheckInterval: m.sim.compareEvery,
	})

	n.server = grpc.NewServer(m.sim.serverOptions...)
	n.tunnels.Register(n.server)
	lis := m.sim.net.Listen(m.addr)
	server := n.server
	go func() { _ = server.Serve(lis) }()
	n.calls.Serve(n.replica, noMembership{}, nil)

	m.mu.Lock()
	m.runningNode = n
	m.mu.Unlock()

	m.startErr = n.fsm.Err() // of a fault before there was a replica
	if m.startErr == nil {
		m.startErr = n.replica.Start()
	}
	if m.startErr != nil {
		m.crash()
	} else {
		n.services.Start()
	}
	return nil
}

func (m *machine) dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := m.sim.net.Dialer(m.addr)(ctx, addr)
	if err == nil && m.sim.wrapConn != nil {
		c = m.sim.wrapConn(c)
	}
	return c, err
}

// wrapStore adds simulated power losses or disk faults to the store of the raft
// log.
func (m *machine) wrapStore(s raftlog.Store) raftlog.Store {
	switch {
	case m.faultyDisk != nil:
		return faultyLogStore{s, m.faultyDisk}
	case m.power != nil:
		return m.power.wrapStore(s)
	default:
		return s
	}
}

// newStorage returns the storage for raft, with the defects that the test has
// switched on. Without simulated power losses or disk faults, the log is in
// memory.
func (m *machine) newStorage(l *raftlog.Log, fail func(error)) (*raftlog.Storage, error) {
	if m.faultyDisk == nil && m.power == nil {
		l = raftlog.New(m.disk)
	}
	s, err := raftlog.NewStorage(l, fail)
	if err != nil {
		return nil, err
	}
	s.IgnoreSnapshots = m.sim.bugs.ignoreSnapshots
	s.StableStore = &voteRecorder{StableStore: s.StableStore, m: m}
	return s, m.checkVote(l)
}

// Raft stores the term and the candidate of a vote under these keys.
const (
	voteTermKey      = "LastVoteTerm"
	voteCandidateKey = "LastVoteCand"
)

// isNotFound recognizes the error of a raft.StableStore for a missing key, as
// raft does.
func isNotFound(err error) bool { return err != nil && err.Error() == "not found" }

// voteRecorder records each vote of raft before it is written.
type voteRecorder struct {
	raft.StableStore
	m    *machine
	term uint64
}

func (b *voteRecorder) SetUint64(key []byte, n uint64) error {
	if string(key) == voteTermKey {
		b.term = n
	}
	return b.StableStore.SetUint64(key, n)
}

func (b *voteRecorder) Set(key, value []byte) error {
	if string(key) == voteCandidateKey {
		b.m.sim.mu.Lock()
		b.m.sim.votes[castVote{b.m.id, b.term, string(value)}] = true
		b.m.sim.mu.Unlock()
	}
	return b.StableStore.Set(key, value)
}

// checkVote checks that the node has cast the vote that is on the machine's
// disk.
func (m *machine) checkVote(d raft.StableStore) error {
	term, err := d.GetUint64([]byte(voteTermKey))
	if isNotFound(err) {
		return nil
	}
	candidate, err2 := d.Get([]byte(voteCandidateKey))
	if err := errors.Join(err, err2); err != nil && !isNotFound(err2) {
		return err
	}

	m.sim.mu.Lock()
	cast := m.sim.votes[castVote{m.id, term, string(candidate)}]
	m.sim.mu.Unlock()
	if !cast {
		m.sim.reportViolation("%s has a vote for %q in term %d on disk, which it never cast", m.id, candidate, term)
	}
	return nil
}

// stop closes the node as an application does.
func (m *machine) stop() { m.shutdown(func() {}) }

// crash ends the node as a power loss does. Data in memory is lost, and a
// random part of the unsynced data.
func (m *machine) crash() {
	var left *vfs.MemFS
	m.shutdown(func() { left = m.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 50, RNG: m.sim.rng}) })
	if left != nil {
		m.fs = left
	}
}

// dataRoot is the data directory in a machine's file system.
const dataRoot = "/data"

// newMemFS returns a file system that contains only dataRoot.
func newMemFS(t testing.TB) *vfs.MemFS {
	t.Helper()
	on := vfs.NewCrashableMem()
	assert.NoError(t, (diskfs.FS{FS: memdisk.WithSlashes(on)}).MakeDir(dataRoot))
	return on
}

// files returns the machine's file system with its simulated faults.
func (m *machine) files() vfs.FS {
	if m.faultyDisk != nil {
		return closeFaultFS{errorfs.Wrap(memdisk.WithSlashes(m.fs), m.faultyDisk), m.faultyDisk}
	}
	if m.power == nil {
		return memdisk.WithSlashes(m.fs)
	}
	return errorfs.Wrap(memdisk.WithSlashes(lockedLinksFS{m.fs, m.power}), errorfs.InjectorFunc(m.power.beforeOperation))
}

func (m *machine) shutdown(before func()) {
	m.mu.Lock()
	n := m.runningNode
	m.mu.Unlock()
	if n == nil {
		return
	}

	for _, o := range m.sim.machines {
		m.sim.net.Reset(m.addr, o.addr)
	}
	n.services.Close()
	_ = n.replica.GuardShutdown(n.replica.Close) // fails only after a disk fault
	before()

	if err := errors.Join(n.calls.Stop(), n.tunnels.Close()); err != nil {
		m.sim.t.Errorf("%s: %v", m.id, err)
	}
	n.server.Stop()

	err := errors.Join(n.fsm.Close(), n.dir.Close())
	switch {
	case err == nil:
	case m.faultyDisk != nil:
		m.faultyDisk.report(err)
	case m.hasCorruption && errors.Is(err, chaterr.ErrFault):
	default:
		m.sim.t.Errorf("%s: %v", m.id, err)
	}

	m.mu.Lock()
	defer m.mu.Unlock()
	m.runningNode = nil
}

// noAddress is an address book without entries. Nodes use the addresses in
// raft's configuration.
func noAddress(string) (string, bool) { return "", false }
