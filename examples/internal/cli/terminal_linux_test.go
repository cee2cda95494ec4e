package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	vt "charm.land/cvt"
	"github.com/alecthomas/assert/v2"
	"golang.org/x/sys/unix"

	"example.com/chat/internal/dev/heavy"
)

// openTerminal opens a pseudo-terminal. The program reads from tty what the
// test writes to keyboard.
func openTerminal(t *testing.T) (keyboard, tty *os.File) {
	t.Helper()
	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	assert.NoError(t, err)
	t.Cleanup(func() { _ = keyboard.Close() })

	assert.NoError(t, unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	n, err := unix.IoctlGetInt(int(keyboard.Fd()), unix.TIOCGPTN)
	assert.NoError(t, err)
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
	heavy.OrRace(t)
	t.Parallel()
	addr := startNode(t)
	keyboard, tty := openTerminal(t)
	var out outputBuffer
	go func() { _, _ = io.Copy(&out, keyboard) }() // ends with the terminal

	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	done := make(chan int, 1)
	go func() {
		args := []string{"--servers", addr, "--session", filepath.Join(t.TempDir(), "s"), "login", "alice"}
		done <- Run(ctx, "cli", args, tty, tty, tty)
	}()
	out.waitFor(t, "password: ")

	echoes := func() bool {
		t.Helper()
		state, err := unix.IoctlGetTermios(int(tty.Fd()), unix.TCGETS)
		assert.NoError(t, err)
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

// testTerminal is the interactive client in a terminal emulator.
type testTerminal struct {
	t             *testing.T
	keyboard, tty *os.File
	exitCode      chan int
	changed       chan struct{}
	raw           outputBuffer // all that the client has written

	mu       sync.Mutex // guards emulator, except its Read
	emulator *vt.Emulator
}

// startTerminal starts the client, and registers alice.
func startTerminal(t *testing.T, addr string) *testTerminal {
	t.Helper()
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	u := &testTerminal{t: t, exitCode: make(chan int, 1), changed: make(chan struct{}, 1), emulator: vt.NewEmulator(80, 24)}
	u.keyboard, u.tty = openTerminal(t)
	u.resize(80)

	// These goroutines end with the test. The first one passes on the responses
	// to the client's queries.
	go func() { _, _ = io.Copy(u.keyboard, u.emulator) }()
	go func() { _, _ = io.Copy(u, u.keyboard) }()
	t.Cleanup(func() { _ = u.emulator.InputPipe().(io.Closer).Close() })

	var client sync.WaitGroup
	client.Go(func() { u.exitCode <- Run(t.Context(), "cli", []string{"--servers", addr}, u.tty, u.tty, u.tty) })
	t.Cleanup(client.Wait)

	u.press("", "(chat) ▏")
	// The password is typed before the client asks for it.
	u.press("register alice\rcorrect horse\r", "(chat) register alice\npassword:\nrepeat password: ▏")
	u.press("correct horse\r", "(alice) ▏")
	return u
}

func (u *testTerminal) Write(p []byte) (int, error) {
	_, _ = u.raw.Write(p)
	u.mu.Lock()
	defer u.mu.Unlock()
	select {
	case u.changed <- struct{}{}:
	default:
	}
	return u.emulator.Write(p)
}

func (u *testTerminal) resize(width int) {
	u.t.Helper()
	u.mu.Lock()
	defer u.mu.Unlock()
	u.emulator.Resize(width, 24)
	assert.NoError(u.t, unix.IoctlSetWinsize(int(u.tty.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: uint16(width)}))
	// The terminal is not that of this process, so the kernel sends no signal.
	assert.NoError(u.t, unix.Kill(os.Getpid(), unix.SIGWINCH))
}

// screen returns the text on the screen, with ▏ before the cursor.
func (u *testTerminal) screen() string {
	u.mu.Lock()
	defer u.mu.Unlock()
	rows := make([]string, u.emulator.Height())
	cursor := u.emulator.CursorPosition()
	for y := range rows {
		for x := range u.emulator.Width() {
			if x == cursor.X && y == cursor.Y {
				rows[y] += "▏"
			}
			rows[y] += u.emulator.CellAt(x, y).Content
		}
		rows[y] = strings.TrimRight(rows[y], " ")
	}
	return strings.TrimRight(strings.Join(rows, "\n"), "\n")
}

// press sends keys, and waits until the screen ends with want, in which *
// stands for any text within a row.
func (u *testTerminal) press(keys, want string) {
	u.t.Helper()
	if _, err := io.WriteString(u.keyboard, keys); err != nil {
		u.t.Fatal(err)
	}

	end := regexp.MustCompile(strings.ReplaceAll(regexp.QuoteMeta(want), `\*`, ".*") + "$")
	for !end.MatchString(u.screen()) {
		select {
		case <-u.changed:
		case <-time.After(20 * time.Second):
			u.t.Fatalf("after %q, the screen does not end with\n%s\nbut is\n%s", keys, want, u.screen())
		}
	}
}

// paste returns what a terminal sends for a paste, once the client has enabled
// bracketed paste.
func (u *testTerminal) paste(text string) string {
	u.raw.mu.Lock()
	defer u.raw.mu.Unlock()
	if !strings.Contains(u.raw.text.String(), "\x1b[?2004h") {
		return text
	}
	return "\x1b[200~" + text + "\x1b[201~"
}

// registerBob returns a function that executes a command as the new user bob.
func registerBob(t *testing.T, addr string) func(args ...string) string {
	t.Helper()
	flags := []string{"--servers", addr, "--session", filepath.Join(t.TempDir(), "s")}
	bob := func(args ...string) string {
		t.Helper()
		code, out, errs := runOnce(t, "battery-staple", append(flags, args...)...)
		if code != 0 {
			t.Fatal(errs)
		}
		return out
	}
	bob("register", "bob")
	return bob
}

// TestRun_Terminal checks that a new message appears above the line that the
// user is typing, that completion, history and the prompt work, and that
// passwords are not visible.
func TestRun_Terminal(t *testing.T) {
	heavy.OrRace(t)
	node := startRelay(t)
	u := startTerminal(t, node.addr)
	bob := registerBob(t, node.addr)

	u.press("half a li", "(alice) half a li▏")
	bob("send", "alice", "are you there?")
	u.press("", "bob: are you there?\n(alice) half a li▏")
	u.raw.waitFor(t, string(colourName("bob"))+": are you there?")

	u.press("\x15send b hello\x1bb\x02\t", "(alice) send bob ▏ hello")
	u.press("\r", "(alice) send bob  hello\nsent bob:2\n(alice) ▏")
	u.press("\x1b[A", "(alice) send bob  hello▏")
	u.press("\x1b[A", "(alice) register alice▏") // and not the password

	u.press("\x15half a li", "(alice) half a li▏")
	node.setDown(true)
	u.press("", "sent bob:2\n(alice, reconnecting) half a li▏")
	node.setDown(false)
	u.press("", "sent bob:2\n(alice) half a li▏")

	u.resize(40)
	u.press("ne that is longer than one row", "(alice) half a line that is longer than\n        one row▏")

	u.press("\x15query bob\r", "(alice to bob) ▏")
	u.press("hi\r", "back\n  3 * alice: hi\n(alice to bob) ▏") // the message replaces the typed line
	u.press("/quit\r", "(alice to bob) /quit\nlogged out\n▏")
	if code := <-u.exitCode; code != 0 {
		t.Errorf("exit code %d", code)
	}

	u.raw.mu.Lock()
	defer u.raw.mu.Unlock()
	if text := u.raw.text.String(); strings.Contains(text, "horse") {
		t.Errorf("the password is on the screen: %q", text)
	}
}

// TestRun_Paste checks that a paste is one message, and never a command. A
// pasted line /logout used to log the user out.
func TestRun_Paste(t *testing.T) {
	heavy.Only(t)
	addr := startNode(t)
	u := startTerminal(t, addr)
	bob := registerBob(t, addr)

	u.press(u.paste("logout\r")+"\r", "pasted text is never a command*\n*\n(alice) ▏")
	u.press("query "+u.paste("bob")+"\r", "(alice to bob) ▏")

	u.press(u.paste("one\r/logout\r\ntwo\r"), "(alice to bob) one\n* /logout\n* two\n* ▏")
	u.press("\r", "1 * alice: one /logout two\n(alice to bob) ▏")
	if got := bob("--json", "messages", "alice"); !strings.Contains(got, `"text":"one\n/logout\ntwo"`) {
		t.Errorf("bob has received %s", got)
	}

	u.press(u.paste("/log\x1bout")+"\r", "2 * alice: /logout\n(alice to bob) ▏")
	u.press("\x1b[A\r", "3 * alice: /logout\n(alice to bob) ▏") // from the history
	u.press(u.paste("// comment")+"\r", "4 * alice: // comment\n(alice to bob) ▏")
	u.press(u.paste("/logout")+"\x15/logout\r", "logged out\n(chat) ▏")
}

// TestRun_WideCharacters checks that the screen shows what is sent. Backspace
// used to erase only one of the two columns of a wide character.
func TestRun_WideCharacters(t *testing.T) {
	heavy.Only(t)
	u := startTerminal(t, startNode(t))
	u.press("query alice\r日本語のテキスト", "(alice to alice) 日本語のテキスト▏")
	u.press("\x7f\x7f\x7f", "(alice to alice) 日本語のテ▏")
	u.press("\r", "alice: 日本語のテ\n(alice to alice) ▏")
}

// TestRun_HostileMessage checks that a message that is higher than the screen
// leaves the prompt intact, and that its control characters are replaced.
func TestRun_HostileMessage(t *testing.T) {
	addr := startNode(t)
	u := startTerminal(t, addr)
	bob := registerBob(t, addr)
	u.press("half", "(alice) half▏")
	for _, text := range []string{strings.Repeat("x", 3000), strings.Repeat("x日", 1000), "\u202e"} {
		bob("send", "alice", text+" end")
		u.press("", "end\n(alice) half▏")
	}
	u.press("", "\ufffd end\n(alice) half▏")
}

// TestRun_InterruptedCommand checks that Ctrl-C interrupts a running command
// without ending the program, and keeps what the user has typed ahead.
func TestRun_InterruptedCommand(t *testing.T) {
	heavy.Only(t)
	node := startRelay(t)
	u := startTerminal(t, node.addr)
	node.setDown(true)
	u.press("rooms\rahead\x03", "(alice*) ahead▏")
	if got := u.screen(); strings.Contains(got, "the state of one node") {
		t.Errorf("the command has waited for its timeout:\n%s", got)
	}
	node.setDown(false)
}

// TestRun_EndOfInput checks that Ctrl-C and Ctrl-D end the program without
// another prompt, and restore the terminal.
func TestRun_EndOfInput(t *testing.T) {
	heavy.Only(t)
	for keys, want := range map[string]string{"half\x04\x03": "(alice) half", "\x04": "(alice)"} {
		u := startTerminal(t, startNode(t))
		u.press(keys, want+"\nlogged out\n▏")
		if code := <-u.exitCode; code != 0 {
			t.Errorf("%q: exit code %d", keys, code)
		}
		u.raw.waitFor(t, "\x1b[?2004l") // bracketed paste is disabled
		u.press("echo", "logged out\necho▏")
	}
}

// TestRun_InterruptedPassword checks that Ctrl-C at the password prompt only
// ends the command. The client used to ask the user to use a terminal.
func TestRun_InterruptedPassword(t *testing.T) {
	heavy.Only(t)
	u := startTerminal(t, startNode(t))
	u.press("login alice\r", "password: ▏")
	u.press("correct\x03", "password:\ninterrupted\n(alice) ▏")
	u.press("\x1b[A", "(alice) login alice▏") // and not the password
}

// TestRun_PasswordArgument checks that a password after the name stays neither
// on the screen nor in the history, even if the command is mistyped.
func TestRun_PasswordArgument(t *testing.T) {
	heavy.Only(t)
	u := startTerminal(t, startNode(t))
	u.press("register bob battery staple\r", "(bob) ▏")
	u.press("logn bob battery staple\r", "did you mean /login?\n(bob) ▏")
	assert.NotContains(t, u.screen(), "battery")
	u.press("\x1b[A", "(bob) register alice▏")

	// A message is not a mistyped command.
	u.press("\x15query bob\rlogic is hard\r", "bob: logic is hard\n(bob to bob) ▏")
	u.press("\x1b[A", "(bob to bob) logic is hard▏")
}
