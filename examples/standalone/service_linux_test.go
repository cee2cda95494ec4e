package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/config"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testport"
)

// findInFile returns the first group of the first match in a file of deploy.
func findInFile(t *testing.T, name, pattern string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("deploy", name))
	assert.NoError(t, err)
	match := regexp.MustCompile(pattern).FindSubmatch(text)
	if match == nil {
		t.Fatalf("%s does not contain %s", name, pattern)
	}
	return string(match[1])
}

// TestService runs the command of chat.service with the node.json of deploy.md.
// The node must survive SIGHUP, and systemd must start the node again after a
// crash, but not after wrong usage.
func TestService(t *testing.T) {
	heavy.Only(t)
	t.Parallel()
	ports := testport.Successive(t, 3)
	dir := t.TempDir()
	pairs := []string{"/etc/chat", dir, "%S", dir, "${CREDENTIALS_DIRECTORY}", dir}
	for i, port := range ports {
		pairs = append(pairs, fmt.Sprintf("n%d.example:8443", i+1), fmt.Sprintf("localhost:%d", port))
	}
	local := strings.NewReplacer(pairs...)

	args := strings.Fields(findInFile(t, "chat.service", `ExecStart=\S+ (.*)`))
	for i, arg := range args {
		args[i] = local.Replace(arg)
	}
	noRestart := findInFile(t, "chat.service", `RestartPreventExitStatus=(.*)`)
	if code, out := runProgram(t, append(args, "--prot=1")...); strconv.Itoa(code) != noRestart {
		t.Errorf("wrong usage: exit code %d, want %s: %s", code, noRestart, out)
	}

	nodeJSON := local.Replace(findInFile(t, "../../docs/howto/deploy.md", `(?m)^({"id".*)`))
	assert.NoError(t, os.WriteFile(filepath.Join(dir, "node.json"), []byte(nodeJSON), 0o600))
	assert.NoError(t, config.CreateSecret(filepath.Join(dir, findInFile(t, "chat.service", `LoadCredential=(\w+):`))))

	listens := make(chan struct{})
	ready := make(chan struct{})
	node := startNodeProcess(t, io.MultiWriter(
		&wordTrigger{word: "listens on", do: func() { close(listens) }},
		&wordTrigger{word: "n1 is ready", do: func() { close(ready) }},
	), args...)

	exited := make(chan *os.ProcessState, 1)
	go func() {
		_ = node.Wait() // the state has the result
		exited <- node.ProcessState
	}()
	waitFor := func(event chan struct{}) {
		t.Helper()
		select {
		case <-event:
		case state := <-exited:
			t.Fatalf("the node has ended: %v", state)
		}
	}

	waitFor(listens)
	_ = node.Process.Signal(syscall.SIGHUP) // waitFor notices if the node has ended
	for _, id := range []string{"n2", "n3"} {
		startNodeProcess(t, t.Output(), append(args, "--id", id, "--data-dir", filepath.Join(dir, id))...)
	}
	waitFor(ready)

	_ = node.Process.Signal(syscall.SIGABRT) // the Go runtime ends as after a panic
	if state := <-exited; strconv.Itoa(state.ExitCode()) == noRestart {
		t.Errorf("systemd does not start the node again after a crash: %v", state)
	}
}
