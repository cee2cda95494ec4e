package replica

import (
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
)

// Followers apply an entry immediately after its commit, also if they received
// it long before. An idle leader sends few messages.
func TestReplica_CommitNotifications(t *testing.T) {
	heavy.OrRace(t)
	t.Run("three nodes", func(t *testing.T) { testCommitNotifications(t, 3, 2, 0) })
	t.Run("five nodes, three of them slow", func(t *testing.T) { testCommitNotifications(t, 5, 1, 15*time.Millisecond) })
}

func testCommitNotifications(t *testing.T, machines, fastFollowers int, slowWrite time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, machines, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.run()
		l := startLoad(s, 0)
		leader := s.leader()
		random := rand.New(rand.NewPCG(1, 2))
		for _, m := range s.machines {
			m.disk.writeDelay.Store(int64(700 * time.Microsecond))
		}
		for _, m := range s.followers()[fastFollowers:] {
			m.disk.writeDelay.Store(int64(slowWrite))
		}

		var longestSend, longestDelay time.Duration
		for range 500 {
			time.Sleep(time.Duration(random.IntN(60_000)) * time.Microsecond)
			start := time.Now()
			if _, err := l.sendThrough(leader, "x"); err != nil {
				t.Fatal(err)
			}
			longestSend = max(longestSend, time.Since(start))

			start = time.Now()
			for _, m := range s.followers()[:fastFollowers] {
				for m.node().replica.Applied() < leader.node().replica.Applied() {
					time.Sleep(100 * time.Microsecond)
				}
			}
			longestDelay = max(longestDelay, time.Since(start))
		}
		if longestSend > 5*time.Millisecond+slowWrite || longestDelay > 2*time.Millisecond {
			t.Errorf("a send took %v, and followers applied it up to %v later", longestSend, longestDelay)
		}

		time.Sleep(time.Second)
		before := leader.node().transport.Load().appends.Load()
		time.Sleep(time.Minute)
		// heartbeats included
		if n := leader.node().transport.Load().appends.Load() - before; n > int64(machines-1)*60*14 {
			t.Errorf("the idle leader sent %d messages in a minute", n)
		} else {
			t.Logf("sends took up to %v, and followers applied them up to %v later; %d messages in a quiet minute", longestSend, longestDelay, n)
		}
	})
}

// Followers write an entry at the same time as the leader, so that a send takes
// as long as one write.
func TestReplica_ParallelWrites(t *testing.T) {
	const write = 10 * time.Millisecond
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.run()
		l := startLoad(s, 0)
		leader := s.leader()
		for _, m := range s.machines {
			m.disk.writeDelay.Store(int64(write))
		}

		for i := range 20 {
			start := time.Now()
			if _, err := l.sendThrough(leader, "x"); err != nil {
				t.Fatal(err)
			}
			// the first one may wait for the entry of a consistency check
			if took := time.Since(start); took > write+write/2 && i > 0 {
				t.Errorf("send %d took %v", i, took)
			}
			time.Sleep(30 * time.Millisecond)
		}
	})
}

// A restarted follower learns the commit index as soon as the leader has
// connected to it again, although there are no new commits.
//
// The shortest downtime is not zero, as that of a real process never is. In fake
// time, the leader could otherwise reconnect to the new process in the instant
// of the crash. No heartbeat would fail, and so nothing would show the restart.
func TestReplica_RestartedFollower(t *testing.T) {
	heavy.Only(t)
	for downtime, limit := range map[time.Duration]time.Duration{
		time.Millisecond:       500 * time.Millisecond,
		150 * time.Millisecond: 400 * time.Millisecond,
		5 * time.Second:        1500 * time.Millisecond,
	} {
		randomized.Run(t, randomized.Seeds{Count: 3}, func(t *testing.T, seed uint64) {
			synctest.Test(t, func(t *testing.T) {
				s := prepareSimulation(t, 3, seed, bugs{})
				s.compareEvery = 24 * time.Hour
				s.run()
				l := startLoad(s, 0)
				leader := s.leader()
				if _, err := l.sendThrough(leader, "x"); err != nil {
					t.Fatal(err)
				}

				for range 5 {
					time.Sleep(10*time.Second + time.Duration(s.rng.IntN(2_000_000))*time.Microsecond)
					m := s.followers()[s.rng.IntN(2)]
					m.crash()
					time.Sleep(downtime)
					m.start()

					start := time.Now()
					for m.node().replica.Applied() < leader.node().replica.Applied() {
						time.Sleep(time.Millisecond)
					}
					if took := time.Since(start); took > limit {
						t.Errorf("after a downtime of %v, the follower applied all entries in %v", downtime, took)
					}
				}
			})
		})
	}
}

// The address of a follower does not change while another change waits for this
// follower to confirm it. The other change succeeds without delay.
func TestReplica_AddressChangeRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.run()
		startLoad(s, 0)
		leader := s.leader()
		followers := s.followers()
		followers[1].stop()
		followers[0].disk.writeDelay.Store(int64(700 * time.Millisecond))

		r := leader.node().replica
		start := time.Now()
		version := serversVersion(t, r)
		first := make(chan error)
		go func() { first <- r.AddNonvoter("new", "new", version) }()
		time.Sleep(100 * time.Millisecond)

		if err := r.AddVoter(followers[0].id, "elsewhere", version); !errors.Is(err, chaterr.ErrNoLeader) {
			t.Errorf("change of the address: got %v, want ErrNoLeader", err)
		}
		if err := <-first; err != nil {
			t.Errorf("first change: %v", err)
		}
		if took := time.Since(start); took > 3*time.Second {
			t.Errorf("both changes took %v", took)
		}
	})
}

// raft changes the address of a follower when it has written the change to its
// log. Until then it receives no response of this follower.
func TestReplica_AddressChangeDelaysResponses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.run()
		startLoad(s, 0)
		leader := s.leader()
		follower := s.followers()[0]
		r := leader.node().replica
		transport := r.raft.Load().replication

		leader.disk.writeDelay.Store(int64(time.Second))
		changed := make(chan error)
		version := serversVersion(t, r)
		go func() { changed <- r.AddVoter(follower.id, "elsewhere", version) }()
		time.Sleep(time.Second / 2) // raft is writing the change

		var received atomic.Bool
		var call sync.WaitGroup
		call.Go(func() {
			header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(leader.id), Addr: []byte(leader.addr)}
			// the follower rejects the old term
			req := &raft.AppendEntriesRequest{RPCHeader: header, Term: 1, PrevLogEntry: 1, PrevLogTerm: 1}
			err := transport.AppendEntries(raft.ServerID(follower.id), raft.ServerAddress(follower.addr), req, new(raft.AppendEntriesResponse))
			received.Store(true)
			if err != nil {
				t.Error(err)
			}
		})
		time.Sleep(100 * time.Millisecond)
		if received.Load() {
			t.Error("a response was received while raft wrote the change")
		}

		leader.disk.writeDelay.Store(0)
		assert.NoError(t, <-changed)
		call.Wait()
	})
}
