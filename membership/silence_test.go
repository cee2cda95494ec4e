package membership

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// admittingLeader is the raft and the network of a leader whose only other
// server is oldServer. It accepts all changes without making them, and fails
// the test if somebody waits for a probe or a read while configLock is held.
type admittingLeader struct {
	fakeServers
	Peers
	t *testing.T
	m *Membership

	mu      sync.Mutex
	running []string      // the addresses at which a node responds
	node    nodeinfo.Info // that responds there; oldServer by default
}

var (
	oldServer = nodeinfo.Server{ID: "b", ServerID: "b/1", Address: "old:1"}
	movedNode = nodeinfo.Info{ID: "b", ServerID: "b/1", Address: "new:1"}
	emptyNode = nodeinfo.Info{ID: "b", ServerID: "b/2", Address: "empty:1"}
)

// startAdmittingLeader returns a leader that has led for a minute.
func startAdmittingLeader(t *testing.T, server nodeinfo.Server) *admittingLeader {
	l := &admittingLeader{t: t, running: []string{server.Address}, node: nodeinfo.Info{ServerID: oldServer.ServerID}}
	l.servers = []nodeinfo.Server{{ID: "a", ServerID: "a", Address: "a:1", Voter: true}, server}
	l.m = New(Options{
		Self:        nodeinfo.Info{ID: "a", ServerID: "a", Address: "a:1", MaxVoters: 1},
		Raft:        l,
		Peers:       l,
		Store:       formedStore{},
		AddressBook: NewAddressBook(),
		Logger:      zap.NewNop(),
	})
	l.m.goroutines.Go(l.m.silenceLoop)
	t.Cleanup(func() { assert.NoError(t, l.m.Close()) })

	time.Sleep(time.Minute + time.Millisecond)
	return l
}

func (*admittingLeader) AddNonvoter(string, string, uint64) error { return nil }
func (*admittingLeader) Remove(string, uint64) error              { return nil }

func (l *admittingLeader) Linearizable(ctx context.Context) error {
	l.expectNoLock(ctx)
	return nil
}

func (l *admittingLeader) Probe(ctx context.Context, id, addr string) (nodeinfo.Info, error) {
	l.expectNoLock(ctx)

	l.mu.Lock()
	defer l.mu.Unlock()
	if !slices.Contains(l.running, addr) {
		return nodeinfo.Info{}, errors.New("connection refused")
	}
	return nodeinfo.Info{ID: id, ServerID: l.node.ServerID, Formed: l.node.Formed, Address: addr}, nil
}

// ofRequest marks the context of a request, as opposed to that of silenceLoop.
type ofRequest struct{}

func (l *admittingLeader) expectNoLock(ctx context.Context) {
	if ctx.Value(ofRequest{}) != nil && len(l.m.configLock) > 0 {
		l.t.Error("a request waits for another node while it holds configLock")
	}
}

func (l *admittingLeader) context() context.Context {
	return context.WithValue(l.t.Context(), ofRequest{}, true)
}

func (l *admittingLeader) admit(n nodeinfo.Info) error { return l.m.admitNode(l.context(), n) }

func (l *admittingLeader) runServerAt(addresses ...string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.running = addresses
}

// TestAdmitNode_Silence: a node takes the place of a server with its first
// request after ten seconds of silence, and never earlier.
func TestAdmitNode_Silence(t *testing.T) {
	for name, tt := range map[string]struct {
		before       func(l *admittingLeader) // after the server has stopped
		moved, empty error
	}{
		"silent for ten seconds": {func(*admittingLeader) {
			time.Sleep(3*updateInterval + replaceAfter) // from the leader's next call
		}, nil, nil},
		"stops shortly before the next call": {func(l *admittingLeader) {
			l.runServerAt(oldServer.Address)
			assert.IsError(l.t, l.admit(emptyNode), chaterr.ErrNodeIDTaken)
			time.Sleep(2 * updateInterval)
			l.runServerAt()
			time.Sleep(replaceAfter - time.Millisecond)
		}, chaterr.ErrNodeIDTaken, chaterr.ErrNodeIDTaken},
		"responds between two requests": {func(l *admittingLeader) {
			assert.IsError(l.t, l.admit(emptyNode), chaterr.ErrNodeIDTaken)
			l.runServerAt(oldServer.Address)
			time.Sleep(5 * time.Second)
			l.runServerAt()
			time.Sleep(7 * time.Second)
		}, chaterr.ErrNodeIDTaken, chaterr.ErrNodeIDTaken},
		"has returned just now": {func(l *admittingLeader) {
			time.Sleep(time.Minute)
			l.runServerAt(oldServer.Address)
		}, chaterr.ErrDataDirInUse, chaterr.ErrNodeIDTaken},
		"responds at another address": {func(l *admittingLeader) {
			time.Sleep(time.Minute)
			l.runServerAt(movedNode.Address)
			l.m.options.AddressBook.setAlive(movedNode)
			l.m.contactServers(l.servers)
		}, nil, chaterr.ErrNodeIDTaken},
		"shortly after an election": {func(l *admittingLeader) {
			time.Sleep(time.Minute)
			l.m.HandleElection()
			time.Sleep(9 * time.Second)
		}, chaterr.ErrNodeIDTaken, chaterr.ErrNodeIDTaken},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := startAdmittingLeader(t, oldServer)
				l.runServerAt()
				tt.before(l)
				assert.IsError(t, l.admit(emptyNode), tt.empty)
				assert.IsError(t, l.admit(movedNode), tt.moved)
			})
		})
	}
}

// TestAdmitNode_ReturnsDuringWait: a server keeps its place if it responds while
// the request of another node is waiting for the lock.
func TestAdmitNode_ReturnsDuringWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startAdmittingLeader(t, oldServer)
		l.runServerAt()
		time.Sleep(time.Minute)

		l.m.configLock <- struct{}{}
		result := make(chan error)
		go func() { result <- l.m.admitNode(t.Context(), emptyNode) }()
		synctest.Wait()

		l.runServerAt(oldServer.Address)
		time.Sleep(updateInterval)
		l.m.unlockConfig()
		assert.IsError(t, <-result, chaterr.ErrNodeIDTaken)
	})
}

// TestAdmitNode_UnknownAddress: a server whose address another node has taken
// gets its new address immediately. Another node with its ID does not replace
// it immediately, because the server may run.
func TestAdmitNode_UnknownAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startAdmittingLeader(t, nodeinfo.Server{ID: "b", ServerID: "b/1"})
		l.runServerAt()
		l.m.HandleElection()
		assert.IsError(t, l.admit(emptyNode), chaterr.ErrNodeIDTaken)
		assert.NoError(t, l.admit(movedNode))
	})
}

// TestAdmitNode_Duplicate: the advice never says that an empty node has the data.
func TestAdmitNode_Duplicate(t *testing.T) {
	for name, tt := range map[string]struct {
		running, n nodeinfo.Info
		want       string
	}{
		"the server runs":         {nodeinfo.Info{ServerID: "b/1", Formed: true}, emptyNode, "keep the server at old:1,"},
		"a copy of the server":    {nodeinfo.Info{ServerID: "b/1", Formed: true}, movedNode, "keep the server at old:1,"},
		"the server has moved":    {nodeinfo.Info{ServerID: "b/3"}, movedNode, "keep the server at new:1,"},
		"both nodes are empty":    {nodeinfo.Info{ServerID: "b/3"}, emptyNode, "keep both data directories"},
		"the server still copies": {nodeinfo.Info{ServerID: "b/1"}, emptyNode, "keep both data directories"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := startAdmittingLeader(t, oldServer)
				l.mu.Lock()
				l.node = tt.running
				l.mu.Unlock()
				assert.Error(t, l.admit(tt.n))

				l.m.mu.Lock()
				defer l.m.mu.Unlock()
				assert.Contains(t, l.m.recentDuplicatesLocked()[0].Fix, tt.want)
			})
		})
	}
}

// TestRemoveServers_ReadsBeforeLock: a removal does not wait for a linearizable
// read while it holds the lock.
func TestRemoveServers_ReadsBeforeLock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := startAdmittingLeader(t, oldServer)
		l.m.contactServers(l.servers)
		_, err := l.m.RemoveServers(l.context(), []string{"b"}, true, nodeinfo.Operator{})
		assert.NoError(t, err)
	})
}
