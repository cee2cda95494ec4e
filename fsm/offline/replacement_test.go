package offline

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"
	"github.com/cockroachdb/pebble/v2/vfs/errorfs"
	"github.com/hashicorp/raft"

	"example.com/chat/fsm/internal/datadir"
	"example.com/chat/fsm/internal/diskfs"
	"example.com/chat/internal/dev/need"
	"example.com/chat/internal/peer/nodeinfo"
)

// TestRestore_KeepsOtherDirectories: a directory with a similar name may be
// that of another node.
func TestRestore_KeepsOtherDirectories(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a")
	for _, other := range []string{dir + ".new", dir + ".unfinished"} {
		assert.NoError(t, os.Mkdir(other, 0o700))
		o := RestoreOptions{NodeID: "a", DataDir: dir, Advertise: "a:1"}
		if err := Restore(t.Context(), strings.NewReader("junk"), o); err == nil {
			t.Error("restored junk")
		}
		if _, err := os.Stat(other); err != nil {
			t.Error(err)
		}
	}

	if _, err := datadir.Open(dir, "a"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Open during a restore: got %v, want fs.ErrExist", err)
	}
}

// TestRecover_SymbolicLink: the data stays on the disk to which the link leads.
func TestRecover_SymbolicLink(t *testing.T) {
	dir, _ := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: raft.ServerAddress(nodeinfo.Server{ID: "b"}.RaftAddress())})
	link := filepath.Join(t.TempDir(), "link")
	need.System(t, os.Symlink(dir, link))

	r, err := Recover(t.Context(), link, "b")
	assert.NoError(t, err)
	for _, path := range []string{dir, link} {
		if v, err := Verify(t.Context(), path); err != nil || v.ClusterID != r.NewClusterID {
			t.Errorf("%s has cluster %q, %v, want %q", path, v.ClusterID, err, r.NewClusterID)
		}
	}
}

// TestRestore_InvalidOptions: Restore creates no directory that a node would
// reject.
func TestRestore_InvalidOptions(t *testing.T) {
	for field, o := range map[string]RestoreOptions{
		"NodeID":    {NodeID: "a/b", DataDir: t.TempDir(), Advertise: "a:1"},
		"DataDir":   {NodeID: "a", Advertise: "a:1"},
		"Advertise": {NodeID: "a", DataDir: t.TempDir(), Advertise: "a"},
	} {
		if err := Restore(t.Context(), strings.NewReader(""), o); err == nil || !strings.Contains(err.Error(), field) {
			t.Errorf("%s: got %v", field, err)
		}
	}
}

// A restored directory and its new parents survive a power loss.
func TestReplacement_Durable(t *testing.T) {
	disk := diskfs.Disk
	durable := map[string]bool{}
	defer func() { diskfs.Disk = disk }()
	diskfs.Disk = errorfs.Wrap(disk, errorfs.InjectorFunc(func(op errorfs.Op) error {
		if op.Kind != errorfs.OpFileSync {
			return nil
		}
		names, err := disk.List(op.Path)
		for _, name := range names {
			durable[name] = true
		}
		return err
	}))

	dir := filepath.Join(t.TempDir(), "a", "b", "data")
	path, err := createReplacement(dir)
	assert.NoError(t, err)
	assert.NoError(t, renameDir(path, dir))
	if !durable["a"] || !durable["b"] || !durable["data"] {
		t.Errorf("the durable names are %v, want a, b and data", durable)
	}
}
