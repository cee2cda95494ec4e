//go:build unix

// Package harness contains what the drivers of the benchmark share: the
// profiles, the control of node processes, and the measurement of time and
// memory.
//
// A driver is a program that adapts one system, such as chat or NATS, to the
// profiles. Its main function calls [Main]. The command bench starts a driver
// once for each measurement, with [Job.Run].
//
// The package imports only the standard library, so that the drivers of other
// systems do not link chat.
package harness

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"sync"
	"time"
)

// Job describes one measurement of one system.
type Job struct {
	Profile string
	System  System

	// N is the size of the load. Warm is the time before the measurement, and
	// For is its duration. [Profile.Help] says what they mean in each profile.
	N         int
	Warm, For time.Duration

	// Sync is that of the profile. The caller of Run must provide the delay.
	Sync time.Duration

	// Texts is the name of a file with one message in each line, if the profile
	// needs real text.
	Texts string

	// S3 is the URL of a bucket for the profiles files and backup. If it is
	// empty, they use a directory.
	S3 string

	// WuKongIM is the absolute path of the program of that server, if the
	// system needs it.
	WuKongIM string

	// Dir is an empty directory for the data of the nodes.
	Dir string

	// Keep is a directory in which the profiles product, busy and crowd keep
	// their filled data for later jobs. If it is empty, each job fills its own.
	Keep string

	// Phases are the parts of the profile that run, or empty for all. Rate and
	// Minutes describe the steady load of the profile busy.
	Phases  []string
	Rate    float64
	Minutes int

	// Online is the number of connected users in the profile crowd.
	Online int

	// Secret is the cluster secret of the nodes. [Job.Run] generates it.
	Secret string

	// CPUProfiles is a directory into which each process writes its CPU
	// profile. If it is empty, no process does.
	CPUProfiles string
}

// Figure is one result of a measurement. Its name includes the unit.
type Figure struct {
	Name  string
	Value float64

	// N is the size of the load at which the figure was measured.
	N int
}

// Report is a line of JSON that a driver prints. One of its fields is set.
type Report struct {
	// Progress says what the driver is doing, and replaces the previous text.
	Progress string `json:",omitempty"`

	// Line is a line of output that belongs to the result.
	Line string `json:",omitempty"`

	// Figure is a result of the measurement.
	Figure Figure `json:",omitzero"`
}

// The first argument of a driver selects its role. The second argument is a
// [Job], a [NodeConfig] or a workerConfig as JSON.
const (
	jobRole    = "job"
	nodeRole   = "node"
	workerRole = "worker"
)

// Run starts the driver at the given path, and passes each of its reports to
// onReport. If ctx ends, Run tells the driver to stop, and still waits for it.
func (j Job) Run(ctx context.Context, driver string, onReport func(Report)) error {
	j.Secret = rand.Text() + rand.Text()
	p, err := startProcess([]string{driver}, jobRole, j)
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, p.closeInput)()

	for {
		var report Report
		if err := p.out.Decode(&report); errors.Is(err, io.EOF) {
			return p.cmd.Wait()
		} else if err != nil {
			p.kill()
			return fmt.Errorf("read the driver's report: %w", err)
		}
		onReport(report)
	}
}

// Driver adapts a system to the profiles. A driver leaves out the functions
// that none of its profiles needs.
type Driver struct {
	// StartNode starts a node, and returns when the node accepts clients. The
	// node runs until its process ends. If describe is not nil, the harness
	// calls it to complete each [Usage] of the node.
	StartNode func(NodeConfig) (describe func(*Usage), err error)

	// OpenStore serves the profiles that measure a [Store].
	OpenStore func(context.Context, *Cluster) (Store, error)

	// FillConcurrency is the number of sends that the profile load keeps in
	// flight. Each system fills its store fastest with another number.
	FillConcurrency int

	// HasChildren is true if the nodes use [StartChild], and do not describe the
	// usage of these children. Their costs are then not reported.
	HasChildren bool

	// DiskParts divides the disk space of a node.
	DiskParts []DiskPart

	// OpenGateway serves the profile fanout.
	OpenGateway func(context.Context, *Cluster) (Gateway, error)

	// OpenMessenger serves the profiles that measure a [Messenger].
	OpenMessenger func(context.Context, *Cluster) (Messenger, error)

	// NewWorker returns the receiver for the calls of [Cluster.StartWorker], as
	// package net/rpc wants it. Its cluster has only the job and the addresses.
	NewWorker func(ctx context.Context, c *Cluster, index int) (any, error)

	// Profiles has the profiles that need the features of one system, by their
	// names.
	Profiles map[string]func(context.Context, *Cluster) error
}

// IsDriverProcess reports whether this process was started as a driver. A test
// binary then calls [Main] instead of running its tests.
func IsDriverProcess() bool {
	return len(os.Args) == 3 && slices.Contains([]string{jobRole, nodeRole, workerRole}, os.Args[1])
}

// Main runs the job, the node or the worker that the arguments describe, and exits.
func Main(d Driver) {
	// A terminal sends Ctrl-C to all processes, but they have to stop in order.
	// So each process stops when its standard input ends. That also happens
	// when its parent crashes, so no process remains.
	signal.Ignore(os.Interrupt)

	var err error
	switch {
	case !IsDriverProcess():
		err = errors.New(`this is a driver; use "go -C examples/bench run ." instead`)
	case os.Args[1] == jobRole:
		err = runJob(d, os.Args[2])
	case os.Args[1] == workerRole:
		err = runWorker(d, os.Args[2])
	default:
		err = runNode(d, os.Args[2])
		stopChildren()
	}

	if err != nil {
		fmt.Fprintf(os.Stderr, "%s: %v\n", filepath.Base(os.Args[0]), err)
		os.Exit(1)
	}
	os.Exit(0)
}

func runJob(d Driver, argument string) (err error) {
	c := &Cluster{driver: d, reporter: reporter{out: json.NewEncoder(os.Stdout)}}
	if err := json.Unmarshal([]byte(argument), &c.Job); err != nil {
		return err
	}
	profile, err := FindProfile(c.Profile)
	if err != nil {
		return err
	}

	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	go func() { // ends with the process
		_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the input, too
		cancel(errors.New("interrupted"))
	}()

	c.profiler = &profiler{dir: c.CPUProfiles, process: "clients"}
	if err := c.profiler.begin(""); err != nil {
		return err
	}
	defer func() {
		err = errors.Join(err, c.stop())
		err = errors.Join(err, c.profiler.end())
	}()
	if err := c.start(ctx); err != nil {
		return err
	}

	if profile.run == nil {
		return d.Profiles[c.Profile](ctx, c)
	}
	return profile.run(ctx, c)
}

// reporter sends the reports of a driver to the command bench. It is safe for
// concurrent use.
type reporter struct {
	mu  sync.Mutex // guards out
	out *json.Encoder
}

// ShowProgress tells the user what the driver is doing.
func (r *reporter) ShowProgress(format string, args ...any) {
	r.send(Report{Progress: fmt.Sprintf(format, args...)})
}

// PrintLine prints a line above the table of results.
func (r *reporter) PrintLine(format string, args ...any) {
	r.send(Report{Line: fmt.Sprintf(format, args...)})
}

// AddFigure adds a row to the table of results. The name includes the unit.
// A profile that measures at several sizes sets c.N before.
func (c *Cluster) AddFigure(name string, value float64) {
	c.send(Report{Figure: Figure{name, value, c.N}})
}

func (r *reporter) send(report Report) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.out.Encode(report); err != nil { // JSON has no NaN and no infinity
		fmt.Fprintf(os.Stderr, "report %v: %v\n", report, err)
	}
}

// process is a driver that runs as a child of this process.
type process struct {
	cmd *exec.Cmd
	in  io.WriteCloser

	// out reads from rawOut. Use only one of them.
	out    *json.Decoder
	rawOut io.Reader
}

func startProcess(program []string, role string, argument any) (*process, error) {
	text, err := json.Marshal(argument)
	if err != nil {
		return nil, err
	}

	args := slices.Concat(program[1:], []string{role, string(text)})
	p := &process{cmd: exec.Command(program[0], args...)}
	p.cmd.Stderr = os.Stderr
	if p.in, err = p.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	if p.rawOut, err = p.cmd.StdoutPipe(); err != nil {
		return nil, err
	}
	p.out = json.NewDecoder(p.rawOut)
	return p, p.cmd.Start()
}

// closeInput tells the process to stop.
func (p *process) closeInput() {
	_ = p.in.Close() // fails if the process has ended already
}

// kill ends the process with SIGKILL, and waits for its end.
func (p *process) kill() {
	_ = p.cmd.Process.Kill() // fails if the process has ended already
	_ = p.cmd.Wait()         // reports the signal
}
