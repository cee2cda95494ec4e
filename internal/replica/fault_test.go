package replica

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/dev/heavy"
)

var seeds = flag.Int("seeds", defaultSeeds, "number of random schedules of TestSim")

// runRandomFaults is a random schedule of all kinds of faults.
func runRandomFaults(s *simulation, l *clientLoad) {
	const duration = 15 * time.Second
	r := rand.New(rand.NewPCG(s.seed, 2))
	pickMachine := func() *machine {
		if l := s.leader(); l != nil && r.IntN(3) == 0 {
			return l
		}
		return s.machines[r.IntN(len(s.machines))]
	}
	for start := time.Now(); time.Since(start) < duration && !s.hasViolations(); {
		time.Sleep(time.Duration(50+r.IntN(1000)) * time.Millisecond)
		m := pickMachine()
		switch r.IntN(16) {
		case 0, 1: // isolate a machine
			for _, o := range s.machines {
				if o != m {
					s.net.Cut(m.addr, o.addr)
				}
			}
		case 2: // a machine can send, but not receive
			for _, o := range s.machines {
				if o != m {
					s.net.CutOneWay(o.addr, m.addr)
				}
			}
		case 3, 4, 5:
			s.net.HealAll()
		case 6, 7:
			if m.node() != nil {
				m.crash()
			} else {
				m.start()
			}
		case 8:
			for _, o := range s.machines {
				if o.node() == nil {
					o.start()
				}
			}
		case 9:
			m.disk.writeDelay.Store(int64(r.IntN(2)) * int64(time.Duration(r.IntN(500))*time.Millisecond))
		case 10:
			m.disk.failingWrite.Store(int64(1 + r.IntN(20)))
		case 12:
			s.createConflict(m, l, r)
		case 13: // an election during which disks fail
			if m.node() != nil {
				m.crash()
			}
			for _, o := range s.machines {
				o.disk.failingWrite.Store(int64(1 + r.IntN(4)))
			}
		case 14, 15:
			s.sendLateTimeoutNow(m, s.leader(), l)
		case 11:
			if n := m.node(); n != nil {
				ctx, cancel := context.WithTimeout(context.Background(), time.Second)
				_ = n.replica.TransferLeadership(ctx, "") // fails if there is no other voter
				cancel()
			}
		}
		for _, m := range s.machines {
			if n := m.node(); n != nil && n.replica.Err() != nil {
				m.crash()
			}
		}
	}
}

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
	l, id := leader.node(), raft.ServerID(leader.id)
	if l == nil {
		return
	}
	newTransport, oldTransport := n.transport.Load(), l.transport.Load()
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
	// The leader still repeats its first message to m, which would replace the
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
		faults, reads = s.violations, l.readCount
		t.Logf("seed %d: %d terms, %d acknowledged, %d reads", seed, len(s.leaders), len(l.acknowledgedSeqs), l.readCount)
		s.mu.Unlock()
		if len(l.acknowledgedSeqs) == 0 {
			t.Error("nothing was acknowledged")
		}
	})
	return faults, reads
}

// TestSim runs random schedules of partitions, crashes, slow and failing disks
// and leadership transfers on three and five nodes, while clients send and
// read. Each term must have one leader, and each index and term one entry. All
// nodes must publish the same events. They must have every acknowledged message
// once, no read may be stale, and the states must be equal at the end.
func TestSim(t *testing.T) {
	for seed := range uint64(*seeds) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			for _, f := range simulate(t, 3+2*int(seed%2), seed, bugs{}, runRandomFaults) {
				t.Error(f)
			}
		})
	}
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
	heavy.Only(t) // it tests the tests
	for name, tt := range map[string]struct {
		bugs   bugs
		nodes  int
		script func(*simulation, *clientLoad)
	}{
		"acknowledged before commit":   {bugs{acknowledgeUnknown: true}, 3, runRandomFaults},
		"retry as a new operation":     {bugs{retryAsNewOperation: true}, 3, runRandomFaults},
		"reads without the leader":     {bugs{staleReads: true}, 3, runRandomFaults},
		"read before own commit":       {bugs{skipTermCheck: true}, 3, runDepositions},
		"answers from before the read": {bugs{reuseOldTerms: true}, 3, runDepositions},
		"answers of non-voters":        {bugs{countNonvoters: true}, 5, runDepositions},
		"heartbeats on a fast path":    {bugs{heartbeatFastPath: true}, 3, runLateTimeouts},
		"ignored snapshots":            {bugs{ignoreSnapshots: true}, 3, runConflicts},
		"votes in two writes":          {bugs{splitVotes: true}, 3, runRandomFaults},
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
	for seed := range heavy.Choose[uint64](1, 2) {
		for _, f := range append(simulate(t, 3, seed, bugs{}, runConflicts), simulate(t, 3, seed, bugs{}, runLateTimeouts)...) {
			t.Errorf("seed %d: %s", seed, f)
		}
	}
}
