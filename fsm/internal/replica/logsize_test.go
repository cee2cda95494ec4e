package replica

import (
	"encoding/base64"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/dev/heavy"
)

const (
	testLogBytes     = 256 << 10 // limit of the log in the tests of this file
	testMessageBytes = 4000
)

// newLimitedSim starts a cluster whose logs are limited by their size only.
func newLimitedSim(t *testing.T, machines int) (*simulation, *clientLoad) {
	s := prepareSimulation(t, machines, 0, bugs{})
	s.configure = func(o *Options) {
		o.SnapshotEntries = 1 << 20
		o.TrailingEntries = 0
		o.SnapshotBytes = testLogBytes
		o.TrailingBytes = testLogBytes
	}
	s.run()
	return s, startLoad(s, 0)
}

// sendLarge sends n messages of testMessageBytes, twenty a second. Their text
// cannot be compressed.
func (l *clientLoad) sendLarge(at *machine, n int) {
	l.sim.t.Helper()
	random := rand.NewChaCha8([32]byte{})
	data := make([]byte, testMessageBytes*3/4)
	for range n {
		_, _ = random.Read(data) // never fails
		if _, err := l.sendThrough(at, base64.StdEncoding.EncodeToString(data)); err != nil {
			l.sim.t.Fatal(err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// logBytes returns the approximate size of the log on a machine's disk.
func (m *machine) logBytes() uint64 {
	first, _ := m.disk.FirstIndex()
	last, _ := m.disk.LastIndex()
	return (last - first) * testMessageBytes
}

// The size of the log is limited on every node, also if a large number of
// entries may stay. A follower that needs deleted entries receives a snapshot.
func TestReplica_LogBytes(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newLimitedSim(t, 3)
		leader := s.leader()
		follower := s.followers()[0]
		follower.crash()
		l.sendLarge(leader, 300)
		s.converge()
		time.Sleep(5 * time.Second)

		for _, m := range s.machines {
			if n := m.logBytes(); n > 5*testLogBytes/2 { // the log grows until the next snapshot
				t.Errorf("the log of %s has %d bytes", m.id, n)
			}
			last, _ := m.disk.LastIndex()
			if newest, ok := m.node().fsm.Snapshots().Newest(); !ok || newest.Index+3*testLogBytes/testMessageBytes < last {
				t.Errorf("the newest snapshot of %s is %+v, and the last entry %d", m.id, newest, last)
			}
		}
		for _, f := range s.violations {
			t.Error(f)
		}
	})
}

// The log is short while all followers keep up. A follower that was away finds
// more entries, and needs no snapshot. So does one that responds to heartbeats
// and lacks only a few large entries, as on a slow link during an import.
func TestReplica_LogForAbsentFollower(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newLimitedSim(t, 3)
		leader := s.leader()
		follower := s.followers()[0]
		sendAndTruncate := func() {
			l.sendLarge(leader, testLogBytes*3/4/testMessageBytes)
			assert.NoError(t, leader.node().replica.Snapshot())
		}

		sendAndTruncate()
		if leader.logBytes() > testLogBytes/2 {
			t.Errorf("the log has %d bytes while all followers respond", leader.logBytes())
		}

		slow := raft.ServerID(follower.id)
		leader.node().transport.Load().unreachable.Store(&slow)
		sendAndTruncate()
		leader.node().transport.Load().unreachable.Store(nil)
		s.converge()
		if s.installCount() > 0 {
			t.Error("the follower has needed a snapshot although it has responded")
		}

		follower.stop()
		sendAndTruncate()
		follower.start()
		s.converge()
		if s.installCount() > 0 {
			t.Error("the follower has needed a snapshot after a restart")
		}
	})
}

// The entries that a node has at its start count for the limit. Otherwise the
// log of a node that often restarts would grow without end.
func TestReplica_LogBytesAfterRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 1, 0, bugs{})
		m := s.machines[0]
		m.faultyDisk = newFaultyDisk() // has no fault, but keeps the log in files
		s.configure = func(o *Options) { o.TrailingEntries = 0 }
		s.run()
		startLoad(s, 0).sendLarge(m, 10)

		m.stop()
		m.start()
		if n := m.node().replica.logLimit.size.BytesAfter(0); n < 10*testMessageBytes {
			t.Errorf("the log counts as %d bytes", n)
		}
	})
}

// While a follower installs a snapshot, the log behind the snapshot stays, so
// that the follower needs no other one. Then the log is truncated again.
func TestReplica_LogBehindSnapshot(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newLimitedSim(t, 3)
		leader := s.leader()
		follower := s.followers()[0]
		follower.crash()
		l.sendLarge(leader, 300)

		leader.node().transport.Load().snapshotDelay.Store(int64(9 * time.Second))
		follower.start()
		l.sendLarge(leader, 3*testLogBytes/testMessageBytes) // takes 10 s
		if n := leader.logBytes(); n < 3*testLogBytes {
			t.Errorf("the log has only %d bytes while a follower installs a snapshot", n)
		}

		s.converge()
		s.mu.Lock()
		for i, n := range s.installs {
			if i.node != follower.id || len(s.installs) > 1 || n > 1 {
				t.Errorf("%s received the snapshot of entry %d %d times", i.node, i.entry.index, n)
			}
		}
		if len(s.installs) == 0 {
			t.Error("no follower received a snapshot")
		}
		s.mu.Unlock()

		l.sendLarge(leader, 2*testLogBytes/testMessageBytes)
		if n := leader.logBytes(); n > 5*testLogBytes/2 {
			t.Errorf("the log has %d bytes after the follower has caught up", n)
		}
		for _, f := range s.violations {
			t.Error(f)
		}
	})
}

// Followers receive a snapshot with little log behind it, also if two followers
// need one at the same time.
func TestReplica_RecentSnapshot(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newLimitedSim(t, 5)
		leader := s.leader()
		restarted := s.followers()[:2]
		bytesBehindSnapshot := func() uint64 {
			newest, _ := leader.node().fsm.Snapshots().Newest()
			last, _ := leader.disk.LastIndex()
			return (last - newest.Index) * testMessageBytes
		}

		for _, m := range restarted {
			m.crash()
		}
		l.sendLarge(leader, 300)
		for bytesBehindSnapshot() < testLogBytes/2 {
			l.sendLarge(leader, 1)
		}

		for _, m := range restarted {
			m.start()
		}
		last, _ := leader.disk.LastIndex()
		s.converge()

		s.mu.Lock()
		defer s.mu.Unlock()
		for i := range s.installs {
			if i.entry.index < last-testLogBytes/oldSnapshotDivisor/testMessageBytes {
				t.Errorf("a follower received the snapshot of entry %d, and the last entry was %d", i.entry.index, last)
			}
		}
		if len(s.installs) != len(restarted) {
			t.Errorf("snapshots received: %v", s.installs)
		}
		for _, f := range s.violations {
			t.Error(f)
		}
	})
}

// Entries stay for the backup until it releases them, or until they are too
// large. A quiet node frees their space without further entries.
func TestReplica_Hold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const testLogBytes = testLogBytes / 16
		const perLimit = testLogBytes / testMessageBytes
		var held atomic.Uint64
		s := prepareSimulation(t, 1, 0, bugs{})
		s.configure = func(o *Options) {
			o.TrailingEntries = 0
			o.SnapshotBytes = testLogBytes
			o.TrailingBytes = testLogBytes
			o.HoldBytes = 8 * testLogBytes
		}
		s.subscribe = func(r *Replica) { r.RetainLog(func() (uint64, bool) { return held.Load(), true }) }

		s.run()
		l := startLoad(s, 0)
		m := s.machines[0]
		firstEntry := func() uint64 {
			time.Sleep(time.Second)
			first, _ := m.disk.FirstIndex()
			return first
		}

		held.Store(m.node().replica.Applied())
		l.sendLarge(m, 6*perLimit)
		if firstEntry() != held.Load() {
			t.Errorf("the log begins with entry %d, want %d", firstEntry(), held.Load())
		}

		held.Store(m.node().replica.Applied())
		if firstEntry() < held.Load()-perLimit {
			t.Errorf("the log begins with entry %d after the release up to entry %d", firstEntry(), held.Load())
		}

		l.sendLarge(m, 10*perLimit)
		if firstEntry() <= held.Load() {
			t.Errorf("the log keeps %d bytes for the backup", m.logBytes())
		}
	})
}
