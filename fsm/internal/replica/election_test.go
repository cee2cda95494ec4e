package replica

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/dev/simnet"
)

// roundTrips are those within a data center, a continent and the world.
var roundTrips = []time.Duration{400 * time.Microsecond, 80 * time.Millisecond, 250 * time.Millisecond}

// runWithRoundTrip calls f with a stable cluster whose disks take 2 ms.
func runWithRoundTrip(t *testing.T, seed uint64, nodes int, roundTrip time.Duration, f func(*simulation, *clientLoad)) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, nodes, seed, bugs{})
		s.net = simnet.New(roundTrip / 2)
		for _, m := range s.machines {
			m.disk.latency.Store(&diskLatency{usual: 2 * time.Millisecond})
		}
		s.run()

		f(s, startLoad(s, 0))
		assert.Zero(t, s.violations)
	})
}

// awaitStableLeader waits for a random moment at which all nodes follow one
// leader.
func (s *simulation) awaitStableLeader() *machine {
	s.converge()
	time.Sleep(3*time.Second + time.Duration(s.rng.IntN(1000))*time.Millisecond)
	for s.leader() == nil {
		time.Sleep(time.Millisecond)
	}
	return s.leader()
}

// TestFailover measures how long it takes, after the leader was killed or cut
// off, until another node acknowledges a message that was sent afterwards. Only
// a silent leader costs the timeout, and one election is usually enough.
func TestFailover(t *testing.T) {
	heavy.OrRace(t)
	seed := randomized.Rand(t).Uint64()
	faults := map[string]struct {
		fail     func(*machine)
		noticeIn time.Duration
	}{
		"killed":  {(*machine).kill, 0},
		"cut off": {(*machine).isolate, time.Second},
	}

	for _, nodes := range heavy.Choose([]int{3}, []int{3, 5}) {
		for _, roundTrip := range roundTrips {
			for name, fault := range faults {
				t.Run(fmt.Sprintf("%d nodes/%v/%s", nodes, roundTrip, name), func(t *testing.T) {
					var elected, acked []time.Duration
					var terms uint64
					runWithRoundTrip(t, seed, nodes, roundTrip, func(s *simulation, l *clientLoad) {
						// With long round trips, about one failover in 25 splits the vote,
						// sometimes repeatedly. That must not decide the average.
						for range max(*scale/2, 20) {
							old := s.awaitStableLeader()
							term := old.node().replica.Term()
							e, a := s.measureFailover(l, old, fault.fail)
							elected = append(elected, e)
							acked = append(acked, a)
							old.crash()
							terms += s.leader().node().replica.Term() - term
						}
					})

					t.Logf("%d failovers, %d terms: elected after %v, %v; acknowledged after %v, %v (median, longest)",
						len(acked), terms, percentile(elected, 50), percentile(elected, 100),
						percentile(acked, 50), percentile(acked, 100))
					assert.True(t, percentile(acked, 50) <= fault.noticeIn+150*time.Millisecond+10*roundTrip)
					assert.True(t, int(terms) <= len(acked)*3/2)
				})
			}
		}
	}
}

// TestFailover_SlowDisks: the vote is not split while the first candidate still
// writes its term and its own vote.
func TestFailover_SlowDisks(t *testing.T) {
	heavy.OrRace(t)
	seed := randomized.Rand(t).Uint64()
	runWithRoundTrip(t, seed, 3, roundTrips[0], func(s *simulation, _ *clientLoad) {
		setLatency := func(d time.Duration) {
			for _, m := range s.machines {
				m.disk.latency.Store(&diskLatency{usual: d})
			}
		}

		for range 8 {
			old := s.awaitStableLeader()
			others := s.followers()
			setLatency(280 * time.Millisecond)
			old.kill()
			time.Sleep(750 * time.Millisecond) // before raft's own timers

			isCandidate := func(m *machine) bool { return m.node().replica.raft.Load().isInState(raft.Candidate) }
			assert.False(s.t, isCandidate(others[0]) && isCandidate(others[1]))
			setLatency(0)
			old.crash()
		}
	})
}

// TestOnVoteWrite: a subscriber learns how long the term and the vote of an
// election have taken.
func TestOnVoteWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const latency = 100 * time.Millisecond
		var slowWrites atomic.Int64
		s := prepareSimulation(t, 3, 0, bugs{})
		s.subscribe = func(r *Replica) {
			r.OnVoteWrite(func(took time.Duration) {
				if took >= latency {
					slowWrites.Add(1)
				}
			})
		}
		s.run()

		old := s.awaitStableLeader()
		for _, m := range s.followers() {
			m.disk.latency.Store(&diskLatency{usual: latency})
		}
		old.kill()
		time.Sleep(5 * time.Second)
		assert.True(t, slowWrites.Load() >= 4, "want a term and a vote on both voters")
	})
}

// TestFailover_Reset: a reset of all connections deposes nobody. With the
// longest round trip it may, because a new connection takes the whole timeout.
func TestFailover_Reset(t *testing.T) {
	heavy.OrRace(t)
	seed := randomized.Rand(t).Uint64()
	for _, roundTrip := range roundTrips[:2] {
		t.Run(roundTrip.String(), func(t *testing.T) {
			runWithRoundTrip(t, seed, 3, roundTrip, func(s *simulation, l *clientLoad) {
				term := s.awaitStableLeader().node().replica.Term()
				for range max(*scale/2, 9) {
					l.sendSteadily(100*time.Millisecond, 100)
					time.Sleep(time.Duration(s.rng.IntN(1000)) * time.Millisecond)
					for i, a := range s.machines {
						for _, b := range s.machines[:i] {
							s.net.Reset(a.addr, b.addr)
						}
					}
					time.Sleep(3 * time.Second)
				}
				assert.Equal(s.t, term, s.awaitStableLeader().node().replica.Term())
			})
		})
	}
}

// kill ends a node as kill -9 does: its connections are reset.
func (m *machine) kill() {
	for _, o := range m.sim.machines {
		m.sim.net.Reject(m.addr, o.addr)
		m.sim.net.Reset(m.addr, o.addr)
	}
}

// isolate cuts a node off. Its connections do not break.
func (m *machine) isolate() {
	for _, o := range m.sim.machines {
		m.sim.net.Cut(m.addr, o.addr)
	}
}

// measureFailover makes the leader fail under load. It returns how long it
// takes until there is another leader, and until that has acknowledged a
// message.
func (s *simulation) measureFailover(l *clientLoad, old *machine, fail func(*machine)) (elected, acked time.Duration) {
	others := slices.DeleteFunc(slices.Clone(s.machines), func(m *machine) bool { return m == old })
	var work sync.WaitGroup
	defer work.Wait()

	var failedAt, acknowledgedAt atomic.Int64
	for i := range 8 {
		work.Go(func() {
			for n := 0; acknowledgedAt.Load() == 0; n++ {
				begin := time.Now()
				ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
				command := l.newMessage(nil, fmt.Sprint("failover ", begin.UnixNano(), i, n))
				_, err := others[i%len(others)].node().replica.Propose(ctx, command)
				cancel()
				if f := failedAt.Load(); err == nil && f != 0 && begin.UnixNano() >= f {
					acknowledgedAt.CompareAndSwap(0, time.Now().UnixNano())
				}
				time.Sleep(5 * time.Millisecond)
			}
		})
	}

	time.Sleep(50 * time.Millisecond)
	start := time.Now()
	fail(old)
	failedAt.Store(start.UnixNano())

	for elected == 0 {
		time.Sleep(time.Millisecond)
		for _, m := range others {
			if m.node().replica.Leading() {
				elected = time.Since(start)
			}
		}
	}
	for acknowledgedAt.Load() == 0 {
		time.Sleep(time.Millisecond)
	}
	return elected, time.Unix(0, acknowledgedAt.Load()).Sub(start)
}
