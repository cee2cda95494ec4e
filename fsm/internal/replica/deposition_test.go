package replica

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/peer"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// faultyPeers calls other nodes. With some bugs, it returns wrong terms.
type faultyPeers struct {
	*peer.Calls
	sim *simulation

	mu      sync.Mutex            // guards the fields below
	answers map[string]termAnswer // the last one by node ID
}

type termAnswer struct {
	term uint64
	time time.Time
}

// CurrentTerm asks a voter for its term. With the bug countNonvoters, it asks a
// non-voter instead. With reuseOldTerms, it returns an earlier response.
func (a *faultyPeers) CurrentTerm(ctx context.Context, v nodeinfo.Server) (uint64, error) {
	id := v.ID
	if a.sim.bugs.countNonvoters && (id == "n1" || id == "n2" || id == "n3") {
		for _, m := range a.sim.machines[3:] { // see demoteExtraVoters
			if term, err := a.Calls.CurrentTerm(ctx, nodeinfo.Server{ID: m.id, ServerID: m.id, Address: m.addr}); err == nil {
				return term, nil
			}
		}
	}

	a.mu.Lock()
	old, known := a.answers[id]
	a.mu.Unlock()
	if a.sim.bugs.reuseOldTerms && known && time.Since(old.time) < time.Second {
		return old.term, nil
	}

	term, err := a.Calls.CurrentTerm(ctx, v)
	if err == nil {
		a.mu.Lock()
		a.answers[id] = termAnswer{term, time.Now()}
		a.mu.Unlock()
	}
	return term, err
}

// runDepositions is a schedule that repeats deposeLeader.
func runDepositions(s *simulation, l *clientLoad) {
	r := rand.New(rand.NewPCG(s.seed, 5))
	s.demoteExtraVoters()

	for i := range 5 {
		l.goroutines.Go(func() {
			r := rand.New(rand.NewPCG(s.seed, uint64(300+i)))
			for !l.stopped.Load() {
				time.Sleep(15 * time.Millisecond)
				l.checkRead(s.machines[r.IntN(3)].node())
			}
		})
	}

	for i := 0; i < 12 && !s.hasViolations(); i++ {
		time.Sleep(time.Duration(200+r.IntN(600)) * time.Millisecond)
		if next := s.machines[r.IntN(3)]; next != s.leader() && next.node() != nil {
			s.deposeLeader(next, l)
		}
	}
}

// demoteExtraVoters makes all machines after the third non-voters.
func (s *simulation) demoteExtraVoters() {
	for len(s.machines) > 3 {
		demoted := true
		for _, m := range s.machines[3:] {
			leader := s.leader()
			if leader == nil {
				demoted = false
				continue
			}
			run := leader.node().replica.raft.Load()
			if err := run.DemoteVoter(raft.ServerID(m.id), 0, time.Second).Error(); err != nil {
				demoted = false
			}
		}
		if demoted {
			return
		}
		time.Sleep(10 * time.Millisecond)
	}
}

// deposeLeader has another voter elected while the old leader does not learn of
// it and still has its lease. The old leader can reach only non-voters. Then
// clients read from it while the new leader acknowledges messages.
func (s *simulation) deposeLeader(next *machine, l *clientLoad) {
	old := s.leader()
	if old == nil || slices.Contains(s.machines[3:], old) {
		return
	}

	id := raft.ServerID(old.id)
	oldNode := old.node()
	newNode := next.node()
	newNode.transport.Load().unreachable.Store(&id)
	defer newNode.transport.Load().unreachable.Store(nil)
	req := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(old.id), Addr: []byte(old.addr)}}
	// an error has no effect: the reads below are valid either way
	_ = oldNode.transport.Load().TimeoutNow(raft.ServerID(next.id), raft.ServerAddress(next.addr), req, new(raft.TimeoutNowResponse))

	for i, m := range s.machines {
		if m == old || i >= 3 {
			for _, o := range s.machines[:3] {
				if o != old && o != m {
					s.net.Cut(m.addr, o.addr)
				}
			}
		}
	}

	var work sync.WaitGroup
	start := time.Now()
	over := func() bool { return time.Since(start) > 400*time.Millisecond || s.hasViolations() }
	for i := range 6 {
		work.Go(func() {
			for !over() {
				l.checkRead([]*runningNode{oldNode, newNode}[i%2])
				time.Sleep(time.Millisecond)
			}
		})
	}
	work.Go(func() {
		for i := 0; !over(); i++ {
			l.sendToLeader(newNode, fmt.Sprintf("deposal %d %d", start.UnixNano(), i))
			time.Sleep(5 * time.Millisecond)
		}
	})

	time.Sleep(400 * time.Millisecond)
	s.net.HealAll()
	work.Wait()
}

// sendToLeader sends one message if the node is the leader.
func (l *clientLoad) sendToLeader(n *runningNode, text string) {
	if !n.replica.Leading() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	if res, err := n.replica.Propose(ctx, l.newMessage(nil, text)); err == nil && state.Err(res) == nil {
		l.recordAcknowledged(text, res.Seq)
	}
}

// TestSim_Reads checks that no read is stale while leaders are deposed without
// learning of it, and while connections break and deliver late.
func TestSim_Reads(t *testing.T) {
	heavy.OrRace(t)
	reads := 0
	randomized.Run(t, randomized.Seeds{Count: max(*scale/6, 1)}, func(t *testing.T, seed uint64) {
		faults, n := simulateAndCount(t, 3+2*int(seed%2), seed, bugs{}, runDepositions)
		for _, f := range faults {
			t.Error(f)
		}
		reads += n
	})
	if want := 250 * min(*scale, 40); randomized.IsFixed() && reads < want {
		t.Errorf("%d reads, want %d", reads, want)
	}
	t.Logf("%d reads", reads)
}
