package replica

import (
	"context"
	cryptorand "crypto/rand"
	"errors"
	"fmt"
	"math/rand/v2"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/replica/admission"
	"example.com/chat/internal/base/background"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
	"example.com/chat/internal/state/fsmpb"
)

// Level returns the cluster's feature level.
func (r *Replica) Level() uint32 { return r.Consistency().Level }

// RaiseLevel raises the cluster's feature level. The caller must have confirmed
// that all servers support the new level.
func (r *Replica) RaiseLevel(ctx context.Context, level uint32) error {
	_, err := r.enqueueAndWait(ctx, newRaiseCommand(level))
	return err
}

// A cluster skips a random number of IDs in this range when it reaches level 3,
// so that no two clusters give a room the same ID. IDs then have twelve digits.
// They are far above those of lower levels, and exact as JavaScript numbers.
const minSkippedIDs, maxSkippedIDs uint64 = 1e11, 99e10

func newRaiseCommand(level uint32) *state.Command {
	raise := &state.RaiseLevel{Level: level}
	if level >= 3 {
		raise.SkippedIds = minSkippedIDs + rand.Uint64N(maxSkippedIDs-minSkippedIDs)
		raise.StorageSecret = make([]byte, state.StorageKeySize)
		_, _ = cryptorand.Read(raise.StorageSecret) // never fails
	}

	c, _ := state.NewCommand(state.Actor{}, nil, raise) // fails only for invalid UTF-8
	return c
}

// ensureLevel returns nil when this node has applied the feature level that a
// command needs. Only then may the command enter the queue, because a server
// with an older version would stop at it.
//
// If the cluster lacks the level, ensureLevel has the leader raise it. That
// ends the possibility of a rollback, so neither background work nor a command
// that the state would reject causes it.
func (r *Replica) ensureLevel(ctx context.Context, c *state.Command) error {
	level := r.Level()
	needed := state.RequiredLevel(c, level)
	switch {
	case needed == 0:
		return r.unsupportedError()
	case needed <= level:
		return nil
	case !r.Formed(): // this node does not know the level of its cluster yet
		return chaterr.ErrNoLeader
	case needed > r.options.FSM.MaxLevel():
		return r.unsupportedError()
	case background.IsMarked(ctx):
		return fmt.Errorf("%w: %v waits for feature level %d, and the cluster is at level %d; raise the level",
			chaterr.ErrUpgradeNeeded, c.Kind, needed, level)
	}

	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()
	err := r.raiseLevelFor(ctx, c, needed)
	if errors.Is(err, chaterr.ErrUnknownOutcome) || (err != nil && ctx.Err() != nil) {
		// The level may have risen, but the command was not proposed.
		return fmt.Errorf("%w: raise the feature level: %s", chaterr.ErrNoLeader, err.Error())
	}
	return err
}

// raiseLevelFor raises the level for a command, unless the newest state has the
// level already or rejects the command.
func (r *Replica) raiseLevelFor(ctx context.Context, c *state.Command, level uint32) error {
	if err := r.Linearizable(ctx); err != nil {
		return err
	}
	if r.Level() >= level {
		return nil
	}
	if err := r.dryRun(c, level); err != nil {
		return err
	}

	if err := r.RequestLevel(ctx, level); err != nil {
		return err
	}
	if c.Kind != fsmpb.Kind_KIND_RAISE_LEVEL { // otherwise the follower logs its command
		r.log.Info("a command has needed a higher feature level",
			zap.Stringer("command", c.Kind), zap.Uint64("account", c.Account), zap.Uint32("level", level))
	}
	return nil
}

// dryRun returns the error with which the state would reject a command at a
// level.
func (r *Replica) dryRun(c *state.Command, level uint32) error {
	v, err := r.options.FSM.View()
	if err != nil {
		return err
	}
	defer func() { _ = v.Close() }() // the view is only read

	return v.DryRun(c, level, r.Now().UnixMilli())
}

// RequestLevel has the leader raise the level if all servers support it, and
// waits until this node has applied the new level.
func (r *Replica) RequestLevel(ctx context.Context, level uint32) error {
	ctx, cancel := context.WithTimeout(ctx, ProposeTimeout)
	defer cancel()

	if r.Leading() {
		return r.subscribers.raiseLevel(ctx, level)
	}

	// RaiseLevel needs its own level, so the leader calls ensureLevel for it.
	outcomes, index, err := r.callLeader(ctx, []*admission.Proposal{{Command: newRaiseCommand(level)}})
	if err != nil {
		return err
	}
	if err := outcomes[0].Err; err != nil {
		return err
	}
	return r.WaitApplied(ctx, index)
}

// unsupportedError returns the error for a command that only newer versions
// support.
func (r *Replica) unsupportedError() error {
	return fmt.Errorf("%w: the call needs a higher feature level than %d, which %s supports; upgrade %[3]s",
		chaterr.ErrUpgradeNeeded, r.options.FSM.MaxLevel(), r.options.NodeID)
}
