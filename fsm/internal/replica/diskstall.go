package replica

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"time"

	"go.uber.org/zap"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/base/wait"
	"example.com/chat/membership/cluster"
	"example.com/chat/membership/finding"
)

// A disk operation that is late has lost nothing. So it makes the node unready
// only for as long as it lasts, and is given up only at the shutdown.

// abandonTimeout is how long a shutdown may take after the node has given up a
// hanging disk operation.
const abandonTimeout = 15 * time.Second

// DiskStall returns an error that names a disk operation which has lasted
// longer than [Options.DiskTimeout] and has not ended, or nil. It does not
// block.
func (r *Replica) DiskStall() error {
	if err := r.diskStall.Load(); err != nil {
		return *err
	}
	return nil
}

// DiskFindings returns DISK_HANGS during a [Replica.DiskStall].
func (r *Replica) DiskFindings() []cluster.Finding {
	stall := r.DiskStall()
	if stall == nil {
		return nil
	}

	path := r.options.Dir.Path()
	advice := fmt.Sprintf("check the volume of %s, and whether the process has free file descriptors; "+
		"the node resumes automatically when the operation completes", path)
	if diskfs.LacksSpace(stall) {
		advice = fmt.Sprintf("enlarge the volume of %s, or free space there, "+
			"but do not delete anything in that directory; the node then resumes automatically", path)
	}

	id := r.options.NodeID
	text := fmt.Sprintf("%s is turning its clients away: %v", id, stall)
	return []cluster.Finding{finding.Critical(cluster.DiskHangs, id, text, advice)}
}

// watchDisk keeps DiskStall up to date until Close. It logs at once, because a
// short finding would not reach the log.
func (r *Replica) watchDisk() {
	for stall := range r.diskChecks(r.ctx) {
		wasStalled := r.DiskStall() != nil
		r.diskStall.Store(&stall)

		switch {
		case stall != nil && !wasStalled:
			r.log.Warn("disk hangs; the node is not ready until it responds", zap.Error(stall))
		case stall == nil && wasStalled:
			r.log.Warn("disk responds again")
		}
	}
}

// diskChecks regularly yields the overdue operation, or nil, until ctx ends.
func (r *Replica) diskChecks(ctx context.Context) iter.Seq[error] {
	// The file system knows the name of the file, but does not see raft.db.
	files := diskfs.Watchdog{Calls: &r.options.Dir.FS().Calls, Limit: r.options.DiskTimeout}
	log := diskfs.Watchdog{Calls: r.storage.Calls(), Limit: r.options.DiskTimeout}

	return func(yield func(error) bool) {
		for range wait.Ticks(ctx, files.Interval()) {
			inFile := files.Check()
			inLog := log.Check()
			if !yield(cmp.Or(inFile, inLog)) {
				return
			}
		}
	}
}

// GuardShutdown runs a function that closes the node, and returns an error if
// the disk hangs. The node then fails, so that its parts stop waiting for each
// other. If a part itself waits for the disk, the function finishes in the
// background when the disk responds.
func (r *Replica) GuardShutdown(shutDown func() error) error {
	if r.storage == nil { // the replica has not started
		return shutDown()
	}

	var result error
	running, finish := context.WithCancel(context.Background())
	go func() {
		defer finish()
		result = shutDown()
	}()

	// DiskStall may still name an operation that has just ended, so check anew.
	stall := r.awaitDiskStall(running)
	if stall == nil {
		return result
	}

	r.abandonDisk(stall)
	wait.Sleep(running, abandonTimeout)
	return fmt.Errorf("%w: the shutdown is incomplete: %w", chaterr.ErrFault, stall)
}

// awaitDiskStall returns the next overdue operation, or nil when ctx has ended.
func (r *Replica) awaitDiskStall(ctx context.Context) error {
	for stall := range r.diskChecks(ctx) {
		if stall != nil {
			return stall
		}
	}
	return nil
}

// abandonDisk makes the node fail as if a hanging operation had failed.
func (r *Replica) abandonDisk(stall error) {
	r.Fail(stall)
	r.storage.Fail(stall)
	r.options.Dir.FS().Fail(stall)
}
