package datadir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/fsm/internal/store"
	"example.com/chat/internal/base/chaterr"
	"example.com/chat/internal/peer/nodeinfo"
)

// restoreDirName is the directory in which a running node prepares the state of
// a restored cluster. DESIGN.md of package restore has the invariant.
const restoreDirName = "restore"

func (d *Dir) restoreDir() string { return filepath.Join(d.path, restoreDirName) }

// NewRestoreDir returns an empty directory for a state machine, whose snapshot
// [Dir.AdoptRestored] can then install. The node must belong to no cluster.
func (d *Dir) NewRestoreDir() (string, error) {
	if d.adoptsRestored.Load() || d.Cluster().ID != "" {
		return "", fmt.Errorf("%w: %s belongs to a cluster", chaterr.ErrOtherCluster, d.path)
	}
	if err := d.removeRestoreDir(); err != nil {
		return "", err
	}
	return d.restoreDir(), diskfs.FS{FS: d.fs}.MakeDir(d.restoreDir())
}

// DiscardRestoreDir removes the result of [Dir.NewRestoreDir]. It does nothing
// after a call of [Dir.AdoptRestored], which may have changed node.json even if
// it has failed.
func (d *Dir) DiscardRestoreDir() error {
	if d.adoptsRestored.Load() {
		return nil
	}
	return d.removeRestoreDir()
}

// AdoptRestored makes the node the only server of a restored cluster, and moves
// the snapshot of that cluster from the result of [Dir.NewRestoreDir] to
// [Dir.StateDir]. After a crash, [Open] finds that either both or none of this
// has happened. Raft must not be running.
func (d *Dir) AdoptRestored(c nodeinfo.Cluster) error {
	d.adoptsRestored.Store(true)
	if err := d.Adopt(c); err != nil {
		return err
	}
	return d.finishRestore()
}

// finishRestore completes a restore that node.json has recorded, and discards
// any other one.
func (d *Dir) finishRestore() error {
	if _, err := d.fs.Stat(d.restoreDir()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if d.IsRestoredHere() {
		if err := store.MoveSnapshots(diskfs.FS{FS: d.fs}, d.restoreDir(), d.StateDir()); err != nil {
			return err
		}
	}
	return d.removeRestoreDir()
}

func (d *Dir) removeRestoreDir() error {
	if err := d.fs.RemoveAll(d.restoreDir()); err != nil {
		return err
	}
	return diskfs.FS{FS: d.fs}.SyncDir(d.path)
}

// IsRestoredHere reports whether the cluster was restored or recovered in this
// directory. Its log then begins with a snapshot.
func (d *Dir) IsRestoredHere() bool {
	c := d.Cluster()
	return len(c.Servers) > 0 && nodeinfo.IsRestored(c.ID)
}

// IsUnused reports whether a directory has nothing but the files of a stopped
// node that has never belonged to a cluster. Nothing is lost with them.
func IsUnused(path string) bool {
	isUnknown := func(e fs.DirEntry) bool {
		known := []string{identityFile, "raft.db", "raft.head", "log", "fsm", restoreDirName, probeFile}
		return !slices.Contains(known, strings.TrimSuffix(e.Name(), ".tmp"))
	}
	entries, err := os.ReadDir(path)
	if err != nil || slices.ContainsFunc(entries, isUnknown) {
		return false
	}
	if id, err := ReadIdentity(path); err != nil || id.ClusterID != "" {
		return false
	}

	d, err := OpenAt(DiskLocation(path), "")
	if err != nil {
		return false
	}
	last, err := d.log.LastIndex()
	snapshots, _ := os.ReadDir(filepath.Join(d.StateDir(), "snapshots")) // may be missing
	if err := errors.Join(err, d.Close()); err != nil {
		return false
	}
	return d.Cluster().ID == "" && last == 0 && len(snapshots) == 0
}
