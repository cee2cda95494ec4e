package e2e

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/fsm/offline"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
)

// TestSplitBrain_Restored restores a backup in place of one of three nodes. It
// expects that the restored node rejects clients while the other nodes run, and
// serves them after the other nodes have stopped.
func TestSplitBrain_Restored(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "restored")
		c, backup := newBackup(t, 1)
		n := c.Nodes[0]
		other := c.Nodes[1]
		n.Stop()
		must.Do(offline.Restore(t.Context(), backup, offline.RestoreOptions{NodeID: n.Name, DataDir: dir, Advertise: n.Addr}))
		n.Options.DataDir = dir
		n.Restart()

		for restarts := range 5 {
			if restarts > 0 {
				time.Sleep(500 * time.Millisecond) // until it has elected itself
				n.Stop()
				n.Restart()
			}
			time.Sleep(900 * time.Millisecond)
			if n.Status().Leader != "" {
				t.Error("the restored node has not waited for a call of the other cluster")
			}
			expectError(t, n.Err(), chat.ErrOtherCluster)
		}
		c.Until("the first cluster knows it", func() bool { return findingText(other, "SPLIT_BRAIN") != "" })
		s := must.Get(dialCluster(t, c, c.Nodes...).Status(t.Context()))
		if !s.Ready || s.ClusterID != other.Status().ClusterID {
			t.Errorf("the operator sees %+v\n%s", s, c)
		}

		other.Stop()
		c.Nodes[2].Stop()
		must.Do(n.Ready(within(t, 2*time.Minute)))
		must.Get(c.Dial(n).Login(t.Context(), "bob", chattest.Password))
	})
}

// TestSplitBrain_BootstrapNodesWiped empties the disks of the three bootstrap
// nodes of five nodes. Without a bucket, they form an empty cluster. The test
// expects that this cluster rejects clients once a node with the data is back,
// and that an operator who asks this node does not get the status of the empty
// cluster.
func TestSplitBrain_BootstrapNodesWiped(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		survivor := c.Add(func(*chat.Options) {})
		c.Add(func(*chat.Options) {})
		c.Until("five nodes vote", func() bool { return survivor.Status().Voters == 5 })

		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range c.Nodes[:3] {
			n.Options.Bucket = nil
			n.Wipe()
			n.Restart()
		}
		must.Do(c.Nodes[0].Ready(within(t, time.Minute)))

		survivor.Restart()
		time.Sleep(5 * time.Second)
		for _, n := range c.Nodes[:3] {
			expectError(t, n.Err(), chat.ErrOtherCluster)
		}
		s := must.Get(dialCluster(t, c, survivor).Status(t.Context()))
		if s.NodeID != survivor.Name || survivor.Err() != nil {
			t.Errorf("the operator sees %+v", s)
		}
	})
}

// TestSplitBrain_OldNodesReturn starts a quorum of the old cluster after a
// backup was restored. It expects that only the new cluster serves clients.
func TestSplitBrain_OldNodesReturn(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "restored")
		c, backup := newBackup(t, 1)
		for _, n := range c.Nodes {
			n.Kill()
		}

		restored := c.Nodes[0]
		old := c.Nodes[1:3]
		must.Do(offline.Restore(t.Context(), backup, offline.RestoreOptions{
			NodeID:    restored.Name,
			DataDir:   dir,
			Advertise: restored.Addr,
		}))
		restored.Options.DataDir = dir
		restored.Restart()
		must.Do(c.Add(nil).Ready(within(t, time.Minute)))

		for _, n := range old {
			n.Restart()
		}
		for _, pause := range []time.Duration{5 * time.Second, 3 * time.Minute} {
			time.Sleep(pause)
			for _, n := range old {
				expectError(t, n.Err(), chat.ErrOtherCluster)
			}
			must.Do(restored.Err())
		}
	})
}

// TestSplitBrain_SeedsAreMembers starts three new nodes with the IDs of the
// three members of a cluster, which hides the members from gossip. It expects
// that the new nodes form no cluster while their seeds include these members.
func TestSplitBrain_SeedsAreMembers(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		var seeds []string
		for _, old := range c.Nodes[:3] {
			n := c.Add(func(o *chat.Options) {
				o.NodeID = old.Name
				o.BootstrapExpect = 3
				o.Seeds = []string{"nowhere:1"}
				o.Bucket = nil // the bucket would stop them, too
			})
			seeds = append(seeds, n.Addr)
		}

		for _, n := range c.Nodes[3:] {
			n.Stop()
			n.Options.Seeds = slices.Concat(seeds, c.Nodes[0].Options.Seeds)
		}
		// Only the node that proposes the new cluster keeps the members as
		// seeds.
		c.Nodes[4].Options.Seeds = seeds
		c.Nodes[5].Options.Seeds = seeds

		for _, n := range slices.Backward(c.Nodes[3:]) {
			n.Restart()
		}
		time.Sleep(10 * time.Second)
		if id := c.Nodes[3].Status().ClusterID; id != "" && id != c.Nodes[0].Status().ClusterID {
			t.Errorf("the new nodes have formed cluster %s", id)
		}
	})
}

// TestSplitBrain_AddedNodesWiped starts four empty nodes with the options of
// the three bootstrap nodes, while the only bootstrap node that still has its
// directory is down. It expects that the empty nodes wait for this bootstrap
// node instead of forming a cluster.
func TestSplitBrain_AddedNodesWiped(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		for _, n := range c.Nodes {
			n.Kill()
		}
		for _, n := range c.Nodes[1:] {
			n.Wipe()
			n.Restart()
			c.Add(func(o *chat.Options) {
				o.BootstrapExpect = 3
				o.Seeds = c.Nodes[0].Options.Seeds
			})
		}

		time.Sleep(15 * time.Second)
		s := c.Nodes[1].Status()
		if s.ClusterID != "" || !strings.Contains(s.Detail, "waiting for the seed "+c.Nodes[0].Addr) {
			t.Errorf("got %+v", s)
		}
	})
}
