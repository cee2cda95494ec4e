package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/rpc/internal/handler"
)

// MarkCaughtUp records that the node has all data that was acknowledged before
// its start. Until then, the node is not ready.
func (r *Reporter) MarkCaughtUp() { r.caughtUp.Store(true) }

// Freshness returns how old the state of the node may be because of its start.
// It does not block.
func (r *Reporter) Freshness() handler.Freshness {
	switch {
	case r.caughtUp.Load():
		return handler.CaughtUp
	case r.options.Machine.IsReplaying():
		return handler.Replaying
	case r.hasNoQuorum():
		return handler.Isolated
	default:
		return handler.CatchingUp
	}
}

// hasNoQuorum reports whether the node has run without a leader for longer than
// an election takes.
func (r *Reporter) hasNoQuorum() bool {
	return min(r.options.Machine.Replica.LeaderlessFor(), time.Since(r.createTime)) >= r.options.StallTimeout
}

// CheckReady returns why the node cannot serve clients now, or nil. It calls no
// other node, and does not block.
func (r *Reporter) CheckReady() error {
	o := r.options
	if r.handlers.Draining() && o.Machine.Replica.Err() == nil && !wait.IsClosed(o.Closed) {
		return chaterr.ErrDraining
	}
	if err := r.CheckInCluster(); err != nil {
		return err
	}
	if !r.caughtUp.Load() {
		return cmp.Or(o.Machine.Replica.CheckShown(), errors.New("the node does not have all acknowledged data yet"))
	}
	return nil
}

// AwaitStart delays a call of the application until the node has been ready
// once. It fails if ctx ends, or if waiting cannot help.
func (r *Reporter) AwaitStart(ctx context.Context) error {
	o := r.options
	for !r.caughtUp.Load() {
		if err := cmp.Or(r.CheckStopped(), o.Machine.Replica.Err(), o.Membership.Removed()); err != nil {
			return err
		}
		if !wait.Sleep(ctx, 10*time.Millisecond) {
			return fmt.Errorf("%w: %w: the node is not ready yet: %s",
				context.Cause(ctx), chaterr.ErrNoLeader, r.Status().Detail)
		}
	}
	return r.CheckStopped()
}

// CheckStopped returns an error if the application must not retry its calls:
// the node is closed, or it is draining and its cluster is gone. Retries would
// only delay the end of the process.
func (r *Reporter) CheckStopped() error {
	o := r.options
	switch {
	case wait.IsClosed(o.Closed):
		return chaterr.ErrClosed
	case r.handlers.Draining() && r.hasNoQuorum():
		return chaterr.ErrClusterStopped
	default:
		return nil
	}
}

// CheckInCluster returns why the node is not part of a working cluster, or nil.
func (r *Reporter) CheckInCluster() error {
	o := r.options
	switch err := o.Machine.Replica.Err(); {
	case err != nil:
		return err
	case wait.IsClosed(o.Closed):
		return chaterr.ErrClosed
	case o.Membership.Removed() != nil:
		return o.Membership.Removed()
	case o.Membership.Problem() != "":
		return r.withURLError(errors.New(o.Membership.Problem()))
	case o.Machine.Replica.Leader() == "":
		return r.withURLError(chaterr.ErrNoLeader)
	case !o.Machine.Replica.Formed():
		return errors.New("waiting for the first log entry of the cluster")
	default:
		return cmp.Or(r.CheckStall(), o.Membership.CheckMinLevel())
	}
}

// withURLError adds the probable cause to err if the node's own URL does not
// work, for example because of a login middleware.
func (r *Reporter) withURLError(err error) error {
	if cause := r.options.Peers.Tunnels.CheckOwnURL(r.options.Advertise); cause != nil {
		return fmt.Errorf("%w; the URL in Advertise does not work: %s", err, cause.Error())
	}
	return err
}

// CheckStall returns an error that wraps ErrNoLeader if the node has received
// no new entries, or could not pass changes on, for longer than an election
// takes, or if its disk hangs. Its clients are better off on another node then.
// That is not so while a quorum has no leader; see [Reporter.IsElecting].
func (r *Reporter) CheckStall() error {
	o := r.options
	if o.Machine.Replica.DiskStall() != nil { // only the finding names the file, because clients read this text
		return fmt.Errorf("%w: the disk of %s hangs", chaterr.ErrNoLeader, o.NodeID)
	}
	if finding, stalled := o.Membership.Stall(); stalled {
		return fmt.Errorf("%w: %s", chaterr.ErrNoLeader, finding.Text)
	}
	if o.Machine.Replica.HasFailedAsLeader() {
		return fmt.Errorf("%w: %s has just given up its leadership because of a fault of its network or disk",
			chaterr.ErrNoLeader, o.NodeID)
	}
	if o.Machine.Replica.LeaderlessFor() >= o.StallTimeout && r.isCutOff() {
		return chaterr.ErrNoLeader
	}
	return nil
}
