package replica

import (
	"context"
	"errors"
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// View returns a view of the state that this node has applied. The caller must
// close it.
func (r *Replica) View() (*state.View, error) {
	v, err := r.options.FSM.View()
	if err == nil {
		v.SetClock(viewClock{r})
	}
	return v, err
}

// viewClock implements [state.Clock].
type viewClock struct{ replica *Replica }

func (c viewClock) NowMS() int64 { return c.replica.Now().UnixMilli() }

// Applied returns the index of the last command that this node has applied.
func (r *Replica) Applied() uint64 { return r.options.FSM.Applied() }

// Formed reports whether this node has applied the command that gives its
// cluster an ID.
func (r *Replica) Formed() bool { return r.options.FSM.ClusterID() != "" }

// WaitApplied waits until this node has applied the entry with this index,
// which must be committed. The error is that of ctx, or wraps
// [chaterr.ErrFault]. It wraps [chaterr.ErrNoLeader] if this node is not a
// server of its cluster, because such a node may never receive the entry.
func (r *Replica) WaitApplied(ctx context.Context, index uint64) error {
	if index <= r.Applied() {
		return nil
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	checkRegularly(ctx, func() {
		if !r.isServer() {
			cancel(fmt.Errorf("%w: this node has left its cluster, or has not received the newest log entries",
				chaterr.ErrNoLeader))
		}
	})
	return r.options.FSM.WaitApplied(ctx, index)
}

// Linearizable waits until this node has applied everything that any node had
// acknowledged before the call. A [Replica.View] that is opened afterwards is
// therefore linearizable. The error is [chaterr.ErrNoLeader] or that of ctx, or
// it wraps [chaterr.ErrFault].
func (r *Replica) Linearizable(ctx context.Context) error {
	if err := r.CatchUp(ctx); err != nil {
		return err
	}
	return r.awaitShown(ctx)
}

// CatchUp is [Replica.Linearizable] for the work on which the [Gate] depends. It
// does not wait for [Replica.CheckShown], so the caller must show nothing of the
// state to users.
func (r *Replica) CatchUp(ctx context.Context) error {
	if err := r.Err(); err != nil {
		return err
	}
	index, err := r.reads.do(ctx)
	if err != nil {
		return err
	}
	return r.WaitApplied(ctx, index)
}

// LeaderReadIndex returns the index up to which another node must apply the log
// before a linearizable read. It fails with [chaterr.ErrNoLeader] unless a
// quorum confirms that this node is the leader.
func (r *Replica) LeaderReadIndex(ctx context.Context) (uint64, error) {
	if err := r.Err(); err != nil {
		return 0, err
	}
	if !r.Leading() {
		return 0, chaterr.ErrNoLeader
	}
	index, err := r.leaderReads.do(ctx)
	if err != nil {
		return 0, err
	}
	return index, r.awaitShown(ctx)
}

// fetchReadIndex returns the read index from the leader, which may be this
// node.
func (r *Replica) fetchReadIndex() (uint64, error) {
	ctx, cancel := context.WithTimeout(r.ctx, ProposeTimeout)
	defer cancel()

	for {
		if r.Leading() {
			return r.leaderReads.do(ctx)
		}
		id, addr := r.leaderWithAddress()
		if id == "" || id == r.options.NodeID {
			return 0, chaterr.ErrNoLeader
		}

		callCtx, done := r.withLeaderContext(ctx, id)
		index, err := r.options.Peers.ReadIndex(callCtx, id, addr)
		leaderChanged := err != nil && callCtx.Err() != nil && ctx.Err() == nil
		done()
		if leaderChanged {
			continue
		}

		if errors.Is(err, chaterr.ErrUnknownOutcome) {
			// A read changes nothing, so its outcome cannot be unknown.
			err = fmt.Errorf("%w: %s does not respond", chaterr.ErrNoLeader, id)
		}
		return index, err
	}
}

// CurrentTerm returns raft's current term. A leader asks the voters for their
// terms to find out whether it is still the leader. This node has not voted in
// a later term than the result, because raft stores a new term and sets it in
// memory before it votes in that term.
func (r *Replica) CurrentTerm() (uint64, error) {
	run := r.raft.Load()
	if run == nil {
		return 0, chaterr.ErrNoLeader
	}
	term, ok := run.currentTerm()
	if !ok {
		return 0, chaterr.ErrNoLeader
	}
	return term, r.Err()
}
