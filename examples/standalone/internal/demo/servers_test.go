//go:build heavy || full

package demo

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/membership/cluster"
	"example.com/chat/rpc/admin"
)

// maxSendTime is the longest time until a message may be acknowledged. An
// election takes less than a second on an idle machine, but the race detector
// and other tests slow it down.
const maxSendTime = 10 * time.Second

// TestChangeServers changes the servers of a cluster of processes while users
// send messages: from three to five and back, then a new node replaces one that
// has failed, and three new nodes replace all others. It kills the leader
// during each change. The clients know only the first three addresses. No send
// may fail, and each acknowledged message must exist once.
func TestChangeServers(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 8*time.Minute)
	defer cancel()
	c := newChangingCluster(ctx, t)

	c.join("server4", "server5")
	c.killLeaderUntil("server1 server2 server3 server4 server5")
	c.remove("server1 server2 server3", "server4", "server5")

	leader := c.leaderStatus().NodeID
	failed := c.nodes[slices.IndexFunc(c.nodes, func(n *nodeProcess) bool { return n.id != leader })]
	failed.kill()
	t.Logf("%s has failed and does not return", failed.id)
	c.nodes = slices.DeleteFunc(c.nodes, func(n *nodeProcess) bool { return n == failed })
	c.join("server6")
	c.killLeaderUntil(strings.Replace("server1 server2 server3 server6", failed.id+" ", "", 1))
	c.killLeader(c.leaderStatus()) // the cluster tolerates another failure

	c.join("server7", "server8", "server9")
	c.remove("server7 server8 server9", "server1", "server2", "server3", "server6")
	c.checkMessages()
}

// changingCluster is a cluster of processes whose servers change while users
// send messages.
type changingCluster struct {
	*localCluster
	t        *testing.T
	ctx      context.Context
	operator *admin.Client
	messages *traffic
	voters   string // after the last change

	// The mutex of messages guards these fields.
	failure     error         // of the first send that has failed
	longestSend time.Duration // until a receipt, with all retries of the client
	measureFrom time.Time     // longestSend omits sends that began earlier
}

// newChangingCluster starts three nodes, and users that know only these nodes.
// With the flag -artifacts, go test keeps the data and the logs of all nodes.
func newChangingCluster(ctx context.Context, t *testing.T) *changingCluster {
	t.Helper()
	program := testproc.Standalone(t)
	executable = func() (string, error) { return program, nil }

	p, err := startCluster(ctx, testport.Successive(t, DefaultNodes)[0], DefaultNodes, t.ArtifactDir(), "")
	assert.NoError(t, err)
	t.Cleanup(func() { _ = p.close() }) // never fails, because it keeps the data

	secrets, err := config.ReadSecrets(filepath.Join(p.dir, config.SecretName))
	assert.NoError(t, err)
	operator, err := admin.Dial(ctx, admin.Options{Addresses: p.addrs(), ClusterSecret: secrets.Current})
	assert.NoError(t, err)
	t.Cleanup(func() { _ = operator.Close() }) // the test does not depend on it

	messages, err := startTraffic(ctx, p.addrs(), smokeSenders)
	assert.NoError(t, err)
	t.Cleanup(messages.close)

	c := &changingCluster{
		localCluster: p,
		t:            t,
		ctx:          ctx,
		operator:     operator,
		messages:     messages,
		voters:       "server1 server2 server3",
	}
	messages.mu.Lock()
	defer messages.mu.Unlock()
	messages.onSend = func(started time.Time, err error) {
		c.failure = cmp.Or(c.failure, err)
		if started.After(c.measureFrom) {
			c.longestSend = max(c.longestSend, time.Since(started))
		}
	}
	return c
}

// measureSendsFrom excludes the sends that begin before start from longestSend.
func (c *changingCluster) measureSendsFrom(start time.Time) {
	c.messages.mu.Lock()
	defer c.messages.mu.Unlock()
	c.measureFrom = start
}

// join starts nodes, and waits until all running nodes are servers of the
// cluster.
func (c *changingCluster) join(ids ...string) {
	c.t.Helper()
	ports := testport.Successive(c.t, len(ids))
	seeds := strings.Join(c.addrs(), ",")
	for i, id := range ids {
		n := c.newProcess(id, ports[i])
		n.seeds = seeds
		assert.NoError(c.t, n.start())
		c.nodes = append(c.nodes, n)
	}

	c.waitForStatus("all nodes have joined", func(s cluster.Status) bool {
		return !slices.ContainsFunc(c.nodes, func(n *nodeProcess) bool {
			return !slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == n.id && v.Alive })
		})
	})
}

// remove removes servers and kills the leader meanwhile. Then it stops the
// processes of these servers.
func (c *changingCluster) remove(remaining string, ids ...string) {
	c.t.Helper()
	result := make(chan error, 1)
	go func() { result <- c.operator.RemoveServers(c.ctx, ids...) }()
	c.killLeaderUntil(remaining)
	assert.NoError(c.t, <-result)

	c.nodes = slices.DeleteFunc(c.nodes, func(n *nodeProcess) bool {
		isRemoved := slices.Contains(ids, n.id)
		if isRemoved {
			n.stop()
		}
		return isRemoved
	})
}

// killLeaderUntil kills the leader when the voters begin to change. Then it
// waits until the voters are as wanted, and all respond.
func (c *changingCluster) killLeaderUntil(voters string) {
	c.t.Helper()
	status := c.waitForStatus("the voters change", func(s cluster.Status) bool { return voterIDs(s) != c.voters })
	c.killLeader(status)
	c.waitForStatus("the voters are "+voters, func(s cluster.Status) bool {
		return voterIDs(s) == voters && s.FailuresTolerated == (s.Voters-1)/2
	})
	c.voters = voters
}

// killLeader kills the leader, which has reported s, and restarts it unless it
// leaves the cluster. If the cluster tolerates a failure, a message must be
// acknowledged before the restart.
func (c *changingCluster) killLeader(s cluster.Status) {
	c.t.Helper()
	leader := c.nodes[slices.IndexFunc(c.nodes, func(n *nodeProcess) bool { return n.id == s.NodeID })]
	leader.kill()
	c.messages.startOutage()
	if s.FailuresTolerated > 0 {
		outage, err := c.messages.waitForReceipt(c.ctx)
		assert.NoError(c.t, err)
		c.t.Logf("killed the leader, %s, while the voters were %s: no message was acknowledged for %v", leader.id, voterIDs(s), outage)
	} else {
		c.t.Logf("killed the leader, %s, while the voters were %s", leader.id, voterIDs(s))
		c.measureSendsFrom(time.Now().Add(time.Hour)) // they wait for the restart
		defer func() { c.measureSendsFrom(time.Now()) }()
	}

	if slices.ContainsFunc(s.Servers, func(v cluster.Server) bool { return v.ID == s.NodeID && v.Leaving }) {
		return
	}
	assert.NoError(c.t, leader.start())
	assert.NoError(c.t, leader.waitReady(c.ctx))
}

// leaderStatus returns the status of the leader. It waits until there is one.
func (c *changingCluster) leaderStatus() cluster.Status {
	c.t.Helper()
	return c.waitForStatus("there is a leader", func(cluster.Status) bool { return true })
}

// waitForStatus waits until the status of the leader meets a condition, and
// returns the status.
func (c *changingCluster) waitForStatus(condition string, isMet func(cluster.Status) bool) cluster.Status {
	c.t.Helper()
	for {
		s, err := c.operator.Status(c.ctx)
		if err == nil && s.Role == cluster.Leader && isMet(s) {
			return s
		}
		if sleep(c.ctx, 5*time.Millisecond) != nil {
			c.t.Fatalf("waited until %s: %+v, %v", condition, s, err)
		}
	}
}

// voterIDs returns the IDs of the voters as one text.
func voterIDs(s cluster.Status) string {
	var ids []string
	for _, v := range s.Servers {
		if v.Role == cluster.Voter {
			ids = append(ids, v.ID)
		}
	}
	slices.Sort(ids)
	return strings.Join(ids, " ")
}

// checkMessages stops the users and compares their receipts with the messages
// on all nodes, and with those that the subscriber has received.
func (c *changingCluster) checkMessages() {
	c.t.Helper()
	if err := c.messages.finish(c.ctx, c.nodes...); err != nil {
		c.t.Error(err)
	}
	if c.failure != nil || c.longestSend > maxSendTime {
		c.t.Errorf("the longest send took %v; the first error is: %v", c.longestSend, c.failure)
	}
	c.t.Logf("%v; the longest send took %v", c.messages.currentCounts(), c.longestSend)
}
