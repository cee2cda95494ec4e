package main

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/iotest"
	"time"
	"unicode/utf8"

	"golang.org/x/sys/unix"

	"example.com/chat/examples/internal/config"
	"example.com/chat/examples/internal/demo"
	"example.com/chat/internal/dev/heavy"
)

// console runs the program in a pseudo-terminal.
type console struct {
	t        *testing.T
	keyboard *os.File
	tmp      string
	cmd      *exec.Cmd
	exited   chan struct{}

	mu   sync.Mutex
	text bytes.Buffer
}

// openConsole starts the demo in a terminal with a number of columns and rows.
func openConsole(t *testing.T, width, height int, env ...string) *console {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	tty, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	c := &console{t: t, keyboard: keyboard, tmp: t.TempDir(), exited: make(chan struct{})}
	c.resize(width, height)
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	c.cmd = exec.Command(self)
	// as with go run ./examples/standalone
	c.cmd.Args[0], c.cmd.Dir = "/tmp/go-build1/b001/exe/standalone", "../.."
	c.cmd.Stdin, c.cmd.Stdout, c.cmd.Stderr = tty, tty, tty
	c.cmd.Env = append(append(os.Environ(), "TERM=xterm", "NO_COLOR=", "TMPDIR="+c.tmp), env...)
	c.cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	_ = tty.Close() // the program has its own descriptor
	read := make(chan struct{})
	go func() {
		defer close(read)
		_, _ = io.Copy(c, keyboard) // ends with the last process at the terminal
	}()
	go func() {
		_ = c.cmd.Wait() // waitForExit returns the exit code
		<-read           // the last output
		close(c.exited)
	}()
	t.Cleanup(func() {
		_ = c.cmd.Process.Signal(syscall.SIGTERM)
		<-c.exited
		_ = keyboard.Close()
	})
	return c
}

func (c *console) resize(width, height int) {
	c.t.Helper()
	if err := unix.IoctlSetWinsize(int(c.keyboard.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: uint16(height), Col: uint16(width)}); err != nil {
		c.t.Fatal(err)
	}
}

func (c *console) Write(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.Write(b)
}

func (c *console) output() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.text.String()
}

func (c *console) press(keys string) {
	c.t.Helper()
	if _, err := io.WriteString(c.keyboard, keys); err != nil {
		c.t.Fatal(err)
	}
}

var escapes = regexp.MustCompile("\x1b\\[[0-9;?]*[A-Za-z]")

// latestFrame returns the last complete frame.
func (c *console) latestFrame() string {
	frames := strings.Split(c.output(), "\x1b[H")
	for i := len(frames) - 1; i > 0; i-- {
		if f, complete := strings.CutSuffix(frames[i], "\x1b[K\x1b[J"); complete {
			return strings.ReplaceAll(f, "\x1b[K\r\n", "\n")
		}
	}
	return ""
}

// waitForFrame waits for a frame that matches a pattern, and returns it. It
// ignores colours.
func (c *console) waitForFrame(pattern string) string {
	c.t.Helper()
	re := regexp.MustCompile(pattern)
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
		if f := c.latestFrame(); re.MatchString(escapes.ReplaceAllString(f, "")) {
			return f
		}
		if time.Now().After(deadline) {
			c.t.Fatalf("no frame has %q; the last one is\n%s", pattern, c.latestFrame())
		}
	}
}

// waitForExit waits until the program exits, and returns its exit code.
func (c *console) waitForExit() int {
	c.t.Helper()
	select {
	case <-c.exited:
	case <-time.After(time.Minute):
		c.t.Fatal("the program does not exit")
	}
	return c.cmd.ProcessState.ExitCode()
}

// TestDemo kills the leader in a terminal with 80 columns, adds a node and
// pauses the leader with 120 columns, and continues with 40 columns. No message
// may be lost or duplicated, and no process may remain. With -update, it draws
// the picture of the README.
func TestDemo(t *testing.T) {
	if !*update {
		heavy.Only(t) // TestRunDemo_ClosedInput runs the demo, too
	}
	const width, height = 80, 24
	c := openConsole(t, width, height)
	healthy := c.waitForFrame(`leader .*\n(.*\n)*Sent \d{3,}`)
	c.press("k")
	killed := c.waitForFrame(`(?s)down, restarts in.*tolerates no further failure`)
	reelected := c.waitForFrame(`is the leader; no writes for [0-9.]+ s; 0 lost, 0 duplicated`)
	restarted := c.waitForFrame(`(?s)tolerates 1 further failure.*server\d is ready after`)
	for _, f := range []string{killed, reelected, restarted} {
		for line := range strings.Lines(escapes.ReplaceAllString(f, "")) {
			if n := utf8.RuneCountInString(strings.TrimRight(line, "\n")); n > width {
				t.Errorf("a line of %d columns: %q", n, line)
			}
		}
	}
	if *update {
		for _, f := range []*string{&healthy, &killed, &reelected, &restarted} {
			*f = strings.ReplaceAll(*f, c.tmp, "/tmp")
		}
		drawPicture(t, width, height, []string{healthy, killed, reelected, restarted})
	}
	t.Logf("\n%s\n%s\n%s", killed, reelected, restarted)
	c.resize(120, 30)
	c.press("a")
	t.Logf("\n%s", c.waitForFrame(`(?s)server4 +127.0.0.1:\d+ +\d+ +standby.*3 voters, 1 on standby to replace a voter`))
	c.press("p")
	c.waitForFrame(`paused, resumes in`)
	c.waitForFrame(`(?s)leader; no writes.*leader; no writes`)
	c.resize(40, 15)
	t.Logf("\n%s", c.waitForFrame(`(?m)^  node +role +term +applied`))
	c.waitForFrame(`(?m)^  server1 +(leader|follower) `) // it may be the one that was paused
	addr := regexp.MustCompile(`127.0.0.1:\d+`).FindString(healthy)
	secrets, err := filepath.Glob(filepath.Join(c.tmp, "chat-*", config.SecretName))
	if err != nil || len(secrets) != 1 {
		t.Fatalf("secrets: %q, %v", secrets, err)
	}
	for start := time.Now(); ; time.Sleep(100 * time.Millisecond) { // a node may not answer yet
		code, out := runProgram(t, "status", "--servers", addr, "--secret-file", secrets[0])
		if code == 0 && strings.Contains(out, "server1") {
			break
		}
		if time.Since(start) > time.Minute {
			t.Fatalf("status: exit code %d\n%s", code, out)
		}
	}
	final := c.waitForFrame(`Lost 0  duplicated 0`)
	if n := strings.Count(final, "\n") + 1; n > 15 {
		t.Errorf("%d lines where 15 are", n)
	}
	pids := childProcesses(t, c.cmd.Process.Pid)
	if len(pids) != demo.DefaultNodes+1 {
		t.Errorf("the program has the child processes %v, want %d", pids, demo.DefaultNodes+1)
	}
	c.press("q")
	if code := c.waitForExit(); code != 0 {
		t.Errorf("exit code %d:\n%s", code, c.output())
	}
	for _, pid := range pids {
		if syscall.Kill(pid, 0) == nil && !isZombie(pid) {
			t.Errorf("process %d is still there", pid)
		}
	}
	if end := c.output(); !strings.HasSuffix(strings.TrimSpace(end), "0 lost, 0 duplicated") || !strings.Contains(end, "\x1b[?1049l") {
		t.Errorf("the output ends with %q", end[max(len(end)-300, 0):])
	}
}

// childProcesses returns the IDs of the child processes of a process.
func childProcesses(t *testing.T, pid int) (pids []int) {
	t.Helper()
	files, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		text, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		for _, s := range strings.Fields(string(text)) {
			var child int
			if _, err := fmt.Sscan(s, &child); err != nil {
				t.Fatal(err)
			}
			pids = append(pids, child)
		}
	}
	return pids
}

// TestDemo_Interrupted checks that Ctrl-C ends the demo during its start, with
// exit code 0 and without a panic.
func TestDemo_Interrupted(t *testing.T) {
	heavy.Only(t) // TestDemo_Chat presses Ctrl-C, too, but later
	c := openConsole(t, 80, 24)
	c.waitForOutput(0, "starting")
	c.press("\x03")
	if code := c.waitForExit(); code != 0 || strings.Contains(c.output(), "goroutine ") {
		t.Errorf("exit code %d, %q", code, c.output())
	}
}

// TestRunDemo_ClosedInput checks that the demo without a terminal continues
// after the end of its input, and that its output is text without escape codes,
// or JSON.
func TestRunDemo_ClosedInput(t *testing.T) {
	heavy.OrRace(t)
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
		err := demo.Run(ctx, demo.Options{Nodes: 1, Port: randomPort() + 1, JSON: asJSON, DataDir: filepath.Join(t.TempDir(), "kept")}, strings.NewReader(""), in)
		_ = in.Close() // never fails
		done <- err
	}()
	// Single bytes, so that the word never arrives in one read.
	text, err := io.ReadAll(io.TeeReader(iotest.OneByteReader(out), &wordTrigger{word: "chat in other terminals", do: cancel}))
	if err != nil {
		t.Fatal(err)
	}
	if err := <-done; err != nil {
		t.Error(err)
	}
	return string(text)
}
