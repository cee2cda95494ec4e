package e2e

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zaptest/observer"

	"example.com/chat"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/simnet"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/chattest"
	"example.com/chat/rpc/client"
)

// voterIDs returns the voters as the leader knows them, such as "n1 n2 n3".
func voterIDs(c *chattest.Cluster) string {
	var ids []string
	for _, s := range c.Leader().Status().Servers {
		if s.Role == cluster.Voter {
			ids = append(ids, s.ID)
		}
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

func untilVoters(c *chattest.Cluster, want string) {
	c.Until("the voters are "+want, func() bool { return voterIDs(c) == want })
}

// closeTogether closes nodes without a call of Drain.
func closeTogether(nodes ...*chattest.Node) {
	var closes sync.WaitGroup
	for _, n := range nodes {
		closes.Go(func() { must.Do(n.Close()) })
	}
	closes.Wait()
	for _, n := range nodes {
		n.Stop()
	}
}

// stopAfterDrain stops a node, whose Drain may take up to limit.
func stopAfterDrain(t *testing.T, n *chattest.Node, limit time.Duration) {
	t.Helper()
	expectWithin(t, limit, func() { must.Do(n.Drain(t.Context())) })
	n.Stop()
}

// TestHandover_Shrink scales from five nodes to three, one of them the leader,
// and then restarts the rest. It expects no failed send, no slow stop and no
// warning, although the machines of the two nodes have vanished.
func TestHandover_Shrink(t *testing.T) {
	heavy.OrRace(t)
	core, logs := observer.New(zap.WarnLevel)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5, withLogger(core))
		must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "n5"))
		messages := startTraffic(t, c)

		expectWithin(t, 2*time.Second, func() { closeTogether(c.Nodes[3:]...) })
		assert.Equal(t, "n1 n2 n3", voterIDs(c))
		c.Isolate(c.Nodes[3])
		c.Isolate(c.Nodes[4])

		for _, n := range c.Nodes[:3] {
			stopAfterDrain(t, n, 6*time.Second)
			n.Restart()
			must.Do(n.Ready(t.Context()))
		}
		messages.finish()
		assert.True(t, messages.longestGap < time.Second, "no receipt for %v", messages.longestGap)

		time.Sleep(90 * time.Second)
		diagnosis := must.Get(c.Nodes[0].Admin().Diagnose(t.Context()))
		assert.Zero(t, diagnosis.Findings)
		assert.Equal(t, 1, diagnosis.FailuresTolerated)
		for _, s := range diagnosis.Servers {
			assert.Equal(t, s.ID > "n3", s.Stopped, "%+v", s)
		}
		assert.Zero(t, formatLogs(t, logs))

		// The stopped servers do not count as replacements either.
		assert.NoError(t, c.Nodes[0].Leave(within(t, time.Minute)))
	})
}

// TestHandover_BlueGreen replaces all nodes at once, twice. Each machine vanishes
// when its node has stopped. No stop may take more than three seconds.
func TestHandover_BlueGreen(t *testing.T) {
	heavy.OrRace(t)
	for _, size := range []int{3, 6} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3)
				for range size - 3 {
					c.Add(nil)
				}
				c.WaitStable()
				messages := startTraffic(t, c)

				for range 2 {
					old := slices.Clone(c.Nodes[len(c.Nodes)-size:])
					for range size {
						c.Add(func(o *chat.Options) { o.Seeds = []string{old[0].Addr} })
					}
					for _, n := range c.Nodes[len(c.Nodes)-size:] {
						must.Do(n.Ready(t.Context()))
					}

					start := time.Now()
					expectWithin(t, 3*time.Second, func() { vanishTogether(c, old) })
					t.Logf("the stops took %v", time.Since(start))
					for _, n := range old {
						n.Kill() // ends its gRPC server
					}
					for _, n := range old {
						assert.NotSliceContains(t, strings.Fields(voterIDs(c)), n.Name)
					}
				}
				messages.finish()
			})
		})
	}
}

// vanishTogether closes nodes. The address of each node drops all packets as soon
// as that node has stopped.
func vanishTogether(c *chattest.Cluster, nodes []*chattest.Node) {
	var stops sync.WaitGroup
	for _, n := range nodes {
		stops.Go(func() {
			must.Do(n.Close())
			c.Isolate(n)
		})
	}
	stops.Wait()
}

// TestHandover_SlowNetwork: round trips of 250 ms move no vote, and the standby
// servers still get the votes when all voters stop.
func TestHandover_SlowNetwork(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		f.net = simnet.New(125 * time.Millisecond)
		f.change = func(o *chat.Options) { o.MaxVoters = 3 }
		f.setRecords("chat", fleetIPs(1, 3)...)
		old := f.start(1, 3)
		expectOneCluster(t, time.Minute, old)
		successors := f.start(4, 6)
		expectOneCluster(t, time.Minute, successors)

		voters := func() (ids []string) {
			for _, s := range successors[0].Status().Servers {
				if s.Role == cluster.Voter {
					ids = append(ids, s.ID)
				}
			}
			return slices.Sorted(slices.Values(ids))
		}
		for range 60 {
			time.Sleep(time.Second)
			assert.Equal(t, []string{"n01", "n02", "n03"}, voters())
		}

		start := time.Now()
		var stops sync.WaitGroup
		for _, n := range old {
			stops.Go(func() { must.Do(n.Close()) })
		}
		stops.Wait()
		t.Logf("the stops took %v", time.Since(start))

		expectOneCluster(t, 5*time.Second, successors)
		assert.Equal(t, []string{"n04", "n05", "n06"}, voters())
	})
}

// TestHandover_ThreeVoters: a node of a cluster of three keeps its vote, and does
// not wait for a read replica to take it.
func TestHandover_ThreeVoters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		follower := c.Others(c.Leader())[0]
		stopAfterDrain(t, follower, 100*time.Millisecond)

		follower.Restart()
		c.Add(func(o *chat.Options) { o.ReadReplica = true })
		c.WaitStable()
		stopAfterDrain(t, follower, 1500*time.Millisecond)
		assert.Equal(t, "n1 n2 n3", voterIDs(c))
	})
}

// TestHandover_EmptyDisks restarts each of three nodes with an empty disk, and
// waits only until it is ready. It has no vote yet when the next node drains.
func TestHandover_EmptyDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		messages := startTraffic(t, c)
		for _, n := range c.Nodes {
			stopAfterDrain(t, n, 3*time.Second)
			n.Wipe()
			n.Restart()
			assert.NoError(t, n.Ready(within(t, time.Minute)))
		}
		messages.finish()
	})
}

// TestHandover_NewAddresses restarts each of three nodes at a new address, and
// waits only until it is ready. No send may wait longer than for a failover.
func TestHandover_NewAddresses(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		messages := startTraffic(t, c)
		for _, n := range c.Nodes {
			n.Stop()
			time.Sleep(8 * time.Second)
			n.Move("new-" + n.Name)
			n.Options.Seeds = []string{c.Leader().Addr}
			n.Restart()
			assert.NoError(t, n.Ready(within(t, time.Minute)))

			hasAddress := func(s cluster.Server) bool { return s.Address == n.Addr }
			assert.True(t, slices.ContainsFunc(c.Leader().Status().Servers, hasAddress), "%s is ready too early", n.Name)
		}
		messages.finish()
		assert.True(t, messages.longestGap < 1500*time.Millisecond, "no receipt for %v", messages.longestGap)
	})
}

// TestHandover_NewAddressIsNeeded moves a voter while the third one is lost. The
// leader cannot confirm its term until it has stored the new address, so the
// requests that wait for that confirmation must not delay the change.
func TestHandover_NewAddressIsNeeded(t *testing.T) {
	heavy.OrRace(t)
	requests := map[string]func(context.Context, *chattest.Cluster, *chattest.Node){
		"join": func(_ context.Context, _ *chattest.Cluster, lost *chattest.Node) {
			lost.Wipe()
			lost.Restart()
		},
		"removal": func(ctx context.Context, c *chattest.Cluster, lost *chattest.Node) {
			operator := c.Leader().Admin()
			go func() {
				for wait.Sleep(ctx, time.Millisecond) {
					_, _ = operator.PlanRemoval(ctx, lost.Name) // fails until the address is stored
				}
			}()
		},
	}

	for name, request := range requests {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := chattest.New(t, 3)
				leader := c.Leader()
				followers := c.Others(leader)
				moved, lost := followers[0], followers[1]

				moved.Kill()
				time.Sleep(8 * time.Second) // gossip forgets the old address
				moved.Move("elsewhere")
				moved.Options.Seeds = []string{leader.Addr}
				moved.Restart()
				time.Sleep(2 * time.Second) // raft finds the new one

				lost.Kill()
				request(t.Context(), c, lost)
				assert.NoError(t, moved.Ready(within(t, 30*time.Second)))
			})
		})
	}
}

// TestHandover_OnlyVoter drains a single node as soon as two others are ready.
// They must have the votes and the leadership when Drain returns.
func TestHandover_OnlyVoter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		c.Add(nil)
		c.Add(nil)
		c.WaitStable()

		first := c.Nodes[0]
		expectWithin(t, time.Second, func() { must.Do(first.Drain(t.Context())) })
		assert.Equal(t, cluster.Follower, first.Status().Role)
		first.Kill()
		c.Client("alice")
		assert.Equal(t, "n1 n2 n3", voterIDs(c))
	})
}

// TestHandover_SuccessorStopsFirst stops a third node before it votes, and then a
// voter, which must not wait for that node.
func TestHandover_SuccessorStopsFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 2)
		third := c.Add(nil)
		c.WaitStable()

		stopAfterDrain(t, third, 2*time.Second)
		stopAfterDrain(t, c.Leader(), 4*time.Second)
	})
}

// TestHandover_ServersStopFirst stops all voters together, and first the HTTP
// servers that carry their tunnels. The three other nodes must get the votes, and
// each voter must say why it drains.
func TestHandover_ServersStopFirst(t *testing.T) {
	heavy.OrRace(t)
	core, logs := observer.New(zap.InfoLevel)
	synctest.Test(t, func(t *testing.T) {
		c, sites := startOnHTTPServers(t, 8, withLogger(core))
		c.Until("there are five voters", func() bool { return c.Leader().Status().Voters == 5 })
		voters := voterIDs(c)
		leader := c.Leader()

		var staying []string
		var stops sync.WaitGroup
		for _, n := range c.Nodes {
			if !strings.Contains(voters, n.Name) {
				staying = append(staying, n.Name)
				continue
			}
			stops.Go(func() {
				if n != leader {
					time.Sleep(8 * time.Millisecond) // a transfer of the leadership would be under way
				}
				must.Do(sites[n].Shutdown(within(t, 10*time.Second)))
				must.Do(n.Close())
			})
		}
		stops.Wait()

		assert.Equal(t, strings.Join(staying, " "), voterIDs(c))
		assert.Equal(t, 3, logs.FilterMessageSnippet("this node drains").Len()) // only the first nodes have the logger
	})
}

// TestHandover_DiskHangs: a voter whose disk hangs hands its vote over, too.
func TestHandover_DiskHangs(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "n1"))
		c.Add(nil)
		c.WaitStable()

		n := c.Nodes[2]
		release := make(chan struct{})
		defer close(release)
		n.Options.Test.Disk.SetWriteFault(func() error { <-release; return nil })
		c.Client("alice", c.Nodes[0])
		time.Sleep(20 * time.Second)

		expectWithin(t, 4*time.Second, func() { must.Do(n.Drain(t.Context())) })
		assert.Equal(t, "n1 n2 n4", voterIDs(c))
	})
}

// TestHandover_Successors replaces two machines that fail one after the other by
// nodes with new names. The dead servers must not count.
func TestHandover_Successors(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		for _, n := range c.Nodes[:2] {
			n.Kill()
			c.Add(nil)
			time.Sleep(15 * time.Second)
		}
		assert.Equal(t, "n3 n4 n5", voterIDs(c))

		c.Add(nil)
		c.WaitStable()
		assert.NoError(t, c.Nodes[2].Leave(within(t, time.Minute)))
		c.Nodes[2].Stop()
		assert.Equal(t, "n4 n5 n6", voterIDs(c))
	})
}

// TestHandover_Deadline ends a Drain before the standby votes. Drain must keep
// its deadline, and Close finishes the handover.
func TestHandover_Deadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "n1"))
		c.Add(nil)
		c.WaitStable()

		n := c.Nodes[2]
		expectWithin(t, time.Millisecond, func() {
			assert.IsError(t, n.Drain(within(t, 100*time.Microsecond)), context.DeadlineExceeded)
		})
		assert.Equal(t, "n1 n2 n3", voterIDs(c))

		closeTogether(n)
		assert.Equal(t, "n1 n2 n4", voterIDs(c))
	})
}

// TestHandover_Timeout drains a voter while the only standby does not keep up.
// At the deadline of Close, the node must warn once, and stop with its vote.
func TestHandover_Timeout(t *testing.T) {
	heavy.OrRace(t)
	core, logs := observer.New(zap.WarnLevel)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, withLogger(core))
		must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "n1"))
		standby := c.Add(func(o *chat.Options) { o.DiskTimeout = time.Hour })
		c.WaitStable()

		release := make(chan struct{})
		defer close(release)
		standby.Options.Test.Disk.SetWriteFault(func() error { <-release; return nil })
		c.Client("alice", c.Nodes[0])
		time.Sleep(3 * time.Second)

		start := time.Now()
		assert.IsError(t, c.Nodes[2].Close(), chat.ErrHandoverFailed)
		c.Nodes[2].Stop()
		assert.Equal(t, 20*time.Second, time.Since(start).Round(time.Second))
		assert.Equal(t, "n1 n2 n3", voterIDs(c))

		warnings := formatLogs(t, logs.FilterMessageSnippet("stopping without handing over"))
		assert.Equal(t, 1, len(warnings), "%q", warnings)
		assert.Contains(t, warnings[0], "no other server was ready")
	})
}

// startSlowCopies returns a cluster with 100 messages from alice to herself, and
// three new nodes that need about a minute for their copies.
func startSlowCopies(t *testing.T, f *fleet) (old, successors []*chat.Node) {
	t.Helper()
	f.change = func(o *chat.Options) { o.Test.LogBytes = 8 << 10 }
	old = f.startMembers(1)
	alice := must.Get(old[0].Client(t.Context(), "alice"))
	defer func() { must.Do(alice.Close()) }()
	for range 100 {
		data := make([]byte, 3000)
		must.Get(rand.Read(data))
		must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: base64.StdEncoding.EncodeToString(data)}))
	}
	time.Sleep(20 * time.Second) // for a snapshot

	forLinksToSuccessors(func(a, b string) { f.net.SetBandwidth(a, b, 80_000) })
	successors = f.start(4, 6)
	for range 50 {
		time.Sleep(100 * time.Millisecond)
		for _, n := range successors {
			status := n.Status()
			assert.False(t, status.Ready)
			assert.False(t, slices.ContainsFunc(status.Findings, func(f cluster.Finding) bool { return f.Critical }),
				"%v", status.Findings)
		}
	}
	return old, successors
}

func forLinksToSuccessors(change func(a, b string)) {
	for from := 1; from <= 3; from++ {
		for to := 4; to <= 6; to++ {
			change(fleetHost(from), fleetHost(to))
		}
	}
}

// drainTogether drains and closes nodes, and returns the errors of Drain. Each Drain
// must end before ctx.
func drainTogether(ctx context.Context, t *testing.T, nodes []*chat.Node) []error {
	t.Helper()
	errs := make([]error, len(nodes))
	var stops sync.WaitGroup
	for i, n := range nodes {
		stops.Go(func() {
			errs[i] = n.Drain(ctx)
			if ctx.Err() != nil {
				t.Errorf("Drain has missed its deadline, and returned %v", errs[i])
			}
			must.Do(n.Close())
		})
	}
	stops.Wait()
	return errs
}

// TestHandover_SlowCopy stops all old nodes before the new ones are ready. With a
// long deadline, nothing is lost, even if the network interrupts the copy.
func TestHandover_SlowCopy(t *testing.T) {
	heavy.OrRace(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		old, successors := startSlowCopies(t, f)
		time.AfterFunc(3*time.Second, func() { forLinksToSuccessors(f.net.Cut) })
		time.AfterFunc(13*time.Second, f.net.HealAll)

		start := time.Now()
		assert.NoError(t, errors.Join(drainTogether(within(t, 5*time.Minute), t, old)...))
		assert.True(t, time.Since(start) > 20*time.Second, "the copy took only %v", time.Since(start))

		expectOneCluster(t, 10*time.Second, successors)
		alice := must.Get(successors[0].Client(t.Context(), "alice"))
		defer func() { must.Do(alice.Close()) }()
		assert.Equal(t, 101, must.Get(alice.Send(t.Context(), client.ToUser("alice"), client.Draft{Text: "hi"})).Seq)
	})
}

// TestHandover_CloseDuringCopy: without a deadline from the application, the old
// nodes wait for the only copy, but not for one that has ended halfway.
func TestHandover_CloseDuringCopy(t *testing.T) {
	heavy.Only(t)
	for _, want := range []error{nil, chat.ErrHandoverFailed} {
		runFleet(t, func(t *testing.T, f *fleet) {
			old, successors := startSlowCopies(t, f)
			forLinksToSuccessors(func(a, b string) { f.net.SetBandwidth(a, b, 50_000) })
			if want != nil {
				time.AfterFunc(25*time.Second, func() { forLinksToSuccessors(f.net.Cut) })
			}

			start := time.Now()
			errs := make(chan error, len(old))
			for _, n := range old {
				go func() { errs <- n.Close() }()
			}
			for range old {
				assert.IsError(t, <-errs, want)
			}

			assert.True(t, time.Since(start) > 30*time.Second, "Close took only %v", time.Since(start))
			if want == nil {
				expectOneCluster(t, 10*time.Second, successors)
			}
		})
	}
}

// TestHandover_CloseAfterFailure: Close leaves the rest of the grace period to the
// backup, and does not wait for the successors again.
func TestHandover_CloseAfterFailure(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		old, _ := startSlowCopies(t, f)
		grace := within(t, 15*time.Second)

		drainTogether(grace, t, old)
		assert.NoError(t, grace.Err())
	})
}

// TestHandover_DeadlineEndsCopy: after the shutdown of their HTTP servers, the old
// nodes would wait for the whole copy. The deadline of a later Drain ends that wait,
// so that Close has time for the backup.
func TestHandover_DeadlineEndsCopy(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		f.sites = map[*chat.Node]*http.Server{}
		old, _ := startSlowCopies(t, f)
		forLinksToSuccessors(func(a, b string) { f.net.SetBandwidth(a, b, 50_000) })
		for _, n := range old {
			go func() { _ = f.sites[n].Shutdown(t.Context()) }()
		}
		time.Sleep(2 * time.Second)

		grace := within(t, 40*time.Second)
		for _, err := range drainTogether(grace, t, old) {
			assert.IsError(t, err, chat.ErrHandoverFailed)
		}
		assert.NoError(t, grace.Err())
	})
}

// TestCopy_NoWarning: a new node does not warn of a copy that makes progress.
func TestCopy_NoWarning(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		_, successors := startSlowCopies(t, f)
		for !successors[0].Status().Ready {
			assert.False(t, hasFinding(successors[0].Status(), "SERVER_LAGS", fleetID(4)))
			time.Sleep(time.Second)
		}
	})
}

// TestHandover_UnfinishedCopy is TestHandover_SlowCopy with too little time. The
// old nodes and the new ones must say that the old disks are needed.
func TestHandover_UnfinishedCopy(t *testing.T) {
	heavy.OrRace(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		old, successors := startSlowCopies(t, f)

		for _, err := range drainTogether(within(t, 5*time.Second), t, old) {
			assert.IsError(t, err, chat.ErrHandoverFailed)
			assert.Contains(t, err.Error(), "keep /data, which may contain the only copy")
		}
		assert.Equal(t, 3, f.logs.FilterMessageSnippet("if it is killed meanwhile, keep its disk").Len())
		assert.Equal(t, 3, f.logs.FilterMessageSnippet("stopping without handing over").Len())

		time.Sleep(time.Minute)
		for _, n := range successors {
			findings := n.Status().Findings
			assert.Equal(t, 1, len(findings), "%v", findings)
			assert.Equal(t, cluster.NoQuorum, findings[0].Code)
			assert.Contains(t, findings[0].Fix, "start the earlier nodes with their disks")
		}
	})
}

// TestHandover_SuccessorsStopInCopy: the old nodes must not report a success if
// the new nodes were stopped before they had the data.
func TestHandover_SuccessorsStopInCopy(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		configure := func(o *chat.Options) {
			o.MaxVoters = 3
			o.DiskTimeout = time.Hour
		}
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { configure(o) }))
		successors := []*chattest.Node{c.Add(configure), c.Add(configure)}
		c.WaitStable()

		release := make(chan struct{})
		defer close(release)
		for _, n := range successors {
			n.Options.Test.Disk.SetWriteFault(func() error { <-release; return nil })
		}
		c.Client("alice", c.Nodes[0])
		time.Sleep(5 * time.Second)

		for _, n := range successors {
			must.Do(n.Drain(t.Context()))
			c.Isolate(n)
		}

		old := []*chat.Node{c.Nodes[0].Node, c.Nodes[1].Node, c.Nodes[2].Node}
		for _, err := range drainTogether(within(t, 8*time.Second), t, old) {
			assert.IsError(t, err, chat.ErrHandoverFailed)
		}
	})
}

// TestHandover_SilentForNewLeader: a new leader must not assume that the
// successors have stopped, just because they miss its first calls.
func TestHandover_SilentForNewLeader(t *testing.T) {
	heavy.Only(t)
	runFleet(t, func(t *testing.T, f *fleet) {
		old, _ := startSlowCopies(t, f)
		forLinksToSuccessors(f.net.Cut)
		follower := slices.IndexFunc(old, func(n *chat.Node) bool { return n.Status().Role != cluster.Leader })
		must.Do(old[0].Admin().TransferLeadership(t.Context(), old[follower].Status().NodeID))

		for _, err := range drainTogether(within(t, 8*time.Second), t, old) {
			assert.IsError(t, err, chat.ErrHandoverFailed)
		}
	})
}

// TestHandover_AllVanish stops a whole cluster one by one, and each address
// vanishes. The last voter must not take that for a partition.
func TestHandover_AllVanish(t *testing.T) {
	heavy.Only(t)
	for size, pause := range map[int]time.Duration{4: 0, 5: 5 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			c := chattest.New(t, size)
			for _, n := range slices.Backward(c.Nodes) {
				assert.NoError(t, n.Drain(within(t, time.Minute)), "%s of %d", n.Name, size)
				c.Isolate(n)
				n.Stop()
				time.Sleep(pause)
			}
		})
	}
}

// TestHandover_DeadlineAfterShutdown: the deadline of Drain also counts if the
// shutdown of the HTTP server has begun the drain. The standby needs 25 seconds.
func TestHandover_DeadlineAfterShutdown(t *testing.T) {
	heavy.OrRace(t)
	for deadline, want := range map[time.Duration]error{5 * time.Second: chat.ErrHandoverFailed, time.Minute: nil} {
		synctest.Test(t, func(t *testing.T) {
			c, sites := startOnHTTPServers(t, 4, chattest.WithOptions(func(_ int, o *chat.Options) { o.DiskTimeout = time.Hour }))
			must.Do(c.Leader().Admin().TransferLeadership(t.Context(), "n1"))
			stall := within(t, 28*time.Second)
			c.Nodes[3].Options.Test.Disk.SetWriteFault(func() error { <-stall.Done(); return nil })
			c.Client("alice", c.Nodes[0])
			time.Sleep(3 * time.Second)

			n := c.Nodes[2]
			go func() { _ = sites[n].Shutdown(t.Context()) }()
			time.Sleep(10 * time.Millisecond)
			assert.IsError(t, n.Drain(within(t, deadline)), want)
			assert.Equal(t, want == nil, voterIDs(c) == "n1 n2 n4")
		})
	}
}

// TestHandover_NoLeader: a voter that is cut off reports its failed handover. Nodes
// that all stop report nothing.
func TestHandover_NoLeader(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5)
		n := c.Others(c.Leader())[0]
		c.Isolate(n)
		assert.IsError(t, n.Drain(within(t, time.Minute)), chat.ErrHandoverFailed)
		n.Stop()
		c.Heal()
		n.Restart()
		c.WaitStable()

		for _, n := range c.Nodes {
			stopAfterDrain(t, n, 6*time.Second)
		}
		for _, n := range c.Nodes {
			n.Restart()
		}
		c.WaitStable()
		closeTogether(c.Nodes...)
	})
}

// TestHandover_RestartLoop restarts one of five nodes again and again, once with
// an empty disk. The votes must come to rest, and the node gets its vote back when
// the loop has ended.
func TestHandover_RestartLoop(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5)
		n := c.Others(c.Leader())[0]
		for i := range 6 {
			n.Stop()
			if i == 1 {
				n.Wipe()
			}
			n.Restart()
			time.Sleep(10 * time.Second)
			assert.Equal(t, i < 2, c.Leader().Status().Voters == 5, "restart %d: %s", i+1, voterIDs(c))
		}

		untilVoters(c, "n1 n2 n3 n4 n5")
	})
}

// TestHandover_CrashLoop lets one of five nodes crash again and again, each time
// for long enough to lose its vote. The votes must come to rest.
func TestHandover_CrashLoop(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5)
		n := c.Others(c.Leader())[0]
		for i := range 4 {
			time.Sleep(10 * time.Second)
			assert.Equal(t, i < 3, c.Leader().Status().Voters == 5, "after %d crashes: %s", i, voterIDs(c))

			n.Kill()
			time.Sleep(15 * time.Second)
			n.Restart()
		}
	})
}

// TestHandover_NamesMissingVoters stops seven nodes one by one, and starts those
// first that have stopped first. Each of them has outdated voters, of which most
// may respond, and must nevertheless name the nodes for which it waits.
func TestHandover_NamesMissingVoters(t *testing.T) {
	heavy.Only(t)
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 5)
		c.Add(nil)
		c.Add(nil)
		c.WaitStable()
		for _, n := range c.Nodes {
			n.Stop()
		}

		for _, n := range c.Nodes[:4] {
			n.Restart()
		}
		time.Sleep(10 * time.Second)
		for _, n := range c.Nodes[:4] {
			findings := fmt.Sprint(n.Status().Findings)
			assert.Contains(t, findings, "0 of 3 voters respond", n.Name)
			for _, missing := range c.Nodes[4:] {
				assert.Contains(t, findings, missing.Name, n.Name)
			}
		}

		c.Nodes[4].Restart()
		c.Nodes[6].Restart()
		c.WaitStable()
	})
}

// TestZones loses one of three zones until its votes have moved. After its return,
// the cluster must survive the loss of each zone again.
func TestZones(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3, chattest.WithOptions(func(_ int, o *chat.Options) { o.Zone = "a" }))
		criticalZones := func() []string { return must.Get(c.Leader().Admin().Status(t.Context())).CriticalZones() }
		isSpread := func() bool { return c.Leader().Status().Voters == 5 && criticalZones() == nil }
		time.Sleep(2 * time.Second)
		assert.Equal(t, []string{"a"}, criticalZones())

		for _, zone := range []string{"b", "b", "c", "c"} {
			c.Add(func(o *chat.Options) { o.Zone = zone })
		}
		c.Until("the voters are spread", isSpread)

		for _, n := range c.Nodes[5:] {
			n.Kill()
		}
		untilVoters(c, "n1 n2 n3 n4 n5")
		assert.Equal(t, []string{"a"}, criticalZones())

		for _, n := range c.Nodes[5:] {
			n.Restart()
		}
		c.Until("the voters are spread again", isSpread)
	})
}
