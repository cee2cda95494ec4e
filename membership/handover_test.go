package membership

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"go.uber.org/zap"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

var fourServers = []nodeinfo.Server{
	{ID: "a", ServerID: "a", Voter: true},
	{ID: "b", ServerID: "b", Voter: true},
	{ID: "c", ServerID: "c", Voter: true},
	{ID: "d", ServerID: "d"},
}

// probeFunc responds to the calls of Probe.
type probeFunc struct {
	Peers
	probe func(ctx context.Context, id string) (nodeinfo.Info, error)
}

func (p probeFunc) Probe(ctx context.Context, id, _ string) (nodeinfo.Info, error) {
	return p.probe(ctx, id)
}

// newServerOfFour returns one of fourServers, whose leader is "a".
func newServerOfFour(id string, probe func(context.Context, string) (nodeinfo.Info, error)) *Membership {
	return New(Options{
		Self:         nodeinfo.Info{ID: id, ServerID: id, MaxVoters: 5},
		Raft:         &promotingRaft{fakeServers: fakeServers{servers: fourServers}},
		Peers:        probeFunc{probe: probe},
		Store:        &memoryStore{},
		AddressBook:  NewAddressBook(),
		Logger:       zap.NewNop(),
		StallTimeout: 3 * time.Second,
	})
}

// TestAwaitHandover checks how long a draining node waits, and what it reports.
func TestAwaitHandover(t *testing.T) {
	type responses = map[string]nodeinfo.Info // other servers reject calls
	for name, tt := range map[string]struct {
		self      string
		responses responses
		want      error
		after     time.Duration
	}{
		"it may stop":           {"b", responses{"a": {MayStop: []string{"b"}}}, nil, 0},
		"only another may stop": {"b", responses{"a": {MayStop: []string{"c"}}}, context.DeadlineExceeded, time.Minute},
		"a successor is left":   {"b", responses{"d": {}}, chaterr.ErrNoLeader, 3 * time.Second},
		"all servers stop":      {"b", responses{"c": {Draining: true}, "d": {ReadReplica: true}}, nil, 3 * time.Second},
		"it has no vote":        {"d", responses{"c": {}}, nil, 3 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				m := newServerOfFour(tt.self, func(_ context.Context, id string) (nodeinfo.Info, error) {
					info, responds := tt.responses[id]
					if !responds {
						return info, errLost
					}
					info.ServerID = id
					return info, nil
				})
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()

				start := time.Now()
				m.AnnounceDrain()
				assert.IsError(t, m.AwaitHandover(ctx), tt.want)
				assert.Equal(t, tt.after, time.Since(start))
			})
		})
	}
}

// TestAwaitHandover_SuccessorsGone: a voter that has waited for a successor reports
// its failure, also if the leader ends, or if the next leader lets it stop.
func TestAwaitHandover_SuccessorsGone(t *testing.T) {
	for _, hasLeader := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			start := time.Now()
			m := newServerOfFour("b", func(_ context.Context, id string) (nodeinfo.Info, error) {
				switch {
				case time.Since(start) < time.Minute:
					return nodeinfo.Info{ServerID: id}, nil
				case id == "a" && hasLeader:
					return nodeinfo.Info{ServerID: id, Draining: true, MayStop: []string{"b"}}, nil
				default:
					return nodeinfo.Info{}, errLost
				}
			})

			m.AnnounceDrain()
			assert.IsError(t, m.AwaitHandover(t.Context()), chaterr.ErrNoLeader)
		})
	}
}

// TestFindMayStop checks whether the first server asks the leader, and what the
// leader responds.
func TestFindMayStop(t *testing.T) {
	for cluster, want := range map[string]struct{ asks, mayStop bool }{
		"A!":                {false, true},
		"A! B":              {false, true},
		"A! B C":            {false, true},
		"A! B! C!":          {false, true},
		"a! B":              {false, true},
		"a! B C":            {true, true},
		"A! bf":             {true, true},
		"a! B C D":          {true, true},
		"A! B cx":           {true, true},
		"A! B c!?":          {true, true},
		"A! B C df":         {true, true},
		"A! B! C! dx ex":    {true, true},
		"A! B! C! df ef":    {true, false},
		"A! B! C! d~":       {true, false},
		"A! B! C! d":        {true, true},
		"A! b c":            {true, false},
		"A! B c":            {true, false},
		"A! B c~":           {true, false},
		"A! B c?":           {true, false},
		"A! B! C! d~ e~ f~": {true, false},
	} {
		servers := parseServers(cluster)
		self := nodeinfo.Info{ServerID: servers[0].ServerID}
		assert.Equal(t, want.asks, mustAskLeader(configurationOf(servers), self, nil, 5), "%s asks", cluster)
		assert.Equal(t, want.mayStop, slices.Contains(findMayStop(servers, 5), self.ServerID), "%s may stop", cluster)
	}
}

// TestMustAskLeader_Departing: one of two voters would end the quorum if it stopped
// before its removal, or before its demotion to a read replica.
func TestMustAskLeader_Departing(t *testing.T) {
	servers := configurationOf(parseServers("A B"))
	assert.True(t, mustAskLeader(servers, nodeinfo.Info{ServerID: "A"}, []nodeinfo.Removal{{ServerID: "A"}}, 5))
	assert.True(t, mustAskLeader(servers, nodeinfo.Info{ServerID: "A", ReadReplica: true}, nil, 5))
}

func configurationOf(states []serverState) (servers []nodeinfo.Server) {
	for _, s := range states {
		servers = append(servers, s.Server)
	}
	return servers
}

// TestContactServers_Vanished: a server whose machine has vanished delays the
// leader only once, and the leader still notices its return.
func TestContactServers_Vanished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		returns := time.Now().Add(time.Minute)
		m := newServerOfFour("a", func(ctx context.Context, id string) (nodeinfo.Info, error) {
			if id == "c" && time.Now().Before(returns) {
				<-ctx.Done()
				return nodeinfo.Info{}, ctx.Err()
			}
			time.Sleep(3 * retryWait)
			return nodeinfo.Info{ID: id, ServerID: id}, nil
		})
		m.contactServers(fourServers)

		for m.currentContacts()["c"].unanswered > 0 {
			start := time.Now()
			m.contactServers(fourServers)
			assert.Equal(t, 3*retryWait, time.Since(start))
			assert.True(t, time.Since(returns) < 2*callTimeout)
		}
		assert.True(t, time.Now().After(returns))
	})
}

// leadingRaft is a promotingRaft that has applied some entries.
type leadingRaft struct{ promotingRaft }

func (*leadingRaft) Applied() uint64                    { return 100 }
func (*leadingRaft) Linearizable(context.Context) error { return nil }

// TestReconcileServers_Draining: while a voter drains, the first round of a new
// leader promotes a standby, but only one that has the log.
func TestReconcileServers_Draining(t *testing.T) {
	for applied, want := range map[uint64]string{100: "d", 0: ""} {
		synctest.Test(t, func(t *testing.T) {
			m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
				info := nodeinfo.Info{ID: id, ServerID: id, Applied: 100, Draining: id == "b"}
				if id == "d" {
					info.Applied = applied
				}
				return info, nil
			})
			leader := &leadingRaft{}
			m.options.Raft = leader

			m.reconcileServers(fourServers, 1)
			assert.Equal(t, want, leader.promoted)
		})
	}
}

// TestReconcileServers_SlowStandby: a new leader does not wait for its first call
// to a standby. But it does not let a voter stop because of that.
func TestReconcileServers_SlowStandby(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			if id == "d" {
				time.Sleep(1500 * time.Millisecond)
			}
			return nodeinfo.Info{ID: id, ServerID: id, Applied: 100, Draining: id == "b"}, nil
		})
		defer m.goroutines.Wait()
		leader := &leadingRaft{}
		m.options.Raft = leader

		for start := time.Now(); leader.promoted == ""; time.Sleep(handoverInterval) {
			m.reconcileServers(fourServers, 1)
			assert.NotSliceContains(t, m.mayStop, "b")
			assert.True(t, time.Since(start) < 15*time.Second)
		}
	})
}

// slowRaft is a leadingRaft whose linearizable reads take long.
type slowRaft struct{ leadingRaft }

func (*slowRaft) Linearizable(context.Context) error {
	time.Sleep(returnWait)
	return nil
}

// TestReconcileServers_SlowFirstRound: the first round of a new leader misses the
// response of the standby, and lasts longer than returnWait. The draining voter
// must still wait for that standby.
func TestReconcileServers_SlowFirstRound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			if id == "d" {
				time.Sleep(2 * retryWait)
			}
			return nodeinfo.Info{ID: id, ServerID: id, Applied: 100, Draining: id == "b"}, nil
		})
		defer m.goroutines.Wait()
		leader := &slowRaft{}
		m.options.Raft = leader

		m.reconcileServers(fourServers, 1)
		assert.NotSliceContains(t, m.mayStop, "b")
		m.reconcileServers(fourServers, 1)
		assert.Equal(t, "d", leader.promoted)
	})
}

// TestIsHandingOver_SlowPredecessor: the previous leader may drain, so a new leader
// does not pause for a second while its first call to that server runs.
func TestIsHandingOver_SlowPredecessor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			if id == "b" {
				time.Sleep(2 * retryWait)
			}
			return nodeinfo.Info{ID: id, ServerID: id}, nil
		})
		defer m.goroutines.Wait()
		m.recordReport("b", []nodeinfo.Contact{{ServerID: "c"}})

		m.contactServers(fourServers)
		assert.True(t, m.isHandingOver(fourServers))
		m.goroutines.Wait()
		m.contactServers(fourServers)
		assert.False(t, m.isHandingOver(fourServers))
	})
}

// TestContactServers_FastRounds: the many rounds of a handover do not make a
// server fail sooner.
func TestContactServers_FastRounds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(context.Context, string) (nodeinfo.Info, error) { return nodeinfo.Info{}, errLost })

		start := time.Now()
		for m.contactServers(fourServers); !m.currentContacts()["b"].isDown(); m.contactServers(fourServers) {
			time.Sleep(handoverInterval)
		}
		assert.Equal(t, (silentAfter-1)*updateInterval, time.Since(start))
	})
}

// TestInheritContacts: the word of the previous leader alone makes no voter fail.
func TestInheritContacts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			time.Sleep(time.Second)
			if id == "c" {
				return nodeinfo.Info{}, errLost
			}
			return nodeinfo.Info{ID: id, ServerID: id}, nil
		})
		m.recordReport("x", []nodeinfo.Contact{
			{ServerID: "b", Silence: time.Minute, Unanswered: 20},
			{ServerID: "c", Silence: time.Minute, Unanswered: 20},
		})
		assert.Zero(t, m.inheritContacts(fourServers)["b"].silence(time.Now()))

		m.contactServers(fourServers)
		m.goroutines.Wait()
		m.contactServers(fourServers)
		assert.Zero(t, m.currentContacts()["b"].silence(time.Now()))
		assert.True(t, m.currentContacts()["c"].silence(time.Now()) > time.Minute)
		m.goroutines.Wait()
	})
}

// TestContactServers_NewLeader: without a handover, a new leader waits for a slow
// standby. It would otherwise plan as if that standby had stopped.
func TestContactServers_NewLeader(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newServerOfFour("a", func(_ context.Context, id string) (nodeinfo.Info, error) {
			if id == "d" {
				time.Sleep(time.Second)
			}
			return nodeinfo.Info{ID: id, ServerID: id}, nil
		})

		m.contactServers(fourServers)
		assert.True(t, m.serverStates(fourServers, nil)[3].stays())
	})
}

// TestIsAwaited: a new leader waits for a standby only if each of its predecessors
// has counted on it.
func TestIsAwaited(t *testing.T) {
	standby := nodeinfo.Server{ServerID: "d"}
	with := contact{firstReport: []nodeinfo.Contact{{ServerID: "c"}, {ServerID: "d"}}}
	without := contact{firstReport: []nodeinfo.Contact{{ServerID: "c"}}}

	assert.False(t, isAwaited(standby, map[string]contact{"a": {}, "b": {}}))
	assert.True(t, isAwaited(standby, map[string]contact{"a": with, "b": {}}))
	assert.False(t, isAwaited(standby, map[string]contact{"a": with, "b": without}))
}
