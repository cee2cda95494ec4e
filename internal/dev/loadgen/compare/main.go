// Command compare measures three nodes of this module, of an earlier version of
// it, of NATS JetStream and of etcd, one after the other, and prints a Markdown
// table with the medians and the ratios.
//
//	go run ./internal/dev/loadgen/compare -reps 3 -dir /disk/to/measure
//	go run ./internal/dev/loadgen/compare -only send -before /path/to/earlier/checkout
//	go run ./internal/dev/loadgen/compare -only send,stream -etcd=false -raw lines.json
//	go run ./internal/dev/loadgen/compare -only load -messages 10000000
//
// It builds all load generators first. Those for NATS and etcd are in the
// module ../peers.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/term"
)

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	progress := io.Discard
	if term.IsTerminal(int(os.Stderr.Fd())) {
		progress = os.Stderr
	}
	err := run(ctx, os.Args[1:], os.Stdout, progress)
	stop()
	if err != nil && !errors.Is(err, flag.ErrHelp) {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.Exit(1)
	}
}

// comparison holds the settings from the command line.
type comparison struct {
	repetitions int
	duration    time.Duration
	messages    int
	rounds      int
	dir         string
	rawResults  io.Writer
	programs    []program
	progress    io.Writer
}

// program is a load generator. Its results fill one column of the table.
type program struct {
	name      string // heading of the column, and name of the binary
	system    string // systemChat, systemNATS or systemEtcd
	moduleDir string
	pkg       string
	path      string // of the binary
}

// The systems differ in the arguments of their load generators.
const (
	systemChat = "chat"
	systemNATS = "NATS"
	systemEtcd = "etcd"
)

func run(ctx context.Context, args []string, out, progress io.Writer) (err error) {
	c := comparison{rawResults: io.Discard, progress: progress}
	set := flag.NewFlagSet("compare", flag.ContinueOnError)
	set.IntVar(&c.repetitions, "reps", 3, "number of repetitions; each runs every program once")
	set.DurationVar(&c.duration, "for", 10*time.Second,
		"duration of each measurement; a run of a few seconds ends before the first compaction")
	set.IntVar(&c.messages, "messages", 1_000_000, "number of messages that load stores")
	set.IntVar(&c.rounds, "rounds", 10, "number of failovers in each repetition")
	only := set.String("only", "send,stream,deliver,fanout,failover",
		"comma-separated profiles; load is available too and takes many minutes")
	before := set.String("before", "", "directory of an earlier version of this module, which is measured too")
	etcd := set.Bool("etcd", true, "measure etcd")
	set.StringVar(&c.dir, "dir", "", "parent directory of the nodes' data, on the disk to measure (default: the temporary directory)")
	raw := set.String("raw", "", "file to which the JSON lines of all results are appended")
	if err := set.Parse(args); err != nil {
		return err
	}
	workloads, err := c.workloads(strings.Split(*only, ","))
	if err != nil {
		return err
	}
	if set.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", set.Arg(0))
	}
	if c.repetitions < 1 {
		return fmt.Errorf("-reps %d: must be at least 1", c.repetitions)
	}
	if c.dir, err = os.MkdirTemp(c.dir, "compare-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.dir)) }()
	if *raw != "" {
		f, err := os.OpenFile(*raw, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
		if err != nil {
			return err
		}
		defer func() { err = errors.Join(err, f.Close()) }()
		c.rawResults = f
	}
	if c.programs, err = findPrograms(ctx, *before, *etcd); err != nil {
		return err
	}
	if err := c.build(ctx); err != nil {
		return err
	}
	for repetition := range c.repetitions {
		for _, w := range workloads {
			if err := c.measure(ctx, w, repetition); err != nil {
				return err
			}
		}
	}
	_, err = io.WriteString(out, formatTable(c.programs, workloads))
	return err
}

// findPrograms returns the programs to compare. The first one is that of this
// module.
func findPrograms(ctx context.Context, before string, etcd bool) ([]program, error) {
	list := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "example.com/chat")
	output, err := list.Output()
	if err != nil {
		return nil, fmt.Errorf("find the module: %w", err)
	}
	root := strings.TrimSpace(string(output))
	programs := []program{{name: "chat", system: systemChat, moduleDir: root, pkg: "./internal/dev/loadgen"}}
	if before != "" {
		pkg := "./internal/dev/loadgen"
		if _, err := os.Stat(filepath.Join(before, pkg)); errors.Is(err, os.ErrNotExist) {
			pkg = "./internal/loadgen" // its former directory
		}
		programs = append(programs, program{name: "before", system: systemChat, moduleDir: before, pkg: pkg})
	}
	peers := filepath.Join(root, "internal", "dev", "loadgen", "peers")
	programs = append(programs, program{name: "NATS", system: systemNATS, moduleDir: peers, pkg: "./nats"})
	if etcd {
		programs = append(programs, program{name: "etcd", system: systemEtcd, moduleDir: peers, pkg: "./etcd"})
	}
	return programs, nil
}

func (c *comparison) build(ctx context.Context) error {
	for i := range c.programs {
		p := &c.programs[i]
		_, _ = fmt.Fprintf(c.progress, "building %s\n", p.name)
		p.path = filepath.Join(c.dir, "bin", p.name)
		cmd := exec.CommandContext(ctx, "go", "build", "-o", p.path, p.pkg)
		cmd.Dir = p.moduleDir
		if text, err := cmd.CombinedOutput(); err != nil {
			return fmt.Errorf("build %s in %s: %w\n%s", p.pkg, p.moduleDir, err, text)
		}
	}
	return nil
}

// result is the part of a load generator's output that the table needs.
type result struct {
	Ops   float64            `json:"ops_per_s"`
	P50   float64            `json:"p50_us"`
	P99   float64            `json:"p99_us"`
	Extra map[string]float64 `json:"extra"`
}

// measure runs a workload with each program and appends the results. Each
// repetition begins with another program.
func (c *comparison) measure(ctx context.Context, w *workload, repetition int) error {
	results := make([]*result, len(c.programs))
	for k := range c.programs {
		i := (k + repetition) % len(c.programs)
		p := c.programs[i]
		if len(w.args[p.system]) == 0 {
			continue
		}
		_, _ = fmt.Fprintf(c.progress, "repetition %d of %d: %s: %s\n", repetition+1, c.repetitions, w.title, p.name)
		line, err := c.runProgram(ctx, p, w.args[p.system])
		if err != nil {
			return fmt.Errorf("%s: %s: %w", w.title, p.name, err)
		}
		results[i] = new(result)
		if err := json.Unmarshal(line, results[i]); err != nil {
			return fmt.Errorf("%s: %s: %w in %q", w.title, p.name, err, line)
		}
		if _, err := c.rawResults.Write(line); err != nil {
			return err
		}
	}
	w.results = append(w.results, results)
	return nil
}

// runProgram returns the output of the program and removes its data.
func (c *comparison) runProgram(ctx context.Context, p program, args []string) ([]byte, error) {
	data := filepath.Join(c.dir, "data")
	args = append(slices.Clone(args), "-dir", data)
	if p.system != systemChat {
		port, err := findFreePorts()
		if err != nil {
			return nil, err
		}
		args = append(args, "-port", strconv.Itoa(port))
	}
	cmd := exec.CommandContext(ctx, p.path, args...)
	cmd.Stderr = c.progress
	line, err := cmd.Output()
	return line, errors.Join(err, os.RemoveAll(data))
}

// findFreePorts returns the first of 13 consecutive free ports, which the load
// generators of NATS and etcd need.
func findFreePorts() (int, error) {
next:
	for first := 14220; first < 32000; first += 20 {
		for port := first; port < first+13; port++ {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			if err != nil {
				continue next
			}
			if err := l.Close(); err != nil {
				return 0, err
			}
		}
		return first, nil
	}
	return 0, errors.New("no free ports on 127.0.0.1")
}
