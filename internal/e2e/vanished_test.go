package e2e

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// TestVanished_Close stops nodes with a user while the addresses of ten read
// replicas drop all packets. Neither a leader nor a follower may wait for the
// replicas, whether or not gossip has noticed their end.
func TestVanished_Close(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.BackupWindow = 24 * time.Hour }))
		for range 10 {
			c.Add(func(o *chat.Options) {
				o.ReadReplica = true
				o.BackupWindow = 24 * time.Hour
			})
		}
		c.WaitStable()
		for _, n := range c.Nodes[3:] {
			c.Isolate(n)
			n.Kill()
		}

		closeAndRestart := func(n *chattest.Node) {
			alice := c.Client("alice", n)
			events := must.Get(alice.Subscribe(t.Context(), client.SubscribeOptions{}))
			defer events.Close()
			must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hello"}))

			// One call of the leader must show that no replica can take the vote.
			expectWithin(t, 4*time.Second, func() { must.Do(n.Drain(t.Context())) })
			expectWithin(t, 500*time.Millisecond, func() { must.Do(n.Close()) })
			n.Kill() // stops its server
			n.Restart()
			c.WaitStable()
		}
		for _, pause := range []time.Duration{0, 7 * time.Second, time.Minute} {
			time.Sleep(pause)
			closeAndRestart(c.Leader())
			closeAndRestart(c.Others(c.Leader())[0])
		}
	})
}

// TestVanished_Seeds gives a node ten seeds that drop all packets. They delay
// neither the retries of the last seed, nor Close.
func TestVanished_Seeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		member := c.Nodes[0]
		member.Stop()

		var seeds []string
		for i := range 10 {
			host := fmt.Sprint("gone", i)
			c.Cut("n2", host)
			seeds = append(seeds, host+".sim:8443")
		}
		n := c.Add(func(o *chat.Options) { o.Seeds = append(seeds, member.Addr) })
		time.Sleep(time.Second)

		member.Restart()
		must.Do(n.Ready(within(t, 5*time.Second)))
		expectWithin(t, 100*time.Millisecond, n.Stop)
	})
}
