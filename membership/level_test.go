package membership

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// fakeServers is the raft of a leader.
type fakeServers struct {
	Raft
	level   uint32 // of the cluster
	servers []nodeinfo.Server
	version atomic.Uint64 // of the configuration
}

func (l *fakeServers) Level() uint32                { return l.level }
func (l *fakeServers) Formed() bool                 { return true }
func (l *fakeServers) Leading() bool                { return true }
func (l *fakeServers) Leader() string               { return "a" }
func (l *fakeServers) Applied() uint64              { return 1 }
func (l *fakeServers) LastIndex() uint64            { return 1 }
func (l *fakeServers) Clock() (wall, now time.Time) { return wall, now }
func (l *fakeServers) RaiseLevel(_ context.Context, to uint32) error {
	l.level = to
	return nil
}
func (l *fakeServers) Servers() ([]nodeinfo.Server, uint64, error) {
	return l.servers, l.version.Load(), nil
}

func (*fakeServers) Linearizable(context.Context) error { return nil }
func (*fakeServers) RemovedServers() []nodeinfo.Removal { return nil }

// levelPeers are servers that respond with their levels.
type levelPeers struct {
	Peers
	levels  map[string]uint32 // 0 for a server that does not respond
	onProbe func()
}

func (p *levelPeers) Probe(_ context.Context, id, _ string) (nodeinfo.Info, error) {
	p.onProbe()
	if p.levels[id] == 0 {
		return nodeinfo.Info{}, errors.New("no response")
	}
	return nodeinfo.Info{ID: id, ServerID: id, Level: p.levels[id]}, nil
}

// formedStore belongs to a cluster.
type formedStore struct{ Store }

func (formedStore) Cluster() nodeinfo.Cluster { return nodeinfo.Cluster{ID: "c"} }

// newLevelTest returns the leader of a cluster at level 1, which supports
// level 3. levels has the levels of the other servers, or 0 for one that does
// not respond. All servers are voters, except for "standby".
func newLevelTest(levels map[string]uint32) (*Membership, *fakeServers, *levelPeers) {
	raft := &fakeServers{level: 1}
	for _, id := range append(slices.Sorted(maps.Keys(levels)), "a") {
		raft.servers = append(raft.servers, nodeinfo.Server{ID: id, ServerID: id, Voter: id != "standby"})
	}

	peers := &levelPeers{levels: levels, onProbe: func() {}}
	m := New(Options{
		Self:        nodeinfo.Info{ID: "a", ServerID: "a", Level: 3},
		Raft:        raft,
		Peers:       peers,
		Store:       formedStore{},
		AddressBook: NewAddressBook(),
		Logger:      zap.NewNop(),
	})
	return m, raft, peers
}

// TestRaiseLevel: the cluster rises to the requested level, and no further, if
// all servers support it. A non-voter counts only while it responds or gossip
// sees it.
func TestRaiseLevel(t *testing.T) {
	for name, tt := range map[string]struct {
		levels  map[string]uint32
		seen    bool // gossip sees the standby
		pending uint32
		problem string // with level 2
	}{
		"one server":                 {nil, false, 3, ""},
		"all are upgraded":           {map[string]uint32{"b": 3, "c": 9}, false, 3, ""},
		"one is less new":            {map[string]uint32{"b": 2, "c": 3}, false, 2, ""},
		"a voter is old":             {map[string]uint32{"b": 3, "c": 1}, false, 0, "c supports only level 1; upgrade c"},
		"a voter is down":            {map[string]uint32{"b": 0, "c": 3}, false, 0, "start b with the new version"},
		"a standby is gone":          {map[string]uint32{"standby": 0}, false, 3, ""},
		"a standby may only be slow": {map[string]uint32{"standby": 0}, true, 0, "standby does not respond"},
		"a standby is old":           {map[string]uint32{"standby": 1}, false, 0, "upgrade standby"},
	} {
		t.Run(name, func(t *testing.T) {
			m, raft, _ := newLevelTest(tt.levels)
			if tt.seen {
				m.options.AddressBook.setAlive(nodeinfo.Info{ID: "standby", Address: "standby:1"})
			}
			m.contactServers(raft.servers)
			assert.Equal(t, tt.pending, m.pendingLevel(raft.servers, m.currentContacts()))

			err := m.RaiseLevelForCommand(t.Context(), 2)
			if tt.problem == "" {
				assert.NoError(t, err)
				assert.Equal(t, 2, raft.level)
				return
			}
			assert.IsError(t, err, chaterr.ErrUpgradeNeeded)
			assert.Contains(t, err.Error(), tt.problem)
			assert.Equal(t, 1, raft.level)
		})
	}
}

// TestRaiseLevel_JustRolledBack: the level stays if a server was rolled back
// after the leader's last regular call.
func TestRaiseLevel_JustRolledBack(t *testing.T) {
	m, raft, peers := newLevelTest(map[string]uint32{"b": 3})
	m.contactServers(raft.servers)
	peers.levels["b"] = 1
	assert.IsError(t, m.RaiseLevelForCommand(t.Context(), 2), chaterr.ErrUpgradeNeeded)
}

// TestRaiseLevel_DuringJoin: the level stays while a server joins whose level
// has been checked already, and if a server has joined since the leader has
// called the others.
func TestRaiseLevel_DuringJoin(t *testing.T) {
	m, raft, peers := newLevelTest(map[string]uint32{"b": 3})
	peers.onProbe = func() { raft.version.Add(1) }
	assert.IsError(t, m.RaiseLevelForCommand(t.Context(), 2), chaterr.ErrNoLeader)

	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	peers.onProbe = cancel
	m.configLock <- struct{}{}
	assert.IsError(t, m.RaiseLevelForCommand(ctx, 2), context.Canceled)
	assert.Equal(t, 1, raft.level)
}

// TestAdmitNode_LowLevel: a node that does not support the level of the cluster
// cannot join.
func TestAdmitNode_LowLevel(t *testing.T) {
	l := &fakeServers{level: 2}
	m := New(Options{Self: nodeinfo.Info{ID: "a", Level: 2}, Raft: l, Logger: zap.NewNop()})
	assert.IsError(t, m.admitNode(t.Context(), nodeinfo.Info{ID: "d", Address: "d:1", Level: 1}), chaterr.ErrUpgradeNeeded)
}
