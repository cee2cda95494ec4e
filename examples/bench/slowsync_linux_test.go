package main

import (
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/dev/need"
)

// TestWithSlowSync: a process that the function starts inherits the delay, as
// the nodes of a benchmark do. That process is this test again, so that the
// test needs no other program.
func TestWithSlowSync(t *testing.T) {
	const (
		delay         = 100 * time.Millisecond
		childVariable = "BENCH_TEST_SLOW_SYNC"
	)
	if os.Getenv(childVariable) != "" {
		wantSlowSync(t, delay)
		return
	}

	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestWithSlowSync$", "-test.v")
	child.Env = append(os.Environ(), childVariable+"=1")
	var output []byte
	err := withSlowSync(delay, func() (err error) {
		output, err = child.CombinedOutput()
		return err
	})
	if err != nil && strings.HasPrefix(err.Error(), "delay syncs") {
		need.System(t, err)
	}

	assert.NoError(t, err, "%s", output)
	assert.Contains(t, string(output), "--- PASS: TestWithSlowSync")
}

// wantSlowSync times the sync of an empty directory. The start of the
// process does not count, because it can take longer than the delay.
func wantSlowSync(t *testing.T, delay time.Duration) {
	dir, err := os.Open(t.TempDir())
	assert.NoError(t, err)
	defer func() { _ = dir.Close() }() // only read

	start := time.Now()
	assert.NoError(t, dir.Sync())
	assert.True(t, time.Since(start) >= delay, "the sync was not delayed")
}
