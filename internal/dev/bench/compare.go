//go:build unix

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"example.com/chat/internal/dev/bench/harness"
)

// comparison is a run of the benchmark.
type comparison struct {
	profiles []harness.Profile // with the values of the flags

	// These are the values of the flags -before, -dir and -cpuprofile.
	before, dir, cpuProfiles string

	out      io.Writer
	progress progress

	temp    string            // directory for the drivers and the data of the nodes
	drivers map[string]string // paths of the binaries, by their source directories
}

// column is a system together with the binary of its driver.
type column struct {
	harness.System
	binary string
}

func (c *comparison) run(ctx context.Context) (err error) {
	if c.temp, err = os.MkdirTemp(c.dir, "bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.temp)) }()
	defer c.progress.replaceLine("")

	// All drivers are built first, so that no build fails after an hour.
	c.drivers = map[string]string{}
	columns := make([][]column, len(c.profiles))
	for i, p := range c.profiles {
		if columns[i], err = c.buildColumns(ctx, p); err != nil {
			return err
		}
	}
	for i, p := range c.profiles {
		t, err := c.measureProfile(ctx, p, columns[i])
		if err != nil {
			return err
		}
		if err := c.print(fmt.Sprintf("\n%s %s\n\n%s", p.Name, formatFlags(p), t.format())); err != nil {
			return err
		}
	}
	return nil
}

// buildColumns builds the drivers of a profile. With -before, the second column
// is the first system again, with the driver of the earlier version.
func (c *comparison) buildColumns(ctx context.Context, p harness.Profile) (columns []column, err error) {
	root, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "example.com/chat").Output()
	if err != nil {
		return nil, fmt.Errorf("find the module of chat: %w", err)
	}
	for _, s := range p.Systems {
		binary, err := c.buildDriver(ctx, strings.TrimSpace(string(root)), s.Driver)
		if err != nil {
			return nil, err
		}
		columns = append(columns, column{s, binary})
	}
	if c.before == "" {
		return columns, nil
	}
	before := columns[0]
	before.Title = "before"
	before.binary, err = c.buildDriver(ctx, c.before, before.Driver)
	return slices.Insert(columns, 1, before), err
}

// buildDriver builds a driver from a checkout, unless it has done so already,
// and returns the path of the binary.
func (c *comparison) buildDriver(ctx context.Context, checkout, name string) (string, error) {
	source := filepath.Join(checkout, "internal", "dev", "bench", "peers", name)
	if name == "chat" {
		source = filepath.Join(checkout, "internal", "dev", "bench", name)
	}
	if binary, ok := c.drivers[source]; ok {
		return binary, nil
	}
	c.progress.beginStep("building the driver %s, which can take minutes the first time", name)
	binary, err := filepath.Abs(filepath.Join(c.temp, fmt.Sprint("driver", len(c.drivers)), name))
	if err != nil {
		return "", err
	}
	if text, err := exec.CommandContext(ctx, "go", "-C", source, "build", "-o", binary).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", source, err, text)
	}
	c.drivers[source] = binary
	return binary, nil
}

// measureProfile runs all jobs of a profile. The speed of a machine changes
// with time, so the systems take turns, and each repetition begins with another
// system.
func (c *comparison) measureProfile(ctx context.Context, p harness.Profile, columns []column) (*table, error) {
	t := &table{}
	for _, col := range columns {
		t.titles = append(t.titles, col.Title)
	}
	begun, jobs := 0, p.Repetitions*len(p.N)*len(columns)
	for repetition := range p.Repetitions {
		for _, n := range p.N {
			for turn := range columns {
				i := (turn + repetition) % len(columns)
				begun++
				c.progress.beginStep("%s, %d of %d: %s, n = %d", p.Name, begun, jobs, columns[i].Title, n)
				job := harness.Job{Profile: p.Name, System: columns[i].System, N: n, Warm: p.Warm, For: p.For}
				figures, err := c.runJob(ctx, job, columns[i].binary)
				if err != nil {
					return nil, fmt.Errorf("%s: %w", c.progress.step, err)
				}
				for _, f := range figures {
					t.add(n, f, i, repetition)
				}
			}
		}
	}
	return t, nil
}

// runJob runs a job in a new directory, which it removes afterwards.
func (c *comparison) runJob(ctx context.Context, job harness.Job, binary string) (figures []harness.Figure, err error) {
	if job.Dir, err = os.MkdirTemp(c.temp, "data-"); err != nil {
		return nil, err
	}
	if c.cpuProfiles != "" {
		title := strings.NewReplacer(", ", "-", " ", "-").Replace(job.System.Title)
		job.CPUProfiles = filepath.Join(c.cpuProfiles, fmt.Sprintf("%s-%d-%s", job.Profile, job.N, title))
		if err := os.MkdirAll(job.CPUProfiles, 0o755); err != nil {
			return nil, err
		}
	}
	var printErr error
	err = job.Run(ctx, binary, func(r harness.Report) {
		switch {
		case r.Progress != "":
			c.progress.showDetail(r.Progress)
		case r.Line != "":
			printErr = c.print(r.Line + "\n")
		default:
			figures = append(figures, r.Figure)
		}
	})
	return figures, errors.Join(err, printErr, os.RemoveAll(job.Dir))
}

// print writes results, which must not begin behind the text of the progress.
func (c *comparison) print(text string) error {
	c.progress.replaceLine("")
	_, err := io.WriteString(c.out, text)
	return err
}
