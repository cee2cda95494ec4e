// Package sysinfo finds out how much memory and how many files the process may
// use, and how much CPU time it has used.
package sysinfo

import (
	"fmt"
	"io/fs"
	"math"
	"path"
	"runtime/debug"
	"strings"
	"sync"
)

// Unknown is the result if neither the system nor the program tells a limit.
const Unknown = math.MaxInt64

// OfProcess returns the lower one of [OfMachine] and GOMEMLIMIT, in bytes.
func OfProcess() uint64 {
	return min(OfMachine(), uint64(debug.SetMemoryLimit(-1))) // -1 only reads
}

// OfMachine returns the memory of the machine in bytes, or the limit of the
// Linux container if that is lower. It is read only once. On systems other than
// Linux, macOS and Windows, it is [Unknown].
func OfMachine() uint64 { return ofMachine() }

var ofMachine = sync.OnceValue(readMachine)

// readLinuxLimits returns how many bytes of memory Linux and the control groups
// of the process allow.
func readLinuxLimits(root fs.FS) uint64 {
	bytes := uint64(Unknown)
	readLimit := func(name, format string, unit uint64) {
		data, _ := fs.ReadFile(root, name) // a missing file means no limit
		var n uint64
		if _, err := fmt.Sscanf(string(data), format, &n); err == nil && n > 0 {
			bytes = min(bytes, n*unit)
		}
	}

	readLimit("proc/meminfo", "MemTotal: %d", 1<<10)

	groups, _ := fs.ReadFile(root, "proc/self/cgroup") // as above
	for line := range strings.Lines(string(groups)) {
		controller, group, _ := strings.Cut(strings.TrimSpace(line), ":/")
		dir := "" // the limits of all parents apply, too
		for name := range strings.SplitSeq("/"+group, "/") {
			dir = path.Join(dir, name)
			if controller == "0:" { // version 2
				readLimit(path.Join("sys/fs/cgroup", dir, "memory.max"), "%d", 1)
			} else if strings.HasSuffix(controller, ":memory") { // version 1
				readLimit(path.Join("sys/fs/cgroup/memory", dir, "memory.limit_in_bytes"), "%d", 1)
			}
		}
	}
	return bytes
}
