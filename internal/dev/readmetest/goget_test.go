package readmetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

const module = "example.com/chat"

// writeHost writes the README's HTTP program with a free port to a file, and
// talk.go beside it, which chats through the program and ends it.
func writeHost(t *testing.T, file string) {
	t.Helper()
	s := &shell{t: t, ports: map[string]string{}}
	writeFile(t, file, s.replacePorts(readQuickstart(t, "http")))
	talk := readDocument(t, "internal/dev/readmetest/testdata/talk.go")
	writeFile(t, filepath.Join(filepath.Dir(file), "talk.go"), s.replacePorts(talk))
}

// checkHost checks the output of the program that writeHost has written.
func checkHost(t *testing.T, out string) {
	t.Helper()
	if !strings.Contains(out, `"hello"`) {
		t.Errorf("the program says %q", out)
	}
	if !strings.Contains(out, "bob finds alice: true") {
		t.Errorf("the second user cannot find the first: %q", out)
	}
}

// goRun runs the go command, and returns what it prints.
func goRun(t *testing.T, dir string, env []string, args ...string) string {
	t.Helper()
	c := exec.CommandContext(t.Context(), "go", args...)
	c.Dir = dir
	c.Env = append(os.Environ(), env...)
	var errs bytes.Buffer
	c.Stderr = &errs

	begun := time.Now()
	out, err := c.Output()
	t.Logf("go %s: %v", strings.Join(args, " "), time.Since(begun).Round(100*time.Millisecond))
	if err != nil {
		t.Fatalf("go %s: %v\n%s%s", strings.Join(args, " "), err, out, errs.Bytes())
	}
	return string(out)
}
