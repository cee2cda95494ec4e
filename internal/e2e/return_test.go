package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/rpc/chattest"
)

// TestReturn_Together restarts several nodes at new addresses. Each call to an
// old address that drops packets takes seconds, and the nodes must not wait for
// each other meanwhile.
func TestReturn_Together(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		voters, replicas int
		moved            int // the replicas first, and never the leader
		isEmpty, refuses bool
	}{
		"two of five voters with empty disks": {voters: 5, moved: 2, isEmpty: true},
		"ten nodes with empty disks":          {voters: 3, replicas: 9, moved: 10, isEmpty: true},
		"ten nodes with their disks":          {voters: 3, replicas: 9, moved: 10},
		"old addresses that refuse":           {voters: 3, replicas: 2, moved: 3, refuses: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, tt.voters)
				for range tt.replicas {
					c.Add(func(o *chat.Options) { o.ReadReplica = true })
				}
				c.WaitStable()
				others := c.Others(c.Leader())
				moved := others[len(others)-tt.moved:]

				for _, n := range moved {
					n.Kill()
					if !tt.refuses {
						dropPackets(c, n.Name)
					}
				}
				for _, n := range moved {
					if tt.isEmpty {
						n.Wipe()
					}
					n.Move("new-" + n.Name)
					n.Restart()
				}

				start := time.Now()
				ctx := within(t, 20*time.Second)
				for _, n := range moved {
					assert.NoError(t, n.Ready(ctx), "%s", n.Name)
				}
				t.Logf("ready after %v", time.Since(start))
			})
		})
	}
}

// dropPackets makes a host silent for all nodes, also after they have moved to
// "new-" and their name.
func dropPackets(c *chattest.Cluster, host string) {
	for i := range c.Nodes {
		c.Cut(host, fmt.Sprintf("n%d", i+1))
		c.Cut(host, fmt.Sprintf("new-n%d", i+1))
	}
}
