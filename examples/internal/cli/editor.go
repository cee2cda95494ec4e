package cli

import (
	"cmp"
	"context"
	"io"
	"os"
	"strings"
	"unicode/utf8"

	"charm.land/bubbles/v2/textarea"
	tea "charm.land/bubbletea/v2"
	"github.com/charmbracelet/x/ansi"
	"golang.org/x/term"
)

// editor is the line editor: a text area of Bubble Tea below the output. Its
// program runs on one goroutine, from openEditor until close.
type editor struct {
	session *session
	out     *os.File
	program *tea.Program
	lines   chan inputLine // receives one line for each call of read
	done    chan struct{}  // closed when the terminal is restored
	err     error          // the result of the program, valid after done

	// Only the program uses the fields below. Other goroutines send it a func.
	area      textarea.Model
	width     int
	prompt    string
	question  string // replaces the prompt and the text while a password is read
	isReading bool
	queue     []tea.Msg          // keys and pastes that wait for the next read
	interrupt context.CancelFunc // cancels the command of the last line
	pasted    string             // what the user has pasted to begin the text
	history   history
	writes    int
}

var _ tea.Model = (*editor)(nil)

func openEditor(s *session, in, out *os.File) *editor {
	e := &editor{session: s, out: out, lines: make(chan inputLine, 1), done: make(chan struct{}), area: textarea.New()}
	e.area.ShowLineNumbers = false
	e.area.DynamicHeight = true
	e.area.KeyMap.Paste.Unbind() // would insert the clipboard without a PasteMsg
	e.area.SetStyles(textarea.Styles{
		Focused: textarea.StyleState{Selection: e.area.Styles().Focused.Selection},
		Cursor:  textarea.CursorStyle{Blink: true},
	})
	e.area.SetVirtualCursor(false)
	e.area.Focus()

	e.program = tea.NewProgram(e, tea.WithInput(in), tea.WithOutput(out), tea.WithoutSignalHandler())
	go func() {
		defer close(e.done)
		_, e.err = e.program.Run()
	}()
	return e
}

// close erases the prompt and restores the terminal. It is idempotent.
func (e *editor) close() {
	e.program.Send(func() { e.isReading = false })
	e.program.Send(tea.Quit())
	<-e.done
}

// read returns the next line, or io.EOF after Ctrl-C or Ctrl-D. With a
// question, it reads a password. Until the next read, Ctrl-C calls interrupt,
// or the previous function if interrupt is nil.
func (e *editor) read(ctx context.Context, question string, interrupt context.CancelFunc) (inputLine, error) {
	e.program.Send(func() {
		e.isReading = true
		e.question = question
		if interrupt != nil {
			e.interrupt = interrupt
		}
	})

	select {
	case line := <-e.lines:
		if line.isEOF {
			return line, io.EOF
		}
		return line, nil
	case <-e.done:
		return inputLine{}, cmp.Or(e.err, io.EOF)
	case <-ctx.Done():
		return inputLine{}, context.Cause(ctx)
	}
}

// Write prints whole lines above the prompt.
func (e *editor) Write(p []byte) (int, error) {
	select {
	case <-e.done:
		return e.out.Write(p)
	default:
	}

	width, height, _ := term.GetSize(int(e.out.Fd())) // 0 for an error
	for line := range strings.Lines(string(p)) {
		// Println overwrites the prompt if a text is higher than the screen, or
		// if a wide character leaves a gap at the margin. The terminal wraps
		// all other lines, so that long links stay whole.
		mayBeTooHigh := len(line) > width*(height/2-1)
		hasMultibyte := len(line) != utf8.RuneCountInString(line)
		if mayBeTooHigh || hasMultibyte {
			line = ansi.Hardwrap(line, width, true)
		}
		for row := range strings.Lines(line) {
			e.program.Println(cmp.Or(strings.TrimSuffix(row, "\n"), " "))
		}
	}

	e.program.Send(func() { e.writes++ })
	return len(p), nil
}

// Init implements [tea.Model].
func (e *editor) Init() tea.Cmd { return nil }

// Update implements [tea.Model]. Keys wait while a command runs, because they
// may be the password for which the command is going to ask.
func (e *editor) Update(msg tea.Msg) (_ tea.Model, cmd tea.Cmd) {
	switch msg := msg.(type) {
	case func():
		msg()
	case tea.WindowSizeMsg:
		e.width = msg.Width
		e.area.MaxHeight = max(msg.Height/2, 1)
	case tea.PasteMsg:
		e.queue = append(e.queue, msg)
	case tea.KeyPressMsg:
		switch key := msg.String(); {
		case key == "ctrl+c" && !e.isReading && e.interrupt != nil:
			e.interrupt()
		case key == "ctrl+l":
			cmd = tea.Sequence(tea.Raw(ansi.CursorHomePosition+ansi.EraseEntireScreen), tea.ClearScreen)
		default:
			e.queue = append(e.queue, msg)
		}
	}

	for e.isReading && len(e.queue) > 0 {
		if key, ok := e.queue[0].(tea.KeyPressMsg); ok {
			e.press(key)
		} else {
			e.paste(e.queue[0].(tea.PasteMsg).Content)
		}
		e.queue = e.queue[1:]
	}

	prompt := ansi.Truncate(e.prompt, e.width*3/4, "…) ")
	e.area.SetPromptFunc(ansi.StringWidth(prompt), func(row textarea.PromptInfo) string {
		if row.LineNumber > 0 {
			return ""
		}
		return prompt
	})
	e.area.SetWidth(e.width)
	e.area, _ = e.area.Update(nil) // scrolls to the cursor
	return e, cmd
}

func (e *editor) press(msg tea.KeyPressMsg) {
	line := e.line()
	row := e.area.LineInfo()
	isInFirstRow := e.area.Line() == 0 && row.RowOffset == 0
	isInLastRow := e.area.Line() == e.area.LineCount()-1 && row.RowOffset == row.Height-1

	switch key := msg.String(); {
	case key == "enter", key == "shift+enter", key == "ctrl+j", key == "ctrl+m":
		e.submit(line)
	case key == "ctrl+c", key == "ctrl+d" && line.text == "":
		e.submit(inputLine{text: line.text, isEOF: true})
	case e.question != "":
		e.area, _ = e.area.Update(msg)
	case key == "tab":
		e.area.InsertString(e.session.complete(e.textBeforeCursor()))
	case (key == "up" || key == "ctrl+p") && isInFirstRow:
		e.setLine(e.history.move(line, -1))
	case (key == "down" || key == "ctrl+n") && isInLastRow:
		e.setLine(e.history.move(line, 1))
	default:
		e.area, _ = e.area.Update(msg)
		if msg.Text != "" {
			e.session.sendTyping(e.area.Value())
		} else if e.area.Value() == "" {
			e.pasted = ""
		}
	}
}

func (e *editor) paste(text string) {
	e.area.DeleteSelection()
	isFirst := strings.TrimSpace(e.textBeforeCursor()) == ""
	// The text area would take CR LF for two line breaks.
	e.area.InsertString(strings.ReplaceAll(text, "\r\n", "\n"))
	if isFirst {
		e.pasted += e.area.Value()
	}
}

func (e *editor) textBeforeCursor() string {
	row := e.area.Line()
	lines := strings.Split(e.area.Value(), "\n")[:row+1]
	lines[row] = string([]rune(lines[row])[:e.area.Column()])
	return strings.Join(lines, "\n")
}

// line returns the text. It counts as pasted unless the user has typed its
// first word, so that the arguments of a command can be pasted.
func (e *editor) line() inputLine {
	text := strings.TrimRight(e.area.Value(), "\n")
	word, _ := cutWord(text)
	return inputLine{text: text, isPasted: word != "" && strings.Contains(e.pasted, word)}
}

func (e *editor) setLine(line inputLine) {
	e.area.SetValue(line.text)
	e.pasted = ""
	if line.isPasted {
		e.pasted = line.text
	}
}

func (e *editor) submit(line inputLine) {
	line.isInConversation = e.session.open.Load() != nil
	if e.question == "" {
		e.history.add(line)
	}
	e.setLine(inputLine{})
	e.isReading = false
	e.lines <- line
}

// View implements [tea.Model].
func (e *editor) View() tea.View {
	view := tea.NewView(" ") // Println needs a row
	if e.isReading && e.question != "" {
		view.Content = e.question
		view.Cursor = tea.NewCursor(len(e.question), 0)
	} else if e.isReading {
		view.Content = e.area.View()
		view.Cursor = e.area.Cursor()
	}

	// Println leaves the cursor in the first column until the view changes.
	view.Content += strings.Repeat(ansi.ResetStyle, e.writes%2)
	return view
}
