package replica

import (
	"context"
	"encoding/base64"
	"math/rand/v2"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/grpc"
	"google.golang.org/grpc/keepalive"

	"example.com/chat/internal/dev/heavy"
)

// shortConnections makes a server end each connection after about nine seconds.
var shortConnections = grpc.KeepaliveParams(keepalive.ServerParameters{MaxConnectionAge: 6 * time.Second, MaxConnectionAgeGrace: 3 * time.Second})

// newTransferSim starts three nodes with the default limits of the log.
func newTransferSim(t *testing.T, prepare func(*simulation)) (*simulation, *clientLoad) {
	s := prepareSimulation(t, 3, 0, bugs{})
	s.compareEvery = time.Hour
	s.configure = func(o *Options) {
		o.SnapshotEntries = 0
		o.TrailingEntries = 0
		o.maxPendingBytes = 64 << 20
	}
	if prepare != nil {
		prepare(s)
	}

	s.run()
	t.Cleanup(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, v := range s.violations {
			t.Error(v)
		}
	})
	return s, startLoad(s, 0)
}

// sendBytes sends messages of 16,000 random bytes, 32 at a time, which fill
// whole log entries. It waits for their results, and returns the first error.
func (l *clientLoad) sendBytes(at *machine, bytes int) (firstErr error) {
	const size, concurrent = 16_000, 32
	random := rand.NewChaCha8([32]byte{})
	data := make([]byte, size*3/4)

	for ; bytes > 0 && firstErr == nil; bytes -= size * concurrent {
		var senders sync.WaitGroup
		var once sync.Once
		for range concurrent {
			_, _ = random.Read(data) // never fails
			text := base64.StdEncoding.EncodeToString(data)
			senders.Go(func() {
				if _, err := l.sendThrough(at, text); err != nil {
					once.Do(func() { firstErr = err })
				}
			})
		}
		senders.Wait()
	}
	return firstErr
}

// leaveBehind stops a follower, and sends messages that it then lacks. With
// snapshot, the follower needs a snapshot.
func leaveBehind(s *simulation, l *clientLoad, bytes int, snapshot bool) (leader, follower *machine) {
	s.t.Helper()
	leader = s.leader()
	follower = s.followers()[0]
	follower.crash()
	time.Sleep(3 * time.Second) // until no message for the follower can contain the new entries
	assert.NoError(s.t, l.sendBytes(leader, bytes))

	if snapshot {
		r := leader.node().replica
		run := r.raft.Load()
		assert.NoError(s.t, run.await(run.Snapshot()))
		newest, _ := leader.node().fsm.Snapshots().Newest()
		assert.NoError(s.t, r.storage.DeleteRange(0, newest.Index-1))
	}
	return leader, follower
}

// awaitCatchUp waits until a follower has applied what the leader has applied
// now.
func awaitCatchUp(t *testing.T, leader, follower *machine, limit time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	defer cancel()
	index := leader.node().replica.Applied()
	for follower.node().replica.Applied() < index {
		time.Sleep(100 * time.Millisecond)
		if ctx.Err() != nil {
			t.Fatalf("after %v, the follower is at entry %d of %d", limit, follower.node().replica.Applied(), index)
		}
	}
}

// A follower catches up in about the time that the bytes need, also if a
// message, a single entry or a snapshot needs longer than any timeout or
// connection.
func TestTransfer_SlowLink(t *testing.T) {
	heavy.OrRace(t)
	for name, tt := range map[string]struct {
		bytes, bitsPerSecond       int
		snapshot, shortConnections bool
	}{
		"entries":                                {heavy.Choose(8<<20, 30<<20), 5_000_000, false, false},
		"one entry needs longer than a timeout":  {512_000, 150_000, false, false},
		"one entry needs several connections":    {512_000, 150_000, false, true},
		"the snapshot needs several connections": {heavy.Choose(4<<20, 30<<20), 1_500_000, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, l := newTransferSim(t, func(s *simulation) {
					if tt.shortConnections {
						s.serverOptions = []grpc.ServerOption{shortConnections}
					}
				})
				leader, follower := leaveBehind(s, l, tt.bytes, tt.snapshot)
				s.net.SetBandwidth(leader.addr, follower.addr, tt.bitsPerSecond)

				follower.start()
				need := time.Duration(tt.bytes) * 8 * time.Second / time.Duration(tt.bitsPerSecond)
				awaitCatchUp(t, leader, follower, need*3/2)
				time.Sleep(2 * time.Second) // until the leader has the response
				if tt.snapshot != (s.installCount() == 1) {
					t.Errorf("%d snapshots were installed", s.installCount())
				}
			})
		})
	}
}

func (s *simulation) installCount() (count int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, n := range s.installs {
		count += n
	}
	return count
}

// A leader keeps its term although its servers end each connection after
// seconds.
func TestTransfer_ShortConnections(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, func(s *simulation) { s.serverOptions = []grpc.ServerOption{shortConnections} })
		leader := s.leader()
		term := leader.node().replica.Term()
		for range heavy.Choose(60, 600) {
			time.Sleep(time.Second)
			if _, err := l.sendThrough(leader, "hi"); err != nil || leader.node().replica.Term() != term {
				t.Fatalf("got %v in term %d, after term %d", err, leader.node().replica.Term(), term)
			}
		}
	})
}

// A leader whose followers need longer for one entry than StallTimeout does not
// step down, because the next leader would start again.
func TestTransfer_SlowQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, nil)
		leader := s.leader()
		followers := s.followers()
		term := leader.node().replica.Term()
		for _, m := range followers {
			s.net.SetBandwidth(leader.addr, m.addr, 400_000)
		}

		_ = l.sendBytes(leader, 1) // the commands outlast ProposeTimeout
		time.Sleep(10 * time.Second)
		if _, err := l.sendThrough(leader, "hi"); err != nil || leader.node().replica.Term() != term {
			t.Errorf("got %v in term %d, after term %d", err, leader.node().replica.Term(), term)
		}
	})
}

// The files of a snapshot that have arrived are not sent again, also if the
// leader has a newer snapshot by then.
func TestTransfer_SnapshotInterrupted(t *testing.T) {
	heavy.OrRace(t)
	for name, interrupt := range map[string]func(s *simulation, leader, follower *machine){
		"the link fails": func(s *simulation, leader, follower *machine) {
			s.net.Cut(leader.addr, follower.addr)
			time.Sleep(30 * time.Second)
			s.net.Reset(leader.addr, follower.addr)
			s.net.HealAll()
		},
		"the follower restarts": func(s *simulation, leader, follower *machine) {
			follower.stop()
			time.Sleep(2 * time.Minute)
			follower.start()
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const bytes = 8 << 20
				s, l := newTransferSim(t, nil)
				leader, follower := leaveBehind(s, l, bytes, true)
				s.net.SetBandwidth(leader.addr, follower.addr, 20_000_000)
				follower.start()
				for s.net.DeliveredBytes(leader.addr, follower.addr) < bytes*3/4 {
					time.Sleep(10 * time.Millisecond)
				}

				r := leader.node().replica
				if _, err := l.sendThrough(leader, "hi"); err != nil {
					t.Fatal(err)
				}
				if err := r.raft.Load().Snapshot().Error(); err != nil {
					t.Fatalf("no newer snapshot: %v", err)
				}

				interrupt(s, leader, follower)
				awaitCatchUp(t, leader, follower, 10*time.Second)
				if n := s.net.DeliveredBytes(leader.addr, follower.addr); n > bytes*3/2 {
					t.Errorf("%d bytes were sent for a snapshot of %d", n, bytes)
				}

				s.converge()
				s.compareStates()
			})
		})
	}
}

// A follower that waits for the rest of a snapshot votes when the leader dies.
func TestTransfer_LeaderDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, nil)
		leader, follower := leaveBehind(s, l, 1<<20, true)
		s.net.SetBandwidth(leader.addr, follower.addr, 1_000_000)
		follower.start()
		time.Sleep(3 * time.Second)

		leader.crash()
		time.Sleep(3 * time.Second)
		if s.leader() == nil {
			t.Error("no leader")
		}
	})
}

// The leader does not keep a longer log for a follower that has died during the
// transfer of a snapshot.
func TestTransfer_FollowerDies(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, nil)
		leader, follower := leaveBehind(s, l, 1, true)
		s.net.SetBandwidth(leader.addr, follower.addr, 400_000)
		follower.start()
		time.Sleep(3 * time.Second)

		follower.crash()
		transport := leader.node().replica.raft.Load().replication
		time.Sleep(time.Minute)
		if !transport.CatchingUp() {
			t.Error("the log does not stay for a minute")
		}

		time.Sleep(90 * time.Second)
		if transport.CatchingUp() {
			t.Error("the log stays for a dead follower")
		}
	})
}

// smallPacketLink drops large packets on the way to a host.
type smallPacketLink struct {
	to       atomic.Value // the address of the host; empty while the link works
	lastDrop atomic.Int64 // in nanoseconds since 1970
}

// smallPacketConn stops for good when its link drops a packet. TCP would try
// again, but up to two minutes later.
type smallPacketConn struct {
	net.Conn
	link  *smallPacketLink
	stuck bool
}

func (c *smallPacketConn) Write(p []byte) (int, error) {
	if !c.stuck && len(p) > 1400 && c.link.to.Load() == c.RemoteAddr().String() {
		c.stuck = true
		c.link.lastDrop.Store(time.Now().UnixNano())
	}
	if c.stuck {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

// If a link passes heartbeats but no entries, each attempt fails after 12 s,
// and the next one has a new connection. So the follower continues soon after
// the link has healed, however long that took.
func TestTransfer_NoProgress(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		const maxAttempt = 14 * time.Second
		link := &smallPacketLink{}
		s, l := newTransferSim(t, func(s *simulation) {
			s.wrapConn = func(c net.Conn) net.Conn { return &smallPacketConn{Conn: c, link: link} }
		})
		leader := s.leader()
		follower := s.followers()[0]

		link.to.Store(follower.addr)
		assert.NoError(t, l.sendBytes(leader, 1))
		for range heavy.Choose(40, 300) {
			time.Sleep(time.Second)
			if d := time.Since(time.Unix(0, link.lastDrop.Load())); d > maxAttempt {
				t.Fatalf("no new attempt for %v", d)
			}
		}

		link.to.Store("")
		awaitCatchUp(t, leader, follower, maxAttempt)
	})
}

// A follower that catches up does not hide that the leader cannot commit with
// the other follower. If that one is down, the leader waits for the transfer.
func TestTransfer_StuckLeader(t *testing.T) {
	heavy.OrRace(t)
	for name, otherIsDown := range map[string]bool{"the other follower receives no entries": false, "the other follower is down": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				link := &smallPacketLink{}
				s, l := newTransferSim(t, func(s *simulation) {
					s.wrapConn = func(c net.Conn) net.Conn { return &smallPacketConn{Conn: c, link: link} }
				})
				other := s.followers()[1]
				leader, follower := leaveBehind(s, l, 1<<20, true)
				s.net.SetBandwidth(leader.addr, follower.addr, 400_000)
				follower.start()
				time.Sleep(3 * time.Second)

				if otherIsDown {
					other.crash()
				} else {
					link.to.Store(other.addr)
				}
				_ = l.sendBytes(leader, 1) // the commands cannot be committed
				time.Sleep(3 * time.Second)
				if gaveWay := leader.node().replica.failedLeadership.Load() != nil; gaveWay == otherIsDown {
					t.Errorf("the leader has stepped down: %v", gaveWay)
				}
			})
		})
	}
}

// The log behind a snapshot stays during the transfer, whatever the number of
// its entries. All limits have their defaults.
func TestTransfer_ManyEntries(t *testing.T) {
	heavy.OnlyFull(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, nil)
		leader, follower := leaveBehind(s, l, 8<<20, true)
		// the snapshot needs more than five minutes
		s.net.SetBandwidth(leader.addr, follower.addr, 200_000)
		follower.start()

		send := func() {
			if _, err := l.sendThrough(leader, "hi"); err != nil {
				t.Fatal(err)
			}
		}
		r := leader.node().replica
		start := time.Now()
		first := r.Applied()
		for r.Applied() < first+80_000 {
			send()
		}
		time.Sleep(61 * time.Second) // raft takes a snapshot, and truncates the log
		if s.installCount() > 0 {
			t.Fatalf("the transfer has ended after less than %v", time.Since(start))
		}

		s.net.SetBandwidth(leader.addr, follower.addr, 50_000_000)
		end := time.Now().Add(time.Minute)
		for follower.node().replica.Applied()+100 < r.Applied() {
			if time.Now().After(end) {
				t.Fatalf("the follower is at entry %d of %d", follower.node().replica.Applied(), r.Applied())
			}
			send()
		}
		if n := s.installCount(); n != 1 {
			t.Errorf("the follower has installed %d snapshots", n)
		}
	})
}

// The leader reports a follower that needs another snapshot, until it has
// caught up.
func TestTransfer_Repeats(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s, l := newTransferSim(t, func(s *simulation) {
			s.configure = func(o *Options) {
				o.TrailingEntries = 1
				o.SnapshotBytes = testLogBytes
			}
		})
		leader, follower := leaveBehind(s, l, 1, true)
		r := leader.node().replica
		leader.node().transport.Load().snapshotDelay.Store(int64(10 * time.Second))

		follower.start()
		for start := time.Now(); s.installCount() == 0; time.Sleep(3 * time.Second) {
			if f := r.Findings(); len(f) > 0 {
				t.Fatalf("the first transfer has the findings %v", f)
			}
			if err := l.sendBytes(leader, 1); err != nil || time.Since(start) > time.Minute {
				t.Fatalf("the first transfer has failed: %v", err)
			}
		}

		time.Sleep(time.Second)
		if f := r.Findings(); len(f) != 1 || f[0].Code != "CATCH_UP_REPEATS" || f[0].Node != follower.id {
			t.Errorf("got %v during the second transfer", f)
		}

		s.converge()
		time.Sleep(3 * time.Second)
		if len(r.Findings()) > 0 {
			t.Errorf("got %v after the follower has caught up", r.Findings())
		}
	})
}
