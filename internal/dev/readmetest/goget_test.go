package readmetest

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

const module = "example.com/chat"

// writeHost writes the program of the README with a free port to a file, and
// talk.go beside it, which chats through the program and ends it.
func writeHost(t *testing.T, file string) {
	t.Helper()
	s := &shell{t: t, ports: map[string]string{}}
	writeFile(t, file, s.replacePorts(findBlock(t, "go", "node.Handler(")))
	talk := readDocument(t, "internal/dev/readmetest/testdata/talk.go")
	writeFile(t, filepath.Join(filepath.Dir(file), "talk.go"), s.replacePorts(talk))
}

// checkHost checks the output of the program that writeHost has written.
func checkHost(t *testing.T, out string) {
	t.Helper()
	if !strings.Contains(out, `"hello"`) {
		t.Errorf("the program says %q", out)
	}
}

// checkGRPCPrograms runs the README's gRPC server in the module in dir, and
// then its client twice, as a curious reader would.
func checkGRPCPrograms(t *testing.T, dir string, env []string) {
	t.Helper()
	assert.Equal(t, 3, strings.Count(readDocument(t, readme), "```go\n"), "each block of Go must run")

	s := &shell{t: t, ports: map[string]string{}}
	bin := t.TempDir()
	writeFile(t, filepath.Join(dir, "server", "main.go"), s.replacePorts(findBlock(t, "go", "node.Register(")))
	writeFile(t, filepath.Join(dir, "client", "main.go"), s.replacePorts(findBlock(t, "go", "client.Dial(")))
	goRun(t, dir, env, "build", "-ldflags=-s -w", "-o", bin, "./server", "./client")

	server := exec.CommandContext(t.Context(), filepath.Join(bin, "server"))
	server.Dir = t.TempDir()
	server.Stderr = t.Output()
	assert.NoError(t, server.Start())
	t.Cleanup(func() { _ = server.Wait() }) // the end of the context kills it

	for run := 1; run <= 2; run++ {
		out, err := exec.CommandContext(t.Context(), filepath.Join(bin, "client")).CombinedOutput()
		assert.NoError(t, err, "%s", out)
		assert.Equal(t, run, strings.Count(string(out), "hello <nil>"), "%s", out)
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
