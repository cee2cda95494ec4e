package membership

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// joiningNode is a node that the cluster has added. It has raft's configuration
// only after its first snapshot.
type joiningNode struct {
	Raft
	hasSnapshot atomic.Bool
}

func (*joiningNode) RemovedServers() []nodeinfo.Removal { return nil }

func (*joiningNode) Clock() (wall, now time.Time) { return time.Now(), time.Now() }

func (*joiningNode) Formed() bool    { return true }
func (*joiningNode) Leading() bool   { return false }
func (*joiningNode) Applied() uint64 { return 0 }

func (*joiningNode) LastIndex() uint64 { return 0 }
func (*joiningNode) Leader() string    { return "b" }

func (n *joiningNode) Servers() ([]nodeinfo.Server, uint64, error) {
	if !n.hasSnapshot.Load() {
		return nil, 0, nil
	}
	return []nodeinfo.Server{{ID: "a", Address: "a:1"}}, 1, nil
}

// joinedPeers adds every node that asks to join.
type joinedPeers struct{ Peers }

func (joinedPeers) Join(context.Context, string, string, nodeinfo.Info, bool) (string, error) {
	return "c", nil
}

// TestUpdateLoop_WaitsForSnapshot: a node that the cluster has added reports
// that it waits for the first snapshot. Then the problem disappears within
// joinInterval, which is shorter than the usual updateInterval.
func TestUpdateLoop_WaitsForSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		joiner := new(joiningNode)
		m := New(Options{
			Self:        nodeinfo.Info{ID: "a", Address: "a:1"},
			Raft:        joiner,
			Peers:       joinedPeers{},
			Store:       &memoryStore{current: nodeinfo.Cluster{ID: "c"}},
			AddressBook: NewAddressBook(),
			Logger:      zap.NewNop(),
		})
		m.options.AddressBook.setAlive(nodeinfo.Info{ID: "b", Address: "b:1", Formed: true})
		m.goroutines.Go(m.updateLoop)

		time.Sleep(10*time.Second + time.Millisecond)
		if p := m.Problem(); !strings.Contains(p, "waiting for its log or a snapshot") {
			t.Errorf("before the first snapshot, the problem is %q", p)
		}

		joiner.hasSnapshot.Store(true)
		time.Sleep(joinInterval)
		if p := m.Problem(); p != "" {
			t.Errorf("%v after the snapshot, the problem is %q", joinInterval, p)
		}

		assert.NoError(t, m.Close())
	})
}

// TestRequestJoin_OldMetadata: gossip sends the news for a node ID to only one
// of two copies. The other one must ask the nodes of its cluster even if they
// were not members in their last metadata, because only their response stops
// it.
func TestRequestJoin_OldMetadata(t *testing.T) {
	for clusterID, asks := range map[string]bool{"c": true, "": false} {
		m := New(Options{
			Self:        nodeinfo.Info{ID: "a", Address: "a:1"},
			Raft:        new(joiningNode),
			Peers:       joinedPeers{},
			Store:       &memoryStore{current: nodeinfo.Cluster{ID: "c"}},
			AddressBook: NewAddressBook(),
			Logger:      zap.NewNop(),
		})
		m.options.AddressBook.setAlive(nodeinfo.Info{ID: "b", Address: "b:1", ClusterID: clusterID})
		if err := m.requestJoin(m.ctx); (err == nil) != asks {
			t.Errorf("with a node of cluster %q: got %v", clusterID, err)
		}
	}
}

// askedPeers are members that reject each request to join, except for those that
// are silent.
type askedPeers struct {
	Peers
	rejections atomic.Int32
}

func (p *askedPeers) Join(ctx context.Context, id, _ string, _ nodeinfo.Info, _ bool) (string, error) {
	if strings.HasPrefix(id, "silent") {
		<-ctx.Done()
		return "", ctx.Err()
	}
	p.rejections.Add(1)
	return "", chaterr.ErrNodeIDTaken
}

// TestAskMembers_SilentMembers: a node does not wait for members that have
// vanished, and asks nobody else once the leader has decided.
func TestAskMembers_SilentMembers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		peers := new(askedPeers)
		m := New(Options{Raft: new(joiningNode), Peers: peers, Store: &memoryStore{}, Logger: zap.NewNop()})
		members := []nodeinfo.Info{{ID: "silent1"}, {ID: "silent2"}, {ID: "b"}, {ID: "silent3"}, {ID: "c"}}

		start := time.Now()
		_, err := m.askMembers(t.Context(), members)
		assert.IsError(t, err, chaterr.ErrNodeIDTaken)
		assert.Equal(t, 2*joinInterval, time.Since(start))
		assert.Equal(t, 1, peers.rejections.Load())
	})
}

// followerOfB is a follower whose leader has the address b:1 in the
// configuration.
type followerOfB struct{ joiningNode }

func (*followerOfB) Servers() ([]nodeinfo.Server, uint64, error) {
	return []nodeinfo.Server{{ID: "b", Address: "b:1"}}, 1, nil
}

// addressPeers responds to a request to join with the address at which it was
// called.
type addressPeers struct{ Peers }

func (addressPeers) Join(_ context.Context, _, addr string, _ nodeinfo.Info, _ bool) (string, error) {
	return addr, nil
}

// TestJoin_CopyOfLeader: a follower does not forward the request of a copy of
// the leader to this copy.
func TestJoin_CopyOfLeader(t *testing.T) {
	m := New(Options{
		Raft:        new(followerOfB),
		Peers:       addressPeers{},
		Store:       &memoryStore{},
		AddressBook: NewAddressBook(),
		Logger:      zap.NewNop(),
	})
	copied := nodeinfo.Info{ID: "b", Address: "copy:1"}
	m.options.AddressBook.setAlive(copied)
	if addr, err := m.Join(t.Context(), copied, false); addr != "b:1" {
		t.Errorf("the request went to %q: %v", addr, err)
	}
}

// restartedLeader leads before it has applied its log, which removes the server
// "b/1", and raises the level to 2.
type restartedLeader struct {
	Raft
	hasApplied bool
}

func (*restartedLeader) Servers() ([]nodeinfo.Server, uint64, error) { return nil, 1, nil }
func (*restartedLeader) AddNonvoter(string, string, uint64) error    { return nil }

func (r *restartedLeader) Linearizable(context.Context) error {
	r.hasApplied = true
	return nil
}

func (r *restartedLeader) Level() uint32 {
	if !r.hasApplied {
		return 1
	}
	return 2
}

func (r *restartedLeader) RemovedServers() []nodeinfo.Removal {
	if !r.hasApplied {
		return nil
	}
	return []nodeinfo.Removal{{ServerID: "b/1"}}
}

// TestAdmitNode_NewLeader: a leader that has just started rejects the nodes that
// its predecessor would have rejected.
func TestAdmitNode_NewLeader(t *testing.T) {
	for want, n := range map[error]nodeinfo.Info{
		chaterr.ErrNodeRemoved:   {ID: "b", ServerID: "b/1", Address: "b:1", Level: 2},
		chaterr.ErrUpgradeNeeded: {ID: "c", ServerID: "c/1", Address: "c:1", Level: 1},
	} {
		m := New(Options{Raft: new(restartedLeader), Logger: zap.NewNop()})
		assert.IsError(t, m.admitNode(t.Context(), n), want)
	}
}
