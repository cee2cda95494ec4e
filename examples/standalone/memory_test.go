package main

import (
	"math"
	"runtime/debug"
	"testing"

	"github.com/alecthomas/assert/v2"

	"example.com/chat/internal/base/sysinfo"
)

func TestLimitMemory(t *testing.T) {
	const none = math.MaxInt64
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))

	for name, tt := range map[string]struct {
		variable     string
		available    uint64
		before, want int64 // before is the limit that Go has taken from the variable
	}{
		"no value":       {"", 3 << 30, none, 2 << 30},
		"a lower limit":  {"1GiB", 3 << 30, 1 << 30, 1 << 30},
		"a higher limit": {"8GiB", 3 << 30, 8 << 30, 8 << 30},
		"off":            {"off", 3 << 30, none, none},
		"unknown memory": {"", sysinfo.Unknown, none, none},
	} {
		t.Setenv("GOMEMLIMIT", tt.variable)
		debug.SetMemoryLimit(tt.before)
		limitMemory(tt.available)
		assert.Equal(t, tt.want, debug.SetMemoryLimit(-1), name)
	}
}

// TestLimitMemory_OnlyNodes: a tool sets no limit, because it may run in the
// container of a node. A node sets the limit before it sizes its cache.
func TestLimitMemory_OnlyNodes(t *testing.T) {
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(math.MaxInt64))
	limitAfterFailure := func(args ...string) int64 {
		assert.Error(t, run(t.Context(), args, nil, t.Output(), t.Output()))
		return debug.SetMemoryLimit(-1)
	}

	assert.Equal(t, math.MaxInt64, limitAfterFailure("verify", t.TempDir()))

	limit := limitAfterFailure("node", "--id", "n1", "--data-dir", t.TempDir(), "--listen", "not an address")
	assert.Equal(t, sysinfo.OfMachine() != sysinfo.Unknown, limit != math.MaxInt64)
}
