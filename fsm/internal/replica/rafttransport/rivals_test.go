package rafttransport

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/must"
)

// slowVotes is the network of an overloaded node. It delays each request for a
// vote or a pre-vote, and its response.
type slowVotes struct {
	*memNetwork
	delay time.Duration
	votes *candidacies
}

// candidacies has the nodes that have asked for votes, by term.
type candidacies struct {
	mu     sync.Mutex
	byTerm map[uint64]map[raft.ServerAddress]bool
}

func (n slowVotes) RequestPreVote(
	id raft.ServerID, a raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse,
) error {
	time.Sleep(n.delay)
	defer time.Sleep(n.delay)
	return n.memNetwork.RequestPreVote(id, a, req, resp)
}

func (n slowVotes) RequestVote(
	id raft.ServerID, a raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse,
) error {
	n.votes.mu.Lock()
	if n.votes.byTerm[req.Term] == nil {
		n.votes.byTerm[req.Term] = map[raft.ServerAddress]bool{}
	}
	n.votes.byTerm[req.Term][n.LocalAddr()] = true
	n.votes.mu.Unlock()

	time.Sleep(n.delay)
	defer time.Sleep(n.delay)
	return n.memNetwork.RequestVote(id, a, req, resp)
}

// startRivals starts the overloaded voters a and b, whose third voter is down.
func startRivals(t *testing.T, delay time.Duration) (rivals []*member, votes *candidacies) {
	t.Helper()
	t.Cleanup(func() { time.Sleep(time.Minute) }) // for the delayed calls
	var c raft.Configuration
	for _, id := range []string{"a", "b", "c"} {
		c.Servers = append(c.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(id)})
	}

	votes = &candidacies{byTerm: map[uint64]map[raft.ServerAddress]bool{}}
	for _, s := range c.Servers[:2] {
		_, in := raft.NewInmemTransport(s.Address)
		m := &member{id: string(s.ID), trans: &memNetwork{InmemTransport: in}, logs: raft.NewInmemStore()}
		m.wrapped = newTestTransport(slowVotes{m.trans, delay, votes})
		m.wrapped.inbox.campaigner.localID = s.ID
		m.wrapped.isOverloaded = func() bool { return true }

		conf := raft.DefaultConfig()
		conf.LocalID = s.ID
		conf.Logger = hclog.NewNullLogger()
		conf.HeartbeatTimeout = testHeartbeatTimeout
		conf.ElectionTimeout = testHeartbeatTimeout
		conf.LeaderLeaseTimeout = testHeartbeatTimeout

		snapshots := raft.NewInmemSnapshotStore()
		must.Do(raft.BootstrapCluster(conf, m.logs, m.logs, snapshots, in, c))
		m.raft = must.Get(raft.NewRaft(conf, emptyFSM{}, m.logs, m.logs, snapshots, m.wrapped))
		m.wrapped.Start(m.raft)
		t.Cleanup(func() {
			must.Do(m.wrapped.Close())
			must.Do(m.raft.Shutdown().Error())
		})
		rivals = append(rivals, m)
	}
	return rivals, votes
}

func (m *member) reach(other *member) {
	m.trans.Connect(other.trans.LocalAddr(), other.trans.InmemTransport)
}

// A node that outranks its rival, but cannot send, only delays the election.
func TestRivals_CannotSend(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		rivals, _ := startRivals(t, 0)
		time.Sleep(2 * testHeartbeatTimeout) // both are candidates
		rivals[1].reach(rivals[0])

		// After the rank has ended, raft asks again within two timeouts.
		time.Sleep(8*testHeartbeatTimeout + time.Millisecond)
		assert.Equal(t, raft.Leader, rivals[1].raft.State())
	})
}
