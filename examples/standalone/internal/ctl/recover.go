package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/bucketurl"
	"example.com/chat/fsm/offline"
)

// recoverNode shows what a recovery would do. It recovers the node if --lost
// names all other servers, or with --yes, which is short for that. A corrupt
// node must also name itself in --lost. --yes does not do so, because the
// operator must first read about the corruption.
func recoverNode(ctx context.Context, c *call) error {
	plan, err := offline.Recover(ctx, c.dataDir) // changes nothing without names
	if !errors.Is(err, offline.ErrServersNotNamed) {
		return err
	}

	lost := config.SplitList(c.lost)
	switch {
	case len(lost) > 0:
	case !c.yes:
		// The plan names the command that confirms it.
		return cmp.Or(printRecoveryPlan(c, plan), errors.Join(cli.ErrReported, cli.ErrNotConfirmed))
	case len(plan.Corruption) > 0:
		return cmp.Or(printRecoveryPlan(c, plan), cli.ErrReported)
	default:
		for _, s := range plan.Removed {
			lost = append(lost, s.ID)
		}
	}

	if err := checkLeaseEnded(ctx, c); err != nil {
		return err
	}
	r, err := offline.Recover(ctx, c.dataDir, lost...)
	if err != nil {
		return err
	}

	return c.print(
		map[string]any{"done": true, "node": r.NodeID, "cluster": r.NewClusterID, "old_data_dir": r.OldDataDir},
		"%s is the only node of the new cluster %s; the old directory is %s\n"+
			"its last change is from %s; repeat later erasures, deletions, bans, logouts and password changes\n"+
			"start this node as before, and any other nodes with empty directories and --join, but without --expect\n"+
			"delete the old directory when the cluster works, because later deletions do not reach it",
		r.NodeID, r.NewClusterID, r.OldDataDir, r.LastTime.UTC().Format(time.RFC3339))
}

// checkLeaseEnded fails if servers that seem lost still renew the lease of the
// bucket. The bucket may be lost together with the servers, so its errors only
// cause a warning.
func checkLeaseEnded(ctx context.Context, c *call) error {
	if c.bucket == "" {
		return nil
	}
	b, err := bucketurl.Open(c.bucket)
	if err != nil {
		return err
	}

	err = offline.AwaitLeaseEnd(ctx, b, c.progress.show)
	c.progress.clear()
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.Is(err, offline.ErrBucketInUse):
		return fmt.Errorf("%w in %s, so it still has a leader, and nothing was done; "+
			"start this node as before, or stop all nodes of that cluster first", err, b)
	case err != nil:
		_, _ = fmt.Fprintf(c.progress.log, "warning: cannot check in %s whether the cluster still runs: %v\n", b, err)
	}
	return nil
}

// printRecoveryPlan prints what a recovery would keep and lose, and the command
// that executes the recovery.
func printRecoveryPlan(c *call, r offline.Recovery) error {
	var text strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&text, format+"\n", args...) }
	if r.Address != "" && len(r.Removed) > 0 { // a single node may advertise no address
		line("node %s at %s would become the only node of a new cluster", r.NodeID, r.Address)
	} else {
		line("node %s would become the only node of a new cluster", r.NodeID)
	}
	if r.Address == "" && len(r.Corruption) == 0 {
		line("  warning: it was removed, or has not joined completely; " +
			"prefer the directory of one of these servers, or a newer backup")
	}

	var ids []string
	for _, s := range r.Removed {
		ids = append(ids, s.ID)
		reason := "does not run"
		if slices.Contains(r.Unreachable, s.ID) {
			reason = "cannot be reached, but may run"
		}
		line("  %s %s at %s %s", s.Role, s.ID, s.Address, reason)
	}

	lost := slices.Clone(ids)
	if len(r.Corruption) > 0 {
		lost = append(lost, r.NodeID)
		line("  warning: the directory is corrupt, so acknowledged changes may be lost, " +
			"and the list of servers may be incomplete;")
		line("  compare it with the other nodes and your newest backup; the old directory is kept")
		line("    %s", strings.Join(r.Corruption, "\n    "))
	}

	line("  the new cluster has all usable log entries of this node, %d, including unacknowledged ones", r.LastEntry)
	line("  its last change is from %s; later messages, deletions, bans, logouts and passwords are lost",
		r.LastTime.UTC().Format(time.RFC3339))
	line("  it does not know servers that were added later; if the cluster runs on such servers, do not recover")
	line("  its last log entry has term %d in cluster %s", r.LastTerm, r.OldClusterID)
	line("  if several nodes have data, recover only one: " +
		"the cluster with the newest change, then the highest term, then most log entries")
	line("nothing was done; if %s can never run again as before, execute this command:", strings.Join(lost, " and "))

	command := ShellCommand(os.Args[0]) + " recover --data-dir " + quoteForShell(c.dataDir)
	if c.bucket != "" && c.bucket != bucketurl.Default(c.dataDir) {
		command += " --bucket " + quoteForShell(c.bucket)
	}

	return c.print(map[string]any{
		"done":        false,
		"node":        r.NodeID,
		"last_entry":  r.LastEntry,
		"last_time":   r.LastTime,
		"old_cluster": r.OldClusterID,
		"last_term":   r.LastTerm,
		"removed":     ids,
		"unreachable": append([]string{}, r.Unreachable...),
		"corruption":  append([]string{}, r.Corruption...),
	}, "%s%s --lost %s", &text, command, strings.Join(lost, ","))
}

// replayLog applies the log in a copy of a data directory, and prints hashes of
// the resulting state.
func replayLog(ctx context.Context, c *call) error {
	r, err := offline.Replay(ctx, c.dataDir)
	if err != nil {
		return err
	}
	if r.From == r.To {
		return errors.New("nothing was tested, because the state contains all log entries; " +
			"send some messages, stop a follower with kill -9, and copy its directory before you start it again")
	}

	hash := fmt.Sprintf("%016x", r.Hash)
	records := fmt.Sprintf("%x", r.Content)
	return c.print(map[string]any{
		"first_entry": r.From + 1,
		"last_entry":  r.To,
		"level":       r.Level,
		"hash":        hash,
		"records":     records,
	}, "applied log entries %d to %d; level %d, hash %s, records %s", r.From+1, r.To, r.Level, hash, records)
}
