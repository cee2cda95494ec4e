package replica

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"
	"go.uber.org/zap/zapcore"
	"go.uber.org/zap/zaptest/observer"

	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
)

// TestReplica_Hangs checks that a hanging write is reported after DiskTimeout,
// whichever file it belongs to, and only while it lasts. The node does not fail,
// and can be closed during the next such write.
func TestReplica_Hangs(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct {
		part string // of the file's name
		do   func(m *machine)
	}{
		"the state":        {".sst", func(m *machine) { m.node().replica.raft.Load().Snapshot() }},
		"the state's list": {"MANIFEST", func(m *machine) { m.node().replica.raft.Load().Snapshot() }},
		"a snapshot":       {"/snapshots/", func(m *machine) { m.node().replica.raft.Load().Snapshot() }},
		"node.json":        {"node.json", func(m *machine) { go func() { _ = m.node().dir.Promise("7.a") }() }},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := prepareSimulation(t, 3, 0, bugs{})
				for i, m := range s.machines {
					m.attachPower(uint64(i))
				}
				s.run()
				l := startLoad(s, 0)
				m := s.leader()
				if _, err := l.sendThrough(m, "before"); err != nil {
					t.Fatal(err)
				}

				// A view that ends during the stall holds a mutex, and fake time stands
				// still while another goroutine waits for one. So all views end before.
				n := m.node()
				n.services.Close()
				hang := func() (unblock func()) {
					time.Sleep(2 * time.Second)
					unblock = m.power.blockWrites(tt.part)
					tt.do(m)
					return unblock
				}

				unblock := hang()
				defer unblock()
				must.Eventually(t, "the node reports the stall", func() bool { return n.replica.DiskStall() != nil })
				assert.Contains(t, n.replica.DiskFindings()[0].Text, tt.part)
				if id := n.dir.Cluster().ID; id != "sim" { // Cluster does not wait for the disk
					t.Errorf("got %q", id)
				}

				time.Sleep(15 * time.Second)
				assert.True(t, n.replica.LeaderlessFor() >= 15*time.Second, "the node would accept ended sessions forever")
				unblock()
				must.Eventually(t, "the node works again", func() bool {
					_, err := l.sendThrough(m, "after")
					return err == nil && n.replica.DiskStall() == nil
				})

				unblock = hang()
				synctest.Wait()
				_ = n.replica.GuardShutdown(n.replica.Close) // returns an error about the hanging write
				unblock()
				m.crash()
				for _, f := range s.violations {
					t.Error(f)
				}
			})
		})
	}
}

// TestReplica_LeaderLogHangs checks that a leader whose log hangs gives way
// after StallTimeout, however long DiskTimeout is, and even if its logger hangs.
func TestReplica_LeaderLogHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.configure = func(o *Options) {
			o.StallTimeout = 3 * time.Second
			o.DiskTimeout = time.Hour
			core, _ := observer.New(zap.ErrorLevel)
			o.Logger = zap.New(core, zap.Hooks(func(e zapcore.Entry) error {
				if strings.HasSuffix(e.Message, "stepping down") {
					time.Sleep(10 * time.Second)
				}
				return nil
			}))
		}
		s.run()
		l := startLoad(s, 0)
		old := s.leader()

		old.disk.writeDelay.Store(int64(20 * time.Second))
		defer old.disk.writeDelay.Store(0)
		start := time.Now()
		go func() { _, _ = l.sendThrough(old, "hangs") }()
		must.Eventually(t, "another leads", func() bool {
			return slices.ContainsFunc(s.machines, func(m *machine) bool { return m != old && m.node().replica.Leading() })
		})
		if d := time.Since(start); d > 5*time.Second || !old.node().replica.HasFailedAsLeader() {
			t.Errorf("another node leads after %v; the old leader sends its clients away: %v", d, old.node().replica.HasFailedAsLeader())
		}
	})
}

// TestReplica_LeaderApplyHangs checks that a leader gives way if it commits an
// entry, but does not finish applying it. An overload is no excuse for that.
func TestReplica_LeaderApplyHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.configure = func(o *Options) { o.StallTimeout = 3 * time.Second }
		s.subscribe = func(r *Replica) { r.WatchOverload(func() bool { return true }) }
		s.run()
		l := startLoad(s, 0)
		old := s.leader()

		old.applyDelay.Store(int64(10 * time.Second))
		go func() { _, _ = l.sendThrough(old, "hangs") }()
		time.Sleep(7 * time.Second)
		if leader := s.leader(); leader == nil || leader == old {
			t.Error("no other node leads")
		}

		time.Sleep(5 * time.Second)
		if _, err := l.sendThrough(old, "after"); err != nil {
			t.Error(err)
		}
	})
}
