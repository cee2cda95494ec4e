package main

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/cli"
	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
	"example.com/chat/internal/dev/testproc"
	"example.com/chat/rpc/client"
)

// runProgram runs the program, and returns its exit code and output.
func runProgram(t *testing.T, args ...string) (code int, out string) {
	t.Helper()
	self, err := os.Executable()
	assert.NoError(t, err)
	b, err := exec.CommandContext(t.Context(), self, args...).CombinedOutput()
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		t.Fatal(err)
	}
	if exit != nil {
		code = exit.ExitCode()
	}
	return code, string(b)
}

// startNodeProcess starts the program with an output, and kills it at the end
// of the test.
func startNodeProcess(t *testing.T, out io.Writer, args ...string) *testproc.Process {
	t.Helper()
	return startProcessWithEnv(t, out, nil, args...)
}

// startProcessWithEnv is startNodeProcess with additional environment
// variables.
func startProcessWithEnv(t *testing.T, out io.Writer, env []string, args ...string) *testproc.Process {
	t.Helper()
	self, err := os.Executable()
	assert.NoError(t, err)
	cmd := exec.Command(self, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdout = out
	return testproc.Start(t, cmd)
}

func dial(t *testing.T, addr string) *client.Client {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	c, err := client.Dial(ctx, []string{addr})
	assert.NoError(t, err)
	t.Cleanup(func() { _ = c.Close() })
	return c
}

// TestTakeBucket_Replaced follows the advice of CLUSTER_REPLACED.
func TestTakeBucket_Replaced(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	port := testport.One(t)
	dir := t.TempDir()
	files := t.TempDir()
	tool := func(args ...string) (code int, out string) {
		return runProgram(t, append(args, "--servers", "localhost:"+port, "--secret-file", filepath.Join(dir, config.SecretName))...)
	}
	start := func() *testproc.Process {
		return startNodeProcess(t, t.Output(), "--id", "one", "--port", port, "--data-dir", filepath.Join(dir, "data"), "--bucket", files)
	}

	node := start()
	var out string
	for !strings.Contains(out, "leader one") { // until the cluster has formed
		_, out = tool("status")
	}
	id, _, _ := strings.Cut(strings.TrimPrefix(out, "cluster "), ",")

	node.Kill()
	lease := `{"version": "v", "cluster": "new", "generation": "m", "replaced": ["` + id + `"]}`
	assert.NoError(t, os.WriteFile(filepath.Join(files, "owner"), []byte(lease), 0o600))

	start()
	for out = ""; !strings.Contains(out, "cluster "+id); { // until the node listens
		_, out = tool("status")
	}
	assert.Contains(t, out, "CLUSTER_REPLACED")
	assert.NotContains(t, out, "retry")

	code, out := tool("take-bucket", "--bucket", files, "--yes")
	assert.Equal(t, 0, code, "%s", out)
}

// TestTools backs up a running node and kills it. It then verifies its data,
// replays a copy, recovers the node, and restores the backup with the
// subcommands of the program. The recovered and the restored node must have the
// message.
func TestTools(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	port := testport.One(t)
	addr := "localhost:" + port
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	backup := filepath.Join(dir, "backup")
	node := []string{"--id", "one", "--port", port, "--data-dir", data}
	want := func(code int, text string, args ...string) {
		t.Helper()
		got, out := runProgram(t, args...)
		if got != code || !strings.Contains(out, text) {
			t.Errorf("%v: exit %d\n%s", args, got, out)
		}
	}

	running := startNodeProcess(t, t.Output(), node...)
	c := dial(t, addr)
	for _, name := range []string{"alice", "bob"} {
		if _, err := c.Register(t.Context(), name, "correct horse"); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Login(t.Context(), "alice", "correct horse"); err != nil {
		t.Fatal(err)
	}
	if _, err := c.Send(t.Context(), client.ToUser("bob"), client.Draft{Text: "kept"}); err != nil {
		t.Fatal(err)
	}

	// writeBackup must not use this file, which others can read
	assert.NoError(t, os.WriteFile(backup+".tmp", nil, 0o644))
	want(1, "use --secret-file", "backup", "--servers", addr, "--to", backup)
	want(0, "backup contains cluster", "backup", "--servers", addr, "--to", backup, "--secret-file", filepath.Join(dir, config.SecretName))
	if info, err := os.Stat(backup); err != nil || (info.Mode().Perm() != 0o600 && runtime.GOOS != "windows") {
		t.Errorf("the backup: %v, %v", info, err)
	}
	if left, err := filepath.Glob(backup + ".*"); err != nil || len(left) > 1 {
		t.Errorf("left behind: %q, %v", left, err)
	}
	want(1, "already exists", "backup", "--servers", addr, "--to", backup, "--secret-file", filepath.Join(dir, config.SecretName))

	if _, err := c.CreateRoom(t.Context(), "later"); err != nil { // an entry for replay
		t.Fatal(err)
	}
	want(1, "in use", "verify", data)
	want(1, "in use", "recover", "--data-dir", data)

	assert.NoError(t, running.Process.Kill())
	_ = running.Wait()
	want(0, "no corruption: backup", "verify", backup)
	want(0, "no corruption: node one", "verify", data)
	want(0, `"node":"one"`, "verify", data, "--json")

	copied := filepath.Join(dir, "copy")
	assert.NoError(t, os.CopyFS(copied, os.DirFS(data)))
	assert.NoError(t, os.Chmod(copied, 0o700))
	want(0, `"last_entry":`, "replay", "--data-dir", copied, "--json")
	want(0, "applied log entries", "replay", "--data-dir", copied)
	want(1, "start it as before", "recover", "--data-dir", data)

	found := func(what string) {
		t.Helper()
		c := dial(t, addr)
		if _, err := c.Login(t.Context(), "bob", "correct horse"); err != nil {
			t.Fatalf("%s: %v", what, err)
		}
		for m, err := range c.History(t.Context(), client.ToUser("alice"), client.Query{}) {
			if err != nil || m.Text != "kept" {
				t.Errorf("%s: %+v, %v", what, m, err)
			}
		}
	}
	running = startNodeProcess(t, t.Output(), node...)
	found("recovered")
	assert.NoError(t, running.Process.Kill())
	_ = running.Wait()

	node[5] = filepath.Join(dir, "restored")
	want(0, "of a new cluster", "restore", "--from", backup, "--id", "one", "--port", port, "--data-dir", node[5])
	want(1, "not empty", "restore", "--from", backup, "--id", "one", "--port", port, "--data-dir", node[5])
	startNodeProcess(t, t.Output(), node...)
	found("restored")

	b, err := os.ReadFile(backup)
	assert.NoError(t, err)
	b = bytes.Clone(b)
	b[len(b)/2] ^= 8
	assert.NoError(t, os.WriteFile(backup, b, 0o600))
	want(1, "corrupt data", "verify", backup)

	for _, bad := range [][]string{{"verify"}, {"backup"}, {"restore", "--from", "x"}, {"recover"}, {"recover", "--data-dir", ""}, {"replay", "x"}, {"backup", "--nope"}} {
		want(cli.ExitUsage, "Run 'standalone "+bad[0]+" --help'", bad...)
	}
}
