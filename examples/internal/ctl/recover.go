package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"example.com/chat/fsm/offline"
)

// recoverNode shows what a recovery would do. It recovers the node if --lost
// contains all other servers.
func recoverNode(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	var lost []string
	if t.lost != "" {
		lost = strings.Split(t.lost, ",")
	}
	r, err := offline.Recover(ctx, t.dataDir, lost...)
	if errors.Is(err, offline.ErrServersNotNamed) && t.lost == "" {
		return printRecoveryPlan(t, r, out)
	}
	if err != nil {
		return err
	}
	return t.print(out, map[string]any{"done": true, "node": r.NodeID, "cluster": r.NewClusterID, "old_data_dir": r.OldDataDir},
		"%s is the only node of the new cluster %s; the old directory is %s\n"+
			"start this node as before, and the other nodes with empty directories and --join, but without --expect\n"+
			"delete the old directory when the cluster works, because later deletions do not reach it", r.NodeID, r.NewClusterID, r.OldDataDir)
}

func printRecoveryPlan(t *toolFlags, r offline.Recovery, out io.Writer) error {
	text := fmt.Sprintf("node %s at %s would become the only node of a new cluster\n", r.NodeID, r.Address)
	if r.Address == "" {
		text = fmt.Sprintf("node %s would become the only node of a new cluster\n", r.NodeID)
	}
	if r.Address == "" && len(r.Damage) == 0 {
		text += "  warning: it was removed, or has not joined completely; prefer the directory of one of these servers, or a newer backup\n"
	}
	var ids []string
	for _, s := range r.Removed {
		ids = append(ids, s.ID)
		reason := "does not run"
		if slices.Contains(r.Unreachable, s.ID) {
			reason = "cannot be reached, but may run"
		}
		text += fmt.Sprintf("  %s %s at %s %s\n", s.Role, s.ID, s.Address, reason)
	}
	lost := slices.Clone(ids)
	if len(r.Damage) > 0 {
		lost = append(lost, r.NodeID)
		text += "  warning: the directory is damaged, so acknowledged changes may be lost, and the list of servers may be incomplete;\n" +
			"  compare it with the other nodes and your newest backup; the old directory is kept\n    " + strings.Join(r.Damage, "\n    ") + "\n"
	}
	text += fmt.Sprintf("  the new cluster has all usable log entries of this node, %d, including unacknowledged ones\n", r.LastEntry)
	text += fmt.Sprintf("  its last change is from %s; later messages, deletions, bans, logouts and passwords are lost\n",
		r.LastTime.UTC().Format(time.RFC3339))
	text += "  it does not know servers that were added later; if the cluster runs on such servers, do not recover\n"
	text += fmt.Sprintf("  its last log entry has term %d in cluster %s\n", r.LastTerm, r.OldClusterID)
	text += "  if several nodes have data, recover only one: the cluster with the newest change, then the highest term, then most log entries\n"
	text += fmt.Sprintf("nothing was done; if %s can never run again as before, execute this command:\n%s recover --data-dir %s --lost %s",
		strings.Join(lost, " and "), ShellCommand(os.Args[0]), ShellCommand(t.dataDir), strings.Join(lost, ","))
	return t.print(out, map[string]any{"done": false, "node": r.NodeID, "last_entry": r.LastEntry, "last_time": r.LastTime,
		"old_cluster": r.OldClusterID, "last_term": r.LastTerm, "removed": ids, "unreachable": append([]string{}, r.Unreachable...),
		"damage": append([]string{}, r.Damage...)}, "%s", text)
}

func replayLog(_ context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	r, err := offline.Replay(t.dataDir)
	if err != nil {
		return err
	}
	if r.From == r.To {
		return errors.New("nothing was tested, because the state contains all log entries; " +
			"send some messages, end a follower with kill -9, and copy its directory before you start it again")
	}
	hash, records := fmt.Sprintf("%016x", r.Hash), fmt.Sprintf("%x", r.Content)
	return t.print(out, map[string]any{"first_entry": r.From + 1, "last_entry": r.To, "level": r.Level, "hash": hash, "records": records},
		"applied log entries %d to %d; level %d, hash %s, records %s", r.From+1, r.To, r.Level, hash, records)
}
