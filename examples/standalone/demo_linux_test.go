package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/standalone/internal/demo"
	"example.com/chat/internal/dev/heavy"
	"example.com/chat/internal/dev/testproc"
)

// demoProcess is the demo in a process of its own.
type demoProcess struct {
	t      *testing.T
	input  io.Writer
	tmp    string // its directory for temporary files
	cmd    *testproc.Process
	exited chan struct{}

	mu   sync.Mutex // guards text
	text strings.Builder
}

func startDemoProcess(t *testing.T) *demoProcess {
	t.Helper()
	self, err := os.Executable()
	assert.NoError(t, err)
	p := &demoProcess{t: t, tmp: t.TempDir(), exited: make(chan struct{})}
	cmd := exec.Command(self)
	cmd.Stdout = p
	cmd.Stderr = p
	cmd.Env = append(os.Environ(), "TMPDIR="+p.tmp)
	p.input, err = cmd.StdinPipe()
	assert.NoError(t, err)

	p.cmd = testproc.Start(t, cmd)
	go func() {
		_ = p.cmd.Wait() // checkExit checks the exit code
		close(p.exited)
	}()
	t.Cleanup(func() { _ = p.cmd.Stop(syscall.SIGTERM) }) // it may have exited
	return p
}

func (p *demoProcess) Write(b []byte) (int, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.Write(b)
}

func (p *demoProcess) output() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.text.String()
}

// enter types lines, and waits until the further output matches all patterns.
func (p *demoProcess) enter(lines string, patterns ...string) {
	p.t.Helper()
	start := len(p.output())
	if _, err := fmt.Fprintln(p.input, lines); err != nil {
		p.t.Fatal(err)
	}
	for _, pattern := range patterns {
		p.waitUntil(pattern, func() bool { return regexp.MustCompile(pattern).MatchString(p.output()[start:]) })
	}
}

func (p *demoProcess) waitUntil(condition string, isMet func() bool) {
	p.t.Helper()
	for deadline := time.Now().Add(waitTimeout); !isMet(); time.Sleep(5 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.t.Fatalf("waited for %s; the output is\n%s", condition, p.output())
		}
	}
}

// checkExit waits until the demo exits. It must succeed, and leave no files.
func (p *demoProcess) checkExit() {
	p.t.Helper()
	select {
	case <-p.exited:
	case <-time.After(waitTimeout):
		p.t.Fatal("the program does not exit")
	}
	if left, err := os.ReadDir(p.tmp); p.cmd.ProcessState.ExitCode() != 0 || err != nil || len(left) > 0 {
		p.t.Errorf("%v, files %v, %v:\n%s", p.cmd.ProcessState, left, err, p.output())
	}
}

// TestDemo enters each command of the demo. No message may be lost or
// duplicated, and no process may remain.
func TestDemo(t *testing.T) {
	heavy.OrRace(t) // TestDemoPage runs the demo, too
	const newLeader = `is the leader; no writes for [0-9.]+ s; 0 lost, 0 duplicated`
	p := startDemoProcess(t)
	p.enter("c hello from here", "q quits", "#launch guest: hello from here")
	p.enter("a good idea", "unknown command")
	p.enter("k\nc still there?", "killed the leader", newLeader, "guest: still there", `server\d is ready after`)
	p.enter("a", "server4 .* joins", "3 voters, 1 on standby to replace a voter")
	p.enter("p", "paused the leader", newLeader, "resumed server")

	addr := regexp.MustCompile(`127.0.0.1:\d+`).FindString(p.output())
	secrets, err := filepath.Glob(filepath.Join(p.tmp, "chat-*", config.SecretName))
	if err != nil || len(secrets) != 1 {
		t.Fatalf("secrets: %q, %v", secrets, err)
	}
	p.waitUntil("the tool status", func() bool { // a node may not respond yet
		code, out := runProgram(t, "status", "--servers", addr, "--secret-file", secrets[0])
		return code == 0 && strings.Contains(out, "server1")
	})

	pids := childProcesses(t, p.cmd.Process.Pid)
	if len(pids) != demo.DefaultNodes+1 {
		t.Errorf("the program has the child processes %v, want %d", pids, demo.DefaultNodes+1)
	}

	p.enter("q", "stopping: .* 0 lost, 0 duplicated")
	p.checkExit()
	for _, pid := range pids {
		if syscall.Kill(pid, 0) == nil && !isZombie(pid) {
			t.Errorf("process %d is still there", pid)
		}
	}
}

// childProcesses returns the IDs of the child processes of a process.
func childProcesses(t *testing.T, pid int) (pids []int) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	assert.NoError(t, err)
	for _, f := range files {
		text, err := os.ReadFile(f)
		assert.NoError(t, err)
		for _, s := range strings.Fields(string(text)) {
			child, err := strconv.Atoi(s)
			assert.NoError(t, err)
			pids = append(pids, child)
		}
	}
	return pids
}

// TestDemo_Interrupted checks that Ctrl-C ends the demo during its start, with
// exit code 0.
func TestDemo_Interrupted(t *testing.T) {
	heavy.OrRace(t)
	p := startDemoProcess(t)
	p.waitUntil("the data directory", func() bool {
		files, _ := os.ReadDir(p.tmp) // empty after an error
		return len(files) > 0
	})
	assert.NoError(t, p.cmd.Process.Signal(os.Interrupt))
	p.checkExit()
}

// TestRunDemo_ClosedInput checks that the demo continues after the end of its
// input, and that its output is text without escape codes, or JSON.
func TestRunDemo_ClosedInput(t *testing.T) {
	heavy.OrRace(t)
	t.Parallel()
	for _, asJSON := range []bool{false, true} {
		text := runWithoutInput(t, asJSON)
		if !strings.Contains(text, "0 lost, 0 duplicated") || strings.Contains(text, "\x1b") {
			t.Errorf("JSON %v:\n%s", asJSON, text)
		}
		for line := range strings.Lines(text) {
			if json.Valid([]byte(line)) != asJSON {
				t.Errorf("JSON %v: %q", asJSON, line)
			}
		}
	}
}

// runWithoutInput runs the demo with one node until it has printed how to chat,
// and returns the output.
func runWithoutInput(t *testing.T, asJSON bool) string {
	t.Helper()
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	out, in := io.Pipe()
	done := make(chan error)
	go func() {
		o := demo.Options{Nodes: 1, Port: reserveDemoPorts(t), JSON: asJSON, DataDir: filepath.Join(t.TempDir(), "kept")}
		err := demo.Run(ctx, o, strings.NewReader(""), in)
		_ = in.Close() // never fails
		done <- err
	}()

	// Single bytes, so that the word never arrives in one read.
	text, err := io.ReadAll(io.TeeReader(iotest.OneByteReader(out), &wordTrigger{word: "chat in other terminals", do: cancel}))
	assert.NoError(t, err)
	if err := <-done; err != nil {
		t.Error(err)
	}
	return string(text)
}
