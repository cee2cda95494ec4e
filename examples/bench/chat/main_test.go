//go:build unix

package main

import (
	"os"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/examples/bench/internal/harness"
)

// TestMain lets the test binary serve as the driver.
func TestMain(m *testing.M) {
	if harness.IsDriverProcess() {
		main()
	}
	os.Exit(m.Run())
}

// runJob runs a very short job, and returns its figures by their names.
func runJob(t *testing.T, job harness.Job) map[string]float64 {
	t.Helper()
	driver, err := os.Executable()
	assert.NoError(t, err)
	job.Warm = 10 * time.Millisecond
	job.For = 50 * time.Millisecond
	job.Online = 200
	job.Dir = t.TempDir()
	job.Texts = "../DESIGN.md"

	figures := map[string]float64{}
	err = job.Run(t.Context(), driver, func(r harness.Report) {
		if r.Figure.Name != "" {
			figures[r.Figure.Name] = r.Figure.Value
		}
	})
	if err != nil {
		t.Fatalf("%v, after the figures %v", err, figures)
	}
	return figures
}

// TestProfiles runs each profile with each system of this driver. It does not
// check the values of the figures, which may be 0 on a slow machine.
func TestProfiles(t *testing.T) {
	sizes := map[string]int{
		"failover": 2, "load": 300, "lines": 300, "large": 400, "product": 150, "paced": 500, "busy": 100, "crowd": 400,
	}
	for _, p := range harness.Profiles {
		for _, s := range p.Systems {
			if s.Driver != "chat" {
				continue
			}
			t.Run(p.Name+"/"+s.Title, func(t *testing.T) {
				t.Parallel()
				job := harness.Job{Profile: p.Name, System: s, N: max(sizes[p.Name], 2)}
				figures := runJob(t, job)
				if len(figures) < 2 {
					t.Errorf("got the figures %v, want at least two", figures)
				}
			})
		}
	}
}
