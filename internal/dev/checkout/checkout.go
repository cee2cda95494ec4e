// Package checkout lets the tests in internal/dev ask git about the files of
// the repository.
package checkout

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/chat/internal/dev/need"
)

// Root is the directory of the repository, relative to a package in
// internal/dev.
const Root = "../../.."

// Git runs git in the repository, and returns its output. In a copy that is not
// a clone, such as an unpacked archive, it skips the test.
func Git(t testing.TB, args ...string) string {
	t.Helper()
	_, err := os.Stat(filepath.Join(Root, ".git"))
	need.System(t, err)
	_, err = exec.LookPath("git")
	need.System(t, err)

	// In a container, the clone often belongs to another user.
	git := exec.Command("git", append([]string{"-c", "safe.directory=*", "-C", Root}, args...)...)
	git.Stderr = t.Output()
	out, err := git.Output()
	if err != nil {
		t.Fatalf("git %q: %v", args, err)
	}
	return string(out)
}
