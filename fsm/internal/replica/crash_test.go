package replica

import (
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/memdisk"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

var cuts = flag.Int("cuts", defaultCuts, "TestPower_EveryWrite checks every n-th power loss")

// crashHistory is what one machine has done, with what a power loss at each
// place would have left.
type crashHistory struct {
	cuts        []powerLoss
	finalDisk   powerLoss // after the node was closed
	entries     map[uint64]*raft.Log
	votes       map[castVote]bool
	stateHashes map[uint64][32]byte // by index of their last command
	lastCommand []uint64            // by index of an entry, the last command up to it
	formation   uint64              // index of the command that gives the cluster its ID; others can precede it
}

// recordHistory runs a machine that executes commands, takes snapshots,
// shortens its log, and restarts once.
func recordHistory(t *testing.T, commands int, seed uint64) *crashHistory {
	h := &crashHistory{}
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 1, seed, bugs{})
		s.compareEvery = 24 * time.Hour
		m := s.machines[0]
		p := m.attachPower(seed)
		p.recordAll = true
		s.run()
		l := startLoad(s, 0)

		r := rand.New(rand.NewPCG(seed, 7))
		for i := range commands {
			l.propose(r, newOperationID(r), &state.SendMessage{Target: state.ToRoom(l.room), Text: fmt.Sprint("message ", i)})
			p.recordAcknowledged(m.node().replica.Applied())
			if i%20 == 19 {
				go m.node().replica.raft.Load().Snapshot() // while the next commands are executed
			}
			if i == commands/2 {
				m.stop()
				m.start()
			}
		}
		m.stop()

		h.cuts = p.cuts
		h.entries = p.entries
		h.votes = s.votes
		all := vfs.CrashCloneCfg{UnsyncedDataPercent: 100, RNG: p.rng}
		h.finalDisk = powerLoss{
			fs:           m.fs.CrashClone(all),
			boltImage:    p.boltImage,
			contents:     p.contents,
			nextContents: p.contents,
			acknowledged: p.acknowledged,
		}
	})
	h.computeStates(t)
	return h
}

// computeStates applies the log entry by entry, and computes the hash of each
// state.
func (h *crashHistory) computeStates(t *testing.T) {
	h.stateHashes = map[uint64][32]byte{}
	h.lastCommand = make([]uint64, len(h.entries)+1)
	on := newMemFS(t)
	for i := uint64(0); i <= uint64(len(h.entries)); i++ {
		f, err := store.Open(store.Options{
			Dir:     dataRoot,
			FS:      memdisk.WithSlashes(on),
			Logger:  zap.NewNop(),
			Publish: func([]state.Event) {},
			Skipped: func() {},
			Fault:   func(err error) { t.Error(err) },
		})
		assert.NoError(t, err)
		if i > 0 && h.entries[i].Type == raft.LogCommand {
			f.Apply(h.entries[i])
		}
		h.lastCommand[i] = f.Applied()
		if h.formation == 0 && f.ClusterID() != "" {
			h.formation = i
		}
		assert.NoError(t, f.Close())

		sum, err := hashStateIn(on, dataRoot)
		assert.NoError(t, err)
		h.stateHashes[h.lastCommand[i]] = sum
	}
}

// TestPower_EveryWrite simulates a power loss at every write and every fsync of
// any file. The node must start again. Its log must contain all that was
// written, and may contain what was being written. It must have every
// acknowledged command, and its state must be that of its log.
func TestPower_EveryWrite(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 1}, cutPowerAtEveryWrite)
}

func cutPowerAtEveryWrite(t *testing.T, seed uint64) {
	h := recordHistory(t, heavy.Choose(80, 200), seed)
	t.Logf("%d places for a power loss", len(h.cuts))
	for i := int(seed % uint64(*cuts)); i < len(h.cuts); i += *cuts {
		synctest.Test(t, func(t *testing.T) { h.checkRestart(t, &h.cuts[i]) })
	}
}

// checkRestart starts a machine with the files that a power loss has left.
func (h *crashHistory) checkRestart(t *testing.T, c *powerLoss) {
	defer func() {
		if t.Failed() {
			t.Errorf("place of the power loss: %s", c.place)
		}
	}()

	s := prepareSimulation(t, 1, 1, bugs{})
	s.compareEvery = 24 * time.Hour
	s.votes = maps.Clone(h.votes)
	m := s.machines[0]
	assert.NoError(t, m.restoreDisk(c))
	p := m.attachPower(1)

	s.run()
	if !sameContents(p.initialContents, c.contents) && !sameContents(p.initialContents, c.nextContents) {
		t.Errorf("the log contains %+v, want %+v or %+v", p.initialContents, c.contents, c.nextContents)
	}

	s.converge()
	if err := m.node().replica.Err(); err != nil {
		t.Error(err)
	}
	applied := m.node().replica.Applied()
	m.stop()
	for _, violation := range s.violations {
		t.Error(violation)
	}

	want := h.lastCommand[p.initialContents.last]
	if want < h.formation { // the cluster was not formed yet, so the node forms it again
		return
	}
	if applied != want || applied < c.acknowledged {
		t.Errorf("the state is at entry %d, want %d; up to %d was acknowledged", applied, want, c.acknowledged)
	}
	if sum, err := hashState(m.fs); err != nil || sum != h.stateHashes[want] {
		t.Errorf("the state is not that of the log: %v", err)
	}
}

func sameContents(a, b logContents) bool {
	return a.first == b.first && a.last == b.last && maps.Equal(a.values, b.values)
}

// TestPower_Cluster simulates power losses on the machines of a cluster in
// turn, while clients send. Every machine must start again. All must have every
// acknowledged message once, and equal states.
func TestPower_Cluster(t *testing.T) {
	randomized.Run(t, randomized.Seeds{Count: 1}, func(t *testing.T, seed uint64) {
		synctest.Test(t, func(t *testing.T) { testClusterPowerLosses(t, seed) })
	})
}

func testClusterPowerLosses(t *testing.T, seed uint64) {
	s := prepareSimulation(t, 3, seed, bugs{})
	r := rand.New(rand.NewPCG(seed, 8))
	for i, m := range s.machines {
		m.attachPower(uint64(i))
	}
	s.run()
	l := startLoad(s, 3)

	for i := 0; i < heavy.Choose(12, 60) && !s.hasViolations(); i++ {
		m := s.machines[i%3]
		m.power.cutAfter(1 + r.IntN(60))
		for start := time.Now(); m.power.powerLoss() == nil && time.Since(start) < time.Minute; {
			time.Sleep(10 * time.Millisecond)
			if n := m.node(); r.IntN(20) == 0 && n.replica.Err() == nil {
				n.replica.raft.Load().Snapshot()
			}
		}
		c := m.power.powerLoss()
		if c == nil {
			t.Fatalf("%s does not write", m.id)
		}

		m.crash()
		assert.NoError(t, m.restoreDisk(c))
		m.attachPower(uint64(i + 3))
		m.start()
		must.Eventually(t, "there is a leader after "+c.place, func() bool { return s.leader() != nil })
	}

	l.stopAndCheck()
	if !s.hasViolations() {
		s.compareStates()
	}
	for _, violation := range s.violations {
		t.Error(violation)
	}
	t.Logf("%d messages were acknowledged", len(l.acknowledgedSeqs))
}
