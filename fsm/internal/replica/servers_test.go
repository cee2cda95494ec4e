package replica

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// TestMarkRemoved: every node can mark servers, and reads the marks when the
// call returns.
func TestMarkRemoved(t *testing.T) {
	runBeforeRaise(t, func(t *testing.T, s *simulation) {
		s.converge()
		for _, m := range s.machines {
			r := m.node().replica
			now := time.Now()
			assert.NoError(t, r.MarkRemoved(t.Context(), []string{"x/1", "y/1"}, "ann"))
			got := r.RemovedServers()
			if len(got) != 2 ||
				got[0] != (nodeinfo.Removal{ServerID: "x/1", Operator: "ann", Time: got[0].Time}) ||
				got[0].Time.Sub(now).Abs() > time.Second {
				t.Errorf("%s: got %v", m.id, got)
			}

			// one node may have many marks, for different directories
			many := slices.Repeat([]string{"x/1", "y/1"}, state.MaxRemove)
			assert.NoError(t, r.MarkKept(t.Context(), many))
			if got := r.RemovedServers(); len(got) > 0 {
				t.Errorf("%s: after MarkKept: got %v", m.id, got)
			}

			if err := r.MarkRemoved(t.Context(), nil, ""); !errors.Is(err, chaterr.ErrInvalid) {
				t.Errorf("%s: without servers: got %v", m.id, err)
			}
		}
	})
}

// serversVersion returns the version of the current configuration.
func serversVersion(t *testing.T, r *Replica) uint64 {
	t.Helper()
	_, version, err := r.Servers()
	assert.NoError(t, err)
	return version
}

// TestChangeServers_Outdated: a change that was planned from an earlier
// configuration fails and has no effect.
func TestChangeServers_Outdated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.run()
		startLoad(s, 0)
		r := s.leader().node().replica
		other := s.followers()[0].id

		outdated := serversVersion(t, r)
		assert.NoError(t, r.AddNonvoter("new", "new", outdated))
		current := serversVersion(t, r)

		for name, change := range map[string]func() error{
			"AddNonvoter": func() error { return r.AddNonvoter("newer", "newer", outdated) },
			"AddVoter":    func() error { return r.AddVoter("new", "new", outdated) },
			"DemoteVoter": func() error { return r.DemoteVoter(other, outdated) },
			"Remove":      func() error { return r.Remove(other, outdated) },
		} {
			if err := change(); !errors.Is(err, chaterr.ErrNoLeader) || serversVersion(t, r) != current {
				t.Errorf("%s from an earlier configuration: %v", name, err)
			}
		}
	})
}

// TestPropose_Removed: the leader rejects the commands of a server that was
// removed. The server receives no further log entries, and does not wait for
// them.
func TestPropose_Removed(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.run()
		l := startLoad(s, 0)
		leader := s.leader().node().replica
		removed := s.followers()[0]
		assert.NoError(t, leader.Remove(removed.id, serversVersion(t, leader)))

		r := removed.node().replica
		random := rand.New(rand.NewPCG(1, 2))
		start := time.Now()
		for i := 0; r.Leader() != ""; i++ { // until it notices that the leader is unresponsive
			began := time.Now()
			_, err := r.Propose(t.Context(), l.newMessage(newOperationID(random), fmt.Sprint(i)))
			if !errors.Is(err, chaterr.ErrNoLeader) || time.Since(began) > 100*time.Millisecond {
				t.Fatalf("command %d, %v after the removal: %v after %v", i, began.Sub(start), err, time.Since(began))
			}
			if _, err := leader.Propose(t.Context(), l.newMessage(newOperationID(random), fmt.Sprint(i))); err != nil {
				t.Fatal(err)
			}
		}

		if err := r.WaitApplied(t.Context(), leader.Applied()); !errors.Is(err, chaterr.ErrNoLeader) {
			t.Errorf("WaitApplied: %v", err)
		}
	})
}

// TestReplica_LeaderDiesDuringRemoval: of four voters, one loses its vote. The
// leader reaches only that server, and then dies. The other three must elect a
// leader.
func TestReplica_LeaderDiesDuringRemoval(t *testing.T) {
	for name, change := range map[string]func(*Replica, string, uint64) error{
		"Remove":      (*Replica).Remove,
		"DemoteVoter": (*Replica).DemoteVoter,
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := prepareSimulation(t, 4, 0, bugs{})
				s.run()
				startLoad(s, 0) // waits for a leader
				old := s.leader()
				followers := s.followers()
				r := old.node().replica
				version := serversVersion(t, r)

				for _, m := range followers[1:] {
					s.net.Cut(old.addr, m.addr)
				}
				go func() { _ = change(r, followers[0].id, version) }() // cannot be committed
				time.Sleep(100 * time.Millisecond)
				old.kill()

				time.Sleep(10 * time.Second)
				if s.leader() == nil {
					t.Error("three of four voters have no leader")
				}
			})
		})
	}
}

// TestReplica_LearnsOfRemoval: a removed server that is running receives its
// removal at once, although it must wait for the commit.
func TestReplica_LearnsOfRemoval(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 4, 0, bugs{})
		s.run()
		startLoad(s, 0) // waits for a leader
		leader := s.leader().node().replica

		for i, removed := range s.followers()[:2] {
			time.Sleep(time.Second) // raft's next message is then delayed, because it has no news
			assert.NoError(t, leader.Remove(removed.id, serversVersion(t, leader)))
			time.Sleep(100 * time.Millisecond)
			if servers, _, err := removed.node().replica.Servers(); err != nil || len(servers) != 3-i {
				t.Errorf("%s has the servers %v, %v", removed.id, servers, err)
			}
		}
	})
}
