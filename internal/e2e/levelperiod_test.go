package e2e

import (
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/rpc/chattest"
)

const rollbackPeriod = 72 * time.Hour

// pauseCluster lets time pass while no node runs, which costs no CPU time.
func pauseCluster(c *chattest.Cluster, d time.Duration, running ...*chattest.Node) {
	if running == nil {
		running = c.Nodes
	}
	for _, n := range running {
		n.Stop()
	}
	time.Sleep(d)
	for _, n := range running {
		n.Restart()
	}
	time.Sleep(30 * time.Second)
}

func expectLevel(t *testing.T, c *chattest.Cluster, level uint32) {
	t.Helper()
	assert.Equal(t, level, c.Leader().Status().Level)
}

// expectRise checks the date in the status, and that the level rises then.
func expectRise(t *testing.T, c *chattest.Cluster, want time.Time, pause func(time.Duration)) {
	t.Helper()
	for {
		s := c.Leader().Status()
		assert.Equal(t, uint32(oldLevel), s.Level)
		assert.True(t, s.PendingLevelTime.Sub(want).Abs() < time.Minute, "the status names %v, want %v", s.PendingLevelTime, want)
		if time.Until(want) < 3*time.Minute {
			break
		}
		pause(min(time.Until(want)-3*time.Minute, 20*time.Hour))
	}

	time.Sleep(4 * time.Minute)
	expectLevel(t, c, newLevel)
	assert.Zero(t, c.Leader().Status().PendingLevelTime)
}

// A single node has no leader that could see its older version.
func TestLevelPeriod_RollbackOfOnlyNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 1)
		pause := func(d time.Duration) {
			pauseCluster(c, d)
			must.Do(c.Client("ann").Close()) // an entry, so that no later pause seems longer than a day
		}
		restartAtLevel(c.Nodes[0], newLevel)
		time.Sleep(time.Minute)
		pause(20 * time.Hour)

		restartAtLevel(c.Nodes[0], oldLevel)
		c.WaitStable()
		restartAtLevel(c.Nodes[0], newLevel)
		end := time.Now().Add(rollbackPeriod)
		time.Sleep(time.Minute)

		c.Nodes[0].Kill()
		c.Nodes[0].Restart()
		time.Sleep(time.Minute)
		expectRise(t, c, end, pause)
	})
}

func TestLevelPeriod_WithoutVolume(t *testing.T) {
	withOneProcess(t, func(t *testing.T, p *oneProcess) {
		deploy := func(level uint32, after time.Duration) (start time.Time) {
			must.Do(p.alice.Close()) // or it would retry all day
			p.Stop()
			time.Sleep(after)
			p.Options.Test.Level = level
			p.startEmpty()
			start = time.Now()
			p.alice = p.cluster.Client("alice")
			p.send(1)
			time.Sleep(30 * time.Second)
			return start
		}

		deploy(newLevel, 0)
		deploy(oldLevel, 20*time.Hour)
		end := deploy(newLevel, 0).Add(rollbackPeriod)
		expectRise(t, p.cluster, end, func(d time.Duration) { deploy(newLevel, d) })

		lines := p.logs.FilterMessageSnippet("you can roll back until").All()
		assert.True(t, lines[len(lines)-1].ContextMap()["rises"].(time.Time).Sub(end).Abs() < time.Minute)
		expectNotes(t, p.alice, p.notes...)
	})
}

func TestLevelPeriod_VoterDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := chattest.New(t, 3)
		for _, n := range c.Nodes {
			restartAtLevel(n, newLevel)
			c.WaitStable()
		}
		time.Sleep(time.Minute)

		c.Nodes[2].Stop()
		pauseCluster(c, 2*rollbackPeriod, c.Nodes[:2]...)
		expectLevel(t, c, oldLevel)

		c.Nodes[2].Restart()
		time.Sleep(30 * time.Second)
		expectLevel(t, c, newLevel)
	})
}

func TestLevelPeriod_WrongClock(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct {
		nodes     int
		restarts  bool
		correctIn time.Duration
	}{
		"the only node jumps":      {1, false, 90 * time.Minute},
		"the only node boots late": {1, true, 30 * time.Minute},
		"one of three boots late":  {3, true, 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var offset atomic.Int64
				c := chattest.New(t, tt.nodes, chattest.WithOptions(func(i int, o *chat.Options) {
					if i == 0 {
						o.Test.WallClock = func() time.Time { return time.Now().Add(time.Duration(offset.Load())) }
					}
				}))
				for _, n := range c.Nodes {
					restartAtLevel(n, newLevel)
					c.WaitStable()
				}
				time.Sleep(time.Minute)

				if tt.restarts {
					c.Nodes[0].Stop()
				}
				offset.Store(int64(2 * rollbackPeriod))
				if tt.restarts {
					c.Nodes[0].Restart()
				}
				time.Sleep(tt.correctIn)
				expectLevel(t, c, oldLevel)
			})
		})
	}
}

// TestLevelPeriod_Random rolls servers back and forth, replaces their disks, and
// lets hours pass. The level must not rise within three days after any server has
// run the old version, and nothing else may delay it.
func TestLevelPeriod_Random(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: heavy.Choose(1, 30)}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 0))
			c := chattest.New(t, 3)
			var lastOld time.Time
			deploy := func(level uint32, nodes ...*chattest.Node) {
				for _, n := range nodes {
					lastOld = time.Now()
					restartAtLevel(n, level)
					c.WaitStable()
					time.Sleep(5 * time.Second)
				}
			}
			deploy(newLevel, c.Nodes...)

			for range 6 {
				n := c.Nodes[rng.IntN(3)]
				switch rng.IntN(5) {
				case 0:
					some := slices.Clone(c.Nodes[rng.IntN(3):])
					deploy(oldLevel, some...)
					deploy(newLevel, some...)
				case 1:
					n.Stop()
					n.Wipe()
					n.Restart()
				case 2:
					n.Kill()
					n.Restart()
				default:
					pauseCluster(c, time.Duration(rng.Int64N(int64(10*time.Hour))))
				}
				c.WaitStable()
				time.Sleep(10 * time.Second)
				expectLevel(t, c, oldLevel)
			}
			expectRise(t, c, lastOld.Add(rollbackPeriod), func(d time.Duration) { pauseCluster(c, d) })
		})
	})
}
