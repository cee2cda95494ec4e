package membership

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/peer/nodeinfo"
)

// testCluster is a set of nodes that form a cluster while the network loses
// requests and responses and nodes crash. After a crash, a node has a new
// Membership and its old memoryStore.
type testCluster struct {
	nodes []*testNode
	lossy bool // the network loses requests and responses

	mu      sync.Mutex // guards the fields below
	rng     *rand.Rand
	adopted map[string]string // by ID of an adopted cluster, the first node that adopted it
}

type testNode struct {
	cluster *testCluster
	info    nodeinfo.Info

	mu      sync.Mutex  // guards the fields below
	running *Membership // nil while the node is down
	store   *memoryStore
}

// memoryStore is a Store that survives crashes.
type memoryStore struct {
	cluster *testCluster
	nodeID  string

	mu       sync.Mutex // guards the fields below
	promised string
	current  nodeinfo.Cluster
}

func (s *memoryStore) Promised() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.promised
}

func (s *memoryStore) Promise(a string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.promised = a
	return nil
}

func (s *memoryStore) Cluster() nodeinfo.Cluster {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.current
}

func (s *memoryStore) MarkOutdated() error { return nil }

func (s *memoryStore) Adopt(c nodeinfo.Cluster) error {
	s.mu.Lock()
	s.current = c
	s.mu.Unlock()

	s.cluster.mu.Lock()
	defer s.cluster.mu.Unlock()
	if s.cluster.adopted[c.ID] == "" {
		s.cluster.adopted[c.ID] = s.nodeID
	}
	return nil
}

type fakeRaft struct{ Raft }

func (fakeRaft) Bootstrap() error             { return nil }
func (fakeRaft) Clock() (wall, now time.Time) { return time.Now(), time.Now() }

var errLost = errors.New("lost")

func (c *testCluster) random(n int) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rng.IntN(n)
}

// transmit waits for a random time. It returns errLost if the network has lost
// the message.
func (c *testCluster) transmit(ctx context.Context) error {
	select {
	case <-time.After(time.Duration(c.random(50)) * time.Millisecond):
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	if c.lossy && c.random(5) == 0 {
		return errLost
	}
	return nil
}

func (c *testCluster) nodeByID(id string) *testNode {
	for _, n := range c.nodes {
		if n.info.ID == id {
			return n
		}
	}
	return nil
}

func (n *testNode) membership() *Membership {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.running
}

// fakePeers calls the nodes of a testCluster through transmit.
type fakePeers struct {
	Peers
	cluster *testCluster
}

func (c fakePeers) Promise(ctx context.Context, id, _, a string) (highest string, current nodeinfo.Cluster, err error) {
	if err := c.cluster.transmit(ctx); err != nil {
		return "", current, err
	}
	m := c.cluster.nodeByID(id).membership()
	if m == nil {
		return "", current, errLost
	}
	if highest, current, err = m.Promise(a); err != nil {
		return "", current, err
	}
	return highest, current, c.cluster.transmit(ctx)
}

func (c fakePeers) Adopt(ctx context.Context, id, _, a string, cl nodeinfo.Cluster) error {
	if err := c.cluster.transmit(ctx); err != nil {
		return err
	}
	m := c.cluster.nodeByID(id).membership()
	if m == nil {
		return errLost
	}
	adoptErr := m.Adopt(a, cl)
	responseErr := c.cluster.transmit(ctx)
	return errors.Join(adoptErr, responseErr)
}

func newTestCluster(size int, seed uint64) *testCluster {
	c := &testCluster{lossy: true, rng: rand.New(rand.NewPCG(seed, 0)), adopted: map[string]string{}}
	for i := range size {
		id := fmt.Sprintf("n%d", i+1)
		c.nodes = append(c.nodes, &testNode{
			cluster: c,
			info:    nodeinfo.Info{ID: id, Address: id + ":1", ServerID: id + "/first", Expect: size},
			store:   &memoryStore{cluster: c, nodeID: id},
		})
	}
	for _, n := range c.nodes {
		n.start()
	}
	return c
}

func (n *testNode) start() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.running = New(Options{
		Self:   n.info,
		Raft:   fakeRaft{},
		Peers:  fakePeers{cluster: n.cluster},
		Store:  n.store,
		Logger: zap.NewNop(),
	})
}

// crash ends the node. With eraseStore, the node also loses its data directory.
func (n *testNode) crash(eraseStore bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.running != nil {
		n.running.cancel()
		n.running = nil
	}
	if eraseStore {
		n.store = &memoryStore{cluster: n.cluster, nodeID: n.info.ID}
		n.info.ServerID = fmt.Sprint(n.info.ID, "/after ", time.Now().UnixNano())
	}
}

func (c *testCluster) nodeInfos() (infos []nodeinfo.Info) {
	for _, n := range c.nodes {
		n.mu.Lock()
		infos = append(infos, n.info)
		n.mu.Unlock()
	}
	return infos
}

// commonCluster returns the ID of the cluster to which all nodes belong. It is
// empty if there is none.
func (c *testCluster) commonCluster() string {
	id := c.nodes[0].store.Cluster().ID
	for _, n := range c.nodes {
		if n.store.Cluster().ID != id {
			return ""
		}
	}
	return id
}

// runWithCrashes makes every node try repeatedly to form a cluster, also
// concurrently with others, while nodes crash.
func (c *testCluster) runWithCrashes() {
	var wg sync.WaitGroup
	for _, n := range c.nodes {
		wg.Go(func() {
			for range 6 {
				time.Sleep(time.Duration(c.random(300)) * time.Millisecond)
				if m := n.membership(); m != nil && n.store.Cluster().ID == "" {
					_ = m.tryForm(c.nodeInfos()) // a node without all promises tries again
				}
			}
		})

		wg.Go(func() {
			for range 3 {
				time.Sleep(time.Duration(c.random(600)) * time.Millisecond)
				n.crash(false)
				time.Sleep(time.Duration(c.random(200)) * time.Millisecond)
				n.start()
			}
		})
	}
	wg.Wait()
}

// TestForm_Model loses messages and crashes nodes at random times. No two nodes
// may ever belong to different clusters. When the network works again, all
// nodes must agree on one cluster.
func TestForm_Model(t *testing.T) {
	formed := 0
	randomized.Run(t, randomized.Seeds{Count: 400}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			c := newTestCluster(3+2*int(seed%2), seed)
			c.runWithCrashes()
			if len(c.adopted) > 1 {
				t.Fatalf("clusters %v", c.adopted)
			}
			formed += len(c.adopted)

			c.lossy = false
			for range 10 {
				for _, n := range c.nodes {
					if n.store.Cluster().ID == "" {
						// a lower attempt is rejected, and the next one is
						// higher
						_ = n.membership().tryForm(c.nodeInfos())
						break
					}
				}
			}
			if c.commonCluster() == "" || len(c.adopted) != 1 {
				t.Errorf("without faults, the nodes do not agree: %v", c.adopted)
			}

			for _, n := range c.nodes {
				n.crash(false)
			}
		})
	})

	if randomized.IsFixed() && formed < 100 {
		t.Errorf("only %d of 400 runs formed a cluster under faults, too few to find errors", formed)
	}
}

// TestForm_Wiped erases the data directory of a node after the cluster was
// formed. The node must not form another cluster, and must not start as a
// bootstrap node, which could vote.
func TestForm_Wiped(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 200}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			c := newTestCluster(3, seed)
			c.runWithCrashes()
			c.nodes[2].crash(true)
			c.nodes[2].start()
			if c.nodes[0].store.Cluster().ID == "" && c.nodes[1].store.Cluster().ID == "" {
				for _, n := range c.nodes {
					n.crash(false)
				}
				return // no node is left that belonged to a cluster
			}

			c.lossy = false
			for range 5 {
				for _, n := range c.nodes {
					if n.store.Cluster().ID == "" {
						_ = n.membership().tryForm(c.nodeInfos()) // fails on the erased node
					}
				}
			}
			if len(c.adopted) != 1 || c.nodes[2].store.Cluster().ID != "" {
				t.Errorf("clusters %v; the erased node belongs to %q", c.adopted, c.nodes[2].store.Cluster().ID)
			}

			for _, n := range c.nodes {
				n.crash(false)
			}
		})
	})
}

// TestPromise checks that a node promises only higher attempts, and none once
// it belongs to a cluster.
func TestPromise(t *testing.T) {
	testCluster := newTestCluster(3, 0)
	member := testCluster.nodes[0].membership()
	promise := func(a string) string {
		t.Helper()
		highest, _, err := member.Promise(a)
		assert.NoError(t, err)
		return highest
	}

	five := formatAttempt(5, "n2")
	six := formatAttempt(6, "n1")
	if got := promise(five); got != five {
		t.Errorf("got %q", got)
	}
	if got := promise(formatAttempt(4, "n3")); got != five {
		t.Errorf("a lower attempt: got %q", got)
	}
	if got := promise(six); got != six {
		t.Errorf("a higher attempt: got %q", got)
	}

	for _, bad := range []string{"", "6.n1", "x", formatAttempt(7, string(make([]byte, 100)))} {
		if _, _, err := member.Promise(bad); err == nil {
			t.Errorf("attempt %q was accepted", bad)
		}
	}

	c := nodeinfo.Cluster{ID: "c", Servers: testCluster.nodeInfos()}
	if err := member.Adopt(five, c); err == nil {
		t.Error("adopted the cluster of a lower attempt than the promised one")
	}
	if err := member.Adopt(six, nodeinfo.Cluster{ID: "c", Servers: []nodeinfo.Info{{ID: "n1", ServerID: "n1/another"}}}); err == nil {
		t.Error("adopted a cluster that was formed with another data directory")
	}

	assert.NoError(t, member.Adopt(six, c))
	if _, in, err := member.Promise(formatAttempt(9, "n3")); err != nil || in.ID != "c" || member.options.Store.Promised() != six {
		t.Errorf("a member returned %v, %v, and has promised %q", in, err, member.options.Store.Promised())
	}
	if err := member.Adopt(six, nodeinfo.Cluster{ID: "d", Servers: testCluster.nodeInfos()}); err == nil {
		t.Error("a member of a cluster adopted another one")
	}
}

// TestPromise_WhileProposing: n3 is slow in forming a cluster with n4 and n5. If it
// promised the attempt of n1, then n1 and n2 would have a quorum of a second cluster.
func TestPromise_WhileProposing(t *testing.T) {
	n3 := newTestCluster(3, 0).nodes[2].membership()
	n3.isProposing.Store(true)
	_, _, err := n3.Promise(formatAttempt(1, "n1"))
	assert.Error(t, err)
	_, _, err = n3.Promise(formatAttempt(1, n3.options.Self.ID))
	assert.NoError(t, err)

	n3.isProposing.Store(false)
	_, _, err = n3.Promise(formatAttempt(2, "n1"))
	assert.NoError(t, err)
}
