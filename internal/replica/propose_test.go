package replica

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/dev/heavy"
)

// newProposal returns a proposal of an account, whose command has the given
// number of bytes. It appends the error of its outcome to errs.
func newProposal(account uint64, size int, errs *[]error) *proposal {
	c := &state.Command{Account: account}
	c.Payload = make([]byte, max(0, size-proto.Size(c)-3))
	return &proposal{command: c, done: func(o outcome) { *errs = append(*errs, o.err) }}
}

// TestQueue_Limits checks that a full queue refuses the newest proposals of the
// account with the largest share.
func TestQueue_Limits(t *testing.T) {
	var attacker, user []error
	refused := func() [2]int {
		for _, err := range slices.Concat(attacker, user) {
			if !errors.Is(err, chaterr.ErrOverloaded) {
				t.Errorf("got %v", err)
			}
		}
		return [2]int{len(attacker), len(user)}
	}
	q := newProposalQueue(5, 5000)
	first := newProposal(1, 10, &attacker)
	q.push(first)
	for range 6 {
		q.push(newProposal(1, 10, &attacker))
	}
	if got := refused(); got != [2]int{2, 0} || q.senders[sender{account: 1}].waiting[0] != first {
		t.Errorf("refused %v", got)
	}
	q.push(newProposal(2, 10, &user), newProposal(2, 10, &user))
	if got := refused(); got != [2]int{4, 0} {
		t.Errorf("the user needs two places: refused %v", got)
	}
	q.push(newProposal(2, 10, &user))
	if got := refused(); got != [2]int{4, 1} {
		t.Errorf("both have the same share: refused %v", got)
	}
	q.push(newProposal(2, 5001, &user))
	if got := refused(); got != [2]int{4, 2} {
		t.Errorf("one command is larger than the queue: refused %v", got)
	}
	q.push(newProposal(3, 4900, &user))
	if got := refused(); got != [2]int{4, 3} {
		t.Errorf("too many bytes: refused %v", got)
	}
	if batch := q.nextBatch(); len(batch) != 5 || batch[0] != first || q.pendingCount != 5 {
		t.Errorf("took %d of %d pending", len(batch), q.pendingCount)
	}
	attacker, user = nil, nil
	q.push(newProposal(1, 10, &attacker), newProposal(2, 10, &user))
	q.close()
	q.push(newProposal(1, 10, &attacker))
	for _, err := range slices.Concat(attacker, user) {
		if !errors.Is(err, chaterr.ErrClosed) {
			t.Errorf("after close: got %v", err)
		}
	}
	if len(attacker) != 2 || len(user) != 1 || q.pendingCount != 5 || q.waiting != (load{}) || q.ready != (load{}) || len(q.senders)+len(q.shares) != 0 || q.first != nil {
		t.Errorf("after close: %d and %d outcomes, %d pending, %v waiting", len(attacker), len(user), q.pendingCount, q.waiting)
	}
}

// TestQueue_Turns checks that log entries contain the same number of bytes of
// each account, in the order of each account.
func TestQueue_Turns(t *testing.T) {
	var errs []error
	q := newProposalQueue(10000, 200<<20)
	size := map[uint64]int{1: 20, 2: 1000, 3: 60_000}
	number := map[*proposal]int{}
	for account, bytes := range size {
		for i := range 2000 {
			p := newProposal(account, bytes, &errs)
			number[p] = i
			q.push(p)
		}
	}
	late := newProposal(4, 1000, &errs)
	q.push(late)
	sum, next := map[uint64]int{}, map[uint64]int{}
	for i := range 5 {
		batch := q.nextBatch()
		if i == 0 && !slices.Contains(batch, late) {
			t.Error("the only command of an account is not in the first entry")
		}
		for _, p := range batch {
			account := p.command.Account
			if p != late && number[p] != next[account] {
				t.Fatalf("account %d: got command %d, want %d", account, number[p], next[account])
			}
			next[account]++
			sum[account] += p.cost()
		}
		q.finishBatch(batch, func(int) outcome { return outcome{} })
	}
	if largest, smallest := max(sum[1], sum[2], sum[3]), min(sum[1], sum[2], sum[3]); largest-smallest > 60_000+2*turnCredit {
		t.Errorf("entries contain %d bytes of the accounts", sum)
	}
}

// TestQueue_Take checks when nextBatch returns commands: if none is in flight,
// if as many wait as are in flight, or if they fill an entry.
func TestQueue_Take(t *testing.T) {
	q := newProposalQueue(4*maxBatch, 4*maxBatch)
	inFlight := map[int][]*proposal{}
	for i, step := range []struct {
		// number of new proposals, step whose batch is finished before, size of
		// the next batch
		push, finish, want int
	}{
		{push: 1, want: 1},
		{push: 1, want: 1},
		{push: 1},            // two are in flight
		{push: 1, want: 2},   // two wait, and two are in flight
		{push: 3},            // four are in flight
		{finish: 1, want: 3}, // three are in flight
		{push: maxBatch - 1, want: maxBatch - 1},
		{push: maxBatch - 1},
		{push: 2, want: maxBatch}, // full
		{finish: 7},
		{finish: 9},
		{finish: 2},
		{finish: 4},
		{finish: 6, want: 1}, // none is in flight
	} {
		if step.finish > 0 {
			q.finishBatch(inFlight[step.finish-1], func(int) outcome { return outcome{} })
		}
		for range step.push {
			q.push(&proposal{command: &state.Command{}, done: func(outcome) {}})
		}
		if inFlight[i] = q.nextBatch(); len(inFlight[i]) != step.want {
			t.Errorf("step %d: took %d, want %d", i, len(inFlight[i]), step.want)
		}
	}
}

// TestReplica_Joins checks that commands that arrive while the leader writes an
// entry are joined into the next entry, or into as many as they fill, and are
// executed soon afterwards.
func TestReplica_Joins(t *testing.T) {
	const writeTime = 10 * time.Millisecond
	for _, tt := range []struct {
		commands, entries int
		took              time.Duration // upper limit
	}{
		{1, 1, 3 * writeTime / 2},
		{40, 2, 5 * writeTime / 2}, // raft writes the second entry after the first
		{maxBatch, 2, 5 * writeTime / 2},
		// raft writes the entries that have arrived meanwhile together
		{3*maxBatch + 10, 5, 5 * writeTime},
	} {
		t.Run(fmt.Sprint(tt.commands), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := prepareSimulation(t, 3, 0, bugs{})
				s.compareEvery = 24 * time.Hour
				s.configure = func(o *Options) { o.maxPending, o.maxPendingBytes = 4096, 4<<20 }
				s.run()
				l := startLoad(s, 0)
				leader := s.leader()
				time.Sleep(time.Second)
				for _, m := range s.machines {
					m.disk.writeDelay.Store(int64(writeTime))
				}
				r, first := rand.New(rand.NewPCG(1, 2)), make(chan *state.Result, 1)
				submit := func(done func(*state.Result, error)) {
					leader.node().replica.Submit(context.Background(), []*state.Command{l.newMessage(newOperationID(r), "x")}, func(_ int, res *state.Result, err error) { done(res, err) })
				}
				submit(func(res *state.Result, _ error) { first <- res })
				synctest.Wait() // the first command is in flight
				results := make(chan *state.Result, tt.commands)
				for i := range tt.commands {
					submit(func(res *state.Result, err error) {
						if err != nil {
							t.Error(err)
						}
						results <- res
					})
					if i < 10 {
						synctest.Wait()
					}
				}
				before, start := (<-first).Index, time.Now()
				entries := map[uint64]bool{}
				for range tt.commands {
					entries[(<-results).Index] = true
				}
				if took := time.Since(start); len(entries) != tt.entries || entries[before] || took > tt.took {
					t.Errorf("%d entries, %v after the first, want %d, at most %v", len(entries), took, tt.entries, tt.took)
				}
			})
		})
	}
}

// TestReplica_Beside checks that, while followers write, a new entry begins as
// soon as as many commands wait as are in flight. The rest follows when an
// entry is done.
func TestReplica_Beside(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.run()
		l := startLoad(s, 0)
		time.Sleep(time.Second)
		for _, m := range s.followers() {
			m.disk.writeDelay.Store(int64(10 * time.Millisecond))
		}
		const commands = 40
		r, results := rand.New(rand.NewPCG(1, 2)), make(chan *state.Result, commands)
		for range commands {
			s.leader().node().replica.Submit(context.Background(), []*state.Command{l.newMessage(newOperationID(r), "x")}, func(_ int, res *state.Result, err error) {
				if err != nil {
					t.Error(err)
				}
				results <- res
			})
			synctest.Wait()
		}
		commandsPerEntry := map[uint64]int{} // by index
		for range commands {
			commandsPerEntry[(<-results).Index]++
		}
		var sizes []int
		for _, index := range slices.Sorted(maps.Keys(commandsPerEntry)) {
			sizes = append(sizes, commandsPerEntry[index])
		}
		if want := []int{1, 1, 2, 4, 32}; !slices.Equal(sizes, want) {
			t.Errorf("entries of %v commands, want %v", sizes, want)
		}
	})
}

// TestReplica_Submit submits many commands at once, through the leader or a
// follower. Each must have one outcome, whatever happens to the leader
// meanwhile. Acknowledged messages must exist under their sequence numbers.
// Without faults, the leader must keep their order.
func TestReplica_Submit(t *testing.T) {
	const n = 1000 // maxPending of the simulation
	for name, tt := range map[string]struct {
		leader bool
		fault  func(s *simulation, leader *machine)
	}{
		"leader":                    {true, nil},
		"follower":                  {false, nil},
		"leader, isolated":          {true, isolateMachine},
		"follower, leader isolated": {false, isolateMachine},
		"leader, closed":            {true, func(_ *simulation, m *machine) { m.stop() }},
		"follower, leader crashes":  {false, func(_ *simulation, m *machine) { m.crash() }},
	} {
		t.Run(name, func(t *testing.T) {
			runSimulation(t, func(s *simulation, l *clientLoad) {
				m := s.leader()
				if !tt.leader {
					m = s.followers()[0]
				}
				r := rand.New(rand.NewPCG(1, 2))
				var commands []*state.Command
				for i := range n + 200 {
					commands = append(commands, l.newMessage(newOperationID(r), fmt.Sprint(i)))
				}
				var mu sync.Mutex
				outcomes, times := make([]outcome, len(commands)), make([]int, len(commands))
				m.node().replica.Submit(context.Background(), commands, func(i int, r *state.Result, err error) {
					mu.Lock()
					defer mu.Unlock()
					outcomes[i] = outcome{result: r, err: err}
					times[i]++
				})
				if tt.fault != nil {
					time.Sleep(time.Millisecond)
					tt.fault(s, s.leader())
				}
				time.Sleep(30 * time.Second)
				mu.Lock()
				defer mu.Unlock()
				last := uint64(0)
				for i, o := range outcomes {
					if times[i] != 1 {
						t.Fatalf("command %d has %d outcomes", i, times[i])
					}
					if i >= n != errors.Is(o.err, chaterr.ErrOverloaded) {
						t.Errorf("command %d of %d, with room for %d: %v", i, len(commands), n, o.err)
					}
					if o.err != nil {
						if i < n && tt.fault == nil {
							t.Errorf("command %d: %v", i, o.err)
						}
						continue
					}
					if o.result.Seq <= last && tt.fault == nil && tt.leader {
						t.Errorf("command %d has the number %d, after %d", i, o.result.Seq, last)
					}
					last = o.result.Seq
					l.acknowledgedSeqs[fmt.Sprint(i)] = o.result.Seq
				}
				s.net.HealAll()
				for _, m := range s.machines {
					if m.node() == nil {
						m.start()
					}
				}
				l.stopAndCheck()
			})
		})
	}
}

// TestPropose_Fair: one account sends on 24 streams without a pause. The
// messages of another account do not fail, and take at most five times as long
// as before.
func TestPropose_Fair(t *testing.T) {
	heavy.OrRace(t)
	synctest.Test(t, func(t *testing.T) {
		s := prepareSimulation(t, 3, 0, bugs{})
		s.compareEvery = 24 * time.Hour
		s.configure = func(o *Options) { o.maxPending, o.maxPendingBytes = 4096, 8<<20 }
		s.run()
		user, attacker := newLoad(s, "alice", 1), newLoad(s, "mallory", 2)
		for _, m := range s.machines {
			m.disk.writeDelay.Store(int64(20 * time.Millisecond))
		}
		const messages = 50
		send := func() (longest time.Duration) {
			r := rand.New(rand.NewPCG(3, 4))
			var all sync.WaitGroup
			var mu sync.Mutex
			for i := range messages {
				m, command := s.machines[i%3], user.newMessage(newOperationID(r), "x")
				all.Go(func() {
					start := time.Now()
					result, err := m.node().replica.Propose(t.Context(), command)
					if err == nil {
						err = state.Err(result)
					}
					if err != nil {
						t.Errorf("%s: %v", m.id, err)
					}
					mu.Lock()
					defer mu.Unlock()
					longest = max(longest, time.Since(start))
				})
				time.Sleep(15 * time.Millisecond)
			}
			all.Wait()
			return longest
		}
		quiet := send()
		var stopped atomic.Bool
		var streams sync.WaitGroup
		var sent, refused atomic.Int64
		text := strings.Repeat("x", 4000)
		for i := range 24 {
			streams.Go(func() {
				r := rand.New(rand.NewPCG(5, uint64(i)))
				for !stopped.Load() {
					commands := make([]*state.Command, 300)
					for k := range commands {
						commands[k] = attacker.newMessage(newOperationID(r), text)
					}
					var outcomes sync.WaitGroup
					outcomes.Add(len(commands))
					s.machines[i%3].node().replica.Submit(context.Background(), commands, func(_ int, _ *state.Result, err error) {
						if sent.Add(1); errors.Is(err, chaterr.ErrOverloaded) {
							refused.Add(1)
						}
						outcomes.Done()
					})
					outcomes.Wait()
					time.Sleep(time.Millisecond) // otherwise time would not pass if all are refused
				}
			})
		}
		time.Sleep(time.Second)
		busy := send()
		stopped.Store(true)
		streams.Wait()
		t.Logf("longest send %v, and %v while the other account sends %d messages, of which %d are refused", quiet, busy, sent.Load(), refused.Load())
		if busy > 5*quiet || refused.Load() == 0 {
			t.Errorf("the longest send takes %v instead of %v; %d messages of the other account are refused", busy, quiet, refused.Load())
		}
	})
}

func isolateMachine(s *simulation, of *machine) {
	for _, m := range s.machines {
		if m != of {
			s.net.Cut(of.addr, m.addr)
		}
	}
}

// TestPropose_ClosedBeforeClockCheck: a leader that is closed before it has
// compared its clock writes no entry. A time in the future would end all
// sessions.
func TestPropose_ClosedBeforeClockCheck(t *testing.T) {
	runSimulation(t, func(s *simulation, l *clientLoad) {
		r := s.leader().node().replica
		r.cancel()      // the first step of Close
		synctest.Wait() // until proposeLoop has returned
		r.clock = newClock(r, r.options)
		var got error
		command := l.newMessage(newOperationID(rand.New(rand.NewPCG(1, 2))), "x")
		r.proposals.push(&proposal{command: command, done: func(o outcome) { got = o.err }})
		r.proposeBatch(r.proposals.nextBatch())()
		if !errors.Is(got, chaterr.ErrClosed) {
			t.Errorf("got %v, want ErrClosed", got)
		}
	})
}
