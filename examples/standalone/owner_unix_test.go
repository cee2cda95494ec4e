//go:build unix

package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestNodeSecret_OtherOwner: a node uses no secret and no data directory that another user has put into a shared directory.
func TestNodeSecret_OtherOwner(t *testing.T) {
	for _, name := range []string{secretName, "n1"} {
		dir := t.TempDir()
		dataDir := filepath.Join(dir, "n1")
		_, err := flags{}.nodeSecret(dataDir, io.Discard)
		if err := errors.Join(err, os.Mkdir(dataDir, 0o700), os.Chmod(dir, 0o777)); err != nil {
			t.Fatal(err)
		}
		if _, err := (flags{}).nodeSecret(dataDir, io.Discard); err != nil {
			t.Fatal(err)
		}
		if err := os.Chown(filepath.Join(dir, name), os.Geteuid()+1, -1); err != nil {
			t.Skip("only root can give a file to another user:", err)
		}
		if _, err := (flags{}).nodeSecret(dataDir, io.Discard); err == nil || !strings.Contains(err.Error(), "belongs to user") {
			t.Errorf("%s of another user: got %v", name, err)
		}
	}
}
