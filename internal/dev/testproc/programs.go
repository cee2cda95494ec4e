package testproc

import (
	"fmt"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
)

const module = "example.com/chat"

// programsDir is the directory of the repository that keeps the programs.
const programsDir = ".programs"

// builds has a function that returns the result of Build, by package.
var builds sync.Map

// Standalone returns the file of the program examples/standalone.
func Standalone(t testing.TB) string {
	t.Helper()
	return Program(t, "examples/standalone")
}

// Program is [Build] for a test.
func Program(t testing.TB, pkg string) string {
	t.Helper()
	file, err := Build(pkg)
	if err != nil {
		t.Fatal(err)
	}
	return file
}

// Build returns the file of a program of the repository, such as
// "examples/embed". The caller must not change the file.
//
// A link takes many seconds, and go build omits it only if its output is
// current. So the tests of all packages and modules share one file.
func Build(pkg string) (file string, err error) {
	once, _ := builds.LoadOrStore(pkg, sync.OnceValues(func() (string, error) { return build(pkg) }))
	return once.(func() (string, error))()
}

func build(pkg string) (file string, err error) {
	root, err := runGo("", "list", "-m", "-f", "{{.Dir}}", module)
	if err != nil {
		return "", err
	}

	file = filepath.Join(root, programsDir, path.Base(pkg))
	if runtime.GOOS == "windows" {
		file += ".exe"
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return "", err
	}

	// go test runs several packages at a time. One links, and the others wait.
	lock, err := os.Create(file + ".lock")
	if err != nil {
		return "", err
	}
	defer func() { _ = lock.Close() }() // releases the lock
	if err := lockFile(lock); err != nil {
		return "", fmt.Errorf("lock %s: %w", lock.Name(), err)
	}

	// A program records its tags and its commit, so other ones would cause
	// another link. Without symbols, the link is faster.
	_, err = runGo(root, "build", "-tags=", "-buildvcs=false", "-ldflags=-s -w", "-o", file, "./"+pkg)
	return file, err
}

func runGo(dir string, args ...string) (string, error) {
	cmd := exec.Command("go", args...)
	cmd.Dir = dir
	var stderr strings.Builder
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}
