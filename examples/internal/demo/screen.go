package demo

import (
	"fmt"
	"slices"
	"time"
	"unicode/utf8"
)

// view is the content of the screen.
type view struct {
	// time since the start of the demo; time until all nodes were ready
	uptime, readyAfter time.Duration
	nodes              []nodeView
	tolerance          string // such as "tolerates 1 further failure"
	counts             counts
	faults             int           // number of leader failures
	sinceFault         time.Duration // time since the last leader failure
	// time without acknowledged writes after it; 0 until a write is
	// acknowledged
	outage time.Duration
	// such as "server1 was killed", and the ID of the leader after it
	failure, newLeader string
	url                string // of the web page
	clientCommand      string // command that starts the chat client
	addr               string // of a node
	dir                string
	events             []event // in order of time
}

// nodeView is a row of the table of nodes.
type nodeView struct {
	id, addr string
	pid      int
	role     string // or the state of the process
	term     uint64
	applied  uint64
	lag      uint64
	answers  bool
}

// ANSI colours.
const (
	bold, dim, red, green, yellow, plain = "\x1b[1m", "\x1b[2m", "\x1b[31m", "\x1b[32m", "\x1b[33m", "\x1b[0m"
)

const (
	keyHelp   = "c chat here   k kill -9 the leader   p pause it   a add a node   q quit"
	shortHelp = "c chat  k kill  p pause  a add  q quit"
	// wideWidth is the smallest number of columns for the wide layout.
	wideWidth = 72
)

// renderFrame returns a view as at most height lines of at most width columns.
func renderFrame(v view, width, height int, colour bool) []string {
	b := frameBuilder{width: width, wide: width >= wideWidth, colour: colour}
	b.addLine(bold, b.byWidth("Open %s in a browser: two people chat there", "Open %s to chat"), v.url)
	b.addLine(dim, b.byWidth("%d nodes on this machine, ready in %.1f s, up %v", "%d nodes, ready in %.1f s, up %v"),
		len(v.nodes), v.readyAfter.Seconds(), v.uptime.Round(time.Second))
	b.addLine("", "")
	b.addNodes(v.nodes)
	b.addLine("", "The cluster %s", v.tolerance)
	b.addLine("", "")
	b.addCounts(v)
	b.addLine("", "")
	// a part of a command has no use
	if line := fmt.Sprintf("Other terminals: %s --servers %s", v.clientCommand, v.addr); len(line) <= width {
		b.addLine("", "%s", line)
	}
	b.addLine(dim, "Logs: %s/*.log", v.dir)
	b.addLine("", "")
	footer := 2 // an empty line and the keys
	if len(b.lines)+footer >= height {
		b.lines = slices.DeleteFunc(b.lines, func(l string) bool { return l == "" })
		footer = 1
	}
	room := max(height-len(b.lines)-footer, 0)
	for _, e := range v.events[max(len(v.events)-room, 0):] {
		style := ""
		if e.warning {
			style = yellow
		}
		b.addLine(style, "%s %s", e.time.Format(time.TimeOnly), e.text)
	}
	for len(b.lines) < height-1 {
		b.addLine("", "")
	}
	b.lines = b.lines[:height-1]
	b.addLine(bold, "%s", b.byWidth(keyHelp, shortHelp))
	return b.lines
}

// frameBuilder collects the lines of a frame.
type frameBuilder struct {
	width  int
	wide   bool
	colour bool
	lines  []string
}

// byWidth returns the text for the layout of the frame.
func (b *frameBuilder) byWidth(wide, narrow string) string {
	if b.wide {
		return wide
	}
	return narrow
}

// addLine adds a line, truncated to the width of the frame.
func (b *frameBuilder) addLine(style, format string, args ...any) {
	text := truncate(fmt.Sprintf(format, args...), b.width)
	if b.colour && style != "" && text != "" {
		text = style + text + plain
	}
	b.lines = append(b.lines, text)
}

// addNodes adds the table of nodes. The narrow layout has no addresses and
// process IDs.
func (b *frameBuilder) addNodes(nodes []nodeView) {
	if b.wide {
		b.addLine(dim, "  %-8s %-15s %8s  %-22s %5s %8s %4s", "node", "address", "pid", "role", "term", "applied", "lag")
	} else {
		b.addLine(dim, "  %-8s %-10s %4s %8s %4s", "node", "role", "term", "applied", "lag")
	}
	for _, n := range nodes {
		style := ""
		switch {
		case !n.answers:
			style = red
		case n.role == "leader":
			style = green
		}
		switch {
		case !n.answers && b.wide:
			b.addLine(style, "  %-8s %-15s %8s  %s", n.id, n.addr, "-", n.role)
		case !n.answers:
			b.addLine(style, "  %-8s %s", n.id, n.role)
		case b.wide:
			b.addLine(style, "  %-8s %-15s %8d  %-22s %5d %8d %4d", n.id, n.addr, n.pid, n.role, n.term, n.applied, n.lag)
		default:
			b.addLine(style, "  %-8s %-10s %4d %8d %4d", n.id, n.role, n.term, n.applied, n.lag)
		}
	}
}

// addCounts adds the number of messages, their latency, and the effect of the
// last leader failure.
func (b *frameBuilder) addCounts(v view) {
	c, style := v.counts, green
	if c.Lost+c.Duplicated > 0 {
		style = red
	}
	b.addLine("", b.byWidth("Sent %d  acknowledged %d  delivered %d", "Sent %d  acked %d  received %d"), c.Sent, c.Acknowledged, c.Delivered)
	b.addLine(style, "Lost %d  duplicated %d", c.Lost, c.Duplicated)
	b.addLine("", b.byWidth("Latency %.1f ms (p50), %.1f ms (p99)", "Latency %.1f ms (p99 %.1f ms)"), c.P50, c.P99)
	switch {
	case v.faults == 0:
		b.addLine("", "Press k to kill the leader")
	case v.outage == 0:
		b.addLine(yellow, "Leader failed; no writes for %.1f s", v.sinceFault.Seconds())
	default:
		b.addLine("", b.byWidth("Leader failures %d  last %v ago, no writes for %.2f s", "Failures %d  %v ago, outage %.2f s"),
			v.faults, v.sinceFault.Round(time.Second), v.outage.Seconds())
	}
}

// truncate shortens a text to width columns. A shortened text ends with "…".
func truncate(text string, width int) string {
	if utf8.RuneCountInString(text) <= width {
		return text
	}
	return string([]rune(text)[:max(width-1, 0)]) + "…"
}
