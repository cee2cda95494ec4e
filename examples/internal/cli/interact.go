package cli

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"reflect"
	"strings"
	"sync"
	"time"

	"golang.org/x/term"

	"example.com/chat/rpc/client"
)

// commandInput reads commands from a terminal or a file.
type commandInput struct {
	// readLine returns the next line, or io.EOF at the end of the input.
	readLine     func() (string, error)
	readPassword func(prompt string) (string, error)

	// updateSize adapts the line editor to the size of the terminal.
	updateSize func()

	// endLine moves the cursor below the current line.
	endLine func()

	// setInterrupt sets the function that Ctrl-C calls. That function is nil
	// while no command runs.
	setInterrupt func(interrupt context.CancelFunc)
}

func isTerminal(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }

// newPasswordReader returns a function that reads a password. In a terminal,
// this function shows a prompt and does not echo the password. Otherwise it
// reads the next line from lines.
func newPasswordReader(
	ctx context.Context, in *os.File, lines *bufio.Reader, out io.Writer,
) func(string) (string, error) {
	return func(prompt string) (string, error) {
		if !isTerminal(in) {
			return readLine(lines)
		}
		fd := int(in.Fd())
		state, err := term.GetState(fd)
		if err != nil {
			return "", err
		}
		var password []byte
		var readErr error
		done := make(chan struct{})
		go func() {
			defer close(done)
			password, readErr = term.ReadPassword(fd)
		}()
		waitForEchoOff(fd, state, done)
		_, _ = io.WriteString(out, prompt)
		text := ""
		select {
		case <-done:
			text, err = string(password), readErr
		case <-ctx.Done():
			err = context.Cause(ctx)
		}
		// If ctx has ended, ReadPassword is still running and has not restored
		// the terminal.
		_ = term.Restore(fd, state)
		_, _ = io.WriteString(out, "\n")
		return text, err
	}
}

// waitForEchoOff waits until ReadPassword, on another goroutine, has changed
// the state of the terminal and so disabled the echo. Otherwise, the password
// could be visible, or ReadPassword could change the state after it has been
// restored. If the echo was already disabled, the state does not change, and
// the function returns after about 250 ms.
func waitForEchoOff(fd int, before *term.State, done <-chan struct{}) {
	for range 250 {
		if now, err := term.GetState(fd); err != nil || !reflect.DeepEqual(now, before) {
			return
		}
		select {
		case <-done:
			return
		case <-time.After(time.Millisecond):
		}
	}
}

func readLine(r *bufio.Reader) (string, error) {
	text, err := r.ReadString('\n')
	if text != "" {
		err = nil
	}
	return strings.TrimRight(text, "\r\n"), err
}

// openInput returns the input and a function that restores the terminal. In a
// terminal, the output goes through the line editor, which prints messages
// above the line that the user is typing.
func openInput(ctx context.Context, s *session, in *os.File, out io.Writer) (commandInput, func(), error) {
	display, ok := out.(*os.File)
	if !isTerminal(in) || !ok || !isTerminal(display) {
		lines := bufio.NewReader(in)
		read := func() (string, error) { return readLine(lines) }
		password := func(string) (string, error) { return read() }
		if isTerminal(in) {
			password = newPasswordReader(ctx, in, lines, os.Stderr)
		}
		return commandInput{read, password, func() {}, func() {}, func(context.CancelFunc) {}}, func() {}, nil
	}
	state, err := term.MakeRaw(int(in.Fd()))
	if err != nil {
		return commandInput{}, nil, err
	}
	keys := newKeyboard(in)
	keys.beforeEnter = s.out.recordEnter
	t := term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{keys, out}, "")
	t.History = &history{}
	// The line editor calls this function for every key, except while it reads
	// a password.
	t.AutoCompleteCallback = func(line string, pos int, key rune) (string, int, bool) {
		s.sendTyping(ctx, line, key)
		return s.complete(line, pos, key)
	}
	s.out.w, s.out.colour = t, colourEnabled() && !s.out.json
	s.prompt.terminal = t
	updateSize := func() {
		if w, h, err := term.GetSize(int(in.Fd())); err == nil && w > 0 {
			_ = t.SetSize(w, h) // cannot fail for a positive size
		}
	}
	password := func(text string) (string, error) {
		interrupt := keys.setInterrupt(nil) // passes Ctrl-C to ReadPassword
		defer func() { keys.setInterrupt(interrupt) }()
		s.prompt.setHidden(true)
		defer s.prompt.setHidden(false)
		return t.ReadPassword(text)
	}
	endLine := func() { _, _ = io.WriteString(out, "\r\n") }
	stop := onResize(updateSize)
	setInterrupt := func(f context.CancelFunc) { keys.setInterrupt(f) }
	restore := sync.OnceFunc(func() {
		stop()
		s.prompt.update(func() { s.prompt.terminal = nil })
		s.out.w = out
		_ = term.Restore(int(in.Fd()), state)
	})
	return commandInput{t.ReadLine, password, updateSize, endLine, setInterrupt}, restore, nil
}

// keyboard reads a terminal continuously, so that Ctrl-C can interrupt a
// running command. While no command runs, the line editor receives Ctrl-C.
type keyboard struct {
	// beforeEnter, if it is not nil, is called before Read returns a line
	// break.
	beforeEnter func()
	chunks      chan []byte
	unread      []byte
	err         error // the reason why chunks is closed

	mu        sync.Mutex // guards interrupt
	interrupt context.CancelFunc
}

const ctrlC = 3

func newKeyboard(in io.Reader) *keyboard {
	k := &keyboard{chunks: make(chan []byte, 1024)}
	go func() { // ends with the terminal, or with the program
		defer close(k.chunks)
		for {
			b := make([]byte, 256)
			n, err := in.Read(b)
			k.mu.Lock()
			interrupt := k.interrupt
			k.mu.Unlock()
			if interrupt != nil && bytes.IndexByte(b[:n], ctrlC) >= 0 {
				interrupt()
				n = 0
			}
			if n > 0 {
				k.chunks <- b[:n]
			}
			if err != nil {
				k.err = err
				return
			}
		}
	}()
	return k
}

// setInterrupt sets the function that Ctrl-C calls, and returns the previous
// one.
func (k *keyboard) setInterrupt(interrupt context.CancelFunc) (before context.CancelFunc) {
	k.mu.Lock()
	defer k.mu.Unlock()
	before, k.interrupt = k.interrupt, interrupt
	return before
}

// Read returns typed bytes. It implements io.Reader for the line editor.
func (k *keyboard) Read(b []byte) (int, error) {
	if len(k.unread) == 0 {
		chunk, ok := <-k.chunks
		if !ok {
			return 0, k.err
		}
		k.unread = chunk
		if k.beforeEnter != nil && bytes.ContainsAny(chunk, "\r\n") {
			k.beforeEnter()
		}
	}
	n := copy(b, k.unread)
	k.unread = k.unread[n:]
	return n, nil
}

// runInteractive executes commands until exit, the end of the input or the end
// of ctx. Then it logs the user out.
func runInteractive(ctx context.Context, s *session, in *os.File, out io.Writer) error {
	input, restore, err := openInput(ctx, s, in, out)
	if err != nil {
		return err
	}
	defer restore()
	defer s.stopListening()
	s.readPassword, s.confirmPassword, s.interactive, s.out.interactive = input.readPassword, isTerminal(in), true, true
	s.events = s.out
	if s.user == "" {
		s.out.print(map[string]any{"connected": s.client.Endpoints()[0]},
			"connected to %s; start with /register NAME or /login NAME", s.client.Endpoints()[0])
	} else if err := s.startListening(ctx); err != nil {
		return err
	}
	for !s.exited && ctx.Err() == nil {
		input.updateSize()
		place := ""
		if open := s.open.Load(); open != nil {
			place = s.out.placeName(open.room)
		}
		s.prompt.setUser(s.out.userName(s.user), place)
		text, err := callWithContext(ctx, input.readLine)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			// The listener may redraw the prompt, so it must stop before the
			// line ends.
			s.stopListening()
			input.endLine()
			break
		}
		if err != nil {
			return err
		}
		if strings.TrimSpace(text) == "" {
			continue
		}
		commandCtx, interrupt := context.WithCancel(ctx)
		input.setInterrupt(interrupt)
		err = s.executeLine(commandCtx, text)
		input.setInterrupt(nil)
		interrupt()
		if err != nil {
			s.out.printError(err)
		}
	}
	s.stopListening()
	restore() // so that no prompt follows the output of logout
	if s.user == "" || s.hasToken {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), logoutTimeout)
	defer cancel()
	return logout(ctx, s, arguments{})
}

// logoutTimeout limits the logout at the end.
const logoutTimeout = 5 * time.Second

// callWithContext returns the result of f, or an error if ctx ends first. In
// that case, f continues to run in the background.
func callWithContext(ctx context.Context, f func() (string, error)) (string, error) {
	type result struct {
		text string
		err  error
	}
	done := make(chan result, 1)
	go func() {
		text, err := f()
		done <- result{text, err}
	}()
	select {
	case r := <-done:
		return r.text, r.err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

// executeLine sends a line as a message to the open conversation. It executes
// the line as a command if no conversation is open, or if the line begins with
// a slash. Two slashes begin a message whose text begins with one slash.
func (s *session) executeLine(ctx context.Context, text string) error {
	open := s.open.Load()
	if open == nil || strings.HasPrefix(text, "/") && !strings.HasPrefix(text, "//") {
		name, _ := cutWord(text)
		if _, err := findCommand(name); err != nil && open != nil {
			return usagef("%w, and /%s sends it as a message", err, name)
		}
		return s.execute(ctx, text)
	}
	typed := s.prompt.current() + text
	if !s.out.json {
		s.out.eraseTyped(typed) // the listener prints the message
	}
	if strings.HasPrefix(text, "//") {
		text = text[1:]
	}
	err := s.send(ctx, client.ToRoom(open.room.ID), s.out.placeName(open.room), client.Draft{Text: text})
	if err != nil {
		s.out.hint("%s", typed)
	}
	return err
}
