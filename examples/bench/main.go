//go:build unix

// Command bench measures chat beside NATS JetStream, PostgreSQL, etcd,
// centrifuge, ejabberd and WuKongIM, and prints a Markdown table for each
// profile.
//
//	go -C examples/bench run . -h
//	go -C examples/bench run . send
//	go -C examples/bench run . -save /tmp/results all
//	go -C examples/bench run . -only chat -n 256 -cpuprofile /tmp/cpu send
//
// examples/docs/reference/benchmarks.md has the published figures with their
// commands. examples/bench/DESIGN.md describes the parts, and how to add a
// profile.
package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"

	"example.com/chat/examples/bench/internal/harness"
)

// defaultTexts is Newton's "Opticks", which comes with each installation of Go.
const defaultTexts = "src/testdata/Isaac.Newton-Opticks.txt"

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	context.AfterFunc(ctx, stop) // a second interrupt ends the program immediately

	c, err := parseArgs(os.Args[1:], os.Stderr)
	if err == nil {
		c.out = os.Stdout
		c.progress = progress{out: os.Stderr, isTerminal: term.IsTerminal(int(os.Stderr.Fd()))}
		err = c.run(ctx)
	}
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// parseArgs returns the comparison that the command line asks for. It writes
// the help to helpOut if the command line asks for that, or names no profile.
func parseArgs(args []string, helpOut io.Writer) (*comparison, error) {
	c := &comparison{}
	set := flag.NewFlagSet("bench", flag.ContinueOnError)
	set.SetOutput(io.Discard) // main prints the error

	var sizes []int
	set.Func("n", "`sizes` of the load, with commas; each is measured by itself", func(list string) error {
		for text := range strings.SplitSeq(list, ",") {
			n, err := strconv.Atoi(text)
			if err != nil || n < 1 {
				return errors.New("must be positive numbers")
			}
			sizes = append(sizes, n)
		}
		return nil
	})

	warm := set.Duration("warm", 0, "time before a measurement")
	duration := set.Duration("for", 0, "duration of a measurement")
	repetitions := set.Int("reps", 0, "number of repetitions; the table has their ranges")
	only := set.String("only", "", "`drivers` or columns to run, with commas, such as chat,nats or WebSocket")
	skip := set.String("skip", "", "`profiles` that all leaves out, with commas")
	set.StringVar(&c.texts, "texts", "", "`file` with one message in each line (default: $GOROOT/"+defaultTexts+")")
	set.StringVar(&c.s3, "s3", "", "`URL` of a bucket for the profiles files and backup; their objects stay there")
	set.Func("wukongim", "`program` of WuKongIM 2.2 for the profile cluster", func(name string) error {
		path, err := exec.LookPath(name)
		if err == nil {
			c.wukongim, err = filepath.Abs(path)
		}
		return err
	})
	set.StringVar(&c.save, "save", "", "`directory` whose results.csv and charts get the results")
	set.StringVar(&c.document, "document", "", "Markdown `file` whose marked tables -save rewrites")
	set.StringVar(&c.before, "before", "", "`checkout` of an earlier version, which gets a column of its own")
	set.StringVar(&c.dir, "dir", "", "`directory` on the disk to measure (default: the temporary directory)")
	set.StringVar(&c.keep, "keep", "", "`directory` in which product, busy and crowd keep their data for later runs")
	set.Func("phases", "`phases` of busy or crowd, with commas (default: all)", func(list string) error {
		c.phases = strings.Split(list, ",")
		return nil
	})
	set.Float64Var(&c.rate, "rate", 0,
		"`messages` a second in crowd (default: 25), in busy (default: 2/3 of the highest rate, or else 100),\n"+
			"and in mix (default: 100), which then does not search for the highest rate")
	set.IntVar(&c.minutes, "minutes", 30, "duration of the phase steady of the profile busy")
	set.IntVar(&c.online, "online", 20_000, "connected `users` in the profile crowd")
	set.StringVar(&c.cpuProfiles, "cpuprofile", "", "`directory` for the CPU profiles of all processes")

	// Flags may stand before, between and after the names of the profiles.
	var names []string
	err := set.Parse(args)
	for err == nil && set.NArg() > 0 {
		names = append(names, set.Arg(0))
		err = set.Parse(set.Args()[1:])
	}

	hasNothingToDo := err == nil && len(names) == 0 && c.save == ""
	switch {
	case errors.Is(err, flag.ErrHelp) || hasNothingToDo:
		printHelp(helpOut, set)
		return nil, flag.ErrHelp
	case err != nil:
		return nil, fmt.Errorf("%w; see -h", err)
	case c.document != "" && c.save == "":
		return nil, errors.New("-document needs -save")
	case c.document != "" && !isFile(c.document):
		return nil, fmt.Errorf("-document %s: no such file", c.document)
	case *warm < 0 || *duration < 0 || *repetitions < 0:
		return nil, errors.New("-warm, -for and -reps must be positive")
	case c.rate < 0 || c.minutes < 1:
		return nil, errors.New("-rate and -minutes must be positive")
	}

	if slices.Equal(names, []string{"all"}) {
		names = nil
		for _, p := range harness.Profiles {
			if !slices.Contains(strings.Split(*skip, ","), p.Name) {
				names = append(names, p.Name)
			}
		}
	}

	for _, name := range names {
		p, err := harness.FindProfile(name)
		if err != nil {
			return nil, err
		}
		if p.NeedsTexts {
			if err := c.findTexts(); err != nil {
				return nil, fmt.Errorf("the profile %s needs -texts, a file with a message in each line: %w", name, err)
			}
		}

		for _, phase := range c.phases {
			if !slices.Contains(p.Phases, phase) {
				return nil, fmt.Errorf("-phases %s: the profile %s has no such phase; see -h", phase, name)
			}
		}

		if sizes != nil {
			p.N = sizes
		}
		p.Warm = cmp.Or(*warm, p.Warm)
		p.For = cmp.Or(*duration, p.For)
		p.Repetitions = cmp.Or(*repetitions, p.Repetitions)

		p.Systems = slices.DeleteFunc(slices.Clone(p.Systems), func(s harness.System) bool {
			wanted := strings.Split(*only, ",")
			return *only != "" && !slices.Contains(wanted, s.Driver) && !slices.Contains(wanted, s.Title)
		})
		if len(p.Systems) == 0 {
			return nil, fmt.Errorf("-only %s: the profile %s has no such driver", *only, name)
		}
		c.profiles = append(c.profiles, p)
	}
	return c, nil
}

func isFile(name string) bool {
	info, err := os.Stat(name)
	return err == nil && !info.IsDir()
}

// findTexts gives -texts its default, and checks that the file exists.
func (c *comparison) findTexts() error {
	if c.texts == "" {
		root, err := exec.Command("go", "env", "GOROOT").Output()
		if err != nil {
			return fmt.Errorf("go env GOROOT: %w", err)
		}
		c.texts = filepath.Join(strings.TrimSpace(string(root)), defaultTexts)
	}
	_, err := os.Stat(c.texts)
	return err
}

func printHelp(out io.Writer, set *flag.FlagSet) {
	var b strings.Builder
	b.WriteString(`Usage: go -C examples/bench run . [flags] profile...

bench starts clusters of chat and of other systems on this machine, gives them
the same load one after the other, and prints a table with the ratios.
The defaults of each profile reproduce the published figures, and the name "all"
runs all profiles. With -save, a run replaces all results of its profiles,
and a run without a profile only writes the tables and the charts again.
Relative paths begin in examples/bench.

Profiles:
`)

	for _, p := range harness.Profiles {
		fmt.Fprintf(&b, "  %s\n", p.Name)
		for line := range strings.Lines(p.Help) {
			fmt.Fprintf(&b, "      %s\n", strings.TrimSpace(line))
		}
		var titles []string
		for _, s := range p.Systems {
			titles = append(titles, s.Title)
		}
		if p.Sync > 0 {
			fmt.Fprintf(&b, "      Disk: simulated, with a sync of %v\n", p.Sync)
		}
		fmt.Fprintf(&b, "      Compares: %s\n", strings.Join(titles, " | "))
		fmt.Fprintf(&b, "      Defaults: %s\n\n", formatFlags(p))
	}

	b.WriteString("Flags:\n")
	set.SetOutput(&b)
	set.PrintDefaults()
	_, _ = io.WriteString(out, b.String()) // there is no place to report an error
}

// formatFlags returns the flags that select the sizes and times of a profile.
func formatFlags(p harness.Profile) string {
	var sizes []string
	for _, n := range p.N {
		sizes = append(sizes, strconv.Itoa(n))
	}
	flags := "-n " + strings.Join(sizes, ",")
	if p.Warm > 0 {
		flags += fmt.Sprint(" -warm ", p.Warm)
	}
	if p.For > 0 {
		flags += fmt.Sprint(" -for ", p.For)
	}
	return fmt.Sprint(flags, " -reps ", p.Repetitions)
}

// progress shows what the benchmark is doing. On a terminal, each text replaces
// the previous text. Elsewhere each step gets a line, and so does a detail
// after ten seconds without a line.
type progress struct {
	out        io.Writer
	isTerminal bool
	step       string
	lastLine   time.Time
}

func (p *progress) beginStep(format string, args ...any) {
	p.step = fmt.Sprintf(format, args...)
	p.show(p.step)
}

func (p *progress) showDetail(detail string) {
	if p.isTerminal || time.Since(p.lastLine) > 10*time.Second {
		p.show(p.step + ": " + detail)
	}
}

func (p *progress) show(text string) {
	if p.isTerminal {
		p.replaceLine(text)
	} else {
		p.lastLine = time.Now()
		_, _ = fmt.Fprintln(p.out, text) // progress is optional output
	}
}

// replaceLine does nothing unless the output is a terminal.
func (p *progress) replaceLine(text string) {
	if p.isTerminal {
		// A wrapped line could not be replaced, so wrapping is off for the
		// text. Progress is optional output.
		_, _ = fmt.Fprint(p.out, "\r\x1b[K\x1b[?7l", text, "\x1b[?7h")
	}
}
