package demo

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/term"
)

// display is the output of the demo: a full screen in a terminal, otherwise
// lines of text or JSON. Without a terminal, only keys has an effect.
type display struct {
	keys    <-chan string
	chats   <-chan io.ReadCloser // the keyboard for a chat in the terminal, after the key c
	in, out *os.File
	state   *term.State // of the terminal before the demo
	colour  bool
	summary []string // is printed after the screen has been closed
}

func openDisplay(ctx context.Context, d *demo, o Options, in io.Reader, out io.Writer) (*display, error) {
	keyboard, isInFile := in.(*os.File)
	screen, isOutFile := out.(*os.File)
	if o.JSON || !isInFile || !isOutFile || !term.IsTerminal(int(keyboard.Fd())) || !term.IsTerminal(int(screen.Fd())) || !enableEscapes(screen) {
		d.onEvent = printEvents(out, o.JSON)
		return &display{keys: readLineKeys(ctx, in)}, nil
	}
	state, err := term.GetState(int(keyboard.Fd()))
	if err != nil {
		return nil, err
	}
	s := &display{in: keyboard, out: screen, state: state, colour: os.Getenv("NO_COLOR") == ""}
	d.onEvent = func(e event, c counts) {
		if e.kind == "end" || e.kind == "leader" || e.kind == "data" && d.cluster.keepData {
			s.summary = append(s.summary, e.text)
		}
	}
	s.enter()
	_, _ = io.WriteString(screen, "starting ...")
	s.keys, s.chats = readKeys(ctx, keyboard)
	return s, nil
}

// enter opens the alternate screen, and leave returns to the normal one.
func (s *display) enter() {
	_, _ = term.MakeRaw(int(s.in.Fd()))                               // GetState has succeeded
	_, _ = io.WriteString(s.out, "\x1b[?1049h\x1b[?25l\x1b[H\x1b[2J") // also hides the cursor
}

func (s *display) leave() {
	_, _ = io.WriteString(s.out, "\x1b[?25h\x1b[?1049l")
	_ = term.Restore(int(s.in.Fd()), s.state)
}

func (s *display) paint(v view) {
	if s.out == nil {
		return
	}
	width, height, err := term.GetSize(int(s.out.Fd()))
	if err != nil || width < 1 || height < 1 {
		width, height = 80, 24
	}
	_, _ = io.WriteString(s.out, "\x1b[H"+strings.Join(renderFrame(v, width, height, s.colour), "\x1b[K\r\n")+"\x1b[K\x1b[J")
}

func (s *display) close() {
	if s.out == nil {
		return
	}
	s.leave()
	for _, l := range s.summary {
		_, _ = fmt.Fprintln(s.out, l)
	}
}

// printEvents returns a function that prints an event as a line of text or
// JSON.
func printEvents(out io.Writer, asJSON bool) func(event, counts) {
	return func(e event, c counts) {
		if !asJSON {
			_, _ = fmt.Fprintf(out, "%s %s\n", e.time.Format(time.TimeOnly), e.text)
			return
		}
		line, _ := json.Marshal(struct {
			Time   time.Time `json:"time"`
			Event  string    `json:"event"`
			Node   string    `json:"node,omitempty"`
			Text   string    `json:"text"`
			Outage int64     `json:"outage_ms,omitempty"`
			Counts counts    `json:"counts"`
		}{e.time, e.kind, e.node, e.text, e.outage.Milliseconds(), c}) // cannot fail
		_, _ = fmt.Fprintf(out, "%s\n", line)
	}
}

// readLineKeys returns each line of the input as a key. The demo continues
// after the end of the input.
func readLineKeys(ctx context.Context, in io.Reader) <-chan string {
	keys := make(chan string)
	go func() { // ends with the input, or with the program
		for text := bufio.NewScanner(in); text.Scan(); {
			sendKey(ctx, keys, strings.TrimSpace(text.Text()))
		}
	}()
	return keys
}

// readKeys returns each byte of the input as a key. It returns q for Ctrl-C,
// Ctrl-D and the end of the input. The key c opens a chat: chats returns a
// reader for the bytes that follow, until that reader is closed.
func readKeys(ctx context.Context, in io.Reader) (<-chan string, <-chan io.ReadCloser) {
	keys, chats := make(chan string), make(chan io.ReadCloser)
	go func() { // ends with the terminal, or with the program
		b := make([]byte, 256)
		var chat *io.PipeWriter
		for {
			n, err := in.Read(b)
			for typed := b[:n]; len(typed) > 0; {
				if chat != nil {
					n, err := chat.Write(typed)
					if typed = typed[n:]; err != nil { // the chat has ended
						chat = nil
					}
					continue
				}
				key := typed[0]
				typed = typed[1:]
				switch key {
				case 3, 4:
					sendKey(ctx, keys, "q")
				case 'c', 'C':
					var keyboard *io.PipeReader
					keyboard, chat = io.Pipe()
					select {
					case chats <- keyboard:
					case <-ctx.Done():
						return
					}
				case '\x1b': // an arrow key and the like, which consists of several bytes
					typed = nil
				case '\r', '\n', ' ':
				default:
					sendKey(ctx, keys, strings.ToLower(string(rune(key))))
				}
			}
			if err != nil {
				if chat != nil {
					_ = chat.Close() // never fails
				}
				sendKey(ctx, keys, "q")
				return
			}
		}
	}()
	return keys, chats
}

func sendKey(ctx context.Context, keys chan<- string, key string) {
	select {
	case keys <- key:
	case <-ctx.Done():
	}
}
