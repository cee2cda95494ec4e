//go:build unix

package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"example.com/chat/examples/bench/internal/harness"
)

const (
	// beforeTitle is the title of the column for an earlier version.
	beforeTitle = "before"

	// sourceDir is the directory of this command in a checkout.
	sourceDir = "examples/bench"
)

// comparison is a run of the benchmark.
type comparison struct {
	profiles []harness.Profile // with the values of the flags

	// These are the values of the flags.
	before, texts, s3, wukongim, save, document, dir, keep, cpuProfiles string

	phases  []string
	rate    float64
	minutes int
	online  int

	out      io.Writer
	progress progress

	results results
	temp    string            // directory for the drivers and the data of the nodes
	drivers map[string]string // paths of the binaries, by their sources and flags
}

// column is a system together with the binary of its driver.
type column struct {
	harness.System
	binary string
}

// run measures all profiles. A job that fails does not stop the others.
func (c *comparison) run(ctx context.Context) (err error) {
	if err := c.loadResults(); err != nil {
		return err
	}

	if c.temp, err = os.MkdirTemp(c.dir, "bench-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(c.temp)) }()
	if c.temp, err = filepath.Abs(c.temp); err != nil {
		return err
	}
	if err := os.Chmod(c.temp, 0o711); err != nil { // PostgreSQL may run as another user
		return err
	}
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
		if ctx.Err() != nil {
			break
		}
		start := time.Now()
		err = errors.Join(err, c.measureProfile(ctx, p, columns[i]))
		title := fmt.Sprintf("%s %s (took %v)", p.Name, formatFlags(p), time.Since(start).Round(time.Second))
		err = errors.Join(err, c.print(fmt.Sprintf("\n%s\n\n%s", title, formatProfile(p, c.results))))
	}
	return errors.Join(err, c.saveResults())
}

// buildColumns builds the drivers of a profile. With -before, the second column
// is the first system again, with the earlier version of the library.
func (c *comparison) buildColumns(ctx context.Context, p harness.Profile) (columns []column, err error) {
	out, err := exec.CommandContext(ctx, "go", "list", "-m", "-f", "{{.Dir}}", "example.com/chat").Output()
	if err != nil {
		return nil, fmt.Errorf("find the module of chat: %w", err)
	}
	root := strings.TrimSpace(string(out))

	for _, s := range p.Systems {
		if hint := c.explainOmission(s); hint != "" {
			if err := c.print(fmt.Sprintf("%s: %s is omitted. %s\n", p.Name, s.Title, hint)); err != nil {
				return nil, err
			}
			continue
		}

		source := filepath.Join(root, sourceDir, "peers", s.Driver)
		if s.Driver == "chat" {
			source = filepath.Join(root, sourceDir, "chat")
		}
		binary, err := c.buildDriver(ctx, source)
		if err != nil {
			return nil, err
		}
		columns = append(columns, column{s, binary})
	}

	if c.before == "" || p.Systems[0].Driver != "chat" {
		return columns, nil
	}
	before := columns[0]
	before.Title = beforeTitle
	before.binary, err = c.buildEarlierDriver(ctx, root)
	return slices.Insert(columns, 1, before), err
}

// explainOmission says what a system needs before it can be measured, or returns
// the empty string.
func (c *comparison) explainOmission(s harness.System) string {
	switch missing := findMissingPackages(s); {
	case missing != "":
		return "To measure it on Debian, run: apt-get install " + missing
	case s.Driver == harness.WuKongIM && c.wukongim == "":
		return "To measure it, pass the path of its program to -wukongim."
	default:
		return ""
	}
}

// findMissingPackages returns the packages that a system lacks, with spaces.
func findMissingPackages(s harness.System) string {
	var missing []string
	for name, pattern := range s.Packages {
		if files, _ := filepath.Glob(pattern); len(files) == 0 { // fails only for a bad pattern
			missing = append(missing, name)
		}
	}
	slices.Sort(missing)
	return strings.Join(missing, " ")
}

// buildEarlierDriver builds the driver of chat with the library of the checkout
// of -before. That checkout may lack a profile, or measure it differently. So
// an overlay replaces its driver with the driver of the checkout at root.
func (c *comparison) buildEarlierDriver(ctx context.Context, root string) (string, error) {
	earlier, err := filepath.Abs(c.before)
	if err != nil {
		return "", err
	}

	replace := map[string]string{}
	for _, checkout := range []string{earlier, root} {
		// Glob fails only for a bad pattern.
		driver, _ := fs.Glob(os.DirFS(checkout), sourceDir+"/chat/*.go")
		shared, _ := fs.Glob(os.DirFS(checkout), sourceDir+"/internal/*/*.go")
		texts, _ := fs.Glob(os.DirFS(checkout), "internal/base/textinput/*.go") // the driver reads -texts with it
		for _, name := range slices.Concat(driver, shared, texts) {
			replacement := "" // hides the file
			if checkout == root {
				replacement = filepath.Join(root, name)
			}
			replace[filepath.Join(earlier, name)] = replacement
		}
	}

	data, err := json.Marshal(struct{ Replace map[string]string }{replace})
	if err != nil {
		return "", err
	}
	overlay := filepath.Join(c.temp, "overlay.json")
	if err := os.WriteFile(overlay, data, 0o600); err != nil {
		return "", err
	}
	return c.buildDriver(ctx, filepath.Join(earlier, sourceDir, "chat"), "-overlay", overlay)
}

// buildDriver builds the driver in a directory, unless it has done so already,
// and returns the path of the binary.
func (c *comparison) buildDriver(ctx context.Context, source string, flags ...string) (string, error) {
	key := fmt.Sprint(source, flags)
	if binary, ok := c.drivers[key]; ok {
		return binary, nil
	}

	c.progress.beginStep("building %s, which can take minutes the first time", source)
	binary := filepath.Join(c.temp, fmt.Sprint("driver", len(c.drivers)), filepath.Base(source))
	args := append([]string{"-C", source, "build", "-o", binary}, flags...)
	if text, err := exec.CommandContext(ctx, "go", args...).CombinedOutput(); err != nil {
		return "", fmt.Errorf("build %s: %w\n%s", source, err, text)
	}
	c.drivers[key] = binary
	return binary, nil
}

// measureProfile runs all jobs of a profile. The speed of a machine changes
// with time, so the systems take turns, and each repetition begins with another
// system.
func (c *comparison) measureProfile(ctx context.Context, p harness.Profile, columns []column) (errs error) {
	begun := 0
	jobs := p.Repetitions * len(p.N) * len(columns)
	for repetition := range p.Repetitions {
		for _, n := range p.N {
			for turn := range columns {
				if ctx.Err() != nil {
					return errs
				}

				col := columns[(turn+repetition)%len(columns)]
				begun++
				c.progress.beginStep("%s, %d of %d: %s, n = %d", p.Name, begun, jobs, col.Title, n)
				job := harness.Job{
					Profile:  p.Name,
					System:   col.System,
					N:        n,
					Warm:     p.Warm,
					For:      p.For,
					Sync:     p.Sync,
					Texts:    c.texts,
					S3:       c.s3,
					WuKongIM: c.wukongim,
					Keep:     c.keep,
					Phases:   c.phases,
					Rate:     c.rate,
					Minutes:  c.minutes,
					Online:   c.online,
				}
				if c.keep != "" && col.Title == beforeTitle {
					job.Keep = filepath.Join(c.keep, "before") // an earlier version may not open newer data
				}
				if err := c.runJob(ctx, job, col.binary, repetition); err != nil {
					errs = errors.Join(errs, fmt.Errorf("%s: %w", c.progress.step, err))
				}
			}
		}
	}
	return errs
}

// runJob runs a job in a new directory, which it removes afterwards. It saves
// each figure immediately.
func (c *comparison) runJob(ctx context.Context, job harness.Job, binary string, repetition int) (err error) {
	parent := c.temp
	if job.Sync > 0 {
		parent = memoryDir
	}
	if job.Dir, err = os.MkdirTemp(parent, "bench-data-"); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(job.Dir)) }()
	if err := os.Chmod(job.Dir, 0o711); err != nil { // PostgreSQL may run as another user
		return err
	}

	if c.cpuProfiles != "" {
		title := strings.NewReplacer(", ", "-", " ", "-", "/", "").Replace(job.System.Title)
		job.CPUProfiles = filepath.Join(c.cpuProfiles, fmt.Sprintf("%s-%d-%s", job.Profile, job.N, title))
		if err := os.MkdirAll(job.CPUProfiles, 0o755); err != nil {
			return err
		}
	}

	var outputErr error
	onReport := func(r harness.Report) {
		switch {
		case r.Progress != "":
			c.progress.showDetail(r.Progress)
		case r.Line != "":
			outputErr = c.print(r.Line + "\n")
		default:
			s := series{job.Profile, r.Figure.N, job.System.Title, r.Figure.Name}
			c.addResult(result{series: s, repetition: repetition, value: r.Figure.Value})
			outputErr = c.saveResults()
		}
	}

	if job.Sync > 0 {
		err = withSlowSync(job.Sync, func() error { return job.Run(ctx, binary, onReport) })
	} else {
		err = job.Run(ctx, binary, onReport)
	}
	return errors.Join(err, outputErr)
}

// addResult adds a result. The first result of a profile replaces all that an
// earlier run has saved for that profile, so that no table mixes two runs.
func (c *comparison) addResult(r result) {
	c.results = slices.DeleteFunc(c.results, func(old result) bool { return old.isSaved && old.profile == r.profile })
	c.results = append(c.results, r)
}

// print writes results, which must not begin behind the text of the progress.
func (c *comparison) print(text string) error {
	c.progress.replaceLine("")
	_, err := io.WriteString(c.out, text)
	return err
}
