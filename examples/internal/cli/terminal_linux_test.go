package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"
)

// openTerminal opens a pseudo-terminal. The program reads from tty what the
// test writes to keyboard.
func openTerminal(t *testing.T) (keyboard, tty *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = keyboard.Close() })
	if err := unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if tty, err = os.OpenFile(fmt.Sprintf("/dev/pts/%d", n), os.O_RDWR|unix.O_NOCTTY, 0); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = tty.Close() })
	return keyboard, tty
}

// TestRun_Interrupted checks that a password is not echoed, that an interrupt
// at the password prompt ends the program, and that the terminal then echoes
// again.
func TestRun_Interrupted(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	keyboard, tty := openTerminal(t)
	var out outputBuffer
	go func() { _, _ = io.Copy(&out, keyboard) }() // ends with the terminal
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	done := make(chan int, 1)
	go func() {
		done <- Run(ctx, "cli", []string{"--servers", addr, "--session", filepath.Join(t.TempDir(), "s"), "login", "alice"}, tty, tty, tty)
	}()
	out.waitFor(t, "password: ")
	echoes := func() bool {
		t.Helper()
		state, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
		if err != nil {
			t.Fatal(err)
		}
		return state.Lflag&unix.ECHO != 0
	}
	if echoes() {
		t.Error("the terminal echoes the password")
	}
	interrupt()
	if code := <-done; code != exitFailed {
		t.Errorf("exit code %d", code)
	}
	out.waitFor(t, "cli: interrupted")
	if !echoes() {
		t.Error("the terminal does not echo at the end")
	}
}

// TestRun_Terminal checks that a new message appears above the line that the
// user is typing, that completion, history and the prompt work, and that
// passwords are not visible.
func TestRun_Terminal(t *testing.T) {
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	node := startRelay(t)
	addr := node.addr
	keyboard, tty := openTerminal(t)
	var out outputBuffer
	go func() { _, _ = io.Copy(&out, keyboard) }() // ends with the terminal
	done := make(chan int, 1)
	go func() { done <- Run(t.Context(), "cli", []string{"--servers", addr}, tty, tty, tty) }()
	typed := func(text, want string) {
		t.Helper()
		if _, err := io.WriteString(keyboard, text); err != nil {
			t.Fatal(err)
		}
		out.waitFor(t, want)
	}
	out.waitFor(t, "(chat) ")
	typed("register alice\r", "password: ")
	typed("correct horse\r", "repeat password: ")
	typed("correct horse\r", "registered alice")
	typed("register bob\r", "password: ")
	typed("battery-staple\r", "repeat password: ")
	typed("battery-staple\r", "registered bob")
	typed("login alice\r", "password: ")
	typed("correct horse\r", "(alice) ")
	typed("half a li", "half a li")
	file := filepath.Join(t.TempDir(), "s")
	if code, _, errs := runOnce(t, "battery-staple", "--servers", addr, "--session", file, "login", "bob"); code != 0 {
		t.Fatal(errs)
	}
	if code, _, errs := runOnce(t, "", "--servers", addr, "--session", file, "send", "alice", "are you there?"); code != 0 {
		t.Fatal(errs)
	}
	out.waitFor(t, string(colourName("bob"))+": are you there?")
	out.waitFor(t, "(alice) half a li")
	typed("\x15send b\t", "send b")
	out.waitFor(t, "ob ") // completed by Tab
	typed("hello\r", "sent ")
	out.waitFor(t, "(alice) ")
	typed("\x1b[A", "send bob hello") // the previous line
	typed("\x15half a li", "half a li")
	node.setDown(true)
	out.waitFor(t, "(alice, reconnecting) half a li")
	node.setDown(false)
	out.waitFor(t, "(alice) half a li")
	if err := unix.IoctlSetWinsize(int(tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 40}); err != nil {
		t.Fatal(err)
	}
	// the terminal is not that of this process, so the kernel sends no signal
	if err := unix.Kill(os.Getpid(), unix.SIGWINCH); err != nil {
		t.Fatal(err)
	}
	out.waitFor(t, "(alice) half a li")
	typed("\x15query bob\r", "each line is sent to bob")
	typed("hi\r", "(alice to bob) hi\r\n\x1b[1A\x1b[J") // the message replaces the typed line
	out.waitFor(t, string(colourName("alice"))+": hi")
	typed("ne\x15/quit\r", "logged out")
	if code := <-done; code != 0 {
		t.Errorf("exit code %d", code)
	}
	out.mu.Lock()
	defer out.mu.Unlock()
	if text := out.text.String(); strings.Contains(text, "correct horse") {
		t.Errorf("the password is on the screen: %q", text)
	}
}

// TestRun_InterruptedLine checks that Ctrl-C in an incomplete line ends the
// program, with its last output below that line and without another prompt.
func TestRun_InterruptedLine(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	keyboard, tty := openTerminal(t)
	var out outputBuffer
	go func() { _, _ = io.Copy(&out, keyboard) }() // ends with the terminal
	done := make(chan int, 1)
	go func() { done <- Run(t.Context(), "cli", []string{"--servers", addr}, tty, tty, tty) }()
	for _, step := range [][2]string{
		{"", "(chat) "}, {"register alice\r", "password: "}, {"correct horse\r", "repeat password: "}, {"correct horse\r", "(alice) "},
		{"half", "half"}, {"\x03", "\r\nlogged out\r\n"},
	} {
		if _, err := io.WriteString(keyboard, step[0]); err != nil {
			t.Fatal(err)
		}
		out.waitFor(t, step[1])
	}
	if code := <-done; code != 0 {
		t.Errorf("exit code %d", code)
	}
	if _, err := io.WriteString(tty, "END"); err != nil {
		t.Fatal(err)
	}
	out.waitFor(t, "END")
	out.mu.Lock()
	defer out.mu.Unlock()
	if text := out.text.String(); !strings.HasSuffix(text, "logged out\r\nEND") {
		t.Errorf("text after the last output: %q", text)
	}
}
