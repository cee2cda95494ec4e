package replica

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/state"
)

// The tests in this file run the cleanup of package maintenance on real
// replicas. It makes a pass in each cleanupInterval.
const cleanupInterval = time.Minute

// newRetentionSim starts a cluster in which messages expire after a minute.
func newRetentionSim(t *testing.T) (*Replica, *clientLoad) {
	s := prepareSimulation(t, 3, 2, bugs{})
	s.configure = func(o *Options) { o.maxPending = 4096 }
	s.run()
	l := startLoad(s, 0)
	r := s.leader().node().replica
	setRetention(t, r, time.Minute)
	return r, l
}

func setRetention(t *testing.T, r *Replica, age time.Duration) {
	t.Helper()
	update := &state.AdminUpdateSettings{Settings: &state.Settings{RetentionMs: new(age.Milliseconds())}}
	if _, err := r.ProposeInternal(t.Context(), update); err != nil {
		t.Fatal(err)
	}
}

// sendTogether sends n messages concurrently, and waits for their results.
func (l *clientLoad) sendTogether(r *Replica, n int) {
	commands := make([]*state.Command, n)
	for i := range commands {
		commands[i] = l.newMessage(nil, "x")
	}

	var results sync.WaitGroup
	results.Add(n)
	r.Submit(l.sim.t.Context(), commands, func(_ int, result *state.Result, err error) {
		if err != nil || state.Err(result) != nil {
			l.sim.t.Errorf("send: %v, %v", result, err)
		}
		results.Done()
	})
	results.Wait()
}

// removedMessages returns the number of messages that were removed from the
// room.
func (l *clientLoad) removedMessages(r *Replica) uint64 {
	v, err := r.View()
	assert.NoError(l.sim.t, err)
	defer v.Close()
	room, err := v.Room(l.actor.Account, l.room)
	assert.NoError(l.sim.t, err)
	return max(room.FirstSeq, 1) - 1
}

// The leader removes messages in less time than clients need to send them.
// Otherwise the state of a busy cluster would grow without a limit.
func TestCleanup_FasterThanSenders(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		r, l := newRetentionSim(t)
		const rounds, perRound = 6, admission.MaxBatch * maxBatchesInFlight
		start := time.Now()
		for range rounds {
			l.sendTogether(r, perRound)
		}
		sending := time.Since(start)

		// The first pass is too early for the messages. Wait for the second.
		time.Sleep(cleanupInterval)
		deadline := time.Now().Add(cleanupInterval)
		for l.removedMessages(r) == 0 && time.Now().Before(deadline) {
			start = time.Now()
			time.Sleep(10 * time.Millisecond)
		}

		for l.removedMessages(r) < rounds*perRound && time.Since(start) < sending {
			time.Sleep(time.Millisecond)
		}
		n := l.removedMessages(r)
		removal := time.Since(start)
		if n != rounds*perRound || removal >= sending {
			t.Errorf("removed %d messages in %v, want %d in less than %v", n, removal, rounds*perRound, sending)
		}
	})
}

// A pass that other work has delayed does not make the leader omit the next
// one.
func TestCleanup_PassAfterDelayedPass(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		r, l := newRetentionSim(t)
		l.sendTogether(r, 1)
		other := l.propose(l.sim.rng, nil, &state.CreateRoom{Name: "other"}).Room
		l.propose(l.sim.rng, nil, &state.DeleteRoom{Room: other}) // delays the first pass
		time.Sleep(2*cleanupInterval + time.Second)
		if n := l.removedMessages(r); n != 1 {
			t.Errorf("removed %d messages, want 1", n)
		}
	})
}

// runWithOneMessage starts a simulation, and sends a message without an
// operation ID, so that the clocks can have any time.
func runWithOneMessage(s *simulation) (*Replica, *clientLoad) {
	s.run()
	l := &clientLoad{sim: s}
	account := l.propose(s.rng, nil, &state.RegisterAccount{Name: "alice", PasswordHash: "h"}).Account
	session := l.propose(s.rng, nil, &state.CreateSession{Account: account, TokenHash: make([]byte, 32), PasswordVersion: 1}).Session
	l.actor = state.Actor{Account: account, Session: session}
	l.room = l.propose(s.rng, nil, &state.CreateRoom{Name: "room"}).Room

	r := s.leader().node().replica
	l.sendTogether(r, 1)
	return r, l
}

// The cleanup never reads the clock of the machine directly. Here that clock is
// a year ahead of the time of the cluster.
func TestCleanup_IgnoresMachineClock(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 1, 0, bugs{})
		s.configure = func(o *Options) {
			o.WallClock = func() time.Time { return time.Now().AddDate(-1, 0, 0) }
		}
		r, l := runWithOneMessage(s)
		setRetention(t, r, time.Hour)
		time.Sleep(cleanupInterval + time.Second)
		if n := l.removedMessages(r); n != 0 {
			t.Errorf("removed %d messages", n)
		}
	})
}
