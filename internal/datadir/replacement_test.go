package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
	"go.uber.org/zap"

	"example.com/chat/internal/node"
)

// TestRestore_KeepsOtherDirectories: a directory with a similar name may be
// that of another node.
func TestRestore_KeepsOtherDirectories(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "a")
	for _, other := range []string{dir + ".new", dir + ".unfinished"} {
		if err := os.Mkdir(other, 0o700); err != nil {
			t.Fatal(err)
		}
		if err := Restore(strings.NewReader("junk"), dir, "a", "a:1", false, zap.NewNop()); err == nil {
			t.Error("restored junk")
		}
		if _, err := os.Stat(other); err != nil {
			t.Error(err)
		}
	}
	if _, err := Open(dir, "a"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Open during a restore: got %v, want fs.ErrExist", err)
	}
}

// TestRecover_SymbolicLink: the data stays on the disk to which the link leads.
func TestRecover_SymbolicLink(t *testing.T) {
	dir, _ := newStoppedNode(t, false, raft.Server{ID: "b/1", Address: raft.ServerAddress(node.Server{ID: "b"}.RaftAddress())})
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(dir, link); err != nil {
		t.Skip("this system cannot create symbolic links:", err)
	}
	r, err := Recover(t.Context(), link, zap.NewNop(), []string{"b"})
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range []string{dir, link} {
		if v, err := Verify(path, zap.NewNop()); err != nil || v.ClusterID != r.NewClusterID {
			t.Errorf("%s has cluster %q, %v, want %q", path, v.ClusterID, err, r.NewClusterID)
		}
	}
}
