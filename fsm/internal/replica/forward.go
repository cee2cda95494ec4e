package replica

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// forwardBatch sends a batch to the leader. Commands that were already
// forwarded to this node fail with chaterr.ErrNoLeader.
//
// The leader responds to a call only when all its commands are done, so a busy
// account would hold back everyone else in the same call. Each busy account
// therefore gets its own call, one at a time, and finish does not wait for that
// call.
func (r *Replica) forwardBatch(batch []*admission.Proposal) (finish func()) {
	forwardedTwice, small, large := admission.SplitBatch(batch)
	for _, part := range large {
		r.proposals.Pause(part)
		forward := func() {
			r.forwardPart(part)
			r.proposals.Resume(part)
		}
		if !r.spawn(forward) {
			forward()
		}
	}

	return func() {
		r.proposals.Fail(forwardedTwice, chaterr.ErrNoLeader)
		if len(small) > 0 {
			r.forwardPart(small)
		}
	}
}

// forwardPart sends commands to the leader and waits until this node has
// applied them.
func (r *Replica) forwardPart(part []*admission.Proposal) {
	outcomes, index, err := r.callLeader(r.ctx, part)
	if errors.Is(err, chaterr.ErrUpgradeNeeded) && len(part) > 1 {
		// The leader has rejected all commands because of one of them.
		for _, p := range part {
			r.forwardPart([]*admission.Proposal{p})
		}
		return
	}
	if err != nil {
		r.proposals.Fail(part, err)
		return
	}

	ctx, cancel := context.WithTimeout(r.ctx, ProposeTimeout)
	defer cancel()
	if err := r.WaitApplied(ctx, index); err != nil {
		// Callers read their own writes from this node's state, so they must
		// not see a success. A retry gets the result by its operation ID.
		r.proposals.Fail(part, fmt.Errorf("%w: this node has not applied the command: %s",
			chaterr.ErrUnknownOutcome, err.Error()))
		return
	}
	r.proposals.Finish(part, func(i int) admission.Outcome { return outcomes[i] })
}

// callLeader has the leader execute commands, and returns their outcomes and
// the index of the last entry.
func (r *Replica) callLeader(ctx context.Context, batch []*admission.Proposal) ([]admission.Outcome, uint64, error) {
	id, addr := r.leaderWithAddress()
	if id == "" || id == r.options.NodeID {
		return nil, 0, chaterr.ErrNoLeader
	}

	commands := make([][]byte, len(batch))
	for i, p := range batch {
		b, err := fsmpb.Append(nil, p.Command)
		if err != nil {
			return nil, 0, err
		}
		commands[i] = b
	}

	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	ctx, done := r.withLeaderContext(ctx, id)
	defer done()
	encoded, index, err := r.options.Peers.Forward(ctx, id, addr, commands)
	if err != nil {
		return nil, 0, err
	}
	if len(encoded) != len(batch) {
		return nil, 0, fmt.Errorf("%w: the leader returned %d outcomes for %d commands",
			chaterr.ErrUnknownOutcome, len(encoded), len(batch))
	}

	outcomes := make([]admission.Outcome, len(encoded))
	for i, e := range encoded {
		outcomes[i] = admission.Outcome{Result: new(state.Result), Index: index, Err: e.Err}
		if err := fsmpb.Unmarshal(e.Result, outcomes[i].Result); err != nil {
			return nil, 0, fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, err)
		}
	}
	return outcomes, index, nil
}

// Forwarded is the leader's side of a forwarded batch. It executes commands
// that another node has received, and returns their outcomes and the index of
// the last log entry that contains one of the commands.
//
// Commands are forwarded only once, so if this node is not the leader, it
// executes nothing and returns [chaterr.ErrNoLeader]. If any command needs a
// level to which the cluster cannot rise, or a newer version than this node, it
// executes nothing and returns [chaterr.ErrUpgradeNeeded].
func (r *Replica) Forwarded(
	ctx context.Context, commands [][]byte,
) (outcomes []nodeinfo.Outcome, index uint64, err error) {
	if !r.Leading() {
		return nil, 0, chaterr.ErrNoLeader
	}
	if len(commands) == 0 {
		return nil, 0, nil
	}
	if err := r.admitCaller(ctx); err != nil {
		return nil, 0, err
	}

	proposals := make([]*admission.Proposal, len(commands))
	done := make([]admission.Outcome, len(commands))
	var pending atomic.Int64
	pending.Store(int64(len(commands)))
	allDone := make(chan struct{})
	for i, encoded := range commands {
		c := new(state.Command)
		if err := fsmpb.Unmarshal(encoded, c); err != nil {
			return nil, 0, fmt.Errorf("%w: command %d: %w", chaterr.ErrInvalid, i, err)
		}
		if !state.Supported(c, r.options.FSM.MaxLevel()) {
			return nil, 0, r.unsupportedError()
		}
		if err := r.ensureLevel(ctx, c); err != nil {
			return nil, 0, err
		}

		proposals[i] = &admission.Proposal{Command: c, Forwarded: true}
		proposals[i].Done = func(o admission.Outcome) {
			done[i] = o
			if pending.Add(-1) == 0 {
				close(allDone)
			}
		}
	}

	if err := r.Err(); err != nil {
		return nil, 0, err
	}
	r.proposals.Push(proposals...)
	if _, err := awaitResult(ctx, r, allDone); err != nil {
		return nil, 0, err
	}

	outcomes = make([]nodeinfo.Outcome, len(proposals))
	for i, o := range done {
		outcomes[i].Err = o.Err
		if o.Err != nil {
			continue
		}
		if outcomes[i].Result, err = fsmpb.Append(nil, o.Result); err != nil {
			return nil, 0, err
		}
		index = max(index, o.Index)
	}
	return outcomes, index, nil
}
