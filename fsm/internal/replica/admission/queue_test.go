package admission

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/alecthomas/assert/v2"
	"google.golang.org/protobuf/proto"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// newProposal returns a proposal of an account, whose command has the given
// number of bytes. It appends the error of its outcome to errs.
func newProposal(account uint64, size int, errs *[]error) *Proposal {
	c := &state.Command{Account: account}
	c.Payload = make([]byte, max(0, size-proto.Size(c)-3))
	return &Proposal{Command: c, Done: func(o Outcome) { *errs = append(*errs, o.Err) }}
}

// TestQueue_Limits checks that a full queue rejects the newest proposals of the
// account with the largest share.
func TestQueue_Limits(t *testing.T) {
	var attacker, user []error
	rejected := func() [2]int {
		for _, err := range slices.Concat(attacker, user) {
			if !errors.Is(err, chaterr.ErrOverloaded) {
				t.Errorf("got %v", err)
			}
		}
		return [2]int{len(attacker), len(user)}
	}

	q := NewQueue(5, 5000, nil)
	first := newProposal(1, 10, &attacker)
	q.Push(first)
	for range 6 {
		q.Push(newProposal(1, 10, &attacker))
	}
	if got := rejected(); got != [2]int{2, 0} || q.senders[sender{party: 1}].waiting[0] != first {
		t.Errorf("rejected %v", got)
	}

	q.Push(newProposal(2, 10, &user), newProposal(2, 10, &user))
	if got := rejected(); got != [2]int{4, 0} {
		t.Errorf("the user needs two places: rejected %v", got)
	}

	q.Push(newProposal(2, 10, &user))
	if got := rejected(); got != [2]int{4, 1} {
		t.Errorf("both have the same share: rejected %v", got)
	}

	q.Push(newProposal(2, 5001, &user))
	if got := rejected(); got != [2]int{4, 2} {
		t.Errorf("one command is larger than the queue: rejected %v", got)
	}

	q.Push(newProposal(3, 4900, &user))
	if got := rejected(); got != [2]int{4, 3} {
		t.Errorf("too many bytes: rejected %v", got)
	}

	if batch := q.NextBatch(false); len(batch) != 5 || batch[0] != first || q.pendingCount != 5 {
		t.Errorf("took %d of %d pending", len(batch), q.pendingCount)
	}

	attacker = nil
	user = nil
	q.Push(newProposal(1, 10, &attacker), newProposal(2, 10, &user))
	q.Close()
	q.Push(newProposal(1, 10, &attacker))
	for _, err := range slices.Concat(attacker, user) {
		if !errors.Is(err, chaterr.ErrClosed) {
			t.Errorf("after close: got %v", err)
		}
	}
	isEmpty := q.waiting == (load{}) && q.ready == (load{}) && len(q.senders)+len(q.shares) == 0 && q.first == nil
	if len(attacker) != 2 || len(user) != 1 || q.pendingCount != 5 || !isEmpty {
		t.Errorf("after close: %d and %d outcomes, %d pending, %v waiting", len(attacker), len(user), q.pendingCount, q.waiting)
	}
}

// TestQueue_Turns checks that log entries contain the same number of bytes of
// each account, in the order of each account.
func TestQueue_Turns(t *testing.T) {
	var errs []error
	q := NewQueue(10000, 200<<20, nil)
	size := map[uint64]int{1: 20, 2: 1000, 3: 60_000}
	number := map[*Proposal]int{}
	for account, bytes := range size {
		for i := range 2000 {
			p := newProposal(account, bytes, &errs)
			number[p] = i
			q.Push(p)
		}
	}
	late := newProposal(4, 1000, &errs)
	q.Push(late)

	sum := map[uint64]int{}
	next := map[uint64]int{}
	for i := range 5 {
		batch := q.NextBatch(false)
		if i == 0 && !slices.Contains(batch, late) {
			t.Error("the only command of an account is not in the first entry")
		}
		for _, p := range batch {
			account := p.Command.Account
			if p != late && number[p] != next[account] {
				t.Fatalf("account %d: got command %d, want %d", account, number[p], next[account])
			}
			next[account]++
			sum[account] += p.cost()
		}
		q.Finish(batch, func(int) Outcome { return Outcome{} })
	}

	spread := max(sum[1], sum[2], sum[3]) - min(sum[1], sum[2], sum[3])
	if spread > 60_000+2*turnCredit {
		t.Errorf("entries contain %d bytes of the accounts", sum)
	}
}

func TestQueue_OnlyFull(t *testing.T) {
	var errs []error
	q := NewQueue(4*MaxBatch, 4*maxBatchBytes, nil)
	for range MaxBatch - 1 {
		q.Push(newProposal(1, 10, &errs))
	}
	assert.Zero(t, len(q.NextBatch(true)))

	q.Push(newProposal(1, 10, &errs), newProposal(1, 10, &errs))
	assert.Equal(t, MaxBatch, len(q.NextBatch(true)))
	assert.Zero(t, len(q.NextBatch(true)))

	q.Push(newProposal(1, maxBatchBytes, &errs))
	assert.NotZero(t, len(q.NextBatch(true)))
}

// TestQueue_Markers: read markers wait for another command, for 100 ms, or
// until they fill an entry. A flood of them delays nobody else.
func TestQueue_Markers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var flooder, user []error
		q := NewQueue(2*MaxBatch, 1<<20, nil)
		pushMarkers := func(n int, forwarded bool) {
			for range n {
				p := newProposal(1, 10, &flooder)
				p.Command.Kind = fsmpb.Kind_KIND_MARK_READ
				p.Forwarded = forwarded
				q.Push(p)
			}
		}
		expect := func(size int, delay time.Duration) (batch []*Proposal) {
			t.Helper()
			start := time.Now()
			for batch = q.NextBatch(false); batch == nil; batch = q.NextBatch(false) {
				<-q.Added()
			}
			assert.Equal(t, size, len(batch))
			assert.Equal(t, delay, time.Since(start))
			return batch
		}

		for range 2 {
			pushMarkers(1, false)
			time.AfterFunc(MarkerDelay/2, func() { pushMarkers(1, false) })
			expect(2, MarkerDelay)
		}

		pushMarkers(1, false)
		assert.Equal(t, 0, len(q.Added()), "a marker that waits wakes nobody")
		time.AfterFunc(time.Millisecond, func() { q.Push(newProposal(2, 10, &user)) })
		expect(2, time.Millisecond)

		pushMarkers(1, true)
		expect(1, 0)

		pushMarkers(3*MaxBatch, false)
		message := newProposal(2, 10, &user)
		q.Push(message)
		assert.True(t, slices.Contains(expect(MaxBatch, 0), message))
		assert.Equal(t, [2]int{MaxBatch + 1, 0}, [2]int{len(flooder), len(user)}, "rejections")
	})
}

// TestQueue_Cost: small commands for many messages fill an entry, and
// let a cheap command of another account go first.
func TestQueue_Cost(t *testing.T) {
	q := NewQueue(1000, 1<<20, nil)
	expensive, _ := state.NewCommand(state.Actor{Account: 1}, nil, &state.DeleteMessages{Seqs: make([]uint64, state.MaxDelete)})
	cheap, _ := state.NewCommand(state.Actor{Account: 2}, nil, &state.SendMessage{Text: "x"})
	for range 100 {
		q.Push(&Proposal{Command: expensive})
	}
	q.Push(&Proposal{Command: cheap})

	if batch := q.NextBatch(false); len(batch) > 7 || batch[0].Command != cheap {
		t.Errorf("the entry has %d commands, and begins with %v", len(batch), batch[0].Command.Kind)
	}
}

// TestQueue_Backlog checks that the backlog counts the commands of this node's
// clients until they have an outcome, but only the beginning of a flood.
func TestQueue_Backlog(t *testing.T) {
	var errs []error
	q := NewQueue(3*maxSenderBacklog, MaxPendingBytes, nil)
	forwarded := newProposal(1, 10, &errs)
	forwarded.Forwarded = true
	q.Push(forwarded, newProposal(1, 10, &errs))
	for range 2 * maxSenderBacklog {
		q.Push(newProposal(2, 10, &errs))
	}
	assert.Equal(t, 1+maxSenderBacklog, q.Backlog())

	batch := q.NextBatch(false)
	assert.Equal(t, 1+maxSenderBacklog, q.Backlog())
	q.Fail(batch, chaterr.ErrNoLeader)
	assert.Equal(t, 0, q.Backlog())

	for i := range uint64(10 * maxSenderBacklog) { // evicts some
		q.Push(newProposal(i/2, 10, &errs))
	}
	assert.Equal(t, 3*maxSenderBacklog, q.Backlog())
	q.Close()
	assert.Equal(t, 0, q.Backlog())
}
