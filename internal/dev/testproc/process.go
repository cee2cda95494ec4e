// Package testproc builds the programs of the repository for tests, and runs
// real processes that end with their test:
//
//	node := testproc.Start(t, exec.Command(testproc.Standalone(t), "--id", "a"))
//	node.Kill()
//
// A command that a test only waits for needs nothing but package exec.
package testproc

import (
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"

	"example.com/chat/internal/dev/must"
)

// Process is a command that has started. On Linux, it also ends if the test
// binary dies, for example after a timeout.
type Process struct {
	*exec.Cmd

	isGroup  bool
	log      string // the file of StartWithLog
	wait     func() error
	hasEnded atomic.Bool
}

// Start starts a command, and kills it at the end of the test. The standard
// error goes to the output of the test, unless the command has another one.
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return start(t, &Process{Cmd: cmd})
}

// StartGroup is [Start] for a program that starts further processes, such as
// nginx. On Unix, [Process.Kill] also kills these processes.
func StartGroup(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	return start(t, &Process{Cmd: cmd, isGroup: true})
}

// StartWithLog is [Start] for a test that reads the output with [Process.Log].
// The test logs the output at its end.
func StartWithLog(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	file := must.Get(os.Create(filepath.Join(t.TempDir(), "log")))
	defer func() { _ = file.Close() }() // the process has its own descriptor
	cmd.Stdout = file
	cmd.Stderr = file

	p := &Process{Cmd: cmd, log: file.Name()}
	t.Cleanup(func() { t.Logf("%v\n%s", cmd, p.Log()) })
	return start(t, p)
}

// Launch starts a command that several tests share. The caller ends it.
func Launch(cmd *exec.Cmd) (*Process, error) {
	p := &Process{Cmd: cmd}
	if err := p.launch(); err != nil {
		return nil, err
	}
	return p, nil
}

func start(t testing.TB, p *Process) *Process {
	t.Helper()
	if p.Stderr == nil {
		p.Stderr = t.Output()
	}

	if err := p.launch(); err != nil {
		t.Fatalf("start %v: %v", p.Cmd, err)
	}
	t.Cleanup(p.Kill)
	return p
}

func (p *Process) launch() error {
	p.SysProcAttr = attributes(p.isGroup)
	p.wait = sync.OnceValue(func() error {
		defer p.hasEnded.Store(true)
		return p.Cmd.Wait()
	})
	return p.Start()
}

// Wait waits until the process has ended. Unlike [exec.Cmd.Wait], it may be
// called again and concurrently, and always returns the same result.
func (p *Process) Wait() error { return p.wait() }

// Signal sends a signal, and does not wait for its effect.
func (p *Process) Signal(signal os.Signal) error { return p.Process.Signal(signal) }

// Stop sends a signal, and returns the result of [Process.Wait]. It also fails
// if the test has already waited for the process.
func (p *Process) Stop(signal os.Signal) error {
	if err := p.Signal(signal); err != nil {
		return err
	}
	return p.Wait()
}

// Kill ends the process as kill -9 does, and waits for it. The process may have
// ended before.
func (p *Process) Kill() {
	// After the end, the ID of the group could belong to somebody else.
	if p.isGroup && !p.hasEnded.Load() {
		killGroup(p.Process.Pid)
	}
	_ = p.Process.Kill() // fails if it has ended
	_ = p.Wait()         // reports the signal
}

// Log returns what a process of [StartWithLog] has printed so far.
func (p *Process) Log() string { return string(must.Get(os.ReadFile(p.log))) }
