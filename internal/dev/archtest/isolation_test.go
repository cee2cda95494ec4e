package archtest

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"example.com/chat/internal/dev/checkout"
)

// readsSettings matches the code through which a developer's settings can reach
// a test: calls that read variables or start programs, and the imports of the
// packages that make such calls for others.
const readsSettings = `os\.(Getenv|LookupEnv)\(|exec\.Command|credentials\.Env|gomemlimit|` +
	`chat/(examples/internal/(cli|config|connect)|fsm/bucket/s3|internal/dev/(checkout|loopdisk|mutant|s3test|testproc))"`

// TestIsolation expects that each package with such code hides these settings
// from its tests. That includes the nested modules, except deploytest, which
// does not depend on the main module, and only runs checkers on our own files.
func TestIsolation(t *testing.T) {
	files := checkout.Git(t, "grep", "--untracked", "-lE", readsSettings, "--",
		"*.go", ":!internal/dev/testenv", ":!internal/dev/deploytest")
	for file := range strings.Lines(files) {
		dir := os.DirFS(filepath.Join(checkout.Root, path.Dir(file)))
		tests, _ := fs.Glob(dir, "*_test.go") // the pattern is valid
		text, _ := fs.ReadFile(dir, "env_test.go")
		if len(tests) > 0 && !strings.Contains(string(text), module+"/internal/dev/testenv") {
			t.Errorf("%s reads settings; import package testenv in a file env_test.go beside it", strings.TrimSpace(file))
		}
	}
}
