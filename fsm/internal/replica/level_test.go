package replica

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/randomized"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// nextLevel is the feature level of the next version, and nextLevelCommand is a
// command that needs this level.
const nextLevel = state.CurrentLevel + 1

var nextLevelCommand = state.AddTestCommand()

// runBeforeRaise runs f on three nodes of the next version, whose cluster is
// still at level 1. The leader finds a server that lacks the next level.
func runBeforeRaise(t *testing.T, f func(t *testing.T, s *simulation)) {
	t.Helper()
	runUpgraded(t, 0, new(atomic.Bool), f)
}

// runUpgraded is like runBeforeRaise. While supported is true, the leader finds
// that all servers support the next level.
func runUpgraded(t *testing.T, seed uint64, supported *atomic.Bool, f func(t *testing.T, s *simulation)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, seed, bugs{})
		s.maxLevel = nextLevel
		s.subscribe = func(r *Replica) {
			r.OnLevelNeeded(func(ctx context.Context, level uint32) error {
				if !supported.Load() {
					return chaterr.ErrUpgradeNeeded
				}
				return r.RaiseLevel(ctx, level)
			})
		}
		s.run()
		for _, m := range s.machines {
			for !m.node().replica.Formed() {
				time.Sleep(10 * time.Millisecond)
			}
			if level := m.node().replica.Level(); level != 1 {
				t.Fatalf("%s starts at level %d", m.id, level)
			}
		}

		f(t, s)

		s.converge()
		for _, m := range s.machines {
			if err := m.node().replica.Err(); err != nil {
				t.Errorf("%s: %v", m.id, err)
			}
		}
		for _, fault := range s.violations {
			t.Error(fault)
		}
	})
}

// registerCommand returns a command that works at every level.
func registerCommand(name string) *state.Command {
	return newCommand(state.Actor{}, nil, &state.RegisterAccount{Name: name, PasswordHash: "h"})
}

// TestPropose_AboveLevel: during a rolling upgrade, every node rejects a
// command that the cluster's level does not include, writes nothing, and goes
// on. When the level is raised, the command works.
func TestPropose_AboveLevel(t *testing.T) {
	runBeforeRaise(t, func(t *testing.T, s *simulation) {
		s.converge() // so that no consistency check is due
		leader := s.leader().node().replica
		applied := leader.Applied()
		for _, m := range s.machines {
			if _, err := m.node().replica.Propose(t.Context(), nextLevelCommand); !errors.Is(err, chaterr.ErrUpgradeNeeded) {
				t.Errorf("%s: got %v", m.id, err)
			}
		}

		b, err := proto.Marshal(nextLevelCommand)
		assert.NoError(t, err)
		if _, _, err := leader.Forwarded(t.Context(), [][]byte{b}); !errors.Is(err, chaterr.ErrUpgradeNeeded) {
			t.Errorf("the leader returned to a node that forwards: %v", err)
		}

		time.Sleep(time.Second)
		if now := leader.Applied(); now != applied {
			t.Errorf("entries %d to %d were written", applied+1, now)
		}

		assert.NoError(t, leader.RaiseLevel(t.Context(), nextLevel))
		s.converge()
		for _, m := range s.machines {
			if r, err := m.node().replica.Propose(t.Context(), nextLevelCommand); err != nil || state.Err(r) != nil {
				t.Errorf("%s at the next level: %v, %v", m.id, r, err)
			}
		}
	})
}

// TestPropose_RaisesLevel: the first command of the next level works through
// the leader and through a follower. Background work and a command that the
// state rejects leave the level as it is.
func TestPropose_RaisesLevel(t *testing.T) {
	for name, choose := range map[string]func(*simulation) *machine{
		"leader":   (*simulation).leader,
		"follower": func(s *simulation) *machine { return s.followers()[0] },
	} {
		t.Run(name, func(t *testing.T) {
			var supported atomic.Bool
			supported.Store(true)
			runUpgraded(t, 0, &supported, func(t *testing.T, s *simulation) {
				ctx := t.Context()
				r := choose(s).node().replica

				_, err := r.Propose(background.Mark(ctx), nextLevelCommand)
				assert.IsError(t, err, chaterr.ErrUpgradeNeeded)
				_, err = r.ProposeInternal(ctx, &state.RaiseLevel{Level: nextLevel})
				assert.IsError(t, err, chaterr.ErrUpgradeNeeded)
				_, err = r.Propose(ctx, commandWithoutRights())
				assert.IsError(t, err, chaterr.ErrUnauthenticated)
				s.converge()
				assert.Equal(t, 1, r.Level())

				result, err := r.Propose(ctx, nextLevelCommand)
				assert.NoError(t, errors.Join(err, state.Err(result)))
				assert.Equal(t, nextLevel, r.Level())
				_, err = r.Propose(background.Mark(ctx), nextLevelCommand)
				assert.NoError(t, err)
			})
		})
	}
}

// commandWithoutRights returns a command of the next level that the state
// rejects.
func commandWithoutRights() *state.Command {
	return &state.Command{Kind: nextLevelCommand.Kind, Account: 999, Session: 999}
}

// TestSim_Level submits commands of both levels at random nodes, while nodes
// crash and the leader changes. The level must stay until a command may raise
// it, and no command may precede its level in the log, at which all nodes would
// fail.
func TestSim_Level(t *testing.T) {
	heavy.OrRace(t)
	randomized.Run(t, randomized.Seeds{Count: max(*scale/5, 4)}, func(t *testing.T, seed uint64) {
		var supported atomic.Bool
		runUpgraded(t, seed, &supported, func(t *testing.T, s *simulation) {
			ctx := t.Context()
			rng := rand.New(rand.NewPCG(seed, 1))
			checkStays := func(why string) {
				s.converge()
				assert.Equal(t, 1, s.leader().node().replica.Level(), why)
			}

			s.submitDuringFaults(ctx, rng, nextLevelCommand)
			checkStays("a server lacks the level")

			supported.Store(true)
			s.submitDuringFaults(background.Mark(ctx), rng, nextLevelCommand)
			checkStays("only background work needs the level")
			s.submitDuringFaults(ctx, rng, commandWithoutRights())
			checkStays("only rejected commands need the level")

			s.submitDuringFaults(ctx, rng, nextLevelCommand)
			s.converge()
			_, err := s.followers()[0].node().replica.Propose(ctx, nextLevelCommand)
			assert.NoError(t, err)
		})
	})
}

// submitDuringFaults submits c among commands of the first level, concurrently
// with random faults. It returns when each command has an outcome.
func (s *simulation) submitDuringFaults(ctx context.Context, rng *rand.Rand, c *state.Command) {
	var outcomes sync.WaitGroup
	defer outcomes.Wait()

	for range 12 {
		time.Sleep(time.Duration(rng.IntN(40)) * time.Millisecond)
		m := s.machines[rng.IntN(len(s.machines))]
		r := m.node().replica
		if err := r.Err(); err != nil {
			s.t.Fatalf("%s: %v", m.id, err)
		}

		switch rng.IntN(8) {
		case 0:
			m.crash()
			m.start()
		case 1:
			outcomes.Go(func() { _ = r.TransferLeadership(ctx, "") }) // may fail during a crash
		default:
			commands := []*state.Command{registerCommand("alice"), c, registerCommand("bob")}
			outcomes.Add(len(commands))
			go r.Submit(ctx, commands, func(int, *state.Result, error) { outcomes.Done() })
		}
	}
}

// TestSubmit_AboveLevel: of several commands, only those above the cluster's
// level are rejected.
func TestSubmit_AboveLevel(t *testing.T) {
	runBeforeRaise(t, func(t *testing.T, s *simulation) {
		next := nextLevelCommand
		commands := []*state.Command{next, registerCommand("alice"), next, next, registerCommand("bob"), next}
		for _, m := range s.machines {
			type answer struct {
				i   int
				err error
			}
			answers := make(chan answer, 2*len(commands))
			m.node().replica.Submit(context.Background(), commands, func(i int, _ *state.Result, err error) { answers <- answer{i, err} })
			time.Sleep(time.Second)

			seen := map[int]bool{}
			for range len(answers) {
				a := <-answers
				above := commands[a.i] == nextLevelCommand
				isExpected := (above && errors.Is(a.err, chaterr.ErrUpgradeNeeded)) || (!above && a.err == nil)
				if seen[a.i] || !isExpected {
					t.Errorf("%s: command %d, answered before: %v, got %v", m.id, a.i, seen[a.i], a.err)
				}
				seen[a.i] = true
			}
			if len(seen) != len(commands) {
				t.Errorf("%s: %d of %d commands were answered", m.id, len(seen), len(commands))
			}
		}
	})
}

// TestForwarded_NewerVersion: a leader writes nothing that only the newer
// version of the forwarding node knows, and the other commands of the same call
// are carried out.
func TestForwarded_NewerVersion(t *testing.T) {
	field := protowire.AppendVarint(protowire.AppendTag(nil, 1000, protowire.VarintType), 1)
	for name, newer := range map[string]func(*state.Command){
		"a kind":                 func(c *state.Command) { c.Kind = 999 },
		"a field of the command": func(c *state.Command) { c.ProtoReflect().SetUnknown(field) },
		"a field of the payload": func(c *state.Command) { c.Payload = append(c.Payload, field...) },
		"a level": func(c *state.Command) {
			c.Kind = fsmpb.Kind_KIND_RAISE_LEVEL
			c.Payload = newCommand(state.Actor{}, nil, &state.RaiseLevel{Level: nextLevel + 1}).Payload
		},
	} {
		t.Run(name, func(t *testing.T) {
			runBeforeRaise(t, func(t *testing.T, s *simulation) {
				bad := registerCommand("bob")
				newer(bad)
				outcomes := map[int]admission.Outcome{}
				var batch []*admission.Proposal
				for i, c := range []*state.Command{registerCommand("alice"), bad, registerCommand("carol")} {
					batch = append(batch, &admission.Proposal{Command: c, Done: func(o admission.Outcome) { outcomes[i] = o }})
				}

				finish := s.followers()[0].node().replica.forwardBatch(batch)
				finish()
				for i, o := range outcomes {
					isExpected := o.Err == nil && state.Err(o.Result) == nil
					if i == 1 {
						isExpected = errors.Is(o.Err, chaterr.ErrUpgradeNeeded)
					}
					if !isExpected {
						t.Errorf("command %d: %v, %v", i, o.Result, o.Err)
					}
				}
				if len(outcomes) != len(batch) {
					t.Errorf("%d of %d commands were answered", len(outcomes), len(batch))
				}
			})
		})
	}
}

// TestPropose_NoState: a node that does not have the state of its cluster yet
// does not know the level. It sends the caller to another node and does not ask
// for an upgrade.
func TestPropose_NoState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.adoptLater = true
		s.run()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := s.machines[0].node().replica.Propose(ctx, nextLevelCommand); !errors.Is(err, chaterr.ErrNoLeader) {
			t.Errorf("got %v", err)
		}
	})
}

// TestCommonLevel: a new cluster begins at the highest level that all its
// bootstrap nodes support.
func TestCommonLevel(t *testing.T) {
	const current = 5
	for name, tt := range map[string]struct {
		bootstrapNodes []nodeinfo.Info
		want           uint32
	}{
		"the same version":         {[]nodeinfo.Info{{Level: current}, {Level: current}}, current},
		"one is older":             {[]nodeinfo.Info{{Level: current}, {Level: 1}}, 1},
		"the others are newer":     {[]nodeinfo.Info{{Level: current + 1}, {Level: current + 2}}, current},
		"a restored node has none": {[]nodeinfo.Info{{Level: current}, {}}, 0},
	} {
		if got := commonLevel(current, tt.bootstrapNodes); got != tt.want {
			t.Errorf("%s: got %d, want %d", name, got, tt.want)
		}
	}
}
