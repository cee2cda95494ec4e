package backup

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/bucket/buckettest"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/state"
	"example.com/chat/membership/cluster"
)

// testWindow is the window of a fakeCluster.
const testWindow = 4 * time.Minute

// fakeCluster has Uploaders, whose nodes apply each entry immediately. Its
// state is a list of texts. An entry adds its text, or deletes it if it begins
// with "-".
type fakeCluster struct {
	t      *testing.T
	id     string
	bucket *buckettest.Memory

	// onProposal replaces each proposal, unless it is nil.
	onProposal func() error
	// shortcutInterval is an option of the nodes that start from now on.
	shortcutInterval time.Duration

	mu       sync.Mutex // guards the fields below
	nodes    []*fakeNode
	leader   *fakeNode
	term     uint64
	entries  []raft.Log // from the index 1
	first    uint64     // the nodes have deleted the entries before this one
	texts    []string
	files    []state.StoredFile
	window   state.BackupWindow
	isOwner  bool
	isAlone  bool          // each node takes itself for the only server
	newLease bool          // which allows no deletions yet
	reverses bool          // the order of listings
	clock    time.Duration // how far the clock is ahead, without effect on expiry
	pending  uint64        // the last entries, of which the nodes lack the commit
	lowDisk  bool          // which fails each snapshot
	hidden   time.Time     // listings lack the bases that began later, unless it is zero
	space    uint64        // for bases above the bucket's reserve, in bytes; 0 means no limit
}

// fakeNode implements Replica, State and OwnedBucket.
type fakeNode struct {
	*buckettest.Memory
	cluster  *fakeCluster
	uploader *Uploader
	stop     func()
}

// startCluster starts two nodes, and waits until the first has a backup.
func startCluster(t *testing.T, id string, b *buckettest.Memory) *fakeCluster {
	c := &fakeCluster{t: t, id: id, bucket: b, window: state.BackupWindow{Duration: testWindow, Revision: 1}, isOwner: true}
	c.apply("first")
	c.restart()
	time.Sleep(2 * time.Second)
	synctest.Wait() // the loops must not run between the first steps of a test
	return c
}

// restart replaces all nodes by two new ones, of which the first leads.
func (c *fakeCluster) restart() {
	c.stop()
	nodes := []*fakeNode{c.startNode(), c.startNode()}
	c.change(func() { c.nodes = nodes })
	c.elect(nodes[0])
}

func (c *fakeCluster) stop() {
	for _, n := range c.nodes {
		n.stop()
	}
}

func (c *fakeCluster) startNode() *fakeNode {
	n := &fakeNode{Memory: c.bucket, cluster: c}
	keys := NewKeyGuard(KeyGuardOptions{Read: func() (ClusterKey, error) { return ClusterKey{}, nil }})
	n.uploader = NewUploader(Options{
		Bucket:     keys.Bucket(n),
		Replica:    n,
		State:      n,
		Logger:     zap.NewNop(),
		BeforeBase: func(context.Context) {},
		LowDisk:    n.lowDisk,
		KeySince:   func() uint64 { return 0 },

		ShortcutInterval: c.shortcutInterval,
	})

	ctx, cancel := context.WithCancel(context.Background())
	var following sync.WaitGroup
	following.Go(func() {
		for wait.Sleep(ctx, time.Second) {
			if leader := locked(c, func() *fakeNode { return c.leader }); leader != nil {
				n.uploader.Follow(leader.uploader.Progress())
			}
		}
	})
	n.uploader.Start(ctx)

	n.stop = func() {
		cancel()
		following.Wait()
		n.uploader.Close()
	}
	c.t.Cleanup(n.stop)
	return n
}

func locked[T any](c *fakeCluster, get func() T) T {
	c.mu.Lock()
	defer c.mu.Unlock()
	return get()
}

func (c *fakeCluster) change(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCluster) elect(n *fakeNode) {
	c.change(func() {
		c.leader = n
		c.term++
	})
}

func (c *fakeCluster) setWindow(d time.Duration) {
	c.change(func() { c.window = state.BackupWindow{Duration: d, Revision: c.window.Revision + 1} })
}

func (c *fakeCluster) applied() uint64 {
	return locked(c, func() uint64 { return uint64(len(c.entries)) })
}

func (c *fakeCluster) apply(text string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.entries = append(c.entries, raft.Log{Index: uint64(len(c.entries) + 1), Term: c.term, Data: []byte(text)})
	if deleted, ok := strings.CutPrefix(text, "-"); ok {
		c.entries[len(c.entries)-1].Data = []byte("deletion")
		c.texts = slices.DeleteFunc(c.texts, func(s string) bool { return s == deleted })
	} else {
		c.texts = append(c.texts, text)
	}
}

// work applies an entry each second.
func (c *fakeCluster) work(d time.Duration) {
	for range d / time.Second {
		c.apply("message")
		time.Sleep(time.Second)
	}
}

// truncate deletes the log of all nodes.
func (c *fakeCluster) truncate() { c.change(func() { c.first = uint64(len(c.entries) + 1) }) }

// contents returns a copy of the bucket that has no faults.
func (c *fakeCluster) contents() *buckettest.Memory {
	b := buckettest.NewMemory()
	for key, data := range c.bucket.Objects("") {
		must.Get(0, b.Put(c.t.Context(), key, bytes.NewReader(data), int64(len(data))))
	}
	return b
}

func (c *fakeCluster) bases() []Base { return must.Get(ListBases(c.t.Context(), c.contents(), c.id)) }

// baseBytes returns the size of all bases in the bucket.
func (c *fakeCluster) baseBytes() (size uint64) {
	for _, data := range c.bucket.Objects(basePrefix(c.id)) {
		size += uint64(len(data))
	}
	return size
}

// reach returns the last entry to which the log leads from a base.
func (c *fakeCluster) reach(s Base) uint64 {
	ctx := c.t.Context()
	b := c.contents()
	last := s.Index
	for _, err := range ReadBase(ctx, b, s) {
		if err != nil {
			return 0
		}
	}

	for _, o := range collect(ListLog(ctx, b, c.id, last)) {
		if _, err := ReadLog(ctx, b, o); err == nil && o.First <= last+1 {
			last = o.Last
		}
	}
	return last
}

// expectComplete checks the bucket and the status of all nodes.
func (c *fakeCluster) expectComplete() {
	c.t.Helper()
	if base := newestBase(c.bases()); !base.Done || c.reach(base) != c.applied() {
		c.t.Errorf("the base %+v leads to entry %d, want %d", base, c.reach(base), c.applied())
	}
	for i, n := range c.nodes {
		s := n.uploader.Status()
		f := n.uploader.Findings()
		if s.Age != 0 || s.Oldest.IsZero() || s.ReadBack.IsZero() || len(f) > 0 {
			c.t.Errorf("node %d has the status %+v and the findings %v", i, s, f)
		}
	}
}

// has reports whether an object of the cluster contains a text.
func (c *fakeCluster) has(text string) bool {
	for _, data := range c.bucket.Objects(ClusterPrefix(c.id)) {
		if bytes.Contains(data, []byte(text)) { // Snappy does not change a text that occurs once
			return true
		}
	}
	return false
}

func (n *fakeNode) expectBehind(text string) {
	n.cluster.t.Helper()
	n.expectFinding(cluster.BackupBehind, text)
}

func (n *fakeNode) expectFinding(code cluster.Code, text string) {
	n.cluster.t.Helper()
	if f := n.uploader.Findings(); len(f) != 1 || f[0].Code != code || !strings.Contains(f[0].Text, text) {
		n.cluster.t.Errorf("got the findings %v, want %s with %q", f, code, text)
	}
}

// expectUnusable expects the critical finding on all nodes.
func (c *fakeCluster) expectUnusable(text string) {
	c.t.Helper()
	for _, n := range c.nodes {
		n.expectFinding(cluster.BackupUnusable, text)
	}
}

func (n *fakeNode) StoredFiles(after string, limit int) (files []state.StoredFile, _ error) {
	n.cluster.change(func() {
		for _, f := range n.cluster.files {
			if f.ID > after && len(files) < limit {
				files = append(files, f)
			}
		}
	})
	return files, nil
}

func (n *fakeNode) Leader() string {
	return locked(n.cluster, func() string { return strings.TrimPrefix(fmt.Sprintf("%p", n.cluster.leader), "0x0") })
}
func (n *fakeNode) Leading() bool {
	return locked(n.cluster, func() bool { return n.cluster.leader == n })
}
func (n *fakeNode) Term() uint64                                  { return locked(n.cluster, func() uint64 { return n.cluster.term }) }
func (n *fakeNode) LastIndex() uint64                             { return n.cluster.applied() }
func (n *fakeNode) Err() error                                    { return nil }
func (n *fakeNode) Done() <-chan struct{}                         { return nil }
func (n *fakeNode) Applied() uint64                               { return n.cluster.applied() }
func (n *fakeNode) Linearizable(context.Context) error            { return nil }
func (n *fakeNode) ExpiryTime(context.Context) (time.Time, error) { return time.Now(), nil }
func (n *fakeNode) ClusterID() string                             { return n.cluster.id }
func (n *fakeNode) SnapshotSpace() (total, replaced uint64)       { return 1 << 20, 0 }
func (n *fakeNode) Exists() error                                 { return nil }

func (n *fakeNode) BackupWindow() state.BackupWindow {
	return locked(n.cluster, func() state.BackupWindow { return n.cluster.window })
}

func (n *fakeNode) ProposeInternal(_ context.Context, c proto.Message) (*state.Result, error) {
	if f := n.cluster.onProposal; f != nil {
		return nil, f()
	}
	n.cluster.setWindow(time.Duration(c.(*state.ExtendBackupWindow).WindowMs) * time.Millisecond)
	return &state.Result{}, nil
}

func (n *fakeNode) Committed() uint64 {
	return locked(n.cluster, func() uint64 { return uint64(len(n.cluster.entries)) - n.cluster.pending })
}

func (n *fakeNode) MayDelete() bool {
	return !locked(n.cluster, func() bool { return n.cluster.newLease })
}

func (n *fakeNode) IsAlone() bool { return locked(n.cluster, func() bool { return n.cluster.isAlone }) }

func (n *fakeNode) lowDisk() bool { return locked(n.cluster, func() bool { return n.cluster.lowDisk }) }

func (n *fakeNode) Snapshot() error {
	if n.lowDisk() {
		return chaterr.ErrNoSpace
	}
	return nil
}

func (n *fakeNode) Clock() (wall, now time.Time) {
	return time.Now(), time.Now().Add(locked(n.cluster, func() time.Duration { return n.cluster.clock }))
}

func (n *fakeNode) ReadEntry(index uint64, entry *raft.Log) error {
	c := n.cluster
	c.mu.Lock()
	defer c.mu.Unlock()
	if index < c.first || index > uint64(len(c.entries)) {
		return raft.ErrLogNotFound
	}
	*entry = c.entries[index-1]
	return nil
}

func (n *fakeNode) WriteBase(w io.Writer) (p store.Position, err error) {
	var content string
	n.cluster.change(func() {
		p.Index = uint64(len(n.cluster.entries))
		content = fmt.Sprint(n.cluster.texts)
	})
	_, err = io.WriteString(w, content)
	return p, err
}

func (n *fakeNode) Check(context.Context) error {
	if !locked(n.cluster, func() bool { return n.cluster.isOwner }) {
		return chaterr.ErrNoBucket
	}
	return nil
}

func (n *fakeNode) CheckSpace(_ context.Context, size uint64) error {
	space := locked(n.cluster, func() uint64 { return n.cluster.space })
	if space > 0 && n.cluster.baseBytes()+size > space {
		return fmt.Errorf("the bucket lacks space: %w", chaterr.ErrNoSpace)
	}
	return nil
}

func (n *fakeNode) Put(ctx context.Context, key string, r io.Reader, size int64) error {
	if err := n.Check(ctx); err != nil {
		return err
	}
	return n.Memory.Put(ctx, key, r, size)
}
