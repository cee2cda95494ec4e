package browsertest

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// startHostUsers runs testdata/hostusers.go, and returns its URL.
func startHostUsers(t *testing.T) (url string) {
	t.Helper()
	file := filepath.Join(tempDir, "hostusers")
	if err := build(file, "internal/dev/browsertest/testdata/hostusers.go"); err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(file, filepath.Join(t.TempDir(), "data"))
	cmd.Stderr = os.Stderr
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := errors.Join(in.Close(), cmd.Wait()); err != nil {
			t.Error(err)
		}
	})
	if _, err := fmt.Fscanln(out, &url); err != nil {
		t.Fatal(err)
	}
	return url
}
