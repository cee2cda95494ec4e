package rafttest

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/simnet"
)

// schedule decides on the commands and the faults of one seed. Each seed has
// its own mix, because a fault that occurs all the time hides the others
// (Groce et al., Swarm Testing, 2012).
type schedule struct {
	*cluster
	rng      *rand.Rand
	commands int // number of proposed commands

	// These are shares of the steps of the schedule.
	faultRate, snapshotRate, largeRate float64
}

func newSchedule(seed uint64) *schedule {
	r := rand.New(rand.NewPCG(seed, 0))
	c := newCluster(seed, shape{
		voters:       pick(r, 3, 3, 5),
		nonvoters:    pick(r, 0, 0, 1),
		reconfigures: pick(r, false, true),
		trailingLogs: pick[uint64](r, 0, 1, 5, 30),
	})

	c.locked(func() {
		c.rates = rates{
			slow:        pick(r, 0, .01, .03, .1),
			lost:        pick(r, 0, 0, .01, .1),
			repeated:    pick(r, 0, .05),
			held:        pick(r, 0, .5, 1),
			badSnapshot: pick(r, 0, .3),
		}
	})

	return &schedule{
		cluster:      c,
		rng:          r,
		faultRate:    pick(r, .02, .04, .08),
		snapshotRate: pick(r, 0, .03, .15),
		largeRate:    pick(r, 0, 0, .3),
	}
}

func pick[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// disturb proposes commands for 20 seconds, between bursts of faults.
func (s *schedule) disturb() {
	faults := []func(){
		s.partition, s.partition, s.partition, s.cutOneWay, s.stallDisk, s.stallDisk, s.crash, s.transferLeadership,
		s.reportLeaderGone, s.reportLeaderGone,
	}
	if s.reconfigures {
		faults = append(faults, s.reconfigure, s.reconfigure, s.reconfigure)
	}

	for time.Since(s.start) < 20*time.Second {
		s.step(simnet.LogUniform(s.rng, 500*time.Microsecond, 500*time.Millisecond))
		if s.rng.Float64() < s.faultRate {
			for range 1 + s.rng.IntN(6) {
				pick(s.rng, faults...)()
			}
		}
	}
}

// padding makes an entry so large that the transport splits messages.
var padding = make([]byte, 400<<10)

// step proposes a command, waits, and does what package replica would do.
func (s *schedule) step(pause time.Duration) {
	s.commands++
	entry := raft.Log{Data: []byte(strconv.Itoa(s.commands))}
	if s.rng.Float64() < s.largeRate {
		entry.Extensions = padding
	}
	s.onLeaders(func(n *node) { n.raft.ApplyLog(entry, time.Second) })
	time.Sleep(pause)
	synctest.Wait()

	for _, n := range s.nodes {
		n.checkIndexes()
		if n.wantsRestart.Load() {
			s.restart(n.id)
		}
		if s.rng.Float64() < s.snapshotRate {
			go n.raft.Snapshot()
		}
		if s.rng.Float64() < s.snapshotRate/4 {
			go func() { _ = n.storage.DeleteOld(0) }() // the disk returns no errors
		}
	}
}

// onLeaders starts f for each node that believes that it leads.
func (s *schedule) onLeaders(f func(*node)) {
	for _, n := range s.nodes {
		if n.raft.State() == raft.Leader {
			go f(n)
		}
	}
}

func (s *schedule) randomNode() int { return s.rng.IntN(len(s.nodes)) }

func (s *schedule) faultDuration() time.Duration {
	return simnet.LogUniform(s.rng, 200*time.Millisecond, 8*time.Second)
}

// partition divides the nodes into any two groups. The links heal one by one.
func (s *schedule) partition() {
	sides := s.rng.IntN(1 << len(s.nodes))
	for a := range s.nodes {
		for b := range a {
			d := s.faultDuration()
			if sides>>a&1 != sides>>b&1 {
				s.cut(a, b, d)
				s.cut(b, a, d)
			}
		}
	}
}

func (s *schedule) cutOneWay() { s.cut(s.randomNode(), s.randomNode(), s.faultDuration()) }

func (s *schedule) stallDisk() {
	id := s.randomNode()
	d := s.faultDuration()
	s.locked(func() {
		s.trace("the disk of %d stalls for %v", id, d)
		s.nodes[id].disk.stalledUntil = time.Now().Add(d)
	})
}

func (s *schedule) crash() { s.restart(s.randomNode()) }

// reportLeaderGone tells some nodes that their leader is gone, which is usually
// false.
func (s *schedule) reportLeaderGone() {
	for _, n := range s.nodes {
		if s.rng.IntN(4) > 0 {
			s.locked(func() { s.trace("%d takes its leader for gone", n.id) })
			n.transport.LeaderGone(n.raft.CurrentTerm())
		}
	}
}

func (s *schedule) transferLeadership() { s.onLeaders(func(n *node) { n.raft.LeadershipTransfer() }) }

// reconfigure adds, promotes, demotes or removes a server. As in package
// membership, a leader does not change its own role.
func (s *schedule) reconfigure() {
	id := s.randomNode()
	change := s.rng.IntN(6)
	s.onLeaders(func(n *node) {
		v := server(id)
		switch {
		case n.id == id:
		case change == 0:
			n.raft.RemoveServer(v.ID, 0, time.Second)
		case change == 1:
			n.raft.DemoteVoter(v.ID, 0, time.Second)
		case change == 2:
			n.raft.AddNonvoter(v.ID, v.Address, 0, time.Second)
		default:
			n.raft.AddVoter(v.ID, v.Address, 0, time.Second)
		}
	})
}

// awaitRecovery ends the faults, and expects that all servers of a leader apply
// a new command.
func (s *schedule) awaitRecovery() {
	s.locked(func() { s.rates = rates{} })
	s.snapshotRate = 0 // a new snapshot could rescue a follower that is stuck

	before := s.commands
	isBehind := func(v raft.Server) bool { return s.node(v.ID).fsm.current().Command <= before }
	for range 120 {
		s.step(time.Second)
		for _, n := range s.nodes {
			if n.raft.State() == raft.Leader && !slices.ContainsFunc(n.servers(), isBehind) {
				return
			}
		}
		s.onLeaders(func(n *node) { // see endStuckTransfer in package replica
			if errors.Is(n.raft.Barrier(time.Second).Error(), raft.ErrLeadershipTransferInProgress) {
				n.wantsRestart.Store(true)
			}
		})
	}

	s.locked(func() {
		for _, n := range s.nodes {
			s.trace("%d is %v in term %d, has applied %d of %d entries, and has the servers %v",
				n.id, n.raft.State(), n.raft.CurrentTerm(), n.raft.AppliedIndex(), n.raft.LastIndex(), n.servers())
		}
		s.violate("Recovery", "two minutes after the last fault, a server has applied no new command")
	})
}
