package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
)

// standardFile is the name of the standard output in --to, and of the standard
// input in --from and in the arguments of verify.
const standardFile = "-"

// writeBackup writes a backup. It fails afterwards if the backup may be from
// the wrong one of two clusters.
func writeBackup(ctx context.Context, t *toolFlags, _ io.Reader, out io.Writer) error {
	status, err := t.requestStatus(ctx)
	switch {
	case err != nil:
	case status.Leader == "":
		err = errors.New("no leader is known, so a backup could lack acknowledged messages; " +
			"the command status shows the next step; to save the data of a node now, stop it and copy its data directory")
	case t.to == standardFile:
		err = t.cluster.Backup(ctx, out)
	default:
		err = writeBackupFile(ctx, t, out)
	}
	if err == nil && hasFinding(status.Findings, cluster.SecondCluster) {
		return fmt.Errorf("the backup is from cluster %s, but a second cluster runs; the command status shows the next step", status.ClusterID)
	}
	return err
}

// writeBackupFile writes a backup to a temporary file, verifies it, and then
// gives it its name.
func writeBackupFile(ctx context.Context, t *toolFlags, out io.Writer) (err error) {
	if _, err := os.Lstat(t.to); err == nil {
		return fmt.Errorf("%s already exists; choose another name, or delete it", t.to)
	}
	// only this user can read it, and no other process has its name
	f, err := os.CreateTemp(filepath.Dir(t.to), filepath.Base(t.to)+".*.tmp")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the directory %s does not exist; create it, or choose another one", filepath.Dir(t.to))
	}
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name())
		}
	}()
	err = errors.Join(t.cluster.Backup(ctx, f), f.Sync(), f.Close())
	if err != nil {
		return err
	}
	v, err := offline.Verify(f.Name())
	if err != nil {
		return err
	}
	if err := os.Rename(f.Name(), t.to); err != nil {
		return err
	}
	return t.print(out, map[string]any{"file": t.to, "cluster": v.ClusterID, "applied": v.Applied, "records": v.Records},
		"%s contains cluster %s up to log entry %d; number of records: %d", t.to, v.ClusterID, v.Applied, v.Records)
}

func verifyData(_ context.Context, t *toolFlags, in io.Reader, out io.Writer) error {
	path := t.arguments[0]
	if path == standardFile {
		dir, err := os.MkdirTemp("", "chat-verify-") // also for the files that Verify unpacks
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		path = filepath.Join(dir, "stdin")
		if err := copyToFile(path, in); err != nil {
			return err
		}
	}
	v, err := offline.Verify(path)
	if err != nil {
		return err
	}
	if v.Backup {
		return t.print(out, map[string]any{"cluster": v.ClusterID, "applied": v.Applied, "records": v.Records},
			"no damage: backup of cluster %s up to log entry %d; number of records: %d", v.ClusterID, v.Applied, v.Records)
	}
	return t.print(out, map[string]any{
		"node": v.NodeID, "cluster": v.ClusterID, "first_entry": v.FirstEntry, "last_entry": v.LastEntry, "snapshots": v.Snapshots, "applied": v.Applied, "records": v.Records,
	}, "no damage: node %s of cluster %s; log entries %d to %d; %d snapshots; state up to log entry %d; number of records: %d",
		v.NodeID, v.ClusterID, v.FirstEntry, v.LastEntry, v.Snapshots, v.Applied, v.Records)
}

func copyToFile(name string, in io.Reader) error {
	f, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, in)
	return errors.Join(err, f.Close())
}

func restoreBackup(_ context.Context, t *toolFlags, in io.Reader, out io.Writer) error {
	if t.from != standardFile {
		f, err := os.Open(t.from)
		if err != nil {
			return err
		}
		defer func() { _ = f.Close() }()
		in = f
	}
	o := offline.RestoreOptions{NodeID: t.id, DataDir: t.dataDir, Advertise: net.JoinHostPort(t.host, strconv.Itoa(t.port))}
	o.ResetTime = t.resetTime
	if err := offline.Restore(in, o); err != nil {
		return err
	}
	return t.print(out, map[string]any{"node": t.id, "address": o.Advertise, "data_dir": t.dataDir},
		"%s now contains node %s of a new cluster. Stop all old nodes. Start it with\n  standalone --id %s --host %s --port %d --data-dir %s\n"+
			"and other nodes with empty directories and --join %s.\n"+
			"All users must log in again. Repeat the erasures, deletions and bans since the backup.",
		t.dataDir, t.id, t.id, t.host, t.port, t.dataDir, o.Advertise)
}
