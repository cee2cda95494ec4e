package main

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/assert/v2"
)

func TestWithSlowSync(t *testing.T) {
	dir, err := os.Open(t.TempDir())
	assert.NoError(t, err)
	defer func() { _ = dir.Close() }() // only read

	const delay = 100 * time.Millisecond
	start := time.Now()
	err = withSlowSync(delay, dir.Sync)
	if err != nil && strings.HasPrefix(err.Error(), "delay syncs") {
		t.Skip(err)
	}
	assert.NoError(t, err)
	assert.True(t, time.Since(start) >= delay, "the sync was not delayed")
}
