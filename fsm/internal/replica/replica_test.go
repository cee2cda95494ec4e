package replica

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"github.com/hashicorp/raft"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/must"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
)

// runSimulation runs f on three nodes with a room, without other load.
func runSimulation(t *testing.T, f func(s *simulation, l *clientLoad)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := newSimulation(t, 3, 0, bugs{})
		f(s, startLoad(s, 0))
		for _, fault := range s.violations {
			t.Error(fault)
		}
	})
}

// sendThrough sends one message through one node.
func (l *clientLoad) sendThrough(m *machine, text string) (*state.Result, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	return m.node().replica.Propose(ctx, l.newMessage(nil, text))
}

func (s *simulation) followers() (f []*machine) {
	for _, m := range s.machines {
		if m != s.leader() {
			f = append(f, m)
		}
	}
	return f
}

// TestReplica_Disk checks that a node whose disk fails stops serving
// and reports why, whether it is the leader or a follower. The others continue,
// and so does the process. The node can be started again.
func TestReplica_Disk(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct {
		breakDisk func(*simDisk)
		leader    bool
		errorText string
		within    time.Duration
	}{
		"a leader's write fails":   {func(d *simDisk) { d.failingWrite.Store(1) }, true, "input/output error", 3 * time.Second},
		"a follower's write fails": {func(d *simDisk) { d.failingWrite.Store(1) }, false, "input/output error", 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, func(s *simulation, l *clientLoad) {
				faulty := s.leader()
				if !tt.leader {
					faulty = s.followers()[0]
				}
				healthy := s.followers()[1]

				tt.breakDisk(faulty.disk)
				start := time.Now()
				_, _ = l.sendThrough(healthy, "first") // the outcome may be unknown
				for {
					if _, err := l.sendThrough(healthy, "next"); err == nil {
						break
					}
					time.Sleep(10 * time.Millisecond)
				}
				if took := time.Since(start); took > tt.within {
					t.Errorf("the next acknowledgement came after %v", took)
				}

				<-faulty.node().replica.Done()
				if err := faulty.node().replica.Err(); !errors.Is(err, chaterr.ErrFault) || !strings.Contains(err.Error(), tt.errorText) {
					t.Errorf("got %v", err)
				}
				if _, err := l.sendThrough(faulty, "no"); !errors.Is(err, chaterr.ErrFault) {
					t.Errorf("the failed node returned %v", err)
				}
				if err := faulty.node().replica.Linearizable(context.Background()); !errors.Is(err, chaterr.ErrFault) {
					t.Errorf("the failed node returned %v", err)
				}

				s.converge()
			})
		})
	}
}

// TestBootstrap checks that nodes form a cluster whether they learn of it
// before or after their start. If the disk of one node fails at any of the
// first writes, the node reports it.
func TestBootstrap(t *testing.T) {
	heavy.OrRace(t)
	for _, adoptLater := range []bool{false, true} {
		for writes := range int64(8) {
			t.Run(fmt.Sprint(adoptLater, writes), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := prepareSimulation(t, 3, 0, bugs{})
					s.adoptLater = adoptLater
					faulty := s.machines[0]
					faulty.disk.failingWrite.Store(writes) // 0 if none fails
					s.run()

					err := faulty.startErr
					for _, m := range s.machines {
						if n := m.node(); n != nil && adoptLater {
							assert.NoError(t, n.dir.Adopt(s.cluster()))
							e := n.replica.Bootstrap()
							if m == faulty {
								err = errors.Join(err, e)
							} else if e != nil {
								t.Error(e)
							}
						}
					}
					if err != nil && !errors.Is(err, errDiskFault) {
						t.Error(err)
					}

					startLoad(s, 0) // waits for a leader
				})
			})
		}
	}
}

// TestReplica_Vote checks that a node fails if it cannot write a vote or a
// term. Raft itself panics then (setCurrentTerm in raft.go), which would end
// the process.
func TestReplica_Vote(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		leader := s.leader()
		for _, m := range s.followers() {
			m.disk.failingWrite.Store(1)
		}

		leader.crash()
		for start := time.Now(); ; time.Sleep(time.Millisecond) {
			failed := 0
			for _, m := range s.machines {
				if n := m.node(); n != nil && n.replica.Err() != nil {
					failed++
				}
			}
			if failed > 0 {
				break
			}
			if time.Since(start) > time.Minute {
				t.Fatal("no node has tried to write a vote")
			}
		}

		s.converge()
		if _, err := l.sendThrough(s.machines[0], "on"); err != nil {
			t.Error(err)
		}
	})
}

// TestReplica_CorruptEntry checks that a log entry that has changed on disk is
// neither applied nor sent to other nodes.
func TestReplica_CorruptEntry(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		for range 5 {
			if _, err := l.sendThrough(s.machines[0], "text"); err != nil {
				t.Fatal(err)
			}
		}
		s.converge()

		m := s.followers()[0]
		m.crash()
		index, err := m.disk.LastIndex()
		assert.NoError(t, err)
		var e raft.Log
		for e.Type != raft.LogCommand || len(e.Data) == 0 {
			assert.NoError(t, m.disk.GetLog(index, &e))
			index--
		}

		e.Data = append([]byte{}, e.Data...)
		e.Data[len(e.Data)-1] ^= 1
		assert.NoError(t, m.disk.InmemStore.StoreLog(&e))

		m.start()
		if m.node() != nil || !errors.Is(m.startErr, chaterr.ErrCorrupt) || !strings.Contains(m.startErr.Error(), fmt.Sprint("entry ", e.Index)) {
			t.Errorf("got %v", m.startErr)
		}
	})
}

// TestReplica_Isolated checks that a leader without a connection to the others
// acknowledges no message and no linearizable read, while the others continue.
func TestReplica_Isolated(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		old := s.leader()
		for _, m := range s.followers() {
			s.net.Cut(old.addr, m.addr)
		}

		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := old.node().replica.Linearizable(ctx); err == nil {
			t.Error("a read was linearizable")
		}
		if _, err := l.sendThrough(old, "lost"); err == nil {
			t.Error("a message was acknowledged")
		}

		time.Sleep(2 * time.Second) // the others elect a leader
		for _, m := range s.machines {
			if m != old {
				if _, err := l.sendThrough(m, "on"); err != nil {
					t.Errorf("%s: %v", m.id, err)
				}
			}
		}
	})
}

// TestReplica_LeaderVanishes checks that a follower continues as soon as there
// is a new leader, even if it has sent as many batches as it may, and requests
// for an index, to an old leader that vanished without closing its connections.
func TestReplica_LeaderVanishes(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		old := s.leader()
		follower := s.followers()[0]
		if _, err := l.sendThrough(follower, "connects"); err != nil {
			t.Fatal(err)
		}

		for _, m := range s.followers() {
			s.net.Cut(old.addr, m.addr)
		}
		start := time.Now()
		var work sync.WaitGroup
		for i := range 3 * maxBatchesInFlight {
			work.Go(func() {
				_, _ = l.sendThrough(follower, fmt.Sprint("lost ", i)) // the outcome may be unknown
			})
			work.Go(func() {
				if err := follower.node().replica.Linearizable(context.Background()); err != nil && !errors.Is(err, chaterr.ErrNoLeader) {
					t.Errorf("read: got %v", err)
				}
			})
			time.Sleep(time.Millisecond)
		}
		work.Wait()

		for {
			if _, err := l.sendThrough(follower, "on"); err == nil {
				break
			}
			time.Sleep(10 * time.Millisecond)
		}
		if took := time.Since(start); took > 2*time.Second {
			t.Errorf("the follower continued after %v", took)
		}
	})
}

// TestProgressMonitor_Slow checks which patterns of late writes, one a second,
// make a leader give way.
func TestProgressMonitor_Slow(t *testing.T) {
	for name, tt := range map[string]struct {
		pattern string // L is a late write, and t one in time
		want    bool
	}{
		"all are late":     {strings.Repeat("L", 31), true},
		"most are late":    {strings.Repeat("LLLt", 9), true},
		"a quiet chat":     {strings.Repeat("L"+strings.Repeat(" ", 60), 3), true},
		"not long enough":  {strings.Repeat("L", 29), false},
		"a few are late":   {strings.Repeat("Lttt", 50), false},
		"two are late":     {"L" + strings.Repeat(" ", 60) + "L", false},
		"the fault passes": {strings.Repeat("L", 20) + strings.Repeat("t ", 30), false},
	} {
		monitor := &progressMonitor{raft: &fakeProgress{state: raft.Leader}}
		now := time.Now()
		var writes writeCounts
		got := false
		for _, write := range tt.pattern {
			switch write {
			case 'L':
				writes.late++
			case 't':
				writes.inTime++
			}
			now = now.Add(time.Second)
			if monitor.slowFor(now, writes) > 0 {
				got = true
			}
		}
		assert.Equal(t, tt.want, got, name)
	}
}

// TestProgressMonitor_Overload: if the work of a leader makes any disk slow,
// the leadership moves more and more seldom.
func TestProgressMonitor_Overload(t *testing.T) {
	var monitors [3]progressMonitor
	var writes [3]writeCounts
	term := 1
	lastHour := 0

	start := time.Now()
	for elapsed := time.Duration(0); elapsed < 3*time.Hour; elapsed += time.Second {
		for i := range monitors {
			r := &fakeProgress{state: raft.Follower, term: uint64(term)}
			if term%3 == i {
				r.state = raft.Leader
				writes[i].late++
			}
			monitors[i].raft = r
			monitors[i].stuckFor(start.Add(elapsed), 0, false)
			if monitors[i].slowFor(start.Add(elapsed), writes[i]) == 0 {
				continue
			}

			term++
			if elapsed > 2*time.Hour {
				lastHour++
			}
		}
	}

	assert.True(t, lastHour >= 1 && lastHour <= 4, "%d new leaders in the last hour", lastHour)
}

// A leader without CPU time may be stuck for longer, but not forever.
func TestProgressMonitor_LacksCPU(t *testing.T) {
	const timeout = 3 * time.Second
	monitor := &progressMonitor{timeout: timeout, raft: &fakeProgress{state: raft.Leader, term: 1}}
	start := time.Now()

	now := start
	for monitor.stuckFor(now, 0, true) == 0 {
		now = now.Add(wait.CheckInterval)
		monitor.recordOverload(now, wait.CheckInterval)
	}
	assert.Equal(t, overloadPatience*timeout, now.Sub(start))
}

// TestProgressMonitor checks that a leader that commits nothing is detected,
// but not an idle one.
func TestProgressMonitor(t *testing.T) {
	r := &fakeProgress{state: raft.Leader, term: 1, last: 10, commit: 10}
	monitor := &progressMonitor{timeout: 10 * time.Second, raft: r}
	now := time.Now()
	writing := false
	isStuck := func(after time.Duration) bool {
		now = now.Add(after)
		return monitor.stuckFor(now, 0, writing) > 0
	}

	for _, tt := range []struct {
		what   string
		change func()
		after  time.Duration
		want   bool
	}{
		{"no entry waits", func() {}, time.Hour, false},
		{"an entry waits", func() { r.last++ }, time.Second, false},
		{"it waits longer than the timeout", func() {}, 10 * time.Second, true},
		{"it was reported", func() {}, time.Second, false},
		{"the timeout has doubled", func() {}, 10 * time.Second, false},
		{"it waits for that time, too", func() {}, 10 * time.Second, true},
		{"it was committed", func() { r.commit++ }, time.Hour, false},
		{"the disk hangs, much later", func() { writing = true }, 10 * time.Second, true},
		{"a follower", func() {
			r.state = raft.Follower
			r.last++
		}, time.Hour, false},
		{"it leads again, and the disk hangs", func() { r.state = raft.Leader }, 10 * time.Second, true},
		{"another node leads", func() {
			r.state = raft.Follower
			r.term++
		}, time.Second, false},
		{"that node keeps its term", func() {}, stableTerm, false},
		{"the timeout is short again", func() { r.state = raft.Leader }, 10 * time.Second, true},
		{"a new term", func() {
			r.state = raft.Leader
			r.term++
		}, time.Hour, false},
	} {
		tt.change()
		if got := isStuck(tt.after); got != tt.want {
			t.Errorf("%s: got %v", tt.what, got)
		}
	}
}

// A leader whose process was paused has the rest of its timeout afterwards.
func TestProgressMonitor_Pause(t *testing.T) {
	r := &fakeProgress{state: raft.Leader, term: 1, last: 11, commit: 10}
	monitor := &progressMonitor{timeout: 3 * time.Second, raft: r}
	now := time.Now()

	var stuck []bool
	for _, after := range []time.Duration{time.Second, time.Minute, time.Second, time.Second} {
		now = now.Add(after)
		monitor.recordCheck(now, time.Second)
		stuck = append(stuck, monitor.stuckFor(now, 0, false) > 0)
	}
	assert.Equal(t, []bool{false, false, false, true}, stuck)

	var writes writeCounts
	for _, after := range []time.Duration{time.Second, time.Second, time.Minute} {
		now = now.Add(after)
		writes.late++
		monitor.recordCheck(now, time.Second)
		assert.Zero(t, monitor.slowFor(now, writes), "the pause counts as the time of a slow disk")
	}
}

// TestReplica_StuckTransfer checks that a leader soon accepts writes again
// after a leadership transfer that hangs.
func TestReplica_StuckTransfer(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		old := s.leader()
		target := s.followers()[0]
		hang := make(chan struct{})
		old.node().transport.Load().blockTimeoutNow.Store(&hang)

		run := old.node().replica.raft.Load()
		if err := run.LeadershipTransferToServer(raft.ServerID(target.id), raft.ServerAddress(target.addr)).Error(); err == nil {
			t.Error("the transfer did not hang")
		} else {
			t.Log(err)
		}

		start := time.Now()
		must.Eventually(t, "a message is taken", func() bool {
			_, err := l.sendThrough(old, "on")
			return err == nil
		})
		if d := time.Since(start); d > 5*time.Second || old.node().replica.raft.Load() == run {
			t.Errorf("after %v", d)
		}
		close(hang)
	})
}

// TestReplica_TransferToLaggingVoter: attempts to transfer the leadership to a
// voter that receives no entries block no write, and leak no goroutine of raft.
func TestReplica_TransferToLaggingVoter(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		leader := s.leader()
		target := s.followers()[0]
		target.isolate()
		time.Sleep(5 * time.Second)
		must.Get(l.sendThrough(leader, "before"))

		for range 2 {
			result := make(chan error, 1)
			go func() { result <- leader.node().replica.TransferLeadership(s.t.Context(), target.id) }()
			time.Sleep(100 * time.Millisecond)

			assert.NoError(s.t, leader.node().replica.raft.Load().Barrier(0).Error())
			assert.IsError(s.t, <-result, chaterr.ErrUnknownOutcome)
		}
	})
}

type fakeProgress struct {
	state              raft.RaftState
	term, last, commit uint64
}

func (l *fakeProgress) State() raft.RaftState { return l.state }
func (l *fakeProgress) CurrentTerm() uint64   { return l.term }
func (l *fakeProgress) LastIndex() uint64     { return l.last }
func (l *fakeProgress) CommitIndex() uint64   { return l.commit }

// TestLeaderlessFor isolates a node for ten seconds.
func TestLeaderlessFor(t *testing.T) {
	runSimulation(t, func(s *simulation, _ *clientLoad) {
		m := s.machines[0]
		m.isolate()
		time.Sleep(10 * time.Second)
		if d := m.node().replica.LeaderlessFor(); d < 8*time.Second || d > 10*time.Second {
			t.Errorf("an isolated node has had no leader for %v", d)
		}

		s.converge()
		if d := m.node().replica.LeaderlessFor(); d != 0 {
			t.Errorf("with a leader: %v", d)
		}
	})
}

// otherClocks are Peers whose wall clocks are ahead.
type otherClocks struct {
	Peers
	ahead *atomic.Int64
}

func (o otherClocks) Probe(context.Context, string, string) (nodeinfo.Info, error) {
	return nodeinfo.Info{Clock: time.Now().Add(time.Duration(o.ahead.Load()))}, nil
}

// TestConfirmClock: the time of log entries follows most of the other clocks,
// also when these are corrected.
func TestConfirmClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var ahead atomic.Int64
		ahead.Store(int64(time.Hour))
		s := prepareSimulation(t, 3, 0, bugs{})
		s.configure = func(o *Options) { o.Peers = otherClocks{o.Peers, &ahead} }
		s.run()
		l := startLoad(s, 0)

		check := func(want time.Duration) {
			t.Helper()
			s.converge()
			leader := s.leader()
			if _, err := leader.node().replica.Propose(t.Context(), l.newMessage(nil, fmt.Sprint(want))); err != nil {
				t.Error(err)
			}
			_, entries := leader.node().replica.Clock()
			if got := time.Until(entries); got < want-time.Second || got > want+time.Second {
				t.Errorf("the clock is %v ahead, want %v", got, want)
			}
		}

		check(time.Hour)

		ahead.Store(0)
		time.Sleep(time.Minute + time.Second)
		check(0)
	})
}
