package ctl

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"example.com/chat/examples/internal/config"
	"example.com/chat/fsm/offline"
	"example.com/chat/membership/cluster"
)

// standardFile is the name of the standard output in --to, and of the standard
// input in --from and in the arguments of verify.
const standardFile = "-"

// writeBackup writes a backup. During a split brain, it still writes the
// backup, but returns an error, because the backup may be of the wrong cluster.
func writeBackup(ctx context.Context, c *call) error {
	if err := c.readBackupKeys(); err != nil {
		return err
	}

	status, err := c.requestStatus(ctx)
	switch {
	case err != nil:
	case status.Leader == "":
		err = errors.New("no leader is known, so a backup could lack acknowledged messages; " +
			"the status command shows the next step; " +
			"to save the data of a node now, stop it and copy its data directory")
	case c.to == standardFile:
		err = c.downloadBackup(ctx, c.out)
	default:
		err = writeBackupFile(ctx, c)
	}

	if err == nil && hasFinding(status.Findings, cluster.SplitBrain) {
		return fmt.Errorf("the backup is from cluster %s, but there is a split brain; "+
			"the status command shows the next step", status.ClusterID)
	}
	return err
}

// writeBackupFile writes a backup to a temporary file, verifies it, and only
// then renames it. So a file with the name of --to is always a complete backup.
func writeBackupFile(ctx context.Context, c *call) (err error) {
	if _, err := os.Lstat(c.to); err == nil {
		return fmt.Errorf("%s already exists; choose another name, or delete it", c.to)
	}

	// Only this user can read the new file, and no other process uses its name.
	f, err := os.CreateTemp(filepath.Dir(c.to), filepath.Base(c.to)+".*.tmp")
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("the directory %s does not exist; create it, or choose another one", filepath.Dir(c.to))
	}
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			_ = os.Remove(f.Name())
		}
	}()

	err = c.downloadBackup(ctx, f)
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}

	v, err := offline.Verify(ctx, f.Name(), c.verifyOptions()...)
	if errors.Is(err, offline.ErrBackupKey) {
		return fmt.Errorf("%s was not written, because this command needs the key of the nodes to verify it: %w", c.to, err)
	} else if err != nil {
		return err
	}

	if err := config.PublishFile(f.Name(), c.to, os.Rename); err != nil {
		return err
	}
	return c.print(
		map[string]any{"file": c.to, "cluster": v.ClusterID, "applied": v.Applied, "records": v.Records},
		"%s contains cluster %s up to log entry %d; number of records: %d", c.to, v.ClusterID, v.Applied, v.Records)
}

// verifyData checks a backup, a bucket, or the data of a stopped node.
func verifyData(ctx context.Context, c *call) error {
	hasPath := len(c.arguments) > 0
	hasBucket := c.bucket != ""
	if hasPath == hasBucket {
		return config.UsageErrorf("want either PATH or --bucket")
	}
	if err := c.readBackupKeys(); err != nil {
		return err
	}
	if hasBucket {
		return verifyBucket(ctx, c)
	}

	path := c.arguments[0]
	if path == standardFile {
		// Verify needs a file, and unpacks it into the directory of that file.
		dir, err := os.MkdirTemp("", "chat-verify-")
		if err != nil {
			return err
		}
		defer func() { _ = os.RemoveAll(dir) }()
		path = filepath.Join(dir, "stdin")
		if err := copyToFile(path, c.in); err != nil {
			return err
		}
	}

	v, err := offline.Verify(ctx, path, c.verifyOptions()...)
	if err != nil {
		return err
	}
	if v.Backup {
		return c.print(map[string]any{"cluster": v.ClusterID, "applied": v.Applied, "records": v.Records},
			"no corruption: backup of cluster %s up to log entry %d; number of records: %d",
			v.ClusterID, v.Applied, v.Records)
	}
	return c.print(map[string]any{
		"node":        v.NodeID,
		"cluster":     v.ClusterID,
		"first_entry": v.FirstEntry,
		"last_entry":  v.LastEntry,
		"snapshots":   v.Snapshots,
		"applied":     v.Applied,
		"records":     v.Records,
	}, "no corruption: node %s of cluster %s; log entries %d to %d; %d snapshots; "+
		"state up to log entry %d; number of records: %d",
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
