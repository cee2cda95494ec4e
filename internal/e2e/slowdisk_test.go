package e2e

import (
	"regexp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
)

func setSyncTime(d time.Duration, nodes ...*chattest.Node) {
	for _, n := range nodes {
		n.Options.Test.Disk.SetWriteDelay(d)
	}
}

// awaitSlowDisks fails unless exactly the given nodes report a slow disk within
// a minute.
func awaitSlowDisks(t *testing.T, c *chattest.Cluster, slow ...*chattest.Node) {
	t.Helper()
	isWrong := func(n *chattest.Node) bool { return (findingText(n, "SLOW_DISK") != "") != slices.Contains(slow, n) }
	for start := time.Now(); slices.ContainsFunc(c.Nodes, isWrong); time.Sleep(time.Second) {
		if time.Since(start) >= time.Minute {
			t.Fatalf("want SLOW_DISK on %d nodes\n%s", len(slow), c)
		}
	}
}

// TestSlowDisk_NoLeader restarts the leader while all disks are slow, and follows
// the next step of the diagnosis.
func TestSlowDisk_NoLeader(t *testing.T) {
	for i, syncTime := range []time.Duration{800 * time.Millisecond, 500 * time.Millisecond, 4 * time.Second} {
		t.Run(syncTime.String(), func(t *testing.T) {
			if i > 0 {
				heavy.Only(t)
			}
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3)
				alice := c.Client("alice")
				leader := c.Leader()

				setSyncTime(syncTime, c.Nodes...)
				leader.Kill()
				leader.Restart()
				awaitSlowDisks(t, c, c.Nodes...)

				diagnosis := must.Get(leader.Admin().Diagnose(t.Context()))
				if syncTime > time.Second/2 { // otherwise an election can succeed by chance
					assert.Zero(t, diagnosis.Leader)
				}
				assert.Equal(t, 3, len(diagnosis.Findings))
				advice := regexp.MustCompile(`--heartbeat (\S+)`).FindStringSubmatch(diagnosis.Findings[0].Fix)
				heartbeat := must.Get(time.ParseDuration(advice[1]))

				for _, n := range c.Nodes {
					n.Kill()
					n.Options.Heartbeat = heartbeat
					n.Restart()
				}
				c.WaitStable()
				term := c.Leader().Status().Term
				keepSending(t, alice, 20*time.Second)
				assert.Equal(t, term, c.Leader().Status().Term)

				setSyncTime(0, c.Nodes...)
				awaitSlowDisks(t, c)
			})
		})
	}
}

// TestSlowDisk_OneIdleNode: without any traffic, the diagnosis names only the
// slow node, and only while it is slow.
func TestSlowDisk_OneIdleNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		leader := c.Leader()
		slow := c.Others(leader)[0]

		setSyncTime(800*time.Millisecond, slow)
		awaitSlowDisks(t, c, slow)
		findings := must.Get(leader.Admin().Diagnose(t.Context())).Findings
		assert.Equal(t, 1, len(findings))
		assert.Equal(t, cluster.SlowDisk, findings[0].Code)
		assert.Equal(t, slow.Name, findings[0].Node)

		setSyncTime(0, slow)
		awaitSlowDisks(t, c)
	})
}

// TestSlowDisk_Traffic: a stall of all disks causes no finding, but syncs that
// stay slow do.
func TestSlowDisk_Traffic(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		alice := c.Client("alice")

		setSyncTime(2*time.Second, c.Nodes...)
		time.AfterFunc(2*time.Second, func() { setSyncTime(0, c.Nodes...) })
		for range 20 {
			keepSending(t, alice, time.Second)
			for _, n := range c.Nodes {
				assert.Zero(t, findingText(n, "SLOW_DISK"))
			}
		}

		setSyncTime(800*time.Millisecond, c.Nodes...)
		keepSending(t, alice, 20*time.Second)
		for _, n := range c.Nodes {
			assert.Contains(t, findingText(n, "SLOW_DISK"), "takes about 800ms")
		}
		setSyncTime(0, c.Nodes...)
		awaitSlowDisks(t, c)
	})
}
