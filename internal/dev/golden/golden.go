// Package golden keeps tests from changing the golden files of a released
// feature level. These files stand for the data of existing clusters, which
// each later version must read.
package golden

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

var write = flag.Bool("write-golden", false, "write the golden files of the current level, unless it is released")

// Path returns the name of a golden file or directory of a level.
func Path(level int, name string) string {
	return filepath.Join("testdata", fmt.Sprintf("level%d-%s", level, name))
}

// IsWriting reports whether the tests run with -write-golden.
func IsWriting() bool { return *write }

// ShouldWrite reports whether a test has to write the golden files of its
// package for the current level. It ends the test if that would replace the
// files of a released level, or if they are missing and nobody writes them.
func ShouldWrite(t testing.TB, level int) bool {
	t.Helper()
	files, _ := filepath.Glob(Path(level, "*")) // the pattern is valid
	if !*write {
		if len(files) == 0 {
			t.Fatalf("level %d has no golden files; see Feature levels in CONTRIBUTING.md", level)
		}
		return false
	}

	if released, _ := Released(t); level <= released && len(files) > 0 {
		t.Fatalf("level %d is released, so %v must stay; see Feature levels in CONTRIBUTING.md", level, files)
	}
	return true
}

// Released returns the level of the last release, and the fields that it knows
// in the payloads of commands, such as "SendMessage.text".
func Released(t testing.TB) (level int, fields []string) {
	t.Helper()
	text, readErr := os.ReadFile(releaseFile(t))
	first, rest, _ := strings.Cut(string(text), "\n")
	level, err := strconv.Atoi(strings.TrimPrefix(strings.TrimSpace(first), "level "))
	if err = errors.Join(readErr, err); err != nil {
		t.Fatal(err)
	}
	return level, strings.Fields(rest)
}

// Release records what [Released] returns from now on.
func Release(t testing.TB, level int, fields []string) {
	t.Helper()
	text := fmt.Appendf(nil, "level %d\n%s\n", level, strings.Join(fields, "\n"))
	if err := os.WriteFile(releaseFile(t), text, 0o666); err != nil {
		t.Fatal(err)
	}
}

// releaseFile returns the path of .release/level.txt in the root of the module.
func releaseFile(t testing.TB) string {
	dir, err := os.Getwd()
	for ; err == nil && dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return filepath.Join(dir, ".release", "level.txt")
		}
	}
	t.Fatal("the test does not run in a module:", err)
	return ""
}
