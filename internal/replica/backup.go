package replica

import (
	"context"
	"errors"
	"io"
	"time"

	"github.com/hashicorp/raft"

	"example.com/chat/internal/chaterr"
)

const (
	// maxBackups is the number of backups that can run at the same time.
	maxBackups = 2
	// leaderTimeout is how long a backup waits for a leader before it continues without one.
	leaderTimeout = 2 * time.Second
)

// Backup writes a snapshot to w, in the format that fsm.Snapshots.Import reads. It contains everything that was
// acknowledged before the call. If no leader answers, it contains what this node has applied. The node serves requests
// meanwhile. Backup returns chaterr.ErrOverloaded if maxBackups others are running.
func (r *Replica) Backup(ctx context.Context, w io.Writer) error {
	if err := r.Err(); err != nil {
		return err
	}
	select {
	case r.backupSlots <- struct{}{}:
		defer func() { <-r.backupSlots }()
	default:
		return chaterr.ErrOverloaded
	}
	leaderCtx, cancel := context.WithTimeout(ctx, leaderTimeout)
	_ = r.Linearizable(leaderCtx) // without a leader, the backup contains what this node has applied
	cancel()
	run := r.raft.Load()
	if run == nil {
		return chaterr.ErrClosed
	}
	if err := r.awaitFuture(run, run.Snapshot()); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return err
	}
	if err := r.options.FSM.WriteBackup(contextWriter{ctx, w}); err != nil {
		return err
	}
	r.backups.Add(1)
	return nil
}

// Backups returns the number of complete backups that this node has written since its start.
func (r *Replica) Backups() uint64 { return r.backups.Load() }

// contextWriter is a writer that fails when its context ends.
type contextWriter struct {
	ctx    context.Context
	writer io.Writer
}

func (w contextWriter) Write(p []byte) (int, error) {
	if w.ctx.Err() != nil {
		return 0, context.Cause(w.ctx)
	}
	return w.writer.Write(p)
}
