package rafttest

import (
	"maps"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/raftlog"
	"example.com/chat/fsm/internal/replica/rafttransport"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
)

const heartbeatTimeout = time.Second // the default of a node

// node is one run of raft, from a start to a crash. Its goroutines continue for
// a while after the crash, but have no effect any more.
type node struct {
	*cluster
	id        int
	disk      *disk
	fsm       *fsm
	storage   *raftlog.Storage
	transport *rafttransport.Transport
	raft      *raft.Raft
	requests  chan raft.RPC
	crashed   chan struct{}

	started, closed, wantsRestart atomic.Bool
	lastApplied                   uint64 // see checkIndexes
}

// startNode connects the parts as startRaft of package replica does.
func startNode(c *cluster, id int, d *disk) *node {
	n := &node{cluster: c, id: id, disk: d, requests: make(chan raft.RPC), crashed: make(chan struct{})}
	n.fsm = &fsm{node: n}
	d.node = n

	// Entries bypass the checksums, which would take most of the time.
	log := &raftlog.Log{Store: struct {
		raft.LogStore
		raft.StableStore
	}{d, raftlog.New(d)}}
	if d.values == nil {
		d.values = map[string][]byte{}
		must.Do(raftlog.SetTerm(log, d.last().term))
	}
	n.checkVote(log)

	var err error
	n.storage, err = raftlog.NewStorage(log, must.Do)
	must.Do(err)
	must.Do(n.storage.SetSnapshot(d.snapshot.Index, d.snapshot.Term))
	restart := func() { n.wantsRestart.Store(true) }
	n.storage.SetRestart(restart)

	t := rafttransport.NewTransport(network{n}, rafttransport.Options{
		LocalID:          server(id).ID,
		HeartbeatTimeout: heartbeatTimeout,
		Snapshot:         n.storage.Snapshot,
		Restart:          restart,
		IsOverloaded:     func() bool { return id%2 == 0 }, // these extend their leases
		Spawn: func(f func()) bool {
			go f()
			return true
		},
	})
	logs := t.WrapLogStore(n.storage, &rafttransport.LogSize{})
	r, err := raft.NewRaft(n.raftConfig(), t.WrapFSM(n.fsm), logs, n.storage, &snapshotStore{node: n}, t)
	must.Do(err)

	c.locked(func() {
		n.raft = r
		n.transport = t
	})
	n.started.Store(true)
	t.Start(r)
	return n
}

func (n *node) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = server(n.id).ID
	c.Logger = panicCatcher{hclog.NewNullLogger(), n}
	c.HeartbeatTimeout = heartbeatTimeout
	c.ElectionTimeout = heartbeatTimeout
	c.LeaderLeaseTimeout = heartbeatTimeout
	c.CommitTimeout = rafttransport.CommitTimeout
	c.MaxAppendEntries = rafttransport.MaxAppendEntries
	c.TrailingLogs = n.trailingLogs
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	return c
}

// crash ends the node, and returns a copy of its disk.
func (n *node) crash() (d *disk) {
	n.locked(func() {
		n.trace("%d crashes", n.id)
		close(n.crashed)
		d = &disk{log: slices.Clone(n.disk.log), values: maps.Clone(n.disk.values), snapshot: n.disk.snapshot}
	})

	must.Do(n.transport.Close())
	n.pending.Add(1)
	go func(shutdown raft.Future) {
		must.Do(shutdown.Error())
		n.pending.Add(-1)
	}(n.raft.Shutdown())
	return d
}

// ifAlive calls f under the lock of the cluster, unless the node has crashed.
func (n *node) ifAlive(f func()) (alive bool) {
	n.locked(func() {
		alive = !wait.IsClosed(n.crashed)
		if alive {
			f()
		}
	})
	return alive
}

func (n *node) servers() []raft.Server { return n.raft.GetConfiguration().Configuration().Servers }

// checkVote checks the vote with which the node starts. Raft would repeat that
// vote without looking at the log of the candidate.
func (n *node) checkVote(s raft.StableStore) {
	term, _ := s.GetUint64([]byte("LastVoteTerm")) // 0 if there is no vote
	address, _ := s.Get([]byte("LastVoteCand"))
	isForOther := term > 0 && string(address) != string(server(n.id).Address)
	n.locked(func() {
		if isForOther && !n.candidates[candidacy{term, string(address)}] {
			n.violate("Whole Vote", "%d has a vote for %q, which was not a candidate in term %d", n.id, address, term)
		}
	})
}

// checkIndexes checks that raft has not forgotten entries that it has applied.
// All goroutines of the node must be blocked.
func (n *node) checkIndexes() {
	applied := n.raft.AppliedIndex()
	last := n.raft.LastIndex()
	if applied < n.lastApplied || last < applied {
		n.locked(func() {
			n.violate("No Rollback", "%d has applied %d of %d entries, and before %d", n.id, applied, last, n.lastApplied)
		})
	}
	n.lastApplied = applied
}

// panicCatcher turns raft's panic about a missing committed entry, which raft
// logs first, into a violation with a trace.
type panicCatcher struct {
	hclog.Logger
	node *node
}

func (l panicCatcher) Error(message string, args ...any) {
	if message != "failed to get log" {
		return
	}
	if pc, _, _, _ := runtime.Caller(1); strings.HasSuffix(runtime.FuncForPC(pc).Name(), ".processLogs") {
		n := l.node
		n.ifAlive(func() { n.violate("No Panic", "%d: %s %v", n.id, message, args) })
		n.wantsRestart.Store(true)
		runtime.Goexit()
	}
}
