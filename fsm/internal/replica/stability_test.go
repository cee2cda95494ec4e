package replica

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"example.com/chat/internal/dev/heavy"
)

// diskLatency is how long the writes of a disk take. If interval is not 0,
// every interval-th write takes longest.
type diskLatency struct {
	usual, longest time.Duration
	interval       int64
}

func (l diskLatency) String() string {
	if l.interval == 0 {
		return fmt.Sprint(l.usual)
	}
	return fmt.Sprintf("%v, every %dth %v", l.usual, l.interval, l.longest)
}

// TestStability checks that disks that are slow, or stall for longer than the
// leader's lease, cause no new term and no failed proposal. The disks are those
// of one follower, of both, or of all three nodes.
func TestStability(t *testing.T) {
	heavy.OrRace(t)
	const ms = time.Millisecond
	for _, d := range []diskLatency{{usual: 5 * ms}, {usual: 50 * ms}, {usual: 200 * ms}, {5 * ms, 1300 * ms, 50}} {
		for slow := 1; slow <= 3; slow++ {
			t.Run(fmt.Sprintf("%v/%d of 3", d, slow), func(t *testing.T) {
				runSimulation(t, func(s *simulation, l *clientLoad) {
					leader := s.leader()
					term := leader.node().replica.Term()
					for i, m := range append(s.followers(), leader) {
						if i < slow {
							m.disk.latency.Store(&d)
						}
					}

					took, failed := l.sendSteadily(10*time.Second*time.Duration(min(*scale, 40))/40, 200)
					for _, m := range s.machines {
						m.disk.latency.Store(nil)
					}

					lost := s.leader().node().replica.Term() - term
					t.Logf("lost terms %d, failed %d of %d, median %v, 99%% %v, longest %v",
						lost, failed, failed+len(took), percentile(took, 50), percentile(took, 99), percentile(took, 100))
					if lost != 0 || failed != 0 {
						t.Errorf("lost %d terms, %d proposals failed", lost, failed)
					}
				})
			})
		}
	}
}

func percentile(took []time.Duration, percent int) time.Duration {
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[(len(took)-1)*percent/100].Round(time.Millisecond)
}

// sendSteadily sends messages at a steady rate to all nodes in turn. It returns
// how long the successful ones took.
func (l *clientLoad) sendSteadily(d time.Duration, perSecond int) (took []time.Duration, failed int) {
	var mu sync.Mutex
	var all sync.WaitGroup
	n := 0
	for start := time.Now(); time.Since(start) < d; time.Sleep(10 * time.Millisecond) {
		for range perSecond / 100 {
			m := l.sim.machines[n%len(l.sim.machines)]
			text := fmt.Sprint("steady ", n)
			n++
			all.Go(func() {
				begin := time.Now()
				_, err := l.sendThrough(m, text)

				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					failed++
				} else {
					took = append(took, time.Since(begin))
				}
			})
		}
	}

	all.Wait()
	return took, failed
}
