//go:build unix

package archtest

import (
	"os/exec"
	"path/filepath"
	"testing"

	"example.com/chat/internal/dev/checkout"
	"example.com/chat/internal/dev/need"
)

// TestExpectTests gives .ci/expect-tests the output of go test and of gotestsum.
func TestExpectTests(t *testing.T) {
	_, err := exec.LookPath("sh")
	need.System(t, err)

	const (
		passed  = "ok  \texample/a\t0.1s\n"
		noneRun = "ok  \texample/b\t0.1s [no tests to run]\n"
		noFiles = "?   \texample/c\t[no test files]\n"
	)
	for name, tt := range map[string]struct {
		args, output, status string
		wantPass             bool
	}{
		"tests pass":                       {"./a ./c", passed + noFiles, "0", true},
		"a test fails":                     {"./a", passed + "FAIL", "1", false},
		"a pattern misses a named package": {"./a ./b", passed + noneRun, "0", false},
		"a pattern misses another package": {"./...", passed + noneRun, "0", true},
		"a pattern misses all packages":    {"./...", noneRun, "0", false},
		"a tag hides all files":            {"./c", noFiles, "0", false},
		"a fuzz target runs":               {"-fuzz X", "fuzz: elapsed: 3s\n" + passed, "0", true},
		"a fuzz target is gone":            {"-fuzz X", "PASS\n" + passed, "0", false},
		"all benchmarks are gone":          {"-bench . ./...", "PASS\n" + passed, "0", false},
		"gotestsum passes":                 {"--packages=./...", "DONE 12 tests in 1s", "0", true},
		"gotestsum finds nothing":          {"--packages=./...", "DONE 0 tests in 1s", "0", false},
	} {
		script := filepath.Join(checkout.Root, ".ci/expect-tests")
		fake := `printf %s "$0"; exit "$1"`
		out, err := exec.Command("sh", script, "sh", "-c", fake, tt.output, tt.status, tt.args).CombinedOutput()
		if (err == nil) != tt.wantPass {
			t.Errorf("%s: got %v:\n%s", name, err, out)
		}
	}
}
