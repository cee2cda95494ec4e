//go:build unix

package main

import (
	"encoding/json"
	"io"
	"os/exec"
	"path/filepath"
	"runtime"
	"runtime/debug"
	"slices"
	"strings"
	"time"
)

// result is one line of output.
type result struct {
	Name    string             `json:"name"`
	Params  params             `json:"params"`
	Version string             `json:"version,omitempty"`
	Ops     float64            `json:"ops_per_s"`
	P50     float64            `json:"p50_us"`
	P99     float64            `json:"p99_us"`
	Max     float64            `json:"max_us"`
	N       int                `json:"n"`
	Errors  int64              `json:"errs,omitempty"`
	Extra   map[string]float64 `json:"extra,omitempty"`
}

func (r result) printJSON(out io.Writer, p params) error {
	r.Name, r.Params, r.Version = "chat", p, version()
	return json.NewEncoder(out).Encode(r)
}

// version returns the commit of this program. The build information lacks it
// after go run or with -buildvcs=false, so git is asked in the source directory
// then. version returns "" if git does not know the commit either.
func version() string {
	if b, ok := debug.ReadBuildInfo(); ok {
		for _, s := range b.Settings {
			if s.Key == "vcs.revision" {
				return s.Value
			}
		}
	}
	_, source, _, _ := runtime.Caller(0)
	git := exec.Command("git", "describe", "--always", "--exclude=*", "--dirty", "--abbrev=40")
	git.Dir = filepath.Dir(source)
	commit, _ := git.Output() // fails without git or without the source
	return strings.TrimSpace(string(commit))
}

// summarize computes a result from the latencies of operations and the duration
// of the measurement.
func summarize(latencies []time.Duration, duration time.Duration) result {
	slices.Sort(latencies)
	r := result{N: len(latencies), Ops: float64(len(latencies)) / duration.Seconds(), Extra: map[string]float64{}}
	if len(latencies) > 0 {
		at := func(part float64) float64 {
			return float64(latencies[int(part*float64(len(latencies)-1))]) / float64(time.Microsecond)
		}
		r.P50, r.P99, r.Max = at(0.5), at(0.99), at(1)
	}
	return r
}
