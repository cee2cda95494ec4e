package e2e

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// These tests are the small forms of guarantees whose other tests are heavy.

// TestLeader_Killed: a client of the leader soon sends through another node.
// Nobody waits for a timeout. The median allows for a rare split vote.
func TestLeader_Killed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		alice := c.Client("alice")

		var pauses []time.Duration
		for range 15 {
			leader := c.Leader()
			must.Do(alice.Prefer(leader.Addr))
			must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "before"}))

			leader.Kill()
			start := time.Now()
			must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "after"}))
			pauses = append(pauses, time.Since(start))

			leader.Restart()
			c.WaitStable()
		}

		slices.Sort(pauses)
		median := pauses[len(pauses)/2]
		assert.True(t, median <= 250*time.Millisecond, "the pauses are %v", pauses)
	})
}

// TestLeader_CutOff: a leader without a quorum acknowledges nothing, while the
// other nodes elect a leader that does.
func TestLeader_CutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithClient(client.WithoutDiscovery()))
		old := c.Leader()
		alice := c.Client("alice", old)
		bob := c.Client("bob", c.Others(old)...)

		c.Isolate(old)
		_, err := alice.Send(within(t, 5*time.Second), client.ToUser("bob"), client.Draft{Text: "minority"})
		assert.Error(t, err)
		assert.NotEqual(t, old.Name, old.Status().Leader)

		receipt := must.Get(bob.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "majority"}))
		assert.Equal(t, 1, receipt.Seq)
	})
}

// TestLeader_Wiped: a node that has lost its disk forms no cluster of its own,
// even while it reaches no other node.
func TestLeader_Wiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) {
			o.Bucket = nil // the bucket would also prevent a second cluster
		}))
		wiped := c.Leader()
		clusterID := wiped.Status().ClusterID

		wiped.Kill()
		wiped.Wipe()
		c.Isolate(wiped)
		wiped.Restart()
		assert.Error(t, wiped.Ready(within(t, 15*time.Second)))
		assert.Equal(t, "", wiped.Status().ClusterID)

		c.Heal()
		must.Do(wiped.Ready(within(t, 2*time.Minute)))
		assert.Equal(t, clusterID, wiped.Status().ClusterID)
	})
}
