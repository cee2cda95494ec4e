package replica

import (
	"fmt"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/state"
)

// Level returns the cluster's feature level.
func (r *Replica) Level() uint32 { return r.Consistency().Level }

// RaiseLevel raises the cluster's feature level. All servers must support the
// new level.
func (r *Replica) RaiseLevel(level uint32) error {
	_, err := r.ProposeInternal(r.ctx, &state.RaiseLevel{Level: level})
	return err
}

// checkLevel returns an error if a command needs a higher level than the
// cluster has. Servers that are not upgraded yet could not apply such a
// command, and would stop permanently.
func (r *Replica) checkLevel(c *state.Command) error {
	level := r.Level()
	needed := state.RequiredLevel(c, level)
	switch {
	case needed == 0:
		return r.unsupportedError(c)
	case needed <= level:
		return nil
	case !r.Formed(): // this node does not know the level of its cluster yet
		return chaterr.ErrNoLeader
	default:
		return fmt.Errorf("%w: %v needs feature level %d, and the cluster is at level %d "+
			"until all its nodes are upgraded", chaterr.ErrUpgradeNeeded, c.Kind, needed, level)
	}
}

// unsupportedError returns the error for a command that only newer versions
// support.
func (r *Replica) unsupportedError(c *state.Command) error {
	return fmt.Errorf("%w: node %q supports feature level %d, and not this %v: upgrade the node",
		chaterr.ErrUpgradeNeeded, r.options.NodeID, r.options.FSM.MaxLevel(), c.Kind)
}
