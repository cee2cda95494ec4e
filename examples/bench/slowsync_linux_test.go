package main

import (
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestWithSlowSync(t *testing.T) {
	const delay = 100 * time.Millisecond
	start := time.Now()
	err := withSlowSync(delay, exec.Command("sync", t.TempDir()).Run)
	if err != nil && strings.HasPrefix(err.Error(), "delay syncs") {
		t.Skip(err)
	}
	assert.NoError(t, err)
	assert.True(t, time.Since(start) >= delay, "the sync was not delayed")
}
