package replica

import (
	"cmp"
	"errors"
	"fmt"

	"go.uber.org/zap"
)

// replaceDeletedFiles writes the newest log entries and a snapshot again if
// another program has deleted their files. The node could not start without
// them. It returns a deleted path or "", and logs no second failure for the
// path of the previous call.
func (r *Replica) replaceDeletedFiles(previous string) string {
	segment, err := r.options.Dir.SaveDeletedSegment()
	snapshot := r.options.FSM.Snapshots().Incomplete()
	if snapshot != "" {
		err = errors.Join(err, r.replaceIncompleteSnapshots())
	}
	path := cmp.Or(segment, snapshot)
	switch {
	case path == "" || r.ctx.Err() != nil:
	case err == nil:
		r.log.Warn("replaced deleted or truncated files; change nothing in the data directory, not even *.log", zap.String("path", path))
	case path != previous:
		r.log.Error("cannot replace deleted files yet; write a backup before you stop the node", zap.String("path", path), zap.Error(err))
	}
	return path
}

// replaceIncompleteSnapshots takes a snapshot, and removes all older ones.
func (r *Replica) replaceIncompleteSnapshots() error {
	dir, run := r.options.Dir, r.raft.Load()
	if free, total := dir.Space(); total > 0 && free < backupSpace {
		return fmt.Errorf("a snapshot needs %d MiB, and %d MiB are free", backupSpace>>20, free>>20)
	}
	if err := r.awaitFuture(run, run.Snapshot()); err != nil {
		return err
	}
	// The directory of the snapshots may be new.
	return errors.Join(dir.SyncStateDir(), r.options.FSM.Snapshots().RemoveOld())
}
