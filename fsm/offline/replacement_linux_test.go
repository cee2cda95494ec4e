package offline

import (
	"os"
	"strings"
	"syscall"
	"testing"

	"example.com/chat/internal/dev/need"
)

// TestRestore_MountPoint: a mount point is rejected before the backup is read,
// and stays empty.
func TestRestore_MountPoint(t *testing.T) {
	dir := t.TempDir()
	need.Root(t, syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m"))
	// after an error, the removal of dir fails the test
	defer func() { _ = syscall.Unmount(dir, syscall.MNT_DETACH) }()

	err := Restore(t.Context(), strings.NewReader("junk"), RestoreOptions{NodeID: "a", DataDir: dir, Advertise: "a:1"})
	if err == nil || !strings.Contains(err.Error(), "is a mount point") {
		t.Errorf("got %v, want the rejection of a mount point", err)
	}
	if entries, err := os.ReadDir(dir); err != nil || len(entries) > 0 {
		t.Errorf("the directory has %v, %v", entries, err)
	}
}
