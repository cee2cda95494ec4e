package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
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

// TestReturn_Diagnose: nobody is advised to start a node that is asking to join.
func TestReturn_Diagnose(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	for name, tt := range map[string]struct {
		isReplica, isEmpty bool
		want               []cluster.Code
	}{
		"a voter with its disk":    {false, false, []cluster.Code{cluster.WaitingForNodes}},
		"a voter without its disk": {false, true, []cluster.Code{cluster.NoFailureTolerated, cluster.WaitingForNodes}},
		"a read replica":           {true, true, []cluster.Code{cluster.WaitingForNodes}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3)
				leader := c.Leader()
				n := c.Others(leader)[1]
				if tt.isReplica {
					n = c.Add(func(o *chat.Options) { o.ReadReplica = true })
					c.WaitStable()
				}

				n.Kill()
				if tt.isEmpty {
					n.Wipe()
				}
				n.Move("elsewhere")
				n.Restart()
				time.Sleep(8 * time.Second)

				for _, asked := range c.Others(n) {
					for _, f := range asked.Status().Findings { // a follower may have seen no request
						assert.NotContains(t, f.Fix, "start ")
					}

					var codes []cluster.Code
					for _, f := range must.Get(asked.Admin().Diagnose(within(t, time.Minute))).Findings {
						codes = append(codes, f.Code)
						assert.NotContains(t, f.Fix, "start ")
					}
					assert.Equal(t, tt.want, codes)
				}
				assert.Contains(t, findingText(leader, "WAITING_FOR_NODES"), "is running at "+n.Addr)

				c.WaitStable()
				assert.Zero(t, findingText(leader, "WAITING_FOR_NODES"))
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
