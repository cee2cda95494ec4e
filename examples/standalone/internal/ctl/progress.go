package ctl

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"example.com/chat/fsm/offline"
)

// progressInterval is the time between two lines of progress in a log.
const progressInterval = 2 * time.Second

// progress shows how far a tool has come, with the rate and the remaining time.
// A terminal gets a bar, and a pipe or a file gets a line from time to time.
type progress struct {
	log      io.Writer // the standard error, because the output can be a backup
	terminal bool
	bar      *progressbar.ProgressBar // nil between steps
	last     offline.Progress
	logged   time.Time
}

// show updates the display. It ignores errors, because the work matters more.
func (p *progress) show(now offline.Progress) {
	isNewStep := p.bar == nil || now.Step != p.last.Step || now.Done < p.last.Done
	if isNewStep {
		p.startBar(now)
	}
	p.last = now
	_ = p.bar.Set64(now.Done)

	if !p.terminal && time.Since(p.logged) >= progressInterval {
		p.logged = time.Now()
		_, _ = fmt.Fprintln(p.log, strings.Trim(p.bar.String(), "\r |/-\\")) // without the spinner
	}
}

// startBar replaces the bar with one for a new step.
func (p *progress) startBar(now offline.Progress) {
	p.clear()
	out := io.Discard
	if file, ok := p.log.(*os.File); ok && term.IsTerminal(int(file.Fd())) {
		out = file
		p.terminal = true
	}

	options := []progressbar.Option{progressbar.OptionShowIts(), progressbar.OptionSetItsString(now.Unit)}
	if now.Unit == "bytes" {
		options = []progressbar.Option{progressbar.OptionShowBytes(true), progressbar.OptionUseIECUnits(true)}
	}
	options = append(options,
		progressbar.OptionSetWriter(out),
		progressbar.OptionSetDescription(now.Step),
		progressbar.OptionShowCount(),
		progressbar.OptionShowTotalBytes(now.Total > 0),
		progressbar.OptionSetWidth(10),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionSetSpinnerChangeInterval(0))

	p.logged = time.Now()
	p.bar = progressbar.NewOptions64(cmp.Or(now.Total, -1), options...)
}

// describe replaces the text before the bar, until the next step.
func (p *progress) describe(text string) { p.bar.Describe(text) }

// clear removes the bar from the terminal, so that a result can take its line.
func (p *progress) clear() {
	if p.bar != nil {
		_ = p.bar.Clear()
		p.bar = nil
	}
}

// Write shows the progress of a backup that also receives b.
func (p *progress) Write(b []byte) (int, error) {
	p.show(offline.Progress{Step: "writing the backup", Unit: "bytes", Done: p.last.Done + int64(len(b))})
	return len(b), nil
}
