package replica

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

var scale = flag.Int("scale", defaultScale, "scales the number of runs of TestSim_Reads, TestSim_Level, TestStability and TestFailover")

// leader returns a machine whose node is the leader, or nil.
func (s *simulation) leader() *machine {
	for _, m := range s.machines {
		if n := m.node(); n != nil && n.replica.Leading() {
			return m
		}
	}
	return nil
}

// sendLateTimeoutNow makes a follower start an election, as after a transfer
// that was given up. The old leader receives entries meanwhile, and learns of
// the new leader only by its heartbeats: the other requests of the new leader
// are lost, and so are the messages of the old one.
func (s *simulation) sendLateTimeoutNow(m, leader *machine, load *clientLoad) {
	n := m.node()
	if n == nil || leader == nil || leader == m {
		return
	}
	l := leader.node()
	if l == nil {
		return
	}

	id := raft.ServerID(leader.id)
	newTransport := n.transport.Load()
	oldTransport := l.transport.Load()
	newTransport.unreachable.Store(&id)
	oldTransport.muted.Store(true)

	req := &raft.TimeoutNowRequest{RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.id), Addr: []byte(leader.addr)}}
	// fails if the follower is not reachable
	_ = oldTransport.TimeoutNow(raft.ServerID(m.id), raft.ServerAddress(m.addr), req, new(raft.TimeoutNowResponse))
	for range 40 {
		s.appendMessages(leader, load, 1)
		time.Sleep(3 * time.Millisecond)
	}

	oldTransport.muted.Store(false)
	newTransport.unreachable.Store(nil)
	s.appendMessages(m, load, 20) // at the indexes at which the old leader may have written entries
}

// createConflict isolates a machine with entries that no other machine has.
// Meanwhile the others continue, take snapshots and delete the log before them.
// Then the machine restarts and is connected again.
func (s *simulation) createConflict(m *machine, l *clientLoad, r *rand.Rand) {
	for _, o := range s.machines {
		if o != m {
			s.net.Cut(m.addr, o.addr)
		}
	}
	s.appendMessages(m, l, 300)

	time.Sleep(time.Duration(700+r.IntN(1000)) * time.Millisecond)
	for _, o := range s.machines {
		if n := o.node(); n != nil && o != m {
			_ = n.replica.raft.Load().Snapshot().Error() // fails if there is nothing new
		}
	}

	// The leader still retries its first message to m, which would replace the
	// conflicting entries. Its successor has only the snapshot.
	for _, o := range s.machines {
		if n := o.node(); n != nil && o != m && n.replica.Leading() {
			_ = n.replica.TransferLeadership(s.t.Context(), "") // fails if the others are down
			break
		}
	}

	if m.node() != nil {
		m.crash()
	}
	s.net.HealAll()
	m.start()
}

// appendMessages passes messages to the raft of a node without waiting for
// results.
func (s *simulation) appendMessages(m *machine, l *clientLoad, n int) {
	at := m.node()
	if at == nil {
		return
	}
	for i := range n {
		text := fmt.Sprintf("appended %d %d", time.Now().UnixNano(), i)
		data, err := state.EncodeEntry(time.Now().UnixMilli(), []*state.Command{l.newMessage(nil, text)})
		if err != nil {
			s.t.Error(err)
			return
		}
		at.replica.raft.Load().Apply(data, time.Second)
	}
}

// simulate runs one schedule and returns the violations.
func simulate(t *testing.T, nodes int, seed uint64, b bugs, script func(*simulation, *clientLoad)) (faults []string) {
	faults, _ = simulateAndCount(t, nodes, seed, b, script)
	return faults
}

// simulateAndCount also returns the number of reads.
func simulateAndCount(t *testing.T, nodes int, seed uint64, b bugs, script func(*simulation, *clientLoad)) (faults []string, reads int) {
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, nodes, seed, b)
		l := startLoad(s, 3)
		script(s, l)
		l.stopAndCheck()
		if !s.hasViolations() {
			s.compareStates()
		}

		s.mu.Lock() // watchNodes still runs
		faults = s.violations
		reads = l.readCount
		t.Logf("seed %d: %d terms, %d acknowledged, %d reads", seed, len(s.leaders), len(l.acknowledgedSeqs), l.readCount)
		s.mu.Unlock()
		if len(l.acknowledgedSeqs) == 0 {
			t.Error("nothing was acknowledged")
		}
	})
	return faults, reads
}

// runConflicts is a schedule that repeats createConflict.
func runConflicts(s *simulation, l *clientLoad) {
	r := rand.New(rand.NewPCG(s.seed, 3))
	for range 5 {
		time.Sleep(time.Second)
		if m := s.leader(); m != nil && !s.hasViolations() {
			s.createConflict(m, l, r)
		}
	}
}

// runLateTimeouts is a schedule that repeats sendLateTimeoutNow.
func runLateTimeouts(s *simulation, l *clientLoad) {
	r := rand.New(rand.NewPCG(s.seed, 4))
	for i := 0; i < 10 && !s.hasViolations(); i++ {
		time.Sleep(time.Duration(r.IntN(100)) * time.Millisecond)
		s.sendLateTimeoutNow(s.machines[r.IntN(len(s.machines))], s.leader(), l)
	}
}

// TestSim_FindsBugs switches on one bug after the other, and expects that the
// checks find it.
func TestSim_FindsBugs(t *testing.T) {
	heavy.OnlyFull(t) // it tests the tests
	for name, tt := range map[string]struct {
		bugs   bugs
		nodes  int
		script func(*simulation, *clientLoad)
	}{
		"acknowledged before commit":   {bugs{acknowledgeUnknown: true}, 3, runDepositions},
		"retry as a new operation":     {bugs{retryAsNewOperation: true}, 3, runDepositions},
		"reads without the leader":     {bugs{staleReads: true}, 3, runDepositions},
		"read before own commit":       {bugs{skipTermCheck: true}, 3, runDepositions},
		"answers from before the read": {bugs{reuseOldTerms: true}, 3, runDepositions},
		"answers of non-voters":        {bugs{countNonvoters: true}, 5, runDepositions},
		"heartbeats on a fast path":    {bugs{heartbeatFastPath: true}, 3, runLateTimeouts},
		"ignored snapshots":            {bugs{ignoreSnapshots: true}, 3, runConflicts},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(100) {
				if faults := simulate(t, tt.nodes, seed, tt.bugs, tt.script); len(faults) > 0 {
					t.Logf("seed %d: %s", seed, faults[0])
					return
				}
			}
			t.Error("the checks did not find it")
		})
	}
}

// TestSim_Scripts runs the schedules that find bugs without a bug.
func TestSim_Scripts(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(1, 2)}, func(t *testing.T, seed uint64) {
		faults := simulate(t, 3, seed, bugs{}, runConflicts)
		faults = append(faults, simulate(t, 3, seed, bugs{}, runLateTimeouts)...)
		for _, f := range faults {
			t.Error(f)
		}
	})
}
