package replica

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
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
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/state"
)

var flips = flag.Int("flips", defaultFlips, "number of bits that TestRot flips")

// TestRot flips one random bit in the files of a stopped node, again and again.
// Large files are chosen more often in half of the cases. The node must detect
// the corruption when it starts or when it reads the corrupt place, or all that
// it returns must be correct. It must not panic.
func TestRot(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: 1}, flipBits)
}

func flipBits(t *testing.T, seed uint64) {
	h := recordHistory(t, heavy.Choose(80, 200), seed)
	r := rand.New(rand.NewPCG(seed, 9))

	found := map[string]int{}
	for range *flips {
		var what, where string
		synctest.Test(t, func(t *testing.T) {
			c := h.finalDisk
			c.fs = h.finalDisk.fs.CrashClone(vfs.CrashCloneCfg{})
			where = c.flipBit(t, r)
			defer func() {
				if t.Failed() {
					t.Errorf("the bit was in %s", where)
				}
			}()
			what = h.checkCorruptNode(t, &c)
		})
		found[what]++
	}

	for _, what := range slices.Sorted(maps.Keys(found)) {
		t.Logf("%5d %s", found[what], what)
	}
}

// flipBit flips a random bit of one file, and returns its place.
func (c *powerLoss) flipBit(t *testing.T, r *rand.Rand) string {
	c.boltImage = bytes.Clone(c.boltImage)
	all := map[string][]byte{boltFile: c.boltImage}
	var walk func(dir string)
	walk = func(dir string) {
		names, err := c.fs.List(dir)
		assert.NoError(t, err)
		for _, name := range names {
			path := c.fs.PathJoin(dir, name)
			info, err := c.fs.Stat(path)
			assert.NoError(t, err)
			if info.IsDir() {
				walk(path)
				continue
			}
			b, err := c.fs.UnsafeGetFileDataBuffer(path)
			assert.NoError(t, err)
			if len(b) > 0 {
				all[path] = b
			}
		}
	}
	walk(dataRoot)

	names := slices.Sorted(maps.Keys(all))
	total := 0
	for _, b := range all {
		total += len(b)
	}
	name := names[r.IntN(len(names))]
	if r.IntN(2) == 0 {
		at := r.IntN(total)
		for _, name = range names {
			at -= len(all[name])
			if at < 0 {
				break
			}
		}
	}

	at := r.IntN(len(all[name]))
	all[name][at] ^= 1 << r.IntN(8)
	return fmt.Sprintf("%s at %d of %d", name, at, len(all[name]))
}

// checkCorruptNode starts a machine and reads all its data. It returns how the
// corruption was detected.
func (h *crashHistory) checkCorruptNode(t *testing.T, c *powerLoss) string {
	s := prepareSimulation(t, 1, 1, bugs{})
	s.compareEvery = 24 * time.Hour
	s.votes = maps.Clone(h.votes)
	m := s.machines[0]
	m.hasCorruption = true
	assert.NoError(t, m.restoreDisk(c))
	m.attachPower(1)

	if err := m.tryStart(); err != nil {
		return "rejected by New"
	}
	defer time.Sleep(time.Minute) // timers of the stopped node expire
	if m.startErr != nil {
		return "rejected by Start"
	}
	defer m.crash()

	n := m.node().replica
	var err error
	for start := time.Now(); n.Err() == nil; time.Sleep(10 * time.Millisecond) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		err = n.Linearizable(ctx)
		cancel()
		if err == nil || time.Since(start) > time.Minute {
			break
		}
	}
	if n.Err() != nil {
		return "a fault at the start"
	}
	if err != nil {
		t.Errorf("the node does not serve reads, and reports no fault: %v", err)
		return ""
	}

	if want := h.lastCommand[len(h.entries)]; n.Applied() != want {
		t.Errorf("the state is at entry %d, want %d", n.Applied(), want)
	}
	if what := h.readLog(t, n); what != "" {
		return what
	}
	if what := h.readSnapshots(t, m); what != "" {
		return what
	}

	m.stop()
	if sum, err := hashState(m.fs); err != nil {
		return "found when the state is read"
	} else if sum != h.stateHashes[h.lastCommand[len(h.entries)]] {
		t.Error("the state has changed")
	}
	return "harmless"
}

// returns calls f on a new goroutine. It reports false if f has ended the
// goroutine, as package raftlog does after a fault.
func returns(f func()) (ok bool) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		f()
		ok = true
	}()
	<-done
	return ok
}

// readLog compares all log entries.
func (h *crashHistory) readLog(t *testing.T, n *Replica) string {
	ok := returns(func() {
		first, _ := n.storage.FirstIndex()
		last, _ := n.storage.LastIndex()
		if last < uint64(len(h.entries)) {
			t.Errorf("the log ends at entry %d, want %d", last, len(h.entries))
		}

		for i := first; i <= last; i++ {
			var l raft.Log
			if err := n.storage.GetLog(i, &l); err != nil {
				t.Errorf("entry %d: %v", i, err)
				return
			}
			if want := h.entries[i]; want != nil && (l.Term != want.Term || l.Type != want.Type || !bytes.Equal(l.Data, want.Data)) {
				t.Errorf("entry %d has changed", i)
			}
		}
	})
	if !ok {
		return "a fault when the log is read"
	}
	return ""
}

// readSnapshots installs each snapshot on another node, and compares the
// states.
func (h *crashHistory) readSnapshots(t *testing.T, m *machine) string {
	from := m.node().fsm
	all, err := from.Snapshots().List()
	if err != nil || len(all) == 0 {
		t.Errorf("snapshots %v, %v", all, err)
	}

	for _, meta := range all {
		on := newMemFS(t)
		to, err := store.Open(store.Options{
			Dir:     dataRoot,
			FS:      memdisk.WithSlashes(on),
			Logger:  zap.NewNop(),
			Publish: func([]state.Event) {},
			Skipped: func() {},
			Fault:   func(error) {},
		})
		assert.NoError(t, err)

		for range 3 { // raft tries again
			if err = installSnapshot(from, to, meta); err == nil || from.Err() != nil {
				break
			}
		}
		if from.Err() != nil {
			_ = to.Close()
			return "a fault when a snapshot is sent"
		}
		if err != nil {
			t.Errorf("a snapshot cannot be installed, and its node reports no fault: %v", err)
		}

		applied := to.Applied()
		if err := to.Close(); err != nil {
			t.Error(err)
		}
		if sum, err := hashStateIn(on, dataRoot); err != nil || sum != h.stateHashes[applied] {
			t.Errorf("the snapshot of entry %d has a different state: %v", meta.Index, err)
		}
	}
	return ""
}

// installSnapshot sends a snapshot to another node, as raft does.
func installSnapshot(from, to *store.FSM, meta *raft.SnapshotMeta) error {
	_, stream, err := from.Snapshots().Open(meta.ID)
	if err != nil {
		return err
	}
	defer func() { _ = stream.Close() }()

	sink, err := to.Snapshots().Create(1, meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex, nil)
	if err != nil {
		return err
	}
	if _, err := io.Copy(sink, io.LimitReader(stream, meta.Size)); err != nil {
		_ = sink.Cancel()
		return err
	}
	if err := sink.Close(); err != nil {
		return err
	}

	return to.InstallNewestSnapshot()
}
