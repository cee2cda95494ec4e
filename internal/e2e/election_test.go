package e2e

import (
	"context"
	"net"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// firewall refuses the new connections of some nodes to some other nodes.
type firewall struct{ rules sync.Map }

func (f *firewall) option() chattest.Option {
	return chattest.WithOptions(func(_ int, o *chat.Options) {
		dial := o.Dial
		o.Dial = func(ctx context.Context, to string) (net.Conn, error) {
			if _, isBlocked := f.rules.Load([2]string{o.Advertise, to}); isBlocked {
				return nil, syscall.ECONNREFUSED
			}
			return dial(ctx, to)
		}
	})
}

func (f *firewall) block(from, to *chattest.Node) { f.rules.Store([2]string{from.Addr, to.Addr}, true) }

// TestElection_HealthyLeaderStays repeats disturbances that do not justify an
// election.
func TestElection_HealthyLeaderStays(t *testing.T) {
	heavy.OrRace(t)
	restart := func(n *chattest.Node) {
		n.Kill()
		n.Restart()
	}
	type disturbance func(t *testing.T, c *chattest.Cluster, f *firewall, leader *chattest.Node) (repeat func())

	for name, prepare := range map[string]disturbance{
		"half a second of silence": func(_ *testing.T, c *chattest.Cluster, _ *firewall, leader *chattest.Node) func() {
			return func() {
				c.Isolate(leader)
				time.Sleep(500 * time.Millisecond)
				c.Heal()
			}
		},
		"a reset of all connections": func(_ *testing.T, c *chattest.Cluster, _ *firewall, _ *chattest.Node) func() {
			return func() {
				c.Reset("n1", "n2")
				c.Reset("n1", "n3")
				c.Reset("n2", "n3")
			}
		},
		"one follower cannot dial": func(_ *testing.T, c *chattest.Cluster, f *firewall, leader *chattest.Node) func() {
			follower := c.Others(leader)[0]
			f.block(follower, leader)
			return func() { c.Reset(follower.Name, leader.Name) }
		},
		"a follower restarts": func(_ *testing.T, c *chattest.Cluster, _ *firewall, leader *chattest.Node) func() {
			return func() { restart(c.Others(leader)[0]) }
		},
		"a standby and a follower restart": func(_ *testing.T, c *chattest.Cluster, _ *firewall, leader *chattest.Node) func() {
			standby := c.Add(nil)
			c.WaitStable()
			return func() {
				restart(standby)
				restart(c.Others(leader)[0])
			}
		},
		"a removed voter restarts": func(t *testing.T, c *chattest.Cluster, _ *firewall, leader *chattest.Node) func() {
			removed := c.Others(leader)[0]
			c.Add(nil)
			removed.Kill() // so it does not learn of its removal
			c.WaitStable()
			must.Do(leader.Admin().RemoveServers(within(t, time.Minute), removed.Name))
			removed.Restart()
			return func() { restart(removed) }
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var f firewall
				c := chattest.New(t, 3, f.option())
				leader := c.Leader()
				term := leader.Status().Term

				repeat := prepare(t, c, &f, leader)
				for range 5 {
					time.Sleep(time.Second)
					repeat()
				}
				time.Sleep(3 * time.Second)
				assert.Equal(t, cluster.Leader, leader.Status().Role)
				assert.Equal(t, term, leader.Status().Term)
			})
		})
	}
}

// TestElection_LivingLeaderTakenForGone: behind a firewall, a leader has a
// successor long before its lease ends. Meanwhile it must acknowledge nothing,
// and serve no linearizable read.
func TestElection_LivingLeaderTakenForGone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var f firewall
		c := chattest.New(t, 3, f.option(), chattest.WithClient(client.WithoutDiscovery()))
		old := c.Leader()
		alice := c.Client("alice", old)
		bob := c.Client("bob", c.Others(old)...)
		must.Get(alice.Send(t.Context(), client.ToUser("bob"), client.Draft{Text: "before"}))

		for _, n := range c.Others(old) {
			f.block(n, old)
			f.block(old, n)
			c.Reset(n.Name, old.Name)
		}
		c.Leader(old)
		must.Get(bob.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "after"}))

		_, err := alice.Send(within(t, 100*time.Millisecond), client.ToUser("bob"), client.Draft{Text: "lost"})
		assert.Error(t, err)
		read := client.WithConsistency(within(t, 100*time.Millisecond), client.Linearizable)
		assert.Error(t, errorOf(alice.OwnAccount(read)))
		assert.Equal(t, cluster.Leader, old.Status().Role, "the lease has ended, so the test shows nothing")
	})
}

// TestElection_Restart: nodes that start wait for no timeout.
func TestElection_Restart(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, nodes)
			for _, n := range c.Nodes {
				n.Kill()
			}
			for _, n := range c.Nodes {
				n.Restart()
			}
			expectWithin(t, 300*time.Millisecond, func() { c.Leader() })
		})
	}
}
