package replica

import (
	"context"
	"errors"
	"fmt"

	"google.golang.org/protobuf/proto"

	"example.com/chat/fsm/state"
	"example.com/chat/internal/admission"
	"example.com/chat/internal/chaterr"
	"example.com/chat/internal/node"
)

// forwardBatch sends a batch to the leader. Commands that were already
// forwarded to this node fail with chaterr.ErrNoLeader.
//
// A call ends with its last command. Accounts with many commands could
// therefore delay others, because they wait for their turns at the leader. Each
// of them has a call of its own, for which finish does not wait, and only one
// at a time.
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
	outcomes, index, err := r.callLeader(part)
	if errors.Is(err, chaterr.ErrUpgradeNeeded) && len(part) > 1 {
		for _, p := range part { // because of one command, the leader has refused all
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
	// The commands are executed, even if this node does not apply them in time.
	// The client sends the index with its next call, which waits for it again.
	_ = r.WaitApplied(ctx, index)
	r.proposals.Finish(part, func(i int) admission.Outcome { return outcomes[i] })
}

// callLeader has the leader execute commands, and returns their outcomes and
// the index of the last entry.
func (r *Replica) callLeader(batch []*admission.Proposal) ([]admission.Outcome, uint64, error) {
	id, addr := r.leaderWithAddress()
	if id == "" || id == r.options.NodeID {
		return nil, 0, chaterr.ErrNoLeader
	}
	commands := make([]node.Command, len(batch))
	for i, p := range batch {
		b, err := proto.Marshal(p.Command)
		if err != nil {
			return nil, 0, err
		}
		commands[i] = node.Command{Data: b, Exempt: p.Exempt}
	}
	ctx, cancel := context.WithTimeout(r.ctx, ProposeTimeout)
	defer cancel()
	ctx, done := r.withLeaderContext(ctx, id)
	defer done()
	encoded, index, err := r.options.Peers.Forward(ctx, id, addr, commands)
	if err != nil {
		return nil, 0, err
	}
	if len(encoded) != len(batch) {
		return nil, 0, fmt.Errorf("%w: the leader returned %d outcomes for %d commands", chaterr.ErrUnknownOutcome, len(encoded), len(batch))
	}
	outcomes := make([]admission.Outcome, len(encoded))
	for i, e := range encoded {
		outcomes[i] = admission.Outcome{Result: new(state.Result), Index: index, Err: e.Err}
		if err := proto.Unmarshal(e.Result, outcomes[i].Result); err != nil {
			return nil, 0, fmt.Errorf("%w: %w", chaterr.ErrUnknownOutcome, err)
		}
	}
	return outcomes, index, nil
}
